"""Detection and correction of clock skew between hosts.

Each call limits the offset between two clocks, see `clock_evidence`. If the common range of all calls does not contain
0, the clocks disagree. The spans of the callee's host are then shifted by the smallest offset that puts them into their
calls. If there is no common range, nothing is shifted.
"""

import math
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from statistics import median_high
from typing import NamedTuple

from pydantic import BaseModel, Field
from spanhouse_runtime.units import DAY_NS

from spanhouse_query.traces.analysis.clock_evidence import OffsetLimits, offset_limits
from spanhouse_query.traces.analysis.tree import Span, SpanTree, build_tree

# A device that is further off has no clock, and clients place its spans without regard to their times.
_MAX_CLOCK_ERROR = 30 * DAY_NS
type _Process = tuple[int, tuple[str, ...]]
"""Resource id and hosts of a span."""


class ClockSkew(BaseModel):
    """Two services whose clocks disagree: a call arrived before it was made, or after it was answered."""

    caller: str = Field(description="The service that calls.")
    callee: str = Field(description="The service that is called.")
    offset_ns: int = Field(description="Correction of the callee's times; 0 if no offset explains all calls.")
    earliest_ns: int = Field(description="The least offset that is compatible with all calls.")
    latest_ns: int | None = Field(
        description="The greatest offset that is compatible with all calls; null if the callee may have waited."
    )
    calls: int = Field(description="Number of calls that were compared.")
    impossible_calls: int = Field(description="Number of calls that are impossible with the original times.")


class ClockCorrection(BaseModel):
    """Spans whose clock differs from that of the root span."""

    offset_ns: int = Field(description="Add this to the times that were sent.")
    spans: list[str] = Field(description="Span ids.")


class _Call(NamedTuple):
    """A span and its parent. caller, callee: their clocks."""

    parent: Span
    span: Span
    caller: int
    callee: int
    limits: OffsetLimits


def correct_clocks(tree: SpanTree) -> tuple[SpanTree, list[ClockSkew]]:
    """Return the tree with corrected times, and the services whose clocks disagree."""
    tree = _restore_times(tree)
    offsets, skews = _find_offsets(tree)
    return tree.shift(offsets) if any(offsets) else tree, skews


def list_corrections(tree: SpanTree) -> list[ClockCorrection]:
    """Return the corrections for the times as they were sent, which the endpoint for a trace returns."""
    tree = _restore_times(tree)
    if any(span.clock_offset for span in tree.spans):
        spans = (span for span in tree.spans if abs(span.clock_offset) <= _MAX_CLOCK_ERROR)
        tree = build_tree([replace(s, start=s.start + s.clock_offset, end=s.end + s.clock_offset) for s in spans])
    span_ids: dict[int, list[str]] = defaultdict(list)
    for span, offset in zip(tree.spans, _find_offsets(tree)[0], strict=True):
        if offset:
            span_ids[offset].append(span.id)
    return [ClockCorrection(offset_ns=offset, spans=ids) for offset, ids in span_ids.items()]


def _restore_times(tree: SpanTree) -> SpanTree:
    """Return the tree with the times that were sent if all spans are stored at their arrival, as in an old file."""
    if not tree.spans or not all(span.clock_offset for span in tree.spans):
        return tree
    median = median_high(span.start + span.clock_offset for span in tree.spans)

    def restore(span: Span) -> Span:
        sent = span.start + span.clock_offset
        start = sent if abs(sent - median) <= _MAX_CLOCK_ERROR else median
        return replace(span, start=start, end=start + span.duration, clock_offset=sent - start)

    return build_tree([restore(span) for span in tree.spans])


