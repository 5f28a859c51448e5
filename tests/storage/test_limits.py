import pytest
from opentelemetry.proto.trace.v1.trace_pb2 import Span

from tests.support.shortening import LIMIT, shortened
from tests.support.spans import key_values, request, segment, span

pytestmark = pytest.mark.slow

SHORTENED_BYTES = len(shortened("x" * (LIMIT + 1)).encode())


def insert_and_select(store, directory, large_span, *columns):
    path = directory / "segment.frames"
    path.write_bytes(segment([request({"web": [large_span]}).SerializeToString()]))
    store.insert_segment(path, "segment")
    (row,) = store.rows(f"SELECT {', '.join(columns)} FROM all_spans")
    return row


@pytest.mark.parametrize(
    "value",
    ["x" * LIMIT, "x" * (LIMIT + 1), "x" + "é" * LIMIT, "xx" + "😀" * LIMIT + "x"],
    ids=["within the limit", "one byte per character", "two bytes per character", "four bytes per character"],
)
def test_long_text_is_truncated(store, tmp_path, value):
    stored_value = shortened(value)
    large_span = span(attributes={"short": "y", "long": value})
    row = insert_and_select(store, tmp_path, large_span, "attributes", "attribute_types", "marks", "dropped_attributes")
    assert row == {
        "attributes": {"short": "y", "long": stored_value},
        "attribute_types": "ss",
        "marks": 0 if value == stored_value else 8,
        "dropped_attributes": 0,
    }


def test_excess_attributes_events_and_links_are_counted_as_dropped(store, tmp_path):
    many = key_values({f"key{number}": number for number in range(1030)})
    large_span = span()
    large_span.attributes.extend(many)
    large_span.dropped_attributes_count = 5
    large_span.events.extend([Span.Event(name="large", attributes=many)] + [Span.Event(name="e")] * 1025)
    large_span.links.extend([Span.Link(attributes=many, trace_id=b"t" * 16)] + [Span.Link(trace_id=b"t" * 16)] * 1026)
    row = insert_and_select(
        store,
        tmp_path,
        large_span,
        "[dropped_attributes, dropped_events, dropped_links] AS dropped",
        "[length(attributes), length(attribute_types), length(events), length(links)] AS lengths",
        "(events[1].dropped_attributes, length(events[1].attributes), length(events[1].attribute_types)) AS event",
        "(links[1].dropped_attributes, length(links[1].attributes)) AS link",
        "attributes['key1023'] AS last",
        "marks",
    )
    assert row == {
        "dropped": [11, 2, 3],
        "lengths": [1024, 1024, 1024, 1024],
        "event": (6, 1024, 1024),
        "link": (6, 1024),
        "last": "1023",
        "marks": 8,
    }


@pytest.mark.parametrize("column", ["events", "links"])
def test_long_values_of_events_and_links_mark_the_span(store, tmp_path, column):
    large_span, long = span(), key_values({"long": "x" * (LIMIT + 1)})
    (large_span.events.add() if column == "events" else large_span.links.add()).attributes.extend(long)
    assert insert_and_select(store, tmp_path, large_span, f"length({column}[1].attributes['long']) AS n", "marks") == {
        "n": SHORTENED_BYTES,
        "marks": 8,
    }


def test_resources_have_the_same_limits(store, tmp_path):
    many = {f"key{number:04}": "x" * (LIMIT + 1) if number == 0 else "y" for number in range(1030)}
    export_request = request({"web": [span()]})
    export_request.resource_spans[0].resource.attributes.extend(key_values(many))
    path = tmp_path / "segment.frames"
    path.write_bytes(segment([export_request.SerializeToString()]))
    store.insert_segment(path, "segment")
    (row,) = store.rows(
        "SELECT length(attributes) AS count, length(attributes['key0000']) AS long, dropped_attributes AS dropped, "
        "length(attribute_types) AS types, id = (SELECT resource_id FROM all_spans) AS is_referenced FROM resources"
    )
    assert row == {"count": 1024, "long": SHORTENED_BYTES, "dropped": 7, "types": 1024, "is_referenced": 1}


def test_truncated_resources_do_not_mark_spans_and_names_are_not_truncated(store, tmp_path):
    long, many = "x" * (LIMIT + 1), key_values({f"key{number}": "y" for number in range(1030)})
    span_with_long_name = span(long)
    span_with_long_name.status.message = long
    export_request = request({long: [span_with_long_name]})
    (resource_spans,) = export_request.resource_spans
    resource_spans.resource.attributes.extend(many)
    resource_spans.scope_spans[0].scope.name = long
    resource_spans.scope_spans[0].scope.attributes.extend(many)
    path = tmp_path / "segment.frames"
    path.write_bytes(segment([export_request.SerializeToString()]))
    store.insert_segment(path, "segment")
    (row,) = store.rows(
        "SELECT marks, dropped_attributes AS dropped, length(scope_attributes) AS count, "
        "[length(service), length(name), length(scope_name), length(status_message)] AS lengths FROM all_spans"
    )
    assert row == {"marks": 0, "dropped": 0, "count": 1024, "lengths": [LIMIT + 1] * 4}


def test_truncated_spans_are_counted_by_operation(store, tmp_path):
    spans = [span("long", attributes={"a": "x" * (LIMIT + 1)}), span("long"), span("short")]
    path = tmp_path / "segment.frames"
    path.write_bytes(segment([request({"web": spans}).SerializeToString()]))
    store.insert_segment(path, "segment")
    for table in ("red_1m", "red_1h", "red_1d"):
        rows = store.rows(f"SELECT operation, sum(truncated) AS n FROM {table} GROUP BY operation ORDER BY operation")
        assert rows == [{"operation": "long", "n": 1}, {"operation": "short", "n": 0}]
