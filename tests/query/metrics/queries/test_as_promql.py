"""The PromQL for a metric query has the values of that query."""

import pytest
from opentelemetry.proto.metrics.v1.metrics_pb2 import HistogramDataPoint

from tests.query.metrics.ingest import MINUTE, START, feed, numbers
from tests.query.metrics.promql_queries import query_instant
from tests.query.service import fresh_tenant
from tests.support.metrics import counter, gauge, histogram, number

PATH = "/api/v1/metrics/promql"
TIMES = [START + minute * MINUTE for minute in range(11)]


@pytest.fixture(scope="module")
def measured(service):
    def series(attributes, factor):
        return [number(factor * minute, attributes, at=at) for minute, at in enumerate(TIMES)]

    points = [*series({"queue.name": "a.b"}, 1.0), *series({"queue.name": "axb"}, 3.0), *series({}, 7.0)]
    durations = [
        HistogramDataPoint(
            time_unix_nano=at, count=4 * n, sum=5.0 * n, explicit_bounds=[1, 2], bucket_counts=[n, 3 * n, 0]
        )
        for n, at in enumerate(TIMES)
    ]
    metrics = [gauge("level", *points, unit="By"), counter("sent", *points), histogram("wait.time", *durations)]
    feed(service, tenant := fresh_tenant(), {"web": metrics, "cart": metrics[:1]})
    return tenant


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(
    "parameters",
    [
        {"metric": "level"},
        {"metric": "level", "aggregation": "max", "group_by": "service", "q": 'queue.name in ("a.b")'},
        {"metric": "level", "aggregation": "sum", "q": 'service = "web" and queue.name != "a.b"'},
        {"metric": "level", "aggregation": "p50", "q": 'queue.name =~ "x"'},
        {"metric": "sent", "group_by": "point.queue.name", "q": "queue.name exists"},
        {"metric": "wait.time"},
        {"metric": "wait.time", "aggregation": "avg"},
        {"metric": "wait.time", "aggregation": "rate"},
    ],
)
def test_promql_has_the_values_of_the_query(service, measured, parameters):
    window = {"from": TIMES[5], "to": TIMES[10]}
    expected = numbers(service.get("/api/v1/metrics/query", parameters | window, tenant=measured))

    result = query_instant(service, measured, service.get(PATH, parameters, tenant=measured)["query"], 600)

    assert expected
    assert {tuple(one["metric"].values()): float(one["value"][1]) for one in result} == pytest.approx(expected)


@pytest.mark.parametrize(
    "parameters", [{"q": "a = 1 or b = 2"}, {"group_by": "resource.os.type"}, {"aggregation": "last"}]
)
def test_query_without_an_equivalent_is_rejected(service, measured, parameters):
    response = service.response(PATH, {"metric": "level", **parameters}, tenant=measured)

    assert (response.status_code, response.json()["parameter"]) == (400, *parameters)
