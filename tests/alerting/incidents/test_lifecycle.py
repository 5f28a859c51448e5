from dataclasses import replace
from itertools import pairwise
from types import SimpleNamespace
from unittest import mock

import pytest
from spanhouse_alerting.commits.encoding import RecordDecoder
from spanhouse_alerting.incidents import grouping
from spanhouse_alerting.incidents.correlation import next_correlation
from spanhouse_alerting.incidents.examination import Examination, Outcome, next_examination
from spanhouse_alerting.incidents.incident import Incident, nodes_of
from spanhouse_alerting.incidents.request import IncidentRequest
from spanhouse_alerting.records.acknowledgement import Acknowledgement, find_acknowledgement
from spanhouse_alerting.records.alert import Alert
from spanhouse_alerting.records.matchers import Matcher, matches
from spanhouse_alerting.records.silence import Silence
from spanhouse_query.http_api.tenant_queries import TenantQueries
from spanhouse_storage import StoreUnavailable

from tests.alerting.incidents.system import HOUR, MINUTE, NOW, System, firing, resolved


class UnavailableQueries:
    limits = SimpleNamespace(seconds=60)

    async def rows(self, *_, **__):
        raise StoreUnavailable("connection refused")


def create_system():
    """Return a system whose store is down, so that only labels connect alerts."""
    store = SimpleNamespace(queries=UnavailableQueries(), write_count=lambda *_: None, deletions=0, size_cutoff=0)
    store.layout, store.inserter, store.history_since = SimpleNamespace(is_cluster=False), "", 0
    store.points_deleted_before = lambda _: 0
    return System(None, TenantQueries(store, "default"))


@pytest.fixture
def system():
    return create_system()


def current(system, alert):
    return system.state[Alert][alert.key]


@pytest.mark.parametrize(
    ("labels", "nodes"),
    [
        ({"service": "web", "job": "prometheus", "instance": "a:80"}, ("web",)),
        ({"client": "web", "server": "redis"}, ("redis",)),
        ({"job": "shop/web", "instance": "0"}, ("web",)),
        ({"instance": "db-1:9100"}, ("db-1:9100",)),
        ({"team": "shop"}, ()),
    ],
)
def test_labels_name_nodes(labels, nodes):
    assert nodes_of(labels) == nodes


def host_alert(number, name="Full", at=NOW, **labels):
    return firing(name, instance=f"s{number}", at=at, **labels)


def test_alert_gets_its_incident_although_queries_fail(system, caplog):
    alert = replace(firing("Memory", "web"), annotations={"summary": "web uses\n95 % of its memory"})

    system.correlate(alert, replace(firing("Disk", "db"), state="pending", fired_at=None))

    (incident,) = system.incidents
    assert (incident.title, incident.alerts, incident.started_at) == ("web uses 95 % of its memory", (alert.key,), NOW)
    assert current(system, alert).incident == incident.id
    assert "connection refused" in caplog.text


def test_another_leader_chooses_the_same_id(system):
    alerts = [firing("Memory", "web"), firing("Errors", "web"), firing("Slow", "web", at=NOW - 1)]
    other = create_system()

    system.correlate(*alerts)
    other.correlate(*reversed(alerts), now=NOW + 20_000)

    assert [replace(incident, attempted_at=NOW, revised_at=NOW, cause=None) for incident in other.incidents] == [
        replace(incident, cause=None) for incident in system.incidents
    ]


@pytest.mark.parametrize("labels", [{"service": "web"}, {"server": "web"}, {"service": "gate", "server": "web"}])
def test_alert_of_the_same_node_joins_a_firing_incident_at_any_time(system, labels):
    system.correlate(firing("Memory", "web"))

    system.run_round(firing("Errors", at=NOW + 3 * HOUR, **labels), now=NOW + 3 * HOUR)

    assert [len(incident.alerts) for incident in system.incidents] == [2]


def test_node_that_has_recovered_long_ago_connects_nothing(system):
    system.correlate(firing("Errors", "api"), call := firing("Calls", "web", server="api"))
    system.correlate(resolved(current(system, call), NOW + MINUTE), now=NOW + MINUTE)

    system.correlate(firing("Memory", "web", at=NOW + 20 * MINUTE), now=NOW + 20 * MINUTE)

    assert len(system.incidents) == 2


