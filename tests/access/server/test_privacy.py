"""Saved privacy rules, their preview, and the search for personal data. test_permissions.py covers the roles."""

import json
import re
import secrets
import time

import httpx
import pytest

from tests.access.server.installation import Installation
from tests.support.command import running_command, running_server
from tests.support.damage import active_parts, damage, largest_file
from tests.support.logs import logs_request, record, wait_for_records
from tests.support.metrics import gauge, metrics_request, number
from tests.support.polling import eventually
from tests.support.spans import key_values, request, span

pytestmark = pytest.mark.slow

RULES = "/api/v1/privacy/rules"
ALERTS = "/alertmanager/api/v2/alerts"


def admin(installation, tenant):
    return installation.client("admin", **{"X-Scope-OrgID": tenant})


def save(client, text, revision=0):
    return client.put(RULES, params={"revision": revision}, json={"text": text})


def stored_attributes(server, tenant="default"):
    """Send a log record, and return its attributes as they are stored."""
    service, attributes = secrets.token_hex(4), {"user.id": "4711", "plan": "gold"}
    server.export(logs_request({service: [record(at=time.time_ns(), attributes=attributes)]}), tenant)
    return wait_for_records(server, service, 1, tenant)[0]["attributes"]


@pytest.fixture(scope="module")
def sampled(laptop):
    """Return the client of an admin whose tenant has personal data."""
    now = time.time_ns()
    attributes = {"user.id": "4711", "url.full": "https://shop.example/a?name=ada", "peer": "8.8.8.8", "cart.size": 3}
    order = span("POST /order", start=now, attributes=attributes)
    order.events.add(name="note", attributes=key_values({"a,b[0]": "card 4111 1111 1111 1111"}))
    records = [
        record("mail to ada@example.com", at=now),
        record('{"msg":"hi","level":"debug","userName":"ada"}', at=now),
    ]
    laptop.server.export(request({"web": [order, span("GET /health", start=now)]}), "sampled")
    laptop.server.export(logs_request({"web": records}, resource={"owner.phone": "555 0100"}), "sampled")
    laptop.server.export(
        metrics_request({"web": [gauge("visits", number(1, {"client.ip": "10.1.2.3"}, at=now))]}), "sampled"
    )
    with admin(laptop, "sampled") as client:
        eventually(lambda: len(client.get("/api/v1/privacy/findings").json()["findings"]) >= 8)
        yield client


def test_saved_rules_apply_at_once_to_their_tenant_and_are_audited(laptop):
    with admin(laptop, "saving") as client, admin(laptop, "other") as other:
        saved = save(client, "# ids\n- mask: user.id\n").json()

        assert saved["rules"] == [{"origin": "saved:2", "action": "mask", "target": "user.id"}]
        assert stored_attributes(laptop.server, "saving") == {"user.id": "***", "plan": "gold"}
        assert stored_attributes(laptop.server, "other") == {"user.id": "4711", "plan": "gold"}
        assert other.get(RULES).json() == {"rules": [], "text": "", "revision": 0, "warnings": []}
        assert save(client, "", 1).json() == {"rules": [], "text": "", "revision": 2, "warnings": []}
        assert stored_attributes(laptop.server, "saving")["user.id"] == "4711"
        records = client.get("/api/v1/audit?limit=1000").json()["records"]
    changes = [item for item in records if (item["action"], item["tenant"]) == ("change_privacy", "saving")]
    assert [(item["actor"], item["target"]) for item in changes] == [("admin", f"PUT {RULES}")] * 2


def test_second_admin_does_not_overwrite_the_first(laptop):
    with admin(laptop, "conflict") as client:
        responses = [save(client, f"- drop: {name}{revision}", revision) for revision in (0, 1) for name in "ab"]

        assert [response.status_code for response in responses] == [200, 409, 200, 409]
        assert client.get(RULES).json()["text"] == "- drop: a1"


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        ("- drop: a\n- maks: b", "line 2: a rule has one action, not maks"),
        ("- hash: user.id", "line 1: hash needs a secret key"),
        ("- geo: client.address", "line 1: geo needs an MMDB file"),
        ("- {geo: client.address, file: geo.mmdb}", "line 1: a rule has one action, not geo, file"),
        ("other:\n- drop: a", "line 1: a rule has one action, not other"),
        (f"- drop: {'a,' * 1000}b", "the rules can have 1,000 names"),
    ],
    ids=["action", "key", "geo", "path", "tenant", "size"],
)
def test_invalid_rules_are_refused(laptop, text, reason):
    with admin(laptop, "invalid") as client:
        for response in (save(client, text), client.post("/api/v1/privacy/preview", json={"text": text})):
            assert (response.status_code, response.json()["detail"][: len(reason)]) == (400, reason)
        assert client.get(RULES).json()["revision"] == 0


