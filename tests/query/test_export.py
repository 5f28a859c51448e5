import json

import duckdb
import pytest
from spanhouse_query.export import endpoints, slices

from tests.support.clock import NOW
from tests.support.logs import ERROR, logs_request, record, store_logs
from tests.support.spans import SECOND, key_values, request, span

pytestmark = pytest.mark.slow

START = NOW - 1000 * SECOND


@pytest.fixture
def export(service, tenant):
    def export(**parameters):
        response = service.response("/api/v1/export", parameters, tenant=tenant)
        assert response.status_code == 200, response.text
        return response

    return export


@pytest.fixture
def read_parquet(export, tmp_path):
    """Return a function that exports a file, and returns some expressions of its rows as DuckDB reads them."""

    def read_parquet(expressions, **parameters):
        (file := tmp_path / "export.parquet").write_bytes(export(**parameters).content)
        with duckdb.connect(config={"autoinstall_known_extensions": False}) as connection:
            return connection.execute(f"SELECT {expressions} FROM read_parquet(?) ORDER BY ALL", [str(file)]).fetchall()

    return read_parquet


def change_formats(monkeypatch, **changes):
    for name, format_ in endpoints._FORMATS.items():
        monkeypatch.setitem(endpoints._FORMATS, name, format_._replace(**changes))


@pytest.fixture
def small_slices(monkeypatch):
    monkeypatch.setattr(slices, "WINDOW_ROWS", 70)
    change_formats(monkeypatch, slice_rows=19)


def items_in(response, signal):
    resources, scopes, items = {
        "spans": ("resourceSpans", "scopeSpans", "spans"),
        "logs": ("resourceLogs", "scopeLogs", "logRecords"),
    }[signal]
    groups = [group for line in response.content.splitlines() for group in json.loads(line)[resources]]
    return [item for group in groups for scope in group[scopes] for item in scope[items]]


def test_parquet_has_typed_columns(service, tenant, read_parquet):
    item = span("pay", start=START + 1, duration=5, attributes={"user": "größe"})
    item.attributes.extend(key_values({"user": "again"}))
    item.events.add(name="retry", time_unix_nano=START, attributes=key_values({"attempt": 2}))
    service.feed([request({"cart": [item]}, environment="prod")], tenant=tenant)

    assert read_parquet("epoch_ns(start), duration, trace_id, attributes, events[1].attributes, environment") == [
        (START + 1, 5, item.trace_id.hex(), {"user": "größe"}, {"attempt": "2"}, "prod")
    ]


def test_empty_selection_is_a_file_with_columns(read_parquet, export):
    assert read_parquet("count(name)") == read_parquet("count(body)", signal="logs") == [(0,)]
    assert export(format="otlp").content == b""


@pytest.mark.usefixtures("small_slices")
def test_slices_have_each_span_once(service, tenant, read_parquet, export):
    spans = [span(f"spread {number}", start=START + number * 3 * SECOND) for number in range(120)]
    spans += [span(f"one trace {number}", trace_id=bytes(15) + b"\1", start=START) for number in range(40)]
    spans += [
        span(f"same id {number}", trace_id=b"\2" + bytes(15), span_id=b"\3" * 8, start=START + number)
        for number in range(20)
    ]
    service.feed([request({"cart": spans})], tenant=tenant)

    names = sorted(item.name for item in spans)
    assert read_parquet("name") == [(name,) for name in names]
    assert sorted(item["name"] for item in items_in(export(format="otlp"), "spans")) == names


@pytest.mark.usefixtures("small_slices")
def test_slices_have_each_log_record_once(service, tenant, read_parquet, export):
    times = [*(START + number * 7 * SECOND + number for number in range(60)), *[START] * 30]
    records = {name: [record(f"{name} {place}", at=time) for place, time in enumerate(times)] for name in ("a'", "ä")}
    store_logs(service.store, logs_request(records), tenant=tenant)

    bodies = sorted(item.body.string_value for items in records.values() for item in items)
    assert read_parquet("body", signal="logs") == [(body,) for body in bodies]
    assert (
        sorted(item["body"]["stringValue"] for item in items_in(export(signal="logs", format="otlp"), "logs")) == bodies
    )


