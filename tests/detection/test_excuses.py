"""Built-in rules know the week, ask for a witness of silence, and ignore rejected strangers."""

import math
from collections import defaultdict

import pytest
from spanhouse_alerting.records.alert import Alert
from spanhouse_alerting.rules.levels import find_level

from tests.alerting.evaluation.scenario import at, group
from tests.detection.test_usual_levels import DAY, ONE_IN_64, Shop
from tests.support.spans import CLIENT, CONSUMER, MILLISECOND, PRODUCER, SERVER, key_values, request, span

pytestmark = [pytest.mark.anyio, pytest.mark.slow]

HOUR, WEEK = 60, 7 * DAY
QUEUE = {"messaging.system": "kafka", "messaging.destination.name": "mails"}
SILENCE = ("TrafficCollapsed", "ServiceSilent")
ERRORS = ("ServiceFailing", "OperationFailing", "ServiceErrorsRising", "DependencyFailing", "ClientErrorsRising")


class System(Shop):
    """Collects the spans of `web`, which calls `catalog` and sends messages to `mailer`."""

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.spans = defaultdict(list)

    def add(self, service, minute, kind=SERVER, *, name="GET /", milliseconds=50, environment="", **fields):
        duration = round(milliseconds * self.random.lognormvariate(0, 0.2) * MILLISECOND)
        item = span(name, kind=kind, start=at(minute) * MILLISECOND, duration=duration, **fields)
        self.spans[service, environment].append(item)
        return item

    def visit(self, minutes, per_minute=30, *, service="web", catalog=None, status=200, attributes=(), **fields):
        """catalog: whether the call to it is `answered`, `refused` or `untraced`."""
        for minute in spread(minutes, per_minute):
            own = {"http.response.status_code": status, **dict(attributes)}
            parent = self.add(service, minute, attributes=own, error=status >= 500, **fields)
            if catalog:
                has_failed = catalog == "refused" or status >= 400
                address = {"server.address": "catalog", "http.request.method": "GET"}
                call = self.add(service, minute, CLIENT, parent=parent, attributes=address, error=has_failed)
                if catalog == "answered":
                    self.add("catalog", minute, parent=call, milliseconds=10, attributes=own, error=status >= 500)

    def sample(self, minutes, service="web", **fields):
        """Add 32 requests a minute, of which one in 64 is stored."""
        for minute in minutes[::2]:
            self.add(service, minute + 0.5, **fields).trace_state = ONE_IN_64

    def publish(self, sent, received_per_minute):
        """Let `mailer` take the messages of some times in order. received_per_minute: its capacity at a time."""
        free = -math.inf
        for minute in sorted(sent):
            message = self.add(
                "web", minute, PRODUCER, parent=self.add("web", minute), attributes=QUEUE, milliseconds=1
            )
            if capacity := received_per_minute(minute):
                free = max(free + 1 / capacity, minute + 0.001)
                self.add("mailer", free, CONSUMER, parent=message, attributes=QUEUE)

    async def watch(self, rules, *minutes):
        """Store the spans, evaluate rules, and return the names and nodes of the alerts that have fired."""
        exports = []
        for (service, environment), spans in self.spans.items():
            exports.append(request({service: spans}))
            if environment:
                resource = exports[-1].resource_spans[0].resource
                resource.attributes.extend(key_values({"deployment.environment.name": environment}))
        self.send(*exports, arrival=minutes[-1] + 30)
        self.use(*rules)
        await self.evaluate(*minutes)
        return {(alert.name, node_of(alert)) for alert in self.versions if alert.fired_at}

    def summaries(self):
        return {alert.annotations["summary"] for alert in self.versions}

    def firing(self):
        return {(alert.name, node_of(alert)) for alert in self.state[Alert].values() if alert.state == "firing"}


def node_of(alert):
    return alert.labels.get("service") or alert.labels["server"]


def spread(minutes, per_minute):
    return [minute + (index + 0.5) / per_minute for minute in minutes for index in range(per_minute)]


def shifted(days, start, end):
    """Return the same minutes of the day on earlier days."""
    return [minute - day * DAY for day in days for minute in range(start, end)]


