"""Search for the minutes in which new spans change the edges of the service map.

New spans change their own minutes, and those of the other spans of their calls. Only published minutes that do not wait
for the rollup anyway are searched for the latter. Keys in `spans_v2` are computed while reading, so a search by trace
id comes first. It usually shows that there is nothing to find.
"""

# ruff: noqa: S608 - only constants are inserted into statements

from __future__ import annotations

from collections.abc import Collection, Sequence
from typing import Any

from spanhouse_calls.regions import Region
from spanhouse_calls.rollup_tables import MINUTES
from spanhouse_calls.span_sources import (
    CALLED_SOURCES,
    NATIVE_SOURCES,
    NATIVE_SPANS,
    PARENT_TABLES,
    halves,
    union,
)
from spanhouse_calls.spans import Side
from spanhouse_runtime.units import MINUTE_S
from spanhouse_storage import QueryLimits, Store

from spanhouse_collector.background_job import DatabaseTask
from spanhouse_collector.edges.units import Unit

_END_OF_TIME = 2**32 * 1000
WATERMARK = "fromUnixTimestamp64Milli({watermark:Int64}, 'UTC')"
_UNTIL = "fromUnixTimestamp64Milli({until:Int64}, 'UTC')"
_ARRIVALS = f"""
SELECT tenant, toUnixTimestamp(minute) AS start, sum(spans) AS spans
FROM
(
    SELECT tenant, minute, call_spans AS spans FROM arrivals
    WHERE stored BETWEEN {WATERMARK} AND {_UNTIL} AND call_spans > 0
    UNION ALL
    SELECT tenant, minute, 1 AS spans FROM call_halves WHERE arrived BETWEEN {WATERMARK} AND {_UNTIL}
)
GROUP BY tenant, start
"""

# The following statements read the minutes from {since} to {until}. New spans are in those from {first} to {end}.
_OF_TENANTS = "s.tenant IN {tenants:Array(String)}"
_IN_RANGE = "minute >= toDateTime({since:Int64}, 'UTC') AND minute < toDateTime({until:Int64}, 'UTC')"
PUBLISHED = f"""
SELECT DISTINCT tenant, toUnixTimestamp(minute) AS start FROM edge_versions_1m AS s
WHERE {_OF_TENANTS} AND {MINUTES.in_range}
"""
_HAS_HALVES = f"SELECT 1 FROM call_halves AS s WHERE {_OF_TENANTS} AND {_IN_RANGE} LIMIT 1"

_IS_NEW = f"{_OF_TENANTS} AND s.arrived IN (SELECT arrived FROM arrivals WHERE stored >= {WATERMARK})"
_IN_SLICE = "% {slices:UInt32} = {slice:UInt32}"
_LINKS = NATIVE_SOURCES[Side.LINK]
_ALL = (halves(), *NATIVE_SOURCES.values())

# Rows with equal keys refer to the same trace: their own, or the one that they link to.
_NEW_TRACES = union(
    [
        NATIVE_SPANS.select(["trace_id"], _IS_NEW, "first", "end"),
        _LINKS.select(["linked_trace_id"], _IS_NEW, "first", "end"),
        _LINKS.select(["linked_trace_id"], f"{_OF_TENANTS} AND (s.kind != 'consumer' OR s.operation = 'receive')"),
    ]
)
_TRACES = union(
    [
        NATIVE_SPANS.select(["tenant", "minute", "trace_id"], _OF_TENANTS),
        _LINKS.select(["tenant", "minute", "linked_trace_id"], _OF_TENANTS),
    ]
)
_WITH_NEW_TRACES = f"""
SELECT DISTINCT tenant, minute AS start FROM {_TRACES}
WHERE cityHash64(trace_id) IN (SELECT cityHash64(trace_id) AS hash FROM {_NEW_TRACES} WHERE hash {_IN_SLICE})
"""

