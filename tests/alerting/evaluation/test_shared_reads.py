import random

import numpy as np
import pytest
from opentelemetry.proto.metrics.v1.metrics_pb2 import HistogramDataPoint
from spanhouse_alerting.evaluation.catalogue import Catalogue
from spanhouse_alerting.evaluation.jobs import Job
from spanhouse_alerting.evaluation.promql import evaluate_expression
from spanhouse_alerting.evaluation.rule_set import RuleSet
from spanhouse_alerting.evaluation.shared_reads import SharedReader
from spanhouse_query.metrics.clickhouse import StoredMetrics
from spanhouse_query.metrics.series import Steps, identity
from spanhouse_storage import QueryTimeout, StoreUnavailable

from tests.alerting.evaluation.scenario import MINUTE, at, group, series
from tests.support.metrics import counter, gauge, histogram, metrics_request, number

pytestmark = pytest.mark.anyio

SHARED = [
    "rate(http_requests_total[3m])",
    'sum by (job) (rate(http_requests_total{http_route=~"/(a|b)"}[3m]))',
    'max without (http_route) (rate(http_requests_total{job!="api", missing=""}[3m]))',
    'count(rate(http_requests_total{http_route!~"/a.*"}[3m]))',
    'rate(http_requests_total{job="nobody"}[3m])',
    'sum by (le) (rate(latency_seconds_bucket{le=~"1|.Inf", job="api"}[3m]))',
    "rate(latency_seconds_sum[3m]) / rate(latency_seconds_count[3m])",
    'avg(queue_ratio{job="web"})',
    "queue_ratio",
]
ALONE = ['rate(http_requests_total{"http.route"="/a"}[3m])', '{"queue"}', '{__name__=~"queue.*"}']


def request():
    generator = random.Random(1)
    times = [at(minute) * 1_000_000 for minute in range(8)]

    def metrics():
        requests = [
            number(10 * step + generator.randrange(9), {"http.route": route}, at=time)
            for route in ("/a", "/b", "/c")
            for step, time in enumerate(times)
        ]
        latencies = [
            HistogramDataPoint(
                time_unix_nano=time, count=6 * n, sum=n * n, explicit_bounds=[1, 2], bucket_counts=[n, 2 * n, 3 * n]
            )
            for n, time in enumerate(times)
        ]
        queue = [number(generator.random(), at=time) for time in times]
        return [counter("http.requests", *requests), histogram("latency", *latencies), gauge("queue", *queue)]

    return metrics_request({"api": metrics(), "web": metrics()}).SerializeToString()


def by_labels(matrix):
    return dict(zip(map(identity, matrix.labels), matrix.nan_filled, strict=True))


@pytest.fixture
def evaluations(monkeypatch):
    """Collect the metrics of each read. One that includes `slow` times out, and one with `down` finds no store."""
    reads, evaluate = [], StoredMetrics.evaluate

    async def collect(source, selection, *arguments):
        reads.append(names := {series.metric.name for series in selection.series})
        if "slow" in names:
            raise QueryTimeout("too slow")
        if "down" in names:
            raise StoreUnavailable("no connection")
        return await evaluate(source, selection, *arguments)

    monkeypatch.setattr(StoredMetrics, "evaluate", collect)
    return reads


@pytest.mark.slow
async def test_shared_reads_equal_single_queries(scenario, evaluations):
    queries, steps, now = scenario.queries, Steps(at(3), at(7), MINUTE), at(8)
    queries.store.insert_metrics(queries.tenant, request())
    rules = RuleSet({"shop": group(*({"record": "result", "expr": expr} for expr in SHARED + ALONE))})
    jobs = [Job(rule, steps, 0) for rule in rules.groups["shop"].rules]
    with queries.context(now) as context:
        reader = SharedReader(queries, await Catalogue.read(context), now, set())

    results = await reader.read_all({read: None for job in jobs for read in job.plan()})

    assert len(evaluations) == 2 + len(ALONE)
    for job in jobs:
        expr = job.rule.definition.expr
        shared = by_labels(job.evaluate(results.__getitem__, None, None)[0].matrix)
        single = by_labels(await evaluate_expression(queries, expr, steps, now))
        assert shared.keys() == single.keys(), expr
        assert bool(single) == ("nobody" not in expr)
        for labels, values in single.items():
            np.testing.assert_allclose(shared[labels], values, rtol=1e-12, err_msg=expr)


async def test_slow_rule_is_isolated_and_paused(scenario, evaluations):
    names = ["a", "b", "c", "slow"]
    await scenario.store(*(series(name, "9 " * 9) for name in names))
    scenario.groups = {"shop": group(*({"alert": name, "expr": f"{name} > 5"} for name in names))}

    await scenario.evaluate(0)
    assert [alert.name for alert in scenario.versions] == ["a", "b", "c"]
    assert scenario.rules()["slow"].error == "too slow"
    evaluations.clear()
    await scenario.evaluate(1, 2, 3)

    assert sorted(map(sorted, evaluations)) == [["a", "b", "c"]] * 3 + [["slow"]] * 2
    assert scenario.episodes("RuleGroupFailing") == [(3, 3, None)]


async def test_unavailable_store_is_not_a_failure_of_rules(scenario, evaluations):
    await scenario.store(series("down", "1"))
    scenario.groups = {"shop": group({"alert": "Down", "expr": "down > 0"})}

    with pytest.raises(StoreUnavailable):
        await scenario.evaluate(0)

    assert not scenario.evaluator.statuses
