"""Ranges of a trace's spans, which are sorted by start and span id.

Clients can request a trace in pages. Spans that arrive later do not move other spans to another page.

The server splits a large trace into ranges of limited size, so that it needs little memory here and in ClickHouse. A
resource is repeated in each range with its spans, which OTLP allows.
"""

import re
from collections.abc import AsyncIterator
from dataclasses import dataclass
from typing import Any

from spanhouse_query.http_api.problems import invalid_parameter
from spanhouse_query.store_access.reader import Reader
from spanhouse_query.traces.extent import TraceExtent

# Stored bytes of a range, with 100 for the ids and numbers of each span.
# Encoding it needs about twenty times as much memory.
RANGE_BYTES = 2 << 20
# Smaller traces are not split, which saves the query for the sizes of their spans.
SMALL_TRACE = 2_000

START = "(toUnixTimestamp64Nano(ts) + clock_offset)::UInt64"
IN_RANGE = f"""({START}, span_id) >= ({{since:UInt64}}, unhex({{since_id:String}})::FixedString(8))
    AND ({{open:Bool}} OR ({START}, span_id) < ({{until:UInt64}}, unhex({{until_id:String}})::FixedString(8)))"""
RANGES_SQL = f"""
SELECT min(place).1 AS start, lower(hex(min(place).2)) AS id
FROM
(
    SELECT
        place,
        intDiv(
            sum(bytes) OVER (ORDER BY place ROWS BETWEEN UNBOUNDED PRECEDING AND CURRENT ROW), {{part_bytes:UInt64}}
        ) AS part
    FROM
    (
        SELECT ({START}, span_id) AS place, 100 + byteSize(name, status_message, attributes, events, links) AS bytes
        FROM spans_v2
        WHERE %s
    )
)
GROUP BY part
ORDER BY part
"""

SPAN_SQL = f"""
SELECT {START} AS start
FROM spans_v2
WHERE %s AND span_id = unhex({{span_id:String}})::FixedString(8)
ORDER BY start
LIMIT 1
"""

NEXT_PAGE_SQL = f"""
SELECT DISTINCT {START} AS start, lower(hex(span_id)) AS id
FROM spans_v2
WHERE %s
ORDER BY start, id
LIMIT 1 OFFSET {{spans:UInt32}}
"""


@dataclass(frozen=True, slots=True)
class SpanPosition:
    """Position of a span in its trace. start: as reported, in nanoseconds since 1970. id: id of the span."""

    start: int
    id: str


_FIRST = SpanPosition(0, "00" * 8)


@dataclass(frozen=True, slots=True)
class SpanRange:
    """Range of a trace's sorted spans.

    since: position of the first span.
    until: position before which the range ends. None means the end of the trace.
    spans: maximum number of spans in the range.
    """

    since: SpanPosition
    until: SpanPosition | None
    spans: int | None = None

    @property
    def parameters(self) -> dict[str, Any]:
        until = self.until or _FIRST
        return {
            "since": self.since.start,
            "since_id": self.since.id,
            "open": self.until is None,
            "until": until.start,
            "until_id": until.id,
        }


def range_condition(extent: TraceExtent, span_range: SpanRange | None) -> tuple[str, dict[str, Any]]:
    """Return the SQL condition for a range of the spans of some traces, or for all spans, and its parameters."""
    if span_range is None:
        return extent.where, extent.parameters
    return f"{extent.where} AND {IN_RANGE}", {**extent.parameters, **span_range.parameters}


async def find_span(reader: Reader, extent: TraceExtent, span_id: str) -> SpanRange | None:
    """Return the range that contains only the span with this id, or None if the trace has no such span."""
    rows = await reader.rows(extent.with_copies(SPAN_SQL % extent.where), {**extent.parameters, "span_id": span_id})
    if not rows:
        return None
    start = rows[0]["start"]
    next_id = int(span_id, 16) + 1
    until = SpanPosition(start, f"{next_id:016x}") if next_id < 1 << 64 else SpanPosition(start + 1, _FIRST.id)
    return SpanRange(SpanPosition(start, span_id), until, 1)


async def split_spans(
    reader: Reader, extent: TraceExtent, page: SpanRange | None = None, part_bytes: int = RANGE_BYTES
) -> AsyncIterator[SpanRange | None]:
    """Split the spans of some traces into consecutive ranges of limited size.

    page: range of spans to split. None splits all spans.
    part_bytes: approximate size of the stored spans in a range.

    Yields at least one range. A single None means all spans.
    """
    spans = extent.spans if page is None or page.spans is None else page.spans
    if spans <= SMALL_TRACE and part_bytes == RANGE_BYTES:
        yield page
        return
    where, parameters = range_condition(extent, page)
    rows = await reader.rows(extent.with_copies(RANGES_SQL % where), parameters, part_bytes=part_bytes)
    first, end = (page.since, page.until) if page else (_FIRST, None)
    starts = [first, *(SpanPosition(row["start"], row["id"]) for row in rows[1:])]
    for since, until in zip(starts, [*starts[1:], end], strict=True):
        yield SpanRange(since, until)


async def find_page(reader: Reader, extent: TraceExtent, cursor: str | None, limit: int | None) -> SpanRange:
    """Return the range of a trace's spans for one page of a response.

    cursor: cursor of the page. None selects the first page.
    limit: maximum number of spans on the page. None selects all remaining spans.

    On the last page, `until` of the range is None.
    """
    rest = SpanRange(_FIRST if cursor is None else _parse_cursor(cursor), None)
    if limit is None:
        return rest
    where, parameters = range_condition(extent, rest)
    rows = await reader.rows(extent.with_copies(NEXT_PAGE_SQL % where), parameters, spans=limit)
    return SpanRange(rest.since, SpanPosition(rows[0]["start"], rows[0]["id"]) if rows else None, limit)


def format_cursor(position: SpanPosition) -> str:
    return f"{position.start:016x}{position.id}"


def _parse_cursor(cursor: str) -> SpanPosition:
    if not re.fullmatch("[0-9a-f]{32}", cursor):
        raise invalid_parameter("cursor", "not a cursor of this service")
    return SpanPosition(int(cursor[:16], 16), cursor[16:])
