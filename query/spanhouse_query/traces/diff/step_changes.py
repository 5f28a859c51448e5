"""The ways in which one step differs: in its number of calls, in their time, and in their outcome."""

from collections.abc import Iterator, Sequence
from statistics import fmean
from typing import NamedTuple

import numpy as np
from spanhouse_runtime.units import MILLISECOND_NS, humanize_duration

from spanhouse_query.traces.diff.answer import StepChange, StepChangeType
from spanhouse_query.traces.diff.counts import find_affected
from spanhouse_query.traces.diff.requests import Calls, Request
from spanhouse_query.traces.diff.usage import Usage
from spanhouse_query.traces.statistics import MIN_Z, quantile, rise_z, share_z
from spanhouse_query.traces.steps import MIN_REPETITIONS

_SLOWER = 2
_MIN_ADDED_NS = MILLISECOND_NS
# With so few requests, no test can succeed. Only a large difference is shown then.
_FEW_REQUESTS = 10
_MIN_ADDED_IN_FEW_NS = 100 * MILLISECOND_NS
# That of three failures among as many requests as had none before.
_NEW_FAILURE_Z = 2


class Difference(NamedTuple):
    """affected: the later requests that show it; none if the step runs less often."""

    change: StepChange
    affected: Sequence[Request]


def compare_step(
    usage: Usage, before: Sequence[Request], after: Sequence[Request], min_z: float | None
) -> Iterator[Difference]:
    """Yield the differences of a step. min_z: needed in live traffic; otherwise None."""
    earlier = [before[index].steps[usage.previous or usage.step] for index in usage.before.values]
    later = {after[index]: after[index].steps[usage.step] for index in usage.after.values}

    def describe(type_: StepChangeType, note: str, affected: Sequence[Request], added_ns: float) -> Difference:
        change = StepChange(
            type=type_,
            **usage.step._asdict(),
            previous=usage.previous.text if usage.previous else None,
            note=note,
            before=round(fmean(calls.count for calls in earlier), 2) if earlier else 0,
            after=round(fmean(later[request].count for request in affected), 2),
            affected=len(affected),
            added_ns=round(added_ns),
        )
        return Difference(change, affected)

    if usage.rise or usage.fall:
        yield _compare_counts(usage, before, after)
    elif usage.previous:
        added_ns = fmean(calls.duration_ns for calls in later.values()) - fmean(calls.duration_ns for calls in earlier)
        yield describe("changed", "changed", list(later), added_ns)
    if slow := _find_slow(earlier, later, min_z or MIN_Z):
        usual, now = _time_per_call(earlier), _time_per_call([later[request] for request in slow])
        note = f"slower, {humanize_duration(round(usual))} → {humanize_duration(round(now))}"
        yield describe("slower", note, slow, (now - usual) * fmean(later[request].count for request in slow))
    if failed := [request for request, calls in later.items() if calls.failed]:
        failed_before = sum(bool(calls.failed) for calls in earlier)
        z = share_z(failed_before, len(before), len(failed), len(after))
        if z >= (min_z or MIN_Z) or (not failed_before and (min_z is None or z >= _NEW_FAILURE_Z)):
            yield describe("failing", f"fails in {len(failed):,} of {len(after):,}", failed, 0)


def _compare_counts(usage: Usage, before: Sequence[Request], after: Sequence[Request]) -> Difference:
    is_rise = usage.rise > 0
    lower, higher, requests = (usage.before, usage.after, after) if is_rise else (usage.after, usage.before, before)
    indexes, low = find_affected(lower, higher)
    high = fmean(higher.values[index] for index in indexes)
    time_ns = (high - low) * _time_per_call([requests[index].steps[usage.step] for index in indexes])
    type_: StepChangeType
    if usage.is_moved:
        type_, note = "moved", "moved between requests"
    elif not is_rise:
        type_, note = ("less", "less often") if lower.total else ("removed", "removed")
    else:
        type_, note = ("more", "more often") if lower.total else ("added", "new")
        note = "repeated in a loop" if high >= MIN_REPETITIONS > low else note
    change = StepChange(
        type=type_,
        **usage.step._asdict(),
        note=note,
        before=round(low if is_rise else high, 2),
        after=round(high if is_rise else low, 2),
        affected=len(indexes),
        added_ns=round(time_ns if is_rise else -time_ns),
    )
    return Difference(change, [after[index] for index in indexes] if is_rise else [])


def _find_slow(earlier: Sequence[Calls], later: dict[Request, Calls], min_z: float) -> list[Request]:
    """Return the requests in which a step is slow, if its calls take at least twice as long on average."""
    if not earlier or not later:
        return []
    usual = _time_per_call(earlier)
    if _time_per_call(list(later.values())) < max(_SLOWER * usual, usual + _MIN_ADDED_NS):
        return []
    times = {request: calls.duration_ns / calls.count for request, calls in later.items()}
    usual_times = np.sort([calls.duration_ns / calls.count for calls in earlier])
    limit = _SLOWER * quantile(usual_times, 0.95)
    slow = [request for request, time in times.items() if time > limit]
    if rise_z(usual_times, np.sort(list(times.values()))) >= min_z:
        return slow or list(later)
    if min(len(earlier), len(later)) < _FEW_REQUESTS:
        return [request for request in slow if times[request] >= usual_times[-1] + _MIN_ADDED_IN_FEW_NS]
    return []


def _time_per_call(calls: Sequence[Calls]) -> float:
    return sum(own.duration_ns for own in calls) / sum(own.count for own in calls)
