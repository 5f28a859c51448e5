"""The built-in rules compare requests with their own past, round after round and across restarts."""

import random
from dataclasses import replace

import pytest
from spanhouse_alerting.evaluation.replay import replay
from spanhouse_alerting.records.alert import Alert
from spanhouse_alerting.rules import builtin_groups
from spanhouse_alerting.rules.levels import find_level
from spanhouse_alerting.rules.overrides import RuleOverride, apply_overrides

from tests.alerting.evaluation.scenario import MINUTE, Scenario, at, episode, group, minute_of
from tests.query.service import Service
from tests.support.recounts import record_recount
from tests.support.spans import MILLISECOND, SERVER, request, span

pytestmark = [pytest.mark.anyio, pytest.mark.slow]

DAY = 24 * 60
ONE_IN_64 = "ot=th:fc"


class Shop(Scenario):
    def __init__(self, store, tenant, folder):
        super().__init__(store, tenant, query_offset=10_000)
        self.service = Service(store, None, folder)
        self.random = random.Random(1)

    def use(self, *names):
        groups = (
            own.model_copy(update={"rules": rules, "interval": MINUTE})
            for own in builtin_groups().values()
            if (rules := tuple(rule for rule in own.rules if rule.name in names))
        )
        self.groups = {f"builtin;{own.name}": own for own in groups}

    def traffic(self, minutes, per_minute=30, *, service="shop", name="GET /", fails=0.0, milliseconds=80, state=""):
        spans = []
        for minute in minutes:
            for index in range(per_minute):
                start = at(minute + (index + 0.5) / per_minute) * MILLISECOND
                duration = round(milliseconds * self.random.lognormvariate(0, 0.4) * MILLISECOND)
                spans.append(
                    span(name, kind=SERVER, start=start, duration=duration, error=self.random.random() < fails)
                )
                spans[-1].trace_state = state
        return request({service: spans})

    def send(self, *exports, arrival):
        self.service.feed(exports, tenant=self.queries.tenant, received_at=at(arrival) * MILLISECOND)

    def fired(self):
        """Return when each alert fired and resolved, by its name and request or service."""
        episodes = {}
        for alert in {(alert.key, alert.active_at): alert for alert in self.versions}.values():
            key = alert.name, alert.labels.get("request", alert.labels["service"])
            episodes.setdefault(key, []).append(episode(alert)[1:])
        return episodes


@pytest.fixture
def shop(store, tenant, tmp_path):
    return Shop(store, tenant, tmp_path)


async def test_rules_learn_anew_after_an_upgrade_except_for_a_series_with_an_alert(shop):
    shop.use("OperationFailing", "TrafficCollapsed")
    record_recount(shop.queries.store, shop.queries.tenant, at(0))
    past = range(-60, 0)
    earlier = [shop.traffic(past[:-10]), shop.traffic(past[-10:], fails=0.3), shop.traffic(past, name="GET /proxied")]
    shop.send(*earlier, shop.traffic(past, 60, service="worker"), arrival=0)
    await shop.evaluate(*range(-10, 1))
    shop.restart()
    for minute in range(30):
        # The upgrade has made failures visible, and has stopped counting most requests of the worker.
        recounted = shop.traffic([minute], name="GET /proxied", fails=0.3), shop.traffic([minute], 6, service="worker")
        shop.send(shop.traffic([minute], fails=0.3 * (minute < 15)), *recounted, arrival=minute + 1)
        await shop.evaluate(minute + 1)

    ((fired, resolved),) = shop.fired().pop(("OperationFailing", "GET /"))
    assert (fired < 0, 15 < resolved < 25, len(shop.fired())) == (True, True, 1)


