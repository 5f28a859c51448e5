"""Routes that group by incident report the incident, instead of each of its alerts."""

import random
from dataclasses import replace

import pytest
from spanhouse_alerting.configuration.stored_receivers import add_receivers
from spanhouse_alerting.configuration.tenants import Configuration
from spanhouse_alerting.delivery.targets import Targets
from spanhouse_alerting.incidents.incident import Cause, Incident
from spanhouse_alerting.receivers.stored_receiver import StoredReceiver
from spanhouse_alerting.records.acknowledgement import Acknowledgement
from spanhouse_alerting.records.alert import Alert
from spanhouse_alerting.records.announcement import Announcement
from spanhouse_alerting.routing.records import NotificationGroup

from tests.alerting.routing.timeline import Timeline

BY_INCIDENT = "{group_by: [incident]}"
CRITICAL_ONLY = "{group_by: [incident], routes: [{matchers: [severity=critical], receiver: on-call}]}"
FORWARDING = "[{name: team, alertmanager_configs: [{url: 'http://127.0.0.1:9'}]}]"
GUESS = Cause(node="web", verdict="unclear")


def likely(node, **fields):
    return Cause(node=node, verdict="likely", basis="failures", **fields)


class Outages(Timeline):
    def __init__(self, route=BY_INCIDENT, **sections):
        super().__init__(route, **sections)

    def builtin(self, name, incident="i1", **labels):
        self.describe(incident)
        return self.fire(name, incident, group="builtin;services", **labels)

    def describe(self, incident_id, **fields):
        times = {"started_at": self.now, "noticed_at": self.now}
        new = Incident(id=incident_id, title=f"title of {incident_id}", severity="warning", **times)
        self.state.apply([replace(self.state[Incident].get(incident_id, new), **fields)])

    def move(self, alert, incident_id):
        self.describe(incident_id)
        self.change(alert, incident=incident_id)


def play_outage(timeline):
    """Let three alerts begin and end one by one, and return the notifications without their times."""
    alerts, sent = [], []
    for name in "ABC":
        alerts.append(timeline.builtin(name))
        sent += timeline.run("6m")
    timeline.describe("i1", severity="error")  # because one node has three alerts
    for alert in alerts:
        sent += timeline.run("6m")
        timeline.resolve(alert)
    return [text.partition(" ")[2] for text in sent + timeline.run("2h")]


@pytest.mark.parametrize("label", ["incident", "spanhouse_incident", "team, incident"])
def test_outage_sends_one_message_and_its_resolution(label):
    assert play_outage(Outages(f"{{group_by: [{label}]}}")) == ["team changed +A", "team resolved -A -B -C"]


@pytest.mark.parametrize("options", [{"receivers": FORWARDING}, {"route": "{group_by: [service]}"}])
def test_forwarding_and_other_groupings_send_each_change(options):
    assert play_outage(Outages(**options)) == [
        *("team changed +A", "team changed +A +B", "team changed +A +B +C"),
        *("team resolved +B +C -A", "team resolved +C -B", "team resolved -C"),
    ]


@pytest.mark.slow
def test_receiver_from_the_api_gets_only_the_changes_of_an_incident(tmp_path):
    path = tmp_path / "alerting.yaml"
    path.write_text("{}")
    settings = {"url": "http://127.0.0.1:9"}
    receiver = StoredReceiver(name="chat", type="webhook", settings=settings, min_severity="info", updated_at=0)
    timeline = Outages()
    timeline.router = add_receivers(Configuration(path).of("default"), "default", [receiver], Targets()).router
    assert sum(text.startswith("chat") for text in play_outage(timeline)) == 2


def test_escalation_reports_the_incident():
    sent = play_outage(Outages(escalations=["{matchers: [], after: 1m, receiver: lead}"]))
    assert [text for text in sent if text.startswith("lead")] == ["lead escalated +A", "lead resolved -A"]


def test_resolution_waits_for_group_wait_after_the_last_end():
    timeline = Outages()
    first, second = timeline.builtin("A"), timeline.builtin("B")
    timeline.run("10m")
    timeline.resolve(first)
    timeline.run("10m")
    timeline.resolve(second)
    assert timeline.run("1h") == ["30s team resolved -A -B"]


def test_severity_sends_when_it_exceeds_all_reported_ones():
    timeline = Outages()
    timeline.builtin("A")
    timeline.run("10m")
    critical = timeline.builtin("B", severity="critical")
    assert timeline.run("10m") == ["30s team changed +A +B"]
    timeline.resolve(critical)
    timeline.run("10m")
    relapse = timeline.builtin("C", severity="critical")
    assert timeline.run("10m") == []
    timeline.resolve(relapse)
    assert timeline.run("1h") == []
    timeline.builtin("D", severity="critical")
    assert timeline.run("10m") == ["30s team changed +A +D -B -C"]


