import math
import struct
import time

import pytest
from opentelemetry.proto.metrics.v1.metrics_pb2 import (
    Exemplar,
    ExponentialHistogramDataPoint,
    HistogramDataPoint,
    SummaryDataPoint,
)
from spanhouse_storage import METRICS

from tests.support.metrics import (
    DELTA,
    counter,
    exponential_histogram,
    gauge,
    histogram,
    metrics_request,
    metrics_segment,
    number,
    summary,
)
from tests.support.shortening import LIMIT, shortened
from tests.support.spans import MILLISECOND, SECOND, key_values

pytestmark = pytest.mark.slow

Quantile = SummaryDataPoint.ValueAtQuantile
Buckets = ExponentialHistogramDataPoint.Buckets


def insert(store, directory, *requests, token="segment"):
    path = directory / f"{token}.frames"
    path.write_bytes(metrics_segment(requests))
    store.insert_segment(path, token, METRICS)


def select_points(store, table, order="metric, ts, series"):
    return store.rows(f"SELECT *, toUnixTimestamp64Milli(ts) AS at FROM {table} ORDER BY {order}")


def test_numbers_are_exact_and_missing_values_are_not_zero(store, tmp_path):
    at = time.time_ns() // SECOND * SECOND
    values = [0, 0.0, -7, 2**53 + 1, -(2**63), 0.1, math.inf, -math.inf, None]
    gauge_points = [number(value, at=at + index * SECOND) for index, value in enumerate(values)]
    insert(store, tmp_path, metrics_request({"web": [gauge("queue.size", *gauge_points)]}))

    rows = select_points(store, "metric_numbers")

    assert [row["at"] for row in rows] == [at // MILLISECOND + 1000 * index for index in range(len(values))]
    assert [row["integer"] for row in rows] == [value if isinstance(value, int) else None for value in values]
    assert [row["value"] for row in rows[:-1]] == [float(value) for value in values if value is not None]
    assert struct.pack(">d", rows[-1]["value"]).hex() == "7ff0000000000002"  # Prometheus' stale marker
    assert [row["flags"] for row in rows] == [0] * (len(values) - 1) + [1]


def test_sums_have_start_time_temporality_and_exemplars(store, tmp_path):
    at = time.time_ns() // SECOND * SECOND
    exemplar = Exemplar(
        time_unix_nano=at - SECOND,
        as_int=3,
        trace_id=b"t" * 16,
        span_id=b"s" * 8,
        filtered_attributes=key_values({"user": "a", "n": 1}),
    )
    hits_points = [number(5, {"path": "/"}, at=at, started=at - 60 * SECOND, exemplars=[exemplar])]
    length_points = [number(-1.5, at=at)]
    insert(
        store,
        tmp_path,
        metrics_request(
            {
                "web": [
                    counter("hits", *hits_points),
                    counter("length", *length_points, monotonic=False, temporality=DELTA),
                ]
            }
        ),
    )

    hits, length = select_points(store, "metric_numbers")
    series = {row["metric"]: row for row in store.rows("SELECT * FROM metric_series FINAL")}

    assert hits["started"].timestamp() == (at - 60 * SECOND) / SECOND
    ((stamp, value, trace_id, span_id, attributes),) = [tuple(row.values()) for row in hits["exemplars"]]
    assert (stamp.timestamp(), value, trace_id, span_id) == ((at - SECOND) / SECOND, 3.0, "t" * 16, "s" * 8)
    raw = [(attribute.key, attribute.value.SerializeToString().decode()) for attribute in exemplar.filtered_attributes]
    assert [tuple(attribute.values()) for attribute in attributes] == raw
    assert (length["value"], length["exemplars"]) == (-1.5, [])
    assert (series["hits"]["temporality"], series["hits"]["monotonic"]) == ("cumulative", True)
    assert (series["length"]["temporality"], series["length"]["monotonic"]) == ("delta", False)
    assert {row["series"] for row in series.values()} == {hits["series"], length["series"]}


def test_histograms_and_summaries_have_all_fields(store, tmp_path):
    at = time.time_ns()
    histogram_point = HistogramDataPoint(
        time_unix_nano=at, count=6, sum=1.5, min=0.1, max=0.5, bucket_counts=[1, 2, 3], explicit_bounds=[0.2, 0.4]
    )
    empty = HistogramDataPoint(time_unix_nano=at + SECOND, count=0)
    exponential = ExponentialHistogramDataPoint(
        time_unix_nano=at,
        count=9,
        sum=-2.0,
        scale=-3,
        zero_count=4,
        zero_threshold=1e-9,
        positive=Buckets(offset=-5, bucket_counts=[1, 0, 2]),
        negative=Buckets(offset=7, bucket_counts=[2]),
    )
    quantiles = SummaryDataPoint(
        time_unix_nano=at,
        count=3,
        sum=6.0,
        quantile_values=[Quantile(quantile=0.5, value=2.0), Quantile(quantile=1.0, value=3.0)],
    )
    metrics = [
        histogram("bounded", histogram_point, empty),
        exponential_histogram("exponential", exponential),
        summary("quantiles", quantiles),
    ]
    insert(store, tmp_path, metrics_request({"web": metrics}))

    full, without_data = select_points(store, "metric_histograms")
    (exponential_row,) = select_points(store, "metric_exponential_histograms")
    (summary_row,) = select_points(store, "metric_summaries")

    assert [full[name] for name in ("count", "sum", "min", "max")] == [6, 1.5, 0.1, 0.5]
    assert (full["bounds"], full["counts"]) == ([0.2, 0.4], [1, 2, 3])
    assert [without_data[name] for name in ("count", "sum", "min", "max")] == [0, None, None, None]
    assert [exponential_row[name] for name in ("count", "sum", "min", "scale", "zero_count")] == [9, -2.0, None, -3, 4]
    assert (
        exponential_row["zero_threshold"],
        exponential_row["positive_offset"],
        exponential_row["positive_counts"],
    ) == (1e-9, -5, [1, 0, 2])
    assert (exponential_row["negative_offset"], exponential_row["negative_counts"]) == (7, [2])
    assert (summary_row["count"], summary_row["sum"]) == (3, 6.0)
    assert [tuple(quantile.values()) for quantile in summary_row["quantiles"]] == [(0.5, 2.0), (1.0, 3.0)]
    types = {row["metric"]: row["type"] for row in store.rows("SELECT * FROM metric_series FINAL")}
    assert types == {"bounded": "histogram", "exponential": "exponential_histogram", "quantiles": "summary"}


def test_series_differ_by_values_types_and_units_but_not_by_order_of_attributes(store, tmp_path):
    same = [gauge("g", number(1, {"a": "x", "b": "y"}), number(2, {"b": "y", "a": "x"}))]
    others = [
        gauge("g", number(1, {"a": "y", "b": "x"})),
        gauge("g", number(1, {"a": "x", "b": "y"}), unit="By"),
        counter("g", number(1, {"a": "x", "b": "y"})),
        counter("g", number(1, {"a": "x", "b": "y"}), temporality=DELTA),
        gauge("h", number(1, {"a": "x", "b": "y"})),
        gauge("g", number(1, {"a": "x", "b": 1})),
        gauge("g", number(1, {"a": "x", "b": "1"})),
        gauge("g", number(1)),
    ]
    insert(
        store,
        tmp_path,
        metrics_request({"web": same + others}),
        metrics_request({"cart": [gauge("g", number(1, {"a": "x", "b": "y"}))]}),
        metrics_request({"web": [gauge("g", number(1, {"a": "x", "b": "y"}))]}, scope="another"),
    )

    counts = store.rows("SELECT series, count() AS n FROM metric_numbers GROUP BY series ORDER BY n DESC")

    assert [row["n"] for row in counts] == [2] + [1] * (len(others) + 2)
    series = store.rows("SELECT series, service, attributes, attribute_types FROM metric_series FINAL")
    assert {row["series"] for row in series} == {row["series"] for row in counts}
    assert {row["attribute_types"] for row in series} == {"", "si", "ss"}


def test_attributes_of_series_are_stored_as_text(store, tmp_path):
    attributes = {
        "empty": "",
        "short": "é" * 63,
        "long": "é" * 64,
        "longer": "x" * 16_384,
        "cut": "é" * (LIMIT // 2 + 1),
        "yes": True,
        "no": False,
        "zero": 0,
        "negative": -(2**63),
        "large": 2**63 - 1,
        "half": -0.5,
    }
    point = number(1, attributes)
    point.attributes.add(key="absent")
    point.attributes.add(key="bytes").value.bytes_value = b"abc"
    insert(store, tmp_path, metrics_request({"web": [gauge("g", point)]}))

    (series,) = store.rows("SELECT attributes, attribute_types FROM metric_series")

    text = {name: str(value).lower() if isinstance(value, bool) else str(value) for name, value in attributes.items()}
    others = {"cut": shortened(attributes["cut"]), "absent": "", "bytes": "YWJj"}
    assert series["attributes"] == text | others
    assert series["attribute_types"] == "sssssbbiiidnx"


def test_repeated_token_is_ignored_in_all_tables(store, tmp_path):
    export_request = metrics_request(
        {"web": [gauge("g", number(1)), histogram("h", HistogramDataPoint(time_unix_nano=time.time_ns()))]}
    )
    for _ in range(3):
        insert(store, tmp_path, export_request, token="same")
    assert len(select_points(store, "metric_numbers")) == len(select_points(store, "metric_histograms")) == 1
    assert store.rows("SELECT count() AS n FROM metric_series") == [{"n": 2}]


def test_resource_of_metrics_is_stored(store, tmp_path):
    insert(store, tmp_path, metrics_request({"web": [gauge("g", number(1))]}, resource={"host.name": "one"}))
    (resource,) = store.rows("SELECT * FROM resources")
    (series,) = store.rows("SELECT * FROM metric_series")
    assert (resource["service"], resource["attributes"]) == ("web", {"service.name": "web", "host.name": "one"})
    assert (series["resource_id"], series["service"]) == (resource["id"], "web")
