"""Native blocks and materialized views store the same rows for metrics."""

import math

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st
from opentelemetry.proto.collector.metrics.v1.metrics_service_pb2 import ExportMetricsServiceRequest
from opentelemetry.proto.common.v1.common_pb2 import AnyValue, KeyValue
from opentelemetry.proto.metrics.v1.metrics_pb2 import NumberDataPoint
from spanhouse_storage import METRICS, DataRefused, StoreUnavailable
from spanhouse_storage.embedded import EmbeddedEngine

from tests.native.metric_requests import complete_request
from tests.native.metric_tables import assert_both_ways_store_the_same, create_tenants
from tests.support import clock
from tests.support.effort import IS_RELEASE
from tests.support.metrics import counter, gauge, metrics_request, metrics_segment, number
from tests.support.spans import MILLISECOND, SECOND

pytestmark = pytest.mark.slow

HOUR = 3600 * SECOND
NOW = clock.NOW // HOUR * HOUR
ROWS = {
    "metric_numbers": 3,
    "metric_histograms": 2,
    "metric_exponential_histograms": 2,
    "metric_summaries": 1,
    "metric_series": 8,
    "metric_refused": 0,
    "metric_arrivals": 1,
    "resources": 1,
}
MARK_FULL = "INSERT INTO metric_limits (tenant, metric, is_full) VALUES ({tenant:String}, {metric:String}, true)"


def test_all_kinds_and_fields(embedded, tmp_path):
    assert assert_both_ways_store_the_same(embedded, tmp_path, [complete_request(NOW)]) == ROWS


def test_attributes_of_all_types_and_sizes(embedded, tmp_path):
    sizes = [*range(4), 7, 8, 14, 15, 30, 31, 62, 63, 127, 128, 16_383, 16_384, 65_532, 65_533, 65_536, 65_537]
    doubles = [0.0, -0.0, 0.1, 1e21, 1e20, 1e-7, 5e-324, math.nan, math.inf, -math.inf]
    values = [
        None,
        AnyValue(),
        *(AnyValue(string_value="x" * size) for size in sizes),
        AnyValue(string_value="a" + "é" * 40_000),
        *(AnyValue(bytes_value=b"\xff" * size) for size in sizes),
        *(AnyValue(bool_value=value) for value in (False, True)),
        *(AnyValue(int_value=value) for value in (0, -1, 300, 2**63 - 1, -(2**63))),
        *(AnyValue(double_value=value) for value in doubles),
        *(AnyValue(array_value={"values": [{"string_value": "x" * size}]}) for size in (0, *range(65_523, 65_531))),
        AnyValue(array_value={}),
        AnyValue(kvlist_value={"values": [{"key": "k", "value": {"int_value": 1}}]}),
    ]
    lists = [[KeyValue(key="key", value=value)] for value in values]
    lists.append([KeyValue(key=f"key{index}", value={"int_value": index}) for index in range(1030)])
    points = [NumberDataPoint(time_unix_nano=NOW, as_int=1, attributes=attributes) for attributes in lists]
    rows = assert_both_ways_store_the_same(embedded, tmp_path, [metrics_request({"web": [gauge("g", *points)]})])
    assert rows["metric_series"] == len(points) - 1  # a missing value is the same as an empty one


def test_times_at_the_limits_of_hours_and_of_plausibility(embedded, tmp_path):
    offsets = [0, 1, MILLISECOND, -1, -2 * HOUR, HOUR, HOUR + MILLISECOND, -720 * HOUR, -720 * HOUR - 1]
    metrics = [gauge(f"g{offset}", number(1, at=NOW + offset, started=2**64 - 1)) for offset in offsets]
    metrics.append(counter("all", *(number(1, {"i": offset % 3}, at=NOW + offset) for offset in offsets[:-1])))
    rows = assert_both_ways_store_the_same(embedded, tmp_path, [metrics_request({"web": metrics})], NOW)
    assert rows["metric_arrivals"] == 4


def test_first_request_of_a_segment_describes_a_series(embedded, tmp_path):
    requests = [
        metrics_request({"web": [gauge("g", number(1, {"a": 1, "b": 2}, at=NOW), description="first")]}),
        metrics_request({"web": [gauge("g", number(2, {"b": 2, "a": 1}, at=NOW - HOUR), description="second")]}),
    ]
    assert assert_both_ways_store_the_same(embedded, tmp_path, requests)["metric_series"] == 1


def test_full_metrics_refuse_only_new_series(embedded, tmp_path):
    tenants = create_tenants()
    assert_both_ways_store_the_same(embedded, tmp_path, [complete_request(NOW)], tenants=tenants)
    for tenant in tenants:
        for metric in ("queue", "bounded", "exponential", "quantiles"):
            embedded.command(MARK_FULL, {"tenant": tenant, "metric": metric})
    new_series = complete_request(NOW - HOUR)
    new_series.resource_metrics[0].scope_metrics[0].scope.name = "another"

    requests = [complete_request(NOW), new_series, new_series]
    rows = assert_both_ways_store_the_same(embedded, tmp_path, requests, tenants=tenants)

    assert (rows["metric_numbers"], rows["metric_histograms"], rows["metric_series"]) == (8, 4, 9)
    sql = "SELECT inserter, sum(points) AS points FROM metric_refused WHERE tenant = {tenant:String} GROUP BY inserter"
    assert embedded.rows(sql, {"tenant": tenants[0]}) == [{"inserter": embedded.inserter, "points": 14}]