def test_silence_of_the_last_firing_alert_is_no_all_clear():
    timeline = Outages()
    timeline.builtin("A")
    other = timeline.builtin("B")
    timeline.run("10m")
    timeline.resolve(other)
    timeline.run("10m")

    timeline.silence("alertname=A", "2h")

    assert timeline.run("1h") == []


def test_reminder_continues_after_the_announced_alerts_have_ended():
    timeline = Outages()
    first = timeline.builtin("A")
    timeline.run("30s")
    timeline.builtin("B")
    timeline.resolve(first)
    assert timeline.run("9h") == ["4h team repeated +B -A", "8h team repeated +B"]
    assert timeline.sent[1].title == "title of i1"


@pytest.mark.parametrize(
    ("reported", "found", "is_sent"),
    [
        (likely("web"), likely("cart", callers=("web",)), True),
        (GUESS, likely("cart"), True),
        (None, likely("cart"), True),
        (GUESS, likely("cart", callers=("web",)), False),
        (GUESS, likely("web"), False),
        (likely("web"), likely("web", text="It raises KeyError."), False),
        (likely("cart"), GUESS, False),
        (likely("cart"), None, False),
    ],
)
def test_cause_sends_when_its_place_changes(reported, found, is_sent):
    timeline = Outages()
    timeline.builtin("A")
    timeline.describe("i1", cause=reported)
    timeline.run("1m")
    timeline.describe("i1", cause=found, title="another title")
    assert timeline.run("3h") == ["4m30s team changed +A"] * is_sent
    assert not is_sent or timeline.sent[-1].cause == found.summary
    assert len({item.id for item in timeline.sent}) == len(timeline.sent)


def test_first_alert_of_a_receiver_and_own_alerts_send():
    timeline = Outages("{group_by: [incident], routes: [{matchers: [team=db], receiver: lead}]}")
    timeline.builtin("A")
    timeline.run("10m")
    timeline.builtin("B", team="db")
    own = timeline.fire("Own", "i1")
    assert sorted(timeline.run("10m")) == ["30s lead changed +B", "30s team changed +A +Own"]
    timeline.resolve(own)
    assert timeline.run("1h") == []


def test_group_of_own_alerts_reports_each_end():
    timeline = Outages()
    first, _ = timeline.fire("A", "i1"), timeline.fire("B", "i1")
    timeline.run("10m")
    timeline.resolve(first)
    assert timeline.run("1h") == ["30s team resolved +B -A"]


def test_moved_alert_opens_its_new_incident_and_lets_the_old_one_end():
    timeline = Outages()
    origin, caller = timeline.builtin("Catalog"), timeline.builtin("Proxy")
    timeline.run("10m")
    timeline.state.apply([Acknowledgement(target="i1", by="ann", at=timeline.now, until=timeline.now + 10**8)])
    timeline.move(caller, "i2")
    assert timeline.run("10m") == ["30s team changed +Proxy"]
    timeline.resolve(origin)
    timeline.describe("i1", ended_at=timeline.now)
    assert timeline.run("10m") == ["30s team resolved -Catalog"]
    timeline.resolve(caller)
    assert timeline.run("10m") == ["30s team resolved -Proxy"]
    assert [item.title for item in timeline.sent[:3]] == ["title of i1", "title of i2", "title of i1"]
    assert [item.group_labels["incident"] for item in timeline.sent] == ["i1", "i2"] * 2


def test_incident_is_resolved_only_with_its_origin_and_never_ends_a_firing_alert():
    timeline = Outages(CRITICAL_ONLY)
    origin, caller = timeline.builtin("Catalog"), timeline.builtin("Proxy", severity="critical")
    timeline.run("2h")
    timeline.move(caller, "i2")
    assert timeline.run("10m") == ["30s on-call changed +Proxy"]
    timeline.resolve(origin)
    timeline.describe("i1", ended_at=timeline.now)
    assert timeline.run("10m") == ["0s on-call resolved -IncidentEnded", "30s team resolved -Catalog"]
    first, second, resolution = (item for item in timeline.sent if item.receiver == "on-call")
    assert (resolution.group_key, resolution.title, resolution.incidents) == (first.group_key, first.title, {"i1"})
    assert first.id != second.id


def test_open_incident_takes_over_an_alert_silently_and_reports_its_end():
    timeline = Outages()
    caller, other = timeline.builtin("Proxy"), timeline.builtin("Payment", "i2")
    timeline.run("10m")
    timeline.move(caller, "i2")
    timeline.describe("i1", ended_at=timeline.now)
    assert timeline.run("10m") == ["30s team resolved -IncidentEnded"]
    timeline.resolve(caller, other)
    assert timeline.run("10m") == ["30s team resolved -Payment -Proxy"]


