"""The built-in rules for jobs and quiet routes, round after round and in replays. Times are minutes after START."""

import pytest
from spanhouse_alerting.evaluation.replay import replay
from spanhouse_alerting.rules import builtin_groups
from spanhouse_alerting.rules.levels import find_level
from spanhouse_query.documents import Documents
from spanhouse_query.errors.groups import ErrorsParameters, error_groups
from spanhouse_query.errors.states import KIND, StoredState, store_state

from tests.alerting.evaluation.scenario import Scenario, at, episode, group
from tests.query.service import Service
from tests.support.spans import CONSUMER, INTERNAL, MILLISECOND, SECOND, SERVER, key_values, request, span

pytestmark = [pytest.mark.anyio, pytest.mark.slow]

HOUR, DAY = 60, 24 * 60


def runs(name, minutes, *, seconds=2, **fields):
    return [span(name, start=at(minute) * MILLISECOND, duration=seconds * SECOND, **fields) for minute in minutes]


def orders(minutes, fails=lambda _: None, *, name="POST /orders", client=lambda _: ""):
    """Return a request at each time. fails: the exception of a request by its number, which a step of it records."""
    spans = []
    for number, minute in enumerate(minutes):
        error, times = fails(number), {"start": at(minute) * MILLISECOND, "error": fails(number) is not None}
        spans.append(span(name, kind=SERVER, attributes={"client.address": client(number)}, **times))
        if error:
            spans.append(span("charge", kind=INTERNAL, parent=spans[-1], **times))
            type_, message = error.split(": ")
            attributes = key_values({"exception.type": type_, "exception.message": message})
            spans[-1].events.add(name="exception", time_unix_nano=times["start"], attributes=attributes)
    return spans


def spread(start, end, per_minute=10 / 3):
    return [start + (number + 0.5) / per_minute for number in range(round((end - start) * per_minute))]


def two_in_five(error):
    return lambda number: error if number % 5 in (0, 2) else None


class Company(Scenario):
    def __init__(self, store, tenant, folder):
        super().__init__(store, tenant, query_offset=10_000)
        self.service = Service(store, None, folder)
        self.groups = {"builtin;services-rare": builtin_groups()["services-rare"]}

    def send(self, spans, *, arrival, environment=""):
        export = request(spans, environment=environment)
        self.service.feed([export], tenant=self.queries.tenant, received_at=at(arrival) * MILLISECOND)

    def fired(self, name):
        """Return when each alert fired and resolved, by its service."""
        assert [rule.error for rule in self.rules("builtin;services-rare").values() if rule.error] == []
        return _by_service(self.alerts(name))

    async def replay(self, name, start, end):
        own, all_groups = builtin_groups()["services-rare"], builtin_groups().values()
        times = at(start), at(end), at(end)
        result = await replay(self.queries, own, *times, self.options, groups_in_use=all_groups)
        assert [rule.error for rule in result.rules if rule.error] == []
        return _by_service(alert for alert in result.alerts if alert.name == name)


def _by_service(alerts):
    episodes = {}
    for alert in alerts:
        episodes.setdefault(alert.labels["service"], []).append(episode(alert)[1:])
    return episodes


@pytest.fixture
def company(store, tenant, tmp_path):
    return Company(store, tenant, tmp_path)


async def test_job_is_missing_until_it_runs_again_despite_a_restart(company):
    company.send({"billing": runs("sync invoices", range(-180, 1, 5))}, arrival=1)
    await company.evaluate(1, 15, 25)
    summary = company.alerts("JobMissing")[0].annotations["summary"]
    company.restart()
    await company.evaluate(20 * HOUR)
    company.send({"billing": runs("sync invoices", [20 * HOUR + 1])}, arrival=20 * HOUR + 2)
    await company.evaluate(20 * HOUR + 3, 20 * HOUR + 10)

    assert company.fired("JobMissing") == {"billing": [(21, 20 * HOUR + 2)]}
    assert summary.startswith("The job sync invoices of billing has not run for 2")
    assert summary.endswith("m; it usually runs every 5m")
    assert "interval" not in company.alerts("JobMissing")[0].labels


async def test_accepted_alerts_of_a_job_end_for_good(company):
    failure = runs("dump", [-10], error=True)
    spans = {"billing": runs("sync", range(-180, -15, 5)), "backup": runs("dump", range(-5 * DAY, -10, DAY)) + failure}
    company.send(spans, arrival=0)
    await company.evaluate(0, 10)

    company.state.apply([find_level(company.alerts(name)[0], at(10)) for name in ("JobMissing", "JobFailed")])
    await company.evaluate(11)
    company.restart()
    await company.evaluate(30)

    assert company.fired("JobMissing") | company.fired("JobFailed") == {"billing": [(1, 11)], "backup": [(0, 11)]}


