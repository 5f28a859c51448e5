"""Queries for the spans that can be part of a call between services."""

from __future__ import annotations

from collections import Counter
from collections.abc import Awaitable, Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Any, NamedTuple

import numpy as np
from anyio import to_thread
from numpy.typing import NDArray
from spanhouse_runtime.units import MINUTE_S, ceil_div
from spanhouse_storage.columns import Columns, Flags, Names, columns_of

from spanhouse_calls.distant_spans import DistantSpans, Unmatched
from spanhouse_calls.nested_clients import MAX_LEVELS
from spanhouse_calls.regions import Region, array_sql
from spanhouse_calls.span_sources import (
    CALLED_SIDES,
    HALF_COLUMNS,
    NATIVE_COLUMNS,
    NATIVE_SOURCES,
    NATIVE_SPANS,
    PARENT_TABLES,
    PARENTS,
    SIDE_BITS,
    Source,
    halves,
    spans_in_role,
    union,
)
from spanhouse_calls.spans import NO_SPANS, CallSpans, Side, clock_skew

Read = Callable[[str, Mapping[str, Any]], Awaitable[bytes]]
"""Runs a statement with bound parameters and returns its answer in the format `Native`."""
READ_SETTINGS = {"preferred_block_size_bytes": 16 << 20}
"""Settings for these statements. With the default of 1 MB, a minute of spans has many blocks and costs a fifth more."""


@dataclass(frozen=True, slots=True)
class Part:
    """Part of a time range whose spans are searched for calls together.

    minutes: start of each minute in unix seconds, in ascending order.
    slices: number of fractions into which the spans of a minute are divided by their keys; 1 for whole minutes.
    slice: number of the fraction that belongs to this part.
    """

    minutes: Sequence[int]
    slices: int = 1
    slice: int = 0

    @property
    def since(self) -> int:
        return self.minutes[0]

    @property
    def until(self) -> int:
        return self.minutes[-1] + MINUTE_S

    @property
    def has_gaps(self) -> bool:
        """Whether this part of the time range leaves out minutes between its first and its last minute."""
        return self.until - self.since > len(self.minutes) * MINUTE_S

    def contains(self, keys: NDArray[np.uint64]) -> Flags:
        """Return for each span key whether it is in this part, if minutes are divided. The time is not checked."""
        return np.asarray(keys % np.uint64(self.slices) == self.slice)


class SegmentSpans(NamedTuple):
    """Spans of some segments. own_keys: of all spans that were read. counts: their number by segment."""

    spans: CallSpans
    own_keys: NDArray[np.uint64]
    counts: Mapping[int, int]


def split(spans_by_minute: Mapping[int, int], max_spans: int) -> list[Part]:
    """Divide minutes, given with their number of spans in ascending order, into parts of about `max_spans` spans."""
    parts: list[Part] = []
    free = 0
    for minute, count in spans_by_minute.items():
        slices = ceil_div(count, max_spans)
        if slices > 1:
            parts += [Part([minute], slices, number) for number in range(slices)]
            free = 0
        elif count <= free:
            parts[-1] = Part([*parts[-1].minutes, minute])
            free -= count
        else:
            parts.append(Part([minute]))
            free = max_spans - count
    return parts


