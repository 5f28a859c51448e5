import pytest
from spanhouse_alerting.incidents.incident import Incident
from spanhouse_alerting.routing.policies import Escalation
from spanhouse_alerting.routing.router import Suppression
from spanhouse_alerting.routing.time_intervals import Period
from spanhouse_runtime.config_file import InvalidFile, parse_document

from tests.alerting.routing.timeline import Timeline, instant

LUNCH = (
    "[{name: lunch, time_intervals: [{times: [{start_time: '13:00', end_time: '14:00'}], location: Europe/Berlin}]}]"
)
INHIBIT_RULES = [
    "[{source_matchers: [severity=critical], target_matchers: ['severity=~warning|critical'], equal: [host]}]",
    "[{source_match: {severity: critical}, target_match_re: {severity: warning|critical}, equal: [host]}]",
]


def suppression(timeline, alert):
    return timeline.router.suppression(alert, timeline.state, timeline.now)


def test_alert_is_sent_at_once_when_its_silence_ends():
    timeline = Timeline()
    timeline.silence("incident=i1", "2m")
    silenced = timeline.fire("A", "i1")
    timeline.fire("B")
    assert suppression(timeline, silenced) == Suppression(silenced_by=("incident=i1",))
    assert timeline.run("1h") == ["30s team changed +B", "2m team changed +A +B"]
    assert not suppression(timeline, silenced)


def test_planned_silence_stops_repetitions():
    timeline = Timeline("{repeat_interval: 1h}")
    timeline.fire("A")
    timeline.silence("alertname=~A|B", "2h", delay="90m")
    assert timeline.run("4h") == ["30s team changed +A", "1h30s team repeated +A", "3h30m team repeated +A"]


@pytest.mark.parametrize("has_leader", [True, False])
def test_alert_within_a_silence_is_never_reported(has_leader):
    timeline = Timeline()
    wait = timeline.run if has_leader else timeline.skip
    timeline.silence("alertname=A", "10m")
    alert = timeline.fire("A")
    wait("5m")
    timeline.resolve(alert)
    wait("10m")
    timeline.run("2h")
    assert timeline.sent == []


def test_end_of_an_announced_alert_is_reported_after_its_silence():
    timeline = Timeline()
    alert = timeline.fire("A")
    timeline.run("1m")
    timeline.silence("alertname=A", "3h")
    timeline.resolve(alert)
    assert timeline.run("2h") == []
    assert timeline.run("2h") == ["1h30s team resolved -A"]


@pytest.mark.parametrize("rules", INHIBIT_RULES)
def test_inhibition(rules):
    timeline = Timeline(inhibit_rules=rules)
    target = timeline.fire("Slow", severity="warning", host="1")
    timeline.fire("Other", severity="warning", host="2")
    source = timeline.fire("Down", severity="critical", host="1")
    twin = timeline.fire("Dead", severity="critical", host="1")
    assert suppression(timeline, target).inhibited_by in [(source.key,), (twin.key,)]
    assert timeline.run("10m") == ["30s team changed +Dead +Down +Other"]
    timeline.resolve(source, twin)
    assert not suppression(timeline, target)
    assert timeline.run("10m") == ["30s team changed +Other +Slow -Dead -Down"]


def test_silenced_source_inhibits_and_missing_labels_are_equal():
    timeline = Timeline(inhibit_rules=INHIBIT_RULES[0])
    timeline.silence("alertname=Down", "1h")
    timeline.fire("Down", severity="critical"), timeline.fire("Slow", severity="warning")
    assert timeline.run("10m") == []


def test_inhibited_alert_is_news_again_after_its_group_was_reported_as_resolved():
    timeline = Timeline("{group_by: [severity]}", inhibit_rules=INHIBIT_RULES[0])
    timeline.fire("Slow", severity="warning", host="1")
    timeline.run("1m")
    other = timeline.fire("Other", severity="warning", host="2")
    source = timeline.fire("Down", severity="critical", host="1")
    timeline.run("10m")
    timeline.resolve(other)
    assert timeline.run("2h") == ["30s team resolved -Other"]
    timeline.resolve(source)
    assert sorted(timeline.run("1m")) == ["30s team changed +Slow", "30s team resolved -Down"]
    assert len({item.id for item in timeline.sent}) == len(timeline.sent)


