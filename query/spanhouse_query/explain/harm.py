"""The harm to requests: more of them fail or are rejected, they take longer, or they no longer arrive.

It is measured for all requests together, for those of each service and name, and for those with a slower step.

Tests of ranks and shares cannot see 3 very slow requests among 18. So a third test rates how far the slowest ones
exceed the earlier maximum, assuming a heavy tail (`outlier_z`).
"""

from collections.abc import Iterator, Sequence
from typing import Literal, NamedTuple

import numpy as np
from spanhouse_calls.groups import Integers, group_rows
from spanhouse_storage.columns import Flags

from spanhouse_query.explain.answer import LatencyChange, MixChange
from spanhouse_query.explain.finding import (
    MIN_FACTOR,
    Finding,
    describe_change,
    format_number,
    format_share,
    most_frequent,
    name_request,
    shown,
)
from spanhouse_query.explain.forest import Forest
from spanhouse_query.explain.growth import compare_means
from spanhouse_query.traces.statistics import LIKELY_Z, MIN_Z, Members, count_z, has_doubled, min_z, rise_z, share_z

_SLOWER = 1.2
_FEWER = 10
_MIN_TRACES = 3
_MOST = 0.8
_PARTS_OF_BASELINE = 4

type Measure = Literal["fail", "are rejected", "time", "rate"]


class Harm(NamedTuple):
    """A change for the worse in some requests.

    text: a sentence without its full stop.
    name: that of the requests, if they have only one.
    is_of_all: whether it concerns all requests together.
    excess: the added failures or time, or the missing requests.
    requests: the harmed ones in the window. Missing requests have none, so they are related to every change.
    """

    measure: Measure
    text: str
    name: str
    is_of_all: bool
    excess: float
    requests: Integers


def find_harms(
    forest: Forest,
    requests: Sequence[Integers],
    latency: LatencyChange,
    mix: MixChange | None,
    seconds: Sequence[float],
    findings: Sequence[Finding],
) -> list[Harm]:
    """Return all harm. requests: the outermost ones of each range, by duration. seconds: the times they stand for."""
    outermost = np.concatenate(requests)
    harms = list(_find_failures(forest, outermost, np.zeros(len(outermost), np.int64), is_of_all=True))
    expected_ns = latency.before_ns + max(0, mix.added_ns if mix else 0)
    durations = (forest.spans.duration[rows].astype(np.float64) for rows in requests)
    if latency.after_ns >= _SLOWER * expected_ns and rise_z(*durations) >= MIN_Z:
        text = f"{_name_group(forest, requests[1])[0]} {describe_latency(latency)}"
        excess = (latency.after_ns - latency.before_ns) * forest.spans.count[requests[1]].sum()
        harms.append(Harm("time", text, "", True, excess, requests[1]))
    rows = np.flatnonzero(forest.is_request & forest.is_sampled)
    for key in (forest.spans.service, forest.operation):
        group = group_rows(key[rows])[0]
        harms += [*_find_failures(forest, rows, group), *_find_slowdowns(forest, rows, group, MIN_FACTOR)]
    return [*find_affected_harms(forest, harms, findings), *_find_missing_requests(forest, seconds)]


def find_affected_harms(forest: Forest, known: Sequence[Harm], findings: Sequence[Finding]) -> list[Harm]:
    """Add the harm to the requests of each finding. Those of one name can take several paths, and one is slower."""
    harms = list(known)
    for finding in findings:
        if finding.evidence.added_ns and finding.is_strong and not any(select_related(forest, harms, finding)):
            usual = finding.unaffected[~forest.in_window[finding.unaffected]]
            rows = np.unique(forest.request[np.append(usual, finding.affected)])
            slowdowns = _find_slowdowns(forest, rows, np.zeros(len(rows), np.int64), _SLOWER)
            harms += [harm._replace(text=f"the affected {harm.text}") for harm in slowdowns]
    return harms


def select_related(forest: Forest, harms: Sequence[Harm], finding: Finding) -> Iterator[Harm]:
    """Yield the harm that shares most traces with a finding, of the one that has fewer. Without spans, yield all."""
    is_affected = np.bincount(forest.trace[finding.affected], minlength=forest.trace.max() + 1) > 0
    affected = int(is_affected.sum())
    for harm in harms:
        shared = is_affected[forest.trace[harm.requests]].sum()
        if 2 * shared >= min(affected, len(harm.requests)):
            yield harm


def describe_effect(forest: Forest, harms: Sequence[Harm], latency: LatencyChange, cause: str) -> str:
    """Return the worst harm as a sentence without its full stop. cause: the sentence that follows it."""
    for measure in ("fail", "are rejected", "time", "rate"):
        if not (of_measure := [harm for harm in harms if harm.measure == measure]):
            continue
        # Clients notice the outermost requests. A name says more than a total, unless the next sentence has it.
        candidates = [own for own in of_measure if (forest.parent[own.requests] < 0).all()] or of_measure
        harm = max(candidates, key=lambda own: (own.is_of_all, own.excess))
        named = [own for own in candidates if own.name and own.name not in cause and own.excess >= _MOST * harm.excess]
        harm = max(named, key=lambda own: own.excess, default=harm)
        if measure == "time":
            harm = _narrow(forest, harm, [own for own in of_measure if own.name and own.name not in cause])
        is_slower_too = measure != "time" and latency.after_ns >= MIN_FACTOR * latency.before_ns
        text = f"{harm.text}, and requests {describe_latency(latency)}" if is_slower_too else harm.text
        return text[0].upper() + text[1:]
    return ""