@pytest.fixture
def system(store, tenant, tmp_path):
    return System(store, tenant, tmp_path)


async def test_office_closes_without_an_alert_if_earlier_weeks_or_working_days_did(system):
    opening = -5 * HOUR
    harmless = {
        "first monday": shifted([3, 4], opening, 0),
        "first tuesday": shifted([1, 4], opening, 0),
        "early friday": shifted([1, 2, 3, 4], opening, 3 * HOUR) + shifted([7, 14], opening, 0),
        "after a late day": shifted([7], opening, 3 * HOUR) + shifted([14, 21], opening, 0),
        "clocks went forward": shifted([3, 4, 7, 14], opening + HOUR, HOUR),
        "clocks went back": shifted([3, 4, 7, 14], opening - HOUR, -HOUR),
        "lunch": shifted([3, 4], opening, 0) + shifted([3, 4], 40, 3 * HOUR),
    }
    outages = {
        "busy last week": shifted([3, 4, 7], opening, 3 * HOUR),
        "one earlier outage": shifted([7], opening, 0) + shifted([14, 21], opening, 3 * HOUR),
        "short weekend days": shifted([2, 3], opening, 0) + shifted([1, 4, 7], opening, 3 * HOUR),
        "just launched": shifted([22], 0, 10),
        "first day": [],
    }
    for service, earlier in (harmless | outages).items():
        system.sample([*earlier, *range(opening, -HOUR)], service)
        system.visit(range(-HOUR, 0), service=service)

    assert await system.watch(["TrafficCollapsed"], -1, 10) == {("TrafficCollapsed", name) for name in outages}


async def test_service_that_died_on_sunday_is_silent_until_it_is_retired(system):
    office = -2 * HOUR, 4 * HOUR
    system.sample(shifted([3, 4, 7, 21], *office), "dead")
    system.sample(shifted([1, 2, 8, 9, 15, 16], *office), "weekend")
    system.sample(shifted([7, 14, 21], *office), "long gone")
    system.sample(shifted([3, 4, 7, 14], -HOUR + 30, 4 * HOUR), "opens later")
    system.sample(range(-10, 8 * HOUR), "running")

    assert await system.watch(SILENCE, 5) == {("ServiceSilent", "dead")}
    (alert,) = system.state[Alert].values()
    assert alert.annotations["summary"] == "dead has reported no request for five minutes"
    assert alert.annotations["description"].startswith("It usually has 160 in five minutes at this time. It is down")

    system.restart()
    await system.evaluate(7 * HOUR)
    assert ("ServiceSilent", "dead") in system.firing()

    system.state.apply([find_level(alert, at(7 * HOUR))])
    await system.evaluate(7 * HOUR + 10)
    assert system.state[Alert][alert.key].state == "resolved"


@pytest.mark.parametrize(
    ("catalog", "expected"), [("refused", {("TrafficCollapsed", "catalog")}), ("untraced", set()), (None, set())]
)
async def test_inner_service_is_down_only_if_calls_to_it_fail(system, catalog, expected):
    system.visit(range(-40, 0), catalog="answered")
    system.visit(range(10), catalog=catalog)

    assert await system.watch(SILENCE, -1, 10) == expected


async def test_alert_outlasts_its_witness(system):
    system.visit(range(-40, 0), catalog="answered")
    system.visit(range(8), catalog="refused")
    system.visit(range(8, 20))

    await system.watch(SILENCE, -1, 10, 19)
    assert system.firing() == {("TrafficCollapsed", "catalog")}


@pytest.mark.parametrize(
    ("others", "summary"), [(1, "web reports no requests"), (0, "No telemetry arrives from web or any other service")]
)
async def test_only_the_entry_alerts_if_demand_or_telemetry_stops(system, others, summary):
    system.visit(range(-40, 0), catalog="answered")
    system.visit(range(-40, 10), others * 5, service="other")

    assert await system.watch(SILENCE, -1, 10) == {("TrafficCollapsed", "web")}
    assert system.summaries() == {summary}


