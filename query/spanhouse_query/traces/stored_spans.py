"""Reading of complete spans from the store.

The SQL query hardly uses functions, because ClickHouse needs more time to analyse them than to read the spans of most
traces. For the same reason, it names the PREWHERE condition instead of leaving that to the optimizer.
"""

from collections import defaultdict
from dataclasses import dataclass, replace
from operator import attrgetter
from typing import Any, NamedTuple

import orjson
from anyio import to_thread
from spanhouse_storage.semantics.span_columns import IMPLAUSIBLE_TIME, IMPLIED_FAILURE

from spanhouse_query.filters.literals import KINDS, STATUSES
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.store_access.reader import SMALL_READ
from spanhouse_query.traces.extent import ALL_COLUMNS, TraceExtent
from spanhouse_query.traces.span_ranges import SMALL_TRACE, SpanRange, range_condition

type Pairs = list[tuple[str, str]]


class TypedAttributes(NamedTuple):
    """Attributes of a span, an event, a link, a scope or a resource.

    pairs: keys and values. All values are strings.
    types: string with one letter for the type of each value (schema/traces.sql).
    """

    pairs: Pairs
    types: str

    def typed_value(self, key: str) -> str:
        """Return the first value of a key after the letter of its type, or an empty text if there is none."""
        values = (letter + text for (other, text), letter in zip(self.pairs, self.types, strict=True) if other == key)
        return next(values, "")

    def text(self, key: str) -> str:
        """Return the first value of a key, or an empty text if there is none."""
        return self.typed_value(key)[1:]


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
    marks: bits that tell which parts of the span were corrected or truncated, and how it counts (`span_columns.py`).
    parent_span_id: id of the parent, empty for a root span. peer: what it calls, as `spanhouse_calls` reads it.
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
    peer: str

    @property
    def is_error(self) -> bool:
        """Whether the span has failed, by its status or its attributes."""
        return STATUSES[self.status] == "error" or bool(self.marks & IMPLIED_FAILURE)


_COMMON_COLUMNS = """hex(trace_id), toUnixTimestamp64Nano(ts), hex(span_id), hex(parent_span_id), service, name, kind,
    duration, status, resource_id, scope_name, scope_version, attributes, attribute_types, flags, peer"""
_LINKS = """arrayMap(
        l -> (hex(l.1), hex(l.2), l.trace_state, l.attributes, l.attribute_types, l.dropped_attributes, l.flags),
        links)"""
# For each bit of `trace_index.uses`: the expressions for its columns, and their values if the bit is not set.
_RARE_COLUMNS: tuple[dict[str, object], ...] = (
    {"status_message": ""},
    {"events": ()},
    {_LINKS: ()},
    {"scope_attributes": (), "scope_attribute_types": ""},
    {"scope_schema_url": ""},
    {"trace_state": ""},
    {"dropped_attributes": 0, "dropped_events": 0, "dropped_links": 0},
    {"marks": 0, "clock_offset": 0},
)
_DEFAULTS = {column: default for columns in _RARE_COLUMNS for column, default in columns.items()}
_KINDS, _STATUSES = ({name: number for number, name in enumerate(names)} for names in (KINDS, STATUSES))
_TRACE_ID = slice(2, 34)  # in a line of the result, after ["
_NO_PARENT = "0" * 16
_WRAP = 1 << 64
# Parsing this on the event loop takes a few milliseconds.
_MAX_BYTES_ON_EVENT_LOOP = 1 << 17


@dataclass(frozen=True, slots=True)
class SpanLines:
    """Spans as lines of the query result. uses: the rare columns that they have."""

    lines: list[bytes]
    uses: int

    @property
    def nbytes(self) -> int:
        return sum(50 + len(line) for line in self.lines)

    def parse(self) -> list[StoredSpan]:
        columns = _used_columns(self.uses)
        return [_span(columns, *orjson.loads(line)) for line in self.lines]


def _used_columns(uses: int) -> list[str]:
    return [column for bit, columns in enumerate(_RARE_COLUMNS) if uses >> bit & 1 for column in columns]


def _columns_sql(uses: int) -> str:
    return ", ".join([_COMMON_COLUMNS, *_used_columns(uses)])


def spans_sql(where: str, uses: int, clause: str = "PREWHERE") -> str:
    """Build the SQL query for complete spans. uses: the bits of the rare columns to select."""
    return f"""
SELECT
    {_columns_sql(uses)}
FROM spans_v2
{clause} {where}
"""


async def read_stored_spans(
    context: RequestContext, extent: TraceExtent, span_range: SpanRange | None = None
) -> list[StoredSpan]:
    """Return the spans of some traces, or a range of them, sorted by start and id."""
    if span_range:
        parts = [await _read_lines(context, extent, span_range, ALL_COLUMNS)]
    else:
        parts = await _read_whole_traces(context, extent)
    is_small = sum(part.nbytes for part in parts) <= _MAX_BYTES_ON_EVENT_LOOP
    return _parse(parts) if is_small else await to_thread.run_sync(_parse, parts)