@pytest.mark.parametrize("ends", [False, True])
def test_move_that_does_not_outlast_group_wait_opens_nothing(ends):
    timeline = Outages()
    _, caller = timeline.builtin("Catalog"), timeline.builtin("Proxy")
    timeline.run("10m")
    timeline.move(caller, "i2")
    timeline.run("10s")
    timeline.resolve(caller) if ends else timeline.move(caller, "i1")
    assert timeline.run("1h") == []


def test_merge_sends_nothing():
    timeline = Outages()
    timeline.builtin("A")
    merged = timeline.builtin("B", "i2")
    timeline.run("10m")
    timeline.move(merged, "i1")
    timeline.describe("i2", merged_into="i1", ended_at=timeline.now)
    assert timeline.run("2h") == []
    timeline.move(merged, "i3")
    assert sorted(timeline.run("1m")) == ["30s team changed +B"]


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(10))
def test_receivers_learn_each_end_and_no_false_one(seed):
    rng = random.Random(seed)
    timeline = Outages(CRITICAL_ONLY)
    firing, incidents, open_alerts, open_groups = {}, ["i0", "i1", "i2"], {}, {}

    def run(duration):
        firing_incidents = {timeline.state[Alert][alert.key].incident for alert in firing.values()}
        for incident in incidents:
            timeline.describe(incident, ended_at=None if incident in firing_incidents else timeline.now)
        count = len(timeline.sent)
        timeline.run(duration)
        for item in timeline.sent[count:]:
            assert all((alert.state == "firing") == (alert.name in firing) for alert in item.alerts)
            open_alerts.update({(item.receiver, alert.key): alert.state == "firing" for alert in item.alerts})
            open_groups[item.receiver, item.group_key] = item.status == "firing"

    for step in range(100):
        index, action = rng.randrange(6), rng.random()
        name, (incident, other) = f"A{index}", rng.sample(incidents, 2)
        if action < 0.05:
            for alert in [alert for alert in timeline.state[Alert].values() if alert.incident == other]:
                timeline.move(alert, incident)
            timeline.describe(other, merged_into=incident, ended_at=timeline.now)
            incidents[incidents.index(other)] = f"n{step}"
        elif action < 0.1:
            timeline.restart()
            timeline.reload(CRITICAL_ONLY)
        elif name not in firing:
            fire = timeline.builtin if index else timeline.fire
            firing[name] = fire(name, incident, severity="critical" if index % 2 else "warning")
        elif action < 0.6:
            timeline.move(firing[name], incident)
        else:
            timeline.resolve(firing.pop(name))
        run(rng.choice(["0s", "10s", "1m", "7m"]))
    while firing:
        timeline.resolve(firing.popitem()[1])
    run("3h")
    assert not any(open_alerts.values())
    assert not any(open_groups.values())
    assert len({item.id for item in timeline.sent}) == len(timeline.sent)
    assert not timeline.state[Announcement]
    assert not timeline.state[NotificationGroup]


def test_former_group_is_resolved_when_the_moved_alert_ends():
    timeline = Outages(CRITICAL_ONLY)
    timeline.builtin("Catalog")
    caller = timeline.builtin("Proxy", severity="critical")
    timeline.run("10m")
    timeline.move(caller, "i2")
    timeline.run("10m")

    timeline.resolve(caller)

    assert timeline.run("10m") == ["30s on-call resolved -Proxy"] * 2


def test_alert_that_returns_to_an_open_incident_causes_no_all_clear():
    timeline = Outages()
    caller = timeline.builtin("Proxy")
    timeline.run("10m")
    timeline.move(caller, "i2")
    timeline.describe("i1", recovered_at=timeline.now)
    assert timeline.run("2m") == ["30s team changed +Proxy"]

    timeline.move(caller, "i1")

    assert timeline.run("10m") == []


def test_merge_of_acknowledged_incidents_sends_nothing_for_an_unreported_alert():
    timeline = Outages()
    alerts = [timeline.builtin("Catalog")]
    timeline.run("10m")
    alerts.append(timeline.builtin("Proxy"))
    assert timeline.run("10m") == []

    timeline.describe("i1", merged_into="i2", ended_at=timeline.now)
    timeline.describe("i2")
    for alert in alerts:
        timeline.change(alert, incident="i2", moved_at=timeline.now)
        timeline.state.apply([Acknowledgement(target=alert.key, by="ann", at=timeline.now, until=timeline.now + 10**8)])

    assert timeline.run("10m") == []
