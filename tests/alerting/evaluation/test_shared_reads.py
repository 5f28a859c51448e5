import random

import numpy as np
import pytest
from opentelemetry.proto.metrics.v1.metrics_pb2 import HistogramDataPoint
from spanhouse_alerting.evaluation import shared_reads
from spanhouse_alerting.evaluation.catalogue import Catalogue
from spanhouse_alerting.evaluation.jobs import Job
from spanhouse_alerting.evaluation.promql import evaluate_expression
from spanhouse_alerting.evaluation.rule_set import RuleSet
from spanhouse_alerting.evaluation.shared_reads import SharedReader
from spanhouse_query.metrics.clickhouse import StoredMetrics
from spanhouse_query.metrics.from_spans.source import SpanMetrics
from spanhouse_query.metrics.series import Steps, identity
from spanhouse_storage import QueryTimeout, StoreUnavailable

from tests.alerting.evaluation.scenario import MINUTE, at, group, series
from tests.support import spans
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
FROM_SPANS = [
    'sum by (service) (rate(traces_spanmetrics_calls_total{status_code="STATUS_CODE_ERROR"}[3m]))',
    'rate(traces_spanmetrics_calls_total{service="api", span_name=~"a|b"}[3m])',
    'count(rate(traces_spanmetrics_calls_total{service!="api"}[3m]))',
    'sum(rate(traces_spanmetrics_calls_total{service="nobody"}[3m]))',
    # A rank exactly between two buckets would depend on rounding.
    'histogram_quantile(0.8761, sum by (service) (increase(traces_spanmetrics_latency{span_name="a"}[3m])))',
    'histogram_count(sum(increase(traces_spanmetrics_latency{service="web"}[3m])))',
]
OF_CONNECTOR = [
    'sum by (job) (rate(traces_span_metrics_calls_total{status_code="STATUS_CODE_ERROR"}[3m]))',
    'sum by (service_name) (rate(traces_span_metrics_calls_total{service_name="api"}[3m]))',
    'rate(traces_span_metrics_duration_milliseconds_count{service_name="api"}[3m])',
    'rate(traces_span_metrics_duration_milliseconds_count{job="web"}[3m])',
    'rate(traces_span_metrics_duration_milliseconds_count{status_code="STATUS_CODE_ERROR"}[3m])',
]
STEPS, NOW = Steps(at(3), at(7), MINUTE).offset(10_000), at(8)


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
    reads, evaluate, evaluate_from_samples = [], StoredMetrics.evaluate, shared_reads.evaluate_from_samples

    def record(names):
        reads.append(names)
        if "slow" in names:
            raise QueryTimeout("too slow")
        if "down" in names:
            raise StoreUnavailable("no connection")

    async def collect(source, selection, *arguments):
        record({series.metric.name for series in selection.series})
        return await evaluate(source, selection, *arguments)

    async def collect_samples(context, catalogue, batch):
        record({read.selector.metric_name for read in batch})
        return await evaluate_from_samples(context, catalogue, batch)

    monkeypatch.setattr(StoredMetrics, "evaluate", collect)
    monkeypatch.setattr(shared_reads, "evaluate_from_samples", collect_samples)
    return reads


async def read_together(queries, expressions):
    rules = RuleSet({"shop": group(*({"record": "result", "expr": expr} for expr in expressions))})
    jobs = [Job(rule, STEPS, 0) for rule in rules.groups["shop"].rules]
    with queries.context(NOW) as context:
        reader = SharedReader(queries, await Catalogue.read(context), NOW, set())
    results = await reader.read_all({read: None for job in jobs for read in job.plan()})
    return {job.rule.definition.expr: job.evaluate(results.__getitem__, None, None)[0].matrix for job in jobs}


async def compare_with_single_queries(queries, results):
    for expr, matrix in results.items():
        shared, single = by_labels(matrix), by_labels(await evaluate_expression(queries, expr, STEPS, NOW))
        assert shared.keys() == single.keys(), expr
        assert bool(single) == ("nobody" not in expr)
        for labels, values in single.items():
            np.testing.assert_allclose(shared[labels], values, rtol=1e-9, err_msg=expr)


@pytest.mark.slow
async def test_shared_reads_equal_single_queries(scenario, evaluations):
    scenario.queries.store.insert_metrics(scenario.queries.tenant, request())

    results = await read_together(scenario.queries, SHARED + ALONE)

    assert len(evaluations) == 2 + len(ALONE)
    await compare_with_single_queries(scenario.queries, results)


