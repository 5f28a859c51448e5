"""How the requests of one name use each step on both sides, and which differences are no real change."""

import math
from bisect import bisect
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import takewhile

from spanhouse_query.store_access.compute_budget import checked
from spanhouse_query.traces.diff.counts import Counts, match_requests, measure_excess, measure_live_excess
from spanhouse_query.traces.diff.requests import Request, RequestSet
from spanhouse_query.traces.steps import MIN_REPETITIONS, Step

# Paths with values that look like words can give a request thousands of steps, which must not all be compared.
_NEIGHBOURS = 10

type Name = tuple[str, str]
"""A service and the name of a request."""
type _Pool = tuple[str, str, str]


@dataclass(eq=False, slots=True)
class Usage:
    """The calls of a step in the requests of one name.

    rise, fall: the excess of the later and of the earlier side. previous: the step that this one replaces.
    """

    step: Step
    before: Counts
    after: Counts
    rise: float = 0
    fall: float = 0
    previous: Step | None = None
    is_moved: bool = False


def count_steps(before: Sequence[Request], after: Sequence[Request]) -> list[Usage]:
    values: defaultdict[Step, tuple[dict[int, int], dict[int, int]]] = defaultdict(lambda: ({}, {}))
    for side, requests in enumerate((before, after)):
        for index, request in enumerate(checked(requests)):
            for step, calls in request.steps.items():
                values[step][side][index] = calls.count
    return [Usage(step, Counts(old, len(before)), Counts(new, len(after))) for step, (old, new) in values.items()]


def measure_changes(usages: Sequence[Usage], min_z: float | None) -> list[Usage]:
    """Set the rise and fall of each step, and merge rewritten ones. min_z: needed in live traffic; otherwise None."""
    rare_before = any(usage.before.is_rare for usage in usages)
    rare_after = any(usage.after.is_rare for usage in usages)

    def measure(before: Counts, after: Counts) -> tuple[float, float]:
        if min_z is None:
            return measure_excess(before, after), measure_excess(after, before)
        rise = measure_live_excess(before, after, min_z, has_rare_steps=rare_before)
        return rise, measure_live_excess(after, before, min_z, has_rare_steps=rare_after)

    for usage in checked(usages):
        usage.rise, usage.fall = measure(usage.before, usage.after)
    pairs = [(new, old) for new, old in _list_candidates(usages) if measure(old.before, new.after) == (0, 0)]
    replaced = set()
    for new, old in sorted(pairs, key=lambda pair: _similarity(pair[0].step, pair[1].step), reverse=True):
        if not new.previous and old not in replaced:
            new.previous, new.before, new.rise = old.step, old.before, 0
            replaced.add(old)
    return [usage for usage in usages if usage not in replaced]


def _list_candidates(usages: Sequence[Usage]) -> Iterator[tuple[Usage, Usage]]:
    """Yield the pairs of an added step and a removed one that it may replace."""
    removed = [usage for usage in usages if usage.fall and not usage.after.total]
    removed.sort(key=lambda usage: usage.step.short_text)
    texts = [usage.step.short_text for usage in removed]
    for new in checked(usages):
        if new.rise and not new.before.total:
            position = bisect(texts, new.step.short_text)
            for old in removed[max(0, position - _NEIGHBOURS) : position + _NEIGHBOURS]:
                if _may_replace(new.step, old.step):
                    yield new, old


def _may_replace(new: Step, old: Step) -> bool:
    verbs = {step.text.partition(" ")[0].upper().replace("WITH", "SELECT") for step in (new, old)}
    return new.text == old.text or (new.target == old.target and len(verbs) == 1)


def _similarity(first: Step, second: Step) -> tuple[int, float]:
    """Return the length of the common start, which has the table, and the share of common words."""
    starts = zip(first.short_text.split(), second.short_text.split(), strict=False)
    common_start = list(takewhile(lambda words: words[0] == words[1], starts))
    first_words, second_words = set(first.text.split()), set(second.text.split())
    return len(common_start), len(first_words & second_words) / max(1, len(first_words | second_words))


def mark_moves(usages: Mapping[Name, Sequence[Usage]], before: RequestSet, after: RequestSet) -> None:
    """Mark the steps that some requests gain only as far as others lose them, as when another one fills a cache.

    The other request may be one that only its side has. It may also be no request, but the setup of a test. Tests
    make many such calls, and change with the code, so these explain a difference only if they match it exactly.
    The same holds for a whole loop, because one change can repair a loop and cause another with the same statement.
    """
    pools = defaultdict[_Pool, list[Usage]](list)
    for (service, _), of_name in usages.items():
        for usage in of_name:
            if usage.rise or usage.fall:
                pools[_pool(service, usage.step)].append(usage)
    outside = Counter[_Pool]()
    for sign, side in ((-1, before), (1, after)):
        for (service, step), count in side.outside.items():
            outside[_pool(service, step)] += sign * count
    in_removed, in_new = (_count_unmatched(side.requests, usages) for side in (before, after))
    for pool, members in pools.items():
        rises = {usage: usage.rise for usage in members if usage.rise}
        falls = {usage: usage.fall for usage in members if not usage.rise}
        gained, lost = sum(rises.values()), sum(map(_count_lost, falls))
        is_balanced = gained - lost + outside[pool] == 0
        if not is_balanced:
            rises = {usage: rise for usage, rise in rises.items() if not _has_new_loop(usage)}
        _mark_smallest(rises, math.inf if is_balanced else lost + in_removed[pool])
        _mark_smallest(falls, math.inf if is_balanced else gained + in_new[pool])


def _has_new_loop(usage: Usage) -> bool:
    return usage.after.highest - usage.before.highest >= MIN_REPETITIONS


def _count_lost(usage: Usage) -> float:
    """Return the calls that can have moved to other requests. A loop in a deleted test excuses nothing."""
    in_remaining = max(0, match_requests(usage.after, usage.before))
    return usage.fall if usage.fall - in_remaining < MIN_REPETITIONS else in_remaining


def _mark_smallest(amounts: Mapping[Usage, float], moved: float) -> None:
    """Mark as many changes as the moved calls explain. The same statement may also have a new loop elsewhere."""
    for usage in sorted(amounts, key=amounts.__getitem__):
        moved -= amounts[usage]
        usage.is_moved = moved >= 0


def _pool(service: str, step: Step) -> _Pool:
    """Leave out the columns, so that a statement can both move and get another column."""
    return service, step.target, step.short_text


def _count_unmatched(requests: Iterable[Request], common_names: Mapping[Name, object]) -> Counter[_Pool]:
    """Return the most calls of each step in one request that the other side lacks. A loop there excuses nothing."""
    highest = Counter[_Pool]()
    for request in requests:
        if (request.service, request.name) not in common_names:
            for step, calls in request.steps.items():
                if calls.count < MIN_REPETITIONS:
                    pool = _pool(request.service, step)
                    highest[pool] = max(highest[pool], calls.count)
    return highest
