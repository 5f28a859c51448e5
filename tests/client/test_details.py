"""Spans with their attributes and events, typed data frames, SQL and exports."""

import json
import math
import time
from datetime import UTC, datetime, timedelta

import duckdb
import pandas
import pytest
from opentelemetry.proto.trace.v1.trace_pb2 import Span
from spanhouse_client import ApiError, Event, Spanhouse
from spanhouse_client.rows import Rows, SqlRows

from tests.support.logs import logs_request, record
from tests.support.polling import eventually
from tests.support.spans import CLIENT, SECOND, SERVER, key_values, request, span

ATTRIBUTES = {"customer": "ä", "items": 2**62, "price": 1.5, "is_new": False, "limit": math.inf, "key": b"\x00\xff"}
NESTED = {"sizes": [1, "two", []], "address": {"zip": "007"}, "nothing": None}
TIME = "datetime64[ns, UTC]"


@pytest.fixture(scope="module")
def root():
    attributes = {"http.response.status_code": 200, "zip": "007", "a, b": True, "errors": 0.5}
    return span("GET /", kind=SERVER, start=time.time_ns() // SECOND * SECOND - 60 * SECOND + 1, attributes=attributes)


@pytest.fixture(scope="module")
def spanhouse(running, root):
    start = root.start_time_unix_nano
    call = span("SELECT", parent=root, kind=CLIENT, start=start + 1, error=True)
    call.attributes.extend(record(attributes=ATTRIBUTES | NESTED).attributes)
    call.status.message = "no table"
    call.events.append(Span.Event(name="retry", time_unix_nano=start + 2, attributes=key_values({"attempt": 2})))
    running.export(request({"web": [root, call, span("idle", start=start - SECOND)]}, version="3"), "shop")
    body = logs_request({"web": [record("hello", at=start)]}).SerializeToString()
    running.post("/v1/logs", body, {"Content-Type": "application/x-protobuf", "X-Scope-OrgID": "shop"})
    spanhouse = Spanhouse(running.url, tenant="shop")
    eventually(lambda: len(spanhouse.traces()) == 2 and spanhouse.logs() and spanhouse.services())
    return spanhouse


@pytest.mark.slow
def test_spans_have_their_attributes_and_events(spanhouse, root):
    page, call = spanhouse.trace(root.trace_id.hex()).spans

    assert repr(call.attributes) == repr(ATTRIBUTES | NESTED)
    assert call.events == [Event("retry", root.start_time_unix_nano + 2, {"attempt": 2})]
    assert (call.status_message, call.resource["service.version"]) == ("no table", "3")
    assert (page.attributes["zip"], page.events, page.status_message) == ("007", [], "")


@pytest.mark.slow
def test_requested_columns_have_their_names_and_types(spanhouse, root):
    names = ["http.response.status_code", "zip", 'span."a, b"', "errors", "items", "absent"]

    frame = spanhouse.traces(columns=names).frame()

    values = frame[[*names[:3], "values.errors", *names[4:]]]
    assert list(map(str, values.dtypes)) == ["Int64", "string", "boolean", "Float64", "string", "string"]
    assert list(values.iloc[0])[:5] == [200, "007", True, 0.5, str(2**62)]
    assert values.iloc[1].isna().all()
    assert (list(frame["errors"]), "values" in frame) == ([1, 0], False)
    assert frame["start"][0] == pandas.Timestamp(root.start_time_unix_nano, tz="UTC")
    assert list(spanhouse.traces(service="absent", columns="zip, absent").frame()) == ["zip", "absent"]


@pytest.mark.slow
def test_times_become_timestamps(spanhouse):
    columns = [
        *spanhouse.services().frame()[["first_seen", "last_seen", "rate_since"]].dtypes,
        *spanhouse.logs().frame()[["time", "reported_time"]].dtypes,
        spanhouse.latency().frame()["t"].dtype,
        spanhouse.analyze(series=True).frame()["t"].dtype,
    ]

    assert set(map(str, columns)) == {TIME}


@pytest.mark.slow
def test_statement_needs_an_admin_and_returns_typed_columns(running, spanhouse, root):
    owner = Spanhouse(running.url, tenant="shop", token=(running.data_dir / "owner.token").read_text())
    statement = "SELECT name, kind, start, duration, nullIf(0.5, 0.5) AS nothing, attributes FROM spans ORDER BY start"

    rows = owner.sql(statement, from_=datetime.now(UTC) - timedelta(hours=1), to="now")

    frame = rows.frame()
    assert [row["name"] for row in rows] == ["idle", "GET /", "SELECT"]
    assert list(map(str, frame.dtypes)) == ["string", "string", TIME, "int64", "float64", "object"]
    assert (frame["start"][1].value, frame["attributes"][1]["zip"]) == (root.start_time_unix_nano, "007")
    assert list(owner.sql(statement, to="now-1h").frame()) == list(frame)
    with pytest.raises(ApiError, match="400"):
        owner.sql("DROP TABLE spans")
    with pytest.raises(ApiError, match=r"40[13]"):
        spanhouse.sql(statement)


@pytest.mark.slow
def test_export_writes_the_format_of_the_suffix(spanhouse, tmp_path):
    spanhouse.export(tmp_path / "calls.parquet", q="kind = client")
    spanhouse.export(tmp_path / "logs.jsonl", signal="logs", service="web")

    assert duckdb.execute("SELECT name FROM read_parquet(?)", [f"{tmp_path}/calls.parquet"]).fetchall() == [("SELECT",)]
    (scope,) = json.loads((tmp_path / "logs.jsonl").read_text())["resourceLogs"][0]["scopeLogs"]
    assert [line["body"] for line in scope["logRecords"]] == [{"stringValue": "hello"}]


@pytest.mark.slow
def test_export_warns_of_expired_data(spanhouse, tmp_path):
    with pytest.warns(UserWarning, match="(?i)spans"):
        spanhouse.export(tmp_path / "spans", format="otlp", from_="now-90d")


@pytest.mark.slow
def test_times_keep_their_nanoseconds_beside_missing_and_impossible_ones():
    rows = Rows([{"time": "1799536655946000001"}, {"time": None}, {"time": str(2**64 - 1)}], {}, ["time"])

    assert list(rows.frame()["time"]) == [pandas.Timestamp(1799536655946000001, tz="UTC"), pandas.NaT, pandas.NaT]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("clickhouse_type", "values", "dtype"),
    [
        ("UInt64", [2**64 - 1], "uint64"),
        ("Nullable(Int64)", [2**62 + 1, None], "Int64"),
        ("Nullable(Float64)", [1.5, None], "float64"),
        ("Int128", [2**100], "object"),
        ("Bool", [True], "bool"),
        ("LowCardinality(Nullable(String))", ["007", None], "string"),
        ("Enum8('Nullable(' = 1)", ["Nullable("], "string"),
        ("Nullable(DateTime64(9, 'UTC'))", ["2027-01-10T04:00:00.000000001Z", None], TIME),
        ("DateTime('UTC')", ["2027-01-10T04:00:00Z"], TIME),
        ("Map(String, String)", [{"a.b": "c"}], "object"),
        ("Array(UInt8)", [[1], [2]], "object"),
    ],
)
def test_columns_of_a_statement_have_their_types_even_without_rows(clickhouse_type, values, dtype):
    response = {"columns": [{"name": "x", "type": clickhouse_type}], "meta": {}}

    column, empty = (SqlRows(response | {"rows": rows}).frame()["x"] for rows in ([[value] for value in values], []))

    assert (str(column.dtype), str(empty.dtype)) == (dtype, dtype)
    assert column[0] == (pandas.Timestamp(values[0]) if dtype == TIME else values[0])
    assert list(column.isna()) == [value is None for value in values]