async def test_rules_of_users_need_no_witness(system):
    system.visit(range(-40, 0), catalog="answered")
    await system.watch([], -1)
    system.groups = {
        "own": group({"alert": "Own", "expr": 'spanhouse_service_unusual{measure="traffic", below="0.2"}'})
    }

    await system.evaluate(-1, 10)

    assert system.firing() == {("Own", "web"), ("Own", "catalog")}


async def test_group_with_an_environment_judges_only_that_one(system):
    system.visit(range(-5, 10), service="web", environment="staging", status=500)
    system.visit(range(-5, 10), service="cart", environment="production", status=500)
    await system.watch([], -1)
    expr = 'spanhouse_service_unusual{measure="failures", above="0.5"}'
    system.groups = {
        name: group({"alert": name, "expr": expr}, name=name, environment=environment)
        for name, environment in {"All": "", "One": "production"}.items()
    }

    await system.evaluate(5, 6)

    assert system.firing() == {("All", "web"), ("All", "cart"), ("One", "cart")}


@pytest.mark.parametrize(("end", "expected"), [(10, "mailer"), (0, "web")])
async def test_consumer_is_down_only_if_its_queue_grows(system, end, expected):
    system.publish(spread(range(-40, end), 30), lambda minute: 100 * (minute < 0))

    assert await system.watch(SILENCE, -1, 10) == {("TrafficCollapsed", expected)}


@pytest.mark.parametrize(
    ("environment", "history", "alerts"),
    [("anna", 40, False), ("pr-481", 2 * DAY, False), ("eu-prod", 40, True), ("staging", 2 * DAY, True)],
)
async def test_only_a_preview_may_end(system, environment, history, alerts):
    system.visit(range(-40, 10), 60, environment="main")
    system.visit(range(-40, 0), environment=environment)
    system.sample(range(-history, -40), environment=environment)

    assert bool(await system.watch(SILENCE, -1, 10)) == alerts


async def test_weekly_batch_is_usual_unless_it_is_much_worse(system):
    batches = {
        "weekly": ([7], 400),
        "after daylight saving": ([7 + 1 / 24], 400),
        "on working days": ([3, 4], 400),
        "once, some days ago": ([3], 400),
        "never before": ([], 400),
        "much worse": ([7], 40_000),
    }
    for service, (days, milliseconds) in batches.items():
        slow = [round(minute) for minute in shifted(days, 0, 30)]
        known = [1, 2, 3, 4] if service == "on working days" else [1, 2, 3, 4, 7]
        earlier = [minute for minute in shifted(known, -4 * HOUR, 3 * HOUR) if minute not in slow]
        system.visit([*earlier, *range(-40, 0)], 2, service=service)
        system.visit(slow, 2, service=service, milliseconds=400)
        system.visit(range(30), 10, service=service, milliseconds=milliseconds)

    fired = await system.watch(["OperationSlow", "ServiceSuddenlySlow"], -1, 30)

    assert {service for _, service in fired} == {"once, some days ago", "never before", "much worse"}


@pytest.mark.parametrize("history", [25, 3 * HOUR + 30])
async def test_flood_of_fast_requests_does_not_make_the_usual_ones_slow(system, history):
    system.visit([*range(-history - 30, -30), *range(-24, 70)], 6, milliseconds=8000)
    system.visit(range(-30, -24), 600, milliseconds=3)

    await system.watch([], -31)
    system.groups = {"own": group({"alert": "Own", "expr": 'spanhouse_service_unusual{measure="latency", above="2"}'})}

    await system.evaluate(-31, 20, 70)

    assert (system.versions, system.rules("own")["Own"].error) == ([], "")


@pytest.mark.parametrize("status", [401, 403, 404, 429])
async def test_rejected_strangers_count_only_if_the_usual_requests_do_not_succeed(system, status):
    system.visit(range(-30, 10), catalog="answered")
    system.visit(range(10), 80, status=status, catalog="answered")
    system.visit(range(-30, 0), service="locked")
    system.visit(range(10), 80, status=status, service="locked")

    assert await system.watch(ERRORS, -1, 10) == {("ClientErrorsRising", "locked")}