@dataclass(frozen=True, slots=True)
class SpanReader:
    """Reads the spans in one part of a time range, and related spans from the minutes around it.

    names: collects the names of services and of what they call.
    lookback: how many minutes the calling span may start before the called span.
    traces: SQL query for the ids of the traces to read; None for all traces.
    parameters: values of the parameters in `traces`.
    has_halves: whether `call_halves` must be read too. It has no new rows if all collectors use spanhouse-native.
    native_spans: for each minute, how many spans `spans` has read from `spans_v2`. Each span counts in one slice.
    """

    read: Read
    part: Part
    names: Names
    lookback: int
    traces: str | None = None
    parameters: Mapping[str, Any] = field(default_factory=dict)
    has_halves: bool = True
    native_spans: Counter[int] = field(default_factory=Counter, init=False)
    distant: DistantSpans = field(init=False)

    def __post_init__(self) -> None:
        minutes = range(self.part.since, self.part.until)
        object.__setattr__(self, "distant", DistantSpans(self._columns, minutes, self.lookback))

    async def find_halves(self) -> bool:
        """Return whether `call_halves` has rows in any minute that this reader may read."""
        reach = self.lookback * MAX_LEVELS
        # With the order of the table, ClickHouse stops after a granule of each part. Otherwise it reads whole parts.
        first_row = f"{halves().select(['side'])}\nORDER BY s.tenant, s.side LIMIT 1"
        return bool(await self.read(first_row, self._bounds(reach, reach)))

    async def spans(self, limit: int | None = None) -> CallSpans:
        """Read the spans of this part. limit: if there are more, at least this many are read."""
        bounds, end = self._bounds(0, 0), f"\nLIMIT {limit}" if limit else ""
        is_sliced = self.part.slices > 1

        def where(source: Source, other_key: str) -> str:
            return "".join(f" AND {condition}" for condition in self._conditions(source, other_key)) + end

        columns = await self.native_columns(NATIVE_SPANS, NATIVE_COLUMNS, where(NATIVE_SPANS, "own_key"))
        tables = [await _in_roles(columns, Side.CALLER, Side.CALLEE)]
        if columns:
            self.native_spans.update(await to_thread.run_sync(self._count, columns))
        if is_sliced or _has_links(columns):
            tables.append(await self._links(where(NATIVE_SOURCES[Side.LINK], "own_key")))
        if self.has_halves:
            tables.append(await self._spans(halves().select(HALF_COLUMNS) + where(halves(), "related"), bounds))
        spans = await to_thread.run_sync(CallSpans.joined, tables)
        if not is_sliced:
            return spans
        return spans[self.part.contains(spans.key) | ((spans.related != 0) & self.part.contains(spans.related))]

    async def segment_spans(self, segments: Collection[int] | None, limit: int) -> SegmentSpans:
        """Read the spans that whole minutes have in `spans_v2`.

        segments: their values of `arrived`, or None for all. Only with them are spans without a role in calls read.
        limit: if there are more spans, at least this many are read.
        """
        source, where = NATIVE_SPANS, f"\nLIMIT {limit}"
        if segments is not None:
            source = replace(source, condition=f"s.arrived >= fromUnixTimestamp64Nano({min(segments)}, 'UTC')")
            arrivals = array_sql("Int64", np.array(list(segments), np.int64))
            where = f" AND {source.expressions['arrived_ns']} IN ({arrivals}){where}"
        columns = await self.native_columns(source, (*NATIVE_COLUMNS, "arrived_ns"), where)
        if not columns:
            return SegmentSpans(NO_SPANS, NO_SPANS.key, {})
        arrived, counts = await to_thread.run_sync(partial(np.unique, columns.pop("arrived_ns"), return_counts=True))
        spans = await _in_roles(columns, Side.CALLER, Side.CALLEE)
        if _has_links(columns):
            spans = await to_thread.run_sync(CallSpans.joined, [spans, await self._links(where)])
        return SegmentSpans(spans, columns["own_key"], dict(zip(arrived.tolist(), counts.tolist(), strict=True)))

    async def native_columns(self, source: Source, names: Sequence[str], where: str) -> Columns:
        """Read columns of the spans that this part has in `spans_v2`. where: the end of the WHERE clause."""
        return await self._columns(source.select(names) + where, self._bounds(0, 0))

    async def count_by_minute(self) -> dict[int, int]:
        """Count the spans in each whole minute. The keys are the starts of the minutes in unix seconds."""
        sources = [*NATIVE_SOURCES.values(), *([halves()] if self.has_halves else [])]
        sql = f"SELECT minute, count() AS spans FROM {union(s.select(['minute', 'trace_id']) for s in sources)}"
        conditions = [f"minute IN ({', '.join(map(str, self.part.minutes))})"] if self.part.has_gaps else []
        conditions += [f"trace_id IN ({self.traces})"] if self.traces else []
        sql += f"\nWHERE {' AND '.join(conditions) or 'true'}\nGROUP BY minute ORDER BY minute"
        columns = await self._columns(sql, self._bounds(0, 0))
        return dict(zip(columns["minute"].tolist(), columns["spans"].tolist(), strict=True))

    async def callers(self, keys: NDArray[np.uint64]) -> CallSpans:
        """Read the calling spans with the given keys, from the minutes of the lookback."""
        adjacent = NO_SPANS
        if self.part.slices > 1:
            # Each slice of a busy minute searches again, and most calling spans are close.
            adjacent = await self._with_keys(keys, [Side.CALLER], self._bounds(min(1, self.lookback), 0))
            keys = keys[~np.isin(keys, adjacent.key)]
        bounds = self._bounds(self.lookback, clock_skew(self.lookback))
        return CallSpans.joined([adjacent, await self._with_keys(keys, [Side.CALLER], bounds)])

    async def distant_callers(self, callees: CallSpans) -> tuple[CallSpans, CallSpans]:
        """Read what `callers` and `parents` do, but from the minutes outside the lookback where they can be."""
        searched = self._minutes(self.lookback, clock_skew(self.lookback))
        unmatched = await to_thread.run_sync(Unmatched.callees, callees)
        callers, parents = [NO_SPANS], [NO_SPANS]
        for region, keys in await self.distant.regions(unmatched, Side.CALLER, searched):
            callers.append(await self._with_keys(keys, [Side.CALLER], region.bounds, region))
            rows = np.isin(callees.key, keys) & ~np.isin(callees.key, callers[-1].key) & (callees.side == Side.CALLEE)
            if rows.any():
                where = await to_thread.run_sync(_are_parents, callees[rows])
                queries = (f"{table.select(HALF_COLUMNS)}{where} AND {region.where(table)}" for table in PARENT_TABLES)
                parents.append(await self._spans("\nUNION ALL\n".join(queries), region.bounds))
        return CallSpans.joined(callers), CallSpans.joined(parents)

    async def callees(self, callers: Unmatched, levels: int = 1, keys: NDArray[np.uint64] | None = None) -> CallSpans:
        """Read the called spans and span links that refer to some spans, from all minutes where they can be.

        levels: length of the chain of calls from this part of the time range to the called spans.
        keys: if known, those for which the minutes of the lookback have spans.
        """
        reach = clock_skew(self.lookback) * levels, self.lookback * levels
        tables = [await self._with_keys(callers.key if keys is None else keys, CALLED_SIDES, self._bounds(*reach))]
        for region, region_keys in await self.distant.regions(callers, Side.CALLEE, self._minutes(*reach)):
            region_keys = await self.select_callee_keys(region, region_keys)
            tables.append(await self._with_keys(region_keys, CALLED_SIDES, region.bounds, region))
        return CallSpans.joined(tables)

    async def callee_keys_nearby(self, limit: int) -> NDArray[np.uint64] | None:
        """Return the sorted keys of all called spans and span links in the minutes around this part.

        Reading all keys takes half the time of searching for some.
        Returns None for more than `limit` keys. Also returns None for selected traces and fractions of a minute, which
        have few calling spans.
        """
        part = self.part
        if self.traces or part.slices > 1:
            return None

        def where(source: Source) -> str:
            is_outside = f"({source.before(str(part.since))} OR {source.time} >= toDateTime({part.until}, 'UTC'))"
            return "true" if part.has_gaps else is_outside

        return await self._callee_keys(
            where, self._bounds(clock_skew(self.lookback), self.lookback), limit, self.has_halves
        )

    async def callee_keys_in(self, region: Region, limit: int) -> NDArray[np.uint64] | None:
        """Return the sorted keys of all called spans and span links in a region, or None for more than `limit`."""
        return await self._callee_keys(region.where, region.bounds, limit, has_halves=True)

    async def select_callee_keys(self, region: Region, keys: NDArray[np.uint64]) -> NDArray[np.uint64]:
        """Return those keys for which a region may have called spans. Only a reader with a cache can exclude some."""
        return keys

    async def parents(self, callees: CallSpans) -> CallSpans:
        """Read the parents of called spans that are not calling spans themselves, such as INTERNAL spans."""
        if not len(callees):
            return NO_SPANS
        sql = PARENTS.select(HALF_COLUMNS) + await to_thread.run_sync(_are_parents, callees)
        return await self._spans(sql, self._bounds(self.lookback, clock_skew(self.lookback)))

    async def _callee_keys(
        self, where: Callable[[Source], str], bounds: Mapping[str, Any], limit: int, has_halves: bool
    ) -> NDArray[np.uint64] | None:
        async def read(source: Source, *more_columns: str) -> Columns:
            sql = f"{source.select(['key', *more_columns])} AND {where(source)}\nLIMIT {limit + 1}"
            return await self._columns(sql, bounds)

        tables = [await read(replace(NATIVE_SPANS, condition="bitTestAny(s.sides, 1, 2)"), "sides")]
        if _has_links(tables[0]):
            tables.append(await read(NATIVE_SOURCES[Side.LINK]))
        if has_halves:
            tables.append(await read(halves(CALLED_SIDES)))
        keys = np.concatenate([NO_SPANS.key, *(columns["key"] for columns in tables if columns)])
        return await to_thread.run_sync(np.sort, keys) if len(keys) <= limit else None

    async def _links(self, where: str) -> CallSpans:
        return await _in_roles(await self.native_columns(NATIVE_SOURCES[Side.LINK], NATIVE_COLUMNS, where), Side.LINK)

    async def _with_keys(
        self, keys: NDArray[np.uint64], sides: Sequence[Side], bounds: Mapping[str, Any], region: Region | None = None
    ) -> CallSpans:
        if not len(keys):
            return NO_SPANS
        has_key = f" AND key IN ({await to_thread.run_sync(array_sql, 'UInt64', keys)})"

        def select(source: Source, columns: Sequence[str]) -> str:
            return source.select(columns) + has_key + (f" AND {region.where(source)}" if region else "")

        tables = [
            await _in_roles(await self._columns(select(NATIVE_SOURCES[side], NATIVE_COLUMNS), bounds), side)
            for side in sides
        ]
        if self.has_halves or region:
            tables.append(await self._spans(select(halves(sides), HALF_COLUMNS), bounds))
        return CallSpans.joined(tables)

    async def _spans(self, sql: str, bounds: Mapping[str, Any]) -> CallSpans:
        columns = await self._columns(sql, bounds)
        return CallSpans(**columns) if columns else NO_SPANS

    async def _columns(self, sql: str, bounds: Mapping[str, Any]) -> Columns:
        answer = await self.read(sql, bounds)
        return await to_thread.run_sync(columns_of, answer, self.names) if answer else {}

    def _count(self, columns: Columns) -> dict[int, int]:
        rows = self.part.contains(columns["own_key"]) if self.part.slices > 1 else slice(None)
        minutes, counts = np.unique(columns["minute"][rows], return_counts=True)
        return dict(zip(minutes.tolist(), counts.tolist(), strict=True))

    def _conditions(self, source: Source, other_key: str) -> Iterator[str]:
        """Yield the SQL conditions for rows of this part. other_key: the column that `related` is taken from."""
        part = self.part
        if part.has_gaps:
            yield f"{source.expressions['minute']} IN ({', '.join(map(str, part.minutes))})"
        if part.slices > 1:
            # A span can stand for the call of another one, whose key is in `related`. Both must be in the same slice.
            in_slice = f"% {part.slices} = {part.slice}"
            yield f"(key {in_slice} OR {other_key} != 0 AND {other_key} {in_slice})"
        if self.traces:
            yield f"s.trace_id IN ({self.traces})"

    def _bounds(self, before: int, after: int) -> dict[str, Any]:
        """Return the query parameters for this part of the time range, extended by minutes before and after it."""
        minutes = self._minutes(before, after)
        return {**self.parameters, "since": max(0, minutes.start), "until": minutes.stop}

    def _minutes(self, before: int, after: int) -> range:
        return range(self.part.since - before * MINUTE_S, self.part.until + after * MINUTE_S, MINUTE_S)


async def _in_roles(columns: Columns, *sides: Side) -> CallSpans:
    if not columns:
        return NO_SPANS
    return await to_thread.run_sync(lambda: CallSpans.joined([spans_in_role(columns, side) for side in sides]))


def _has_links(columns: Columns) -> bool:
    return bool(columns) and bool((columns["sides"] & SIDE_BITS[Side.LINK]).any())


def _are_parents(callees: CallSpans) -> str:
    traces, keys = array_sql("FixedString(16)", callees.trace_id), array_sql("UInt64", callees.key)
    return f" AND s.trace_id IN ({traces}) AND key IN ({keys})"
