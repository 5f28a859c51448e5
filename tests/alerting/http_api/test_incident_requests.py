from dataclasses import replace

import pytest
from spanhouse_alerting.incidents.incident import Cause, Comparison, Incident
from spanhouse_alerting.records.alert import Alert
from spanhouse_query.explain.answer import Evidence

from tests.alerting.http_api.api import MINUTE, nanoseconds

pytestmark = pytest.mark.slow


@pytest.fixture
def incident(api):
    """Return the path of an incident with two alerts."""
    api.store(*(api.alert(name, labels={"service": "web"}) for name in ("Errors", "Memory")))
    api.step()
    return f"/api/v1/incidents/{api.get('/api/v1/incidents')['incidents'][0]['id']}"


def events(api, path, *types):
    return [event["text"] for event in api.get(path)["history"] if event["type"] in types]


def test_incident_is_split_and_merged_again(api, incident):
    first = api.get(incident)
    moved = next(alert["fingerprint"] for alert in first["alerts"] if alert["name"] == "Memory")
    api.advance(MINUTE)

    new_id = api.post(f"{incident}/split", {"alerts": [moved]})["new_incident"]
    api.step()
    parts = [api.get(path) for path in (incident, f"/api/v1/incidents/{new_id}")]
    api.advance(MINUTE)
    api.post(f"{incident}/acknowledge", {"by": "ann"})
    api.post(f"{incident}/merge", {"incident": new_id})
    api.step()

    assert [[alert["name"] for alert in part["alerts"]] for part in parts] == [["Errors"], ["Memory"]]
    assert events(api, incident, "split", "ended") == [
        f"Memory of web moved to {new_id}",
        f"Became a part of {new_id}",
    ]
    merged = api.get(f"/api/v1/incidents/{new_id}")
    assert merged["incident"]["status"] == "firing"
    assert {alert["name"]: alert["state"] for alert in merged["alerts"]} == {
        "Errors": "acknowledged",
        "Memory": "firing",
    }
    assert events(api, f"/api/v1/incidents/{new_id}", "merged") == [
        f"Merged with {first['incident']['id']}: Errors on web"
    ]


def test_analysis_is_repeated_on_request(api, incident):
    changed = api.get("/api/v1/alerts/summary")["changed"]
    api.advance(1000)

    api.post(f"{incident}/analyze", {})
    api.step()

    analysis = {"pending": False, "succeeded": nanoseconds(api.now), "failure": None, "retry": None}
    assert api.get(incident)["incident"]["analysis"] == analysis
    assert events(api, incident, "analysis") == ["New analysis requested"]
    assert api.get("/api/v1/alerts/summary")["changed"] > changed


def test_invalid_requests_are_rejected_with_the_reason(api, incident):
    details = api.get(incident)
    own_id, keys = details["incident"]["id"], [alert["fingerprint"] for alert in details["alerts"]]

    for action, body, status, reason in [
        ("split", {"alerts": keys}, 400, "at least one alert must remain"),
        ("split", {"alerts": ["abc"]}, 400, "no current alert with the fingerprint 'abc'"),
        ("split", {"alerts": []}, 400, "alerts"),
        ("merge", {"incident": own_id}, 400, "cannot be merged with itself"),
        ("merge", {"incident": "abc"}, 404, "no current incident 'abc'"),
    ]:
        assert reason in api.post(f"{incident}/{action}", body, status=status)["detail"]
    replace(api, tenant="other").post(f"{incident}/analyze", {}, status=404)


def test_of_many_provisional_incidents_only_the_worst_is_listed_at_first(api):
    fields = {"title": "", "started_at": api.now, "noticed_at": api.now, "provisional_since": api.now}
    api.store(*(Incident(id=severity, severity=severity, **fields) for severity in ("info", "critical", "error")))

    first = api.get("/api/v1/incidents")["incidents"]
    api.advance(MINUTE)

    assert [incident["id"] for incident in first] == ["critical"]
    assert len(api.get("/api/v1/incidents")["incidents"]) == 3


def test_cause_is_served_with_its_time_and_evidence(api):
    cause = Cause(
        node="web",
        verdict="likely",
        basis="latency",
        text="web takes 5 ms longer.",
        evidence=(Evidence(type="self", text="web takes 5 ms longer.", z=9),),
        comparison=Comparison(start=3, end=4, baseline_start=1, baseline_end=2, services=("web",)),
        determined_at=MINUTE,
    )
    fields = {"services": ("web",), "failure": "timed out", "failures": 1, "attempted_at": api.now}
    api.store(
        Incident(id="a", title="", severity="error", started_at=api.now, noticed_at=api.now, cause=cause, **fields)
    )

    (incident,) = api.get("/api/v1/incidents")["incidents"]

    answer = incident["cause"]
    assert (answer["verdict"], answer["determined"]) == ("likely", nanoseconds(MINUTE))
    assert answer["summary"] == "Likely cause: web. web takes 5 ms longer."
    assert answer["evidence"][0]["z"] == 9
    times = {"baseline_from": 1, "baseline_to": 2, "from": 3, "to": 4}
    assert answer["comparison"] == {name: nanoseconds(at) for name, at in times.items()} | {"service": ["web"]}
    assert incident["analysis"]["retry"] == nanoseconds(api.now + 15_000)


def resolve_alerts(api, *names, **fields):
    alerts = [alert for alert in api.alerting.state(api.tenant)[Alert].values() if alert.name in names]
    fields |= {"state": "resolved", "resolved_at": api.now, "resolution": "recovered"}
    api.store(*(replace(alert, **fields) for alert in alerts))


def test_list_and_page_agree_long_after_the_end(api, incident):
    start = api.now
    api.advance(2 * MINUTE)
    resolve_alerts(api, "Errors", "Memory")
    for minutes in (1, 10, 120):
        api.advance(minutes * MINUTE)
        api.step()

    (listed,) = api.get("/api/v1/incidents", {"from": str(start // 1000)})["incidents"]

    assert listed == api.get(incident)["incident"]
    assert (listed["resolution"], listed["repaired"]) == ("recovered", nanoseconds(start + 2 * MINUTE))


def test_alert_that_has_ended_in_another_incident_is_not_listed_as_firing(api, incident):
    api.advance(MINUTE)
    resolve_alerts(api, "Memory", incident="other")

    alerts = api.get(incident)["alerts"]

    assert {alert["name"]: alert["state"] for alert in alerts} == {"Errors": "firing", "Memory": "resolved"}
