"""Rules on few series share one read of samples, and run no statement while its result cannot have changed."""

from dataclasses import replace

import numpy as np
import pytest
from spanhouse_alerting.evaluation import recent_samples
from spanhouse_alerting.evaluation.catalogue import Catalogue
from spanhouse_alerting.evaluation.jobs import Job
from spanhouse_alerting.evaluation.promql import evaluate_expression
from spanhouse_alerting.evaluation.rule_set import RuleSet
from spanhouse_alerting.evaluation.shared_reads import SharedReader
from spanhouse_query.metrics.series import Steps, identity
from spanhouse_storage.engine.write_counts import WRITE_COUNTS

from tests.alerting.evaluation.scenario import MINUTE, Scenario, group
from tests.support import clock, spans
from tests.support.metrics import DELTA, counter, gauge, metrics_request, number

pytestmark = [pytest.mark.slow, pytest.mark.anyio]
embedded_only = pytest.mark.not_on_cluster("only the embedded engine counts its writes, which saves these statements")

NOW = clock.NOW // 10**6 // MINUTE * MINUTE
EXPRESSIONS = [
    "rate(requests_total[5m])",
    'sum by (job) (increase(requests_total{route=~"a|new"}[10m]))',
    "resets(requests_total[10m])",
    "requests_total offset 4m",
    "count(level)",
    "min by (route) (level)",
    "predict_linear(level[1h], 60)",
    "quantile_over_time(0.9, level[10m])",
    "timestamp(level)",
    'absent(level{route="ended"})',
    'count(level{route="ended"})',
]


@pytest.fixture
def statements(monkeypatch):
    log, record = [], WRITE_COUNTS.record
    monkeypatch.setattr(WRITE_COUNTS, "record", lambda sql: (log.append(sql), record(sql)))
    return log


def points(route, values, *, started=0):
    """Return a point for each of the last minutes."""
    times = [(NOW - age * MINUTE) * 10**6 for age in reversed(range(len(values)))]
    return [number(value, {"route": route}, at=at, started=started) for value, at in zip(values, times, strict=True)]


def store(scenario, *metrics):
    request = metrics_request({"web": metrics}, resource={"service.instance.id": "one"})
    scenario.queries.store.insert_metrics(scenario.queries.tenant, request.SerializeToString())


def store_examples(scenario):
    new = points("new", [7, 9], started=(NOW - 90_000) * 10**6)
    requests = counter("requests", *points("a", [1, 5, 9, 2, 4, 8]), *new)
    store(scenario, requests, gauge("level", *points("a", [3, 1, 4, 1]), *points("ended", [2, 2, None]), unit=""))


def values_of(matrix):
    return dict(zip(map(identity, matrix.labels), matrix.nan_filled[:, 0].tolist(), strict=True))


async def open_reader(scenario, now=NOW):
    with scenario.queries.context(now) as context:
        return SharedReader(scenario.queries, await Catalogue.read(context), now, set())


async def evaluate(scenario, expressions, now=NOW, reader=None):
    rules = RuleSet({"shop": group(*({"record": "result", "expr": expr} for expr in expressions))})
    jobs = [Job(rule, Steps.at(now), 0) for rule in rules.groups["shop"].rules]
    reader = reader or await open_reader(scenario, now)
    results = await reader.read_all({read: None for job in jobs for read in job.plan()})
    return [values_of(job.evaluate(results.__getitem__, None, None)[0].matrix) for job in jobs]


async def test_results_equal_those_of_the_api(scenario):
    store_examples(scenario)
    store(scenario, counter("sent", *points("a", [1, 2, 3]), temporality=DELTA))
    expressions = [*EXPRESSIONS, "increase(sent_total[5m])"]

    for expr, actual in zip(expressions, await evaluate(scenario, expressions), strict=True):
        expected = values_of(await evaluate_expression(scenario.queries, expr, Steps.at(NOW), NOW))
        assert actual.keys() == expected.keys(), expr
        assert bool(expected) == (expr != EXPRESSIONS[-1])
        np.testing.assert_allclose([actual[key] for key in expected], list(expected.values()), err_msg=expr)


