"""The order in which the attributes of a resource arrive does not split a series."""

import pytest
from opentelemetry.proto.metrics.v1.metrics_pb2 import HistogramDataPoint

from tests.query.metrics.ingest import MINUTE, START, feed_requests, numbers
from tests.query.metrics.rollup import BEGIN, DAY, roll_up
from tests.support.metrics import counter, gauge, histogram, metrics_request, number
from tests.support.spans import SECOND

PATH = "/api/v1/metrics/query"
RESOURCES = [{"host": "a", "zone": "1"}, {"zone": "1", "host": "a"}]


def in_alternating_order(metrics_by_request):
    return [
        metrics_request({"web": metrics}, resource=RESOURCES[index % 2])
        for index, metrics in enumerate(metrics_by_request)
    ]


def metrics_at(minute):
    """Return metrics that grow by one each minute. Only the last measurement of the histogram is above 1."""
    at = START + minute * MINUTE + SECOND
    counts = [100 + min(minute, 4), int(minute == 5), 0]
    point = HistogramDataPoint(time_unix_nano=at, count=sum(counts), bucket_counts=counts, explicit_bounds=[1, 2])
    return [gauge("level", number(minute, at=at)), counter("hits", number(minute, at=at)), histogram("took", point)]


def test_points_with_reordered_resource_form_one_series(service, tenant):
    other_type = metrics_request({"web": [gauge("level", number(20, at=START + SECOND))]}, resource=RESOURCES[0])
    other_type.resource_metrics[0].resource.attributes[-1].value.int_value = 1
    feed_requests(service, tenant, [*in_alternating_order(map(metrics_at, range(6))), other_type])

    def query(metric, aggregation, **parameters):
        parameters |= {"metric": metric, "aggregation": aggregation, "from": START, "to": START + 6 * MINUTE}
        return numbers(service.get(PATH, parameters, tenant=tenant))[()]

    assert query("level", "sum", over_time="max") == 5 + 20
    assert query("hits", "increase") == 5
    assert query("took", "count") == 5
    assert query("took", "p85") == pytest.approx(1.25)


@pytest.mark.slow
def test_rollups_with_reordered_resource_count_increases_once(service, tenant):
    hits = ([counter("hits", number(minute, at=(BEGIN + minute * 60) * SECOND))] for minute in range(1, 101))
    feed_requests(service, tenant, in_alternating_order(hits))
    roll_up(service, tenant)

    parameters = {"metric": "hits", "aggregation": "increase", "from": BEGIN * SECOND, "to": (BEGIN + DAY) * SECOND}
    answer = service.get(PATH, parameters, tenant=tenant)

    assert answer["meta"]["tiers"]
    assert numbers(answer) == {(): 99}
