"""Validation of metric points: exactly the valid ones are stored, and all others are reported as rejected."""

import json
import re
import time
from itertools import pairwise, product
from math import inf, isnan, nan

import pytest
from google.protobuf.json_format import MessageToDict
from hypothesis import given
from hypothesis import strategies as st
from opentelemetry.proto.collector.metrics.v1.metrics_service_pb2 import (
    ExportMetricsServiceRequest,
    ExportMetricsServiceResponse,
)
from opentelemetry.proto.metrics.v1.metrics_pb2 import (
    Exemplar,
    ExponentialHistogramDataPoint,
    HistogramDataPoint,
    Metric,
    NumberDataPoint,
)
from spanhouse_collector.errors import MalformedRequest, PayloadTooLarge
from spanhouse_collector.signals import METRICS, Arrival, Repairs, ValidationResult
from spanhouse_collector.signals.points import (
    INVALID_BOUNDS,
    INVALID_COUNT,
    INVALID_TIME,
    NO_NAME,
    NO_VALUE,
)
from spanhouse_collector.signals.signal import MAX_DELAY, TRUSTED_FUTURE
from spanhouse_collector.transports.otlp_json import request_from_json
from spanhouse_collector.validation.request import validate_request
from spanhouse_storage import Store, StoreUnavailable

from tests.collector.fault_injection import fail_calls
from tests.support.clock import NOW
from tests.support.metrics import NOT_RECORDED, gauge, histogram, metrics_request, number
from tests.support.spans import key_values

HOUR, DAY = 3_600 * 10**9, 86_400 * 10**9
# At some distance to the limits, because the collector's clock goes on during the test.
VALUES = ({"as_double": nan}, {"as_double": -inf}, {"as_int": 0}, {"as_int": -(2**63)}, {})
BUCKETS = ([], [0], [1, 5], [2**63, 2**63], [2**64 - 1, 1, 1])
BOUNDS = ([], [1.0], [nan], [1.0, 2.0], [-inf, inf], [2.0, 1.0], [1.0, 1.0], [1.0, nan])


