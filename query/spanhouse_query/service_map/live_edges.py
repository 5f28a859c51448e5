"""Edges of the minutes that are not rolled up. A request only matches the segments that are new since the last one.

If these minutes have too many spans, their edges are estimated from a sample of the traces.
Each tenant has one cache entry with spans, because the live minutes move and old entries would displace others.
"""

import math
from collections import Counter
from collections.abc import Mapping
from contextlib import nullcontext, suppress
from dataclasses import dataclass, field, replace
from functools import partial

from anyio import move_on_after
from spanhouse_calls import EdgeTable, MatchedEdges, Matching
from spanhouse_calls.calls import CONNECTIONS
from spanhouse_calls.incremental import MatchedMinutes
from spanhouse_calls.matching import SMALL
from spanhouse_calls.parts import Part, TraceShare
from spanhouse_calls.reading import SegmentSpans
from spanhouse_runtime.units import SECOND_NS
from spanhouse_storage import QueryTooLarge
from spanhouse_storage.columns import Names

from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.service_map.live_spans import LiveReader, SegmentSize, SpanCounts

_MAX_BYTES = 22 << 20
# More spans with a role in calls do not fit into these bytes.
_MAX_SPANS = _MAX_BYTES // 120
_MIN_ONE_IN = 8
# If a sample has so many more or fewer spans than it should, a few large traces decide the result.
_MAX_SAMPLE_ERROR = 0.25
# The rest of `query_timeout` is for an estimate.
_EXACT_SHARE_OF_TIMEOUT = 1 / 3
_KEY = "live minutes"


@dataclass(frozen=True, slots=True)
class _Progress:
    """The segments whose spans are matched, and the result.

    expiry: in unix nanoseconds. The search for a span may have missed it on a replica that lags.
    """

    expiry: float
    segments: Mapping[int, SegmentSize] = field(default_factory=dict)
    minutes: MatchedMinutes = field(default_factory=MatchedMinutes)
    spans_read: Counter[int] = field(default_factory=Counter)

    @property
    def nbytes(self) -> int:
        return self.minutes.nbytes + 200 * len(self.segments)


async def match_live_minutes(context: RequestContext, matching: Matching, counts: SpanCounts) -> MatchedEdges:
    """Return the edges of each live minute. Raises QueryTooLarge if not even a sample can be matched."""
    cache, key = context.cache, ("live edges", counts.live)
    # All reads of a round of rules have the same time.
    version, version_now = counts.version, (counts.version, context.reader.now)
    async with cache.take_turn(key):
        edges = cache.get(key, MatchedEdges, version) or cache.get(key, MatchedEdges, version_now)
        if edges is None:
            edges, is_complete = await _match(context, matching, counts)
            if is_complete:
                cache.put(key, edges, version_now if edges.depends_on_time else version)
    return edges


async def _match(context: RequestContext, matching: Matching, counts: SpanCounts) -> tuple[MatchedEdges, bool]:
    """Return the edges, and whether all announced spans were read."""
    announced = sum(size.call_spans for size in counts.segments().values())
    matching = replace(matching, announced=announced, reader=partial(LiveReader, cache=context.cache, counts=counts))
    is_many = announced > _MAX_SPANS
    # At a rate whose whole minutes do not fit, matching the first seconds of each would only keep the processor busy.
    expected = max(announced, counts.previous_call_spans) if is_many else announced
    seconds = context.reader.store.queries.limits.seconds * _EXACT_SHARE_OF_TIMEOUT if is_many else None
    if expected <= matching.max_spans:
        with suppress(QueryTooLarge), move_on_after(seconds):
            if (result := await _match_new_segments(context, matching, counts)) is not None:
                return result
            edges = await matching.edges(counts.minutes)
            return edges, edges.spans_read.total() >= announced
    return await _estimate(context, matching, counts)


