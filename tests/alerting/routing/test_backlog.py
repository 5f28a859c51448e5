import pytest
from spanhouse_alerting.routing import backlog

from tests.alerting.routing.timeline import Timeline


def outage(route="{}"):
    timeline = Timeline(route)
    timeline.is_receiver_down = True
    return timeline


def fire_and_resolve(timeline, name):
    alert = timeline.fire(name)
    timeline.run("6m")
    timeline.resolve(alert)
    timeline.run("6m")


def test_newer_notification_supersedes_one_that_it_covers():
    timeline = outage()
    timeline.fire("A")
    timeline.run("1m")
    timeline.fire("B")
    timeline.run("3d")
    (notification,) = timeline.undelivered
    assert (notification.reason, len(notification.alerts)) == ("changed", 2)
    assert notification.alertmanager_reason == "first notification"
    assert notification == timeline.sent[-1]


def test_resolution_does_not_supersede_the_firing():
    timeline = outage()
    fire_and_resolve(timeline, "A")
    fire_and_resolve(timeline, "A")
    assert [item.status for item in timeline.undelivered] == ["firing", "resolved"] * 2


@pytest.mark.slow
def test_queue_of_a_group_is_bounded_and_names_every_alert():
    timeline = outage()
    names = {f"A{index}" for index in range(30)}
    for name in sorted(names):
        fire_and_resolve(timeline, name)
    assert len(timeline.undelivered) == backlog.MAX_PER_GROUP
    assert {alert.name for item in timeline.undelivered for alert in item.alerts if alert.state == "resolved"} == names
    assert timeline.undelivered[-1].reason == "past"


@pytest.mark.slow
def test_groups_that_begin_and_end_during_a_long_outage_are_summarized(monkeypatch):
    monkeypatch.setattr(backlog, "MAX_ENDED_GROUPS", 3)
    monkeypatch.setattr(backlog, "MAX_ENDED_ALERTS", 110)
    timeline = Timeline("{group_by: [alertname], repeat_interval: 10d}")
    known = timeline.fire("Known")
    timeline.run("1m")
    timeline.is_receiver_down = True
    timeline.fire("Lasting")
    timeline.run("1m")
    for index in range(120):
        fire_and_resolve(timeline, f"A{index}")
    timeline.resolve(known)
    timeline.run("1m")
    *_, summary, resolution = timeline.undelivered
    assert len(timeline.undelivered) == 1 + 3 * 2 + 2
    assert (summary.reason, len(summary.alerts), summary.omitted_alerts) == ("past", 110, 7)
    assert summary.title.startswith("117 alerts fired and resolved")
    assert [alert.name for alert in resolution.alerts] == ["Known"]


def test_burst_is_not_summarized(monkeypatch):
    monkeypatch.setattr(backlog, "MAX_ENDED_GROUPS", 1)
    timeline = outage("{group_by: [alertname]}")
    for index in range(4):
        fire_and_resolve(timeline, f"A{index}")
    assert len(timeline.undelivered) == 8


@pytest.mark.slow
def test_limit_of_a_merged_notification_spares_the_current_group_and_counts_the_rest(monkeypatch):
    monkeypatch.setattr(backlog, "MAX_PER_GROUP", 1)
    monkeypatch.setattr(backlog, "MAX_ENDED_ALERTS", 120)
    timeline = outage()
    alerts = [timeline.fire(f"A{index}") for index in range(300)]
    for ended in ([], alerts[:130], alerts[130:135], alerts[135:136]):
        timeline.resolve(*ended)
        timeline.run("6m")
    (notification,) = timeline.undelivered
    assert [alert.state for alert in notification.alerts] == ["firing"] * 164 + ["resolved"] * 121
    assert notification.omitted_alerts == 15
