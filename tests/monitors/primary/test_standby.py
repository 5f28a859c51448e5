"""Alerting in two members. The tests decide which is the primary."""

from dataclasses import replace

import pytest
from prometheus_client import CollectorRegistry
from spanhouse_alerting.configuration.tenants import Configuration
from spanhouse_alerting.external_alerts import ExternalAlert
from spanhouse_alerting.http_api.notifications import notification_answer
from spanhouse_alerting.records.acknowledgement import Acknowledgement
from spanhouse_alerting.records.matchers import parse_matchers
from spanhouse_alerting.records.notification import Notification
from spanhouse_alerting.records.silence import Silence
from spanhouse_alerting.records.state import TenantState
from spanhouse_alerting.runtime import AlertingOptions
from spanhouse_alerting.service import Alerting
from spanhouse_alerting.standby.deliveries import Deliveries
from spanhouse_alerting.standby.shared_changes import SharedChanges
from spanhouse_monitors.primary.shared_entries import SharedEntries

from tests.alerting.clock import NOON
from tests.alerting.routing.timeline import Timeline
from tests.alerting.service.files import write_files

pytestmark = pytest.mark.anyio


class Member:
    def __init__(self, name, shared):
        self.name, self.elected, self.lease = name, "a", 14.0
        self.share, self.entries = shared.put, shared.of

    def primary(self):
        return self.elected

    def seconds_left(self):
        return self.lease if self.elected == self.name else 0.0


class Pair:
    """The dispatch of the members a and b. sent: what their receivers have got."""

    def __init__(self, route="{}"):
        shared = SharedEntries()
        self.a, self.b = self.timelines = Timeline(route), Timeline(route)
        self.members = Member("a", shared), Member("b", shared)
        self.deliveries = [Deliveries(member, "default") for member in self.members]
        self.a.is_receiver_down = self.b.is_receiver_down = True
        self.sent = []

    def elect(self, name):
        for member in self.members:
            member.elected = name

    def run(self, minutes):
        count = len(self.sent)
        for _ in range(minutes * 2):
            for timeline, member, deliveries in zip(self.timelines, self.members, self.deliveries, strict=True):
                timeline.run("30s")
                timeline.state.apply(deliveries.find_needless(timeline.state, timeline.now))
                for due in timeline.undelivered if member.seconds_left() else ():
                    delivered = replace(due, outcome="delivered", finished_at=timeline.now)
                    timeline.state.apply([delivered])
                    deliveries.share(delivered)
                    names = sorted(("+" if alert.state == "firing" else "-") + alert.name for alert in due.alerts)
                    self.sent.append(" ".join([member.name, *names]))
        return self.sent[count:]


def test_new_primary_repeats_nothing_although_it_grouped_and_timed_alerts_differently():
    pair = Pair()
    pair.a.fire("A"), pair.a.fire("B"), pair.b.fire("A")
    assert pair.run(2) == ["a +A +B"]
    pair.b.fire("B")
    assert (pair.run(10), pair.b.undelivered) == ([], [])
    assert [item.skip_reason for item in pair.b.state[Notification].values()] == ["delivered by a"] * 2
    pair.elect("b")
    assert pair.run(10) == []


def test_new_primary_sends_what_the_old_one_did_not_in_order():
    pair = Pair("{group_interval: 30s}")
    alerts = [timeline.fire("A") for timeline in pair.timelines]
    assert pair.run(1) == ["a +A"]
    pair.elect(None)
    pair.b.resolve(alerts[1])
    pair.run(1)
    pair.b.fire("A")
    pair.run(1)
    pair.elect("b")
    assert pair.run(1) == ["b -A", "b +A"]


def test_end_is_not_lost_if_the_old_primary_saw_a_later_start():
    pair = Pair()
    alert = pair.b.fire("A")
    pair.run(5)
    pair.a.fire("A")
    assert pair.run(5) == ["a +A"]
    pair.elect("b")
    pair.b.resolve(alert)
    assert pair.run(5) == ["b -A"]


def test_new_episode_is_sent_although_the_end_of_an_old_one_never_was():
    pair = Pair()
    pair.a.fire("A")
    assert pair.run(10) == ["a +A"]
    pair.elect("b")
    pair.b.fire("A")
    assert pair.run(1) == ["b +A"]


def test_old_primary_does_not_repeat_episodes_that_passed_while_it_was_cut_off():
    pair = Pair("{group_interval: 30s}")
    pair.elect("b")
    pair.deliveries[0] = Deliveries(Member("a", SharedEntries()), "default")
    for _ in range(2):
        alerts = [timeline.fire("A") for timeline in pair.timelines]
        pair.run(1)
        pair.a.resolve(alerts[0]), pair.b.resolve(alerts[1])
        pair.run(1)
    assert (len(pair.sent), len(pair.a.undelivered)) == (4, 4)
    pair.deliveries[0] = Deliveries(pair.members[0], "default")
    pair.elect("a")
    assert pair.run(1) == []


