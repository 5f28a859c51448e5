"""The statistics that find the step at which time series of requests change their level.

Each series has three measures: its error ratio, its mean duration and its rate. `find_split` tries each step of each
measure as the border between "before" and "after", and compares the weighted means of the two sides. The split with
the greatest z, which is their difference in standard deviations, wins. For mean durations of 10, 11, 10, 30 and 31 ms,
that is step 3. `refine_split` then places the change among shorter steps.

A change that is still going on comes first. For 10, 10, 90, 90, 10, 10, 30 and 30 ms, the best split is step 2, but
the series has returned to its earlier level since. So steps 2 to 5 are left out, and the next search finds step 6.

All splits are rated at once, in arrays with the axes (measure, series, step). The input, `totals`, has four sums on
its first axis instead: stored spans, the requests that they represent under sampling, errors, and duration.
"""

from typing import NamedTuple

import numpy as np
from spanhouse_storage.columns import Flags

from spanhouse_query.traces.statistics import LIKELY_Z, MIN_Z, Floats

_ERRORS, _LATENCY, _RATE = range(3)
_STEP_AXIS = 2
_STEPS_BETWEEN_CHANGES = 10
_MAX_ENDED_CHANGES = 4
# The logarithm of how much better the earlier level must fit some steps. One step alone cannot reach it.
_RECOVERY = MIN_Z**2 / 2
_MAX_RECOVERY_OF_STEP = 0.6 * _RECOVERY
# Lower bounds for divisors and for the arguments of logarithms.
_EPSILON = 1e-9
_MIN_LEVEL = 1e-6


def _per_measure(*, errors: float, latency: float, rate: float) -> Floats:
    return np.array([errors, latency, rate])[:, None, None]


# These are on the scales of `_scale_measures`. The noise is the variation between steps that is no change.
_VARIANCE_OF_ONE_SPAN = _per_measure(errors=0.25, latency=1, rate=1)
_NOISE = _per_measure(errors=0.03, latency=0.15, rate=0.15)
# Errors must rise as much as from 0 to 1 %. Latency and rate must change by a factor.
_MIN_CHANGE = _per_measure(errors=0.1, latency=np.log(1.5), rate=np.log(1.8))


class Split(NamedTuple):
    """A change in one measure of one series.

    step: the first step after the change. before, after: the mean levels, on the scale of the measure.
    """

    measure: int
    series: int
    step: int
    before: float
    after: float
    has_ended: bool = False


def find_split(totals: Floats, first_step: int) -> Split | None:
    """Return the clearest change at or after a step, or None if no change stands out.

    If errors or latency rise long after the change of another measure, that later change is returned. It is a fault
    of its own, because consequences follow sooner.
    """
    split = _find_clearest_split(totals, first_step)
    if split is None:
        return None
    later = _find_clearest_split(totals[:, :, split.step :], _STEPS_BETWEEN_CHANGES)
    if later is None or later.measure in (split.measure, _RATE):
        return split
    if later.has_ended and not split.has_ended and split.measure != _RATE:
        return split
    return later._replace(step=split.step + later.step)


def _find_clearest_split(totals: Floats, first_step: int) -> Split | None:
    """Return the clearest rise of errors or latency that lasts, or else one that has ended, or a change of a rate."""
    stored, requests, errors, duration = totals
    values, weights = _scale_measures(requests, errors, duration), _weigh_steps(stored)
    z, before, after = of_all = _rate_splits(values, weights)
    is_start_of_ended = np.zeros(values.shape[_STEP_AXIS], bool)
    for _ in range(_MAX_ENDED_CHANGES):
        is_over = _find_ended_changes(values, weights, z, before, after)
        if not is_over.any():
            break
        is_start_of_ended |= (is_over & (z > 0)).any(axis=(0, 1))
        weights = weights * ~is_over
        z, before, after = _rate_splits(values, weights)

    step = np.arange(len(is_start_of_ended))
    is_searched = step >= max(1, first_step)  # step 0 has no "before"
    is_harm = is_searched & (np.arange(len(values)) != _RATE)[:, None, None]
    # A shared caller can suffer without a pause from a fault that has ended, and then from the next one.
    is_near_ended = np.isin(step, np.flatnonzero(is_start_of_ended)[:, None] + [-1, 0, 1])
    lasting = _choose(z * (is_harm & ~is_near_ended), before, after) or _choose(z * is_harm, before, after)
    if lasting:
        return lasting
    z, before, after = of_all
    if ended := _choose(z * is_harm, before, after):
        return ended._replace(has_ended=True)
    return _choose(z * is_searched, before, after)


def _choose(z: Floats, before: Floats, after: Floats) -> Split | None:
    measure, series, step = (int(index) for index in np.unravel_index(z.argmax(), z.shape))
    best = measure, series, step
    return Split(measure, series, step, before[best], after[best]) if z[best] >= LIKELY_Z else None


