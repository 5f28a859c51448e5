"""The search for groups of spans whose time or count has grown, and for the spans that show it."""

from typing import Any, NamedTuple

import numpy as np
from spanhouse_calls.groups import Integers, group_rows

from spanhouse_query.explain.finding import MIN_ADDED_SHARE, MIN_FACTOR
from spanhouse_query.explain.forest import Forest
from spanhouse_query.traces.statistics import MIN_Z, Floats, TraceMeans, quantile

MIN_TRACES = 2
_MAX_FINDINGS = 100
_NEARLY_ALL = 0.9


class SlowCalls(NamedTuple):
    """Some spans of a group that have become slower, unlike the others.

    share: their part of the group in the window.
    before, after: the own time of each.
    added: the additional time of a request that has any of them.
    """

    share: float
    before: float
    after: float
    added: float


def compare_means(forest: Forest, rows: Integers, values: Floats, group: Integers, groups: int) -> TraceMeans:
    counts = forest.count_in_common_mix[rows]
    return TraceMeans(values, counts, forest.trace[rows], forest.in_window[rows], group, groups)


def select_changed(values: TraceMeans, shares: Floats, min_factor: float = MIN_FACTOR) -> list[tuple[int, float]]:
    """Return the groups whose values have grown, each with its z. shares: added time per usual duration."""
    before, after = values.means.T
    is_large = (values.traces.min(axis=1) >= MIN_TRACES) & (after >= min_factor * before) & (shares >= MIN_ADDED_SHARE)
    groups = np.flatnonzero(is_large)
    priorities = np.log1p(shares[groups]) * np.sqrt(values.traces[groups].min(axis=1))
    groups = groups[np.argsort(-priorities)]
    tests = ((group, values.z(group)) for group in groups[: 10 * _MAX_FINDINGS].tolist())
    return [(group, z) for group, z in tests if z >= MIN_Z][:_MAX_FINDINGS]


def usual_durations(forest: Forest, rows: Integers, group: Integers, groups: int) -> Floats:
    """Return the duration of the baseline's requests that contain each group."""
    durations = forest.spans.duration[forest.request[rows]].astype(np.float64)
    return np.maximum(compare_means(forest, rows, durations, group, groups).means[:, 0], 1)


def sum_per_request(forest: Forest, rows: Integers, values: Floats, group: Integers, groups: int) -> Floats:
    """Return the mean sum of a group's values in the window's requests that contain the group."""
    counts = forest.spans.count[rows] * forest.in_window[rows]
    first = group_rows(group, forest.request[rows])[1]
    requests = np.bincount(group[first], counts[first], groups)
    return np.asarray(np.bincount(group, values * counts, groups) / np.maximum(requests, 1e-9))


def separate_spans(forest: Forest, spans: Integers, values: Floats) -> tuple[Integers, Integers, dict[str, Any]]:
    """Return the window's spans with unusually high values, those with usual ones, and the evidence's examples."""
    order = np.argsort(values)
    spans, values = spans[order], values[order]
    in_window = forest.in_window[spans]
    usual, later = quantile(values[~in_window], 0.95), values[in_window]
    # Where only some spans are much slower, the usual tail of the others must not dilute them.
    is_bimodal = (later > 2 * usual).mean() >= max((later > usual).mean() - 0.05, 0.001) / 2
    limit = 2 * usual if is_bimodal else usual
    is_high = values > limit if later[-1] > limit else values >= quantile(later, 0.5)
    is_affected = in_window & is_high
    affected = spans[is_affected]
    examples = _from_the_middle(affected)
    # A trace of the baseline is only comparable if it began with the same operation.
    root_operation = forest.operation[forest.request]
    baseline = _from_the_middle(spans[~in_window])
    baseline = baseline[np.argsort(root_operation[baseline] != root_operation[examples[0]], kind="stable")]
    fields = {
        "traces": forest.count_traces(affected),
        "examples": forest.trace_ids(examples),
        "baseline_examples": forest.trace_ids(baseline),
    }
    return affected, spans[(values <= usual) & ~is_affected], fields


def measure_slow_calls(forest: Forest, spans: Integers, affected: Integers) -> SlowCalls | None:
    """Return the times of the slow spans alone, if the others of the window have hardly changed.

    If one statement in eight takes 201 ms instead of 1, the mean is 26 ms, which no statement takes.
    """
    counts, times = forest.spans.count, forest.own_time
    baseline, window = spans[~forest.in_window[spans]], spans[forest.in_window[spans]]
    before, after = (float(np.average(times[rows], weights=counts[rows])) for rows in (baseline, window))
    slow = affected[times[affected] > after]
    share = counts[slow].sum() / counts[window].sum()
    has_added_time = counts[slow] @ (times[slow] - before) >= _NEARLY_ALL * counts[window].sum() * (after - before)
    if not (has_added_time and 0 < share < _NEARLY_ALL and forest.count_traces(slow) >= MIN_TRACES):
        return None
    alike = baseline[np.isin(forest.operation[baseline], forest.operation[slow])]
    usual = alike if len(alike) else baseline
    before, after = (float(np.average(times[rows], weights=counts[rows])) for rows in (usual, slow))
    (calls,) = sum_per_request(forest, slow, forest.weight[slow], np.zeros(len(slow), np.int64), 1)
    return SlowCalls(share, before, after, (after - before) * calls) if after >= MIN_FACTOR * before else None


def _from_the_middle(spans: Integers) -> Integers:
    return np.roll(spans, -(len(spans) // 2))


def lasts_as_long(forest: Forest, spans: Integers) -> str:
    """Return a condition on the duration that nine of ten spans meet, with two digits."""
    microseconds = int(np.quantile(forest.spans.duration[spans], 0.1, method="lower")) // 1000
    microseconds -= microseconds % 10 ** max(0, len(str(microseconds)) - 2)
    duration = f"{microseconds // 1000}ms" if microseconds % 1000 == 0 else f"{microseconds}us"
    return f"duration >= {duration}"