def _find_offsets(tree: SpanTree) -> tuple[list[int], list[ClockSkew]]:
    """Return the correction of each span in nanoseconds, and the services whose clocks disagree."""
    if not tree.has_misplaced_calls():
        return [0] * len(tree.spans), []
    clocks = _group_by_clock(tree.spans)
    calls = _find_calls(tree, clocks)
    calls_by_clock: dict[int, list[_Call]] = defaultdict(list)
    calls_by_pair: dict[tuple[int, int], list[_Call]] = defaultdict(list)
    for call in calls:
        calls_by_clock[call.caller].append(call)
        calls_by_clock[call.callee].append(call)
        calls_by_pair[call.caller, call.callee].append(call)
    shifts = {} if tree.root is None else {clocks[_process(tree.spans[tree.root])]: 0}
    for call in calls:
        # A callee that agrees with its caller probably has the same error. Otherwise it is presumed right.
        agrees = call.parent.start <= call.span.start <= call.parent.end
        for clock in (call.caller, call.callee):
            if clock not in shifts:
                presumed = shifts.get(call.caller, 0) if agrees else 0
                shifts[clock] = _choose_shift(_shift_limits(clock, calls_by_clock[clock], shifts), presumed)
    skews = (_describe(pair, shifts[callee] - shifts[caller]) for (caller, callee), pair in calls_by_pair.items())
    return [shifts.get(clocks[_process(span)], 0) for span in tree.spans], [skew for skew in skews if skew]


def _process(span: Span) -> _Process:
    return span.resource_id, span.hosts


def _group_by_clock(spans: Iterable[Span]) -> dict[_Process, int]:
    """Return a number for the clock of each process. Processes with a common host have the same."""
    processes = dict.fromkeys(map(_process, spans))
    by_host: dict[str, list[_Process]] = defaultdict(list)
    for process in processes:
        for name in process[1]:
            by_host[name].append(process)
    clocks: dict[_Process, int] = {}
    for clock, first in enumerate(processes):
        pending = [first]
        while pending:
            if (process := pending.pop()) not in clocks:
                clocks[process] = clock
                pending += (other for name in process[1] for other in by_host.pop(name, ()))
    return clocks


def _find_calls(tree: SpanTree, clocks: Mapping[_Process, int]) -> list[_Call]:
    """Return the calls between different clocks. Those below the root come first, and callers before their callees."""
    calls = []
    root = tree.root
    pending = sorted(tree.tops, key=lambda index: (index == root, -index))
    while pending:
        index = pending.pop()
        pending += reversed(tree.children[index])
        if tree.parents[index] < 0:
            continue
        parent, span = tree.spans[tree.parents[index]], tree.spans[index]
        caller, callee = clocks[_process(parent)], clocks[_process(span)]
        if caller != callee and (limits := offset_limits(tree, index)):
            calls.append(_Call(parent, span, caller, callee, limits))
    return calls


def _shift_limits(clock: int, calls: Iterable[_Call], shifts: Mapping[int, int]) -> list[tuple[float, ...]]:
    """Return the limits (possible, likely, likely, possible) from each call with a clock whose shift is known."""
    limits = []
    for _, _, caller, callee, (earliest, fitting, latest) in calls:
        if clock == callee and caller in shifts:
            limits.append(tuple(shifts[caller] + offset for offset in (earliest, earliest, fitting, latest)))
        elif clock == caller and callee in shifts:
            limits.append(tuple(shifts[callee] - offset for offset in (latest, fitting, earliest, earliest)))
    return limits


def _choose_shift(limits: Sequence[tuple[float, ...]], presumed: int) -> int:
    """Return the presumed shift if it is possible or nothing is. Otherwise return the nearest likely one."""
    if not limits:
        return presumed
    lows, likely_lows, likely_highs, highs = zip(*limits, strict=True)
    low, high = max(lows), min(highs)
    if low <= presumed <= high or low > high:
        return presumed
    if max(likely_lows) <= min(likely_highs):
        low, high = max(likely_lows), min(likely_highs)
    return int(max(low, min(presumed, high)))


def _describe(calls: Sequence[_Call], offset: int) -> ClockSkew | None:
    """Return the skew that the calls from one clock to another prove, or None."""
    impossible = [call for call in calls if not call.limits.earliest <= 0 <= call.limits.latest]
    if not impossible:
        return None
    earliest, fitting = max(call.limits.earliest for call in calls), min(call.limits.fitting for call in calls)
    latest = fitting if earliest <= offset <= fitting else min(call.limits.latest for call in calls)
    return ClockSkew(
        caller=impossible[0].parent.service,
        callee=impossible[0].span.service,
        offset_ns=offset if earliest <= latest else 0,
        earliest_ns=earliest,
        latest_ns=None if math.isinf(latest) else int(latest),
        calls=len(calls),
        impossible_calls=len(impossible),
    )