async def test_change_of_one_route_alerts_within_ten_minutes_and_names_it(shop):
    shop.use("ServiceFailing", "OperationFailing", "ServiceErrorsRising", "OperationSlow", "ServiceSuddenlySlow")
    before, after, whole = range(-60, 0), range(10), range(-60, 10)
    routes = {
        "rare": (5, {"fails": 1}),
        "some errors": (50, {"fails": 0.1}),
        "slower": (50, {"milliseconds": 200}),
        "a little slower": (50, {"milliseconds": 120}),
    }
    exports = [shop.traffic(whole, 200, name="busy"), shop.traffic(whole, name="always fails", fails=0.2)]
    for name, (rate, change) in routes.items():
        exports += [shop.traffic(before, rate, name=name, fails=0.002), shop.traffic(after, rate, name=name, **change)]
    exports += [shop.traffic([*before, *range(2, 10)], name="burst"), shop.traffic([0, 1], name="burst", fails=1)]
    shop.send(*exports, arrival=10)

    await shop.evaluate(*range(11))

    expected = {("OperationFailing", "rare"), ("OperationFailing", "some errors"), ("OperationSlow", "slower")}
    assert set(shop.fired()) == expected
    assert "rare of shop fails 100% of its requests" in {alert.annotations["summary"] for alert in shop.versions}


@pytest.mark.parametrize(
    ("name", "change"),
    [
        ("OperationFailing", {"fails": 0.3}),
        ("OperationSlow", {"milliseconds": 200}),
        ("TrafficCollapsed", {"per_minute": 2}),
    ],
)
async def test_alert_lasts_as_long_as_an_outage_that_is_longer_than_the_history(shop, name, change):
    shop.use(name)
    exports = shop.traffic(range(-20, 0)), shop.traffic(range(300), **change), shop.traffic(range(300, 315))
    shop.send(*exports, arrival=315)

    await shop.evaluate(0, *range(10, 200, 30))
    shop.restart()
    await shop.evaluate(220, 270, 315)

    (((fired, resolved),),) = shop.fired().values()
    assert fired <= 6
    assert 300 < resolved <= 306


async def test_accepted_level_is_usual_until_it_gets_worse(shop):
    shop.use("OperationSlow", "OperationFailing")
    exports = [shop.traffic(range(-60, 0)), shop.traffic(range(120), milliseconds=300, fails=0.4)]
    shop.send(*exports, shop.traffic(range(120, 130), milliseconds=900, fails=0.4), arrival=130)
    await shop.evaluate(0, 30)

    shop.state.apply([find_level(shop.alerts("OperationSlow")[0], at(30))])
    await shop.evaluate(31, 80)
    shop.restart()
    await shop.evaluate(130)

    assert [resolved for _, resolved in shop.fired()["OperationSlow", "GET /"]] == [31, None]
    assert [resolved for _, resolved in shop.fired()["OperationFailing", "GET /"]] == [None]


async def test_threshold_of_a_user_applies_also_to_a_firing_alert(shop):
    shop.use("OperationSlow")
    exports = [shop.traffic(range(-30, 0), name=name) for name in ("a", "b")]
    exports += [shop.traffic(range(30), name=name, milliseconds=time) for name, time in (("a", 140), ("b", 240))]
    shop.send(*exports, arrival=30)
    builtin = shop.groups

    for minute, threshold in ((0, None), (10, None), (15, 3.5), (25, 1.5)):
        shop.groups = apply_overrides(builtin, [RuleOverride(name="OperationSlow", updated_at=0, threshold=threshold)])
        await shop.evaluate(minute)
        firing = {alert.labels["request"] for alert in shop.state[Alert].values() if alert.state == "firing"}
        assert firing == {0: set(), 10: {"b"}, 15: set(), 25: {"a", "b"}}[minute]


async def test_history_counts_if_it_is_imported_later(shop):
    shop.use("OperationSlow")
    shop.send(shop.traffic(range(12), milliseconds=300), arrival=10)
    await shop.evaluate(10)
    assert shop.fired() == {}

    shop.send(shop.traffic(range(-300, -200)), arrival=11)
    await shop.evaluate(11)

    assert shop.fired() == {("OperationSlow", "GET /"): [(11, None)]}


async def test_import_that_is_under_way_is_no_collapse(shop):
    shop.use("TrafficCollapsed")

    for minute, history in enumerate((range(-60, -40), range(-40, -20), range(-20, 0), range(3))):
        shop.send(shop.traffic(history), arrival=minute)
        await shop.evaluate(minute)

    assert shop.fired() == {}


