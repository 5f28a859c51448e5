from dataclasses import replace

import pytest
from spanhouse_alerting.analysis import Insight
from spanhouse_alerting.incidents.incident import Candidate, Cause, Incident, NewEdge, NewVersion
from spanhouse_alerting.records.alert import Alert
from spanhouse_alerting.records.matchers import Matcher
from spanhouse_alerting.records.notification import Attempt, Notification
from spanhouse_alerting.records.silence import Silence
from spanhouse_query.web.stream import FreshnessCache
from spanhouse_storage import StoreError

from tests.alerting.http_api.api import HOUR, MINUTE, SECRET, nanoseconds
from tests.query.web.events import events

SETTINGS = "slos: [{name: checkout, service: checkout, objective: 99.9}]"


def incident(api, incident_id, severity="error", **fields):
    times = {"started_at": api.now, "noticed_at": api.now}
    return Incident(id=incident_id, title=f"{incident_id} fails", severity=severity, **times, **fields)


def notification(api, name, *deliveries, receiver="team", **fields):
    attempts = tuple(
        Attempt(integration="webhook[0]", at=api.now + index, is_delivered=is_delivered, response=f"{name} {index}")
        for index, is_delivered in enumerate(deliveries)
    )
    fields = {"alerts": (api.alert("Down"),), "created_at": api.now} | fields
    return Notification(id=name, receiver=receiver, group_key="{}", reason="changed", attempts=attempts, **fields)


def resolve(api, alert):
    return replace(alert, state="resolved", resolved_at=api.now, resolution="recovered")


def forget(api):
    """Let an hour pass, after which ended records are only in the history."""
    api.advance(HOUR)
    api.alerting.state(api.tenant).remove_expired(api.now)


def column(answer, name, field):
    return [item[field] for item in answer[name]]


def test_alerts_are_sorted_filtered_and_limited(api):
    api.store(
        resolve(api, api.alert("Over", severity="critical")),
        api.alert("Waiting", state="pending", value=float("inf")),
        api.alert("Slow", labels={"host": "a"}, value=0.5),
        down := api.alert("HostDown", labels={"host": "a", "service": "cart"}, severity="critical"),
    )

    answer = api.get("/api/v1/alerts")
    limited = api.get("/api/v1/alerts", {"filter": '{host="a"}', "limit": 1})

    assert column(answer, "alerts", "name") == ["HostDown", "Slow", "Waiting", "Over"]
    assert column(answer, "alerts", "value") == [None, 0.5, None, None]
    assert column(answer, "alerts", "inhibited_by") == [[], [down.key], [], []]
    assert (answer["alerts"][0]["started"], answer["alerts"][0]["nodes"]) == (nanoseconds(api.now), ["cart"])
    assert (len(limited["alerts"]), limited["meta"]) == (1, {"total": 2, "truncated": True})
    assert column(api.get("/api/v1/alerts", {"state": "pending"}), "alerts", "name") == ["Waiting"]
    assert replace(api, tenant="other").get("/api/v1/alerts")["alerts"] == []


@pytest.mark.slow
def test_time_range_has_each_episode_of_the_alerts_of_a_node(api):
    start = api.now
    for _ in range(2):
        api.store(down := api.alert("Down", labels={"service": "cart"}), api.alert("Down", labels={"service": "web"}))
        api.advance(MINUTE)
        api.store(resolve(api, down))
        forget(api)

    def read_periods(since):
        alerts = api.get("/api/v1/alerts", {"from": since, "node": "cart"})["alerts"]
        return [(alert["fired"], alert["ended"]) for alert in alerts]

    periods = [(nanoseconds(at), nanoseconds(at + MINUTE)) for at in (down.active_at, start)]
    assert read_periods(start) == periods
    assert read_periods(start + 2 * MINUTE) == periods[:1]
    assert api.get("/api/v1/alerts", {"node": "cart"})["alerts"] == []


