"""Queries have the same results from tiers and from data points."""

import random
from functools import partial

import pytest

from tests.query.metrics.ingest import feed
from tests.query.metrics.rollup import BEGIN, DAY, HOUR, roll_up
from tests.support.metrics import CUMULATIVE, DELTA, counter, gauge, number
from tests.support.spans import MILLISECOND, SECOND

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("real_clock")]

FUNCTIONS = ("increase", "rate", *(f"{name}_over_time" for name in ("sum", "count", "avg", "min", "max", "last")))
METRICS = ("counted", "added", "fluctuating", "level")

# PromQL queries: the window, and the first step, last step and distance of steps. All in seconds, steps after BEGIN.
RANGES = [
    (HOUR, (0, 1.5 * DAY, HOUR)),
    (300, (300, DAY, 300)),
    (DAY, (5 * HOUR, 1.5 * DAY, HOUR)),
    (DAY, (DAY, DAY, DAY)),
]
INSTANTS = [(DAY, 1.2 * DAY + 1.234), (13 * HOUR + 7, 20 * HOUR + 0.001), (2 * DAY, 1.5 * DAY + 299)]

# Native queries: the path, the range in seconds after BEGIN, and the step.
NATIVE_QUERIES = [
    ("query_range", 0, 1.5 * DAY, "1h"),
    ("query_range", DAY, 1.5 * DAY, "5m"),
    ("query_range", 0, DAY, "1d"),
    ("query", 0.1 * DAY + 1.234, 1.4 * DAY + 0.001, None),
    ("query", -DAY, 1.5 * DAY, None),
]


def random_metric(name):
    """Return a day and a half of points at various intervals, with resets that show in values, start times or both."""
    rng = random.Random(name)
    ts = total = 0.0
    start, points = 0, []
    while ts < 1.5 * DAY:
        long_intervals = [300 - ts % 300, HOUR - ts % HOUR, 7 * HOUR]
        previous, ts = ts, ts + rng.choice([0.001, 15, 60] * 30 + long_intervals)
        total += rng.choice([0, 1, 2.5, 1000])
        if rng.random() < 0.1:
            start = rng.choice([0, *map(unix_nano, (previous, (previous + ts) / 2, ts))])
            total = rng.choice([0.0, 1.0, total])
        value = total if name == "counted" else rng.choice([0.0, 7.0, 0.5])
        sign = -1 if name in ("fluctuating", "level") and rng.random() < 0.5 else 1
        points.append(number(sign * value, {"of": name}, at=unix_nano(ts), started=start))
    if name == "level":
        return gauge(name, *points)
    temporality = DELTA if name == "added" else CUMULATIVE
    return counter(name, *points, temporality=temporality, monotonic=name != "fluctuating")


def unix_nano(seconds):
    return BEGIN * SECOND + round(seconds * 1000) * MILLISECOND


def query_promql(service, tenant, function):
    """Return values by series and timestamp for each query, and whether it used tiers."""
    results = []
    for window, (first, last, step) in RANGES:
        times = {"start": BEGIN + first, "end": BEGIN + last, "step": step}
        results.append(query(service, tenant, "query_range", f'{function}({{of!=""}}[{window}s])', times))
    for window, ts in INSTANTS:
        results.append(query(service, tenant, "query", f'{function}({{of!=""}}[{window}s])', {"time": BEGIN + ts}))
    return results


def query(service, tenant, path, expression, times):
    answer = service.get(f"/prometheus/api/v1/{path}", {"query": expression, **times}, tenant=tenant)
    values = {
        (series["metric"]["of"], ts): float(value)
        for series in answer["data"]["result"]
        for ts, value in series.get("values") or [series["value"]]
    }
    return values, any("tiers" in info for info in answer.get("infos", []))


def query_native(service, tenant, metric):
    """Return the increases by step for each query, and whether it used tiers."""
    results = []
    for path, start, end, step in NATIVE_QUERIES:
        parameters = {"metric": metric, "aggregation": "increase", "staleness": "10m"}
        parameters |= {"from": unix_nano(start), "to": unix_nano(end), **({"step": step} if step else {})}
        answer = service.get(f"/api/v1/metrics/{path}", parameters, tenant=tenant)
        points = answer["groups"] if path == "query" else answer["series"][0]["points"]
        values = {place: point["value"] for place, point in enumerate(points) if point["value"] is not None}
        results.append((values, answer["meta"]["tiers"] is not None))
    return results


QUERIES = {
    **{function: partial(query_promql, function=function) for function in FUNCTIONS},
    **{f"native: {metric}": partial(query_native, metric=metric) for metric in METRICS if metric != "level"},
}


@pytest.fixture(scope="module")
def tenants(service):
    """Return a tenant with tiers, and one with the same data points without tiers."""
    names = ("with-tiers", "without-tiers")
    for tenant in names:
        feed(service, tenant, {"web": [random_metric(name) for name in METRICS]})
        if tenant == "with-tiers":
            roll_up(service, tenant)
    return names


@pytest.mark.parametrize("name", QUERIES)
def test_tiers_give_same_result_as_points(service, tenants, name):
    from_tiers, from_points = (QUERIES[name](service, tenant) for tenant in tenants)

    for (values, uses_tiers), (expected, other_uses_tiers) in zip(from_tiers, from_points, strict=True):
        assert (uses_tiers, other_uses_tiers) == (True, False)
        assert values
        assert values == pytest.approx(expected, rel=1e-9)


def test_window_can_begin_before_1970(service, tenants):
    times = {"time": BEGIN + 1.5 * DAY}
    values, expected = (query(service, tenant, "query", 'increase({of!=""}[100y])', times)[0] for tenant in tenants)

    assert values
    assert values == pytest.approx(expected, rel=1e-9)
