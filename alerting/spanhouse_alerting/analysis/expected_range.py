"""The range in which a series is expected to be, estimated from its last four weeks in steps of five minutes.

The expected value is the median of the same time of the week, corrected for steady growth. The threshold does not
assume normal noise or independent steps. Each past week is predicted from the other three, and the threshold is
extrapolated from the highest deviations that lasted for three steps (peaks over threshold). It is raised if the history
itself exceeded it on too many days, as series with recurring bursts do.
"""

import numpy as np
from numpy.lib.stride_tricks import sliding_window_view
from spanhouse_query.interface.series import Floats

from spanhouse_alerting.analysis.history import middle_values

WEEKS = 4
STEPS_PER_HOUR = 12
STEPS_PER_DAY = 24 * STEPS_PER_HOUR
HISTORY_STEPS = WEEKS * 7 * STEPS_PER_DAY
CONSECUTIVE_STEPS = 3
_PEAKS = 60
# Sixty peaks are too few to estimate the shape. An exponential tail (0) doubles the false alarms of spiky series.
_TAIL_SHAPE = 0.25
# Days with an incident that the history may have, besides the accepted false alarms, before the threshold is raised.
_INCIDENT_DAYS = 2
# Repeated outages look like recurring bursts. Without a limit, they would hide the next outage.
_MAX_WIDENING = 2
# A constant series has no usual deviation, but a rounding error is not an anomaly.
_MIN_RELATIVE_MARGIN = 0.01
_MIN_MARGIN = 1e-9


def fit_range(history: Floats, days_per_false_alarm: float) -> tuple[Floats, Floats]:
    """Return for each step of the next week the expected value and the deviation from it that is still normal.

    history: HISTORY_STEPS values, NaN for missing ones. A step has a result if at least two weeks have its value.
    """
    weeks = _without_growth(np.where(np.isfinite(history), history, np.nan).reshape(WEEKS, -1))
    residuals = np.stack([weeks[week] - _median(np.delete(weeks, week, axis=0)) for week in range(WEEKS)])
    scores = [_scores(residuals, week) for week in range(WEEKS)]
    lasting = np.abs(lasting_deviation(np.concatenate(scores)))
    threshold = _extrapolated_threshold(lasting, days_per_false_alarm)
    threshold = min(max(threshold, _recurring_peak(lasting, days_per_false_alarm)), _MAX_WIDENING * threshold)
    expected = _median(weeks)
    return expected, np.maximum(threshold * _usual_deviation(residuals), _MIN_RELATIVE_MARGIN * np.abs(expected))


def lasting_deviation(deviations: Floats) -> Floats:
    """Return for each three consecutive steps the deviation that all of them reach in the same direction.

    The result is NaN where a step is missing.
    """
    windows = sliding_window_view(deviations, CONSECUTIVE_STEPS)
    lasting: Floats = np.maximum(windows.min(axis=1), 0) + np.minimum(windows.max(axis=1), 0)
    return lasting


def _median(rows: Floats) -> Floats:
    """Return the median of each column without its missing values, or NaN if fewer than two remain."""
    lower, upper = middle_values(rows)
    return np.where(np.isfinite(rows).sum(axis=0) >= 2, (lower + upper) / 2, np.nan)


def _without_growth(weeks: Floats) -> Floats:
    """Scale the weeks to the level of the next one, by the growth that occurred from each week to the following."""
    with np.errstate(all="ignore"):
        changes = np.log(weeks[1:] / weeks[:-1])
    (growth,) = np.nan_to_num(lasting_deviation(_median(np.where(np.isfinite(changes), changes, np.nan).T)))
    scaled: Floats = weeks * np.exp(growth * np.arange(WEEKS, 0, -1))[:, np.newaxis]
    return scaled


def _usual_deviation(residuals: Floats) -> Floats:
    """Return the usual deviation for each step of the week: the greater one of its hour of the week and of the day.

    An hour of the week has so few values that its deviation is often too low by chance. Hours in which the series is
    mostly constant, such as a rate of rare errors, get the mean deviation of the whole series.
    """
    deviations = np.abs(residuals)
    hours = deviations.reshape(-1, 7, 24, STEPS_PER_HOUR).transpose(0, 3, 1, 2)
    of_week = _median(hours.reshape(-1, 7 * 24))
    of_day = np.tile(_median(hours.reshape(-1, 24)), 7)
    usual = np.fmax(of_week, of_day)
    mean = np.nansum(deviations) / max(1, np.isfinite(deviations).sum())
    return np.repeat(np.where(usual > 0, usual, max(mean, _MIN_MARGIN)), STEPS_PER_HOUR)


def _scores(residuals: Floats, week: int) -> Floats:
    """Return the residuals of a week as multiples of the usual deviation.

    The week must not contribute to that, or its peaks would look smaller than future ones. But if the other weeks are
    constant, its peaks would look almost infinite, and hide every anomaly.
    """
    others = np.delete(residuals, week, axis=0)
    scores: Floats = residuals[week] / _usual_deviation(others if np.nan_to_num(others).any() else residuals)
    return scores


def _peaks(scores: Floats, steps: int) -> Floats:
    """Return the highest score of each block of so many steps, in descending order."""
    blocks = np.pad(np.nan_to_num(scores), (0, CONSECUTIVE_STEPS - 1)).reshape(-1, steps)
    peaks: Floats = np.sort(blocks.max(axis=1))[::-1]
    return peaks


def _recurring_peak(scores: Floats, days_per_false_alarm: float) -> float:
    """Return the highest score that was reached on more days than false alarms and incidents account for."""
    peaks = _peaks(scores, STEPS_PER_DAY)
    days = int(peaks.size / days_per_false_alarm) + _INCIDENT_DAYS
    return float(peaks[days:].max(initial=0))


def _extrapolated_threshold(scores: Floats, days_per_false_alarm: float) -> float:
    """Return the score that is exceeded once in the given time, if the peaks have a generalized Pareto tail.

    The scale of the tail comes from a quantile, so a few incidents in the history hardly raise the threshold.
    """
    days = np.isfinite(scores).sum() / STEPS_PER_DAY
    # One peak for each two hours, because an episode causes one alarm however long it lasts.
    peaks = _peaks(scores, 2 * STEPS_PER_HOUR)
    count = min(_PEAKS, int(np.count_nonzero(peaks)))
    if not count:
        return 1.0
    base = peaks[count]
    excess = np.quantile(peaks[:count] - base, 0.75)  # one of four peaks is higher
    peaks_per_alarm = count / days * days_per_false_alarm
    return max(1.0, float(base + excess * (peaks_per_alarm**_TAIL_SHAPE - 1) / (4**_TAIL_SHAPE - 1)))
