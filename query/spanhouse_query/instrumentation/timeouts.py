"""The timeouts of callers, inferred from the durations of their failures, and the findings about them.

Only times of one process are subtracted, so the clocks of caller and callee may differ.
"""

import re
from collections import defaultdict
from collections.abc import Iterator, Sequence
from statistics import median_low, quantiles
from typing import NamedTuple

from anyio import to_thread
from spanhouse_runtime.units import MILLISECOND_NS, humanize_duration

from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.instrumentation.calls import Call
from spanhouse_query.instrumentation.findings import FindingType, Occurrence
from spanhouse_query.services.percentiles import SKETCH_FUNCTIONS, sketch_percentiles_sql
from spanhouse_query.services.rollups import select_red_source
from spanhouse_query.store_access.time_range import TimeRange

_MIN_TRACES = 5
_MIN_REQUESTS_FOR_P99 = 100
# Timers fire late on a busy host. Most failures must lie within this share of their median.
_TOLERANCE, _MIN_SHARE = 0.1, 2 / 3
_CLOSE_TO_TIMEOUT = 0.8
_MIN_EXTRA_WORK = 10 * MILLISECOND_NS
# Browsers report the HTTP status 0 without a response. A gRPC client sets the status 4 itself.
_NO_RESPONSE, _DEADLINE_EXCEEDED = ("", "0"), ("4", "DEADLINE_EXCEEDED")
_TIMEOUT = re.compile(r"timed?[ _-]?out|deadline|AbortError", re.IGNORECASE)
_REFUSED = re.compile(r"refused", re.IGNORECASE)
_CANCELLED = re.compile(r"cancel", re.IGNORECASE)

_P99 = sketch_percentiles_sql([0.99], buckets="histogram", n="total", smallest="smallest", largest="largest")
# The sample prefers failures, and is too small for a p99.
_P99_SQL = f"""
WITH {SKETCH_FUNCTIONS}
SELECT service, operation, stored, {_P99}[1] AS p99 FROM
(
    SELECT service::String AS service, operation::String AS operation, sum(spans) AS stored, sum(requests) AS total,
        sumMap(buckets) AS histogram, min(duration_min) AS smallest, max(duration_max) AS largest
    FROM (%s) WHERE kind != 'client' AND service IN {{services:Array(String)}} AND operation IN {{names:Array(String)}}
    GROUP BY service, operation HAVING stored >= {_MIN_REQUESTS_FOR_P99}
)
"""


class _Edge(NamedTuple):
    """The calls from one service to one operation of another.

    operation: the name of the server span, or of the client span if there is none.
    """

    caller: str
    callee: str
    operation: str
    is_traced: bool


class _Timeout(NamedTuple):
    """A time limit that was inferred from the durations of failed calls.

    calls: those that it ended.
    usual: the durations of the edge's calls in traces without a failed call.
    """

    edge: _Edge
    duration: int
    calls: Sequence[Call]
    usual: Sequence[int]

    def report(self, type_: FindingType, calls: Sequence[Call], observation: str) -> Occurrence:
        caller, callee, operation, is_traced = self.edge
        text = f'Calls from {caller} to {callee} ("{operation}") time out after about '
        text += f"{humanize_duration(self.duration)}. {observation}"
        example, peer = max(calls, key=lambda call: call.work), callee if is_traced else None
        return Occurrence(type_, caller, example.trace_id, example.span.id, text, peer, str(self.edge), len(calls))


async def audit_timeouts(context: RequestContext, calls: Sequence[Call], window: TimeRange) -> list[Occurrence]:
    timeouts = await to_thread.run_sync(lambda: list(_infer_timeouts(calls)))
    rows = []
    if edges := [timeout.edge for timeout in timeouts if timeout.edge.is_traced]:
        red = select_red_source(window, context.settings.retention, context.reader.now)
        names = {"services": [edge.callee for edge in edges], "names": [edge.operation for edge in edges]}
        rows = await context.reader.rows(_P99_SQL % red.sql, red.parameters | names)
    latencies = {(row["service"], row["operation"]): (row["p99"], row["stored"]) for row in rows}
    occurrences: list[Occurrence] = []
    for timeout in timeouts:
        if timeout.edge.is_traced:
            occurrences += _compare_with_callee(timeout, *latencies.get(timeout.edge[1:3], (0, 0)))
            occurrences += _find_abandoned_work(timeout)
        else:
            occurrences += _compare_with_successes(timeout)
    return occurrences


