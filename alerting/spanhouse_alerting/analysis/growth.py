"""The forecast of hosts, capacities and Insights, from the highest and the lowest used share of each hour.

`find_growth` looks for growth on each time scale, and `hours_until_full` continues the one that is full first:

- A rise in each of the last four periods shows growth that began a day ago, which a line through weeks would miss.
- A line since the last clean-up shows growth below noise.
- The daily peaks, and the usage before each clean-up, show growth below a pattern.

Routine clean-ups will undo recent growth, and recurring peaks come on top of it. benchmarks/bench_forecasts.py measures
the errors.
"""

import math
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

import numpy as np
from spanhouse_query.interface.series import Floats, Integers, fit_trend

from spanhouse_alerting.analysis.drift import MIN_DAYS, fit_ramp
from spanhouse_alerting.analysis.history import fill_gaps, rolling

HISTORY_HOURS = 21 * 24
MIN_HOURS = 48
"""Less history could be the first edge of a daily saw-tooth."""
PERIOD_HOURS = (3, 12, 24, 72)
"""Short periods find sudden growth. Long ones find growth that pauses at night or on weekends."""
REACH = 8
"""A forecast reaches this many times as far as the growth has lasted."""
MAX_HOURS = 30 * 24
_DAY = 24  # hours, and thus values
_WEEK_DAYS = 7
# Shorter growth may be the work of one day, so its forecast has half of the reach.
_LASTING_HOURS = 36
_PERIODS = 4
# A clean-up from this share is no routine to rely on.
_NEARLY_FULL = 0.9
# What happens this often is expected again, even without a schedule.
_RECURRENCES = 3
# A tooth of a saw-tooth may be this many times as high as the earlier ones.
_MAX_TOOTH_RATIO = 1.2
# One large rise among small ones is a step.
_MAX_UNEVENNESS = 2.0
# Growth whose second half is below this share of its first half is levelling off.
_MIN_PERSISTENCE = 0.9
_MAX_RATE_ERROR = 1.5  # the factor by which noise can raise the rate of a few periods
_MIN_CLEAN_UP = 0.02  # of the limit
_MIN_TOOTH = 0.15  # of the usage
_MIN_TOP_EVENNESS = 0.7  # the lowest rate between the tops of teeth, as a share of the highest
_OVERDUE_FACTOR = 1.5  # times the longest time between clean-ups
_MAX_ROUTINE_LEVEL = 1.1  # times the peak that the long-term growth predicts


@dataclass(frozen=True, slots=True)
class Growth:
    """Growth that has lasted for some hours.

    rate: share per hour. peak: the share that a recurring peak would reach now. swing: the height of that peak.
    """

    hours: int
    rate: float
    peak: float
    swing: float

    def level(self, share: float) -> float:
        """Return the present share with the recurring peak. A clean-up lowers it at once."""
        return max(share, min(self.peak, share + self.swing))


def find_growth(highs: Floats, lows: Floats, min_hours: int = MIN_HOURS) -> list[Growth]:
    """Return the growth on each time scale that shows one. Hours without a report are NaN."""
    if np.isfinite(highs).sum() < min_hours:
        return []
    highs, lows = fill_gaps(highs), fill_gaps(lows)
    is_fall = -np.diff(lows) > np.maximum(_MIN_TOOTH * lows[:-1], _MIN_CLEAN_UP)
    teeth = np.split(lows, np.flatnonzero(is_fall) + 1)
    long_term = [growth for growth in (follow_daily_peaks(highs, lows), _follow_tops(teeth)) if growth and growth.rate]
    # The end of a peak is no clean-up, so the share must fall below that of the whole last day.
    falls = rolling(np.minimum, lows, _DAY)[:-1] - lows[1:]
    clean_ups = np.flatnonzero(falls > _MIN_CLEAN_UP) + 1
    # The rise since the last clean-up is routine while the long-term growth explains it.
    is_explained = any(highs[-1] <= min(_MAX_ROUTINE_LEVEL * growth.peak, _NEARLY_FULL) for growth in long_term)
    if is_fall[clean_ups - 1].any() and is_explained:
        return long_term
    growths = long_term + list(_follow_periods(highs, lows, clean_ups))
    return _add_line(growths, highs, lows, start=int(clean_ups.max(initial=0)))


