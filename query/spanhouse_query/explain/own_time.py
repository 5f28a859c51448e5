"""The time that each span spends without its children, and how much of it the parent waits for."""

import numpy as np
from spanhouse_calls.groups import Integers
from spanhouse_calls.spans import Kind
from spanhouse_runtime.units import MILLISECOND_NS
from spanhouse_storage.columns import Flags

from spanhouse_query.explain.sample import Spans
from spanhouse_query.traces.statistics import Floats

_MIN_OVERLAP = 0.9
_MAX_OVERHANG = 5 * MILLISECOND_NS


def measure_own_times(spans: Spans, parent: Integers, is_leaf: Flags) -> tuple[Floats, Floats]:
    """Return the own time of each span, and the factor with which its duration counts in that of its parent.

    Among parallel children, the parent waits for the one that ends last. So the own time of a span and the weighted
    durations of its children add up to its duration.
    """
    duration = spans.duration.astype(np.float64)
    child = np.flatnonzero(parent >= 0)
    # In the order of their parents, the intervals below are nearly sorted, so sorting and searching them is fast.
    child = child[np.argsort(parent[child] * len(parent) + child)]
    above = parent[child]
    low = (spans.start[child] - spans.start[above]).astype(np.float64)
    # The clock of another process may be wrong, so a called span is moved into its caller.
    is_remote = spans.service[child] != spans.service[above]
    is_called = (spans.kind[child] == Kind.SERVER) | (is_remote & (spans.kind[above] == Kind.CLIENT))
    low = np.where(is_called, np.maximum(0, np.minimum(low, duration[above] - duration[child])), low)
    # A parent that succeeds long before its child ends has not waited for it.
    overhang = low + duration[child] - duration[above]
    is_background = ~is_called & ~spans.error[above] & (overhang > np.maximum(duration[child] / 4, _MAX_OVERHANG))
    low, high = np.clip(low, 0, duration[above]), np.clip(low + duration[child], 0, duration[above])

    # Each parent gets a section of one time axis, so that all are processed at once.
    offsets = np.cumsum(np.where(is_leaf, 0, duration + 1)) - duration
    low, high = low + offsets[above], high + offsets[above]
    # Some frameworks have a span that only waits beside a call. It would take half of the time of that call.
    is_plain = is_leaf[child] & (spans.kind[child] < Kind.SERVER)
    is_shadow = is_plain & (_overlap(low, high, ~is_plain) >= _MIN_OVERLAP * (high - low))
    high = np.where(is_shadow | is_background, low, high)

    order, _, awaited = _unite(-high, -low)
    factor = np.ones(len(parent))
    factor[child[order]] = awaited / np.maximum(duration[child[order]], 1)
    return np.maximum(duration - np.bincount(above[order], awaited, len(parent)), 0), factor


def _unite(low: Floats, high: Floats) -> tuple[Integers, Floats, Floats]:
    """Sort intervals by their start. Return the order, and start and length of what each adds to the earlier ones."""
    order = np.argsort(low, kind="stable")
    starts = np.maximum(low[order], np.maximum.accumulate(np.append(-np.inf, high[order]))[:-1])
    return order, starts, np.maximum(high[order] - starts, 0)


def _overlap(low: Floats, high: Floats, is_cover: Flags) -> Floats:
    """Return how much of each interval lies within the union of some of them."""
    if not is_cover.any():
        return np.zeros(len(low))
    _, starts, added = _unite(low[is_cover], high[is_cover])
    times = np.stack([starts, starts + added], axis=1).ravel()
    totals = np.stack([np.cumsum(added) - added, np.cumsum(added)], axis=1).ravel()
    return np.asarray(np.interp(high, times, totals) - np.interp(low, times, totals))
