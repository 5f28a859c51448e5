"""The harm that the rollups show. They count every request, whereas a sample of traces can miss the few bad ones.

If 3 of 50,000 orders take 8 s, and none took over 60 ms before, a sample of 5,000 traces probably has none of them.
The histogram in the rollups has all three, so the answer is harm with an unknown cause instead of `no_change`.

Failures are compared for each service and for each name of its requests. Durations are compared only by name, so that
more requests for a slow operation are no slowdown.
"""

from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

import numpy as np
from anyio import to_thread
from spanhouse_calls.sketches import bucket_midpoints
from spanhouse_runtime.units import humanize_duration
from spanhouse_storage.semantics.span_columns import MIN_STREAM_DURATION

from spanhouse_query.explain.edge_totals import MAX_CALLS, capped_mean, spread_quantiles
from spanhouse_query.explain.finding import MIN_FACTOR, describe_change, format_share, shown
from spanhouse_query.explain.operations import read_view
from spanhouse_query.explain.question import Question
from spanhouse_query.filters.operation_names import has_operation
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.services.requests import RequestView
from spanhouse_query.services.rollups import CLIENT_ERRORS, select_red_source
from spanhouse_query.store_access.time_range import TimeRange
from spanhouse_query.traces.statistics import Floats, count_outliers, has_doubled, min_z, outlier_z, rise_z, share_z

_MAX_GROUPS = 2000
_MIN_STORED = 3
_MOST = 0.5

# The empty name stands for the whole service. Streams are left out, because rollups count a renewal as an error.
# Only its length shows that the span of a client is a stream.
_GROUPS_SQL = f"""
SELECT service, name, sum(r.spans) AS stored, sum(r.requests) AS total, sum(r.errors) AS failed,
    sum({CLIENT_ERRORS}) AS rejected, sumMapIf(r.buckets, name != '') AS histogram,
    mapKeys(histogram) AS bucket, mapValues(histogram) AS weight
FROM (%s) AS r
ARRAY JOIN ['', r.request::String] AS name
WHERE (empty({{services:Array(String)}}) OR service IN {{services:Array(String)}})
    AND if({{operation:String}} = '', entry, {has_operation("operation")})
    AND timed_spans > 0 AND NOT (kind = 'client' AND duration_max >= {MIN_STREAM_DURATION})
GROUP BY service, name ORDER BY name = '' DESC, stored DESC LIMIT {_MAX_GROUPS}
"""


class _Requests(NamedTuple):
    """The requests of a service, or those with one name, in a range.

    stored: their spans. failed, rejected: shares. durations: the ascending buckets of a histogram.
    weights: the share of the requests in each bucket.
    """

    stored: int
    failed: float
    rejected: float
    durations: Floats
    weights: Floats

    def sample(self) -> Floats:
        return spread_quantiles(self.durations, self.weights, self.stored)

    def slowest(self) -> Floats:
        """Return the longest durations, ascending. A bucket has at least one span, whatever the sampling."""
        counts = np.clip(np.round(self.weights * self.stored), 1, MAX_CALLS).astype(np.int64)
        return np.repeat(self.durations, counts)


type _Groups = Mapping[tuple[str, str], _Requests]


async def read_harm(context: RequestContext, question: Question, ranges: Sequence[TimeRange]) -> str:
    """Return the clearest harm as a sentence without its full stop, or nothing. ranges: baseline and window."""
    if any(time_range.start >= time_range.end for time_range in ranges):
        return ""
    whole = TimeRange(min(time_range.start for time_range in ranges), max(time_range.end for time_range in ranges))
    view = await read_view(context, whole, question)
    before, after = [await _read_groups(context, question, view, time_range) for time_range in ranges]
    return await to_thread.run_sync(_describe_clearest, before, after)


async def _read_groups(
    context: RequestContext, question: Question, view: RequestView, time_range: TimeRange
) -> _Groups:
    red = view.of_rollups(select_red_source(time_range, context.settings.retention, context.reader.now))
    selection = {"services": sorted(question.services), "operation": question.operation or "", "from": time_range.start}
    sql = f"SELECT * EXCEPT histogram FROM ({_GROUPS_SQL % red.sql})"
    return {
        (row["service"], row["name"]): _Requests(
            stored=row["stored"],
            failed=min(1, row["failed"] / row["total"]),
            rejected=min(1, row["rejected"] / row["total"]),
            durations=bucket_midpoints(np.array(row["bucket"], np.int64)),
            weights=np.array(row["weight"], np.float64) / row["total"],
        )
        for row in await context.reader.rows(sql, red.parameters | selection)
        if row["stored"] >= _MIN_STORED
    }


def _describe_clearest(before: _Groups, after: _Groups) -> str:
    groups = [group for group in after if group in before]
    changes: list[tuple[float, str]] = []
    for service, name in groups:
        subject = f"requests for {shown(name)} in {shown(service)}" if name else f"requests of {shown(service)}"
        changes += _compare(subject, before[service, name], after[service, name])
    z, text = max(changes, default=(0, ""))
    return text[0].upper() + text[1:] if z >= min_z(len(groups)) else ""


def _compare(subject: str, usual: _Requests, now: _Requests) -> Iterator[tuple[float, str]]:
    """Yield the z and the sentence of each measure. A change that is too small to be harm has no z."""
    for verb, before, after in (("fail", usual.failed, now.failed), ("are rejected", usual.rejected, now.rejected)):
        if after > before and has_doubled(before, after):
            z = share_z(before * usual.stored, usual.stored, after * now.stored, now.stored)
            yield z, f"{format_share(after)} of the {subject} {verb} instead of {format_share(before)}"
    if len(usual.durations) and len(now.durations):
        yield _compare_durations(subject, usual, now)


def _compare_durations(subject: str, usual: _Requests, now: _Requests) -> tuple[float, str]:
    samples = usual.sample(), now.sample()
    before, after = map(capped_mean, samples)
    longest, slowest = usual.durations[-1], now.slowest()
    z = max(
        rise_z(*samples) if after >= MIN_FACTOR * before else 0, outlier_z(longest, usual.stored, slowest, now.stored)
    )
    if outliers := count_outliers(longest, slowest):
        shortest = slowest[-outliers]
        share = now.weights[now.durations >= shortest].sum()
        if share < _MOST:
            times = f"{humanize_duration(round(shortest))} instead of at most {humanize_duration(round(longest))}"
            return z, f"{format_share(share)} of the {subject} take at least {times}"
    return z, f"{subject} take on average {describe_change(before, after)}"
