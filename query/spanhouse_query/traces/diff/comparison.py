"""The comparison of two sets of requests, and the verdict of the gate.

1. `usage.py` finds the steps that the requests of a name run more or less often, or that were rewritten or have moved.
2. The steps that run more or less often are added up for each request, so one statement can replace a loop.
3. The requests do more work if a step has risen, and this sum is higher in any request than in its counterpart.
"""

import json
from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from statistics import fmean, median
from typing import Literal

from spanhouse_query.store_access.compute_budget import check_deadline
from spanhouse_query.traces.diff.answer import ComparedSide, Diff, RequestChange, StepChange
from spanhouse_query.traces.diff.common_attributes import find_common_attributes
from spanhouse_query.traces.diff.counts import Counts, exceeds, find_affected, rise_z
from spanhouse_query.traces.diff.requests import Request, RequestSet
from spanhouse_query.traces.diff.rules import Rules
from spanhouse_query.traces.diff.step_changes import compare_step
from spanhouse_query.traces.diff.usage import Usage, count_steps, mark_moves, measure_changes
from spanhouse_query.traces.statistics import min_z
from spanhouse_query.traces.steps import MIN_REPETITIONS, Step

_NO_RULES = Rules()
_MAX_NAMED_SERVICES = 5
_ORDER = ("more", "same", "less", "new", "removed")


@dataclass(frozen=True, slots=True)
class Change:
    """affected: the later requests that show it. z: how far their added calls are beyond chance."""

    answer: RequestChange
    affected: Sequence[Request] = ()
    z: float = 0

    @property
    def has_specific_steps(self) -> bool:
        """Whether an added step has a statement or a path, and so says more than the name of its span."""
        added = {Step(step.target, step.text) for step in self.answer.steps if step.type in ("added", "more")}
        return any(calls.is_specific for own in self.affected for step, calls in own.steps.items() if step in added)


def compare(before: RequestSet, after: RequestSet, rules: Rules = _NO_RULES, *, is_live: bool) -> Diff:
    """Compare two sets. is_live: whether they are samples of traffic, and not two runs of the same tests."""
    changes = [change.answer for change in find_changes(before, after, rules, is_live=is_live)]
    compared = len(before.by_name().keys() & after.by_name().keys())
    sides = _describe_side(before), _describe_side(after)
    has_failed = any(change.violations for change in changes)
    return Diff(
        verdict="no_data" if not compared else "failed" if has_failed else "passed",
        summary=_summarize(changes, compared, *sides),
        changes=changes,
        compared=compared,
        before=sides[0],
        after=sides[1],
    )


def find_changes(before: RequestSet, after: RequestSet, rules: Rules = _NO_RULES, *, is_live: bool) -> list[Change]:
    earlier, later = before.by_name(), after.by_name()
    usages = {name: count_steps(earlier[name], later[name]) for name in later if name in earlier}
    needed_z = min_z(sum(map(len, usages.values()))) if is_live else None
    usages = {name: measure_changes(of_name, needed_z) for name, of_name in usages.items()}
    mark_moves(usages, before, after)
    changes = []
    for name in sorted(earlier | later):
        check_deadline()
        if name in usages:
            change = _compare_requests(earlier[name], later[name], usages[name], rules, needed_z)
        else:
            change = _describe_unmatched(earlier.get(name, []), later.get(name, []))
        for violation, request in rules.check_limits(later[name]) if name in later else ():
            change.answer.violations.append(violation)
            change.answer.example = request.trace_id
        if change.answer.steps or change.answer.violations or name not in usages:
            changes.append(change)
    return sorted(changes, key=lambda change: _rank(change.answer))


def _compare_requests(
    before: Sequence[Request], after: Sequence[Request], usages: Sequence[Usage], rules: Rules, needed_z: float | None
) -> Change:
    name, is_live = after[0].name, needed_z is not None
    differences = [difference for usage in usages for difference in compare_step(usage, before, after, needed_z)]
    steps = sorted((difference.change for difference in differences), key=_rank_step)
    for step in steps:
        step.is_allowed = rules.allows(name, Step(step.target, step.text))

    changed = [usage for usage in usages if (usage.rise or usage.fall) and not usage.is_moved]
    sums = _add_up(changed, len(before), len(after))
    type_: Literal["more", "less", "same"] = "same"
    affected = list({request: None for own in differences if own.change.type != "moved" for request in own.affected})
    steps_before, steps_after = (float(median(request.total for request in side)) for side in (before, after))
    count, baseline_example = len(affected), min(before, key=lambda request: abs(request.total - steps_before))
    if _does_more(changed, *sums, is_live=is_live):
        type_, (affected, steps_after, added) = "more", _select_affected(*sums, after)
        steps_before, count = max(min(own.total for own in before), steps_after - added), len(affected)
    elif any(usage.fall for usage in changed) and sums[0].mean > sums[1].mean:
        type_, (improved, steps_before, saved) = "less", _select_affected(sums[1], sums[0], before)
        steps_after, count, baseline_example, affected = steps_before - saved, len(improved), improved[0], []
        steps_after = max(min(own.total for own in after), steps_after)

    counted = [usage for usage in changed if not rules.allows(name, usage.step)]
    has_failed = _does_more(counted, *_add_up(counted, len(before), len(after)), rules.max_added, is_live=is_live)
    common = find_common_attributes(affected, after)
    text = f"{_format(steps_after)} {'step' if steps_after == 1 else 'steps'} a request"
    if type_ != "same":
        text = f"{_format(steps_before)} → {text}"
    if count:
        text += f", in {count:,} of {_count(len(before if type_ == 'less' else after), 'request')}"
    if common:
        text += f" ({', '.join(f'{key} = {json.dumps(value, ensure_ascii=False)}' for key, value in common.items())})"
    answer = RequestChange(
        service=after[0].service,
        request=name,
        type=type_,
        text=text,
        requests_before=len(before),
        requests_after=len(after),
        affected=count,
        steps_before=round(steps_before, 2),
        steps_after=round(steps_after, 2),
        common=common,
        steps=steps,
        violations=["more steps than before"] if has_failed and type_ == "more" else [],
        example=max(affected, key=lambda request: request.total, default=after[0]).trace_id,
        baseline_example=baseline_example.trace_id,
    )
    return Change(answer, affected, rise_z(*sums))


