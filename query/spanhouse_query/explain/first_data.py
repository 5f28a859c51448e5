"""The comparison for a new installation or service, which has no traces in its usual baseline."""

from dataclasses import replace

from spanhouse_runtime.units import MILLISECOND_NS, SECOND_NS

from spanhouse_query.explain.all_clear import MIN_TRACES
from spanhouse_query.explain.answer import Explanation
from spanhouse_query.explain.budget import Budget
from spanhouse_query.explain.explanation import explain
from spanhouse_query.explain.question import Question
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.store_access.time_range import TimeRange

_MIN_BASELINE = 30 * SECOND_NS
_EXTENT_SQL = """
SELECT toUnixTimestamp64Milli(min(first_seen)) AS first, toUnixTimestamp64Milli(max(last_seen)) AS last
FROM red_1m
WHERE tenant = {tenant:String} AND (empty({services:Array(String)}) OR service IN {services:Array(String)})
    AND minute BETWEEN toDateTime({first_minute:Int64}) AND toDateTime({end:Int64})
    AND toStartOfHour(minute) BETWEEN toStartOfHour(toDateTime({first_minute:Int64}, 'UTC')) AND toDateTime({end:Int64})
"""


async def explain_with_any_baseline(context: RequestContext, question: Question) -> Explanation:
    """Explain a question. If its baseline has too few traces, use the first third of the data since then."""
    explanation = await explain(context, question)
    if explanation.verdict != "no_data" or explanation.window.traces < 2 * MIN_TRACES:
        return explanation
    window = question.window
    bounds = {"first_minute": question.baseline.start // SECOND_NS, "end": window.end // SECOND_NS}
    rows = await Budget().attempt(None, context.reader.rows(_EXTENT_SQL, bounds, services=sorted(question.services)))
    if rows is None:
        return explanation
    (row,) = rows
    first, last = row["first"] * MILLISECOND_NS, min(row["last"] * MILLISECOND_NS, window.end)
    split = first + (last - first) // 3
    if window.start - first >= _MIN_BASELINE:
        split = min(split, window.start)
    if not first < split < window.end:
        return explanation
    rest = TimeRange(max(split, window.start), window.end)
    is_from_onset = question.is_from_onset and rest == window
    other = await explain(
        context, replace(question, baseline=TimeRange(first, split), window=rest, is_from_onset=is_from_onset)
    )
    return explanation if other.verdict == "no_data" and not other.omitted else other
