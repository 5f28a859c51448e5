"""A resource whose attributes come in a varying order is one resource, in points and in rollups."""

from random import Random

import pytest
from opentelemetry.proto.metrics.v1.metrics_pb2 import HistogramDataPoint

from tests.query.metrics.identity.resources import request_of
from tests.query.metrics.ingest import feed_requests, numbers
from tests.query.metrics.rollup import BEGIN, HOUR, roll_up
from tests.support.metrics import counter, gauge, histogram, number
from tests.support.spans import SECOND

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("real_clock")]


def metrics_at(second):
    at, started = (BEGIN + second) * SECOND, (BEGIN - HOUR) * SECOND
    count = HOUR + second
    buckets = HistogramDataPoint(
        time_unix_nano=at, start_time_unix_nano=started, count=count, bucket_counts=[count, 0], explicit_bounds=[1]
    )
    work = counter("work", number(count, at=at, started=started))
    return [work, gauge("level", number(5, at=at), unit=""), histogram("wait", buckets)]


@pytest.mark.parametrize("has_several_ids", [False, True])
@pytest.mark.parametrize("uses_rollups", [False, True])
def test_order_of_attributes_changes_no_result(service, tenant, uses_rollups, has_several_ids):
    random, resources = Random(1), []
    for pod in "ab":
        attributes = {"service.name": "web", "k8s.pod.name": pod, "k8s.node.name": "north"}
        seconds = range(0, 16 * HOUR + 1, 60)
        resources += [(dict(random.sample(list(attributes.items()), 3)), metrics_at(second)) for second in seconds]
    request = request_of(resources)
    if has_several_ids:  # earlier releases stored each order with an id of its own
        for sent in request.resource_metrics:
            sent.schema_url = " ".join(attribute.key for attribute in sent.resource.attributes)
    feed_requests(service, tenant, [request])
    sql = "SELECT uniqExact(series) AS series FROM metric_series WHERE tenant = {tenant:String}"
    assert service.store.rows(sql, {"tenant": tenant}) == [{"series": 36 if has_several_ids else 6}]
    if uses_rollups:
        roll_up(service, tenant)

    tiers = set()

    def native(metric, aggregation):
        parameters = {"metric": metric, "aggregation": aggregation, "from": BEGIN + HOUR, "to": BEGIN + 15 * HOUR}
        answer = service.get("/api/v1/metrics/query", parameters, tenant=tenant)
        tiers.update(answer["meta"].get("tiers") or ())
        return numbers(answer)[()]

    def promql(query):
        answer = service.get("/prometheus/api/v1/query", {"query": query, "time": BEGIN + 15 * HOUR}, tenant=tenant)
        return float(answer["data"]["result"][0]["value"][1])

    assert native("work", "rate") == pytest.approx(2, rel=0.01)
    assert native("wait", "rate") == pytest.approx(2, rel=0.01)
    assert 0 < native("wait", "p50") <= 1
    # The first rollup of a window may lack the points that another id has before it.
    error = 0.01 if uses_rollups and has_several_ids else 1e-6
    assert promql("sum(rate(work_total[14h]))") == pytest.approx(2, rel=error)
    assert promql("sum(rate(wait_seconds_count[14h]))") == pytest.approx(2)
    assert promql("sum(avg_over_time(level[14h]))") == 10
    assert native("level", "sum") == 10
    assert ("hour" in tiers) == uses_rollups
