"""Warnings and infos of PromQL queries, as Prometheus reports them."""

import pytest
from opentelemetry.proto.metrics.v1.metrics_pb2 import ExponentialHistogram, ExponentialHistogramDataPoint, Metric

from tests.query.metrics.ingest import feed
from tests.query.metrics.promql_queries import API, at
from tests.support.metrics import CUMULATIVE, counter, gauge, number
from tests.support.spans import SECOND

WARNINGS = {
    "histogram_quantile(1.5, depth)": [
        "quantile value should be between 0 and 1, got 1.5",
        'bucket label "le" is missing or has a malformed value of "" for metric name "depth"',
    ],
    "quantile(-1, depth)": ["quantile value should be between 0 and 1, got -1"],
    "quantile_over_time(NaN, depth[5m])": ["quantile value should be between 0 and 1, got NaN"],
    "delta(latency[5m])": ['this native histogram metric is not a gauge: "latency"'],
    'sum({__name__=~"latency|depth"})': ["encountered a mix of histograms and floats for aggregation"],
}
INFOS = {
    "rate(depth[5m])": ['metric might not be a counter, name does not end in _total/_sum/_count/_bucket: "depth"'],
    "sum(increase(depth[5m:1m]))": [
        'metric might not be a counter, name does not end in _total/_sum/_count/_bucket: "depth"'
    ],
    "max(latency)": ["ignored histogram in max aggregation"],
    "topk(1, latency)": ["ignored histogram in topk aggregation"],
    "latency + 1": ['incompatible sample types encountered for binary operator "+": histogram + float'],
    "latency > on () latency": ['incompatible sample types encountered for binary operator ">": histogram > histogram'],
    "histogram_quantile(0.5, sum by (le) ("
    'label_replace(depth, "le", "1", "", "") or label_replace(0 * depth, "le", "+Inf", "", "")))': [
        "input to histogram_quantile needed to be fixed for monotonicity"
        " (see https://prometheus.io/docs/prometheus/latest/querying/functions/#histogram_quantile)"
    ],
}
WITHOUT_ANNOTATIONS = [
    "rate(hits_total[5m])",
    'rate({"hits"}[5m])',
    "rate(latency[5m])",
    "rate(missing[5m])",
    "histogram_quantile(0.5, latency)",
    "latency * 2 / 3",
    "sum(latency) + sum(latency)",
    "quantile(0.5, depth)",
    "sort(depth)",
]


@pytest.fixture(scope="module")
def tenant_with_metrics(service, shared_tenant):
    minutes = range(0, 300, 60)
    counts = [
        ExponentialHistogramDataPoint(time_unix_nano=at(second), count=second + 1, zero_count=second + 1)
        for second in minutes
    ]
    histogram = ExponentialHistogram(data_points=counts, aggregation_temporality=CUMULATIVE)
    metrics = [
        gauge("depth", *(number(second, at=at(second)) for second in minutes), unit=""),
        counter("hits", *(number(second, at=at(second)) for second in minutes)),
        Metric(name="latency", exponential_histogram=histogram),
    ]
    feed(service, shared_tenant, {"web": metrics})
    return shared_tenant


def annotations(service, tenant, query):
    answer = service.get(f"{API}/query", {"query": query, "time": at(270) / SECOND}, tenant=tenant)
    warnings, infos = answer.get("warnings", []), answer.get("infos", [])
    assert all(text.startswith("PromQL warning: ") for text in warnings)
    assert all(text.startswith("PromQL info: ") for text in infos)
    return [text.partition(": ")[2] for text in warnings], [text.partition(": ")[2] for text in infos]


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("query", WARNINGS)
def test_questionable_query_has_warning(service, tenant_with_metrics, query):
    assert annotations(service, tenant_with_metrics, query) == (WARNINGS[query], [])


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("query", INFOS)
def test_ambiguous_query_has_info(service, tenant_with_metrics, query):
    assert annotations(service, tenant_with_metrics, query) == ([], INFOS[query])


@pytest.mark.slow
@pytest.mark.parametrize("query", WITHOUT_ANNOTATIONS)
def test_valid_query_has_no_annotations(service, tenant_with_metrics, query):
    assert annotations(service, tenant_with_metrics, query) == ([], [])


@pytest.mark.slow
def test_sort_in_range_query_has_warning(service, tenant_with_metrics):
    range_ = {"query": "sort(depth)", "start": at(0) / SECOND, "end": at(240) / SECOND, "step": 60}
    answer = service.get(f"{API}/query_range", range_, tenant=tenant_with_metrics)
    assert answer["warnings"] == [
        "PromQL warning: sort is ineffective for range queries since results are always ordered by labels"
    ]


@pytest.mark.slow
def test_annotations_are_limited_to_ten_of_each_kind(service, tenant):
    points = [number(second, at=at(second)) for second in (0, 60)]
    feed(service, tenant, {"web": [gauge(f"g{place}", *points, unit="") for place in range(12)]})

    query = {"query": 'sum(rate({__name__=~"g.*"}[5m]))', "time": at(90) / SECOND}
    infos = service.get(f"{API}/query", query, tenant=tenant)["infos"]

    assert len(infos) == 11
    assert infos[-1] == "2 more info annotations omitted"
