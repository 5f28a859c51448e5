"""The usual totals of series for an hour, from the hours before it. Times are unix seconds."""

from typing import NamedTuple

import numpy as np
from spanhouse_query.interface.series import Bools, Floats, Integers
from spanhouse_runtime.units import DAY_S, HOUR_S

from spanhouse_detection.compare.measure import Measure, Past

HISTORY = 2 * DAY_S + HOUR_S
_OUTAGE_EVIDENCE = 20
_MIN_SPANS_OF_HOUR = 20


class Totals(NamedTuple):
    """Rows of a measure, with the numbers that a watch gives its series. values: by column and row."""

    series: Integers
    start: Integers
    values: Floats

    def between(self, start: int, end: int) -> Totals:
        """Return some rows, if they are in the order of their start."""
        return self.select(slice(*np.searchsorted(self.start, (start, end))))

    def select(self, rows: Bools | slice) -> Totals:
        return Totals(self.series[rows], self.start[rows], self.values[:, rows])

    def add_up(self, count: int, rows: Bools | slice = slice(None)) -> Floats:
        return add_up(self.values[:, rows], self.series[rows], count)


class Summary(NamedTuple):
    """hours: how many of them have data."""

    usual: Floats
    ceiling: Floats | None
    hours: Integers


def add_up(values: Floats, groups: Integers, count: int) -> Floats:
    return np.array([np.bincount(groups, row, count) for row in values], np.float64).reshape(len(values), count)


def add_up_usual_hours(measure: Measure, size: float, history: Totals, count: int) -> Floats:
    """Add up the hours that were no outage, compared with the better half of the hours of their series.

    The best tenth is left out too if it is far better than the median hour.
    """
    series = history.series
    hours = np.bincount(series, minlength=count)
    order = np.lexsort((measure.rank(history.values), series))
    position = np.empty(len(order), np.int64)
    position[order] = np.arange(len(order)) - (np.cumsum(hours) - hours)[series[order]]
    median = history.add_up(count, position == (hours[series] - 1) // 2)[:, series]
    is_kept = ~(measure.is_too_good(history.values, median) & (10 * position < hours[series]))
    better_half = history.add_up(count, is_kept & (2 * position < hours[series]))[:, series]
    evidence = measure.test(history.values, Past.of_history(better_half), size)
    return history.add_up(count, is_kept & (evidence.max(axis=0) < _OUTAGE_EVIDENCE))


def summarize(measure: Measure, size: float, history: Totals, hour: int, count: int) -> Summary:
    """Return what is usual in an hour. A level that both days had at this hour is usual too."""
    history = history.between(hour - HISTORY, hour)
    usual, hours = add_up_usual_hours(measure, size, history, count), np.bincount(history.series, minlength=count)
    starts = hour - 2 * DAY_S, hour - DAY_S
    around = [range(start - HOUR_S, start + 2 * HOUR_S, HOUR_S) for start in starts]
    days = np.array([[history.between(at, at + HOUR_S).add_up(count) for at in day] for day in around])
    is_known = np.array([history.between(0, day + HOUR_S).add_up(count)[0] > 0 for day in starts])
    ranks = np.array([np.where(day[1, 0] >= _MIN_SPANS_OF_HOUR, measure.rank(day[1]), -np.inf) for day in days])
    best_day = days[ranks.argmin(axis=0), 1, :, np.arange(count)].T
    is_daily = ranks.min(axis=0) > measure.rank(usual)
    return Summary(np.where(is_daily, best_day, usual), measure.find_ceiling(days, is_known), hours)
