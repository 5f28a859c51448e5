"""Reading of the spans in one part of the work, and of the other spans of their calls.

A called span refers to its calling span by a key, the hash of the trace id and of that span's id. Most spans of a call
are in the same minute, so a reader reads its part once, and then searches other minutes only for the keys that remain.
Take the minute 12:05, a lookback of 15 minutes, and so a clock skew of 5:

    span  service  kind    parent  minute
    a     web      CLIENT          12:04
    b     cart     SERVER  a       12:05
    c     cart     CLIENT  b       12:05    an SDK
    d     cart     CLIENT  c       12:06    its HTTP client
    e     stock    SERVER  d       12:06

1. `spans` reads 12:05, and returns the called span b and the calling span c.
2. `callers` searches 11:50 to 12:10 for the key of b's parent, and finds a: `web → cart` is a call of 12:05. Without a,
   `parents` would search these minutes for a span of another kind, and `distant_callers` the minutes of long spans and
   of wrong clocks.
3. `callees` searches 12:00 to 12:20 for spans that refer to c, and finds d. This is a client span too.
4. `callees` with `levels=2` searches for those that refer to d. Each level adds the lookback and the skew again, so it
   reads 11:55 to 12:35, and finds e. So c was answered, and is no call to a host. `cart → stock` counts in 12:06.

A part can be a share of the traces. Parents and children are then searched only in these, but span links in all.
"""

from collections import Counter
from collections.abc import Awaitable, Callable, Collection, Mapping
from dataclasses import dataclass, field, replace
from functools import partial
from string import Template
from typing import Any, NamedTuple, Self

import numpy as np
from anyio import to_thread
from numpy.typing import NDArray
from spanhouse_storage.columns import Columns, Names, columns_of

from spanhouse_calls import statements
from spanhouse_calls.distant_spans import DistantSpans, Unmatched
from spanhouse_calls.groups import is_among, select_known
from spanhouse_calls.parts import ALL_IDS, Part
from spanhouse_calls.regions import Region, array_sql
from spanhouse_calls.roles import has_links, spans_in_roles
from spanhouse_calls.spans import NO_SPANS, CallSpans, Side, clock_skew

type Read = Callable[[str, Mapping[str, Any]], Awaitable[bytes]]
"""Runs a statement with bound parameters and returns its answer in the format `Native`."""
READ_SETTINGS = {"preferred_block_size_bytes": 16 << 20}
"""Settings for these statements. With the default of 1 MB, a minute of spans has many blocks and costs a fifth more."""

type Keys = NDArray[np.uint64]
_NO_LIMIT = 1 << 62
_BUSY_MINUTE_SPANS = 20_000


class SegmentSpans(NamedTuple):
    """Spans of some segments. own_keys: of all spans that were read. counts: their number by segment."""

    spans: CallSpans = NO_SPANS
    own_keys: Keys = NO_SPANS.key
    counts: Mapping[int, int] = {}