async def test_sender_that_is_always_late_hides_no_collapse(shop):
    shop.use("TrafficCollapsed")
    shop.send(shop.traffic(range(-60, -10)), shop.traffic(range(-60, 5), service="other"), arrival=-5)

    for minute in range(4):
        shop.send(shop.traffic([minute - 30], 1, service="late"), arrival=minute)
        await shop.evaluate(minute)

    assert shop.fired() == {("TrafficCollapsed", "shop"): [(0, None)]}


async def test_late_spans_need_no_setting(shop):
    shop.use("ServiceFailing", "TrafficCollapsed")
    shop.send(*(shop.traffic(range(-40, -6), service=name) for name in ("late", "broken")), arrival=0)
    shop.send(shop.traffic(range(-40, -6), service="timely"), arrival=0)
    for minute in range(-6, -3):
        shop.send(shop.traffic([minute], service="timely"), arrival=minute + 1)

    for minute in range(-2, 8):
        late = shop.traffic([minute - 4], service="late")
        broken = shop.traffic([minute - 4], service="broken", fails=minute > 3)
        shop.send(late, broken, shop.traffic([minute - 1] * (minute < 4), service="timely"), arrival=minute)
        await shop.evaluate(minute)

    assert shop.fired() == {("ServiceFailing", "broken"): [(4, None)], ("TrafficCollapsed", "timely"): [(7, None)]}


async def test_regular_pauses_are_no_collapse_but_a_long_one_is(shop):
    shop.use("TrafficCollapsed")
    minutes = [minute for minute in range(-90, 45) if minute % 15 < 11]
    shop.send(shop.traffic(minutes), shop.traffic(range(-90, 120), 2, service="other"), arrival=200)

    await shop.evaluate(0, 50, 110)

    (((fired, resolved),),) = shop.fired().values()
    assert (fired > 45, resolved) == (True, None)


async def test_evidence_is_counted_in_stored_spans(shop):
    shop.use("ServiceFailing", "OperationFailing", "ServiceErrorsRising")
    exports = [shop.traffic([minute], 1, fails=minute in (1, 2), state=ONE_IN_64) for minute in range(-60, 10)]
    # This sampler keeps all errors, and one in 64 of the other requests.
    exports += [shop.traffic(range(-60, 10), 2, service="tail", fails=1)]
    exports += [shop.traffic([*range(-60, 0), 8, 9], 1, service="tail", state=ONE_IN_64)]
    shop.send(*exports, arrival=10)

    await shop.evaluate(0, 10)

    assert shop.fired() == {}


async def test_level_of_each_day_is_usual_but_an_earlier_outage_is_not(shop):
    def day(name, start, slow_hours):
        hours = (range(start + hour * 60, start + hour * 60 + 10) for hour in range(-24, 0))
        return [
            shop.traffic(own, 3, name=name, milliseconds=400 if hour in slow_hours else 80)
            for hour, own in enumerate(hours)
        ]

    shop.use("OperationSlow")
    exports = [
        *day("nightly", -DAY, {0}),
        *day("nightly", 0, {0}),
        *day("again", -DAY, {}),
        *day("again", 0, range(12)),
    ]
    shop.send(
        *exports, *(shop.traffic(range(10), name=name, milliseconds=400) for name in ("nightly", "again")), arrival=10
    )

    await shop.evaluate(0, 10)

    assert set(shop.fired()) == {("OperationSlow", "again")}


async def test_outage_at_this_hour_of_yesterday_is_not_usual(shop):
    shop.use("OperationFailing")
    hours = [minute for hour in range(-27, 0) if hour != -24 for minute in range(hour * 60, hour * 60 + 3)]
    yesterday = shop.traffic(range(-DAY, -DAY + 15), fails=1)
    shop.send(shop.traffic(hours), yesterday, shop.traffic(range(10), fails=0.3), arrival=10)

    await shop.evaluate(0, 10)

    assert shop.fired() == {("OperationFailing", "GET /"): [(5, None)]}


