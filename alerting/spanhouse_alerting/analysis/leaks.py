"""Leaks in the memory of single processes.

A process leaks if its memory has risen evenly for days, or in one run after the other. A run is the life of a process,
or the time between two sharp falls. A heap also holds garbage, so only its level after collections counts.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from itertools import pairwise

import numpy as np
from spanhouse_query.interface.series import Floats, Integers

from spanhouse_alerting.analysis.growth import MIN_HOURS, quarter_rises
from spanhouse_alerting.analysis.history import fill_gaps, rolling

RECENT_HOURS = 6
"""What has not reported for so long is gone."""
_DAY = 24  # hours, and thus values
_MIN_FALL = 0.15  # of the usage, for a restart or a collection
_MIN_LEAK = 0.2  # of the usage
_MIN_PERSISTENCE = 0.5  # the last rise of a run, as a share of the first; a cache that fills slows down more
_MAX_UNEVENNESS = 3  # the mean rise, as a multiple of the lowest; the excess is a step
_SHORT_RUN_HOURS = 6
# The mean of a short run, as a share of its rise. A leak that speeds up has a third, and a late step less.
_MIN_MEAN_HEIGHT, _MAX_MEAN_HEIGHT = 0.3, 0.6
_WINDOW_DAYS = (4, 8, 28)
_LONG_RUN_HOURS = 4 * _DAY
_START_QUANTILE = 0.25  # of the usage of a run; a restart falls below it
_MIN_COVERAGE = 0.75  # the share of the time in which a run leaked
_MIN_LEAKING_SHARE = 0.1  # of the runs; among many, some rise by chance
_FIXED_SLOWDOWN = 3  # a run that rises so many times more slowly than the leak no longer has it


@dataclass(frozen=True, slots=True)
class Process:
    """The memory of a process in each hour, with NaN outside of its life."""

    highs: Floats
    lows: Floats
    means: Floats
    firsts: Floats
    lasts: Floats
    spans: Floats  # hours between the first and the last sample
    started: Floats  # the start time of the series, which reveals a restart under the same name
    limit: float | None = None

    @property
    def hours(self) -> Integers:
        return np.flatnonzero(np.isfinite(self.lows))

    @property
    def is_alive(self) -> bool:
        return bool(np.isfinite(self.lows[-RECENT_HOURS:]).any())

    def split(self, *, only_restarts: bool) -> list[Process]:
        """Return the parts between sharp falls."""
        hours = self.hours
        is_cut = self.lows[hours[1:]] < (1 - _MIN_FALL) * self.lasts[hours[:-1]]
        if only_restarts:
            is_cut &= np.diff(self.started[hours]) > 0
        else:
            is_cut &= self.lows[hours[1:]] < (1 - _MIN_FALL) * self.lows[hours[:-1]]
        positions = np.arange(self.lows.size)
        bounds = pairwise([0, *hours[1:][is_cut], positions.size])
        masks = (np.where((positions >= start) & (positions < stop), 1, np.nan) for start, stop in bounds)
        return [replace(self, highs=self.highs * mask, lows=self.lows * mask) for mask in masks]


@dataclass(frozen=True, slots=True)
class Leak:
    """The growth per hour, the hours of evidence, and the process that has the leak now."""

    rate: float
    hours: int
    process: Process
    survives_restarts: bool = False


def after_collections(heap: Process, *, keeps_garbage: bool) -> Process | None:
    """Return the part of a heap that no later collection has freed, or None if there was no collection yet.

    keeps_garbage: whether the runtime may go for weeks without a full collection.
    """
    lows, first = fill_gaps(heap.lows), heap.hours[0]
    collections = _find_full_collections(fill_gaps(heap.highs), lows)
    last = collections.max(initial=0)
    longest_pause = np.diff(collections, prepend=0).max(initial=0)
    if keeps_garbage or lows.size - last <= 3 * longest_pause:
        if not collections.size:
            return None
        lows[last:] = lows[last:].min()
    retained = np.minimum.accumulate(lows[::-1])[::-1]
    if lows.size >= _LONG_RUN_HOURS:
        # What the load holds survives collections until the night, which is still to come for the last day.
        held_by_load = (lows - retained)[collections].max(initial=0)
        daily_rise = np.median(np.diff(retained[-_LONG_RUN_HOURS::_DAY]))
        expected = retained[-_DAY] + daily_rise
        retained[-_DAY:] = np.clip(expected, retained[-_DAY:] - held_by_load, retained[-_DAY:])
    levels = heap.lows.copy()
    levels[first : first + lows.size] = retained
    return replace(heap, highs=levels, lows=levels)


def _find_full_collections(highs: Floats, lows: Floats) -> Integers:
    """Return the hours of the large falls. Small collections leave the garbage of the old generation."""
    tops = np.minimum(highs, np.quantile(highs, 0.95))  # one burst must not make all other collections look small
    falls = tops[:-1] - lows[1:]
    is_full = (falls > _MIN_FALL * lows[:-1]) & (falls >= falls.max(initial=0) / 2)
    if is_full.any():
        # As a leak fills the heap, each collection frees less than the one before, although it begins as high.
        previous = np.flatnonzero(is_full)[-1]
        min_top = (1 - _MIN_FALL) * tops[previous]
        for hour in range(previous + 1, falls.size):
            if falls[hour] >= falls[previous] / 2 and tops[hour] >= min_top:
                is_full[hour], previous = True, hour
    return np.flatnonzero(is_full) + 1


def find_leaks(processes: Sequence[Process]) -> list[Leak]:
    """Return the leaks of the processes of one service, program or container."""
    leaks = [_recurring_leak(processes, are_restarts=True) or _interrupted_leak(processes, are_restarts=True)]
    for process in processes:
        if not process.is_alive or process.hours.size < MIN_HOURS:
            continue
        runs = process.split(only_restarts=False)
        leaks.append(_recurring_leak(runs, are_restarts=False) or _interrupted_leak(runs, are_restarts=False))
        usage = fill_gaps(runs[-1].lows)
        windows = [usage[-days * _DAY :] for days in _WINDOW_DAYS if usage.size >= MIN_HOURS]
        if len(runs) > 1 and (floor := _floor_since_last_fall(process)).size >= _LONG_RUN_HOURS:
            windows += [floor[-days * _DAY :] for days in _WINDOW_DAYS[1:]]
        leaks += [Leak(rate, window.size, process) for window in windows if (rate := _steady_rate(window))]
    return [leak for leak in leaks if leak]


def _floor_since_last_fall(process: Process) -> Floats:
    """Return the usage without peaks of less than a day. The end of a peak ends a run, but not a leak below it."""
    floor = rolling(np.minimum, fill_gaps(process.lows), _DAY)[_DAY:]
    falls = np.flatnonzero(floor[1:] < (1 - _MIN_FALL) * floor[:-1]) + 1
    return floor[falls.max(initial=0) :]


def _interrupted_leak(runs: Sequence[Process], *, are_restarts: bool) -> Leak | None:
    """Return the leak of a long run if the next one rises similarly, but has not yet risen enough to show it alone."""
    successors = {int(run.hours[0]): run for run in runs if run.is_alive}
    for run in runs:
        hours = run.hours
        starts = successors.keys() & range(hours[-1], hours[-1] + RECENT_HOURS)
        if hours.size < _LONG_RUN_HOURS or not starts or not (rate := _run_rate(run)):
            continue
        successor = successors[min(starts)]
        usage = fill_gaps(successor.lows)
        # A restart frees all that has leaked. After a smaller fall, the rise may have been garbage.
        if not are_restarts and usage[0] > np.nanquantile(run.lows, _START_QUANTILE):
            continue
        after_warm_up = usage[usage.size // 2 :]
        has_risen = after_warm_up[-1] - after_warm_up[0] >= rate * after_warm_up.size / _FIXED_SLOWDOWN
        if has_risen or usage.size <= RECENT_HOURS:
            return Leak(rate, hours.size, successor)
    return None


def _recurring_leak(runs: Sequence[Process], *, are_restarts: bool) -> Leak | None:
    """Return a leak if runs have leaked for most of the recent time, and a present one may still do so."""
    leaking = [(run.hours, rate) for run in runs if (rate := _run_rate(run))]
    if len(leaking) < 2:
        return None
    end = max(hours[-1] for hours, _ in leaking)
    lifetime = np.median([hours.size for hours, _ in leaking])
    window = np.arange(max(0, end - max(MIN_HOURS, int(2 * lifetime))), end) + 1
    leaking = [(hours, rate) for hours, rate in leaking if hours[-1] >= window[0]]
    coverage = np.isin(window, np.concatenate([hours for hours, _ in leaking])).mean()
    run_count = sum(np.isfinite(run.lows[window]).any() for run in runs)
    has_recurred = min(hours[-1] for hours, _ in leaking) <= max(hours[0] for hours, _ in leaking)
    if not has_recurred or coverage < _MIN_COVERAGE or len(leaking) < _MIN_LEAKING_SHARE * run_count:
        return None
    rate = float(np.median([rate for _, rate in leaking]))

    def may_leak(run: Process) -> bool:
        usage = fill_gaps(run.lows)
        is_too_young = usage.size <= _DAY and run.hours[-1] - end <= _DAY
        has_risen = usage[-1] - usage[0] >= rate * usage.size / _FIXED_SLOWDOWN
        return bool(is_too_young or (has_risen and run.hours[0] - end <= _DAY))

    suspects = [run for run in runs if run.is_alive and may_leak(run)]
    if not suspects:
        return None
    largest = max(suspects, key=lambda run: (run.hours[-1], run.highs[run.hours[-1]]))
    return Leak(rate, window.size, largest, are_restarts)


def _run_rate(run: Process) -> float:
    """Return the growth per hour, or 0 if the run does not look like a leak."""
    if run.hours.size < _SHORT_RUN_HOURS:
        return _short_run_rate(run)
    usage = fill_gaps(run.lows)[1:]  # the first hour has the start-up
    return _steady_rate(usage) or _rate_with_load(usage)


def _steady_rate(usage: Floats) -> float:
    """Return the growth per hour, or 0 if it is small, a step, or levels off."""
    rises = quarter_rises(usage)
    total_rise = 4 * min(rises.mean(), _MAX_UNEVENNESS * rises.min())
    if total_rise <= _MIN_LEAK * usage.mean() or rises[-1] < _MIN_PERSISTENCE * rises[0]:
        return 0
    return float(total_rise / usage.size)


def _rate_with_load(usage: Floats) -> float:
    """Return the growth of a run of about a day that pauses at night, but never falls and ends as it began."""
    if not _DAY - 4 <= usage.size < MIN_HOURS:
        return 0
    total_rise = usage[-1] - usage[0]
    rises = usage[2:] - usage[:-2]
    has_fallen = (np.maximum.accumulate(usage) - usage).max() > total_rise / 10
    has_step = rises.max() > total_rise / 3
    levels_off = rises[:_DAY][-1] < _MIN_PERSISTENCE * rises[0] - total_rise / 30
    if total_rise <= _MIN_LEAK * usage.mean() or has_fallen or has_step or levels_off:
        return 0
    return float(total_rise / usage.size)


def _short_run_rate(run: Process) -> float:
    """Judge by the samples within the hours. The mean of a leak is halfway up, and that of a warm-up near the top."""
    hours = run.hours
    if hours.size > 1 and run.lows[hours[0]] < (1 - _MIN_FALL) * run.firsts[hours[0]]:
        hours = hours[1:]  # this hour began with the run before
    firsts, lasts, spans = run.firsts[hours], run.lasts[hours], run.spans[hours]
    total_rise = lasts[-1] - firsts[0]
    mean = np.average(run.means[hours], weights=spans + 1e-9)
    if total_rise <= 2 * _MIN_LEAK * mean:
        return 0
    if not _MIN_MEAN_HEIGHT <= (mean - firsts[0]) / total_rise <= _MAX_MEAN_HEIGHT:
        return 0
    rate = total_rise / (spans.sum() or max(1, hours.size - 1))
    has_pause = (rate * spans - (lasts - firsts) > total_rise / 3).any()
    return 0 if has_pause else float(rate)