def _find_ended_changes(values: Floats, weights: Floats, z: Floats, before: Floats, after: Floats) -> Flags:
    """Return the steps from each clear rise to the end of the clearest return to the earlier level, if there is one."""
    step, split = np.arange(values.shape[_STEP_AXIS]), z.argmax(axis=_STEP_AXIS, keepdims=True)
    z, before, after = (np.take_along_axis(array, split, _STEP_AXIS) for array in (z, before, after))
    gains = weights * (after - before) * ((before + after) / 2 - values)
    sums = np.cumsum(np.minimum(gains, _MAX_RECOVERY_OF_STEP) * (step >= split), axis=_STEP_AXIS)
    recovery = sums - np.minimum.accumulate(sums, axis=_STEP_AXIS)  # of the best run of steps that ends here
    has_ended = (z >= MIN_Z) & (recovery.max(axis=_STEP_AXIS, keepdims=True) >= _RECOVERY)
    has_ended[_RATE] = False
    return np.asarray(has_ended & (split <= step) & (step <= recovery.argmax(axis=_STEP_AXIS, keepdims=True)))


def _scale_measures(requests: Floats, errors: Floats, duration: Floats) -> Floats:
    """Return the measures on scales on which their variance depends only on the number of spans, not on the level."""
    count = np.maximum(requests, _EPSILON)
    error_ratio = np.arcsin(np.sqrt(np.minimum(errors / count, 1)))
    latency = np.log1p(duration / count)
    rate = np.log(count + 0.5)  # half a request keeps an empty step from being an extreme value
    return np.stack([error_ratio, latency, rate])


def _weigh_steps(stored: Floats) -> Floats:
    """Return the weight of each value: the inverse of its variance, which is `that of one span / spans + noise²`."""
    weights = stored / (_VARIANCE_OF_ONE_SPAN + stored * _NOISE**2)
    # For the rate, a step without spans is a measurement too, so all steps get the weight of the average one.
    # The exceptions are the first and last steps with any data, also around a pause, because they are incomplete.
    has_data = np.pad(stored.sum(axis=0) > 0, 1)
    is_complete = has_data[:-2] & has_data[1:-1] & has_data[2:]
    average = np.maximum(stored.mean(axis=1, keepdims=True), _EPSILON)
    weights[_RATE] = is_complete * average / (_VARIANCE_OF_ONE_SPAN[_RATE] + average * _NOISE[_RATE] ** 2)
    return weights


def _rate_splits(values: Floats, weights: Floats) -> tuple[Floats, Floats, Floats]:
    """Return z, the mean before and the mean after, for a split at each step. z is 0 if the split does not count."""
    weight_before, weight_after = _sum_both_sides(weights)
    sum_before, sum_after = _sum_both_sides(weights * values)
    before = sum_before / np.maximum(weight_before, _EPSILON)
    after = sum_after / np.maximum(weight_after, _EPSILON)
    change = after - before
    change[_RATE] = np.abs(change[_RATE])  # only for the rate does a fall count too

    # As in an analysis of variance: the part of the squared deviations that two levels explain, and one does not.
    has_value = weights > 0
    explained = change**2 * weight_before * weight_after / np.maximum(weight_before + weight_after, _EPSILON)
    explained *= has_value
    overall_mean = after[:, :, :1]
    total = (weights * (values - overall_mean) ** 2).sum(axis=_STEP_AXIS, keepdims=True)

    # A series that varies more than expected around its two levels needs a greater change.
    degrees_of_freedom = np.maximum(has_value.sum(axis=_STEP_AXIS, keepdims=True) - 2, 1)
    dispersion = np.maximum(1, (total - explained) / degrees_of_freedom)
    z = np.sqrt(explained / dispersion)

    # Without this condition, a change that is older than the searched steps would appear at the first of them.
    is_best_of_series = explained >= explained.max(axis=_STEP_AXIS, keepdims=True)
    z *= is_best_of_series & (change >= _MIN_CHANGE)
    return z, before, after


def _sum_both_sides(values: Floats) -> tuple[Floats, Floats]:
    """Return for each step the sum of the earlier steps, and the sum of this step and the later ones."""
    before = np.cumsum(values, axis=_STEP_AXIS) - values
    return before, values.sum(axis=_STEP_AXIS, keepdims=True) - before


def refine_split(totals: Floats, split: Split, share_of_step: float) -> int:
    """Return the short step from which on the values are nearer to the later level than to the earlier one.

    totals: those of the split's series alone, in short steps. share_of_step: a short step divided by a long one.
    """
    _, requests, errors, duration = totals
    scaled_levels = np.array([split.before, split.after])
    # Without its scale, a level is an amount per exposure, such as errors per request.
    if split.measure == _ERRORS:
        amounts, exposure = errors, requests
        levels = np.sin(scaled_levels) ** 2
    elif split.measure == _LATENCY:
        amounts, exposure = duration, requests
        levels = np.exp(scaled_levels)
    else:
        amounts, exposure = requests, np.full(len(requests), share_of_step)
        levels = np.exp(scaled_levels)
    before, after = np.maximum(levels, _MIN_LEVEL)
    # How much better the later level fits each step: the log-likelihood ratio for Poisson counts, and nearly that
    # for durations.
    gains = amounts * np.log(after / before) - exposure * (after - before)
    gains_from_step = np.cumsum(gains[::-1])[::-1]
    best_steps = np.flatnonzero(gains_from_step == gains_from_step.max())
    # Steps without requests can cause a tie. The last of the best steps is the one that shows the change.
    return int(best_steps[-1])
