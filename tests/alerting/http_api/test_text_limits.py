import json

import anyio
import pytest
from spanhouse_alerting.analysis.stored_slo import StoredSlo

pytestmark = pytest.mark.slow

SETTINGS = "analysis: true"
SHORT, LONG = "n" * 1000, "n" * 20_000
SLO = {"objective": 99.5, "service": "till"}
COUNTERS = {"objective": 99.5, "errors": "failed", "total": "sales"}
RULE = {"measure": "requests", "threshold": 5}
ALERT = {"alert": "Idle", "expr": "sales < 1"}


def group(rule):
    return {"rules": [rule]}


# The path, the key in the message, the longest text, and the body with a text.
FIELDS = [
    ("slos", "service", SHORT, lambda text: SLO | {"service": text}),
    ("slos", "operation", SHORT, lambda text: SLO | {"operation": text}),
    ("slos", "errors", LONG, lambda text: COUNTERS | {"errors": text}),
    ("slos", "total", LONG, lambda text: COUNTERS | {"total": text}),
    ("slos", "labels", SHORT, lambda text: SLO | {"labels": {"team": text}}),
    ("slos", "labels", SHORT, lambda text: SLO | {"labels": {text: "x"}}),
    ("alerts/rules", "service", SHORT, lambda text: RULE | {"service": text}),
    ("alerts/rules", "operation", SHORT, lambda text: RULE | {"operation": text}),
    ("alerts/rules", "query", LONG, lambda text: {"measure": "promql", "query": text, "threshold": 1}),
    ("alerts/groups", "labels", SHORT, lambda text: group(ALERT) | {"labels": {"team": text}}),
    ("alerts/groups", "alert", SHORT, lambda text: group(ALERT | {"alert": text})),
    ("alerts/groups", "record", SHORT, lambda text: group({"record": text, "expr": "sales"})),
    ("alerts/groups", "expr", LONG, lambda text: group(ALERT | {"expr": text})),
    ("alerts/groups", "labels", SHORT, lambda text: group(ALERT | {"labels": {"team": text}})),
    ("alerts/groups", "annotations", LONG, lambda text: group(ALERT | {"annotations": {"summary": text}})),
]


@pytest.mark.parametrize(("path", "key", "text", "body"), FIELDS, ids=range(len(FIELDS)))
def test_text_is_accepted_up_to_its_limit(api, path, key, text, body):
    detail = api.request("PUT", f"/api/v1/{path}/a", body(text + "n"), status=400)["detail"]

    assert key in detail
    assert f"at most {len(text)} characters" in detail
    api.request("PUT", f"/api/v1/{path}/a", body(text))
    api.request("DELETE", f"/api/v1/{path}/a")


@pytest.mark.parametrize(
    ("path", "body"),
    [
        ("slos/a", SLO | {"labels": {f"k{number}": "v" for number in range(101)}}),
        ("alerts/rules/a", RULE | {"receivers": ["hook"] * 201}),
        ("alerts/builtin/ServiceSlow", {"receivers": ["hook"] * 201}),
    ],
)
def test_number_of_labels_and_receivers_is_limited(api, path, body):
    assert "at most" in api.request("PUT", f"/api/v1/{path}", body, status=400)["detail"]


def test_stored_objective_with_a_longer_text_is_listed_and_can_be_deleted(api):
    document = json.dumps(SLO | {"name": "old", "service": SHORT * 2})
    anyio.run(api.alerting.write, api.tenant, [StoredSlo(name="old", document=document, updated_at=api.now)])

    assert [slo["service"] for slo in api.get("/api/v1/slos")["slos"]] == [SHORT * 2]
    api.request("DELETE", "/api/v1/slos/old")
