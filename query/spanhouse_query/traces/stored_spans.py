"""Reading of complete spans from the store.

The SQL query hardly uses functions, because ClickHouse needs more time to analyse them than to read the spans of most
traces.
"""

from __future__ import annotations

from operator import attrgetter
from typing import Any, NamedTuple

import orjson

from spanhouse_query.store_access.reader import Reader
from spanhouse_query.traces.extent import TraceExtent
from spanhouse_query.traces.span_ranges import SpanRange, range_condition

Pairs = list[tuple[str, str]]


class TypedAttributes(NamedTuple):
    """Attributes of a span, an event, a link, a scope or a resource.

    pairs: keys and values. All values are texts.
    types: string with one letter for the type of each value (schema/0001_traces.sql).
    """

    pairs: Pairs
    types: str


class Event(NamedTuple):
    """An event of a span. time: nanoseconds since 1970."""

    time: int
    name: str
    attributes: TypedAttributes
    dropped_attributes: int


class Link(NamedTuple):
    """A link from a span to another span, with hexadecimal ids."""

    trace_id: str
    span_id: str
    trace_state: str
    attributes: TypedAttributes
    dropped_attributes: int
    flags: int


class Scope(NamedTuple):
    """Instrumentation scope of a span, which names the library that created the span."""

    name: str
    version: str
    attributes: TypedAttributes
    schema_url: str


class StoredSpan(NamedTuple):
    """A span as stored, with hexadecimal ids.

    start: start as reported, in nanoseconds since 1970.
    ts: start, or the arrival if the reported start was implausible.
    marks: bits that tell which parts of the span were corrected or truncated, see schema/0001_traces.sql.
    parent_span_id: id of the parent, empty for a root span.
    """

    trace_id: str
    start: int
    ts: int
    marks: int
    span_id: str
    parent_span_id: str
    service: str
    name: str
    kind: int
    duration: int
    status: int
    status_message: str
    resource_id: int
    scope: Scope
    attributes: TypedAttributes
    events: list[Event]
    links: list[Link]
    trace_state: str
    flags: int
    dropped_attributes: int
    dropped_events: int
    dropped_links: int


SPANS_SQL = """
SELECT
    hex(trace_id), toUnixTimestamp64Nano(ts), clock_offset, marks, hex(span_id), hex(parent_span_id), service, name,
    kind::Int8, duration, status::Int8, status_message, resource_id,
    scope_name, scope_version, scope_attributes, scope_attribute_types, scope_schema_url,
    attributes, attribute_types, events,
    arrayMap(
        l -> (hex(l.1), hex(l.2), l.trace_state, l.attributes, l.attribute_types, l.dropped_attributes, l.flags),
        links),
    trace_state, flags, dropped_attributes, dropped_events, dropped_links
FROM all_spans
WHERE %s
"""
_NO_PARENT = "0" * 16
_WRAP = 1 << 64


async def read_spans(reader: Reader, extent: TraceExtent, span_range: SpanRange | None = None) -> list[StoredSpan]:
    """Return the spans of some traces, or a range of them, sorted by start and id."""
    where, parameters = range_condition(extent, span_range)
    spans = [_span(*orjson.loads(line)) for line in await reader.json_lines(SPANS_SQL % where, **parameters)]
    return sorted(spans, key=attrgetter("start", "span_id"))


def _span(*row: Any) -> StoredSpan:
    trace_id, ts, offset, marks, span_id, parent, service, name, kind, duration, status, message, resource_id, *rest = (
        row
    )
    scope_name, scope_version, scope_attributes, scope_types, scope_url, attributes, types, events, links, *last = rest
    return StoredSpan(
        trace_id.lower(),
        (ts + offset) % _WRAP,
        ts,
        marks,
        span_id.lower(),
        "" if parent == _NO_PARENT else parent.lower(),
        service,
        name,
        kind,
        duration,
        status,
        message,
        resource_id,
        Scope(scope_name, scope_version, TypedAttributes(scope_attributes, scope_types), scope_url),
        TypedAttributes(attributes, types),
        [_event(*event) for event in events],
        [_link(*link) for link in links],
        *last,
    )


def _event(time: int, name: str, pairs: Pairs, types: str, dropped_attributes: int) -> Event:
    return Event(time, name, TypedAttributes(pairs, types), dropped_attributes)


def _link(
    trace_id: str, span_id: str, state: str, pairs: Pairs, types: str, dropped_attributes: int, flags: int
) -> Link:
    return Link(trace_id.lower(), span_id.lower(), state, TypedAttributes(pairs, types), dropped_attributes, flags)
