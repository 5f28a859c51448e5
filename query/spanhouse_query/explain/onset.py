"""The search for the time at which a change began, so that Explain can compare the requests before and after it.

The search has two passes, because rollups are cheap but coarse, and spans are exact but expensive:

1. Read a time series for each operation from the rollups, in steps of a minute or more. `find_split` returns the
   series and the step with the clearest change of errors, latency or rate, such as 12:07.
2. Read the spans of that one series for a step on each side, 12:06 to 12:08, in steps of two seconds.
   `refine_split` returns the short step at which the new level begins, such as 12:06:42.

Times are in nanoseconds, except in the query of the rollups, which takes seconds.
"""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

import numpy as np
from anyio import to_thread
from spanhouse_runtime.units import HOUR_NS, MINUTE_NS, SECOND_NS, ceil_div, round_up
from spanhouse_storage.semantics.span_columns import HAS_FAILED

from spanhouse_query.explain.budget import Budget
from spanhouse_query.explain.change_points import Split, find_split, refine_split
from spanhouse_query.explain.operations import read_view
from spanhouse_query.explain.question import Question
from spanhouse_query.filters.span_filter import SpanFilter
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.services.requests import RequestView
from spanhouse_query.services.rollups import select_red_source
from spanhouse_query.store_access.time_range import SPANS_IN_RANGE, TimeRange, range_parameters
from spanhouse_query.traces.statistics import Floats

# The history is the time that is read before the searched range. It shows the level before an early change.
_MIN_HISTORY = 30 * MINUTE_NS
_RANGE_TO_HISTORY = 4
_SHARE_OF_TIME = 0.4
_MAX_STEPS = 360
_WHOLE_HOURS_FROM = 15 * MINUTE_NS  # only steps of whole hours can use the cheaper hourly rollups
_MAX_SERIES = 500
_FINE_STEPS_PER_STEP = 30
_MAX_FINE_SPANS = 5_000_000
# Explain leaves out the last ten seconds, so the window after the onset must be longer than that.
_MIN_WINDOW = 20 * SECOND_NS

# Both queries return points of the form [step, stored spans, requests, errors, sum of durations].
# With sampling, one stored span stands for several requests.
_SUMS_PER_POINT = 4

_SERIES = "cityHash64(service, operation, kind::String)"
# Hourly rollups choose the series, so that only these need steps. Failures weigh more, because they are rare.
_KEYS_SQL = f"""
SELECT {_SERIES} AS key FROM (%s)
WHERE kind IN ('server', 'client', 'consumer') AND (empty({{services:Array(String)}})
    OR service IN {{services:Array(String)}} AND (kind = 'client' OR {{operation:String}} IN ('', operation, request)))
GROUP BY key ORDER BY sum(spans) * (1 + 100 * sum(errors) / sum(requests)) DESC LIMIT {_MAX_SERIES}
"""
# An operation with 4xx responses has a second series, in which these count as failures. So they hide no errors.
_ROLLUP_SQL = f"""
SELECT key, is_4xx,
    groupArray([step, stored, all_requests, if(is_4xx, rejected, failed), time]::Array(Float64)) AS points
FROM
(
    SELECT {_SERIES} AS key, intDiv(toUnixTimestamp(start) - {{origin:Int64}}, {{step:Int64}}) AS step,
        sum(spans) AS stored, sum(requests) AS all_requests, sum(duration_sum) AS time,
        sum(errors) AS failed, sum(arraySum(mapValues(client_errors))) AS rejected
    FROM (%s)
    WHERE key IN {{keys:Array(UInt64)}}
    GROUP BY key, step
) AS steps
ARRAY JOIN [0, 1] AS is_4xx
GROUP BY key, is_4xx HAVING is_4xx = 0 OR sum(rejected) > 0
ORDER BY sum(stored) DESC, is_4xx
"""
_SPANS_SQL = f"""
WITH name AS operation
SELECT [intDiv(toUnixTimestamp64Nano(ts) - {{from:Int64}}, {{step:Int64}}), count(), sum(adjusted_count),
    sumIf(adjusted_count, if({{is_4xx:UInt8}}, client_error != 0, {HAS_FAILED})),
    sum(adjusted_count * duration)]::Array(Float64) AS point
FROM spans_v2 WHERE %s AND {_SERIES} = {{key:UInt64}}
GROUP BY intDiv(toUnixTimestamp64Nano(ts) - {{from:Int64}}, {{step:Int64}})
"""