def hours_until_full(
    growths: Sequence[Growth], share: float, horizon: float = MAX_HOURS, reach: float = REACH
) -> float:
    """Return the earliest forecast from the present share, or infinity without one within the horizon."""
    earliest = math.inf
    for growth in growths:
        hours = max(0.0, 1 - growth.level(share)) / growth.rate
        max_hours = reach * growth.hours / (1 if growth.hours >= _LASTING_HOURS else 2)
        if hours <= min(max_hours, horizon):
            earliest = min(earliest, hours)
    return earliest


def _add_line(growths: list[Growth], highs: Floats, lows: Floats, start: int) -> list[Growth]:
    """Add the line from an hour on, if it is significant. Where it fits, it replaces the less exact estimates."""
    is_straight = _is_straight(lows[start:])
    # A short history cannot show patterns, so any line counts.
    has_line = lows.size < MIN_HOURS or (is_straight and lows.size - start >= _LASTING_HOURS)
    fit = fit_trend(lows[start if is_straight else 0 :], seasonal=False) if has_line else None
    if fit is None or fit.slope_low <= 0 or _is_saw_tooth(lows, min_fall=fit.change / 2 + 6 * fit.deviation):
        return growths
    line = Growth(fit.size, fit.slope, *_recurring_peak(highs, lows, fit.slope))
    is_above_line = np.median(fit.model.residuals[-3:]) * fit.scale > 2 * fit.deviation
    if is_straight and not is_above_line:
        growths = [
            growth
            for growth in growths
            if growth.hours > line.hours or (growth.hours > MIN_HOURS and growth.rate > _MAX_RATE_ERROR * line.rate)
        ]
    return [line, *growths]


def _follow_periods(highs: Floats, lows: Floats, clean_ups: Integers) -> Iterator[Growth]:
    """Yield the growth for each length of periods that shows one, also across clean-ups that are no routine."""
    deleted = np.zeros(lows.size)
    deleted[clean_ups] = lows[clean_ups - 1] - lows[clean_ups]
    was_interrupted = clean_ups.size > 0 and not _is_saw_tooth(lows, min_fall=deleted.max() / 2)
    uncleaned = lows + deleted.cumsum()
    for period in reversed(PERIOD_HOURS):
        if _PERIODS * period >= len(highs):
            continue
        ceiling = rolling(np.maximum, highs, period)
        floor = rolling(np.minimum, lows, period)
        # The floor shows growth below irregular peaks, and the ceiling shows peaks that grow.
        # Only the least rise of the ceiling counts, because a single peak lifts it too.
        rise = max(_steady_rise(floor, period, _MAX_UNEVENNESS), _steady_rise(ceiling, period, 1))
        if was_interrupted:
            rise = max(rise, _steady_rise(rolling(np.minimum, uncleaned, period), period, 1))
        if rise and not _is_saw_tooth(floor, min_fall=rise * _PERIODS / 2):
            rate = rise / period
            yield Growth(_PERIODS * period, rate, *_recurring_peak(highs, lows, rate))


def quarter_rises(values: Floats) -> Floats:
    """Return the three rises between the means of the quarters of a series."""
    # Repeating each value gives parts of equal length for any number of values.
    return np.diff(np.repeat(values, 4).reshape(4, -1).mean(axis=1))


def _is_straight(shares: Floats) -> bool:
    """Return whether shares rise without a step and without levelling off, as far as their noise lets one tell."""
    if shares.size < 2 * _PERIODS:
        return False
    rises = quarter_rises(shares)
    noise = np.median(np.abs(np.diff(shares, 2))) / math.sqrt(shares.size / 4)
    return bool(rises.min() > 0 and rises.min() + 3 * noise >= _MIN_PERSISTENCE * rises.max())


def follow_daily_peaks(highs: Floats, lows: Floats) -> Growth | None:
    """Return the growth of the daily peak, whose rate may be 0, or None with too few days."""
    # Days are counted back from the last hour, and an incomplete first one is left out.
    end_of_first_day = highs.size % _DAY + _DAY - 1
    peaks = rolling(np.fmax, highs, _DAY)[end_of_first_day::_DAY]
    if np.isfinite(peaks).sum() < MIN_DAYS:
        return None
    ramp = fit_ramp(peaks)
    days, rate = 0, 0.0
    yesterday = peaks.size - 2  # Growth that ended before then is over.
    if ramp and ramp.height > 0 and not ramp.is_step and ramp.last >= yesterday:
        days = ramp.last - ramp.first
        rate = ramp.height / days / _DAY
    # The second highest peak of the last week, as it would be today, is neither a weekend nor one incident.
    days_ago = np.arange(_WEEK_DAYS)[::-1]
    week = peaks[-_WEEK_DAYS:] + rate * _DAY * np.minimum(days_ago, days)
    two_highest = np.sort(week[np.isfinite(week)])[-2:]
    _, swing = _recurring_peak(fill_gaps(highs), fill_gaps(lows), rate)
    return Growth(days * _DAY, rate, float(two_highest.min()), swing)


