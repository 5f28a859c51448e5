"""Selection of failed and slow traces, and of examples of exceptions, within the limits for an hour."""

from collections import defaultdict
from collections.abc import Iterable, Sequence

from spanhouse_runtime.units import HOUR_NS
from spanhouse_storage.semantics.span_columns import HAS_FAILED

from spanhouse_query.errors.exceptions import read_groups
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.important_traces.copying import AUTOMATIC, read_originals
from spanhouse_query.important_traces.marks import Mark, Reason, read_marks
from spanhouse_query.store_access.request_definition import RequestDefinition
from spanhouse_query.store_access.roles import read_roles
from spanhouse_query.store_access.time_range import SPANS_IN_RANGE, TimeRange, range_parameters

PER_SUBJECT = 5
"""Traces of an operation or a group of exceptions, for each reason and hour."""
TRACES_PER_HOUR, SPANS_PER_HOUR = 300, 20_000
"""For each tenant and reason."""
# Otherwise the usual variation would use up the limit, and leave nothing for a real outlier.
_SLOWER = 2

# Each statement returns for each subject its best examples, as (duration or 0, time, trace id).
_AS_TEXT = "e -> (0, -e.1, lower(hex(e.2)))"
_LATEST = f"arrayMap({_AS_TEXT}, groupArraySorted({4 * PER_SUBJECT})((-toUnixTimestamp64Nano(ts), trace_id)))"
_LIMIT = f"LIMIT {2 * TRACES_PER_HOUR}"
_FAILED_SQL = f"""
SELECT sipHash64(service, name) AS subject, {_LATEST} AS examples
FROM spans_v2
WHERE {SPANS_IN_RANGE} AND {HAS_FAILED}
GROUP BY service, name
ORDER BY count() DESC, subject
{_LIMIT}
"""
_SLOW_SQL = f"""
SELECT
    sipHash64(service, name) AS subject,
    [(max(duration), toUnixTimestamp64Nano(argMax(ts, duration)), lower(hex(argMax(trace_id, duration))))] AS examples
FROM spans_v2
WHERE {SPANS_IN_RANGE} AND %s AND duration > 0
GROUP BY service, name
ORDER BY max(duration) DESC, subject
{_LIMIT}
"""
_ERRORS_SQL = f"""
SELECT sipHash64(service, type, message, frames) AS subject, message, {_LATEST} AS examples
FROM (%s
)
WHERE notEmpty(trace_id)
GROUP BY service, type, message, frames
ORDER BY count() DESC, subject
{_LIMIT}
"""


async def select_traces(context: RequestContext, window: TimeRange) -> list[Mark]:
    """Return new marks for the spans and log records of a time range within one hour."""
    reader, hour = context.reader, window.start // HOUR_NS * HOUR_NS
    marks = await read_marks(reader, SPANS_IN_RANGE, **range_parameters(TimeRange(hour, hour + HOUR_NS)))
    requests = RequestDefinition(await read_roles(reader, window))
    slow_sql = _SLOW_SQL % f"{requests.is_request_span} AND {requests.is_timed_span}"
    groups = {
        "error": await read_groups(context, _ERRORS_SQL, window),
        "failed": await reader.rows(_FAILED_SQL, range_parameters(window)),
        "slow": await reader.rows(slow_sql, range_parameters(window), **requests.parameters),
    }
    reasons: tuple[Reason, ...] = ("error", "failed", "slow")
    examples = (
        Mark(trace_id, reason, time, row["subject"], duration)
        for reason in reasons
        for row in groups[reason]
        for duration, time, trace_id in row["examples"]
    )
    # Half of the limits becomes available during the hour, so that its first minutes cannot use all.
    share = min(1, 0.5 + (max(window.end, reader.now) - hour) / HOUR_NS / 2)
    # Finding the size of a trace costs a read, so the first pass leaves out those that cannot fit anyway.
    candidates = _limit_hour(_limit_subjects(examples, marks), marks, share)
    traces = await read_originals(reader, {mark.id for mark in candidates})
    sizes = {trace_id: min(trace.spans, AUTOMATIC.spans) for trace_id, trace in traces.items()}
    return _limit_hour((mark._replace(spans=sizes[mark.id]) for mark in candidates if mark.id in sizes), marks, share)


def _limit_subjects(examples: Iterable[Mark], marks: Sequence[Mark]) -> list[Mark]:
    """Return the examples for which their subject has room. The first of each subject comes before any second."""
    by_subject = defaultdict(list)
    for mark in marks:
        by_subject[mark.reason, mark.subject].append(mark)
    ranks = {}
    for mark in examples:
        others = by_subject[mark.reason, mark.subject]
        if len(others) >= PER_SUBJECT or any(other.id == mark.id for other in others):
            continue
        if all(mark.duration >= _SLOWER * other.duration for other in others):
            ranks[mark] = len(others)
            others.append(mark)
    return sorted(ranks, key=ranks.__getitem__)


def _limit_hour(candidates: Iterable[Mark], marks: Sequence[Mark], share: float) -> list[Mark]:
    """Return the first candidates that fit into a share of the limits, in addition to the existing marks."""
    by_reason = defaultdict[Reason, dict[str, int]](dict)
    for mark in marks:
        by_reason[mark.reason][mark.id] = mark.spans
    selected = []
    for mark in candidates:
        sizes = by_reason[mark.reason]
        fits = len(sizes) < share * TRACES_PER_HOUR and sum(sizes.values()) + mark.spans <= share * SPANS_PER_HOUR
        if fits or mark.id in sizes:
            selected.append(mark)
            sizes[mark.id] = mark.spans
    return selected
