"""Edges of the minutes that are not rolled up. A request only matches the segments that are new since the last one.

Each tenant has one cache entry with spans, because the live minutes move and old entries would displace others.
"""

from __future__ import annotations

import math
from collections.abc import Mapping
from contextlib import nullcontext
from dataclasses import dataclass, field, replace
from functools import partial

from spanhouse_calls import MatchedEdges, Matching
from spanhouse_calls.incremental import MatchedMinutes
from spanhouse_calls.matching import SMALL
from spanhouse_calls.reading import Part, SegmentSpans
from spanhouse_calls.spans import NO_SPANS
from spanhouse_runtime.units import SECOND_NS
from spanhouse_storage.columns import Names

from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.service_map.live_spans import LiveReader, SegmentSize, SpanCounts

_MAX_BYTES = 22 << 20
# More spans with a role in calls do not fit into these bytes.
_MAX_SPANS = _MAX_BYTES // 120
_KEY = "live minutes"


@dataclass(frozen=True, slots=True)
class _Progress:
    """The segments whose spans are matched, and the result.

    expiry: in unix nanoseconds. The search for a span may have missed it on a replica that lags.
    """

    expiry: float
    segments: Mapping[int, SegmentSize] = field(default_factory=dict)
    minutes: MatchedMinutes = field(default_factory=MatchedMinutes)

    @property
    def nbytes(self) -> int:
        return self.minutes.nbytes + 200 * len(self.segments)


async def match_live_minutes(context: RequestContext, matching: Matching, counts: SpanCounts) -> MatchedEdges:
    """Return the edges of each live minute. Raises QueryTooLarge if there are too many calls."""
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
    if (result := await _match_new_segments(context, matching, counts)) is not None:
        return result
    edges = await matching.edges(counts.minutes)
    return edges, edges.native_spans.total() >= announced


async def _match_new_segments(
    context: RequestContext, matching: Matching, counts: SpanCounts
) -> tuple[MatchedEdges, bool] | None:
    """Return the edges, and whether all announced spans were read. A replica may have `arrivals` before the spans.

    Returns None if the spans are too many to be cached, or if some are in `call_halves`, which has no segments.
    """
    # A span can be both caller and callee.
    if matching.announced > min(_MAX_SPANS, matching.max_spans // 2):
        return None
    cache, now, segments = context.cache, context.reader.now, counts.segments()
    version = counts.outside_version
    old = cache.get(_KEY, _Progress, version)
    if old is None or old.expiry <= now or not old.segments.items() <= segments.items():
        old = _Progress(now + cache.lag * SECOND_NS if cache.lag else math.inf)
    names = Names(*old.minutes.names)
    reader = matching.reader(matching.read, Part(counts.minutes), names, matching.lookback, has_halves=False)
    if not old.segments and await reader.find_halves():
        return None
    limit = min(2 * _MAX_SPANS if matching.announced > SMALL else SMALL, matching.max_spans)
    async with matching.many if matching.announced > SMALL else nullcontext():
        if old.segments:
            expected = {segment: size.spans for segment, size in segments.items() if segment not in old.segments}
            new = (
                await reader.segment_spans(expected, limit + 1)
                if expected
                else SegmentSpans(NO_SPANS, NO_SPANS.key, {})
            )
        else:
            expected = {segment: size.call_spans for segment, size in segments.items() if size.call_spans}
            new = await reader.segment_spans(None, limit + 1)
        if max(len(new.spans), len(new.own_keys)) > limit:
            return None
        matched, edges = await old.minutes.add(new, matching, reader)
    progress = _Progress(old.expiry, {segment: segments[segment] for segment in (*old.segments, *expected)}, matched)
    is_complete = new.counts == expected
    if is_complete and progress.nbytes <= _MAX_BYTES:
        cache.put(_KEY, progress, version)
    return edges, is_complete