async def read_first_spans(
    context: RequestContext, where: str, order: str, limit: int, parameters: dict[str, Any]
) -> list[StoredSpan]:
    """Return the first spans that satisfy a condition, of any traces. where, order: SQL."""
    sql = f"SELECT {_columns_sql(ALL_COLUMNS)} FROM spans_v2 WHERE {where} ORDER BY {order} LIMIT {limit:d}"
    lines = await context.reader.json_lines(sql, **parameters)
    return await to_thread.run_sync(SpanLines(lines, ALL_COLUMNS).parse)


def _parse(parts: list[SpanLines]) -> list[StoredSpan]:
    return sorted((span for part in parts for span in part.parse()), key=attrgetter("start", "span_id"))


async def _read_lines(
    context: RequestContext, extent: TraceExtent, span_range: SpanRange | None, uses: int
) -> SpanLines:
    where, parameters = range_condition(extent, span_range)
    settings = SMALL_READ if extent.spans <= SMALL_TRACE else None
    lines = await context.reader.json_lines(extent.with_copies(spans_sql(where, uses)), settings=settings, **parameters)
    return SpanLines(lines, uses)


async def _read_whole_traces(context: RequestContext, extent: TraceExtent) -> list[SpanLines]:
    """Read the traces that are not cached, because users open the results of a search, and dashboards repeat it.

    Spans are stored before the index counts them, so that this number is the version of a trace. It falls when copies
    are deleted, so a trace with repeated ids is not cached.
    """
    cache = context.cache
    cached = {trace_id: cache.get(("trace", trace_id), SpanLines, size) for trace_id, size in extent.sizes.items()}
    parts = [trace for trace in cached.values() if trace]
    missing = replace(extent, sizes={trace_id: size for trace_id, size in extent.sizes.items() if not cached[trace_id]})
    if not missing.sizes:
        return parts
    result = await _read_lines(context, missing, None, extent.uses)
    traces = _group_by_trace(result.lines)
    if extent.uses != ALL_COLUMNS and any(len(traces[trace_id]) != size for trace_id, size in missing.sizes.items()):
        # Spans that the index does not count yet may need other columns.
        result = await _read_lines(context, missing, None, ALL_COLUMNS)
        traces = _group_by_trace(result.lines)
    for trace_id, size in missing.sizes.items():
        if len({line.split(b",", 3)[2] for line in traces[trace_id]}) == len(traces[trace_id]) == size:
            cache.put(("trace", trace_id), SpanLines(traces[trace_id], result.uses), size)
    return [*parts, result]


def _group_by_trace(lines: list[bytes]) -> defaultdict[str, list[bytes]]:
    traces = defaultdict(list)
    for line in lines:
        traces[line[_TRACE_ID].decode().lower()].append(line)
    return traces


def _span(rare_columns: list[str], *row: Any) -> StoredSpan:
    trace_id, ts, span_id, parent, service, name, kind, duration, status, resource_id, *rest = row
    scope_name, scope_version, attributes, types, flags, peer, *rare_values = rest
    rare: dict[str, Any] = _DEFAULTS | dict(zip(rare_columns, rare_values, strict=True))
    start = ts + rare["clock_offset"]
    scope_attributes = TypedAttributes(rare["scope_attributes"] or [], rare["scope_attribute_types"])
    return StoredSpan(
        trace_id.lower(),
        start % _WRAP,
        ts if rare["marks"] & IMPLAUSIBLE_TIME else start,
        rare["marks"],
        span_id.lower(),
        "" if parent == _NO_PARENT else parent.lower(),
        service,
        name,
        _KINDS[kind],
        duration,
        _STATUSES[status],
        rare["status_message"],
        resource_id,
        Scope(scope_name, scope_version, scope_attributes, rare["scope_schema_url"]),
        TypedAttributes(attributes, types),
        [_event(*event) for event in rare["events"]],
        [_link(*link) for link in rare[_LINKS]],
        rare["trace_state"],
        flags,
        rare["dropped_attributes"],
        rare["dropped_events"],
        rare["dropped_links"],
        peer,
    )


def _event(time: int, name: str, pairs: Pairs, types: str, dropped_attributes: int) -> Event:
    return Event(time, name, TypedAttributes(pairs, types), dropped_attributes)


def _link(
    trace_id: str, span_id: str, state: str, pairs: Pairs, types: str, dropped_attributes: int, flags: int
) -> Link:
    return Link(trace_id.lower(), span_id.lower(), state, TypedAttributes(pairs, types), dropped_attributes, flags)
