"""Queries for the edges of the service map, from stored rollups and, for the last minutes, from spans."""

from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import Any

from anyio import move_on_after, to_thread
from spanhouse_calls import EdgeTable, MatchedEdges, Matching
from spanhouse_calls.addresses import ServiceAddress
from spanhouse_calls.edges import LATENCIES
from spanhouse_calls.environments import Environments
from spanhouse_calls.reading import READ_SETTINGS
from spanhouse_runtime.concurrently import run_both
from spanhouse_runtime.turns import Turns
from spanhouse_runtime.units import DAY_NS, HOUR_NS, MILLISECOND_NS, MINUTE_NS, SECOND_NS, round_up
from spanhouse_storage import QueryTimeout, QueryTooLarge, Retention

from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.service_map.live_edges import match_live_minutes
from spanhouse_query.service_map.live_spans import SettledSpans, SpanCounts, may_have_messages
from spanhouse_query.service_map.peer_services import assign_peers
from spanhouse_query.service_map.rollup import PROGRESS_SQL, EdgeQuery, read_rollup
from spanhouse_query.service_map.scope import join_sidecars, read_workloads, select_rows
from spanhouse_query.store_access.inexact_calls import InexactCalls
from spanhouse_query.store_access.reader import ALL_ENVIRONMENTS, Sampling, summarize_sampling
from spanhouse_query.store_access.tiers import TierName, TierPredicate, align_to_tiers, tier_names
from spanhouse_query.store_access.time_range import TimeRange

ALL_MEASURES = (
    *("stored", "calls", "errors", "retries", "named", "found", *LATENCIES),
    *("slowest", "failed", "typical", "first", "last"),
)
WHOLE_RANGE = EdgeQuery(ALL_MEASURES)

# Spans are never dated more than an hour after their arrival.
_MAX_AHEAD = 2 * HOUR_NS
# SDKs send spans every five seconds, and two seconds later they are stored.
_MAX_SPAN_DELAY = 10 * SECOND_NS
# Matching needs as much memory as a query, so only some requests with many calls do it at once.
_MATCHING = Turns(2)
# The rest of `query_timeout` is for an answer without the last minutes.
_MATCHING_SHARE_OF_TIMEOUT = 2 / 3
_MIN_MATCHING_SECONDS = 2
_FIRST_MINUTE_SQL = "SELECT toUnixTimestamp(min(minute)) AS first FROM red_1m WHERE tenant = {tenant:String}"


@dataclass(frozen=True, slots=True)
class MapEdges:
    """Edges of the service map in a time range, and the data from which they were computed.

    tiers: rollups that were read, the finest first; `raw` if all calls were found by matching spans.
    live: part of the time range whose calls were found by matching spans.
    inexact: this part of the time range, if it has too many calls to match all of them.
    rolled_up: time in unix nanoseconds. The rollups include the spans that arrived before it.
    waiting: number of recent calls that are left out because the spans of the called service may still arrive.
    addresses: the services that answered at the addresses of the calls in `live`.
    settled: the spans before `live` or `left_out`, if the time range has one of these.
    late: number of spans whose calls are missing until the next rollup; only set by `count_late_spans`.
    without_environment: number of calls that are left out, but may belong to the requested environment.
    """

    table: EdgeTable
    window: TimeRange
    tiers: Sequence[TierName]
    live: TimeRange | None
    rolled_up: int | None = None
    inexact: InexactCalls | None = None
    waiting: int = 0
    addresses: frozenset[ServiceAddress] = frozenset()
    settled: SettledSpans | None = None
    late: int = 0
    without_environment: int = 0

    @property
    def left_out(self) -> TimeRange | None:
        """The last minutes, if their calls are missing."""
        return self.inexact.minutes if self.inexact and not self.inexact.share else None

    @property
    def exact_end(self) -> int:
        """The time before which no call is missing or estimated."""
        return self.inexact.minutes.start if self.inexact else self.window.end

    @property
    def covered_range(self) -> TimeRange:
        """The time range of the service map, without the last minutes if they had too many calls to match."""
        return self.window if self.left_out is None else TimeRange(self.window.start, self.left_out.start)

    def matched_seconds(self, now: int) -> float:
        """Return the seconds of traffic whose calls were matched. Ten minutes with one in five traces count as two."""
        unseen = self.inexact.minutes.elapsed(now).seconds * (1 - self.inexact.share) if self.inexact else 0
        return self.window.elapsed(now).seconds - unseen

    def mean_weight(self, now: int) -> float:
        """Return how many calls one stands for on average. An estimate raises the variance of counts by this factor."""
        if not self.inexact or not self.inexact.share:
            return 1.0
        estimated_part = self.inexact.minutes.elapsed(now).seconds / self.window.elapsed(now).seconds
        return 1 + min(estimated_part, 1) * (1 / self.inexact.share - 1)

    @property
    def completeness(self) -> float:
        """Share of the spans with a parent whose parent span is stored, or 1. Late spans count as without one."""
        with_parent, with_known_parent = (float(self.table.counts[name].sum()) for name in ("named", "found"))
        return with_known_parent / (with_parent + self.late) if with_parent or self.late else 1.0

    @property
    def sampling(self) -> Sampling | None:
        """Number of stored calls, and number of calls that they represent. None if no call was sampled."""
        return summarize_sampling(round(self.table.counts["stored"].sum()), self.table.counts["calls"].sum())

    @property
    def meta(self) -> dict[str, Any]:
        """The fields of the response's `meta` object that describe the edges of the service map."""
        return {
            "effective": self.window,
            "completeness": self.completeness,
            "tiers": self.tiers,
            "live": self.live,
            "rolled_up": self.rolled_up,
            "waiting": self.waiting or None,
            "without_environment": self.without_environment or None,
        }