def test_repetitions_continue_at_their_interval():
    pair = Pair("{repeat_interval: 20m}")
    pair.a.fire("A")
    pair.run(1)
    pair.b.fire("A")
    assert pair.run(25) == ["a +A"]
    pair.elect("b")
    assert (pair.run(10), pair.run(10)) == ([], ["b +A"])


def test_standby_keeps_only_what_is_still_news_after_an_hour():
    pair = Pair("{group_by: [alertname]}")
    ended, _ = pair.b.fire("Ended"), pair.b.fire("Firing")
    pair.run(1)
    pair.b.resolve(ended)
    pair.run(50)
    assert len(pair.b.undelivered) == 3
    pair.run(15)
    pair.elect("b")
    assert pair.run(1) == ["b +Firing"]


@pytest.mark.slow
def test_nothing_is_dropped_while_there_is_no_primary():
    pair = Pair()
    pair.elect(None)
    alert = pair.b.fire("A")
    pair.run(1)
    pair.b.resolve(alert)
    pair.run(120)
    pair.elect("b")
    assert pair.run(1) == ["b +A", "b -A"]


def test_withdrawn_acknowledgement_replaces_the_stored_one_and_is_not_written_again():
    shared, state = SharedEntries(), TenantState()
    first, second = SharedChanges(Member("a", shared)), SharedChanges(Member("b", shared))
    given = Acknowledgement(target="t", by="kim", at=NOON, until=NOON + 60_000)
    withdrawn = replace(given, at=NOON + 1, until=NOON + 1)
    first.share("acme", [withdrawn])
    state.apply([given])
    assert second.exchange({"acme": state}, NOON + 2) == {"acme": [withdrawn]}
    assert second.exchange({}, NOON + 2) == {}


class Instance:
    """The alerting of the member b."""

    def __init__(self, store, path):
        self.now, self.shared = NOON, SharedEntries()
        self.member = Member("b", self.shared)
        options = AlertingOptions(configuration=Configuration(path), member=self.member, clock=lambda: self.now)
        self.alerting = Alerting(store, options, CollectorRegistry())

    async def step(self, seconds=1):
        self.now += seconds * 1000
        await self.alerting.step()

    async def fire(self, name):
        labels = {"alertname": name}
        alert = ExternalAlert(labels=labels, starts_at=self.now, ends_at=self.now + 3_600_000, received_at=self.now)
        await self.alerting.write("default", [alert])
        await self.step()

    def reasons(self):
        notifications = self.alerting.state("default")[Notification].values()
        return [notification_answer(item, self.alerting.standby_reason()).not_sent_because for item in notifications]


@pytest.fixture
def start(store, tmp_path, webhook):
    return lambda **settings: Instance(store, write_files(tmp_path, webhook.url, **settings))


@pytest.mark.slow
async def test_only_a_primary_with_enough_time_sends_and_requests_the_heartbeat(start, webhook):
    instance = start(heartbeat={"url": f"{webhook.url}/beat"})
    await instance.fire("A")
    assert instance.reasons() == ["b is a standby; only the primary, a, sends notifications"]
    instance.member.elected, instance.member.lease = "b", 5.9
    await instance.step()
    assert webhook.requests == []
    instance.member.lease = 6.0
    await instance.step()
    assert [request.path for request in webhook.requests] == ["/team", "/beat"]
    assert instance.reasons() == [None]

    restarted = start()
    await restarted.step()
    assert restarted.shared.of("deliveries default") == instance.shared.of("deliveries default") != {}


async def test_only_the_primary_forwards_to_alertmanagers(start, webhook):
    instance = start(alertmanagers=[webhook.url])
    await instance.fire("A")
    assert webhook.requests == []
    instance.member.elected = "b"
    await instance.step()
    assert [request.path for request in webhook.requests] == ["/api/v2/alerts"]


@pytest.mark.slow
async def test_deliveries_and_silences_of_another_member_apply(start, webhook):
    instance, other = start(), Member("a", SharedEntries())
    other.share, other.entries = instance.shared.put, instance.shared.of
    silence = Silence(id="s", matchers=parse_matchers("alertname=B"), starts_at=NOON, ends_at=NOON + 60_000)
    SharedChanges(other).share("default", [silence])
    await instance.fire("A")
    [due] = instance.alerting.state("default")[Notification].values()
    Deliveries(other, "default").share(replace(due, outcome="delivered", finished_at=instance.now))
    instance.member.elected = "b"
    await instance.fire("B")
    assert (webhook.requests, instance.reasons()) == ([], ["delivered by a"])


@pytest.mark.slow
async def test_fallback_is_told_once_of_a_missing_primary_and_of_the_recovery(start, webhook):
    instance = start(fallback="backup")
    instance.member.elected = None
    await instance.step(0), await instance.step(119)
    assert webhook.requests == []
    await instance.step(1), await instance.step(600)
    instance.member.elected = "a"
    await instance.step(), await instance.step(600)
    labels = {"alertname": "SpanhouseNoPrimary", "severity": "critical", "member": "b"}
    assert [(request.path, request.json["status"], request.json["commonLabels"]) for request in webhook.requests] == [
        ("/backup", "firing", labels),
        ("/backup", "resolved", labels),
    ]