async def begin_at_onset(
    context: RequestContext, question: Question, searched: TimeRange, *, keeps_baseline: bool = False
) -> Question:
    """Return the question with a window that begins at the clearest change in a range, if one stands out.

    keeps_baseline: whether the user chose the baseline. Otherwise it becomes the hour before the change.
    """
    budget = Budget()
    onset = await budget.attempt("onset", _find_onset(context, question, searched), _SHARE_OF_TIME)
    if onset is None:
        return replace(question, omitted=frozenset(budget.omitted))
    baseline = question.baseline if keeps_baseline else TimeRange(max(0, onset - HOUR_NS), onset)
    return replace(question, window=TimeRange(onset, question.window.end), baseline=baseline, is_from_onset=True)


async def _find_onset(context: RequestContext, question: Question, searched: TimeRange) -> int | None:
    """Return the time of the clearest change within a range, or None if there is none."""
    reader = context.reader
    end = min(searched.end, reader.now)
    length = end - searched.start
    if length < _MIN_WINDOW:
        return None
    history = max(_MIN_HISTORY, length // _RANGE_TO_HISTORY)
    with_history = TimeRange(max(0, searched.start - history), end)
    step = _choose_step(with_history)
    rollups = select_red_source(with_history, context.settings.retention, reader.now, step=step)
    view = await read_view(context, with_history, question)
    rollups = view.of_rollups(rollups)
    hours = view.of_rollups(select_red_source(with_history.align(HOUR_NS), context.settings.retention, reader.now))
    selection = {"services": sorted(question.services), "operation": question.operation or ""}
    keys = [row["key"] for row in await reader.rows(_KEYS_SQL % hours.sql, hours.parameters | selection)]
    origin = rollups.effective.start // step * step  # the start of step 0
    series = await reader.rows(
        _ROLLUP_SQL % rollups.sql,
        rollups.parameters,
        origin=origin // SECOND_NS,
        step=step // SECOND_NS,
        keys=keys,
    )
    if not series:
        return None

    totals = _tabulate([row["points"] for row in series], ceil_div(rollups.effective.end - origin, step))
    first_searched_step = (searched.start - origin) // step
    split = await to_thread.run_sync(find_split, totals, first_searched_step)
    if split is None:
        return None

    coarse_onset = origin + split.step * step
    around = TimeRange(max(0, coarse_onset - step), min(coarse_onset + step, end))
    onset = await _find_onset_in_spans(context, view, series[split.series], split, around, step)
    if onset is None:
        onset = coarse_onset
    return max(searched.start, min(onset, end - _MIN_WINDOW))


def _choose_step(time_range: TimeRange) -> int:
    """Return a step that divides a range into at most `_MAX_STEPS`: whole minutes, or whole hours if it is long."""
    step = round_up(ceil_div(time_range.end - time_range.start, _MAX_STEPS), MINUTE_NS)
    if step >= _WHOLE_HOURS_FROM:
        return round_up(step, HOUR_NS)
    return step


async def _find_onset_in_spans(
    context: RequestContext, view: RequestView, series: Mapping[str, Any], split: Split, around: TimeRange, step: int
) -> int | None:
    """Return a more exact time for a split, or None if the range around it has too many spans to read, or none."""
    reader = context.reader
    rollups = select_red_source(around, context.settings.retention, reader.now)
    (count,) = await reader.rows(f"SELECT sum(spans) AS stored FROM ({rollups.sql})", rollups.parameters)
    if count["stored"] > _MAX_FINE_SPANS:
        return None
    fine_step = step // _FINE_STEPS_PER_STEP
    where = view.of_spans(SpanFilter(SPANS_IN_RANGE, range_parameters(around)))
    rows = await reader.rows(
        _SPANS_SQL % where.sql, where.parameters, step=fine_step, key=series["key"], is_4xx=series["is_4xx"]
    )
    if not rows:
        return None
    points = [row["point"] for row in rows]
    totals = _tabulate([points], ceil_div(around.end - around.start, fine_step))
    return around.start + fine_step * refine_split(totals[:, 0], split, share_of_step=fine_step / step)


def _tabulate(series: Sequence[Sequence[Any]], steps: int) -> Floats:
    """Convert the points of each series to an array with the axes (sum, series, step). Missing steps are 0."""
    totals = np.zeros((_SUMS_PER_POINT, len(series), steps))
    for index, points in enumerate(series):
        step_numbers, *sums = np.array(points, np.float64).T
        totals[:, index, step_numbers.astype(np.int64)] = sums
    return totals
