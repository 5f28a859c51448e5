"""Enrolment at servers with and without a login. test_permissions.py tries the tokens at the query API."""

import json
import secrets
import sys
import time
from types import SimpleNamespace
from unittest.mock import Mock

import grpc
import pytest
from spanhouse_collector import CollectorConfig
from spanhouse_collector.signals import SIGNALS
from spanhouse_collector.transports.http_app import otlp_http_app

from tests.support.command import http_request, running_command
from tests.support.enrolment import agent_secret, bearer, create_enrolment, enrol, enrolling_agent
from tests.support.metrics import gauge, metrics_request, number
from tests.support.polling import eventually

pytestmark = pytest.mark.slow

PROTOBUF = {"content-type": "application/x-protobuf"}


@pytest.fixture(params=["required", "laptop"])
def site(request):
    """Return a server, and an enrolment token and the API of a new tenant."""
    installation = request.getfixturevalue(request.param)
    headers = {"x-scope-orgid": secrets.token_hex(4), **bearer(installation.tokens["admin"])}
    with installation.client(**headers) as api:
        enrolment = create_enrolment(installation.server, headers)
        yield SimpleNamespace(server=installation.server, api=api, headers=headers, **enrolment)


@pytest.fixture
def secret(site):
    secret = agent_secret()
    assert enrol(site.server, site.token, secret, "web") == (200, "enrolled")
    return secret


def report(site, secret, name="web", **headers):
    resource = {"service.instance.id": f"id-{name}", "host.name": name, "spanhouse.agent.location": "eu"}
    message = metrics_request({"spanhouse-agent": [gauge("spanhouse.agent.uptime", number(1))]}, resource=resource)
    return site.server.post("/v1/metrics", message.SerializeToString(), bearer(secret) | PROTOBUF | headers)[0]


def nodes(site):
    return site.api.get("/api/v1/nodes").json()["nodes"]


def test_token_acts_only_for_its_host(site, secret):
    def get_checks(query):
        return site.server.get(f"/checks?{query}&capabilities=http,ping,tcp", "otlp_http", bearer(secret))

    for location in ("eu", "us"):
        check = {"tcp": site.server.addresses["http"], "writes": f"secret-{location}", "locations": [location]}
        site.api.put(f"/api/v1/checks/{location}", json=check).raise_for_status()

    assert report(site, secret) == 200
    assert report(site, secret, "db") == report(site, secret, **{"x-scope-orgid": "bank"}) == 403
    checks = get_checks("agent=id-web&location=eu")[1]
    assert (b"secret-eu" in checks, b"secret-us" in checks) == (True, False)
    sender = site.api.post("/api/v1/tokens", json={"name": "shop", "roles": ["sender"]}).json()["token"]
    query = "agent=id-web&location=eu&capabilities=tcp,secrets"
    status, checks = site.server.get(f"/checks?{query}", "otlp_http", bearer(sender))
    assert (status, b"secret-eu" in checks) == (200, False)
    for query in ("db&location=eu", "web&location=us", "web&location=us&location=eu", "web&location=eu&zone=a"):
        assert get_checks(f"agent=id-{query}")[0] == 403
    assert enrol(site.server, secret, agent_secret(), "db")[0] == 401
    assert enrol(site.server, site.token, secret, "web", location="us")[0] == 409


def test_all_other_receivers_refuse_the_token(site, secret):
    paths = [route.path for route in otlp_http_app(Mock(), CollectorConfig()).routes]
    statuses = {path: site.server.post(path, b"", bearer(secret) | PROTOBUF)[0] for path in [*paths, "/heartbeat/a"]}
    with grpc.insecure_channel(site.server.addresses["otlp_grpc"]) as channel:
        calls = [channel.unary_unary(f"/{signal.grpc_service}/Export") for signal in SIGNALS.values()]
        codes = {call.future(b"", metadata=[*bearer(secret).items()]).code() for call in calls}

    assert statuses == dict.fromkeys(statuses, 403) | {"/v1/metrics": 200, "/v1/traces": 200}
    assert codes == {grpc.StatusCode.PERMISSION_DENIED}


def test_request_can_be_repeated_but_no_host_taken_over(site, secret):
    assert enrol(site.server, site.token, agent_secret(), "WEB")[0] == 409
    assert enrol(site.server, site.token, agent_secret(), "db", id="id-web")[0] == 409
    assert "On a clone of that host, delete" in enrol(site.server, site.token, secret, "clone", id="id-web")[1]

    site.api.delete(f"/api/v1/tokens/{site.name}").raise_for_status()

    assert enrol(site.server, site.token, agent_secret(), "db")[0] == 401
    assert enrol(site.server, site.token, secret, "web")[0] == 200