async def test_imported_history_counts_but_late_spans_are_no_missed_runs(company):
    company.send({"late": runs("sync", range(-60, -5, 2))}, arrival=0)
    await company.evaluate(0)
    company.send({"imported": runs("sync invoices", range(-180, -30, 5))}, arrival=1)

    for minute in range(2, 13, 2):
        company.send({"late": runs("sync", [minute - 6])}, arrival=minute - 1)
        await company.evaluate(minute)

    assert company.fired("JobMissing") == {"imported": [(1, None)]}


async def test_only_jobs_that_stop_are_missing(company):
    before, irregular = range(-180, 1, 5), [-170, -161, -130, -127, -90, -84, -51, -49, -20, 0]
    long_run = span("import", start=at(5) * MILLISECOND)
    spans = {
        "stops": runs("stops", before),
        "task": runs("run/task", before, kind=CONSUMER),
        "hourly": runs("hourly", range(-8 * HOUR, -2 * HOUR, HOUR)),
        "resumes": runs("resumes", [*before, *range(40, 90, 5)]),
        "skips one": runs("skips", [*before, *range(10, 90, 5)]),
        "slower": runs("slower", [*before, *range(8, 90, 8)]),
        "irregular": runs("irregular", irregular),
        "route": runs("GET /", before, kind=SERVER),
        "renamed": runs("old", before) + runs("new", range(5, 90, 5)),
        "old service": runs("moves", before),
        "new service": runs("moves", range(5, 90, 5)),
        "long run": runs("import", before) + runs("step", range(6, 90), parent=long_run),
        "retired": runs("retired", range(-9 * DAY, -8 * DAY, HOUR)),
        "previewed": runs("previewed", range(-300, 90, 5)),
    }
    company.send(spans, arrival=90)
    company.send({"previewed": runs("previewed", before)}, arrival=90, environment="pr-1")

    expected = {"stops": [(21, None)], "task": [(21, None)], "hourly": [(7, None)], "resumes": [(21, 41)]}
    assert await company.replay("JobMissing", 0, 90) == expected


async def test_gap_in_all_telemetry_is_no_missed_run(company):
    def outside_gap(minutes):
        return [minute for minute in minutes if not 0 < minute < 60]

    spans = {"web": orders(outside_gap(spread(-60, 100))), "lives": runs("a", outside_gap(range(-182, 100, 5)))}
    company.send(spans | {"dies": runs("b", range(-180, 1, 5))}, arrival=100)

    assert await company.replay("JobMissing", 0, 100) == {"dies": [(81, None)]}


async def test_failure_of_a_rare_and_reliable_job_alerts_until_it_succeeds(company):
    def job(name, interval=DAY, *, earlier_failure=None, later=()):
        successes = [minute for minute in range(-6 * interval, 0, interval) if minute != earlier_failure]
        return runs(name, [*successes, *later]) + runs(name, {0, earlier_failure or 0}, error=True)

    retried = runs("once retried", [-DAY - 1], error=True)
    spans = {
        "backup": job("dump database", later=[90]),
        "once retried": job("once retried") + retried,
        "retried": job("retried", later=[2]),
        "flaky": job("flaky", earlier_failure=-3 * DAY),
        "hourly": job("hourly", HOUR),
        "batch": runs("item", [day + item for day in range(-5 * DAY, 1, DAY) for item in (-3, -2.5, -1)]),
        "first run": runs("new", [0], error=True),
    }
    spans["batch"] += runs("item", [0], error=True)
    company.send(spans, arrival=91)

    await company.evaluate(0, 10)
    company.restart()
    await company.evaluate(60, 100)

    expected = {"backup": [(6, 91)], "once retried": [(6, None)]}
    assert company.fired("JobFailed") == expected == await company.replay("JobFailed", 0, 100)
    assert "The job dump database of backup has failed" in {alert.annotations["summary"] for alert in company.versions}


async def test_failed_job_may_have_unequal_gaps_and_waits_for_its_retries(company):
    def job(name, earlier=range(-6 * DAY, 0, DAY), *, failures=(0,), later=()):
        return runs(name, [*earlier, *later]) + runs(name, failures, error=True)

    schedules = {
        "twice a day": [day + time for day in range(-12 * DAY, 0, DAY) for time in (0, 8 * HOUR)],
        "three days a week": [week + day * DAY for week in range(-21 * DAY, 0, 7 * DAY) for day in (0, 2, 4)],
        "one manual run": [*range(-5 * DAY, 0, DAY), -40 * HOUR],
    }
    spans = {name: job(name, earlier) for name, earlier in schedules.items()} | {
        "steady retries": job("steady", failures=(0, 3, 6), later=[9]),
        "doubling delays": job("doubling", failures=(0, 0.2, 0.6, 1.3, 2.7, 5.4), later=[11]),
        "endless retries": job("endless", failures=range(0, 40, 3)),
    }
    company.send(spans, arrival=40)

    expected = {name: [(6, None)] for name in schedules} | {"endless retries": [(31, None)]}
    assert await company.replay("JobFailed", 0, 40) == expected