async def _estimate(context: RequestContext, matching: Matching, counts: SpanCounts) -> tuple[MatchedEdges, bool]:
    """Return what `_match` does, from a sample of the traces that is small enough to be cached."""
    announced = matching.announced
    # A span can be both caller and callee. With powers of two, the sample stays the same for many requests.
    one_in = max(_MIN_ONE_IN, 1 << (2 * announced // min(_MAX_SPANS, matching.max_spans)).bit_length())
    # The search for the other span of a call reads all traces, so its cost must not grow with the lookback too.
    lookback = min(1, matching.lookback)
    matching = replace(matching, share=TraceShare(one_in=one_in), announced=announced // one_in, lookback=lookback)
    result = await _match_new_segments(context, matching, counts)
    edges, is_complete = result or (await matching.edges(counts.minutes), True)
    if abs(edges.spans_read.total() * one_in - announced) > _MAX_SAMPLE_ERROR * announced:
        raise QueryTooLarge("too many calls to match, and too few traces for a sample")
    return replace(edges, edges=[_without_senders(table) for table in edges.edges]), is_complete


def _without_senders(edges: EdgeTable) -> EdgeTable:
    """Make the waits and the completeness of messages unknown. A short lookback finds only the senders of fast ones."""
    is_call = edges.connection != CONNECTIONS.index("messaging")
    counts = {**edges.counts, **{name: edges.counts[name] * is_call for name in ("named", "found")}}
    latencies = {**edges.latencies, "gap_ns": edges.latencies["gap_ns"].empty_except(is_call)}
    return replace(edges, counts=counts, latencies=latencies)


async def _match_new_segments(
    context: RequestContext, matching: Matching, counts: SpanCounts
) -> tuple[MatchedEdges, bool] | None:
    """Return the edges, and whether all announced spans were read. A replica may have `arrivals` before the spans.

    Returns None if the spans are too many to be cached.
    """
    # A span can be both caller and callee.
    if matching.announced > min(_MAX_SPANS, matching.max_spans // 2):
        return None
    cache, now, segments = context.cache, context.reader.now, counts.segments()
    one_in = matching.share.one_in
    version = counts.outside_version, one_in
    old = cache.get(_KEY, _Progress, version)
    if old is None or old.expiry <= now or not old.segments.items() <= segments.items():
        old = _Progress(now + cache.lag * SECOND_NS if cache.lag else math.inf)
    part, names = Part(counts.minutes, matching.share), Names(*old.minutes.names)
    reader = matching.reader(matching.read, part, names, matching.lookback)
    if one_in > 1:
        reader = await reader.with_link_keys(matching.max_link_keys)
    limit = min(2 * _MAX_SPANS if matching.announced > SMALL or one_in > 1 else SMALL, matching.max_spans)
    async with matching.many() if matching.announced > SMALL else nullcontext():
        if old.segments or one_in > 1:
            expected = {segment: size.spans for segment, size in segments.items() if segment not in old.segments}
            new = await reader.segment_spans(expected, limit + 1) if expected else SegmentSpans()
        else:
            expected = {segment: size.call_spans for segment, size in segments.items() if size.call_spans}
            new = await reader.segment_spans(None, limit + 1)
        if max(len(new.spans), len(new.own_keys)) > limit:
            return None
        matched, edges = await old.minutes.add(new, matching, reader)
    matched_segments = {segment: segments[segment] for segment in (*old.segments, *expected)}
    progress = _Progress(old.expiry, matched_segments, matched, old.spans_read + reader.spans_read)
    is_complete = new.counts == expected if one_in == 1 else _has_each_segment(new, expected, one_in)
    if is_complete and progress.nbytes <= _MAX_BYTES:
        cache.put(_KEY, progress, version)
    return replace(edges, spans_read=progress.spans_read), is_complete


def _has_each_segment(sample: SegmentSpans, expected: Mapping[int, int], one_in: int) -> bool:
    """Return whether a sample has spans of each segment that is too large to be missing by chance."""
    return all(segment in sample.counts for segment, spans in expected.items() if spans > 200 * one_in)