@pytest.mark.parametrize("key", ["time_intervals", "mute_time_intervals"])
def test_time_intervals_of_routes(key):
    routes = """
        repeat_interval: 10h
        routes:
          - {mute_time_intervals: [lunch], continue: true, routes: [{match: {alertname: B}, receiver: lead}]}
          - {active_time_intervals: [lunch], receiver: on-call}
        """
    timeline = Timeline(routes, **{key: LUNCH})
    alert = timeline.fire("A")
    assert not suppression(timeline, alert)
    assert timeline.run("10m") == ["30s on-call changed +A"]
    timeline.fire("B")
    assert sorted(timeline.run("1h")) == ["30s lead changed +B", "30s on-call changed +A +B", "50m team changed +A"]


def test_maintenance_window():
    timeline = Timeline(time_intervals=LUNCH, maintenance=["{matchers: ['host=~db-.*'], time_intervals: [lunch]}"])
    alert = timeline.fire("A", host="db-1")
    timeline.fire("B", host="web-1")
    assert suppression(timeline, alert) == Suppression(muted_by=("lunch",))
    assert timeline.run("2h") == ["30s team changed +B", "1h30s team changed +A +B"]


@pytest.mark.parametrize(("keys", "problem"), [("within: 5m", "needs repeats"), ("repeats: 2, within: 2h", "most 1h")])
def test_invalid_escalation(keys, problem):
    with pytest.raises(InvalidFile, match=problem):
        parse_document(f"{{receiver: lead, {keys}}}", Escalation, "alerting.yml")


@pytest.mark.parametrize(("day", "minutes"), [("2030-03-31", 0), ("2030-06-02", 60), ("2030-10-27", 120)])
def test_daylight_saving_time_skips_or_doubles_an_hour(day, minutes):
    period = parse_document("{times: [{start_time: 02:00, end_time: 03:00}], location: Europe/Berlin}", Period, "")
    start = instant(f"{day}T00:00+03:00")
    assert sum(period.contains(start + minute * 60_000) for minute in range(6 * 60)) == minutes


@pytest.mark.parametrize(
    ("period", "inside", "outside"),
    [
        ("times: [{start_time: 09:00, end_time: 24:00}]", "2030-01-01T23:59:59", "2030-01-01T08:59:59"),
        ("times: [{start_time: 09:00, end_time: 17:00}]", "2030-01-01T09:00", "2030-01-01T17:00"),
        ("weekdays: ['Monday:friday']", "2030-01-11T23:59", "2030-01-12T00:00"),
        ("weekdays: ['friday:monday']", "2030-01-11T00:00", "2030-01-10T23:59"),
        ("weekdays: ['friday:monday']", "2030-01-14T23:59", "2030-01-15T00:00"),
        ("weekdays: [sunday], location: Australia/Sydney", "2030-01-12T13:00", "2030-01-13T13:00"),
        ("days_of_month: ['-2:-1']", "2032-02-28T00:00", "2032-02-27T00:00"),
        ("days_of_month: ['2:-2']", "2030-04-29T00:00", "2030-04-30T00:00"),
        ("days_of_month: ['30:31']", "2030-04-30T00:00", "2030-02-28T00:00"),
        ("months: ['may:8', 12], years: ['2030:2031']", "2031-12-01T00:00", "2032-05-01T00:00"),
    ],
)
def test_periods(period, inside, outside):
    period = parse_document(f"{{{period}}}", Period, "")
    assert period.contains(instant(f"{inside}Z"))
    assert not period.contains(instant(f"{outside}Z"))


@pytest.mark.parametrize(
    ("source", "target", "is_inhibited"),
    [
        ({}, {"service_labels": {"team": "a"}}, True),
        ({"service_labels": {"team": "a"}}, {}, True),
        ({"labels": {"team": "a"}}, {"service_labels": {"team": "a"}}, True),
        ({"service_labels": {"team": "a"}}, {"service_labels": {"team": "b"}}, False),
        ({"labels": {"team": "a"}}, {}, False),
        ({}, {"labels": {"environment": "production"}, "group": "builtin;services"}, True),
        ({}, {"labels": {"environment": "production"}}, False),
    ],
)
def test_automatic_label_equals_a_missing_one_in_an_inhibition(source, target, is_inhibited):
    rule = "[{source_matchers: [alertname=A], target_matchers: [alertname=B], equal: [team, environment]}]"
    timeline = Timeline(inhibit_rules=rule)
    for name, fields in (("A", source), ("B", target)):
        alert = timeline.fire(name, **fields.get("labels", {}))
        timeline.change(alert, **{key: value for key, value in fields.items() if key != "labels"})
    assert timeline.run("1m") == ["30s team changed +A" + ("" if is_inhibited else " +B")]