def align_window(time_range: TimeRange, now: int, retention: Retention | None = None) -> TimeRange:
    """Extend a time range to whole minutes, and limit it to times that can have spans.

    now: the current time in unix nanoseconds.
    retention: if set, the range is also extended to whole hours or days where data by minute is already deleted.
    """
    minutes = time_range.align(MINUTE_NS)
    latest = round_up(now + _MAX_AHEAD, MINUTE_NS)
    start = min(max(minutes.start, DAY_NS), latest - MINUTE_NS)
    window = TimeRange(start, max(min(minutes.end, latest), start + MINUTE_NS))
    return align_to_tiers(window, retention, now) if retention else window


async def read_edges(
    context: RequestContext,
    window: TimeRange,
    query: EdgeQuery = WHOLE_RANGE,
    *,
    can_use: TierPredicate = lambda *_: True,
    use_cache: bool = True,
    needs_minutes: bool = True,
    only_messages: bool = False,
) -> MapEdges:
    """Return the edges of the service map in a time range. An edge can have several rows.

    Edges of the last minutes are computed from spans, and always have a row for each minute and all measures.
    If they are missing or estimated, the request's reader records it.
    window: time range from `align_window`. can_use: returns whether an hour or day may be read instead of its minutes.
    use_cache: whether stored edges may be read from the cache.
    needs_minutes: whether to raise QueryTooLarge if all minutes would be missing.
    only_messages: whether other edges may be missing, so that last minutes without messages need no matching.
    """
    # This comes first, so that `read_rollup` misses no version of a minute, hour or day.
    live_range, rolled_up = await read_progress(context, window)
    if live_range:  # the other span of a call can be later than the range
        await context.recent_data.store()
    live_start = live_range.start if live_range else window.end
    counts = await SpanCounts.read(context.unfiltered, live_range) if live_range else None
    is_needless = (
        only_messages and live_range is not None and not await may_have_messages(context.unfiltered, live_range)
    )
    (tables, ranges), live_edges = await run_both(
        read_rollup(
            context, TimeRange(window.start, live_start), query, can_use, use_cache=use_cache, last_step=rolled_up
        ),
        _match_live(context, None if is_needless else counts, is_required=needs_minutes and live_range == window),
    )
    table = EdgeTable.concatenate([*tables, *(live_edges.edges if live_edges else ())])
    table, without_environment = await select_rows(
        context, table, window, by_environment=query.by_environment, as_databases=query.as_databases
    )
    inexact = None
    if live_range and (live_edges is None or live_edges.one_in > 1):
        inexact = InexactCalls(live_range, share=1 / live_edges.one_in if live_edges else 0)
    context.reader.record_inexact_calls(inexact)
    return MapEdges(
        table=table,
        window=window,
        tiers=tier_names(ranges) or ["minute"],
        live=live_range if live_edges else None,
        rolled_up=rolled_up,
        inexact=inexact,
        waiting=live_edges.waiting if live_edges else 0,
        addresses=live_edges.addresses if live_edges else frozenset(),
        settled=SettledSpans(live_start, counts.outside_version) if counts else None,
        without_environment=without_environment,
    )


