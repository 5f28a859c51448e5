"""PromQL range functions of native histograms, computed for all series and time steps at once."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace

import numpy as np
from spanhouse_storage.semantics.counter_resets import CounterPoint, has_new_start

from spanhouse_query.metrics.series.arrays import Bools, Floats, Integers
from spanhouse_query.metrics.series.native_histograms.arithmetic import (
    HistogramArray,
    Terms,
    scale_histograms,
    sum_histograms,
)
from spanhouse_query.metrics.series.native_histograms.matrix import HistogramMatrix
from spanhouse_query.metrics.series.range_functions import apply_range_function
from spanhouse_query.metrics.series.range_functions.extended import ExtendedWindows
from spanhouse_query.metrics.series.range_functions.rate import MILLISECONDS, SampledRange
from spanhouse_query.metrics.series.samples import Samples, Windows
from spanhouse_query.metrics.series.window_query import WindowQuery
from spanhouse_query.metrics.series.window_reduction import count_flags, expand_ranges, take_values
from spanhouse_query.store_access import compute_budget


@dataclass(frozen=True, slots=True)
class HistogramSamples:
    """Native histograms of many series.

    samples: the timestamps of the histograms, with the counts of the histograms as values.
    """

    samples: Samples
    histograms: HistogramArray


type Compute = Callable[[HistogramSamples, Windows], HistogramMatrix]


def last(native: HistogramSamples, windows: Windows) -> HistogramMatrix:
    return _take(native, windows.high - 1, windows.has_samples)


def instant(native: HistogramSamples, windows: Windows) -> HistogramMatrix:
    """Return the newest native histogram in each time window, unless it is a staleness marker."""
    is_stale = take_values(native.samples.is_stale.astype(np.float64), windows.high - 1) > 0
    return _take(native, windows.high - 1, windows.has_samples & ~is_stale)


def first(native: HistogramSamples, windows: Windows) -> HistogramMatrix:
    return _take(native, windows.low, windows.has_samples)


def total(native: HistogramSamples, windows: Windows) -> HistogramMatrix:
    count = int(windows.counts.sum())
    compute_budget.charge(count, compute_budget.OPERATIONS_PER_CELL, f"sums of {count:,} histograms")
    members = expand_ranges(windows.low.ravel(), windows.high.ravel())
    terms = Terms(members.cell, members.sample, np.ones(members.cell.size))
    return sum_histograms(native.histograms, terms, windows.has_samples)


def mean(native: HistogramSamples, windows: Windows) -> HistogramMatrix:
    return scale_histograms(total(native, windows), 1 / np.maximum(windows.counts, 1))


def increase(native: HistogramSamples, windows: Windows) -> HistogramMatrix:
    increases = _differences(native, windows, add_resets=True)
    factor = SampledRange.of(native.samples, windows).extrapolation(windows, increases.count, is_counter=True)
    return scale_histograms(increases, factor)


def rate(native: HistogramSamples, windows: Windows) -> HistogramMatrix:
    return _per_second(increase(native, windows), windows)


def delta(native: HistogramSamples, windows: Windows) -> HistogramMatrix:
    differences = _differences(native, windows, add_resets=False)
    factor = SampledRange.of(native.samples, windows).extrapolation(windows, differences.count, is_counter=False)
    return scale_histograms(differences, factor)


def rate_of_deltas(native: HistogramSamples, windows: Windows) -> HistogramMatrix:
    return _per_second(total(native, windows), windows)


def idelta(native: HistogramSamples, windows: Windows) -> HistogramMatrix:
    return _differences(native, _last_two(windows), add_resets=False)


def irate(native: HistogramSamples, windows: Windows) -> HistogramMatrix:
    pair = _last_two(windows)
    ts = native.samples.ts
    is_reset = np.append(find_resets(native), False)[np.minimum(pair.high - 1, ts.size)] & (pair.high > 0)
    terms = [_terms(pair.high - 1, pair.counts >= 2, 1), _terms(pair.low, (pair.counts >= 2) & ~is_reset, -1)]
    increases = sum_histograms(native.histograms, Terms.concatenate(terms), pair.counts >= 2)
    return scale_histograms(increases, MILLISECONDS / (take_values(ts, pair.high - 1) - take_values(ts, pair.low)))


def find_resets(native: HistogramSamples) -> Bools:
    """Return which native histograms are the first ones after a counter reset.

    After a reset, a count is lower, the scale is higher, the zero bucket is narrower, or the start time is new.
    """
    samples, histograms = native.samples, native.histograms
    places = np.flatnonzero(samples.has_previous)
    resets = np.zeros(samples.row.size, np.bool_)
    if not places.size:
        return resets
    resets[places] = (histograms.scale[places] > histograms.scale[places - 1]) | (
        histograms.zero_threshold[places] < histograms.zero_threshold[places - 1]
    )
    difference = _differences_to_previous(histograms, places)
    resets[places] |= (difference.count < 0).ravel() | (difference.zero_count < 0).ravel()
    resets[places[difference.buckets.cell[difference.buckets.count < 0]]] = True
    if samples.start_ts is not None:
        points = CounterPoint(samples.ts, samples.start_ts, samples.values)
        resets[places] |= has_new_start(
            CounterPoint(*(column[places] for column in points)),
            CounterPoint(*(column[places - 1] for column in points)),
        )
    return resets


def find_changes(native: HistogramSamples) -> Bools:
    histograms = native.histograms
    places = np.flatnonzero(native.samples.has_previous)
    changes = np.zeros(native.samples.row.size, np.bool_)
    if not places.size:
        return changes
    for column in (histograms.scale, histograms.zero_threshold, histograms.count, histograms.zero_count):
        changes[places] |= column[places] != column[places - 1]
    sums, previous_sums = histograms.sum[places], histograms.sum[places - 1]
    changes[places] |= (sums != previous_sums) & ~(np.isnan(sums) & np.isnan(previous_sums))
    difference = _differences_to_previous(histograms, places)
    changes[places[difference.buckets.cell[difference.buckets.count != 0]]] = True
    return changes


def _differences_to_previous(histograms: HistogramArray, places: Integers) -> HistogramMatrix:
    """Return the difference between each selected native histogram and the histogram before it.

    places: positions of the selected histograms. The result is a matrix with one row.
    """
    ones, cells = np.ones(places.size), np.arange(places.size)
    terms = Terms.concatenate([Terms(cells, places, ones), Terms(cells, places - 1, -ones)])
    return sum_histograms(histograms, terms, np.ones((1, places.size), np.bool_))


def _differences(native: HistogramSamples, windows: Windows, *, add_resets: bool) -> HistogramMatrix:
    """Subtract the first native histogram in each time window from the last one.

    add_resets: whether to add the counts that were lost in counter resets.
    """
    return sum_histograms(
        native.histograms, _difference_terms(native, windows, add_resets=add_resets), windows.counts >= 2
    )


def _difference_terms(native: HistogramSamples, windows: Windows, *, add_resets: bool) -> Terms:
    present = windows.counts >= 2
    terms = [_terms(windows.high - 1, present, 1), _terms(windows.low, present, -1)]
    if add_resets and (resets := np.flatnonzero(find_resets(native))).size:
        low, high = np.searchsorted(resets, windows.low + 1), np.searchsorted(resets, windows.high)
        before_reset = expand_ranges(low.ravel(), high.ravel())
        terms.append(Terms(before_reset.cell, resets[before_reset.sample] - 1, np.ones(before_reset.cell.size)))
    return Terms.concatenate(terms)


def _apply_extended(name: str, native: HistogramSamples, extended: ExtendedWindows) -> HistogramMatrix:
    """Apply `instant`, `delta`, `increase` or `rate` to a selector with the modifier `anchored` or `smoothed`."""
    # Without this, a window with one histogram would have no term, and so no scale.
    last = _terms(extended.covering.high - 1, extended.present, 1 if name == "instant" else 0)
    later_part = [(extended.last_interval, -extended.share_after * extended.present)]
    terms = [last]
    for part, weights in later_part if name == "instant" else extended.weighted_ranges():
        counting = replace(part, high=np.where(weights == 0, part.low, part.high))
        difference = _difference_terms(native, counting, add_resets=name != "delta")
        terms.append(replace(difference, weight=difference.weight * weights.ravel()[difference.cell]))
    matrix = sum_histograms(native.histograms, Terms.concatenate(terms), extended.present)
    return _per_second(matrix, extended.plain) if name == "rate" else matrix


def _last_two(windows: Windows) -> Windows:
    return Windows(windows.steps, windows.length, np.maximum(windows.low, windows.high - 2), windows.high)


def _per_second(matrix: HistogramMatrix, windows: Windows) -> HistogramMatrix:
    return scale_histograms(matrix, np.full(windows.low.shape, MILLISECONDS / windows.length))


def _take(native: HistogramSamples, sample: Integers, present: Bools) -> HistogramMatrix:
    return sum_histograms(native.histograms, _terms(sample, present, 1), present)


def _terms(sample: Integers, present: Bools, weight: float) -> Terms:
    cells = np.flatnonzero(present)
    return Terms(cells, sample.ravel()[cells], np.full(cells.size, float(weight)))


_FUNCTIONS: Mapping[str, Compute] = {
    "instant": instant,
    "last_over_time": last,
    "first_over_time": first,
    "sum_over_time": total,
    "avg_over_time": mean,
    "increase": increase,
    "rate": rate,
    "irate": irate,
    "idelta": idelta,
    "delta": delta,
}
_DELTA_FUNCTIONS: Mapping[str, Compute] = {"increase": total, "rate": rate_of_deltas, "irate": idelta}
_EVENTS: Mapping[str, Callable[[HistogramSamples], Bools]] = {"resets": find_resets, "changes": find_changes}

FLOAT_FUNCTIONS = frozenset(
    {"timestamp", "count_over_time", "present_over_time", *_EVENTS, "extended resets", "extended changes"}
)
"""Functions that return numbers for histograms."""


def apply_float_function(query: WindowQuery, native: HistogramSamples) -> tuple[Floats, Bools]:
    """Apply a PromQL function that returns numbers, such as `count_over_time`, to native histograms.

    Return the numbers by series and time step, and an array that tells where a number exists.
    """
    name = query.plain.function
    if name not in _EVENTS:
        return apply_range_function(name, native.samples, query.steps, query.window)
    native = drop_stale_markers(native)
    windows = Windows.over(native.samples, query.steps, query.window)
    present = windows.has_samples
    if query != query.plain:
        extended = ExtendedWindows.of(native.samples, windows, query.parameters)
        windows, present = extended.covering, extended.present
    return count_flags(_EVENTS[name](native), windows).astype(np.float64), present


def apply_histogram_function(
    query: WindowQuery, native: HistogramSamples, *, deltas: bool = False
) -> HistogramMatrix | None:
    """Apply a PromQL range function that returns histograms, such as `rate`, to native histograms.

    Return the results by series and time step, or None if the function is not defined for histograms.
    deltas: whether the metric has delta temporality.
    """
    if deltas and query.plain.function in _DELTA_FUNCTIONS:
        query = query.plain
    name = query.plain.function
    compute = (_DELTA_FUNCTIONS.get(name) if deltas else None) or _FUNCTIONS.get(name)
    if compute is None:
        return None
    if query.function != "instant":
        native = drop_stale_markers(native)
    with np.errstate(all="ignore"):
        windows = Windows.over(native.samples, query.steps, query.window)
        if query == query.plain:
            return compute(native, windows)
        return _apply_extended(name, native, ExtendedWindows.of(native.samples, windows, query.parameters))


def as_matrix(histograms: HistogramArray) -> HistogramMatrix:
    present = np.ones((1, histograms.count.size), np.bool_)
    return sum_histograms(histograms, _terms(np.arange(present.size), present, 1), present)


def drop_stale_markers(native: HistogramSamples) -> HistogramSamples:
    is_stale = native.samples.is_stale
    if not is_stale.any():
        return native
    return HistogramSamples(native.samples.filter(~is_stale), native.histograms.take(np.flatnonzero(~is_stale)))
