"""Division of the work of matching into parts, by time and by trace id (docs/adr/0007).

A span and its parent are in one trace, so only span links lead from the traces of a part to others.
"""

from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace

import numpy as np
from numpy.typing import NDArray
from spanhouse_runtime.units import MINUTE_S, ceil_div
from spanhouse_storage.cluster.placement import sharding_key
from spanhouse_storage.columns import Flags

from spanhouse_calls.regions import Region

ALL_IDS = range(1 << 128)


@dataclass(frozen=True, slots=True, kw_only=True)
class TraceShare:
    """Some of the traces, selected by their ids. By default, all traces.

    ids: the ids as big-endian numbers. Spans are sorted by them, so other traces are not read.
    shard, shards: the traces that belong on this shard, counted from 0, wherever they are stored.
    placed_since: from this time in unix seconds on, they are stored there, so other shards are not read.
    one_in: a sample with one in so many traces.
    """

    ids: range = ALL_IDS
    shard: int = 0
    shards: int = 1
    placed_since: int | None = None
    one_in: int = 1

    @property
    def is_whole(self) -> bool:
        return self.ids == ALL_IDS and self.shards == 1 and self.one_in == 1

    def select(self, region: Region) -> Region:
        """Return the spans that these traces have in a region."""
        if self.ids != ALL_IDS:
            first, last = (f"unhex('{number:032x}')::FixedString(16)" for number in (self.ids[0], self.ids[-1]))
            region = region.where(f"s.trace_id BETWEEN {first} AND {last}")
        if self.shards > 1:
            region = region.where(f"{sharding_key('spans_v2', self.shards)} = {self.shard}")
        if self.placed_since is not None and min(region.minutes, default=0) >= self.placed_since:
            region = region.where(f"shardNum() = {self.shard + 1}")
        if self.one_in > 1:
            region = region.where(f"cityHash64(s.trace_id) % {self.one_in} = 0")
        return region


ALL_TRACES = TraceShare()


@dataclass(frozen=True, slots=True)
class Part:
    """The spans that are matched together: those of some traces in some minutes.

    minutes: start of each minute in unix seconds, in ascending order.
    slices, slice: the spans of a trace that is too large are divided by their keys. This part has one of the slices.
    """

    minutes: Sequence[int]
    share: TraceShare = ALL_TRACES
    slices: int = 1
    slice: int = 0

    @property
    def since(self) -> int:
        return self.minutes[0]

    @property
    def until(self) -> int:
        return self.minutes[-1] + MINUTE_S

    @property
    def is_whole(self) -> bool:
        """Whether this part has all spans of its minutes."""
        return self.share.is_whole and self.slices == 1

    @property
    def region(self) -> Region:
        region = self.share.select(Region(self.minutes))
        if self.slices == 1:
            return region
        # A span can stand for the call of another one, which refers to its own key. Both must be in the same slice.
        in_slice = f"% {self.slices} = {self.slice}"
        return region.where(f"(key {in_slice} OR own_key {in_slice})")

    def around(self, before: int, after: int) -> range:
        """Return the minutes from the first to the last one, and some minutes before and after them."""
        return range(self.since - before * MINUTE_S, self.until + after * MINUTE_S, MINUTE_S)

    def with_ids(self, start: int, stop: int) -> Part:
        return replace(self, share=replace(self.share, ids=range(start, stop)))

    def contains(self, keys: NDArray[np.uint64]) -> Flags:
        """Return for each span key whether it is in the slice of this part."""
        return np.asarray(keys % np.uint64(self.slices) == self.slice)


def split(whole: Part, sizes: Mapping[tuple[int, int], int], max_spans: int) -> list[Part]:
    """Divide a part into parts of about `max_spans` spans. Small minutes stay together, and large ones are divided.

    sizes: estimated numbers of spans by minute and trace id. Many ids begin with a time or with zeros, so ranges of
    equal width would not have equal sizes.
    """
    traces: defaultdict[int, Counter[int]] = defaultdict(Counter)
    for (minute, trace_id), spans in sizes.items():
        traces[minute][trace_id] = spans
    parts: list[Part] = []
    for minutes in group_minutes(whole.minutes, {start: each.total() for start, each in traces.items()}, max_spans):
        part = replace(whole, minutes=minutes)
        parts += _split_minute(part, traces[part.since], max_spans)
    return parts


def group_minutes(minutes: Sequence[int], sizes: Mapping[int, int], max_spans: int) -> Iterator[Sequence[int]]:
    """Yield runs of minutes with at most `max_spans` spans. A larger minute is a run of its own."""
    first, total = 0, 0
    for position, minute in enumerate(minutes):
        size = sizes.get(minute, 0)
        if position > first and total + size > max_spans:
            yield minutes[first:position]
            first, total = position, 0
        total += size
    yield minutes[first:]


def _split_minute(part: Part, traces: Mapping[int, int], max_spans: int) -> Iterator[Part]:
    start, total = ALL_IDS.start, 0
    for trace_id, spans in sorted(traces.items()):
        if total and total + spans > max_spans:
            yield part.with_ids(start, trace_id)
            start, total = trace_id, 0
        total += spans
        if (slices := ceil_div(spans, max_spans)) > 1:
            giant = part.with_ids(start, trace_id + 1)
            yield from (replace(giant, slices=slices, slice=number) for number in range(slices))
            start, total = trace_id + 1, 0
    if start < ALL_IDS.stop:
        yield part.with_ids(start, ALL_IDS.stop)
