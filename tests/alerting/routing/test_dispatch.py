import random
from dataclasses import replace

import pytest
from spanhouse_alerting.incidents.incident import Cause, Incident
from spanhouse_alerting.records.acknowledgement import Acknowledgement
from spanhouse_alerting.records.alert import Alert
from spanhouse_alerting.records.announcement import Announcement
from spanhouse_alerting.routing import dispatch as dispatch_module
from spanhouse_alerting.routing.dispatch import RECORD_TYPES, dispatch, next_dispatch
from spanhouse_alerting.routing.records import NotificationGroup
from spanhouse_alerting.routing.tree import Node

from tests.alerting.routing.timeline import Timeline

BY_INCIDENT = "{group_by: [incident]}"
HOUR = 3_600_000


def acknowledge(timeline, target, duration):
    timeline.state.apply([Acknowledgement(target=target, by="ann", at=timeline.now, until=timeline.now + duration)])


def test_timers_of_a_group():
    timeline = Timeline()
    first = timeline.fire("A")
    assert timeline.run("10s") == []
    second = timeline.fire("B")
    assert timeline.run("1m") == ["20s team changed +A +B"]
    third = timeline.fire("C")
    assert timeline.run("9h") == [
        "4m20s team changed +A +B +C",
        "4h4m20s team repeated +A +B +C",
        "8h4m20s team repeated +A +B +C",
    ]
    timeline.resolve(first)
    assert timeline.run("1m") == ["30s team resolved +B +C -A"]
    timeline.resolve(second, third)
    assert timeline.run("2h") == ["30s team resolved -B -C"]
    assert len({notification.id for notification in timeline.sent}) == 6
    assert [record_type for record_type in RECORD_TYPES if timeline.state[record_type]] == []


def test_routes_inherit_timers_and_grouping():
    timeline = Timeline(
        """
        group_by: [alertname]
        group_wait: 1m
        repeat_interval: 1h
        routes:
          - {receiver: on-call, group_wait: 0s, group_by: ['...'], continue: true}
          - {receiver: lead, group_by: [], continue: true}
          - {repeat_interval: 30m}
        """
    )
    for name, host in [("A", "1"), ("A", "2"), ("B", "1")]:
        timeline.fire(name, host=host)
    assert sorted(timeline.run("40m")) == [
        *("0s on-call changed +A", "0s on-call changed +A", "0s on-call changed +B", "1m lead changed +A +A +B"),
        *("1m team changed +A +A", "1m team changed +B", "31m team repeated +A +A", "31m team repeated +B"),
    ]
    assert timeline.sent[0].group_key == '{}/{}:{alertname="A", host="1"}'
    assert [len(group.alerts) for group in timeline.router.groups(timeline.state)] == [3, 2, 1, 1, 1, 1]


def test_alert_that_ends_within_group_wait_is_not_reported():
    timeline = Timeline()
    alert = timeline.fire("A")
    timeline.run("20s")
    timeline.resolve(alert)
    assert timeline.run("2h") == []


def test_alerts_that_ended_without_a_leader_are_reported_once_as_past():
    timeline = Timeline()
    waiting = timeline.fire("A")
    timeline.run("10s")
    unseen, pending_again = timeline.fire("B"), timeline.fire("C")
    timeline.skip("5m")
    timeline.resolve(waiting, unseen)
    timeline.change(pending_again, state="pending", active_at=timeline.now, fired_at=None)
    timeline.skip("5m")
    assert timeline.run("10m") == ["30s team past -A -B -C"]
    timeline.restart()
    timeline.reload("{receiver: lead}")
    assert timeline.run("2h") == []
    assert timeline.run("2h") == []


def test_alert_that_ends_while_waiting_for_group_interval_is_reported_as_past():
    timeline = Timeline()
    timeline.fire("A")
    timeline.run("1m")
    alert = timeline.fire("B")
    timeline.run("2m")
    timeline.resolve(alert)
    assert timeline.run("1h") == ["2m30s team past +A -B"]