@pytest.mark.slow
def test_alert_is_acknowledged_and_its_earlier_states_are_kept(api):
    start, alert = api.now, api.alert("Down")
    path = f"/api/v1/alerts/{alert.key}/acknowledge"
    api.store(alert)
    api.advance(MINUTE)

    answer = api.post(path, {"by": "ann", "comment": "looking"})
    (acknowledged,) = api.get("/api/v1/alerts", {"state": "acknowledged"})["alerts"]
    api.advance(MINUTE)
    api.post(path, {"until": api.now})
    api.advance(MINUTE)
    api.store(resolve(api, alert))

    assert acknowledged["acknowledged"] == answer
    assert (answer["by"], answer["until"]) == ("ann", nanoseconds(start + MINUTE + 24 * HOUR))
    instants = [start + minutes * MINUTE for minutes in (-1, 0, 1, 2, 3)]
    states = [column(api.get("/api/v1/alerts", {"at": at}), "alerts", "state") for at in instants]
    assert states == [[], ["firing"], ["acknowledged"], ["firing"], ["resolved"]]
    assert api.post(path, {}, status=409)["detail"] == "the alert has resolved"


def test_incidents_are_sorted_and_older_ones_come_from_the_history(api):
    start = api.now
    api.store(incident(api, "old", ended_at=start + MINUTE), incident(api, "mild", "warning"))
    api.advance(MINUTE)
    forget(api)
    api.store(
        incident(api, "over", "critical", ended_at=api.now),
        incident(api, "bad", "critical"),
        incident(api, "part", ended_at=api.now, merged_into="bad"),
    )

    assert column(api.get("/api/v1/incidents"), "incidents", "id") == ["bad", "mild", "over"]
    assert column(api.get("/api/v1/incidents", {"from": start, "to": start + 1}), "incidents", "id") == ["mild", "old"]
    assert "acknowledge that one" in api.post("/api/v1/incidents/part/acknowledge", {}, status=409)["detail"]
    assert api.post("/api/v1/incidents/over/acknowledge", {}, status=409)["detail"] == "the incident has ended"


def test_incident_has_its_cause_and_history_also_after_its_end(api):
    alert = api.alert("Down", labels={"service": "ledger"}, incident="a1")
    opened = incident(api, "a1", alerts=(alert.key,), services=("ledger",))
    cause = Cause(
        node="ledger",
        verdict="likely",
        basis="failures",
        candidates=(Candidate(node="ledger", share=0.8),),
        changes=(NewVersion(service="ledger", version="2.4.1", since=1000),),
        new_edges=(NewEdge(client="ledger", server="db"),),
    )
    api.store(alert, opened)
    api.advance(MINUTE)
    api.store(examined := replace(opened, cause=cause, severity="critical"))
    api.advance(MINUTE)
    api.store(notification(api, "n1", True, alerts=(alert,), outcome="delivered", finished_at=api.now))
    api.store(notification(api, "unrelated"))
    api.advance(MINUTE)
    api.post("/api/v1/incidents/a1/acknowledge", {"by": "ann", "until": nanoseconds(api.now + HOUR)})
    during = api.get("/api/v1/incidents/a1")
    api.advance(MINUTE)
    api.store(resolve(api, alert), replace(examined, ended_at=api.now + 1))
    api.advance(MINUTE)
    forget(api)
    assert not api.alerting.state(api.tenant)[Alert]

    after = api.get("/api/v1/incidents/a1")

    assert [during["incident"]["status"], *column(during, "alerts", "state")] == ["acknowledged", "acknowledged"]
    assert [after["incident"]["status"], *column(after, "alerts", "state")] == ["resolved", "resolved"]
    assert after["incident"]["cause"]["changes"] == [
        {"service": "ledger", "environment": "", "version": "2.4.1", "since": "1000000000"}
    ]
    assert column(after, "notifications", "id") == ["n1"]
    assert column(after, "history", "text") == [
        "The incident opened: a1 fails",
        "Down of ledger fired",
        "Severity changed to critical",
        cause.summary,
        "Notification to team: delivered",
        "Acknowledged by ann",
        "Down of ledger resolved: recovered",
        "The incident ended",
    ]
    replace(api, tenant="other").get("/api/v1/incidents/a1", status=404)


