"""Search for the time range of a trace in the trace index, so that a query for its spans reads few other spans."""

import struct
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

from spanhouse_runtime.units import DAY_NS

from spanhouse_query.http_api.problems import Problem, invalid_parameter, not_found
from spanhouse_query.store_access.reader import ALL_ENVIRONMENTS, SMALL_READ, Reader
from spanhouse_query.store_access.time_range import MAX_INT64
from spanhouse_query.traces.copies import SPANS, is_unexpired, read_copies
from spanhouse_query.traces.short_ids import find_short_id

MAX_SPANS = 100_000
"""Limit for one analysis, which ignores later spans."""

CORRECTED_SPANS = (
    "Spans with corrected times. A span with a wrong clock, and an imported one that is older than 30 days and its "
    "retention, starts at its arrival. A negative duration becomes 0."
)
TRUNCATED_SPANS = (
    "Spans of which a part was dropped: the middle of values larger than 2 MiB, and "
    "attributes, events and links after the first 1,024. The OTLP fields for dropped items include them."
)

_IN_EXTENT = (
    "ts >= fromUnixTimestamp64Nano({first:Int64}, 'UTC') AND ts <= fromUnixTimestamp64Nano({last:Int64}, 'UTC')"
)
TRACE_ID_IN = "trace_id IN {trace_ids:Array(FixedString(16))}"
"""SQL condition that selects traces. `bind_trace_ids` returns the value of its parameter."""

# A trace has several rows until they are merged. Adding them up here takes less time than ClickHouse needs to plan it.
EXTENTS_SQL = f"""
SELECT trace_id, spans, first, last, corrected, truncated, uses, root.missing
FROM trace_index
PREWHERE tenant = {{tenant:String}} AND {TRACE_ID_IN}
"""
_EXTENT_ROW = struct.Struct("<16sqqqqqH?")
_SIZES_SQL = """
SELECT
    lower(hex(trace_id)) AS id, count() AS spans,
    toUnixTimestamp64Nano(min(ts)) AS first, toUnixTimestamp64Nano(max(ts)) AS last,
    countIf(bitAnd(marks, 3) != 0) AS corrected, countIf(bitAnd(marks, 8) != 0) AS truncated
FROM spans_v2
WHERE %s
GROUP BY trace_id
"""
ALL_COLUMNS = 0xFFFF
"""Value of `trace_index.uses` for spans about which nothing is known."""
_HAS_ARCHIVED_SPANS = 1 << 8  # in `trace_index.uses`; these are only among the copies
_ID_DIGITS = 32
_MAX_CANDIDATES = 10
ID_PREFIX_SQL = """
SELECT DISTINCT lower(hex(trace_id)) AS id
FROM (SELECT tenant, trace_id FROM trace_index UNION ALL SELECT tenant, trace_id FROM important_spans)
WHERE tenant = {tenant:String}
    AND (trace_id = toFixedString(unhex({short:String}), 16)
        OR trace_id BETWEEN toFixedString(unhex({least:String}), 16) AND toFixedString(unhex({greatest:String}), 16))
ORDER BY id
LIMIT {most:UInt32}
"""


@dataclass(frozen=True, slots=True)
class TraceExtent:
    """Time range in which all spans of one or more traces count.

    sizes: number of spans of each trace, by trace id.
    first, last: bounds of the column `ts`, in nanoseconds since 1970.
    corrected: number of spans whose times were corrected, see CORRECTED_SPANS.
    truncated: number of spans of which a part was dropped, see TRUNCATED_SPANS.
    uses: bits for the rarely filled columns that the spans need, see native/src/traces/rare_columns.rs.
    has_copies: whether the spans are also read from the copies of important traces.
    """

    sizes: Mapping[str, int]
    first: int
    last: int
    corrected: int = 0
    truncated: int = 0
    uses: int = ALL_COLUMNS
    has_copies: bool = False

    @property
    def trace_ids(self) -> tuple[str, ...]:
        return tuple(self.sizes)

    @property
    def spans(self) -> int:
        return sum(self.sizes.values())

    @property
    def where(self) -> str:
        """SQL condition that selects the spans of the traces. It needs the query parameters in `parameters`."""
        return f"tenant = {{tenant:String}} AND {TRACE_ID_IN} AND {_IN_EXTENT} {ALL_ENVIRONMENTS}"

    @property
    def parameters(self) -> dict[str, Any]:
        return {"trace_ids": bind_trace_ids(self.sizes), "first": self.first, "last": self.last}

    def with_copies(self, sql: str) -> str:
        """Return the query to run instead of one for these spans, so that it also finds those that have expired."""
        return SPANS.include_copies(sql, self.where) if self.has_copies else sql

    def __add__(self, other: TraceExtent) -> TraceExtent:
        added_sizes = {trace_id: self.sizes.get(trace_id, 0) + spans for trace_id, spans in other.sizes.items()}
        return TraceExtent(
            {**self.sizes, **added_sizes},
            min(self.first, other.first),
            max(self.last, other.last),
            self.corrected + other.corrected,
            self.truncated + other.truncated,
            self.uses | other.uses,
            self.has_copies or other.has_copies,
        )


NO_TRACES = TraceExtent({}, MAX_INT64, 0, uses=0)
"""Start value to add up the extents of several traces with `sum`."""


def bind_trace_ids(trace_ids: Iterable[str]) -> list[bytes]:
    return [bytes.fromhex(trace_id) for trace_id in trace_ids]


