"""Metrics are stored as recorded."""

import math
import random
import secrets

import pytest
from opentelemetry.proto.common.v1.common_pb2 import AnyValue, KeyValue
from opentelemetry.proto.metrics.v1.metrics_pb2 import NumberDataPoint
from spanhouse_storage import METRICS, DataRefused, StoreUnavailable
from spanhouse_storage.engine.embedded import EmbeddedEngine

from tests.native import records
from tests.native.metric_requests import complete_request, random_request
from tests.native.metric_tables import POINT_TABLES, read_tables, store_requests
from tests.support.metrics import counter, gauge, metrics_request, metrics_segment, number
from tests.support.shortening import LIMIT
from tests.support.spans import MILLISECOND, SECOND

pytestmark = pytest.mark.slow

HOUR = 3600 * SECOND
NOW = records.NOW // HOUR * HOUR
ROWS = {
    "metric_numbers": 3,
    "metric_histograms": 2,
    "metric_exponential_histograms": 2,
    "metric_summaries": 1,
    "metric_series": 8,
    "metric_arrivals": 1,
    "resources": 1,
}
MARK_FULL = "INSERT INTO metric_limits (tenant, metric, is_full) VALUES ({tenant:String}, {metric:String}, true)"


@pytest.fixture
def tenant():
    return secrets.token_hex(8)


@pytest.fixture
def compare(embedded, tmp_path, tenant, record_name):
    """Return a function that stores requests, compares all rows with the record of the test, and counts them."""

    def compare(requests, shown=(*POINT_TABLES, "metric_series")):
        store_requests(embedded, tmp_path, tenant, requests, NOW)
        tables = read_tables(embedded, tenant)
        records.assert_recorded(record_name, tables, shown)
        return {table: len(rows) for table, rows in tables.items()}

    return compare


def test_all_kinds_and_fields(compare):
    assert compare([complete_request(NOW)]) == ROWS


def test_attributes_of_all_types_and_sizes(compare):
    sizes = [*range(4), 7, 8, 14, 15, 30, 31, 62, 63, 127, 128, 16_383, 16_384, 65_536, LIMIT, LIMIT + 1]
    doubles = [0.0, -0.0, 0.1, 1e21, 1e20, 1e-7, 5e-324, math.nan, math.inf, -math.inf]
    values = [
        None,
        AnyValue(),
        *(AnyValue(string_value="x" * size) for size in sizes),
        AnyValue(string_value="a" + "é" * LIMIT),
        *(AnyValue(bytes_value=b"\xff" * size) for size in sizes),
        *(AnyValue(bool_value=value) for value in (False, True)),
        *(AnyValue(int_value=value) for value in (0, -1, 300, 2**63 - 1, -(2**63))),
        *(AnyValue(double_value=value) for value in doubles),
        *(AnyValue(array_value={"values": [{"string_value": "x" * size}]}) for size in (0, LIMIT - 8, LIMIT - 7)),
        AnyValue(array_value={}),
        AnyValue(kvlist_value={"values": [{"key": "k", "value": {"int_value": 1}}]}),
    ]
    lists = [[KeyValue(key="key", value=value)] for value in values]
    lists.append([KeyValue(key=f"key{index}", value={"int_value": index}) for index in range(1030)])
    points = [NumberDataPoint(time_unix_nano=NOW, as_int=1, attributes=attributes) for attributes in lists]
    rows = compare([metrics_request({"web": [gauge("g", *points)]})])
    assert rows["metric_series"] == len(points) - 1  # a missing value is the same as an empty one


def test_times_at_the_limits_of_hours_and_of_plausibility(compare):
    offsets = [0, 1, MILLISECOND, -1, -2 * HOUR, HOUR, HOUR + MILLISECOND, -720 * HOUR, -NOW + HOUR]
    metrics = [gauge(f"g{offset}", number(1, at=NOW + offset, started=2**64 - 1)) for offset in offsets]
    metrics.append(counter("all", *(number(1, {"i": offset % 3}, at=NOW + offset) for offset in offsets[:-1])))
    rows = compare([metrics_request({"web": metrics})])
    assert rows["metric_arrivals"] == 4


def test_first_request_of_a_segment_describes_a_series(compare):
    requests = [
        metrics_request({"web": [gauge("g", number(1, {"a": 1, "b": 2}, at=NOW), description="first")]}),
        metrics_request({"web": [gauge("g", number(2, {"b": 2, "a": 1}, at=NOW - HOUR), description="second")]}),
    ]
    assert compare(requests)["metric_series"] == 1


def test_full_metrics_refuse_only_new_series(embedded, tenant):
    embedded.insert_metrics(tenant, complete_request(NOW).SerializeToString())
    for metric in ("queue", "bounded", "exponential", "quantiles"):
        embedded.command(MARK_FULL, {"tenant": tenant, "metric": metric})
    new_series = complete_request(NOW - HOUR)
    new_series.resource_metrics[0].scope_metrics[0].scope.name = "another"

    for request in (complete_request(NOW + 1), new_series, new_series):
        embedded.insert_metrics(tenant, request.SerializeToString())

    rows = {table: len(rows) for table, rows in read_tables(embedded, tenant).items()}
    assert (rows["metric_numbers"], rows["metric_histograms"], rows["metric_series"]) == (8, 4, 9)
    sql = "SELECT sum(points) AS points FROM metric_refused WHERE tenant = {tenant:String}"
    assert embedded.rows(sql, {"tenant": tenant}) == [{"points": 14}]


def test_retries_after_a_failure_before_each_table_store_all_rows_once(embedded, tmp_path, tenant, monkeypatch):
    path = tmp_path / tenant
    path.write_bytes(metrics_segment([complete_request(NOW)], tenant=tenant, received_at=NOW))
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


def test_generated_requests(compare):
    generator = random.Random(0)
    rows = compare([random_request(generator, NOW) for _ in range(60)], shown=())
    assert all(rows[table] > 100 for table in POINT_TABLES)
