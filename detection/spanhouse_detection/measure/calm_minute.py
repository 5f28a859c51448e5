"""Whether a rule on failed calls can leave the newest minute to the rollup, which matches it half a minute later.

A call fails only if one of its spans does, and failed spans are counted without matching. At 12:06, the rollup has the
minutes before 12:05. Say that a service has 400 client spans `GET` in 12:05. In the quarter of an hour before, 1 % of
them failed, so 4 failures are expected:

    failures in 12:05   rise of their square root   the rule judges
    9                   1                           the minutes until 12:04, and 12:05 in its next evaluation
    25                  3                           also 12:05, whose spans it matches

By chance, the square root of a count varies by 0.5, however large the count is. Times are unix seconds.
"""

from spanhouse_query.interface.rollups import may_have_messages, read_progress
from spanhouse_query.interface.tenant_data import RequestContext, TimeRange
from spanhouse_runtime.units import MINUTE_S, SECOND_NS

_MIN_SPANS = 20_000
"""Matching fewer spans costs too little to delay an alert for it."""
_MAX_RISE = 2
_EARLIER = 15 * MINUTE_S

# With ROLLUP, failures that are spread over many operations or services count together too.
_SQL = """
SELECT max(new_spans) AS spans, max(sqrt(new_errors) - sqrt(new_requests * usual_share)) AS rise
FROM
(
    WITH r.minute = toDateTime({start:Int64}, 'UTC') AS is_new
    SELECT sumIf(r.spans, is_new) AS new_spans, sumIf(r.requests, is_new) AS new_requests,
        sumIf(r.errors, is_new) AS new_errors,
        sumIf(r.errors, NOT is_new) / greatest(sumIf(r.requests, NOT is_new), 1) AS usual_share
    FROM red_1m AS r
    WHERE tenant = {tenant:String}
        AND r.minute BETWEEN toDateTime({since:Int64}, 'UTC') AND toDateTime({start:Int64}, 'UTC')
    GROUP BY service, kind, operation WITH ROLLUP
)
"""


async def can_wait_for_rollup(context: RequestContext, start: int) -> bool:
    """Return whether a minute is the next one of the rollup, is busy, and has no clear rise of failed spans."""
    minute = TimeRange(start * SECOND_NS, (start + MINUTE_S) * SECOND_NS)
    live, _ = await read_progress(context, TimeRange(minute.start - MINUTE_S * SECOND_NS, minute.end))
    if live != minute:
        return False
    if await may_have_messages(context, minute):  # the rules on queues match it anyway
        return False
    (row,) = await context.reader.cached_rows(["red_1m"], _SQL, start=start, since=start - _EARLIER)
    return bool(row["spans"] >= _MIN_SPANS and row["rise"] <= _MAX_RISE)