async def read_extents(reader: Reader, trace_ids: Sequence[str]) -> dict[str, TraceExtent]:
    """Return the time range of each stored trace by its id, without the copies of important traces."""
    return (await _read_index(reader, trace_ids))[0]


async def _read_index(reader: Reader, trace_ids: Sequence[str]) -> tuple[dict[str, TraceExtent], set[str]]:
    """Return the extents of traces, and the ids of those of which no span can have expired."""
    if not trace_ids:
        return {}, set()
    rows = await reader.raw(EXTENTS_SQL, output="RowBinary", settings=SMALL_READ, trace_ids=bind_trace_ids(trace_ids))
    extents: dict[str, TraceExtent] = {}
    unexpired = set()
    for binary_id, spans, first, last, corrected, truncated, uses, lacks_root in _EXTENT_ROW.iter_unpack(rows):
        trace_id = binary_id.hex()
        # The spans of a row count on one day, although long ones may have started much earlier.
        part = TraceExtent({trace_id: spans}, max(first, last // DAY_NS * DAY_NS), last, corrected, truncated, uses)
        extents[trace_id] = extents[trace_id] + part if trace_id in extents else part
        if not lacks_root and is_unexpired(first, reader.spans_start):
            unexpired.add(trace_id)
    return extents, {trace_id for trace_id in unexpired if not extents[trace_id].uses & _HAS_ARCHIVED_SPANS}


async def _locate_copies(
    reader: Reader, trace_ids: set[str], originals: Mapping[str, TraceExtent]
) -> dict[str, TraceExtent]:
    """Return the extents of the traces that have a copy. They include late spans that are not copied yet."""
    copies = await read_copies(reader, trace_ids) if trace_ids else {}
    if not copies:
        return {}
    parts = [TraceExtent({trace_id: copy.spans}, copy.start, copy.last) for trace_id, copy in copies.items()]
    parts += [originals[trace_id] for trace_id in copies if trace_id in originals]
    extent = replace(sum(parts, NO_TRACES), has_copies=True)
    rows = await reader.rows(extent.with_copies(_SIZES_SQL % extent.where), extent.parameters)
    return {row["id"]: TraceExtent({row.pop("id"): row.pop("spans")}, **row, has_copies=True) for row in rows}


async def locate_traces(reader: Reader, trace_ids: Sequence[str]) -> list[TraceExtent]:
    """Return the time range of each trace, in the order of the ids. Traces that are not stored are skipped."""
    extents, unexpired = await _read_index(reader, trace_ids)
    extents |= await _locate_copies(reader, set(trace_ids) - (set() if reader.find_damage() else unexpired), extents)
    return [extents[trace_id] for trace_id in trace_ids if trace_id in extents]


async def locate_trace(reader: Reader, trace_id: str, parameter: str = "trace_id") -> TraceExtent:
    """Return the time range in which the spans of a trace count.

    trace_id: id of the trace, or a unique prefix of it.
    parameter: name of the request parameter with the id, for error messages.

    Raises Problem if no trace or more than one trace has this id or prefix.
    """
    full_id = trace_id if len(trace_id) == _ID_DIGITS else await _complete_id(reader, trace_id, parameter)
    extents = await locate_traces(reader, [full_id]) if full_id else []
    damage = reader.find_damage()
    if not extents or (damage and not await _has_spans(reader, extents[0])):
        detail = f"there is no trace {trace_id}{'' if len(trace_id) == _ID_DIGITS else '…'}"
        raise missing_trace(reader, f"{detail}. {damage.message}" if damage else detail)
    return extents[0]


def missing_trace(reader: Reader, detail: str = "trace not found") -> Problem:
    """Return the error for a trace that the store lacks: 404, or 503 if acknowledged data may still have it."""
    if reader.complete_until is None:
        return not_found(detail)
    detail = "the trace is not stored, but it may be in acknowledged data that waits for its insert; try again"
    problem = Problem(503, "not-stored-yet", "Not stored yet", detail)
    problem.headers |= reader.freshness_headers
    return problem


async def _has_spans(reader: Reader, extent: TraceExtent) -> bool:
    """Return whether the spans of a trace are stored. The index stays if their part is lost."""
    return extent.has_copies or bool(await reader.rows(_SIZES_SQL % extent.where, extent.parameters))


async def _complete_id(reader: Reader, prefix: str, parameter: str) -> str | None:
    """Return the stored trace id that begins with a prefix, or None. Raises Problem if several ids do.

    If the prefix is itself a complete 64-bit id, which is stored with leading zeros, that id takes precedence.
    """
    short_id = prefix.zfill(_ID_DIGITS)
    least, greatest = prefix.ljust(_ID_DIGITS, "0"), prefix.ljust(_ID_DIGITS, "f")
    rows = await reader.rows(ID_PREFIX_SQL, short=short_id, least=least, greatest=greatest, most=_MAX_CANDIDATES + 1)
    if any(row["id"] == short_id for row in rows):
        return short_id
    if len(rows) > 1:
        number = f"more than {_MAX_CANDIDATES}" if len(rows) > _MAX_CANDIDATES else str(len(rows))
        detail = f"{number} traces begin with {prefix}: use more digits"
        raise invalid_parameter(parameter, detail, allowed=[row["id"] for row in rows[:_MAX_CANDIDATES]])
    return rows[0]["id"] if rows else await find_short_id(reader, prefix)
