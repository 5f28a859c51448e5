"""For many counters, instants and sums from per-minute rollups are the same as from data points."""

import random
import uuid

import pytest
from spanhouse_query.metrics.clickhouse import evaluation as strategies
from spanhouse_query.metrics.clickhouse.minutes import evaluation

from tests.query.metrics.ingest import feed
from tests.query.metrics.promql_queries import API
from tests.query.metrics.rollup import BEGIN, HOUR, roll_up
from tests.support.metrics import counter, number
from tests.support.spans import SECOND

pytestmark = pytest.mark.usefixtures("real_clock")

END = 4 * HOUR
RANGES = [(60, 60), (120, 60), (300, 60), (300, 420), (900, 60)]
"""Window and step in seconds."""
INSTANTS = [(300, HOUR), (300, HOUR + 120), (300, HOUR + 1320), (60, 2 * HOUR + 60), (HOUR, 2 * HOUR + 600)]
"""Window and second after BEGIN."""


def point(host, seconds, value, started=0):
    times = {"at": BEGIN * SECOND + round(seconds * 1000) * 10**6, "started": (BEGIN + started) * SECOND}
    return number(value, {"host": host, "zone": str(len(host) % 2)}, **times)


def counters():
    """Return counters with regular hours, and with everything that makes an hour irregular."""
    rng = random.Random(1)
    times = range(7, END, 20)
    values = {
        "steady": lambda at: 1000.0 + at,
        "jittering": lambda at: at * 3.0 + rng.random(),
        "from zero": lambda at: max(at - HOUR - 900.0, 0),
        "reset within": lambda at: float((at + 2400) % (HOUR + 1200)),
        "reset between": lambda at: float(at % HOUR),
        "stale": lambda at: None if HOUR + 1100 < at < HOUR + 1300 else float(at),
        "infinite": lambda at: float("inf") if at == 2 * HOUR + 1807 else float(at),
        "negative": lambda at: at - 5000.0,
    }
    points = [point(host, at + rng.random() * 3, value(at)) for host, value in values.items() for at in times]
    points += [point("gaps", at, float(at)) for at in times if not HOUR - 100 < at < 2 * HOUR + 130]
    points += [point("restarted", at, float(at), started=HOUR + 1200 if at > HOUR + 1200 else 0) for at in times]
    points += [point("each minute", at, float(at)) for at in range(60, END, 60)]
    points += [point("short", at, float(at)) for at in range(HOUR + 600, HOUR + 1500, 15)]
    return counter("hits", *points)


def query(service, tenant, route, **parameters):
    """Return the values by labels and time, and whether rollups were read."""
    answer = service.get(f"{API}/{route}", parameters, tenant=tenant)
    values = {
        (*sorted(series["metric"].items()), ts): float(value)
        for series in answer["data"]["result"]
        for ts, value in series.get("values") or [series["value"]]
    }
    return values, any("minute" in info for info in answer.get("infos", []))


def query_range(service, tenant, expression, step):
    return query(service, tenant, "query_range", query=expression, start=BEGIN + 60, end=BEGIN + END, step=step)


def approx(values):
    assert values
    return pytest.approx(values, rel=1e-9, nan_ok=True)


@pytest.fixture(autouse=True)
def few_counters_are_many(monkeypatch):
    monkeypatch.setattr(evaluation, "_MANY_SERIES", 1)


@pytest.mark.slow
def test_sums_from_rollups_equal_sums_of_points(service, tenant, monkeypatch):
    feed(service, tenant, {"web": [counters()]})
    feed(service, f"other-{uuid.uuid4().hex}", {"web": [counters()]})
    cases = [(f"sum by (host) (rate(hits_total[{window}s]))", step) for window, step in RANGES]
    cases.append(("sum by (zone) (increase(hits_total{host!='steady'}[3m]))", 60))
    expected = [query_range(service, tenant, *case)[0] for case in cases]
    in_batches = "sum by (zone) (rate(hits_total[4m]))", 60
    expected_in_batches, _ = query_range(service, tenant, *in_batches)

    roll_up(service, tenant)

    for case, from_points in zip(cases, expected, strict=True):
        assert query_range(service, tenant, *case) == (approx(from_points), True), case
    monkeypatch.setattr(strategies, "_MAX_SERIES", 7)
    assert query_range(service, tenant, *in_batches) == (approx(expected_in_batches), True)


@pytest.mark.slow
def test_instants_from_rollups_equal_points_until_a_late_point_arrives(service, tenant):
    def instant(window, at):
        return query(service, tenant, "query", query=f"rate(hits_total[{window}s])", time=BEGIN + at)

    feed(service, tenant, {"web": [counters()]})
    expected = {case: instant(*case)[0] for case in INSTANTS}

    roll_up(service, tenant)

    for case, from_points in expected.items():
        assert instant(*case) == (approx(from_points), True), case
    feed(service, tenant, {"web": [counter("hits", point("steady", HOUR - 1, 1e6))]})
    values, uses_rollups = instant(300, HOUR)
    assert not uses_rollups
    assert values != approx(expected[300, HOUR])