def test_each_episode_is_routed_by_its_team():
    timeline = Timeline("{routes: [{receiver: lead, matchers: [team=shop]}]}")
    for team, receiver in (("shop", "lead"), ("stock", "team")):
        alert = timeline.fire("A")
        timeline.change(alert, service_labels={"team": team})
        assert timeline.run("1m") == [f"30s {receiver} changed +A"]
        timeline.resolve(alert)
        timeline.run("10m")


def test_silence_with_the_regular_expression_of_a_route_covers_its_request():
    timeline = Timeline()
    timeline.silence(r'request="GET ^orders/(?P<id>\d+)$"', "2h")
    timeline.fire("A", request="GET /orders/{id}")
    timeline.fire("B", request="GET /orders/")
    assert timeline.run("1h") == ["30s team changed +B"]


def open_incident(timeline, *origins, **fields):
    times = {"started_at": timeline.now, "noticed_at": timeline.now}
    timeline.state.apply([Incident(id="i1", title="mailer fails", severity="error", origins=origins, **times | fields)])


@pytest.mark.parametrize(
    ("silence", "origins", "fields", "alert_type", "is_sent"),
    [
        ("service=mailer", ["mailer"], {}, "errors", False),
        ("server=postgresql", ["postgresql"], {}, "high-latency", False),
        ("service=~mailer|sms", ["mailer", "sms"], {}, "errors", False),
        ("service=mailer", ["mailer", "sms"], {}, "errors", True),
        ("service=mailer", ["mailer"], {"suspects": ("search",)}, "errors", True),
        ("service=mailer", ["mailer"], {}, "resource-exhaustion", True),
        ("service=mailer,alertname=Slow", ["mailer"], {}, "errors", True),
        ("service=mailer,environment=staging", ["mailer"], {}, "errors", True),
    ],
)
def test_silence_of_all_origins_covers_the_harm_of_their_callers(silence, origins, fields, alert_type, is_sent):
    timeline = Timeline()
    open_incident(timeline, *origins, **fields)
    timeline.silence(silence, "10m")
    alert = timeline.fire("A", "i1", service="gateway", environment="production", type=alert_type)

    assert suppression(timeline, alert).silenced_by == (() if is_sent else (silence,))
    assert timeline.run("1h") == [f"{'30s' if is_sent else '10m'} team changed +A"]


def test_maintenance_of_an_origin_covers_the_harm_of_its_callers():
    timeline = Timeline(time_intervals=LUNCH, maintenance=["{matchers: [service=mailer], time_intervals: [lunch]}"])
    open_incident(timeline, "mailer")
    alert = timeline.fire("A", "i1", service="gateway", type="errors")

    assert suppression(timeline, alert) == Suppression(muted_by=("lunch",))
    assert timeline.run("2h") == ["1h30s team changed +A"]


def test_title_says_if_the_status_of_a_message_is_not_that_of_the_harm():
    timeline = Timeline("{group_by: [alertname]}")
    open_incident(timeline, "mailer")
    first, second = (timeline.fire(name, "i1", service="mailer") for name in "AB")
    timeline.run("10m")
    timeline.resolve(first)
    timeline.run("10m")
    open_incident(timeline, "mailer", repaired_at=timeline.now)
    timeline.resolve(second)
    timeline.run("10m")
    timeline.fire("ErrorBudgetBurn", "i1", slo="mail")
    timeline.run("10m")

    assert [(message.status, message.title) for message in timeline.sent[2:]] == [
        ("resolved", 'Some alerts of "mailer fails"'),
        ("resolved", "mailer fails"),
        ("firing", 'Recovered from "mailer fails", but the error budget still burns'),
    ]
