"""Sessions, tenants and writing requests on running servers."""

import json
import stat
import subprocess
from contextlib import contextmanager
from pathlib import Path

import pytest
from prometheus_client.parser import text_string_to_metric_families

from tests.access.installation import PASSWORD
from tests.support.polling import eventually
from tests.support.programs import require_program

pytestmark = pytest.mark.slow

VIEW = {"name": "errors", "url": "/errors"}


@contextmanager
def signed_in(installation, name="erin"):
    with installation.client() as client:
        assert client.post("/api/v1/sign-in", json={"name": name, "password": PASSWORD}).status_code == 204
        yield client


def counts(installation):
    with installation.client("viewer@_spanhouse") as client:
        families = text_string_to_metric_families(client.get("/metrics").text)
    samples = (sample for family in families if "_access_" in family.name for sample in family.samples)
    return {tuple(sample.labels.values()): sample.value for sample in samples if sample.name.endswith("_total")}


def test_only_local_clients_get_the_data_directory(required):
    with required.client() as client:
        local = client.get("/api/v1/me").json()["store_flag"]
        forwarded = client.get("/api/v1/me", headers={"X-Forwarded-For": "192.0.2.1"}).json()["store_flag"]

    assert (Path(local.removeprefix("--data-dir ")) / "spanhouse.json").is_file()
    assert forwarded == "--data-dir DIRECTORY"


def test_session_lasts_from_sign_in_to_sign_out(required):
    before = counts(required)
    with required.client() as client:
        stranger = client.get("/api/v1/me").json()
        wrong = client.post("/api/v1/sign-in", json={"name": "erin", "password": "wrong"})
        right = client.post("/api/v1/sign-in", json={"name": " Erin", "password": PASSWORD})
        cookie = right.headers["set-cookie"]
        me = client.get("/api/v1/me")
        assert client.post("/api/v1/sign-out", json={}).status_code == 204
        assert not client.cookies
        after_sign_out = client.get("/api/v1/services", headers={"Cookie": cookie.partition(";")[0]})

    assert (stranger["method"], stranger["actions"], stranger["has_users"]) == ("anonymous", [], True)
    assert (wrong.status_code, right.status_code, after_sign_out.status_code) == (401, 204, 401)
    assert {"HttpOnly", "SameSite=lax"} <= set(cookie.split("; "))
    assert [me.json()[field] for field in ("name", "method", "tenant", "tenants")] == [
        "erin",
        "password",
        "shop",
        ["shop"],
    ]
    assert {"pause_checks", "change_checks"} & set(me.json()["actions"]) == {"pause_checks"}
    assert me.headers["cache-control"] == "private, no-store"
    increase = {labels: value - before[labels] for labels, value in counts(required).items() if value > before[labels]}
    assert increase == {("password", "allowed"): 1, ("password", "refused"): 1, ("unauthenticated",): 2}


def test_invitation_sets_a_password_once_and_a_change_ends_other_sessions(required):
    invitation, new = {"invitation": required.invitation}, "seven quiet harbor lanterns"
    with required.client() as client:
        assert client.post("/api/v1/invitation", json=invitation).json() == {"name": "ivy"}
        assert "15" in client.post("/api/v1/password", json={**invitation, "password": "short"}).json()["detail"]
        assert client.post("/api/v1/password", json={**invitation, "password": PASSWORD}).status_code == 204
        assert client.get("/api/v1/me").json()["name"] == "ivy"
        assert client.post("/api/v1/invitation", json=invitation).status_code == 401

    with signed_in(required, "pat") as client, signed_in(required, "pat") as other:
        # 401 would tell the page that the session has ended.
        assert client.post("/api/v1/password", json={"current_password": "x", "password": new}).status_code == 403
        assert client.post("/api/v1/password", json={"current_password": PASSWORD, "password": new}).status_code == 204
        assert [each.get("/api/v1/views").status_code for each in (client, other)] == [200, 401]


def test_guessing_is_throttled_by_the_address_behind_the_proxy(required):
    wrong = {"name": "erin", "password": "wrong"}
    with required.client(**{"X-Forwarded-For": "192.0.2.7"}) as client:
        responses = [client.post("/api/v1/sign-in", json=wrong) for _ in range(11)]

    assert [response.status_code for response in responses] == [401] * 10 + [429]
    assert int(responses[-1].headers["retry-after"]) > 0
    with signed_in(required):
        pass


def test_screen_signs_in_with_a_token_over_https_of_a_proxy(required):
    with required.client(Host="traces.example.org", Origin="https://traces.example.org") as client:
        cookie = client.post("/api/v1/sign-in", json={"token": required.tokens["viewer@shop"]}).headers["set-cookie"]
        me = client.get("/api/v1/me", headers={"Cookie": cookie.partition(";")[0]}).json()

    assert cookie.startswith("__Host-spanhouse_session=")
    assert "Secure" in cookie.split("; ")
    assert (me["method"], me["roles"], me["is_encrypted"]) == ("token", ["viewer@shop"], True)


@pytest.mark.parametrize(
    "foreign", [{"Sec-Fetch-Site": "same-site"}, {"Origin": "http://127.0.0.1:1"}, {"Origin": "null"}]
)
def test_writes_need_json_and_the_same_origin(required, laptop, foreign):
    with (
        signed_in(required) as user,
        required.client(**{"X-Forwarded-User": "erin"}) as behind_proxy,
        laptop.client() as local,
    ):
        for client in (user, behind_proxy, local):
            for path, body in [("views", VIEW), ("sign-in", {"name": "erin", "password": PASSWORD}), ("sign-out", {})]:
                assert client.post(f"/api/v1/{path}", json=body, headers=foreign).status_code == 403, path
                assert client.post(f"/api/v1/{path}", content=json.dumps(body)).status_code == 415, path
            assert client.delete("/api/v1/views/a", headers=foreign).status_code == 403
            assert client.get("/api/v1/views").json()["views"] == []
            assert client.post("/prometheus/api/v1/query", data={"query": "1"}, headers=foreign).status_code == 200
            assert client.post("/api/v1/alerts/replay", json={}, headers=foreign).status_code == 400


