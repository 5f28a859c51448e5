"""The minutes in which the spans of traces count, from `trace_index`.

Each day in which an id is looked up costs a read. So only the days around the new spans are searched, and those to
which a long span reaches from there.
"""

# ruff: noqa: S608 - only constants and encoded arrays are inserted into statements

from collections.abc import Collection, Iterable
from string import Template
from typing import NamedTuple

import numpy as np
from spanhouse_calls.regions import minutes_between
from spanhouse_runtime.units import DAY_S

from spanhouse_collector.corrections.terms import IN_SLICE, SpanSearch, Trace, in_traces

MAX_TRACE_SPANS = 100_000
"""A larger trace is not judged again, or a server that leaks its context would have it read in each step."""

_EXTENTS = Template(f"""
SELECT tenant, trace_id, toUnixTimestamp(toStartOfMinute(min(s.first))) AS first,
    toUnixTimestamp(toStartOfMinute(max(s.last))) AS last, toInt64(sum(s.spans)) AS spans
FROM trace_index AS s
WHERE day IN $days AND $traces AND cityHash64(trace_id) {IN_SLICE}
GROUP BY tenant, trace_id
HAVING spans <= {MAX_TRACE_SPANS} AND $having
""")
_LONG_SPANS = """
SELECT DISTINCT toUInt16(toDate(start_minute)) AS first, toUInt16(toDate(minute)) AS last FROM long_spans
WHERE minute >= {since:UInt32} AND first < last
"""


class Extent(NamedTuple):
    """The first and the last minute of a trace in unix seconds, and its number of spans."""

    first: int
    last: int
    spans: int


class ExtentReader(SpanSearch):
    _days: Collection[int] = ()

    async def look_around(self, minutes: Collection[int]) -> None:
        """Choose the days for the next reads. minutes: those of the new spans."""
        near = {minute // DAY_S + offset for minute in minutes for offset in (-1, 0, 1)}
        rows = await self._rows(_LONG_SPANS, since=max(min(near), 0) * DAY_S)
        reaches = [range(row["first"], row["last"] + 1) for row in rows]
        self._days = near.union(*(reach for reach in reaches if not near.isdisjoint(reach)))

    async def read(self, traces: Collection[Trace]) -> dict[Trace, Extent]:
        if not traces:
            return {}
        extents = await self._read(in_traces(traces), "true")
        return {trace: extent for trace, extent in extents.items() if trace in traces}

    async def read_divided(self, spans: str) -> dict[Trace, Extent]:
        """Return the extents of the traces of some spans, unless one segment has the whole trace among these."""
        source = f"FROM spans_v2 AS s WHERE {spans} AND cityHash64(trace_id) {IN_SLICE}"
        sizes = f"SELECT tenant, trace_id, toInt64(count()) {source} GROUP BY tenant, trace_id, arrived"
        return await self._read(
            f"trace_id IN (SELECT trace_id {source})", f"(tenant, trace_id, spans) NOT IN ({sizes})"
        )

    async def _read(self, traces: str, having: str) -> dict[Trace, Extent]:
        days = [str(np.datetime64(day, "D")) for day in sorted(self._days) if day >= 0]
        rows = await self._select(_EXTENTS.substitute(days=days, traces=traces, having=having))
        return {Trace(row["tenant"], row["trace_id"]): Extent(row["first"], row["last"], row["spans"]) for row in rows}


def minutes_of(extents: Iterable[Extent]) -> set[int]:
    bounds = np.array([(extent.first, extent.last) for extent in extents], np.int64).reshape(-1, 2)
    return set(minutes_between(bounds[:, 0], bounds[:, 1]).tolist())