def test_resolution_is_not_past_because_one_of_its_alerts_is():
    timeline = Timeline()
    first = timeline.fire("A")
    timeline.run("1m")
    second = timeline.fire("B")
    timeline.run("2m")
    timeline.resolve(first, second)
    assert timeline.run("1h") == ["30s team resolved -A -B"]


def test_end_is_reported_after_the_alert_has_expired():
    timeline = Timeline("{group_interval: 3h}")
    timeline.fire("A")
    alert = timeline.fire("B")
    timeline.run("30s")
    timeline.resolve(alert)
    assert timeline.run("2h") == []
    assert alert.key not in timeline.state[Alert]
    assert timeline.run("1h") == ["1h team resolved +A -B"]


def test_end_is_reported_if_the_alert_is_already_pending_again():
    timeline = Timeline()
    alert = timeline.fire("A")
    timeline.run("1m")
    timeline.change(alert, state="pending", active_at=timeline.now, fired_at=None)
    assert timeline.run("5h") == ["30s team resolved -A"]
    assert timeline.run("5h") == []


@pytest.mark.slow
def test_notification_lists_the_whole_group_by_severity():
    timeline = Timeline()
    for index in range(130):
        timeline.fire(f"A{index}", severity="critical" if index % 10 == 0 else "warning")
    timeline.run("1m")
    (notification,) = timeline.sent
    assert [alert.severity for alert in notification.alerts] == ["critical"] * 13 + ["warning"] * 117
    assert notification.omitted_alerts == 0


def test_id_does_not_depend_on_the_leader_or_its_clock():
    timeline = Timeline("{group_wait: 0s}")
    timeline.fire("A"), timeline.fire("B")
    first = dispatch(timeline.router, timeline.state, timeline.now)[0]
    timeline.restart()
    assert dispatch(timeline.router, timeline.state, timeline.now + 20_000)[0].id == first.id


def test_id_depends_neither_on_the_incident_nor_on_earlier_notifications():
    first, second = Timeline("{group_by: [incident]}"), Timeline("{group_by: [incident]}")
    first.fire("Earlier", "i1")
    for timeline, incident in ((first, "i1"), (second, "i2")):
        timeline.run("10m")
        alert = timeline.fire("A", incident)
        timeline.run("10m")
        timeline.resolve(alert)
        timeline.run("10m")
    assert [item.id for item in first.sent[1:]] == [item.id for item in second.sent]
    assert len({item.id for item in first.sent}) == 3


def test_title_and_cause_are_those_of_the_incident():
    timeline = Timeline("{group_by: [alertname]}")
    first, second = timeline.fire("A", "i1"), timeline.fire("B", "i1")
    cause = Cause(node="ledger", verdict="likely")
    keys = (first.key, second.key)
    timeline.state.apply(
        [
            Incident(
                id="i1", title="ledger fails", severity="error", started_at=0, noticed_at=0, alerts=keys, cause=cause
            )
        ]
    )
    timeline.run("1m")
    assert {(item.title, item.cause) for item in timeline.sent} == {("ledger fails", cause.summary)}


@pytest.mark.parametrize("former_incident", ["", "i1"])
def test_announced_alert_stays_in_its_group_when_its_incident_changes(former_incident):
    timeline = Timeline(BY_INCIDENT)
    alert = timeline.fire("A", former_incident)
    timeline.run("1m")
    timeline.change(alert, incident="i2")
    assert timeline.run("1h") == []
    timeline.resolve(alert)
    assert timeline.run("1h") == ["30s team resolved -A"]
    assert timeline.sent[0].group_key == timeline.sent[1].group_key


def test_waiting_alert_follows_its_incident_without_delay():
    timeline = Timeline(BY_INCIDENT)
    alert = timeline.fire("A", "i1")
    timeline.run("20s")
    timeline.fire("B", "i2")
    timeline.change(alert, incident="i2")
    assert timeline.run("1h") == ["10s team changed +A +B"]