@pytest.mark.slow
def test_history_has_the_times_of_firing_and_of_delivery(api):
    start, pending = api.now, api.alert("Down", state="pending", incident="a1")
    api.store(pending, opened := incident(api, "a1", alerts=(pending.key,), recovered_at=start))
    before = api.get("/api/v1/incidents/a1")["incident"]
    api.advance(MINUTE)
    api.store(alert := replace(pending, state="firing", fired_at=api.now), replace(opened, recovered_at=None))
    message = notification(api, "n1", alerts=(alert,))
    api.advance(MINUTE)
    api.store(replace(message, outcome="delivered", finished_at=api.now))

    after = api.get("/api/v1/incidents/a1")

    assert (before["status"], before["recovering"], after["incident"]["recovering"]) == ("firing", True, False)
    assert [(event["text"], event["at"]) for event in after["history"][1:]] == [
        ("Down fired", nanoseconds(start + MINUTE)),
        ("Notification to team: delivered", nanoseconds(start + 2 * MINUTE)),
    ]


@pytest.mark.slow
@pytest.mark.parametrize(("summary", "text"), [("cart takes 2 s\n", "cart takes 2 s"), ("Slow", "Slow (cart)")])
def test_history_tells_alerts_by_the_summaries_with_which_they_fired(api, summary, text):
    alert = replace(api.alert("Slow", incident="a1", labels={"service": "cart"}), annotations={"summary": summary})
    api.store(alert, incident(api, "a1", alerts=(alert.key,)))
    api.advance(MINUTE)
    api.store(replace(alert, state="resolved", resolved_at=api.now, annotations={"summary": "cart takes 9 s"}))

    texts = column(api.get("/api/v1/incidents/a1"), "history", "text")

    assert texts[1:] == [text, f'The alert "{text}" resolved: recovered']


@pytest.mark.slow
def test_incident_lists_those_of_the_day_before_with_the_same_alerts(api):
    def store(name, hours_ago, alert, **fields):
        at = api.now - hours_ago * HOUR
        api.store(replace(incident(api, name, alerts=(alert,), **fields), started_at=at, ended_at=at + MINUTE))

    for name, hours_ago, alert in [("old", 25, "a"), ("first", 23, "a"), ("second", 2, "a"), ("other", 2, "b")]:
        store(name, hours_ago, alert)
    store("part", 2, "a", merged_into="second")
    api.advance(MINUTE)
    api.store(incident(api, "new", alerts=("a", "c")))

    assert column(api.get("/api/v1/incidents/new"), "earlier", "id") == ["second", "first"]


def test_failing_notifications_come_first(api):
    api.store(notification(api, "failing", False, False, receiver="hook"))
    api.advance(MINUTE)
    api.store(notification(api, "retried", False, True, outcome="delivered", finished_at=api.now))
    api.advance(MINUTE)
    api.store(notification(api, "new", omitted_alerts=5))

    answer = api.get("/api/v1/notifications")

    assert column(answer, "notifications", "id") == ["failing", "new", "retried"]
    assert column(answer, "notifications", "failing") == [True, False, False]
    assert column(answer, "notifications", "alerts") == [1, 6, 1]
    filtered = api.get("/api/v1/notifications", {"receiver": "team", "outcome": "due"})
    assert column(filtered, "notifications", "id") == ["new"]


def test_test_message_reports_the_outcome_without_secrets(api):
    delivered = api.post("/api/v1/notifications/test", {"receiver": "team"})
    failed = api.post("/api/v1/notifications/test", {"receiver": "hook"})
    unknown = api.post("/api/v1/notifications/test", {"receiver": "nobody"}, status=404)

    assert (delivered["outcome"], failed["outcome"]) == ("delivered", "failed")
    assert SECRET not in str(failed)
    assert api.get("/api/v1/notifications")["notifications"] == [failed, delivered]
    assert unknown["allowed"] == ["team", "on-call", "hook"]