def _add_up(usages: Iterable[Usage], size_before: int, size_after: int) -> tuple[Counts, Counts]:
    before, after = Counter[int](), Counter[int]()
    for usage in usages:
        before.update(usage.before.values)
        after.update(usage.after.values)
    return Counts(before, size_before), Counts(after, size_after)


def _does_more(usages: Sequence[Usage], before: Counts, after: Counts, tolerance: int = 0, *, is_live: bool) -> bool:
    """Return whether a request does more. In live traffic, the steps have shown that a higher mean is no chance."""
    has_higher_mean = is_live and after.mean > before.mean + tolerance
    return any(usage.rise for usage in usages) and (exceeds(before, after, tolerance) or has_higher_mean)


def _select_affected(lower: Counts, higher: Counts, requests: Sequence[Request]) -> tuple[list[Request], float, float]:
    """Return the requests of the higher side that show a change, their mean steps, and the difference."""
    indexes, usual = find_affected(lower, higher)
    affected = [requests[index] for index in indexes]
    return (
        affected,
        fmean(request.total for request in affected),
        fmean(map(higher.values.__getitem__, indexes)) - usual,
    )


def _describe_unmatched(before: Sequence[Request], after: Sequence[Request]) -> Change:
    """Describe the requests that only one side has. A new one shows its loops."""
    costliest = max(after or before, key=lambda request: request.total)
    loops = [
        StepChange(
            type="added",
            **step._asdict(),
            note="repeated in a loop",
            before=0,
            after=calls.count,
            affected=1,
            added_ns=calls.duration_ns,
        )
        for step, calls in costliest.steps.items()
        if after and calls.count >= MIN_REPETITIONS
    ]
    answer = RequestChange(
        service=costliest.service,
        request=costliest.name,
        type="new" if after else "removed",
        text=f"only {'after' if after else 'before'} the change, with up to {_count(costliest.total, 'step')}",
        requests_before=len(before),
        requests_after=len(after),
        affected=len(after or before),
        steps_before=costliest.total if before else 0,
        steps_after=costliest.total if after else 0,
        common={},
        steps=sorted(loops, key=_rank_step),
        violations=[],
        example=costliest.trace_id if after else None,
        baseline_example=costliest.trace_id if before else None,
    )
    return Change(answer)


def _rank(change: RequestChange) -> tuple[bool, int, int]:
    added_ns = sum(step.added_ns * step.affected for step in change.steps)
    return not change.violations, _ORDER.index(change.type), -abs(added_ns)


def _rank_step(step: StepChange) -> tuple[bool, int, str]:
    return step.type not in ("added", "more"), -abs(step.added_ns), step.text


def _describe_side(side: RequestSet) -> ComparedSide:
    calls = sum(request.total for request in side.requests)
    return ComparedSide(requests=len(side.requests), calls=calls, is_sample=side.is_sample)


def _summarize(changes: Sequence[RequestChange], compared: int, before: ComparedSide, after: ComparedSide) -> str:
    if not before.requests or not after.requests:
        side = "either side" if before.requests == after.requests else "the second side" if before.requests else None
        return f"Nothing was compared, because there are no requests on {side or 'the first side'}."
    if not compared:
        services = [
            ", ".join(sorted({change.service for change in changes if change.type == type_})[:_MAX_NAMED_SERVICES])
            for type_ in ("removed", "new")
        ]
        return (
            "Nothing was compared, because the sides have no service and request in common. "
            f"The first has requests of {services[0]}, and the second of {services[1]}."
        )
    more = [change for change in changes if change.type == "more"]
    verb = "does" if len(more) == 1 else "do"
    allowed = ", which is allowed" if more and not any(change.violations for change in more) else ""
    sentences = [f"{len(more):,} of {_count(compared, 'request')} {verb} more work{allowed}."]
    if fewer := sum(change.type == "less" for change in changes):
        sentences.append(f"{fewer:,} {'does' if fewer == 1 else 'do'} less.")
    if beyond := sum(bool(change.violations) and change.type != "more" for change in changes):
        sentences.append(f"{beyond:,} {'exceeds' if beyond == 1 else 'exceed'} a limit.")
    if removed := sum(change.type == "removed" for change in changes):
        sentences.append(f"{removed:,} ran only before, and could not be compared.")
    if new := [change for change in changes if change.type == "new"]:
        loops = sum(bool(change.steps) for change in new)
        with_loops = f", {loops:,} with a loop" if loops else ""
        sentences.append(f"{len(new):,} {'is' if len(new) == 1 else 'are'} new{with_loops}.")
    if not before.calls and not after.calls:
        sentences.append("No request has a call: check that database drivers and HTTP clients create spans.")
    if before.is_sample or after.is_sample:
        sentences.append(f"This is a sample of {before.requests:,} and {after.requests:,} requests.")
    return " ".join(sentences)


def _count(number: int, noun: str) -> str:
    return f"{number:,} {noun}{'' if number == 1 else 's'}"


def _format(number: float) -> str:
    return f"{number:,.0f}" if number >= 10 else f"{number:.2g}"