_NEW_SPANS = union(
    [
        halves().select(["key"], f"{_OF_TENANTS} AND s.arrived >= {WATERMARK}", "first", "end"),
        *(source.select(["key"], _IS_NEW, "first", "end") for source in NATIVE_SOURCES.values()),
    ]
)
_NEW_KEYS = f"SELECT key FROM {_NEW_SPANS} WHERE key {_IN_SLICE}"
# The keys of spans that stand for the same call as one that a new span answers.
_RELATED_KEYS = f"""
SELECT key FROM {union(source.select(["key", "related"], _OF_TENANTS) for source in CALLED_SOURCES)}
WHERE related != 0 AND related IN ({_NEW_KEYS})"""
_WITH_NEW_KEYS = f"""
SELECT DISTINCT tenant, minute AS start
FROM {union(source.select(["tenant", "minute", "key"], _OF_TENANTS) for source in _ALL)}
WHERE key IN ({_NEW_KEYS} UNION ALL {_RELATED_KEYS})
"""


def new_keys_sql(parents: Region) -> str:
    """Return a query for a slice of the keys of new spans, and of the spans in a region that can be their parents."""
    queries = [_NEW_KEYS]
    for table in PARENT_TABLES:
        is_new = f"{_IS_NEW if table.has_arrivals else _OF_TENANTS} AND {parents.where(table)} AND key {_IN_SLICE}"
        queries.append(table.select(["key"], is_new, "first", "end"))
    return "\nUNION ALL\n".join(queries)


class ChangedMinutes(DatabaseTask):
    """Finds minutes whose edges must be computed again. lookback: maximum seconds between both spans of a call.

    A watermark is the time from which stored spans are new, in unix milliseconds.
    """

    def __init__(self, store: Store, limits: QueryLimits, lookback: int) -> None:
        super().__init__(store, limits)
        self._lookback = lookback

    async def count_new_spans(self, watermark: int, until: int | None = None) -> dict[Unit, int]:
        """Return the minutes with new spans that can be part of a call, and the number of these spans.

        until: if given, spans with a later time of arrival are left out.
        """
        rows = await self._rows(_ARRIVALS, watermark=watermark, until=until or _END_OF_TIME)
        return {(row["tenant"], row["start"]): row["spans"] for row in rows}

    async def find_others(
        self, watermark: int, minutes: Collection[Unit], pending: Collection[Unit], starts: Collection[Unit] = ()
    ) -> set[Unit]:
        """Return the minutes that the new spans of `minutes` change, except these and the `pending` ones.

        starts: earlier minutes in which some of the new spans started.
        """
        changed_minutes: set[Unit] = set()
        for first, last in join_close_minutes(sorted({start for _, start in (*minutes, *starts)}), 2 * self._lookback):
            tenants = sorted({tenant for tenant, start in minutes if first <= start <= last})
            if not tenants:
                continue
            end = last + MINUTE_S
            new_spans = {"tenants": tenants, "watermark": watermark, "first": first, "end": end}
            bounds = {"since": first - self._lookback, "until": end + self._lookback}
            candidates = _units(await self._rows(PUBLISHED, tenants=tenants, **bounds)).difference(minutes, pending)
            if candidates and not await self._rows(_HAS_HALVES, tenants=tenants, **bounds):
                with_new_traces = await self._search(_WITH_NEW_TRACES, new_spans | bounds)
                candidates &= with_new_traces
                shared = [start for _, start in with_new_traces]
                bounds = {"since": min(shared, default=first), "until": max(shared, default=last) + MINUTE_S}
            if candidates:
                changed_minutes |= candidates & await self._search(_WITH_NEW_KEYS, new_spans | bounds)
        return changed_minutes

    async def _search(self, sql: str, parameters: dict[str, Any]) -> set[Unit]:
        return {unit for rows in await self._run_in_slices(self._rows, sql, **parameters) for unit in _units(rows)}


def _units(rows: Sequence[dict[str, Any]]) -> set[Unit]:
    return {(row["tenant"], row["start"]) for row in rows}


def join_close_minutes(minutes: Sequence[int], max_gap: int) -> list[tuple[int, int]]:
    """Return the first and last of each group of sorted minutes that are at most `max_gap` seconds apart."""
    runs: list[tuple[int, int]] = []
    for minute in minutes:
        if runs and minute - runs[-1][1] <= max_gap:
            runs[-1] = (runs[-1][0], minute)
        else:
            runs.append((minute, minute))
    return runs