@pytest.mark.slow
def test_incident_is_handled_while_it_is_acknowledged_or_all_its_alerts_are_silenced(api):
    def silence(name, value, duration):
        matchers = (Matcher(name=name, operator="=", value=value),)
        api.store(Silence(id=value, matchers=matchers, starts_at=api.now, ends_at=api.now + duration))

    def observe():
        unhandled = api.get("/api/v1/alerts/summary")["unhandled"]["error"]
        return unhandled, api.get("/api/v1/incidents/a1")["incident"]["silenced"]

    alerts = [api.alert(name, incident="a1") for name in ("Down", "Slow")]
    api.store(*alerts, incident(api, "a1", alerts=tuple(alert.key for alert in alerts)))
    silence("alertname", "Down", HOUR)
    assert observe() == (1, None)

    silence("incident", "a1", MINUTE)
    assert observe() == (0, {"silences": ["Down", "a1"], "until": nanoseconds(api.now + MINUTE)})

    api.advance(MINUTE)
    assert observe() == (1, None)

    api.post("/api/v1/incidents/a1/acknowledge", {})
    assert observe() == (0, None)


def test_summary_needs_no_query(api, monkeypatch):
    start = api.now
    api.store(
        incident(api, "open"),
        incident(api, "over", "critical", ended_at=api.now),
        api.alert("Down", labels={"service": "cart"}, severity="critical"),
        api.alert("Slow", labels={"service": "cart", "server": "db"}),
        api.alert("Waiting", labels={"service": "web"}, state="pending"),
        notification(api, "lost", False, outcome="failed", finished_at=api.now),
        notification(api, "first", False, receiver="hook", outcome="superseded", finished_at=api.now),
    )
    api.advance(MINUTE)
    api.store(notification(api, "repaired", True), notification(api, "second", False, receiver="hook"))
    queries = api.alerting.queries(api.tenant).store.queries
    monkeypatch.setattr(type(queries), "rows", None)

    summary = api.get("/api/v1/alerts/summary")

    assert summary["incidents"] == {"info": 0, "warning": 0, "error": 1, "critical": 0}
    assert (summary["firing"], summary["nodes"]) == (2, {"cart": "critical", "db": "warning"})
    assert summary["failing_receivers"] == [{"receiver": "hook", "since": nanoseconds(start), "response": "first 0"}]
    assert (summary["can_write"], summary["changed"]) == (True, nanoseconds(api.now))


def test_stream_and_status_report_a_failing_receiver(api):
    def read_revision():
        (event,) = events(api.client.get("/api/v1/stream?lasting=1ms", headers={"X-Scope-OrgID": api.tenant}).text)
        return event["alerts"]

    before = read_revision()
    replace(api, tenant=f"{api.tenant}-other").store(notification(api, "foreign", False))
    assert (read_revision(), api.get("/api/v1/status")["alerts"]["failing_receivers"]) == (before, [])

    api.store(notification(api, "first", False, receiver="hook"))

    assert read_revision() != before
    assert column(api.get("/api/v1/status")["alerts"], "failing_receivers", "receiver") == ["hook"]


def test_stream_reports_alerting_while_the_store_fails(api, monkeypatch):
    async def fail(*arguments):
        raise StoreError("the store is unavailable")

    monkeypatch.setattr(FreshnessCache, "get", fail)

    (event,) = events(api.client.get("/api/v1/stream?lasting=1ms").text)

    assert (event["spans"], bool(event["alerts"])) == (None, True)


def test_insights_that_ended_are_in_the_history(api):
    start = api.now
    full = Insight(analysis="capacity/disk", type="capacity", category="full", summary="", values={"a": 1}, at=start)
    api.store(full, Insight(analysis="slo/a", type="slo", category="normal", summary="", at=start, start=0, end=start))
    api.advance(MINUTE)
    api.store(replace(full, ended_at=api.now))
    forget(api)

    (past,) = api.get("/api/v1/insights", {"from": start, "type": "capacity"})["insights"]

    assert column(api.get("/api/v1/insights"), "insights", "analysis") == ["slo/a"]
    assert (past["category"], past["values"], past["current"]) == ("full", {"a": 1}, False)


def test_objective_without_requests_has_its_whole_budget(api):
    (slo,) = api.get("/api/v1/slos")["slos"]

    assert (slo["name"], slo["objective"], slo["total"], slo["remaining"]) == ("checkout", 99.9, 0, 1)