def _follow_tops(teeth: list[Floats]) -> Growth | None:
    """Return the growth of the usage before each clean-up, if it has risen evenly from each one to the next."""
    *finished, current = teeth
    if len(finished) < _RECURRENCES:
        return None
    tops = np.array([tooth[-1] for tooth in finished])
    hours_between_tops = np.array([tooth.size for tooth in finished[1:]])
    rates = np.diff(tops) / hours_between_tops
    is_overdue = current.size > _OVERDUE_FACTOR * hours_between_tops.max()
    is_uneven = rates.min() <= _MIN_TOP_EVENNESS * rates.max()  # also if a top has not risen
    if is_overdue or is_uneven:
        return None
    rate = float(rates.mean())
    top_today = float(tops[-1]) + rate * current.size
    return Growth(int(hours_between_tops.sum()), rate, peak=top_today, swing=top_today - float(current[0]))


def _steady_rise(shares: Floats, period: int, unevenness: float) -> float:
    """Return the rise per period, or 0. The highest of the last hours counts, so that alerts do not come and go."""
    first_end = max(_PERIODS * period, len(shares) - min(period, _DAY))
    ends = np.arange(first_end, len(shares))
    rises = np.diff(shares[ends[:, None] + period * np.arange(-_PERIODS, 1)])
    persists = rises[:, 2:].sum(axis=1) >= _MIN_PERSISTENCE * rises[:, :2].sum(axis=1)
    steady_rises = np.minimum(rises.mean(axis=1), unevenness * rises.min(axis=1))
    return float(steady_rises[persists].max(initial=0))


def _is_saw_tooth(shares: Floats, min_fall: float) -> bool:
    """Return whether routine clean-ups have undone growth like the present one, and the next will come in time."""
    teeth: dict[int, float] = {}  # heights by the hour of their clean-up
    top = bottom = float(shares[0])
    for hour, share in enumerate(shares.tolist()):
        top = max(top, share)
        if top - share < min_fall:
            continue
        # A long fall is one clean-up, so the share must have risen since the last one.
        has_risen = not teeth or top - bottom >= min_fall / 2
        if has_risen and top < _NEARLY_FULL:
            teeth[hour] = top - min(bottom, share)
        top = bottom = share
    has_schedule = any(gap > 1 and gap % 24 in (23, 0, 1) for gap in np.diff(list(teeth)))
    # Two clean-ups can share an hour by chance, so they do not excuse a disk that is nearly full.
    if len(teeth) < _RECURRENCES and not (has_schedule and shares[-1] < _NEARLY_FULL):
        return False
    heights = list(teeth.values())
    is_usual = float(shares[-1]) - bottom <= _MAX_TOOTH_RATIO * max(heights)
    return is_usual and bottom + heights[-1] < 1


def _recurring_peak(highs: Floats, lows: Floats, rate: float) -> tuple[float, float]:
    """Return the top and the height of the peaks on several days of the last week, or on one weekday of two weeks."""
    later_growth = rate * np.arange(len(highs))[::-1]
    highs, lows = highs + later_growth, lows + later_growth
    # This morphological opening removes the peaks that are shorter than a day, and keeps steps and clean-ups.
    floor = rolling(np.minimum, lows, 24)
    base = rolling(np.maximum, floor[::-1], 24)[::-1]
    excess = highs - rolling(np.maximum, base, 2)  # the hour of a clean-up begins at the earlier base
    heights = rolling(np.maximum, excess, 24)[::-24]  # by day, the last one first
    last_week, week_before = heights[:7], heights[7:14]
    daily = np.sort(last_week)[-_RECURRENCES:].min()
    weekly = np.minimum(last_week[: len(week_before)], week_before).max(initial=0)
    height = float(max(daily, weekly))
    return float(base[-1]) + height, height