def _narrow(forest: Forest, harm: Harm, named: Sequence[Harm]) -> Harm:
    """Return the outermost requests that have most of the added time, if a mean of twice as many dilutes it."""
    counts = forest.spans.count
    half = counts[harm.requests].sum() / 2
    narrower = [own for own in named if own.excess >= _MOST * harm.excess and counts[own.requests].sum() <= half]
    return max(narrower, key=lambda own: forest.spans.duration[own.requests].mean(), default=harm)


def _find_failures(forest: Forest, rows: Integers, group: Integers, *, is_of_all: bool = False) -> Iterator[Harm]:
    groups, members = int(group.max()) + 1, Members(rows, group)
    traces, _ = forest.count_spans_by_range(rows, group, groups)
    cell, counts = 2 * group + forest.in_window[rows], forest.spans.count[rows]
    totals = np.maximum(np.bincount(cell, counts, 2 * groups), 1e-9).reshape(-1, 2)
    # A new request is compared with all others of the baseline, in which it did not fail.
    traces[traces[:, 0] == 0, 0] = forest.count_traces(~forest.in_window)
    measures: dict[Measure, Flags] = {"fail": forest.spans.error & ~forest.rejects, "are rejected": forest.rejects}
    for measure, flags in measures.items():
        failed, _ = forest.count_spans_by_range(rows[flags[rows]], group[flags[rows]], groups)
        shares = np.bincount(cell, counts * flags[rows], 2 * groups).reshape(-1, 2) / totals
        candidates = np.flatnonzero(failed[:, 1] >= 2).tolist()
        for index in candidates:
            before, after = shares[index].tolist()
            (failed_before, failed_after), (all_before, all_after) = failed[index].tolist(), traces[index].tolist()
            z = share_z(failed_before, all_before, failed_after, all_after)
            if z >= min_z(len(candidates)) and has_doubled(before, after):
                later = members[index][forest.in_window[members[index]]]
                subject, name = _name_group(forest, later)
                text = f"{format_share(after)} of the {subject} {measure} instead of {format_share(before)}"
                yield Harm(measure, text, name, is_of_all, (after - before) * totals[index, 1], later[flags[later]])


def _find_slowdowns(forest: Forest, rows: Integers, group: Integers, factor: float) -> Iterator[Harm]:
    is_timed = forest.is_sampled[rows] & ~forest.spans.is_stream[rows]
    rows, group = rows[is_timed], group[is_timed]
    durations = forest.spans.duration[rows].astype(np.float64)
    times = compare_means(forest, rows, durations, group, int(group.max(initial=0)) + 1)
    before, after = times.means.T
    is_tested, members = times.traces.min(axis=1) >= _MIN_TRACES, Members(rows, group)
    needed_z = min_z(int(is_tested.sum()))
    for index in np.flatnonzero(is_tested & (after >= factor * before)).tolist():
        if times.z(index) >= needed_z:
            later = members[index][forest.in_window[members[index]]]
            subject, name = _name_group(forest, later)
            text = f"{subject} take on average {describe_change(before[index], after[index])}"
            excess = (after[index] - before[index]) * forest.spans.count[later].sum()
            yield Harm("time", text, name, False, excess, later)


def _find_missing_requests(forest: Forest, seconds: Sequence[float]) -> Iterator[Harm]:
    """Yield the outermost requests that came throughout the baseline, and have nearly stopped."""
    rows = np.flatnonzero((forest.parent < 0) & forest.is_sampled)
    rows = rows[np.argsort(forest.spans.start[rows])]
    group, first = group_rows(forest.operation[rows])
    traces, weights = forest.count_spans_by_range(rows, group, len(first))
    before, after = (weights / seconds).T
    in_window = forest.in_window[rows]
    is_steady = np.ones(len(first), bool)
    for part in np.array_split(group[~in_window], _PARTS_OF_BASELINE):
        is_steady &= np.bincount(part, minlength=len(first)) > 0
    expected = before * seconds[1] / forest.spans.count[rows[in_window]].mean()
    for index in np.flatnonzero(is_steady & (before >= _FEWER * after)).tolist():
        if count_z(traces[index, 1], traces[index, 0], traces[index, 0] / expected[index]) >= LIKELY_Z:
            usual = rows[(group == index) & ~in_window]
            name = name_request(forest, usual[forest.title[usual] == most_frequent(forest.title[usual])][0])
            rates = f"{format_number(after[index])} times per second instead of {format_number(before[index])}"
            yield Harm("rate", f"requests for {name} run {rates}", name, False, before[index], rows[:0])


def _name_group(forest: Forest, requests: Integers) -> tuple[str, str]:
    """Return the subject of a sentence about some requests, and their name if it tells them from others."""
    service = forest.spans.service[requests]
    if (service != service[0]).any():
        return "requests", ""
    titles, name = forest.title[requests], name_request(forest, requests[0])
    if (titles == titles[0]).all() and forest.has_several_requests[service[0]]:
        return f"requests for {name}", name
    return f"requests of {shown(forest.names[service[0]])}", ""


def describe_latency(latency: LatencyChange) -> str:
    measure = "on average" if latency.percentile is None else f"at p{latency.percentile:g}"
    return f"take {measure} {describe_change(latency.before_ns, latency.after_ns)}"
