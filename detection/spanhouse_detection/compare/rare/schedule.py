"""When a job runs, learned from its earlier runs. Times are unix seconds."""

from collections.abc import Iterable, Iterator
from typing import NamedTuple

import numpy as np
from spanhouse_query.interface.series import Bools, Floats, Integers
from spanhouse_runtime.units import DAY_S, HOUR_S, MINUTE_S

from spanhouse_detection.compare.rare.activity import Activity
from spanhouse_detection.measure.delays import MAX_DELAY

WEEK = 7 * DAY_S
MIN_INTERVAL = 45
"""More frequent requests are traffic."""

_GAPS_WITHIN_RUN = (0, 10 * MINUTE_S, 90 * MINUTE_S, 12 * HOUR_S)
"""A run can consist of many requests, as a batch does. These are tried as the longest gap between them."""
_COMPARED_GAPS = 24
_JITTER = 0.15
_COMPARED_CYCLES = {DAY_S: 7, WEEK: 3}
_GAP_BETWEEN_FIXED_TIMES, _JITTER_OF_FIXED_TIMES = 90 * MINUTE_S, 15 * MINUTE_S
_MAX_BUSY_SHARE = 0.25
"""Work that fills more of its interval is the traffic of a working day."""
_DAYLIGHT_SAVING = HOUR_S
# In 1970, the first Saturday began after two days. The margins cover office hours in all time zones.
_SATURDAY, _WEEKEND_MARGIN = 2 * DAY_S, 4 * HOUR_S


class _Rhythm(NamedTuple):
    """ends: the last row of each run that was compared."""

    interval: float
    ends: Integers


class Schedule(NamedTuple):
    """The rhythm of a job.

    Let the gaps between its runs be 5, 5, 5, 965, 5, 5 and 5 minutes. Six agree, which outweighs the one that does
    not, so the interval is five minutes. The long gap is a pause, which is expected again. The job is missing after
    three intervals and five minutes for late spans, not counting pauses. If it last ran at noon, that is at 12:20. If
    it last ran at 16:55 and usually resumes at 9:00, it is at 10:20, because clocks may have changed by an hour.

    interval: for a job with fixed times, such as 9:00 and 17:00, the mean.
    duration: that of a usual run.
    patience: how long the job may be silent outside its pauses.
    """

    runs: Activity
    interval: float
    duration: float
    patience: float

    @classmethod
    def learn(cls, runs: Activity, min_gaps: int) -> Schedule | None:
        """Return None for irregular work. min_gaps: how many must agree, besides two for each that does not."""
        all_gaps = runs["first"][1:] - runs["last"][:-1]
        rhythm = _find_steady_gaps(runs, all_gaps, min_gaps) or _find_fixed_times(runs, all_gaps, min_gaps)
        if rhythm is None:
            return None
        interval, ends = rhythm
        gaps, durations = all_gaps[ends], runs["longest"][ends]
        # The third run of a nightly job would come too late. A job that has skipped runs may skip more.
        patience = (3 if interval < DAY_S / 2 else 2) * interval
        patience = max(patience, 2 * gaps[gaps < patience].max(initial=0))
        patience += max(MAX_DELAY, interval / 10) + 2 * durations.max()
        return cls(runs, interval, float(np.median(durations)), float(patience))

    def find_deadline(self, outages: Iterable[tuple[float, float]] = ()) -> float:
        """Return the time from which the job is missing. outages: further periods that do not count."""
        counted_until, remaining = float(self.runs["last"][-1]), self.patience
        for start, end in sorted([*self._expect_pauses(), *outages]):
            if start >= counted_until + remaining:
                break
            remaining -= max(start - counted_until, 0)
            counted_until = max(counted_until, end)
        return counted_until + remaining

    def _expect_pauses(self) -> Iterator[tuple[float, float]]:
        """Yield the pauses of earlier weeks. Without a week, yield those of earlier days, and an unknown weekend."""
        first, last = self.runs["first"], self.runs["last"]
        starts, ends = last[:-1] + self.interval, first[1:]
        is_pause = ends - starts >= self.patience / 2
        has_week = first[0] <= last[-1] - WEEK + _DAYLIGHT_SAVING
        cycle = WEEK if has_week else DAY_S
        is_pause &= (ends - starts < cycle) & (ends > last[-1] - 2 * WEEK)
        for start, end in zip(starts[is_pause].tolist(), ends[is_pause].tolist(), strict=True):
            shift = ((last[-1] - end) // cycle + 1) * cycle
            for later in range(int(shift), int(shift) + WEEK, cycle):
                yield start + later - _DAYLIGHT_SAVING, end + later + _DAYLIGHT_SAVING
        rests_each_day = (ends - last[:-1]).max() > 2 * _WEEKEND_MARGIN
        since_saturday = (first - _SATURDAY) % WEEK
        has_run_on_weekend = (np.abs(since_saturday - DAY_S) < DAY_S / 2).any()
        if rests_each_day and not has_week and not has_run_on_weekend:
            for saturday in (first[-1] - since_saturday[-1], first[-1] - since_saturday[-1] + WEEK):
                yield saturday - _WEEKEND_MARGIN, saturday + 2 * DAY_S + _WEEKEND_MARGIN


def _find_steady_gaps(runs: Activity, all_gaps: Floats, min_gaps: int) -> _Rhythm | None:
    for within_run in _GAPS_WITHIN_RUN:
        ends = np.flatnonzero(all_gaps > within_run)[-_COMPARED_GAPS:]
        if len(gaps := all_gaps[ends]) < min_gaps:
            return None
        gap = float(np.sort(gaps)[len(gaps) // 2])
        if gap < MIN_INTERVAL or not _is_convincing(np.abs(gaps - gap) <= _JITTER * gap, min_gaps):
            continue
        # The row of an hour can have several runs of one request, but the gap to the next row is exact.
        interval = float(np.median(np.diff(runs["first"][ends + 1]))) if within_run else gap
        if gap >= (1 - _MAX_BUSY_SHARE) * interval:
            return _Rhythm(interval, ends)
    return None


def _find_fixed_times(runs: Activity, all_gaps: Floats, min_gaps: int) -> _Rhythm | None:
    """Recognize runs with unequal gaps that begin at the same times of each day, or of each week."""
    ends = np.flatnonzero(all_gaps > _GAP_BETWEEN_FIXED_TIMES)
    if len(ends) < min_gaps:
        return None
    starts = runs["first"][np.append(0, ends + 1)]
    for cycle, count in _COMPARED_CYCLES.items():
        since = max(starts[0] + cycle - _JITTER_OF_FIXED_TIMES, starts[-1] - count * cycle + _JITTER_OF_FIXED_TIMES)
        latest = np.flatnonzero(starts > since)
        earlier = starts.searchsorted(starts[latest] - cycle - _JITTER_OF_FIXED_TIMES)
        agrees = starts[earlier] <= starts[latest] - cycle + _JITTER_OF_FIXED_TIMES
        if _is_convincing(agrees, min_gaps):
            busy_shares = 1 - all_gaps[ends[latest - 1]] / (starts[latest] - starts[latest - 1])
            if np.median(busy_shares) <= _MAX_BUSY_SHARE:
                return _Rhythm(cycle / float(np.median((latest - earlier)[agrees])), ends[earlier[0] :])
    return None


def _is_convincing(agrees: Bools, minimum: int) -> bool:
    return bool(np.count_nonzero(agrees) >= minimum + 2 * np.count_nonzero(~agrees))