async def assign_nodes(context: RequestContext, edges: MapEdges, services: Collection[str]) -> EdgeTable:
    """Give unanswered calls to the services behind their addresses, and the calls of sidecars to their workloads."""
    table = await assign_peers(context.reader, edges.table, edges.window, services, edges.addresses)
    workloads = await read_workloads(context, edges.window)
    return await to_thread.run_sync(join_sidecars, table, workloads) if workloads else table


async def read_live_addresses(context: RequestContext, window: TimeRange) -> frozenset[ServiceAddress]:
    """Return the services that answered at addresses in those minutes of a time range that have no rollup yet."""
    live, _ = await read_progress(context, window)
    live_edges = await _match_live(
        context, await SpanCounts.read(context.unfiltered, live) if live else None, is_required=False
    )
    return live_edges.addresses if live_edges else frozenset()


async def read_progress(context: RequestContext, window: TimeRange) -> tuple[TimeRange | None, int | None]:
    """Return the part of a time range that has no rollup yet, and `MapEdges.rolled_up`."""
    (progress,) = await context.reader.cached_rows(["edge_progress"], PROGRESS_SQL)
    start = max(progress["settled"] * SECOND_NS, window.start)
    if not progress["settled"] and window.end - start > DAY_NS:  # Matching would go through each empty minute.
        (stored,) = await context.reader.rows(_FIRST_MINUTE_SQL)
        start = max(start, (stored["first"] * SECOND_NS or context.reader.now) // DAY_NS * DAY_NS - DAY_NS)
    return TimeRange(start, window.end) if start < window.end else None, progress["last_step"] * MILLISECOND_NS or None


async def _match_live(context: RequestContext, counts: SpanCounts | None, *, is_required: bool) -> MatchedEdges | None:
    """Match the calls of the last minutes. Unless they are required, return None if they exceed a limit."""
    context = context.unfiltered
    if counts is None:
        return MatchedEdges([], 0)
    if is_required:
        return await match_live_minutes(context, matching(context), counts)
    seconds = context.reader.store.queries.limits.seconds * _MATCHING_SHARE_OF_TIMEOUT - context.reader.elapsed
    with suppress(QueryTooLarge, QueryTimeout), move_on_after(max(seconds, _MIN_MATCHING_SECONDS)):
        return await match_live_minutes(context, matching(context), counts)
    return None


def matching(
    context: RequestContext, *, parts: int = 1, traces: str | None = None, parameters: Mapping[str, Any] | None = None
) -> Matching:
    """Return an object that finds the calls of the request's tenant by matching spans.

    parts: the greatest number of parts into which the time range may be divided to limit memory.
    traces: SQL query for the ids of the traces to search for calls; None for all traces.
    parameters: values of the parameters in `traces`.
    """

    async def read(sql: str, values: Mapping[str, Any]) -> bytes:
        sql = f"{sql} {ALL_ENVIRONMENTS}"  # a call can cross environments
        return await context.reader.raw(sql, output="Native", settings=READ_SETTINGS, **values)

    now = context.reader.now
    environments = context.cache.get("environments", Environments, now // DAY_NS) or Environments()
    context.cache.put("environments", environments, now // DAY_NS)
    return Matching(
        read=read,
        lookback=context.settings.lookback,
        memory=context.reader.store.queries.limits.memory,
        parts=parts,
        traces=traces,
        parameters=parameters or {},
        ended=(now - _MAX_SPAN_DELAY, now + _MAX_SPAN_DELAY),
        many=_MATCHING.take,
        environments=environments,
    )