def test_slice_with_large_rows_is_divided(service, tenant, read_parquet, export, monkeypatch):
    spans = [span(str(number), start=START, attributes={"text": f"{number:x>100000}"}) for number in range(300)]
    service.feed([request({"cart": spans})], tenant=tenant)
    change_formats(monkeypatch, slice_copies=50)

    assert read_parquet("count(DISTINCT attributes['text']), count()") == [(300, 300)]
    response = export(format="otlp")
    assert len(items_in(response, "spans")) == 300
    assert max(map(len, response.content.splitlines())) < 1 << 20


def test_huge_span_is_exported_and_does_not_shrink_later_slices(service, tenant, export, monkeypatch):
    huge = span("huge", start=START, attributes={f"text {number}": "x" * 1_800_000 for number in range(6)})
    small = [span(start=START + 100 * SECOND + number) for number in range(50)]
    service.feed([request({"cart": [huge, span(start=START, parent=huge), *small]})], tenant=tenant)
    monkeypatch.setattr(slices, "WINDOW_ROWS", 6)

    response = export(format="otlp")

    assert len(items_in(response, "spans")) == 52
    assert len(response.content.splitlines()) == 3


def test_filters_select_spans_or_whole_traces(service, tenant, read_parquet, monkeypatch):
    monkeypatch.setattr(slices, "WINDOW_ROWS", 50)
    roots = [span("root", start=START + number * 20 * SECOND) for number in range(40)]
    children = [
        span("child", parent=root, start=root.start_time_unix_nano + 15 * SECOND, error=number % 4 == 0)
        for number, root in enumerate(roots)
    ]
    service.feed(
        [request({"web": roots}, environment="a"), request({"cart": children}, environment="b")], tenant=tenant
    )
    store_logs(
        service.store, logs_request({"web": [record("hi", at=START, span=root) for root in roots]}), tenant=tenant
    )

    assert read_parquet("name, count() OVER ()", q="status = error")[-1] == ("child", 10)
    assert read_parquet("count(), count(DISTINCT trace_id)", traces="status = error") == [(20, 10)]
    assert read_parquet("count()", q='{operation = "root"} > {}') == [(80,)]
    assert read_parquet("count()", signal="logs", traces="status = error") == [(10,)]
    assert read_parquet("DISTINCT name", service="web") == read_parquet("DISTINCT name", environment="a") == [("root",)]
    assert read_parquet("count()", to=str(START + 20 * SECOND)) == [(2,)]


def test_log_records_are_exported_as_they_were_sent(service, tenant, export):
    line = '{"level":"warn","msg":"low stock","sku":7,"tags":["a"]}'
    trace = span()
    records = [
        record(line, at=START, attributes={"file": "app.log"}),
        record("declined", at=START + 1, severity=ERROR, span=trace, attributes={"codes": [1]}, flags=1),
    ]
    store_logs(service.store, logs_request({"cart": records}), tenant=tenant)

    first, second = sorted(items_in(export(signal="logs", format="otlp"), "logs"), key=lambda log: log["timeUnixNano"])

    assert (first["body"], [pair["key"] for pair in first["attributes"]]) == ({"stringValue": line}, ["file"])
    assert second == {
        "timeUnixNano": str(START + 1),
        "severityNumber": ERROR,
        "body": {"stringValue": "declined"},
        "attributes": [{"key": "codes", "value": {"arrayValue": {"values": [{"intValue": "1"}]}}}],
        "flags": 1,
        "traceId": trace.trace_id.hex(),
        "spanId": trace.span_id.hex(),
    }


def test_exported_line_of_json_is_stored_again_as_the_same_record(service, tenant, read_parquet, export):
    trace = span()
    line = f'{{"level":"warn","msg":"low","trace_id":"{trace.trace_id.hex()}","span_id":"{trace.span_id.hex()}","n":7}}'
    store_logs(service.store, logs_request({"cart": [record(line, at=START)]}), tenant=tenant)
    (exported,) = items_in(export(signal="logs", format="otlp"), "logs")

    again = record(exported["body"]["stringValue"], at=START, span=trace)
    store_logs(service.store, logs_request({"cart": [again]}), tenant=tenant)

    assert (exported["traceId"], exported["spanId"]) == (trace.trace_id.hex(), trace.span_id.hex())
    assert items_in(export(signal="logs", format="otlp"), "logs") == [exported, exported]
    assert read_parquet("DISTINCT attributes", signal="logs") == [({"n": "7"},)]


def test_response_says_that_a_part_of_the_range_has_expired(export):
    assert "expired" in export(**{"from": "now-30d"}).headers["Warning"]