def test_stream_takes_the_tenant_and_ends_with_the_session(required):
    with signed_in(required) as client:
        assert client.get("/api/v1/stream?tenant=bank").status_code == 403
        assert client.get("/api/v1/stream?tenant=shop", headers={"X-Scope-OrgID": "bank"}).status_code == 400
        with client.stream("GET", "/api/v1/stream?tenant=shop&lasting=24h") as stream:
            lines = stream.iter_lines()
            assert next(lines) == "event: changed"
            client.post("/api/v1/sign-out", json={})
            list(lines)  # raises if the response is cut off


def test_only_operators_see_totals_and_other_tenants(required):
    with required.client("admin") as admin, required.client("sender@shop") as sender:
        # With a token, the content type does not matter. Senders need credentials in this installation.
        assert admin.post("/api/v1/test-trace", headers={"X-Scope-OrgID": "bank"}).status_code == 200
        trace = sender.post("/api/v1/test-trace").headers["location"]
        eventually(lambda: {"bank", "shop"} <= set(admin.get("/api/v1/me").json()["tenants"]))
        everything = admin.get("/api/v1/status").json()
    with required.client("viewer@shop") as viewer:
        assert viewer.get(f"/api/v1{trace}").status_code == 200
        own = viewer.get("/api/v1/status")

    assert everything["store"]["spans"] >= 6
    assert everything["ingest"]["spans"]["accepted"].items() >= {"bank": 3, "shop": 3}.items()
    assert own.json()["ingest"]["spans"] == {"accepted": {"shop": 3}, "rejected": {}, "stored": None}
    assert own.json()["ingest"]["records"]["stored"] is None
    assert own.json()["store"]["spans"] is own.json()["store"]["logs"] is None
    assert "bank" not in own.text


def test_rights_in_responses_follow_the_roles(required):
    def rights(role):
        with required.client(role) as client:
            checks = client.get("/api/v1/checks").json()["meta"]
            others = [client.get(f"/api/v1/{path}").json()["can_write"] for path in ("alerts/summary", "dashboards")]
        return [*others, checks["may_pause"], checks["may_write"]]

    assert rights("viewer@shop") == [False] * 4
    assert rights("editor@shop") == [True, True, True, False]
    assert rights("admin@shop") == [True] * 4


def test_amtool_and_promtool_send_a_token_and_changes_carry_its_name(required, tmp_path):
    def amtool(role, *arguments):
        config = tmp_path / "http.yml"
        config.write_text(json.dumps({"authorization": {"credentials": required.tokens[role]}}))
        flags = [f"--alertmanager.url={required.server.url}/alertmanager", f"--http.config.file={config}"]
        command = [require_program("amtool"), *flags, *arguments]
        return subprocess.run(command, capture_output=True, text=True, check=False)

    def query(password):
        # Older versions of promtool take credentials only in the URL.
        url = f"http://any:{password}@{required.server.addresses['http']}/prometheus"
        command = [require_program("promtool"), "query", "instant", url, "vector(42)"]
        return subprocess.run(command, capture_output=True, text=True, check=False)

    silence = ("silence", "add", "Other", "--author=ann", "--comment=new disk")

    assert "42" in query(required.tokens["viewer@shop"]).stdout
    assert "401" in query("wrong").stderr
    assert "403" in amtool("viewer@shop", *silence).stderr
    assert amtool("editor@shop", *silence).returncode == 0
    assert amtool("sender@shop", "alert", "add", "DiskFull").returncode == 0
    silences = json.loads(amtool("viewer@shop", "silence", "query", "-o", "json").stdout)
    assert [each["createdBy"] for each in silences] == ["editor@shop"]
    with signed_in(required) as client:
        (alert,) = eventually(lambda: client.get("/alertmanager/api/v2/alerts?filter=alertname=DiskFull").json())
        path = f"/api/v1/alerts/{alert['fingerprint']}/acknowledge"
        # The next evaluation takes over a posted alert. Until then, it cannot be acknowledged.
        assert eventually(lambda: client.post(path, json={"by": "somebody else"}).json().get("by")) == "erin"


def test_owner_token_is_private_and_counts_only_on_this_machine(required):
    path = required.server.data_dir / "owner.token"
    with required.client(Authorization=f"Bearer {path.read_text().strip()}") as client:
        assert client.get("/api/v1/me").json()["method"] == "owner"
        assert client.get("/api/v1/me", headers={"X-Forwarded-For": "192.0.2.1"}).json()["method"] == "anonymous"
    assert stat.S_IMODE(path.stat().st_mode) == 0o600


def test_public_names_are_rejected_on_loopback_except_that_of_public_url(required, laptop):
    def get(installation, name):
        with installation.client("viewer", Host=f"{name}:{installation.server.url.rpartition(':')[2]}") as client:
            return client.get("/api/v1/views")

    assert get(required, "traces.example.org").status_code == 200
    for installation in (required, laptop):
        assert "`hosts`" in get(installation, "other.example.org").json()["detail"]


def test_page_is_public_and_its_data_is_not(required):
    with required.client() as client:
        assert [client.get(path).status_code for path in ("/traces", "/icon.svg", "/api/v1/services")] == [
            200,
            200,
            401,
        ]
