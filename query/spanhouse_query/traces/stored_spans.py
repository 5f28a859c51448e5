"""Reading of complete spans from the store.

The SQL query hardly uses functions, because ClickHouse needs more time to analyse them than to read the spans of most
traces. For the same reason, it names the PREWHERE condition instead of leaving that to the optimizer.
"""

from __future__ import annotations

from collections import defaultdict
from dataclasses import dataclass, replace
from operator import attrgetter
from typing import Any, NamedTuple

import orjson
from spanhouse_storage.span_columns import IMPLAUSIBLE_TIME

from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.traces.extent import TraceExtent
from spanhouse_query.traces.span_ranges import SpanRange, range_condition

Pairs = list[tuple[str, str]]


class TypedAttributes(NamedTuple):
    """Attributes of a span, an event, a link, a scope or a resource.

    pairs: keys and values. All values are strings.
    types: string with one letter for the type of each value (schema/0001_traces.sql).
    """

    pairs: Pairs
    types: str

    def typed_value(self, key: str) -> str:
        """Return the first value of a key after the letter of its type, or an empty text if there is none."""
        values = (letter + text for (other, text), letter in zip(self.pairs, self.types, strict=True) if other == key)
        return next(values, "")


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


# Expressions for the columns that many tenants never fill, the rarest last. Reading them takes a sixth of the time even
# if they are empty, because each nested field is stored separately.
_OPTIONAL_COLUMNS = {
    "events": "events",
    "links": """arrayMap(
        l -> (hex(l.1), hex(l.2), l.trace_state, l.attributes, l.attribute_types, l.dropped_attributes, l.flags),
        links)""",
    "scope_attributes": "scope_attributes",
}
_TRACE_ID = slice(2, 34)  # in a line of the result, after ["
_NO_PARENT = "0" * 16
_WRAP = 1 << 64


@dataclass(frozen=True, slots=True)
class _CachedTrace:
    """All spans of a trace, as lines of the query result."""

    lines: list[bytes]

    @property
    def nbytes(self) -> int:
        return sum(50 + len(line) for line in self.lines)


@dataclass(slots=True)
class _UnusedColumns:
    """How many of the last optional columns were empty in all spans of a tenant that have been read so far."""

    count: int = len(_OPTIONAL_COLUMNS)
    nbytes: int = 0


def spans_sql(table: str, where: str, unused: int) -> str:
    """Build the SQL query for complete spans. Of the last `unused` optional columns, it only selects the lengths."""
    used = len(_OPTIONAL_COLUMNS) - unused
    optional = [sql if n < used else f"{name}.size0" for n, (name, sql) in enumerate(_OPTIONAL_COLUMNS.items())]
    return f"""
SELECT
    hex(trace_id), toUnixTimestamp64Nano(ts), clock_offset, marks, hex(span_id), hex(parent_span_id), service, name,
    kind::Int8, duration, status::Int8, status_message, resource_id,
    scope_name, scope_version, scope_attribute_types, scope_schema_url, attributes, attribute_types,
    trace_state, flags, dropped_attributes, dropped_events, dropped_links,
    {", ".join(optional)}
FROM {table}
PREWHERE {where}
"""


async def read_stored_spans(
    context: RequestContext, extent: TraceExtent, span_range: SpanRange | None = None
) -> list[StoredSpan]:
    """Return the spans of some traces, or a range of them, sorted by start and id."""
    lines = await (_read_lines(context, extent, span_range) if span_range else _read_whole_traces(context, extent))
    return sorted((_span(*orjson.loads(line)) for line in lines), key=attrgetter("start", "span_id"))


async def _read_lines(context: RequestContext, extent: TraceExtent, span_range: SpanRange | None) -> list[bytes]:
    """Read spans without the columns that their tenant does not use. If a span does use one, read them again."""
    where, parameters = range_condition(extent, span_range)
    key = "unused columns"
    columns = context.cache.get(key, _UnusedColumns) or _UnusedColumns()
    context.cache.put(key, columns)
    while True:
        unused = columns.count
        lines = await context.reader.json_lines(spans_sql(extent.table, where, unused), **parameters)
        while not _end_with_zeros(lines, columns.count):
            columns.count -= 1
        if _end_with_zeros(lines, unused):
            return lines


def _end_with_zeros(lines: list[bytes], zeros: int) -> bool:
    end = b", 0" * zeros + b"]"
    return not zeros or all(line.endswith(end) for line in lines)


async def _read_whole_traces(context: RequestContext, extent: TraceExtent) -> list[bytes]:
    """Read the traces that are not cached, because users open the results of a search, and dashboards repeat it.

    Spans never change and are stored before the index counts them, so that this number is the version of a trace.
    """

    def key(trace_id: str, spans: int) -> tuple[str, str, int]:
        return "trace", trace_id, spans

    cached = {trace_id: context.cache.get(key(trace_id, size), _CachedTrace) for trace_id, size in extent.sizes.items()}
    traces = defaultdict(list, {trace_id: trace.lines for trace_id, trace in cached.items() if trace})
    if missing := {trace_id: size for trace_id, size in extent.sizes.items() if trace_id not in traces}:
        for line in await _read_lines(context, replace(extent, sizes=missing), None):
            traces[line[_TRACE_ID].decode().lower()].append(line)
        for trace_id, size in missing.items():
            if len(traces[trace_id]) == size:
                context.cache.put(key(trace_id, size), _CachedTrace(traces[trace_id]))
    return [line for trace_id in extent.sizes for line in traces[trace_id]]


def _span(*row: Any) -> StoredSpan:
    trace_id, ts, offset, marks, span_id, parent, service, name, kind, duration, status, message, resource_id, *rest = (
        row
    )
    scope_name, scope_version, scope_types, scope_url, attributes, types, *last, events, links, scope_attributes = rest
    return StoredSpan(
        trace_id.lower(),
        (ts + offset) % _WRAP,
        ts if marks & IMPLAUSIBLE_TIME else ts + offset,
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
        Scope(scope_name, scope_version, TypedAttributes(scope_attributes or [], scope_types), scope_url),
        TypedAttributes(attributes, types),
        [_event(*event) for event in events or ()],
        [_link(*link) for link in links or ()],
        *last,
    )


def _event(time: int, name: str, pairs: Pairs, types: str, dropped_attributes: int) -> Event:
    return Event(time, name, TypedAttributes(pairs, types), dropped_attributes)


def _link(
    trace_id: str, span_id: str, state: str, pairs: Pairs, types: str, dropped_attributes: int, flags: int
) -> Link:
    return Link(trace_id.lower(), span_id.lower(), state, TypedAttributes(pairs, types), dropped_attributes, flags)