async def test_success_on_other_hosts_does_not_hide_a_failed_job(company):
    def job(name, hosts, today, failures):
        earlier = [day + minute for day in range(-6 * DAY, 0, DAY) for minute in hosts]
        return runs(name, [*earlier, *today]) + runs(name, failures, error=True)

    spans = {
        "together": job("together", (0, 0.1, 0.2), (0, 0.2), [0.1]),
        "in turn": job("in turn", (0, 2, 4), (0, 4), [2]),
        "retried": job("retried", (0, 0.1, 0.2), (0, 0.2, 2), [0.1]),
        "repaired": job("repaired", (0, 0.1, 0.2), (0, 0.2, 20), [0.1]),
        "host removed": job("host removed", (0, 0.1, 0.2), (0, 0.2), []),
    }
    company.send(spans, arrival=21)

    await company.evaluate(0, 40)

    expected = {"together": [(6, None)], "in turn": [(12, None)], "repaired": [(6, 21)]}
    assert company.fired("JobFailed") == expected == await company.replay("JobFailed", 0, 40)


async def test_failures_with_a_new_exception_alert_until_requests_succeed(company):
    spans = orders(spread(-12, 0)) + orders(spread(0, 60), two_in_five("Error: invalid token")) + orders(spread(60, 80))
    company.send({"payment": spans}, arrival=80)

    await company.evaluate(*range(7))
    company.restart()
    await company.evaluate(50, 80)

    ((fired, resolved),) = company.fired("NewFailures")["payment"]
    assert (fired <= 6, 64 <= resolved <= 68) == (True, True)
    summary = company.alerts("NewFailures")[0].annotations["summary"]
    assert summary.startswith("POST /orders of payment fails ")
    assert summary.endswith("% of its requests with a new exception")


async def test_route_that_falls_silent_after_one_success_has_not_recovered(company):
    rule = {"alert": "Failing", "expr": 'spanhouse_service_unusual{measure="new_failures", above="0.1"}'}
    company.groups = {"shop": group(rule)}
    spans = orders(spread(-30, 0)) + orders(spread(0, 10), two_in_five("Error: invalid token")) + orders([12])
    company.send({"payment": spans}, arrival=13)

    await company.evaluate(10, 60, 110)

    assert [alert.resolution for alert in company.alerts("Failing")] == ["no data"]


async def test_only_lasting_failures_with_a_new_exception_count(company):
    def failing(error, **fields):
        return orders(spread(-30, 0)) + orders(spread(0, 8), two_in_five(error), **fields)

    usual, token = orders(spread(-30, 8)), "Error: invalid token 17"
    spans = {
        "new message": failing(token) + orders([-DAY], lambda _: "Error: out of stock"),
        "new type": orders(spread(-30, 0)) + orders(spread(0, 8), lambda n: None if n % 2 else f"KeyError: {'x' * n}"),
        "several clients": failing(token, client=str),
        "known": failing(token) + orders([-3 * DAY], lambda _: "Error: invalid token 4", name="POST /refunds"),
        "muted": failing(token),
        "no exception": failing(""),
        "burst": orders(spread(-30, 0)) + orders(spread(1, 8)) + orders(spread(0.9, 1.1, 60), lambda _: token),
        "single": orders(spread(-30, 8), lambda number: token if number == 110 else None),
        "retries": usual + orders(spread(0, 8, 2), lambda _: token),
        "one client": failing(token, client=lambda number: "a" if number % 5 in (0, 2) else str(number)),
    }
    company.send(spans, arrival=8)
    with company.queries.context(at(8)) as context:
        parameters = ErrorsParameters.model_validate({"service": "muted"}, context={"now": context.reader.now})
        (group,) = (await error_groups(context, parameters)).groups
        state = StoredState(state="muted", changed=0, changed_by="", service="muted", type="Error")
        await store_state(Documents(company.queries.store.queries, KIND), context.reader, group.id, state)

    assert set(await company.replay("NewFailures", 0, 8)) == {"new message", "new type", "several clients"}


async def test_route_with_an_alert_for_its_errors_gets_no_second_one(company):
    company.send({"payment": orders(spread(-600, 0)) + orders(spread(0, 10), lambda _: "Error: down")}, arrival=10)

    assert await company.replay("NewFailures", 0, 10) == {}