def test_retries_after_a_failure_before_each_table_store_all_rows_once(embedded, tmp_path, monkeypatch):
    tenant, _ = create_tenants()
    path = tmp_path / tenant
    path.write_bytes(metrics_segment([complete_request(NOW)], tenant=tenant))
    insert_block, failed_tables = EmbeddedEngine.insert_block, []

    def fail_once_for_each_table(engine, client, table, *arguments):
        if table not in failed_tables:
            failed_tables.append(table)
            raise StoreUnavailable("down")
        insert_block(engine, client, table, *arguments)

    monkeypatch.setattr(EmbeddedEngine, "insert_block", fail_once_for_each_table)
    for _ in range(7):
        with pytest.raises(StoreUnavailable):
            embedded.insert_segment(path, tenant, METRICS)
    embedded.insert_segment(path, tenant, METRICS)

    count = "SELECT count() AS n FROM {} WHERE tenant = {{tenant:String}}"
    assert {table: embedded.rows(count.format(table), {"tenant": tenant})[0]["n"] for table in ROWS} == ROWS
    assert failed_tables[-2:] == ["metric_series", "metric_arrivals"]


@pytest.mark.parametrize("field", ["name", "description"])
def test_long_text_of_many_series_is_refused(embedded, tmp_path, field):
    metric = gauge("g", *(number(1, {"i": index}) for index in range(300)))
    setattr(metric, field, "x" * (1 << 20))
    (tmp_path / "segment").write_bytes(metrics_segment([metrics_request({"web": [metric]})]))
    with pytest.raises(DataRefused, match="far larger than its requests"):
        embedded.insert_segment(tmp_path / "segment", field, METRICS)


def message(**fields):
    """Return a strategy for the fields of a protobuf message, each of which may be missing."""
    return st.fixed_dictionaries({}, optional=fields)


def lists(items):
    return st.lists(items, max_size=3)


def one_field_of(**fields):
    return st.one_of(st.fixed_dictionaries({name: field}) for name, field in fields.items())


def merged(*messages):
    return st.tuples(*messages).map(lambda parts: {name: field for part in parts for name, field in part.items()})


texts, doubles, counts = st.text(max_size=4), st.floats(), st.integers(0, 2**64 - 1)
int32, int64 = st.integers(-(2**31), 2**31 - 1), st.integers(-(2**63), 2**63 - 1)
values = one_field_of(
    string_value=st.text(), bool_value=st.booleans(), int_value=int64, double_value=doubles, bytes_value=st.binary()
)
attributes = lists(message(key=texts, value=values | one_field_of(array_value=message(values=lists(values)))))
numbers = one_field_of(as_double=doubles, as_int=int64) | st.just({})
exemplar = message(filtered_attributes=attributes, time_unix_nano=counts, span_id=st.binary(), trace_id=st.binary())
exemplars = lists(merged(exemplar, numbers))
totals = message(count=counts, sum=doubles, min=doubles, max=doubles, exemplars=exemplars)
buckets = message(offset=int32, bucket_counts=lists(counts))
temporality = message(aggregation_temporality=st.integers(-1, 3))


def points(*fields):
    time_field = one_field_of(time_unix_nano=st.integers(NOW - 30 * HOUR, NOW + 2 * HOUR))
    common = message(attributes=attributes, start_time_unix_nano=counts, flags=st.integers(0, 3))
    return one_field_of(data_points=st.lists(merged(time_field, common, *fields), min_size=1, max_size=3))


number_points = points(numbers, message(exemplars=exemplars))
data = one_field_of(
    gauge=number_points,
    sum=merged(number_points, temporality, message(is_monotonic=st.booleans())),
    histogram=merged(points(totals, message(bucket_counts=lists(counts), explicit_bounds=lists(doubles))), temporality),
    exponential_histogram=merged(
        points(totals, message(scale=int32, zero_count=counts, positive=buckets, negative=buckets)), temporality
    ),
    summary=points(message(count=counts, sum=doubles, quantile_values=lists(message(quantile=doubles, value=doubles)))),
)
metrics = st.lists(merged(message(name=texts, description=texts, unit=texts), data), min_size=3, max_size=8)
scopes = merged(one_field_of(metrics=metrics), message(scope=message(name=texts, version=texts)))
resources = merged(
    one_field_of(scope_metrics=st.lists(scopes, min_size=1, max_size=2)),
    message(resource=message(attributes=attributes), schema_url=texts),
)


@settings(max_examples=30 if IS_RELEASE else 6, deadline=None, suppress_health_check=list(HealthCheck))
@given(st.lists(resources, min_size=1, max_size=3))
def test_generated_requests(embedded, tmp_path, resource_metrics):
    requests = [ExportMetricsServiceRequest(resource_metrics=[resource]) for resource in resource_metrics]
    assert assert_both_ways_store_the_same(embedded, tmp_path, requests, NOW)["metric_series"] > 0
