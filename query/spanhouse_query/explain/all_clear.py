"""The conditions for the answer that nothing has become worse. No test having found a change is not enough."""

import math

from spanhouse_query.explain.finding import MIN_FACTOR, format_share
from spanhouse_query.explain.harm import describe_latency
from spanhouse_query.explain.trace_comparison import Changes
from spanhouse_query.traces.statistics import has_doubled, share_z

MIN_TRACES = 20
"""With fewer traces, even a large change may not show."""
_MIN_TRACES_IN_TAIL = 3
# More failures than this contradict an all-clear, although they prove nothing.
_NOTABLE_Z, _NOTABLE_SHARE = 2, 0.05


def count_needed_traces(percentile: float | None) -> int:
    """Return the traces that each range needs. Among 100, the p99 is a single one."""
    return max(MIN_TRACES, math.ceil(round(100 * _MIN_TRACES_IN_TAIL / (100 - percentile), 6)) if percentile else 0)


def find_contradiction(changes: Changes, traces_before: int, traces_after: int) -> str:
    """Return a sentence without its full stop if the figures of the answer are clearly worse, or else nothing."""
    before, after = changes.errors.before, changes.errors.after
    z = share_z(before * traces_before, traces_before, after * traces_after, traces_after)
    if after > before and has_doubled(before, after) and (z >= _NOTABLE_Z or after - before >= _NOTABLE_SHARE):
        return f"{format_share(after)} of the requests fail instead of {format_share(before)}"
    if latency := changes.latency:
        expected_ns = latency.before_ns + max(0, changes.mix.added_ns if changes.mix else 0)
        if latency.after_ns > expected_ns and latency.after_ns >= MIN_FACTOR * expected_ns:
            return f"Requests {describe_latency(latency)}"
    return ""