def times_around(now):
    return (0, now - 31 * DAY, now - 29 * DAY, now, now + HOUR // 2, now + 2 * DAY, 2**64 - 1)


times, flags = st.sampled_from(times_around(NOW)), st.sampled_from([0, 0, NOT_RECORDED])
buckets, bounds = st.sampled_from(BUCKETS), st.sampled_from(BOUNDS)


@st.composite
def numbers(draw):
    return NumberDataPoint(time_unix_nano=draw(times), flags=draw(flags), **draw(st.sampled_from(VALUES)))


@st.composite
def histograms(draw):
    counts = draw(buckets)
    point = HistogramDataPoint(time_unix_nano=draw(times), flags=draw(flags), explicit_bounds=draw(bounds))
    point.bucket_counts.extend(counts)
    point.count = draw(st.sampled_from([sum(counts) % 2**64, 7]))
    return point


@st.composite
def exponential_histograms(draw):
    zeros, negatives, positives = draw(st.sampled_from([0, 3])), draw(buckets), draw(buckets)
    point = ExponentialHistogramDataPoint(time_unix_nano=draw(times), flags=draw(flags), zero_count=zeros)
    point.count = draw(st.sampled_from([(zeros + sum(negatives) + sum(positives)) % 2**64, 7]))
    point.negative.bucket_counts.extend(negatives)
    point.positive.bucket_counts.extend(positives)
    return point


@st.composite
def requests(draw):
    request = ExportMetricsServiceRequest()
    for _ in range(draw(st.integers(0, 3))):
        metric = request.resource_metrics.add().scope_metrics.add().metrics.add()
        metric.name = draw(st.sampled_from(["a", "a", ""]))
        match draw(st.sampled_from(["gauge", "sum", "histogram", "exponential_histogram", "none"])):
            case "gauge":
                metric.gauge.data_points.extend(draw(st.lists(numbers(), max_size=4)))
            case "sum":
                metric.sum.data_points.extend(draw(st.lists(numbers(), max_size=4)))
            case "histogram":
                metric.histogram.data_points.extend(draw(st.lists(histograms(), max_size=4)))
            case "exponential_histogram":
                metric.exponential_histogram.data_points.extend(draw(st.lists(exponential_histograms(), max_size=4)))
    return request


def request_with(*metrics):
    return metrics_request({"web": metrics})


def points_of(request):
    for resource_metrics in request.resource_metrics:
        for scope_metrics in resource_metrics.scope_metrics:
            for metric in scope_metrics.metrics:
                kind = metric.WhichOneof("data")
                for point in getattr(metric, kind).data_points if kind else ():
                    yield metric, point


def is_valid(metric, point, now):
    """Apply the rules of docs/reference/ingest.md."""
    assert isinstance(point, NumberDataPoint | HistogramDataPoint | ExponentialHistogramDataPoint)
    if not metric.name or not now - MAX_DELAY <= point.time_unix_nano <= now + TRUSTED_FUTURE:
        return False
    if point.flags & NOT_RECORDED:
        return True
    match point:
        case NumberDataPoint():
            return point.HasField("as_double") or point.HasField("as_int")
        case HistogramDataPoint():
            counts, bounds = list(point.bucket_counts), list(point.explicit_bounds)
            if len(counts) == len(bounds):
                counts.append(max(0, point.count - sum(counts)))
            are_ascending = not any(map(isnan, bounds)) and all(low <= high for low, high in pairwise(bounds))
            return are_ascending and len(counts) == len(bounds) + 1 and is_close(sum(counts), point.count)
        case ExponentialHistogramDataPoint():
            counts = [*point.positive.bucket_counts, *point.negative.bucket_counts]
            return is_close(point.zero_count + sum(counts), point.count)


def is_close(total, count):
    return total < 2**64 and abs(total - count) <= max(10, count / 10)


@pytest.mark.slow
@given(requests())
def test_rejected_points_are_counted_exactly(request):
    validity = [is_valid(metric, point, NOW) for metric, point in points_of(request)]
    result = validate_request(METRICS, request.SerializeToString(), 100, Arrival(NOW)).total
    assert (result.items, result.rejected) == (len(validity), validity.count(False))
    assert bool(result.message) == (False in validity or result.repairs > 0)


@pytest.mark.parametrize(
    ("sent", "stored"),
    [
        ((101, [10, 100], [90, 10, 0]), (100, [10, 100], [90, 10, 0])),
        ((0, [10], [1, 0]), (1, [10], [1, 0])),
        ((7, [10, 100], [4, 2]), (7, [10, 100], [4, 2, 1])),
        ((6, [10, inf], [4, 2]), (6, [10], [4, 2])),
        ((7, [10, inf], [4, 2, 0]), (6, [10, inf], [4, 2, 0])),
        ((7, [10, 10], [4, 2, 1]), (7, [10], [6, 1])),
    ],
)
def test_small_inconsistency_of_histogram_is_repaired(sent, stored):
    count, bounds, counts = sent
    point = HistogramDataPoint(time_unix_nano=NOW, count=count, explicit_bounds=bounds, bucket_counts=counts)
    request = validate_request(METRICS, request_with(histogram("h", point)).SerializeToString(), 10, Arrival(NOW))
    ((body, _),) = request.parts
    ((_, point),) = points_of(ExportMetricsServiceRequest.FromString(body))
    assert (point.count, list(point.explicit_bounds), list(point.bucket_counts)) == stored
    assert (request.total.rejected, request.total.repairs) == (0, 1)
    assert request.total.message.endswith("of the histogram 'h'")
    assert METRICS.validate(body, Arrival(NOW)) == ValidationResult(1)


def test_points_beyond_retention_are_rejected():
    body = request_with(gauge("level", number(1, at=NOW), number(2, at=NOW - 3 * DAY))).SerializeToString()
    assert validate_request(METRICS, body, 10, Arrival(NOW, NOW - 4 * DAY)).total.rejected == 0
    result = validate_request(METRICS, body, 10, Arrival(NOW, NOW - 2 * DAY)).total
    assert (result.rejected, "retention_minutes" in result.message) == (1, True)


async def export(running, body, **headers):
    response = await running.post(body, path="/v1/metrics", **headers)
    assert response.status_code == 200, response.content
    return ExportMetricsServiceResponse.FromString(response.content)


def request_with_all_kinds_of_points(now):
    """Return a request with valid and invalid points of all kinds, each with another attribute `i`."""
    request = ExportMetricsServiceRequest()
    metrics = request.resource_metrics.add().scope_metrics.add().metrics
    indexes = iter(range(10**6))
    for name, point_time, flags in product(("a", ""), times_around(now), (0, NOT_RECORDED)):

        def common_fields(point_time=point_time, flags=flags):
            return {"time_unix_nano": point_time, "flags": flags, "attributes": key_values({"i": next(indexes)})}

        metrics.add(name=name).gauge.data_points.extend(NumberDataPoint(**common_fields(), **value) for value in VALUES)
        metrics.add(name=name).histogram.data_points.extend(
            HistogramDataPoint(
                **common_fields(), count=sum(counts) % 2**64 + difference, bucket_counts=counts, explicit_bounds=bounds
            )
            for counts, bounds, difference in product(BUCKETS, BOUNDS, (0, 1, 11))
        )
        for negatives, positives, difference in product(BUCKETS, BUCKETS, (0, 1, 11)):
            point = metrics.add(name=name).exponential_histogram.data_points.add(**common_fields(), zero_count=3)
            point.count = (3 + sum(negatives) + sum(positives)) % 2**64 + difference
            point.negative.bucket_counts.extend(negatives)
            point.positive.bucket_counts.extend(positives)
    return request


POINT_INDEXES = """
SELECT arraySort(groupUniqArray(toUInt32(s.attributes['i']))) AS indexes
FROM (SELECT series FROM metric_numbers WHERE tenant = {tenant:String}
    UNION ALL SELECT series FROM metric_histograms WHERE tenant = {tenant:String}
    UNION ALL SELECT series FROM metric_exponential_histograms WHERE tenant = {tenant:String}) AS points
INNER JOIN metric_series AS s USING series
"""
SERIES_INDEXES = """
SELECT arraySort(groupUniqArray(toUInt32(attributes['i']))) AS indexes FROM metric_series WHERE tenant = {tenant:String}
"""


@pytest.mark.slow
@pytest.mark.anyio
async def test_exactly_the_valid_points_are_stored(start):
    now = time.time_ns()
    request = request_with_all_kinds_of_points(now)
    validity = {
        point.attributes[0].value.int_value: is_valid(metric, point, now) for metric, point in points_of(request)
    }
    async with start(metrics_segment_age=0.1) as running:
        partial_success = (await export(running, request.SerializeToString(), x_scope_orgid="rule")).partial_success
        await running.wait_for_empty_log()
        (points,) = running.store.rows(POINT_INDEXES, {"tenant": "rule"})
        (series,) = running.store.rows(SERIES_INDEXES, {"tenant": "rule"})

    assert points["indexes"] == series["indexes"] == sorted(index for index, is_valid in validity.items() if is_valid)
    assert partial_success.rejected_data_points == list(validity.values()).count(False)
    for reason in (NO_NAME, INVALID_TIME, NO_VALUE, INVALID_BOUNDS, INVALID_COUNT):
        assert reason in partial_success.error_message


@pytest.mark.slow
@pytest.mark.anyio
async def test_points_are_counted_separately_from_spans(start):
    body = request_with(gauge("level", number(1, {"of": "a"}), number(2, {"of": "b"}), number(3, at=1)))
    body = body.SerializeToString()
    async with start(metrics_segment_age=0.1) as running:
        await running.post(body)
        for _ in range(2):
            assert (await export(running, body)).partial_success.rejected_data_points == 1
        await running.wait_for_empty_log()
        status = running.status
        assert (await running.http.get("/metrics")).status_code == 404

    assert status["points"] == {"accepted": {"default": 2}, "rejected": {"default": 1}, "stored": 2}
    assert status["spans"]["accepted"] == {}


@pytest.mark.slow
@pytest.mark.anyio
async def test_points_are_equal_over_grpc_and_in_json(start):
    exemplar = Exemplar(time_unix_nano=NOW, as_double=0.5, trace_id=b"t" * 16, span_id=b"s" * 8)
    request = request_with(gauge("over", number(1.5, {"by": "grpc"}, at=NOW, exemplars=[exemplar])))
    async with start(metrics_segment_age=0.1) as running:
        call = running.channel.unary_unary(f"/{METRICS.grpc_service}/Export")
        assert (
            ExportMetricsServiceResponse.FromString(await call(request.SerializeToString()))
            == ExportMetricsServiceResponse()
        )
        body = json.dumps(to_otlp_json(request, by="json")).encode()
        response = await running.post(body, path="/v1/metrics", content_type="application/json")
        assert (response.status_code, response.json()) == (200, {})
        await running.wait_for_empty_log()
        rows = running.store.rows(
            "SELECT value, exemplars.trace_id AS traces FROM metric_numbers WHERE metric = 'over'"
        )
    assert rows == [{"value": 1.5, "traces": ["t" * 16]}] * 2


def to_otlp_json(request, *, by):
    """Convert a request as browsers do, with another value of the attribute `by`."""
    document = MessageToDict(request)
    (point,) = document["resourceMetrics"][0]["scopeMetrics"][0]["metrics"][0]["gauge"]["dataPoints"]
    point["attributes"] = [{"key": "by", "value": {"stringValue": by}}]
    point["exemplars"][0] |= {"traceId": (b"t" * 16).hex(), "spanId": (b"s" * 8).hex().upper()}
    return document


@pytest.mark.slow
@pytest.mark.anyio
async def test_points_are_stored_after_a_restart_and_a_duplicate_once(start, monkeypatch):
    body = request_with(gauge("later", number(1))).SerializeToString()
    with monkeypatch.context() as patch:
        fail_calls(patch, Store, "insert_segment", error=StoreUnavailable("down"))
        async with start() as running:
            await export(running, body)
    async with start() as running:
        await export(running, body)
        await running.wait_for_empty_log()
        assert running.store.rows("SELECT count() AS n FROM metric_numbers WHERE metric = 'later'") == [{"n": 1}]


def test_max_items_applies_to_points():
    body = request_with(gauge("g", *[number(1)] * 100), gauge("h", *[number(1)] * 100)).SerializeToString()
    assert validate_request(METRICS, body, 200, Arrival(time.time_ns())).total == ValidationResult(200)
    with pytest.raises(PayloadTooLarge, match="more than 199 points"):
        validate_request(METRICS, body, 199, Arrival(time.time_ns()))


@pytest.mark.slow
def test_point_with_millions_of_buckets_is_refused():
    request = request_with(Metric(name="sizes"))
    point = request.resource_metrics[0].scope_metrics[0].metrics[0].exponential_histogram.data_points.add()
    point.positive.bucket_counts.extend([0] * (17 << 20))
    with pytest.raises(PayloadTooLarge, match="a single item"):
        validate_request(METRICS, request.SerializeToString(), 10, Arrival(NOW))


@pytest.mark.parametrize(
    ("body", "message"),
    [(b"[]", 'expected {"resourceMetrics": [...]}'), (b'{"resourceMetrics": 1}', "resourceMetrics 1")],
)
def test_error_for_invalid_json_names_the_reason(body, message):
    with pytest.raises(MalformedRequest, match=re.escape(message)):
        request_from_json(METRICS, body, Repairs())


def test_invalid_values_in_json_do_not_affect_other_points():
    points = [
        {"timeUnixNano": str(NOW), "asDouble": None},
        {"timeUnixNano": str(NOW), "asInt": 2**64},
        {"timeUnixNano": "never", "asDouble": 1},
        {"time_unix_nano": NOW, "as_int": "5"},
    ]
    metrics = [
        {"name": "level", "gauge": {"dataPoints": points}},
        {"name": "sizes", "histogram": {"dataPoints": [{"timeUnixNano": NOW, "count": 1, "bucketCounts": ["-1"]}]}},
    ]
    document = {"resourceMetrics": [{"scopeMetrics": [{"metrics": metrics}]}]}
    repairs = Repairs()
    body = request_from_json(METRICS, json.dumps(document).encode(), repairs)
    ((valid_body, result),), _ = validate_request(METRICS, body, 10, Arrival(NOW))
    assert (result.items, result.rejected, repairs.count) == (5, 2, 3)
    metric = ExportMetricsServiceRequest.FromString(valid_body).resource_metrics[0].scope_metrics[0].metrics[0]
    assert [str(point.as_double) for point in metric.gauge.data_points] == ["nan", "1.8446744073709552e+19", "0.0"]
    assert metric.gauge.data_points[2].as_int == 5


@pytest.mark.parametrize("counts", [[1, "2", 3], ["1", 2.0, "3"]])
def test_counts_in_json_may_be_numbers_or_strings(counts):
    point = {"timeUnixNano": NOW, "count": 6, "bucketCounts": counts, "explicitBounds": [1, "2.5"]}
    metrics = [{"name": "sizes", "histogram": {"dataPoints": [point]}}]
    document = {"resourceMetrics": [{"scopeMetrics": [{"metrics": metrics}]}]}
    request = ExportMetricsServiceRequest.FromString(
        request_from_json(METRICS, json.dumps(document).encode(), Repairs())
    )
    (histogram,) = request.resource_metrics[0].scope_metrics[0].metrics[0].histogram.data_points
    assert (list(histogram.bucket_counts), list(histogram.explicit_bounds)) == ([1, 2, 3], [1, 2.5])