@embedded_only
async def test_statements_follow_the_writes(scenario, statements):
    expressions = [expr for expr in EXPRESSIONS if "=~" not in expr]
    store_examples(scenario)
    await evaluate(scenario, expressions)

    statements.clear()
    assert await evaluate(scenario, expressions, NOW + 6 * MINUTE) != await evaluate(scenario, expressions)
    assert statements == []

    store_examples(scenario)
    statements.clear()
    await evaluate(scenario, expressions)
    assert len([sql for sql in statements if "FROM metric_" in sql]) == 2  # the version of the series, and the points


async def test_new_points_series_and_metrics_are_seen_at_once(scenario):
    async def total():
        (values,) = await evaluate(scenario, ["sum(sum_over_time(level[5m])) + (sum(other) or vector(0))"])
        return sum(values.values())

    store(scenario, gauge("level", *points("a", [1]), unit=""))
    assert await total() == 1
    store(scenario, gauge("level", points("a", [10, 0])[0], unit=""))
    assert await total() == 11
    store(scenario, gauge("level", *points("b", [100]), unit=""))
    assert await total() == 111
    store(scenario, gauge("other", *points("a", [1000]), unit=""))
    assert await total() == 1111


async def test_series_that_appears_during_a_round_is_seen_in_this_round_and_the_next(scenario):
    store(scenario, gauge("level", *points("a", [1]), unit=""))
    await evaluate(scenario, ["sum(level)"])
    reader = await open_reader(scenario)

    store(scenario, gauge("level", *points("b", [10]), unit=""))

    assert await evaluate(scenario, ["sum(level)"], reader=reader) == [{(): 11}]
    assert await evaluate(scenario, ["sum(level)"]) == [{(): 11}]


async def test_tenants_that_share_a_cache_see_only_their_samples(scenario):
    other = Scenario(scenario.queries.store, f"{scenario.queries.tenant}-other")
    other.queries = replace(other.queries, cache=scenario.queries.cache)
    for owner, value in ((scenario, 1), (other, 2)):
        store(owner, gauge("level", *points("a", [value]), unit=""))

    assert [await evaluate(owner, ["sum(level)"]) for owner in (scenario, other)] == [[{(): 1}], [{(): 2}]]


@embedded_only
async def test_samples_of_many_series_stay_in_the_engine(scenario, statements, monkeypatch):
    monkeypatch.setattr(recent_samples, "_MAX_SERIES_MINUTES", 9)
    store_examples(scenario)
    await evaluate(scenario, ["count(level)"])
    statements.clear()

    assert await evaluate(scenario, ["count(level)"]) == [{(): 1}]
    assert statements


@embedded_only
async def test_spans_are_not_read_for_a_window_after_the_last_one(scenario, statements, tmp_path):
    def insert(age):
        request = spans.request({"web": [spans.span("GET /", start=(NOW - age) * 10**6)]})
        path = tmp_path / f"{scenario.queries.tenant}-{age}"
        path.write_bytes(spans.segment([request.SerializeToString()], tenant=scenario.queries.tenant))
        scenario.queries.store.insert_segment(path, path.name)

    calls = ["sum(increase(traces_spanmetrics_calls_total[1m]))"]
    insert(10 * MINUTE)
    assert await evaluate(scenario, calls, NOW - 5 * MINUTE) == [{(): 0}]
    statements.clear()
    assert (await evaluate(scenario, calls), statements) == ([{}], [])

    insert(MINUTE // 2)
    assert await evaluate(scenario, calls) == [{(): 1}]


async def test_second_writer_of_a_series_is_seen_at_once(scenario):
    def export(start, lag, first):
        times = [(NOW - age * MINUTE - lag) * 10**6 for age in reversed(range(10))]
        values = [number(first + 10 * n, at=at, started=(NOW - start * MINUTE) * 10**6) for n, at in enumerate(times)]
        store(scenario, counter("orders", *values))

    async def results():
        expressions = ["sum(increase(orders_total[5m]))", "sum(orders_total)", "sum(level)", "sum(attempts_total)"]
        return [values[()] for values in await evaluate(scenario, expressions)]

    store(scenario, gauge("level", *points("a", [3, 4]), unit=""), counter("attempts", *points("a", [5, 7])))
    export(600, 1000, 100_000)
    assert await results() == pytest.approx([50, 100_090, 4, 7])

    export(30, 21_000, 5_000)
    assert await results() == pytest.approx([100, 105_180, 4, 7])