@pytest.mark.slow
def test_filter_is_the_first_argument(spanhouse):
    assert [trace["errors"] for trace in spanhouse.traces("status = error")] == [1]
    assert (len(spanhouse.logs("hello")), len(spanhouse.logs("goodbye"))) == (1, 0)


@pytest.mark.slow
def test_cut_traces_are_truncated(spanhouse):
    assert [spanhouse.traces(limit=limit).meta["truncated"] for limit in (1, 2)] == [True, False]


@pytest.mark.slow
def test_timedelta_is_the_time_before_now(spanhouse):
    assert len(spanhouse.traces(from_=timedelta(days=1), to=timedelta())) == 2
    assert not spanhouse.traces(from_=timedelta(days=1), to=timedelta(hours=1))
    with pytest.raises(ValueError, match="cannot be negative"):
        spanhouse.traces(from_=timedelta(hours=-1))


@pytest.mark.slow
def test_columns_can_name_the_root_or_any_span(spanhouse):
    names = "root.zip, root.customer, trace.customer, kind, root.kind, root.resource.service.version"

    (trace,) = spanhouse.traces("status = error", columns=names)

    assert trace["values"] == ["007", None, "ä", "client", "server", "3"]
    with pytest.raises(ApiError, match="can only be used in a filter"):
        spanhouse.traces(columns="trace.duration")


@pytest.mark.slow
def test_column_finds_an_attribute_whose_key_begins_with_root(running):
    parent = span("job")
    running.export(request({"web": [parent, span("step", parent=parent, attributes={"root.cause": "dns"})]}), "keys")
    spanhouse = Spanhouse(running.url, tenant="keys")

    eventually(lambda: [trace["values"] for trace in spanhouse.traces(columns="root.cause")] == [["dns"]])