@pytest.mark.slow
@pytest.mark.parametrize(
    "route",
    [
        "{group_by: [host], routes: [{match: {team: shop}, receiver: on-call}, {match: {team: db}}]}",
        "{group_by: [host], routes: [{match: {a: b}}, {match: {team: db}}, {match: {team: shop}, receiver: on-call}]}",
        "{group_by: [alertname], routes: [{routes: [{matchers: ['team=~shop|web'], receiver: on-call}]}]}",
    ],
    ids=["same", "reordered", "restructured"],
)
def test_restart_and_reload_send_nothing(route):
    timeline = Timeline("{group_by: [host], routes: [{match: {team: shop}, receiver: on-call}, {match: {team: db}}]}")
    alerts = [timeline.fire(f"A{index}", host=str(index % 10), team=["shop", "db"][index % 2]) for index in range(500)]
    assert len(timeline.run("1m")) == 10
    timeline.restart()
    timeline.reload(route)
    assert dispatch(timeline.router, timeline.state, timeline.now) == []
    assert timeline.run("3h") == []
    timeline.resolve(*alerts)
    assert len(timeline.run("1m")) == 10
    assert {item.group_key for item in timeline.sent[10:]} == {item.group_key for item in timeline.sent[:10]}


def test_reload_with_another_receiver_notifies_only_that_one():
    timeline = Timeline()
    alert = timeline.fire("A")
    timeline.run("1m")
    timeline.reload("{receiver: lead}")
    assert timeline.run("1m") == ["0s lead changed +A"]
    timeline.resolve(alert)
    assert timeline.run("2h") == ["30s lead resolved -A"]
    assert [record_type for record_type in RECORD_TYPES if timeline.state[record_type]] == []


def test_acknowledgement_stops_repetitions_but_not_news():
    timeline = Timeline(BY_INCIDENT)
    timeline.fire("A", "i1")
    timeline.run("1m")
    acknowledge(timeline, "i1", 10 * HOUR)
    assert timeline.run("5h") == []
    timeline.fire("B", "i1")
    assert timeline.run("6h") == ["30s team changed +A +B", "5h team repeated +A +B"]


def test_critical_alert_escalates_after_15_minutes_by_default():
    timeline = Timeline(escalations=["{receiver: lead}"])
    alert = timeline.fire("A", "i1", severity="critical")
    timeline.fire("B", "i1")
    assert timeline.run("20m") == ["30s team changed +A +B", "15m lead escalated +A"]
    timeline.change(alert, incident="i2")
    acknowledge(timeline, alert.key, 10 * HOUR)
    assert timeline.run("5h") == ["3h40m30s team repeated +A +B"]
    timeline.resolve(alert)
    assert sorted(timeline.run("1m")) == ["0s lead resolved -A", "30s team resolved +B -A"]


def test_acknowledgement_postpones_escalation_until_it_ends():
    timeline = Timeline(escalations=["{matchers: [], after: 10m, receiver: lead}"])
    alert = timeline.fire("A")
    timeline.run("5m")
    acknowledge(timeline, alert.key, HOUR)
    assert timeline.run("2h") == ["1h lead escalated +A"]


def test_escalation_counts_from_the_end_of_a_silence():
    timeline = Timeline(escalations=["{matchers: [], after: 10m, receiver: team}"])
    timeline.silence("alertname=A", "1h")
    timeline.fire("A")
    assert timeline.run("2h") == ["1h team changed +A", "1h10m team escalated +A"]


@pytest.mark.parametrize(("pause", "escalations"), [("10m", 1), ("15m", 0)])
def test_alert_that_fires_repeatedly_escalates(pause, escalations):
    timeline = Timeline(escalations=["{matchers: [], repeats: 3, within: 30m, receiver: lead}"])
    for _ in range(3):
        assert all(item.receiver == "team" for item in timeline.sent)
        alert = timeline.fire("A")
        timeline.run("1m")
        timeline.resolve(alert)
        timeline.run(pause)
    assert [item.reason for item in timeline.sent].count("escalated") == escalations