@pytest.mark.slow
async def test_shared_reads_have_the_resource_labels_that_rules_name(scenario):
    scenario.queries.store.insert_metrics(scenario.queries.tenant, request())
    expressions = [
        "queue_ratio",
        'queue_ratio{service_name="api"} >= queue_ratio',
        "max by (service_name) (queue_ratio) and on (service_name) latency_seconds_sum",
    ]

    await compare_with_single_queries(scenario.queries, await read_together(scenario.queries, expressions))


@pytest.mark.slow
@pytest.mark.parametrize(("expressions", "expected_reads"), [(FROM_SPANS, 2), (OF_CONNECTOR, 3)])
async def test_shared_reads_of_spans_equal_single_queries(scenario, tmp_path, monkeypatch, expressions, expected_reads):
    generator, traces = random.Random(2), {"api": [], "web": []}
    for _ in range(300):
        start, duration = at(generator.uniform(0, 8)) * 1_000_000, generator.randrange(10**6, 10**9)
        span = spans.span(generator.choice("abc"), start=start, duration=duration, error=generator.random() < 0.2)
        traces[generator.choice(list(traces))].append(span)
    segment = tmp_path / "segment"
    segment.write_bytes(spans.segment([spans.request(traces).SerializeToString()], tenant=scenario.queries.tenant))
    scenario.queries.store.insert_segment(segment, scenario.queries.tenant)
    reads, read = [], SpanMetrics._read
    monkeypatch.setattr(SpanMetrics, "_read", lambda *values, **options: reads.append(1) or read(*values, **options))

    results = await read_together(scenario.queries, expressions)

    assert len(reads) == expected_reads
    await compare_with_single_queries(scenario.queries, results)


@pytest.mark.slow
async def test_only_rules_that_name_a_repeated_span_count_it(scenario, tmp_path):
    created = []
    for minute in range(8):
        job = spans.span("order-consumed", start=at(minute) * 1_000_000)
        created += [job, spans.span("orders receive", kind=spans.CONSUMER, parent=job, start=job.start_time_unix_nano)]
    segment = tmp_path / "segment"
    export = spans.request({"accounting": created}).SerializeToString()
    segment.write_bytes(spans.segment([export], tenant=scenario.queries.tenant))
    scenario.queries.store.insert_segment(segment, scenario.queries.tenant)
    naming = ['span_name="order-consumed"', 'request=~"order-.*|x"', 'span_kind="SPAN_KIND_INTERNAL"']
    others = ["", 'span_name=~".*"', 'request=~"(?i)[a-z].+|x"', 'span_name!="x"']
    template = "count by (span_name) (rate(spanhouse_service_requests_total{%s}[3m]))"

    results = await read_together(scenario.queries, [template % matcher for matcher in naming + others])

    names = [[labels["span_name"] for labels in matrix.labels] for matrix in results.values()]
    assert names == [["order-consumed"]] * len(naming) + [["orders receive"]] * len(others)
    await compare_with_single_queries(scenario.queries, results)


@pytest.mark.slow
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


@pytest.mark.slow
async def test_other_groups_are_committed_before_one_that_timed_out(scenario, evaluations):
    await scenario.store(series("fast", "0 9 9"), series("slow", "9 9 9"))
    scenario.groups = {name: group({"alert": name, "expr": f"{name} > 5"}) for name in ("slow", "fast")}
    await scenario.evaluate(0)
    evaluations.clear()

    await scenario.evaluate(1)
    assert (evaluations, scenario.episodes("fast")) == ([{"fast"}], [(1, 1, None)])
    assert scenario.evaluator.next_due(scenario.groups, scenario.state, at(1)) == at(1)

    await scenario.evaluate(2)
    assert {status.evaluated_at for status in scenario.evaluator.statuses.values()} == {at(2)}


async def test_unavailable_store_is_not_a_failure_of_rules(scenario, evaluations):
    await scenario.store(series("down", "1"))
    scenario.groups = {"shop": group({"alert": "Down", "expr": "down > 0"})}

    with pytest.raises(StoreUnavailable):
        await scenario.evaluate(0)

    assert not scenario.evaluator.statuses


@pytest.mark.parametrize(
    "expr",
    [
        "sum by (job) (rate(a[5m] offset 1h)) / on (job) b > 1",
        "quantile_over_time(0.9, a[5m])",
        "max_over_time(a[10m:7m])",
        "a @ 100 + rate(b[1m] @ 200)",
    ],
)
def test_plan_does_not_depend_on_earlier_plans(expr):
    def prepare():
        return RuleSet({"shop": group({"alert": "A", "expr": expr})}).groups["shop"].rules[0]

    rule = prepare()
    for steps in (STEPS, Steps.at(at(1)), Steps.at(at(2)), Steps.at(at(9)), STEPS):
        assert Job(rule, steps, 10_000).plan() == Job(prepare(), steps, 10_000).plan() != []