async def test_gap_in_the_data_is_no_recovery(shop):
    shop.use("OperationSlow")
    shop.options = replace(shop.options, missing_data=60 * MINUTE)
    shop.send(shop.traffic(range(-30, 0)), shop.traffic([*range(15), *range(35, 50)], milliseconds=400), arrival=50)

    await shop.evaluate(0, 25, 50)

    assert shop.fired() == {("OperationSlow", "GET /"): [(3, None)]}


async def test_collapse_lasts_although_earlier_days_were_quieter(shop):
    shop.use("TrafficCollapsed")
    earlier = [minute for day in (1, 2) for minute in range(-day * DAY - 60, -day * DAY + 180)]
    shop.send(shop.traffic(earlier, 4), shop.traffic(range(-120, 0), 60), shop.traffic(range(100), 3), arrival=200)

    await shop.evaluate(0, 50, 100)

    assert [resolved for _, resolved in shop.fired()["TrafficCollapsed", "shop"]] == [None]


async def test_day_that_ends_a_little_earlier_is_no_collapse(shop):
    shop.use("TrafficCollapsed")
    minutes = [minute for day in (1, 2) for minute in range(-day * DAY - 120, -day * DAY + 5)]
    shop.send(shop.traffic([*minutes, *range(-120, -10)], 20), arrival=0)

    await shop.evaluate(*range(-20, 200, 50))

    assert shop.fired() == {}


async def test_rare_job_alerts_and_keeps_its_alert_despite_late_spans_and_a_restart(shop):
    shop.use("OperationFailing")
    shop.send(shop.traffic(range(-600, 0, 60)), shop.traffic(range(0, 400, 60), fails=1), arrival=400)

    for minute in range(0, 361, 40):
        shop.send(shop.traffic([minute - 45], 1, service="mobile"), arrival=minute)
        if minute == 280:
            shop.restart()
        await shop.evaluate(minute)

    assert shop.fired() == {("OperationFailing", "GET /"): [(121, None)]}


async def test_alert_of_a_rule_with_two_measures_proves_neither(shop):
    slow, failing = (
        f'spanhouse_service_unusual{{measure="request_{name}"}}'
        for name in ('latency", above="2', 'errors", above="0.02')
    )
    shop.groups = {"shop": group({"alert": "OnlySlow", "expr": f"{slow} unless {failing}"})}
    shop.send(shop.traffic(range(-30, 0)), shop.traffic(range(8), milliseconds=400), arrival=8)

    await shop.evaluate(0, 3, 4, 5, 6)

    assert shop.fired() == {("OnlySlow", "GET /"): [(3, None)]}


async def test_many_usual_errors_exceed_a_half_only_by_chance(shop):
    shop.use("ServiceFailing")
    shop.send(shop.traffic(range(-10, 120), 20, fails=0.3), shop.traffic(range(120, 125), 20, fails=1), arrival=125)

    await shop.evaluate(0, 60, 120, 125)

    assert shop.fired() == {("ServiceFailing", "shop"): [(121, None)]}


async def test_slow_tail_of_a_fast_service_alerts(shop):
    shop.use("ServiceSlow")
    usual = shop.traffic(range(-20, 10), 88, milliseconds=50), shop.traffic(range(-20, 0), 12, milliseconds=50)
    shop.send(*usual, shop.traffic(range(10), 12, milliseconds=600), arrival=10)

    await shop.evaluate(0, 10)

    assert set(shop.fired()) == {("ServiceSlow", "shop")}


async def test_replay_agrees_with_the_rounds(shop):
    shop.use("OperationFailing")
    exports = shop.traffic([*range(-200, 0), *range(90, 120)], 10), shop.traffic(range(90), 10, fails=0.5)
    shop.send(*exports, arrival=120)
    await shop.evaluate(*range(-10, 121, 26))

    (rules,) = shop.groups.values()
    result = await replay(shop.queries, rules, at(-10), at(120), at(120), shop.options)

    assert [[episode(alert)[1:] for alert in result.alerts]] == list(shop.fired().values())
    assert 90 < minute_of(result.alerts[0].resolved_at) < 100