@pytest.mark.parametrize(("ends_firing", "last"), [(False, "30s team resolved -A"), (True, "30s team changed +A")])
def test_flapping_is_reported_when_it_begins_and_ends(ends_firing, last):
    timeline = Timeline()
    alert = timeline.fire("A")
    timeline.run("10m")
    timeline.resolve(alert, is_flapping=True)
    assert timeline.run("5m") == ["30s team flapping +A"]
    for _ in range(3):
        timeline.change(alert, state="pending", fired_at=None, resolved_at=None)
        assert timeline.run("1m") == []
        timeline.change(timeline.fire("A"), is_flapping=True)
        assert timeline.run("5m") == []
        timeline.resolve(alert)
        assert timeline.run("5m") == []
    if ends_firing:
        timeline.fire("A")
    timeline.change(alert, is_flapping=False)
    assert timeline.run("1h") == [last]


def test_unchanged_alerts_are_neither_routed_nor_examined_again(monkeypatch):
    timeline = Timeline()
    alerts = [timeline.fire(f"A{index}") for index in range(20)]
    timeline.run("1m")
    monkeypatch.delattr(Node, "match")
    timeline.state.apply([replace(alerts[0], value=2.0)])
    assert dispatch(timeline.router, timeline.state, timeline.now) == []
    monkeypatch.delattr(dispatch_module, "Membership")
    assert dispatch(timeline.router, timeline.state, timeline.now + HOUR) == []
    assert next_dispatch(timeline.router, timeline.state, timeline.now) == timeline.sent[0].created_at + 4 * HOUR


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(5))
def test_recipients_follow_random_changes(seed):
    rng = random.Random(seed)
    routes = ["{group_by: [incident]}", "{group_by: [incident], routes: [{match: {host: '1'}, group_by: [host]}]}"]
    sections = {
        "escalations": ["{after: 10m, receiver: lead}"],
        "inhibit_rules": "[{source_match: {alertname: A0}, target_match: {alertname: A1}}]",
    }
    timeline, firing, open_groups = Timeline(routes[0], **sections), {}, {}

    def run(duration):
        count = len(timeline.sent)
        timeline.run(duration)
        for item in timeline.sent[count:]:
            assert all((alert.state == "firing") == (alert.name in firing) for alert in item.alerts)
            open_groups[item.receiver, item.group_key] = item.status == "firing"

    for _ in range(80):
        index, incident, action = rng.randrange(6), f"i{rng.randrange(3)}", rng.random()
        name = f"A{index}"
        if action < 0.1:
            timeline.silence(f"alertname={name}", "20m")
        elif action < 0.2:
            timeline.restart()
            timeline.reload(rng.choice(routes), **sections)
        elif name not in firing:
            firing[name] = timeline.fire(name, incident, host=str(index % 2), severity="critical")
        elif action < 0.6:
            timeline.change(firing[name], incident=incident)
        else:
            timeline.resolve(firing.pop(name))
        run(rng.choice(["0s", "10s", "1m", "7m"]))
    run("1h")
    announced = {(item.receiver, alert.name, alert.state) for item in timeline.sent for alert in item.alerts}
    assert all(
        (receiver, name, "firing") in announced for name in firing.keys() - {"A1"} for receiver in ("team", "lead")
    )
    while firing:
        timeline.resolve(firing.popitem()[1])
    run("2h")
    assert not any(open_groups.values())
    assert len({item.id for item in timeline.sent}) == len(timeline.sent)
    assert not timeline.state[Announcement]
    assert not timeline.state[NotificationGroup]


def test_notifications_have_inherited_route_labels_and_the_reasons_of_alertmanager():
    timeline = Timeline("{labels: {desk: ops, room: a}, routes: [{labels: {room: '{{ .Status }}'}}]}")
    first = timeline.fire("A")
    timeline.run("5h")
    second = timeline.fire("B")
    timeline.run("6m")
    for alert in (first, second):
        timeline.resolve(alert)
        timeline.run("6m")
    timeline.fire("A")
    timeline.run("6m")
    assert timeline.sent[0].route_labels == {"desk": "ops", "room": "{{ .Status }}"}
    assert [item.alertmanager_reason for item in timeline.sent] == [
        "first notification",
        "repeat interval elapsed",
        "new alerts added",
        "some alerts resolved",
        "all alerts resolved",
        "first notification",
    ]