@dataclass(frozen=True, slots=True)
class SpanReader:
    """Reads the spans of a part, and the other spans of their calls.

    names: collects the names of services and of what they call.
    lookback: how many minutes the calling span may start before the called span.
    traces: SQL query for the ids of the traces to read; None for all traces.
    parameters: values of the parameters in `traces`.
    link_keys: the sorted keys to which span links in and around the part refer, if they are known.
    spans_read: for each minute, how many spans of the part were read. Each counts in one slice.
    """

    read: Read
    part: Part
    names: Names
    lookback: int
    traces: str | None = None
    parameters: Mapping[str, Any] = field(default_factory=dict)
    link_keys: Keys | None = None
    spans_read: Counter[int] = field(default_factory=Counter, init=False)
    distant: DistantSpans = field(init=False)

    def __post_init__(self) -> None:
        minutes = range(self.part.since, self.part.until)
        object.__setattr__(self, "distant", DistantSpans(self.columns, minutes, self.lookback))

    async def with_link_keys(self, limit: int) -> Self:
        """Return a reader that searches other traces only for the spans that have links, if there are not too many."""
        links = await self.select(statements.LINK_KEYS, Region(self._callee_minutes()), limit=limit + 1)
        return replace(self, link_keys=await to_thread.run_sync(_sort_keys, [links], limit))

    async def sample_sizes(self, one_in: int, limit: int) -> Counter[tuple[int, int]]:
        """Estimate the spans of the part by minute and trace id, from one in so many. limit: for the sample."""
        sample = await self.select(statements.SIZES, self._region, one_in=one_in, limit=limit)
        sizes = Counter[tuple[int, int]]()
        for minute, trace_id, rows in zip(*(column.tolist() for column in sample.values()), strict=True):
            sizes[minute, int.from_bytes(trace_id)] += rows * one_in
        return sizes

    async def spans(self, limit: int = _NO_LIMIT) -> CallSpans:
        """Read the spans of the part. limit: if there are more, at least this many are read."""
        part, region = self.part, self._region
        columns = await self.select(statements.SPANS, region, limit=limit)
        tables = [await to_thread.run_sync(spans_in_roles, columns, Side.CALLER, Side.CALLEE)]
        await to_thread.run_sync(self._count, columns)
        if part.slices > 1 or has_links(columns):
            tables.append(await self._in_role(Side.LINK, statements.LINKS, region, limit=limit))
        spans = await to_thread.run_sync(CallSpans.joined, tables)
        if part.slices == 1:
            return spans
        return spans[part.contains(spans.key) | ((spans.related != 0) & part.contains(spans.related))]

    async def segment_spans(self, segments: Collection[int] | None, limit: int) -> SegmentSpans:
        """Read the spans that the part has in some segments.

        segments: their values of `arrived`, or None for all. Only with them are spans without a role in calls read.
        limit: if there are more spans, at least this many are read.
        """
        if segments is None:
            region = self._region.where("s.sides != 0")
        else:
            arrivals = array_sql("Int64", np.array(list(segments), np.int64))
            region = self._region.where(f"s.arrived >= fromUnixTimestamp64Nano({min(segments)}, 'UTC')")
            region = region.where(f"toUnixTimestamp64Nano(s.arrived) IN ({arrivals})")
        columns = await self.select(statements.SPANS_BY_SEGMENT, region, limit=limit)
        if not columns:
            return SegmentSpans()
        await to_thread.run_sync(self._count, columns)
        arrived, counts = await to_thread.run_sync(partial(np.unique, columns.pop("segment"), return_counts=True))
        spans = await to_thread.run_sync(spans_in_roles, columns, Side.CALLER, Side.CALLEE)
        if has_links(columns):
            links = await self._in_role(Side.LINK, statements.LINKS, region, limit=limit)
            spans = await to_thread.run_sync(CallSpans.joined, [spans, links])
        return SegmentSpans(spans, columns["own_key"], dict(zip(arrived.tolist(), counts.tolist(), strict=True)))

    async def callers(self, callees: CallSpans) -> CallSpans:
        """Read the calling spans of called spans and span links, from the minutes of the lookback."""
        adjacent = NO_SPANS
        if self._searches_adjacent_first and self.lookback > 1:
            adjacent = await self.callers_in(Region(self.part.around(1, 0)), callees)
            callees = callees[~np.isin(callees.key, adjacent.key)]
        return CallSpans.joined([adjacent, await self.callers_in(Region(self.caller_minutes()), callees)])

    async def parents(self, callees: CallSpans) -> CallSpans:
        """Read the parents of called spans that are not calling spans themselves, such as INTERNAL spans."""
        return await self.parents_in(Region(self.caller_minutes()), callees)

    async def distant_callers(self, callees: CallSpans) -> tuple[CallSpans, CallSpans]:
        """Read what `callers` and `parents` do, but from the minutes outside the lookback where they can be."""
        unmatched = await to_thread.run_sync(Unmatched.callees, callees)
        callers, parents = [NO_SPANS], [NO_SPANS]
        for region, keys in await self.distant.regions(unmatched, Side.CALLER, self.caller_minutes()):
            searching = callees[np.isin(callees.key, keys)]
            callers.append(await self.callers_in(region, searching))
            parents.append(await self.parents_in(region, searching[~np.isin(searching.key, callers[-1].key)]))
        return CallSpans.joined(callers), CallSpans.joined(parents)

    async def callees(self, callers: Unmatched, levels: int = 1, keys: Keys | None = None) -> CallSpans:
        """Read the called spans and span links that refer to some spans, from all minutes where they can be.

        levels: length of the chain of calls from the part to the called spans.
        keys: if known, those for which `callee_keys_nearby` has found spans.
        """
        keys = callers.key if keys is None else keys
        minutes = self._callee_minutes(levels)
        region, share = Region(minutes), self.part.share
        unread = share.select(self._unread(region) if levels == 1 else region)
        linked = await to_thread.run_sync(self._select_linked, callers, levels)
        tables = [
            await self.with_keys(Side.CALLEE, unread, keys[~is_among(keys, linked)]),
            await self.with_keys(Side.CALLEE, region, linked),
            await self.with_keys(Side.LINK, region, keys if self._has_all_traces else linked),
        ]
        for region, region_keys in await self.distant.regions(callers, Side.CALLEE, minutes):
            region_keys = await self.select_callee_keys(region, region_keys)
            is_linked = is_among(region_keys, linked)
            tables.append(await self.with_keys(Side.CALLEE, share.select(region), region_keys[~is_linked]))
            tables.append(await self.with_keys(Side.CALLEE, region, region_keys[is_linked]))
            tables.append(await self.with_keys(Side.LINK, region, region_keys))
        return CallSpans.joined(tables)

    async def callee_keys_nearby(self, limit: int) -> Keys | None:
        """Return the sorted keys of the called spans and span links in the minutes around the part, in its traces.

        Reading all keys takes half the time of searching for some. Returns None for more than `limit` keys, as selected
        traces and the parts of a divided minute usually have around them.
        """
        part = self.part
        if self.traces or part.slices > 1 or part.share.ids != ALL_IDS:
            return None
        region = part.share.select(self._unread(Region(self._callee_minutes())))
        return await self.callee_keys_in(region, limit)

    async def callee_keys_in(self, region: Region, limit: int) -> Keys | None:
        """Return the sorted keys of all called spans and span links in a region, or None for more than `limit`."""
        tables = [await self.select(statements.CALLEE_KEYS, region, limit=limit + 1)]
        if has_links(tables[0]):
            tables.append(await self.select(statements.LINK_KEYS, region, limit=limit + 1))
        return await to_thread.run_sync(_sort_keys, tables, limit)

    async def select_callee_keys(self, region: Region, keys: Keys) -> Keys:
        """Return those keys for which a region may have called spans. Only a reader with a cache can exclude some."""
        return keys

    async def select(self, statement: Template, region: Region, **arguments: object) -> Columns:
        """Run one of `statements` for the spans of a region."""
        if not len(region.minutes):
            return {}
        sql = statement.substitute(spans=region.spans, **arguments)
        return await self.columns(sql, self.parameters)

    @property
    def _searches_adjacent_first(self) -> bool:
        """Most calling spans are close, and the lookback of a busy minute has many spans."""
        return not self.part.is_whole or max(self.spans_read.values(), default=0) >= _BUSY_MINUTE_SPANS

    @property
    def _region(self) -> Region:
        return self.part.region.where(f"s.trace_id IN ({self.traces})") if self.traces else self.part.region

    @property
    def _has_all_traces(self) -> bool:
        return self.part.share.is_whole and not self.traces

    def _select_linked(self, callers: Unmatched, levels: int) -> Keys:
        """Return the keys that span links may connect with traces outside the part."""
        if self._has_all_traces:
            return NO_SPANS.key
        if levels == 1:
            return select_known(callers.key, self.link_keys)
        # At the second level, the spans are still in the traces of the part, and only messages lead out of these.
        # Deeper spans may be below such a message, and so in any trace.
        return callers.key[~callers.in_trace] if levels == 2 else callers.key

    def caller_minutes(self) -> range:
        return self.part.around(self.lookback, clock_skew(self.lookback))

    def _callee_minutes(self, levels: int = 1) -> range:
        return self.part.around(clock_skew(self.lookback) * levels, self.lookback * levels)

    def _unread(self, region: Region) -> Region:
        """Leave out the minutes in which the part has all spans of its traces."""
        return (
            replace(region, minutes=np.setdiff1d(region.minutes, self.part.minutes))
            if self.part.slices == 1
            else region
        )

    async def callers_in(self, region: Region, callees: CallSpans) -> CallSpans:
        read, share = partial(self.with_keys, Side.CALLER), self.part.share
        if share.is_whole:
            return await read(region, callees.key)
        is_link = callees.side == Side.LINK
        parents = await read(share.select(self._unread(region)), callees.key[~is_link])
        return CallSpans.joined([parents, await read(region, callees.key[is_link])])

    async def parents_in(self, region: Region, callees: CallSpans) -> CallSpans:
        if not len(callees := callees[callees.side == Side.CALLEE]):
            return NO_SPANS
        traces = await to_thread.run_sync(array_sql, "FixedString(16)", callees.trace_id)
        keys = await to_thread.run_sync(array_sql, "UInt64", callees.key)
        region = self.part.share.select(region)
        parents = await self.select(statements.PARENTS, region, traces=traces, keys=keys)
        return CallSpans(**parents) if parents else NO_SPANS

    async def with_keys(self, side: Side, region: Region, keys: Keys) -> CallSpans:
        """Read the spans with some keys in one role."""
        if not len(keys):
            return NO_SPANS
        keys_sql = await to_thread.run_sync(array_sql, "UInt64", keys)
        return await self._in_role(side, statements.WITH_KEYS[side], region, keys=keys_sql)

    async def _in_role(self, side: Side, statement: Template, region: Region, **arguments: object) -> CallSpans:
        return await to_thread.run_sync(spans_in_roles, await self.select(statement, region, **arguments), side)

    async def columns(self, sql: str, parameters: Mapping[str, Any]) -> Columns:
        answer = await self.read(sql, parameters)
        return await to_thread.run_sync(columns_of, answer, self.names) if answer else {}

    def _count(self, columns: Columns) -> None:
        if columns:
            rows = self.part.contains(columns["own_key"]) if self.part.slices > 1 else columns["sides"] != 0
            minutes, counts = np.unique(columns["minute"][rows], return_counts=True)
            self.spans_read.update(dict(zip(minutes.tolist(), counts.tolist(), strict=True)))


def _sort_keys(tables: Collection[Columns], limit: int) -> Keys | None:
    keys = np.concatenate([NO_SPANS.key, *(columns["key"] for columns in tables if columns)])
    return np.sort(keys) if len(keys) <= limit else None
