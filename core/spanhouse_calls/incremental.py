"""Matching of new spans together with only those earlier spans whose calls they can change.

Matching finds spans by their keys, so the calls of a span depend only on the spans that share a `key` or a `related`
key with it, directly or through other spans. All other calls stay as they are.
"""

from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from typing import NamedTuple

import numpy as np
from anyio import to_thread
from numpy.typing import NDArray
from spanhouse_storage.columns import Flags, Table

from spanhouse_calls.addresses import NO_ADDRESSED_CALLS, AddressedCalls, count_answers, find_addresses
from spanhouse_calls.calls import FIRST_NAMES, Calls
from spanhouse_calls.distant_spans import LoadedCatalog
from spanhouse_calls.edges import NO_EDGES, ROW_KEY, EdgeTable
from spanhouse_calls.exemplars import Exemplars
from spanhouse_calls.groups import group_rows, is_among
from spanhouse_calls.matching import MatchedCalls, MatchedEdges, Matching
from spanhouse_calls.reading import SegmentSpans, SpanReader
from spanhouse_calls.spans import NO_SPANS, CallSpans, connect_keys

type Keys = NDArray[np.uint64]


@dataclass(frozen=True, slots=True)
class _CountedCalls(Table):
    """The rows of `Calls` that were added up, with what their median needs. edge: a row of the table of edges."""

    key: Keys
    edge: NDArray[np.int32]
    is_call: Flags
    duration: NDArray[np.uint64]
    trace_id: NDArray[np.void]


_NO_CALLS = _CountedCalls(*(np.zeros(0, kind) for kind in ("<u8", "<i4", "?", "<u8", "V16")))


class _Change(NamedTuple):
    """What new spans change.

    keys: those whose calls are replaced.
    is_stale: for each row of the edges, whether it has such a call. A maximum cannot be subtracted, so the row is
    added up again from all its calls.
    spans: the spans to match, which include those of these calls.
    """

    keys: Keys
    is_stale: Flags
    spans: CallSpans


@dataclass(frozen=True, slots=True)
class MatchedMinutes:
    """The spans of some minutes and their edges. They are valid until other minutes get new spans.

    names: those to which all tables refer. The other fields are those of MatchedCalls and SpanReader.
    """

    names: Sequence[str] = FIRST_NAMES
    spans: CallSpans = NO_SPANS
    calls: _CountedCalls = _NO_CALLS
    edges: EdgeTable = NO_EDGES
    addressed: AddressedCalls = NO_ADDRESSED_CALLS
    open_keys: Keys = field(default_factory=lambda: NO_SPANS.key)
    catalog: LoadedCatalog = field(default_factory=LoadedCatalog)

    @property
    def nbytes(self) -> int:
        tables = (self.spans, self.calls, self.addressed, self.catalog.rows)
        arrays = [self.open_keys, *(column for table in tables for column in table.columns)]
        return sum(array.nbytes for array in arrays) + self.edges.nbytes + sum(100 + len(name) for name in self.names)

    async def add(
        self, new: SegmentSpans, matching: Matching, reader: SpanReader
    ) -> tuple[MatchedMinutes, MatchedEdges]:
        """Return these minutes with new spans, and all their edges. The names of the reader must start with `names`."""
        spans = await to_thread.run_sync(CallSpans.joined, [self.spans, new.spans])
        change = await to_thread.run_sync(self._find_change, spans, new) if len(self.spans) else None
        minutes, waiting, depends_on_time = self, 0, False
        if len(selected := change.spans if change else spans):
            reader.distant.catalog = self.catalog
            matched = await matching.match(reader, selected, await reader.callee_keys_nearby(matching.max_spans))
            if change:
                minutes, matched = await to_thread.run_sync(self._remove, change, matched)
            minutes = replace(minutes, spans=spans, catalog=reader.distant.catalog)
            minutes = await to_thread.run_sync(
                minutes._insert, matched, await EdgeTable.build(matched.calls, matched.names)
            )
            waiting, depends_on_time = matched.waiting, matched.depends_on_time
        addresses = await to_thread.run_sync(lambda: find_addresses(count_answers(minutes.addressed, minutes.names)))
        one_in = reader.part.share.one_in
        return minutes, MatchedEdges([minutes.edges], waiting, depends_on_time, addresses=addresses, one_in=one_in)

    def _find_change(self, spans: CallSpans, new: SegmentSpans) -> _Change:
        """Find what has to be matched again. spans: the earlier and the new ones."""
        keys = connect_keys(spans, np.concatenate([new.own_keys, new.spans.key, self.open_keys]))
        is_stale = np.zeros(len(self.edges), bool)
        is_stale[self.calls.edge[is_among(self.calls.key, keys)]] = True
        needed_keys = keys
        if is_stale.any():
            needed_keys = connect_keys(spans, np.concatenate([keys, self.calls.key[is_stale[self.calls.edge]]]))
        return _Change(keys, is_stale, spans[is_among(spans.key, needed_keys)])

    def _remove(self, change: _Change, matched: MatchedCalls) -> tuple[MatchedMinutes, MatchedCalls]:
        """Return what remains valid of these minutes, and those of the matched calls that it lacks."""
        minutes = replace(self, addressed=self.addressed[~is_among(self.addressed.key, change.keys)])
        if not change.is_stale.any():
            return minutes, matched
        calls = self.calls[~change.is_stale[self.calls.edge]]
        calls = replace(calls, edge=(np.cumsum(~change.is_stale, dtype=np.int32) - 1)[calls.edge])
        stale_groups, groups = _group(self.edges[change.is_stale], matched.calls)
        return replace(minutes, calls=calls, edges=self.edges[~change.is_stale]), replace(
            matched,
            calls=matched.calls[is_among(matched.calls.key, change.keys) | np.isin(groups, stale_groups)],
            addressed=matched.addressed[is_among(matched.addressed.key, change.keys)],
        )

    def _insert(self, matched: MatchedCalls, edges: EdgeTable) -> MatchedMinutes:
        """Add calls and their edges."""
        new = matched.calls
        old_rows, new_rows = _group(self.edges, new)
        calls = _CountedCalls.joined(
            [
                replace(self.calls, edge=old_rows.take(self.calls.edge)),
                _CountedCalls(new.key, new_rows, new.is_call, new.duration, new.trace_id),
            ]
        )
        if len(self.edges):
            edges = EdgeTable.concatenate([self.edges, edges]).merge("start", *ROW_KEY).with_unique_buckets()
            samples = Exemplars(calls.duration, calls.trace_id)[calls.is_call]
            edges = edges.complete_minutes(samples.median(calls.edge[calls.is_call].astype(np.int64), len(edges)))
        addressed = AddressedCalls.joined([self.addressed, matched.addressed])
        return replace(
            self, names=matched.names, calls=calls, edges=edges, addressed=addressed, open_keys=matched.open_keys
        )


def _group(edges: EdgeTable, calls: Calls) -> tuple[NDArray[np.int32], NDArray[np.int32]]:
    """Return the row that each edge and each call has in a table with the edges of both."""
    columns = (np.concatenate([getattr(edges, name), getattr(calls, name)]) for name in ROW_KEY)
    group = group_rows(np.concatenate([edges.start, calls.minute]), *columns)[0].astype(np.int32)
    return group[: len(edges)], group[len(edges) :]