def test_findings_have_reasons_and_rules_that_cover_them(laptop, sampled):
    findings = sampled.get("/api/v1/privacy/findings").json()["findings"]

    assert [(item["place"], item["reason"], item["rule"]) for item in findings] == [
        ("span", "A value contains a card number", '- scrub: "a?b[[]0]"'),
        ("log", "A value contains an email address", "- scrub: body"),
        ("metric", "The name suggests the address of a client", "- ip_prefix: client.ip"),
        ("resource", "The name suggests contact details", "- drop: owner.phone"),
        ("span", "A value is a public IP address", "- ip_prefix: peer"),
        ("span", "A value is a URL with a query", "- url: url.full"),
        ("span", "The name suggests the id of a person", "- drop: user.id"),
        ("log", "The name suggests the id of a person", "- drop: userName"),
    ]
    assert not any(item["is_covered"] for item in findings)
    save(sampled, "\n".join(item["rule"] for item in findings))
    assert [item["is_covered"] for item in sampled.get("/api/v1/privacy/findings").json()["findings"]] == [True] * 8
    with admin(laptop, "empty") as other:
        assert other.get("/api/v1/privacy/findings").json()["sampled"] == {"span": 0, "log": 0, "metric": 0}


def test_preview_shows_changes_and_dropped_items(sampled):
    text = (
        "- drop: user.id\n- ip_prefix: client.ip\n- mask: body.userName\n- drop_spans: GET /health\n- drop_logs: mail*"
    )

    preview = sampled.post("/api/v1/privacy/preview", json={"text": text}).json()

    assert preview["sampled"] == {"span": 2, "log": 2, "metric": 1}
    assert preview["dropped"] == {"span": 1, "log": 1, "metric": 0}
    line = '{"msg":"hi","level":"debug","userName":"%s"}'
    assert [(item["name"], item["before"], item["after"], item["count"]) for item in preview["changes"]] == [
        ("body", line % "ada", line % "***", 1),
        ("client.ip", "10.1.2.3", "10.1.2.0/24", 1),
        ("user.id", "4711", None, 1),
    ]


def test_sample_has_lines_with_every_type_of_value(laptop):
    now, long_list = time.time_ns(), ["x" * 100] * 1000  # which is stored cut off
    line = '{"msg":"hi","to":[{"id":"%s"}],"map":{},"none":null,"ratio":1.5}'
    records = [
        record(line % "ada", at=now),
        record(json.dumps({"msg": "long", "tags": long_list}), at=now),
        record("long", at=now, attributes={"list": long_list, "map": {"a": long_list}, "bytes": b"x" * 100_000}),
    ]
    laptop.server.export(logs_request({"web": records}), "types")
    wait_for_records(laptop.server, "web", 3, "types")
    with admin(laptop, "types") as client:
        assert client.get("/api/v1/privacy/findings").json()["sampled"]["log"] == 3
        changes = client.post("/api/v1/privacy/preview", json={"text": "- mask: to.id"}).json()["changes"]
    assert (changes[0]["before"], changes[0]["after"]) == (line % "ada", line % "***")


def test_query_process_applies_saved_rules_to_alerts(migrated_clickhouse, tmp_path):
    flags = migrated_clickhouse.flags("default", tmp_path)
    log = tmp_path / "query.log"
    with (
        running_command(log, "query", "--http=127.0.0.1:0", *flags),
        httpx.Client(trust_env=False, timeout=60) as client,
    ):
        client.base_url = eventually(lambda: re.search(r"ready, see (\S+)", log.read_text()))[1]
        assert save(client, "- mask: plan").is_success
        assert client.post(ALERTS, json=[{"labels": {"alertname": "Late", "plan": "gold"}}]).is_success
        assert client.get(ALERTS, params={"filter": "alertname=Late"}).json()[0]["labels"]["plan"] == "***"


def test_saved_rules_cannot_undo_the_preset_and_survive_a_restart_with_a_damaged_table(tmp_path):
    with running_server("up", tmp_path / "data", "--privacy=strict") as server:
        with Installation(server, {}, "").client() as client:
            rules = save(client, "- keep: user.id\n- mask: plan").json()["rules"]
        assert (rules[0]["origin"], rules[-1]["origin"]) == ("strict:1", "saved:2")
        assert stored_attributes(server) == {"plan": "***"}
        assert server.stop() == 0
    for part in active_parts(tmp_path / "data/engine", "documents"):
        damage(largest_file(part), "cut")

    with running_server("up", tmp_path / "data") as server:
        assert server.get_json(RULES)["revision"] == 0
        assert stored_attributes(server) == {"user.id": "4711", "plan": "***"}


def test_separate_collector_follows_the_rules_and_starts_with_them(migrated_clickhouse, tmp_path):
    flags = migrated_clickhouse.flags("default", tmp_path)

    def is_masked(collector):
        service = secrets.token_hex(4)
        collector.export(logs_request({service: [record(at=time.time_ns(), attributes={"plan": "gold"})]}))
        return wait_for_records(server, service, 1)[0]["attributes"] == {"plan": "***"}

    with running_server("up", tmp_path / "up", *flags) as server, Installation(server, {}, "").client() as client:
        with running_server("collector", tmp_path / "collector", *flags) as collector:
            assert save(client, "- mask: plan").is_success
            eventually(lambda: is_masked(collector))
        with running_server("collector", tmp_path / "new", *flags) as collector:
            assert is_masked(collector)