def test_labels_of_calls_connect_alerts_and_name_a_cause_without_a_query(system):
    calls = [firing("Calls", client=client, server=server) for client, server in (("web", "api"), ("api", "db"))]

    system.run_round(firing("Errors", "web"), *calls, firing("Errors", "mail"))

    assert [(set(own.services), own.cause.node) for own in system.incidents] == [
        ({"web", "api", "db"}, "db"),
        ({"mail"}, "mail"),
    ]


def test_alerts_of_many_routes_do_not_raise_the_severity(system):
    system.run_round(*(firing("Slow", "web", request=name, span_name=name) for name in "abcde"))

    assert [incident.severity for incident in system.incidents] == ["warning"]


def test_hosts_are_not_joined_by_name_long_after_their_alerts(system):
    system.correlate(*map(host_alert, range(5)))

    system.correlate(host_alert(5, at=NOW + HOUR), now=NOW + HOUR)

    assert [len(incident.alerts) for incident in system.incidents] == [5, 1]


@pytest.mark.slow
def test_severity_is_the_highest_and_rises_with_three_alerts_of_a_node(system):
    severities = []
    for name, severity in [("A", "warning"), ("B", "info"), ("C", "info"), ("D", "critical")]:
        system.correlate(firing(name, "web", severity=severity))
        severities.append(system.incidents[0].severity)

    assert severities == ["warning", "warning", "error", "critical"]
    assert system.incidents[0].title.startswith("D, A and 2 others on web")


@pytest.mark.parametrize("label", ["instance", "queue"], ids=["nodes", "no nodes"])
def test_same_alert_in_five_places_is_one_incident(system, label):
    system.correlate(*(firing("Full", **{label: str(number)}) for number in range(4)))
    assert len(system.incidents) == 4

    system.correlate(firing("Full", **{label: "4"}))

    (incident,) = system.incidents
    assert (len(incident.alerts), incident.cause) == (5, None)


@pytest.mark.slow
def test_different_alerts_of_one_type_in_five_places_are_one_incident(system):
    system.correlate(*(host_alert(number, f"Rule{number}", type="security-threat") for number in range(4)))
    system.correlate(firing("Slow", "web", type="high-latency"))
    assert len(system.incidents) == 5

    system.correlate(host_alert(4, "Rule4", type="security-threat"))

    assert sorted(len(incident.alerts) for incident in system.incidents) == [1, 5]


@pytest.mark.slow
def test_incident_ends_five_minutes_after_its_last_alert(system):
    first, second = firing("Memory", "web"), firing("Errors", "web")
    system.correlate(first, second)
    system.correlate(resolved(current(system, first), NOW + MINUTE), now=NOW + 10 * MINUTE)
    system.correlate(resolved(current(system, second), NOW + 11 * MINUTE), now=NOW + 12 * MINUTE)
    assert next_correlation(system.state, NOW + 12 * MINUTE) == NOW + 16 * MINUTE
    assert system.run_round(now=NOW + 16 * MINUTE - 1) == []

    (incident,) = system.correlate(now=NOW + 17 * MINUTE)

    assert (incident.status, incident.ended_at) == ("resolved", NOW + 16 * MINUTE)
    assert next_correlation(system.state, NOW + 17 * MINUTE) is None
    assert system.correlate(now=NOW + 18 * MINUTE) == []


@pytest.mark.parametrize(("minute", "incidents"), [(24, 1), (26, 2)])
def test_alert_that_fires_again_keeps_an_open_incident(system, minute, incidents):
    alert, again = firing("Memory", "web"), NOW + minute * MINUTE
    system.correlate(alert)
    system.correlate(resolved(current(system, alert), NOW + 20 * MINUTE), now=again - 1)

    system.correlate(firing("Memory", "web", at=again), now=again)

    assert len(system.state[Incident]) == incidents
    assert [(incident.id, incident.recovered_at) for incident in system.incidents] == [
        (current(system, alert).incident, None)
    ]


def test_alert_that_fired_and_resolved_during_a_gap_gets_an_incident(system):
    alert = resolved(firing("Memory", "web", at=NOW - 20 * MINUTE), NOW - 15 * MINUTE)

    system.correlate(alert)

    assert system.state[Incident][current(system, alert).incident].ended_at == NOW - 10 * MINUTE


