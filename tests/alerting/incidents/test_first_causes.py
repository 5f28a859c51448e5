"""Grouping and causes from the call graph alone, before any trace is read."""

from dataclasses import replace

import anyio
import pytest
from spanhouse_alerting.incidents.correlation import GraphUpdate
from spanhouse_alerting.incidents.graph_reading import read_plain_graph
from spanhouse_alerting.records.acknowledgement import Acknowledgement, find_acknowledgement
from spanhouse_alerting.records.alert import Alert

from tests.alerting.incidents.system import DATABASE, HOUR, MINUTE, NOW, SECOND, Traffic, firing
from tests.support.spans import CLIENT, MILLISECOND, SERVER, span

pytestmark = pytest.mark.slow

CHAIN = Traffic({"web": ["api"], "api": [DATABASE]}, ("web",))


def failing(service, **labels):
    return firing("ServiceFailing", service, type="errors", **labels)


def group(system, *alerts, now=NOW):
    """Return the titles of the incidents after the graph was read."""
    system.run_round(*alerts, now=now)
    system.read_graph(now)
    return [incident.title for incident in system.incidents]


@pytest.mark.parametrize(
    ("fault", "alert_type", "title", "text"),
    [
        ({"failures": {"api": 1}}, "errors", "api fails", "25 of 25 recent requests to api began to fail there."),
        ({"failures": {DATABASE: 1}}, "", f"{DATABASE} fails", f"25 of 25 recent requests to {DATABASE} began"),
        ({"delays": {"api": 300}}, "high-latency", "api is slow", "Requests spend more time in api"),
    ],
)
def test_rollups_name_a_cause_that_has_no_alert(system, fault, alert_type, title, text):
    system.break_down(CHAIN, **fault)

    assert group(system, firing("Alert", "web", type=alert_type)) == [f"{title}, and with it web"]
    assert system.incidents[0].cause.text.startswith(text)


def test_failures_are_weighed_by_their_number(system):
    system.break_down(CHAIN, count=60, failures={"web": 0.9, "api": 0.1})

    group(system, failing("web"))

    assert [(incident.cause.node, incident.cause.verdict) for incident in system.incidents] == [("web", "likely")]


def test_unconnected_outages_stay_apart_whatever_their_size(system):
    reports = [f"report-{number}" for number in range(6)]
    calls = {name: ["warehouse", "config"] for name in reports} | {"pay": ["config"]}
    system.break_down(Traffic(calls, (*reports, "pay")), count=12, failures={"warehouse": 1, "pay": 1})

    titles = group(system, *map(failing, [*reports, "warehouse", "pay"]))

    assert titles == ["pay fails", "warehouse fails, and with it 6 services"]
    assert [incident.notes for incident in system.incidents] == [(), ()]


def test_alerts_of_services_without_spans_are_joined_by_name(system):
    system.break_down(CHAIN, count=1)

    assert len(group(system, *(failing(f"job-{number}") for number in range(5)))) == 1


def test_caller_joins_although_none_of_its_edges_has_enough_failures(system):
    spans = []
    for number in range(6):
        calls = {"web": [f"api-{number}"], f"api-{number}": ["auth"]}
        spans += Traffic(calls, ("web",), {"auth": 1}).spans(NOW - 50 * SECOND, number, 1)
    system.send(spans, NOW)

    assert group(system, failing("web"), failing("auth")) == ["auth fails, and with it web"]


def test_stray_error_joins_nothing(system):
    system.break_down(CHAIN, failures={"web": 1})
    system.run(replace(CHAIN, failures={"api": 1}), NOW - 20 * SECOND, seed=2, count=1)
    system.run(Traffic({}, ("api",), {"api": 1}), NOW - 40 * SECOND, seed=3)

    assert group(system, failing("web"), failing("api")) == ["api fails", "web fails"]


def test_failing_calls_of_another_environment_join_nothing(system):
    start, alone = NOW - 50 * SECOND, Traffic({}, ("api",), {"api": 1})
    system.send(replace(CHAIN, failures={"api": 1}).spans(start, 1, 25), NOW, environment="staging")
    spans = replace(CHAIN, failures={"web": 1}).spans(start, 2, 25) + alone.spans(start, 3, 50)
    system.send(spans, NOW, environment="production")

    alerts = [failing(name, environment=place) for name in ("web", "api") for place in ("production", "staging")]

    assert sorted(group(system, *alerts)) == [
        "production: api fails",
        "production: web fails",
        "staging: api fails, and with it web",
    ]


def test_caller_joins_an_acknowledged_outage_that_is_older_than_the_last_hour(system):
    slow, later = replace(CHAIN, delays={"api": 300}), NOW + 2 * HOUR
    system.break_down(CHAIN, delays=slow.delays)
    group(system, firing("Slow", "api", type="high-latency"))
    system.state.apply([Acknowledgement(target=system.incidents[0].id, by="ann", at=NOW, until=later + HOUR)])
    for start in (later - 40 * MINUTE, later - 50 * SECOND):
        system.run(slow, start, seed=start)
    system.graph = system.graph.without_symptoms()

    titles = group(system, late := firing("Latency", "web", at=later), now=later)

    assert titles == ["api is slow, and with it web"]
    assert find_acknowledgement(system.state[Alert][late.key], system.state[Acknowledgement], later)


def test_overdue_graph_does_not_cause_an_incident_for_each_alert(system):
    system.run(Traffic({"web": ["api"], "api": ["auth", "config"], "pay": ["config"]}, ("web", "pay")), NOW - HOUR)
    system.read_graph(NOW - 10 * MINUTE)
    system.run_round(*map(failing, ["web", "auth", "pay", *(f"new-{number}" for number in range(5))]))

    system.run_round(update=GraphUpdate(NOW, None))

    assert [len(incident.services) for incident in system.incidents] == [2, 5, 1]


def test_old_graph_connects_neighbours_that_begin_to_fail_together(system):
    system.run(CHAIN, NOW - 40 * MINUTE)
    with system.queries.context(NOW - 10 * MINUTE) as context:
        system.graph = anyio.run(read_plain_graph, context)

    system.run_round(failing("web"), failing("api"), failing("mail"))

    assert [(set(own.services), own.cause.node) for own in system.incidents] == [
        ({"web", "api"}, "api"),
        ({"mail"}, "mail"),
    ]


def test_failing_calls_of_a_service_to_itself_get_an_incident(system):
    spans = []
    for start, fails in ((NOW - 40 * MINUTE, False), (NOW - 50 * SECOND, True)):
        calls = [span(kind=CLIENT, start=(start + number * SECOND) * MILLISECOND, error=fails) for number in range(30)]
        spans += [*calls, *(span(kind=SERVER, parent=call, start=call.start_time_unix_nano) for call in calls)]
    system.send([("shop", own) for own in spans], NOW)

    assert len(group(system, firing("DependencyFailing", client="shop", server="shop", type="errors"))) == 1


def test_title_names_the_route_of_the_cause_although_its_caller_has_another(system):
    system.break_down(CHAIN, failures={"api": 1})

    titles = group(system, failing("api", request="POST /refund"), failing("web", request="POST /api/refund"))

    assert titles == ["POST /refund in api fails, and with it web"]