def test_enrolment_token_is_limited_in_time_and_place(site, secret):
    expiring = create_enrolment(site.server, site.headers, expires="1ms")
    elsewhere = create_enrolment(site.server, site.headers, location="us")
    eventually(lambda: time.time_ns() > int(expiring["expires_at"]))

    assert "has expired" in enrol(site.server, expiring["token"], agent_secret(), "db")[1]
    assert enrol(site.server, expiring["token"], secret, "web")[0] == 200
    assert enrol(site.server, elsewhere["token"], agent_secret(), "db")[0] == 403
    assert site.api.post("/api/v1/enrolment-tokens", json={"expires": "31d"}).status_code == 400


def test_removal_revokes_the_token_of_a_host_that_never_reported(site, secret):
    assert site.api.get("/api/v1/enrolled-hosts").json()["hosts"] == [{"id": "id-web", "name": "web", "location": "eu"}]
    other_tenant = site.headers | {"x-scope-orgid": "bank"}
    assert http_request(site.server.addresses["http"], "DELETE", "/api/v1/nodes/id-web", None, other_tenant)[0] == 404

    assert site.api.delete("/api/v1/nodes/id-web").status_code == 204

    eventually(lambda: report(site, secret) == 401)
    assert "this host was removed" in enrol(site.server, site.token, secret, "web")[1]
    assert enrol(site.server, site.token, agent_secret(), "web")[0] == 200
    assert "web (id-web) in eu" in site.api.get("/api/v1/audit").text


@pytest.mark.timeout(600)
@pytest.mark.parametrize("site", ["required"], indirect=True)
def test_life_of_an_agent(site, secret, tmp_path):
    def agent(token, name="db"):
        return enrolling_agent(tmp_path, token, f"--collector={site.server.http_url}", f"--host-name={name}")

    def spool():
        return [file for file in (tmp_path / "agent/spool").iterdir() if file.stat().st_size]

    assert report(site, site.token) == 401
    assert b"can only enrol agents" in site.server.get("/api/v1/services", "http", bearer(site.token))[1]
    with agent(site.token, "web") as log:
        eventually(lambda: "is enrolled already; remove it" in log() and spool())
    with agent(site.token) as log:  # the data with the first name does not block the spool
        (node,) = eventually(lambda: nodes(site))
        eventually(lambda: "host.name must be 'db'" in log() and not spool())
    assert (tmp_path / "agent/token").stat().st_mode & 0o777 == 0o600

    site.api.delete(f"/api/v1/tokens/{site.name}").raise_for_status()
    with agent(site.token) as log:
        eventually(lambda: "enrolled as db" in log())
        site.api.delete(f"/api/v1/nodes/{node['id']}").raise_for_status()
        eventually(lambda: "this host was removed" in log() and spool())
        assert not nodes(site)
    with agent(create_enrolment(site.server, site.headers)["token"]) as log:
        eventually(lambda: nodes(site) and not spool())
        assert "dropped" not in log()

    flags = f"--collector={site.server.http_url}", f"--data-dir={tmp_path / 'agent'}"
    with running_command(
        tmp_path / "log", "job", "a", *flags, "--", sys.executable, "-V", module="spanhouse_agent", cold=True
    ) as job:
        assert job.wait() == 0
    assert "a token with the role sender" in (tmp_path / "log").read_text()


@pytest.mark.timeout(600)
@pytest.mark.parametrize("site", ["required"], indirect=True)
def test_checks_and_scrapes_of_an_enrolled_agent_are_accepted(site, tmp_path):
    def series(query):
        return site.api.get("/prometheus/api/v1/query", params={"query": query}).json()["data"]["result"]

    # Both fail without a token, and a failed check has a span.
    site.api.put("/api/v1/checks/a", json={"http": f"{site.server.url}/metrics", "interval": "5s"}).raise_for_status()
    job = {"job_name": "app", "scrape_interval": "2s", "static_configs": [{"targets": [site.server.addresses["http"]]}]}
    (tmp_path / "prometheus.yml").write_text(json.dumps({"scrape_configs": [job]}))
    token = create_enrolment(site.server, site.headers, scraping=True)["token"]
    flags = f"--collector={site.server.http_url}", f"--scrape={tmp_path / 'prometheus.yml'}", "--region=eu", "--zone=a"

    with enrolling_agent(tmp_path, token, *flags) as log:
        eventually(lambda: series('up{job="app"}'))
        eventually(lambda: series('probe_success{check_location="a"}'))
        eventually(lambda: site.api.get("/api/v1/traces", params={"service": "spanhouse-agent"}).json()["traces"])
        assert "may not send" not in log()