def _infer_timeouts(calls: Sequence[Call]) -> Iterator[_Timeout]:
    failed_traces = {call.trace_id for call in calls if call.has_failed}
    with_failed_call = {call.outer for call in calls if call.has_failed}
    failures: defaultdict[_Edge, list[Call]] = defaultdict(list)
    usual: defaultdict[_Edge, list[int]] = defaultdict(list)
    for call in calls:
        edge = _Edge(call.span.service, call.callee, (call.server or call.span).operation, call.server is not None)
        if call.trace_id not in failed_traces:
            usual[edge].append(call.span.duration)
        elif call.has_failed and _has_given_up(call, may_be_passed_on=call in with_failed_call):
            failures[edge].append(call)
    for edge, group in failures.items():
        duration = median_low(call.span.duration for call in group)
        similar = [call for call in group if abs(call.span.duration - duration) < _TOLERANCE * duration]
        if len(similar) >= _MIN_SHARE * len(group) and _count_traces(similar) >= _MIN_TRACES:
            yield _Timeout(edge, duration, similar, usual[edge])


def _has_given_up(call: Call, *, may_be_passed_on: bool) -> bool:
    """Return whether a failed call ended without a response. may_be_passed_on: a call of its callee failed too."""
    status, reason = call.operation.status, f"{call.operation.error} {call.span.message}"
    is_outlasted = call.server is not None and call.server.duration > call.span.duration
    if status in _DEADLINE_EXCEEDED:
        return is_outlasted or not may_be_passed_on
    if status not in _NO_RESPONSE or _REFUSED.search(reason):
        return False
    if _TIMEOUT.search(reason):
        # Without status codes, an error that the callee returned looks like one of the caller.
        return is_outlasted or not (may_be_passed_on and call.operation.protocol != "http")
    return is_outlasted and not (call.server and call.server.is_error) and not _CANCELLED.search(reason)


def _count_traces(calls: Sequence[Call]) -> int:
    return len({call.trace_id for call in calls})


def _compare_with_callee(timeout: _Timeout, p99: int, requests: int) -> Iterator[Occurrence]:
    if p99 >= _CLOSE_TO_TIMEOUT * timeout.duration:
        text = f"The p99 of this operation is {humanize_duration(p99)}, in {requests:,} requests from all callers."
        yield timeout.report("tight_timeout", timeout.calls, text)


def _compare_with_successes(timeout: _Timeout) -> Iterator[Occurrence]:
    if len(timeout.usual) >= _MIN_REQUESTS_FOR_P99:
        p99 = round(quantiles(timeout.usual, n=100, method="inclusive")[-1])
        # Calls that succeed after a longer time have another timeout.
        if _CLOSE_TO_TIMEOUT * timeout.duration <= p99 and max(timeout.usual) <= (1 + _TOLERANCE) * timeout.duration:
            text = f"The p99 of {len(timeout.usual):,} successful calls is {humanize_duration(p99)}."
            yield timeout.report("tight_timeout", timeout.calls, text)


def _find_abandoned_work(timeout: _Timeout) -> Iterator[Occurrence]:
    margin = max(_TOLERANCE * timeout.duration, _MIN_EXTRA_WORK)
    calls = [call for call in timeout.calls if call.work - call.span.duration >= margin]
    if _count_traces(calls) >= _MIN_TRACES:
        extra = [call.work - call.span.duration for call in calls]
        text = (
            f"In {len(calls):,} of {len(timeout.calls):,} such calls, {timeout.edge.callee} kept working: typically "
            f"for another {humanize_duration(median_low(extra))}, and for {humanize_duration(sum(extra))} in all."
        )
        yield timeout.report("abandoned_work", calls, text)