async def test_lockout_alerts_although_bots_have_been_rejected_for_an_hour(system):
    system.visit(range(-30, 60))
    system.visit(range(70), 80, status=401)
    system.visit(range(60, 70), status=401)

    assert await system.watch(ERRORS, -1, 30, 59) == set()

    await system.evaluate(66)
    assert system.firing() == {("ClientErrorsRising", "web")}


async def test_messages_are_late_if_their_consumer_is_slow(system):
    system.publish(spread(range(-30, 20), 30), lambda minute: 120 if minute < 0 else 20)

    assert await system.watch(["MessagesLate"], -1, 20) == {("MessagesLate", "mailer")}


async def test_failed_calls_stay_a_witness_after_a_circuit_breaker_has_opened(system):
    system.visit(range(-40, 0), 8, catalog="answered")
    system.visit([0], 8, catalog="refused")
    system.visit(range(1, 10), 8)

    assert await system.watch(SILENCE, -1, 10) == {("TrafficCollapsed", "catalog")}


async def test_entry_that_mostly_works_off_its_own_queue_is_an_entry(system):
    for minute in spread(range(-40, 0), 15):
        visit = system.add("web", minute)
        for _ in range(3):
            message = system.add("web", minute, PRODUCER, parent=visit, attributes=QUEUE, milliseconds=1)
            system.add("web", minute + 0.001, CONSUMER, name="process", parent=message, attributes=QUEUE)

    assert await system.watch(SILENCE, -1, 10) == {("TrafficCollapsed", "web")}


async def test_entry_that_is_called_back_is_the_only_entry(system):
    for minute in spread(range(-40, 0), 15):
        page = system.add(
            "renderer", minute, parent=system.add("web", minute, CLIENT, parent=system.add("web", minute))
        )
        for _ in range(3):
            system.add("web", minute, parent=system.add("renderer", minute, CLIENT, parent=page))

    assert await system.watch(SILENCE, -1, 10) == {("TrafficCollapsed", "web")}


async def test_daily_decline_does_not_explain_that_all_requests_stop(system):
    days = [1, 2, 3, 4]
    for service in ("down", "declining"):
        system.sample([*shifted(days, -4 * HOUR, 0), *range(-4 * HOUR, -HOUR)], service)
        system.visit(shifted(days, 0, 3 * HOUR), 6, service=service)
        system.visit(range(-HOUR, 0), service=service)
    system.visit(range(15), 6, service="declining")

    assert await system.watch(SILENCE, -1, 15) == {("TrafficCollapsed", "down")}


async def test_calls_that_begin_to_fail_alert_although_bots_have_been_passed_on_for_an_hour(system):
    system.visit(range(-30, 60), catalog="answered")
    system.visit(range(60), 30, status=404, catalog="answered")
    system.visit(range(60, 70), 60, catalog="refused")

    assert await system.watch(["DependencyFailing"], -1, 30, 59) == set()

    await system.evaluate(66)
    assert system.firing() == {("DependencyFailing", "catalog")}


async def test_messages_stay_late_when_their_wait_becomes_too_long_to_measure(system):
    system.publish(spread(range(-30, 22), 20), lambda minute: 120 if minute < 0 else 5)

    await system.watch(["MessagesLate"], -1, 20, 60)

    assert system.firing() == {("MessagesLate", "mailer")}


async def test_accepted_level_does_not_explain_the_end_of_other_alerts(system):
    for environment in ("", "staging"):
        system.visit([*range(-30, 0), *range(15, 30)], environment=environment)
        system.visit(range(15), status=500, environment=environment)
    await system.watch(["ServiceFailing", "OperationFailing"], -1, 10)
    alerts = {(alert.name, alert.labels.get("environment")): alert for alert in system.state[Alert].values()}

    system.state.apply([find_level(alerts["OperationFailing", "staging"], at(10))])
    await system.evaluate(25)

    resolutions = {name: system.state[Alert][alert.key].resolution for name, alert in alerts.items()}
    assert resolutions == dict.fromkeys(alerts, "recovered") | {("OperationFailing", "staging"): "accepted"}


async def test_rejected_calls_of_a_crawler_that_has_left_are_no_witness(system):
    system.visit(range(-60, 0), status=404, catalog="answered")
    system.visit(range(-60, 15))

    assert await system.watch(SILENCE, -1, 15) == set()