@pytest.mark.slow
def test_failed_search_for_the_cause_is_retried_with_backoff_and_a_longer_limit(system, monkeypatch):
    limits, context = [], TenantQueries.context
    times = [NOW]
    system.run_round(firing("Memory", "web"), firing("Watchdog"))
    system.read_graph()
    monkeypatch.setattr(system, "read_graph", lambda _: [])
    monkeypatch.setattr(
        TenantQueries, "context", lambda *arguments, seconds: limits.append(seconds) or context(*arguments)
    )
    for _ in range(8):
        system.correlate(now=times[-1], query_seconds=100)
        times.append(next_examination(system.incidents[1]))
        assert system.examine(times[-1] - 1) is None

    assert [(later - earlier) // 1000 for earlier, later in pairwise(times)] == [15, 30, 60, 120, 240, 300, 300, 300]
    assert limits == [100, 200, 400, 800, 800, 800, 800, 800]
    assert (system.incidents[1].examined_at, next_examination(system.incidents[0])) == (0, None)
    assert system.incidents[1].cause.summary.endswith("without evidence from traces).")


@pytest.mark.parametrize("failure", [None, "timed out"])
def test_slow_analysis_is_not_repeated_at_once_unless_a_user_asks(system, failure):
    system.correlate(firing("Memory", "web"))
    outcome = Outcome(system.incidents[0], failure=failure)
    system.run_round(results=[Examination(NOW, cost=17_000, outcomes=[outcome])])
    assert next_examination(system.incidents[0]) == NOW + 5 * MINUTE

    system.run_round(firing("Errors", "web"))
    assert next_examination(system.incidents[0]) == NOW + 5 * MINUTE

    system.run_round(request("analyze", system.incidents[0]))
    assert next_examination(system.incidents[0]) == 0


def request(action, incident, **fields):
    return IncidentRequest(id=f"{action}-id", action=action, incident=incident.id, at=NOW, by="ann", **fields)


def acknowledge(incident):
    return Acknowledgement(target=incident.id, by="ann", at=NOW, until=NOW + HOUR)


def silence(incident):
    matchers = (Matcher("incident", "=", incident.id),)
    return Silence(id=incident.id, matchers=matchers, starts_at=NOW, ends_at=NOW + HOUR)


def handled_services(system):
    """Return the services whose alerts are acknowledged or silenced."""
    return {
        nodes_of(alert.labels)[0]
        for alert in system.state[Alert].values()
        if find_acknowledgement(alert, system.state[Acknowledgement], NOW + MINUTE)
        or any(matches(own.matchers, alert.routed_labels) for own in system.state[Silence].values())
    }


@pytest.mark.parametrize("handle", [acknowledge, silence])
def test_handled_incident_is_not_merged_automatically(system, handle):
    system.correlate(*(host_alert(number, at=NOW + number) for number in range(4)))

    system.correlate(handle(system.incidents[0]), host_alert(4, at=NOW + 4))

    assert [incident.services for incident in system.incidents] == [("s0", "s4"), ("s1", "s2", "s3")]
    assert handled_services(system) == {"s0", "s4"}


@pytest.mark.parametrize(
    ("first", "second", "handled"),
    [
        (None, None, set()),
        (acknowledge, None, {"a"}),
        (None, acknowledge, {"b"}),
        (silence, None, {"a"}),
        (None, silence, {"b"}),
        (acknowledge, silence, {"a", "b"}),
    ],
)
def test_merge_by_a_user_neither_ends_nor_extends_an_acknowledgement_or_silence(system, first, second, handled):
    system.correlate(firing("Errors", "a", at=NOW - 1), firing("Slow", "b", severity="critical"))
    a, b = system.incidents
    system.state.apply([handle(incident) for handle, incident in ((first, a), (second, b)) if handle])

    system.correlate(request("merge", a, other=b.id), now=NOW + MINUTE)

    (incident,) = system.incidents
    assert (len(incident.alerts), incident.severity, incident.started_at) == (2, "critical", NOW - 1)
    assert {alert.incident for alert in system.state[Alert].values()} == {incident.id}
    assert handled_services(system) == handled
    assert {note.text for note in incident.notes} == {
        f"Merged with {part.id} by ann: {part.title}" for part in (a, b) if part.id != incident.id
    }


def test_silence_follows_its_alerts_through_merges_until_they_are_split_off(system):
    alerts = [firing("Errors", name, at=NOW - number) for number, name in enumerate("cba")]
    system.correlate(*alerts)
    a, b, c = sorted(system.incidents, key=lambda incident: incident.services)

    system.correlate(silence(c), request("merge", b, other=c.id), now=NOW + 1)
    system.correlate(request("merge", a, other=b.id), now=NOW + 2)
    assert (len(system.incidents), handled_services(system)) == (1, {"c"})

    system.correlate(request("split", a, alerts=(alerts[0].key,)), now=NOW + 3)
    assert (len(system.incidents), handled_services(system)) == (2, set())


def test_acknowledgement_that_the_leader_sees_only_after_a_merge_is_not_extended(system):
    system.correlate(*(host_alert(number, at=NOW + number) for number in range(4)))
    acknowledgement = acknowledge(system.incidents[0])
    system.correlate(host_alert(4, at=NOW + 4), now=NOW + 1000)

    system.correlate(acknowledgement, now=NOW + 2000)

    assert (len(system.incidents), handled_services(system)) == (1, {"s0", "s4"})


def test_split_is_not_undone(system):
    memory, errors = firing("Memory", "web", at=NOW - 1), firing("Errors", "web", severity="critical")
    system.correlate(memory, errors)
    (whole,) = system.incidents

    system.correlate(acknowledge(whole), request("split", whole, alerts=(errors.key,)))
    system.correlate(resolved(current(system, errors), NOW + 1), now=NOW + 1)
    system.correlate(firing("Errors", "web", at=NOW + 2), slow := firing("Slow", "web", at=NOW + 2), now=NOW + 2)

    assert [(incident.id, incident.alerts, incident.severity) for incident in system.incidents] == [
        (whole.id, (memory.key, slow.key), "warning"),
        ("split-id", (errors.key,), "critical"),
    ]
    assert find_acknowledgement(current(system, errors), system.state[Acknowledgement], NOW + 2) is None


def test_request_for_an_incident_that_has_ended_lapses(system):
    system.correlate(alert := firing("Memory", "web"))
    (incident,) = system.incidents
    system.correlate(resolved(current(system, alert), NOW), now=NOW + 6 * MINUTE)

    (done,) = system.correlate(request("analyze", incident), now=NOW + 7 * MINUTE)

    assert done.done_at == NOW + 7 * MINUTE


def burn(service, at):
    return firing("ErrorBudgetBurn", service, at=at, slo=service, type="slo")


@pytest.mark.parametrize(
    ("alert_type", "end", "delay", "incidents"),
    [
        ("errors", None, 3 * HOUR, 1),
        ("errors", MINUTE, 20 * MINUTE, 1),
        ("errors", MINUTE, 22 * MINUTE, 2),
        ("resource-exhaustion", MINUTE, 20 * MINUTE, 2),
    ],
)
def test_late_alert_of_an_objective_joins_the_outage(system, alert_type, end, delay, incidents):
    system.correlate(alert := firing("First", "checkout", type=alert_type))
    if end:
        system.correlate(resolved(current(system, alert), NOW + end), now=NOW + 10 * MINUTE)
        assert system.incidents == []

    system.correlate(late := burn("checkout", NOW + delay), now=NOW + delay)

    assert sum(not incident.merged_into for incident in system.state[Incident].values()) == incidents
    assert system.state[Incident][current(system, late).incident].status == "firing"


def test_incident_of_an_earlier_version_is_read():
    cause = '{"node":"api","verdict":"likely","basis":"latency","added_ms":300.0,"failure":"timed out"}'
    body = (
        f'{{"id":"a","title":"","severity":"error","started_at":1,"noticed_at":1,"services":["api"],"cause":{cause}}}'
    )

    incident = RecordDecoder([Incident]).decode("incident", body)

    assert incident.cause.summary == "Likely cause: api (requests spend 300 ms more in api than before)."
    assert not incident.awaits_examination


@pytest.mark.slow
def test_work_grows_linearly_with_alerts_that_fire_at_once():
    system, alerts = create_system(), [host_alert(number) for number in range(500)]
    with mock.patch.object(grouping, "nodes_of", wraps=nodes_of) as counted:
        system.run_round(*alerts)

    assert [len(incident.services) for incident in system.incidents] == [500]
    assert counted.call_count < 20 * len(alerts)
