"""The defaults that the client takes from SPANHOUSE_URL and SPANHOUSE_TOKEN."""

from io import BytesIO

import pytest
from spanhouse_client import Spanhouse

TEAM, OTHER, LOCAL = "http://127.0.0.1:1/team", "http://127.0.0.1:1/other", "http://127.0.0.1:8080"


@pytest.mark.parametrize(
    ("variable", "arguments", "url", "authorization"),
    [
        (f"{TEAM}/", {}, TEAM, "Bearer secret"),
        (TEAM, {"url": f"{TEAM}/"}, TEAM, "Bearer secret"),
        ("", {}, LOCAL, "Bearer secret"),
        (TEAM, {"url": OTHER}, OTHER, None),
        ("", {"url": OTHER}, OTHER, None),
        (TEAM, {"token": "given"}, TEAM, "Bearer given"),
        (TEAM, {"token": ""}, TEAM, None),
        (TEAM, {"headers": {"authorization": "Basic given"}}, TEAM, "Basic given"),
    ],
)
def test_token_of_the_environment_only_goes_to_its_url(monkeypatch, variable, arguments, url, authorization):
    requests = []

    def send(request, timeout):
        requests.append((request.full_url, request.get_header("Authorization")))
        return BytesIO(b"{}")

    monkeypatch.setenv("SPANHOUSE_URL", variable)
    monkeypatch.setenv("SPANHOUSE_TOKEN", "secret")
    monkeypatch.setattr("spanhouse_client.client.getproxies", dict)
    monkeypatch.setattr("spanhouse_client.client.urlopen", send)

    Spanhouse(**arguments).get("/healthz")

    assert requests == [(f"{url}/healthz?", authorization)]