@pytest.mark.parametrize(
    ("path", "parameters", "detail"),
    [
        ("/api/v1/alerts", {"filter": "host"}, "is not a matcher"),
        ("/api/v1/alerts", {"state": "silenced"}, "'acknowledged'"),
        ("/api/v1/alerts", {"body": "1"}, "is not a parameter"),
        ("/api/v1/alerts", {"at": "now", "from": "now-1h"}, "at cannot be combined with from"),
        ("/api/v1/incidents", {"to": "now"}, "to needs an earlier from"),
        ("/api/v1/notifications", {"limit": 10_001}, "less than or equal to 10000"),
    ],
)
def test_invalid_parameter_is_named(api, path, parameters, detail):
    assert detail in api.get(path, parameters, status=400)["detail"]


@pytest.mark.parametrize(
    ("content", "status", "detail"),
    [
        ("", 404, "there is no current"),
        ("{by: 1}", 400, "the body is not valid JSON"),
        ('{"by": "\\ud800"}', 400, "the body is not valid JSON"),
        ("[]", 400, "body: expected a JSON object"),
        ('{"who": "ann"}', 400, "who: this key is unknown"),
        ('{"until": "later"}', 400, "until: expected RFC 3339"),
        pytest.param(" " * 1_100_000, 413, "larger than 1,048,576 bytes", id="too large"),
    ],
)
def test_invalid_body_is_explained(api, content, status, detail):
    for path in ("/api/v1/alerts/a/acknowledge", "/api/v1/incidents/a/acknowledge"):
        problem = api.post(path, None, content=content, headers={"Content-Type": "application/json"}, status=status)

        assert detail in problem["detail"]


def test_openapi_document_describes_bodies_and_all_models(api):
    schemas = api.document["components"]["schemas"]
    operations = api.document["paths"]["/api/v1/alerts/groups/{name}"]

    assert set(operations) == {"put", "delete"}
    assert [parameter["name"] for parameter in operations["put"]["parameters"]] == ["name", "X-Scope-OrgID"]
    assert operations["put"]["requestBody"]["content"]["application/json"]["schema"]["$ref"].endswith("/RuleGroupBody")
    # Models with the same name would get their modules as a prefix.
    assert [name for name, schema in schemas.items() if "__" in name or not schema.get("description")] == []


def test_environment_selects_its_alerts_and_incidents_and_those_without_one(api):
    api.store(
        api.alert("Own", labels={"environment": "staging"}),
        api.alert("OfService", service_labels={"environment": "staging"}),
        api.alert("Other", service_labels={"environment": "production"}),
        api.alert("Disk"),
        incident(api, "own", environments=("staging",)),
        incident(api, "other", environments=("production",)),
        incident(api, "disk"),
        notification(api, "disk"),
        notification(api, "other", alerts=(api.alert("Other", labels={"environment": "production"}),)),
    )

    alerts, incidents = (api.get(f"/api/v1/{name}", {"environment": "staging"}) for name in ("alerts", "incidents"))

    assert sorted(column(alerts, "alerts", "name")) == ["Disk", "OfService", "Own"]
    assert sorted(column(incidents, "incidents", "id")) == ["disk", "own"]
    summary = api.get("/api/v1/alerts/summary", {"environment": "staging"})
    assert (summary["firing"], sum(summary["incidents"].values())) == (3, 2)
    assert column(api.get("/api/v1/notifications", {"environment": "staging"}), "notifications", "id") == ["disk"]
    firing = api.get("/alertmanager/api/v2/alerts", {"environment": "staging"})
    assert sorted(alert["labels"]["alertname"] for alert in firing) == ["Disk", "OfService", "Own"]


def test_summary_rates_nodes_by_environment(api):
    api.store(
        api.alert("Down", labels={"service": "cart", "environment": "production"}, severity="critical"),
        api.alert("Slow", labels={"service": "web"}, severity="warning"),
    )

    nodes = api.get("/api/v1/alerts/summary")["nodes_by_environment"]

    assert nodes == {"production": {"cart": "critical"}, "": {"web": "warning"}}
