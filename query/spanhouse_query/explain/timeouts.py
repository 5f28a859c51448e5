"""The search for callers that give up sooner than before, while the called node is as fast as it was."""

from collections.abc import Iterator

import numpy as np
from spanhouse_calls.groups import Integers, group_rows
from spanhouse_runtime.units import humanize_duration
from spanhouse_storage.columns import Flags

from spanhouse_query.explain.answer import Evidence
from spanhouse_query.explain.failures import Rise, find_rises
from spanhouse_query.explain.finding import Finding, filter_of, format_share, shown
from spanhouse_query.explain.forest import Forest
from spanhouse_query.traces.statistics import LIKELY_Z

_MAX_SPREAD = 0.3
# Retries add load, so the callee may be somewhat slower.
_SLOWER = 3
_MIN_CALLS = 5
_MIN_ATTEMPTS = 1.5
# The client or its library sets these codes, or a server whose client has left.
_WITHOUT_RESPONSE = {"", "499", "CANCELLED", "DEADLINE_EXCEEDED", "UNAVAILABLE"}


def find_shorter_timeouts(forest: Forest, is_origin: Flags) -> Iterator[Finding]:
    """Yield the calls that time out after a fixed time, which about as many calls exceeded in the baseline."""
    spans = forest.spans
    responses = [code for code in np.unique(spans.code).tolist() if forest.names[code] not in _WITHOUT_RESPONSE]
    is_call = (forest.called != spans.service) & (forest.parent >= 0) & ~forest.takes_connection
    is_outlasted = (forest.callee >= 0) & (spans.duration[forest.step] >= spans.duration)
    has_timed_out = is_origin & is_call & ~np.isin(spans.code, responses) & (is_outlasted | spans.timed_out)
    if not has_timed_out.any():
        return
    group = group_rows(forest.operation, forest.called, forest.operation[forest.entry])[0]
    for rise in find_rises(forest, group, has_timed_out):
        failed = rise.origins
        usual = np.flatnonzero((group == group[failed[0]]) & ~forest.in_window & ~forest.has_failure)
        low, timeout, high = np.quantile(spans.duration[failed], (0.25, 0.5, 0.75)).tolist()
        if min(len(failed), len(usual)) < _MIN_CALLS or high - low > _MAX_SPREAD * timeout:
            continue
        longer = float((spans.duration[usual] > timeout).mean())
        if 2 * longer >= rise.after and not _is_callee_slower(forest, failed, usual[spans.duration[usual] > timeout]):
            evidence = _describe(forest, rise, usual, timeout, longer)
            yield Finding(forest.service_of(failed[0]), evidence, rise.score, rise.z >= LIKELY_Z, "", failed, usual)


def _is_callee_slower(forest: Forest, failed: Integers, long_calls: Integers) -> bool:
    now, before = (forest.callee[calls][forest.callee[calls] >= 0] for calls in (failed, long_calls))
    if not len(now) or not len(before):
        return bool(len(before))  # a service that no longer answers
    return bool(np.median(forest.spans.duration[now]) > _SLOWER * np.median(forest.spans.duration[before]))


def _describe(forest: Forest, rise: Rise, usual: Integers, timeout: float, longer: float) -> Evidence:
    failed = rise.origins
    service, target = forest.service_of(failed[0]), forest.names[forest.called[failed[0]]]
    attempts = len(failed) / len(np.unique(forest.entry[failed]))
    retries = f" and tries {attempts:.0f} times" if attempts >= _MIN_ATTEMPTS else ""
    is_answered = (forest.callee[usual] >= 0).any()
    return Evidence(
        type="timeout",
        text=f"{shown(service)} gives up on {shown(target)} after {humanize_duration(round(timeout))}{retries}, "
        f"although {format_share(longer)} of these calls used to take longer.",
        z=rise.z,
        traces=forest.count_traces(failed),
        operation=forest.name_of(failed[0]),
        caller=service,
        callee=target if is_answered else None,
        peer=None if is_answered else target,
        after_ns=round(timeout),
        before=rise.before,
        after=rise.after,
        q=filter_of(forest, failed, "status = error"),
        examples=forest.trace_ids(failed),
        baseline_examples=forest.trace_ids(usual),
    )
