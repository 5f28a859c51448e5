"""The comparison of all series of a measure with their past, one minute after the other. Times are unix seconds.

The usual level is not updated from the first evidence of a change until its end. After a restart, it is computed from
the time before each alert. The required evidence grows with the number of series.
"""

import math
from collections.abc import Iterable, Sequence
from copy import copy
from dataclasses import dataclass
from itertools import compress

import numpy as np
from spanhouse_query.interface.series import Bools, Floats, Labels
from spanhouse_runtime.units import HOUR_S, MINUTE_S

from spanhouse_detection.compare.episodes import Arrays, Episodes
from spanhouse_detection.compare.history import Summary, Totals, summarize
from spanhouse_detection.compare.measure import Measure, Past
from spanhouse_detection.compare.series_index import Level, Recount, SeriesIndex
from spanhouse_detection.measure.rows import Key, Rows

_EVIDENCE = 13
"""An episode needs this much evidence, plus the logarithm of the number of subjects that are tested."""
_MIN_SUBJECTS = 100
_RECENT_MEMORY = 1 - 1 / 30
_MAX_PAUSE = 8
_ESTABLISHED = 8
_LENIENCY = 0.75
"""An episode lasts while it is this far from the usual level to the threshold, so that it does not flap."""
_MIN_HOURS = 3
"""Fewer hours do not show which of them had an outage. What was learned minute by minute is better then."""


@dataclass(slots=True)
class _Learned(Arrays):
    """The fields of `Past`. doubtful, pause: the totals, and the minutes without data, since doubts have begun."""

    usual: Floats
    doubtful: Floats
    recent: Floats
    active: Floats
    elapsed: Floats
    pause: Floats
    ceiling: Floats


class Watch:
    """Takes one minute after the other, and knows which series are unusual.

    Say that 1 % of the 50 requests a minute of a route usually fail, and the threshold is 2 %:

        minute   errors   sum of evidence   state      what is learned
        12:00    0        0                 calm       at a full hour, usual is computed anew from the last two days
        12:01    3        0.2               in doubt   nothing yet
        12:02    0        0                 calm       both minutes become a part of usual
        12:03    9        0.2               in doubt   nothing yet
        12:04 to 12:06    0.4 to 0.9        in doubt   nothing yet
        12:07    8        1                 unusual    the minutes since 12:03 are dropped, and usual stands still
        12:40    0        0                 calm       after four good minutes, learning continues

    So `add_minute` has four steps: recall the past, let the measure weigh the minute against it, add that evidence to
    the episodes, and learn. Each works on arrays with all series.

    until: the end of the last minute that was added. summaries: by hour; copies share them.
    """

    def __init__(self, measure: Measure, size: float, levels: Sequence[Level], recount: Recount, start: int) -> None:
        self.measure, self.size, self.levels = measure, size, levels
        self.start = self.until = start
        self.index = SeriesIndex(measure, levels, recount)
        self.summaries: dict[int, Summary] = {}
        width = len(measure.select(Rows.empty(measure.source), 1).columns)
        self._learned = _Learned(*np.zeros((3, width, 0)), *np.zeros((4, 0)))
        self._ceiling = np.zeros((2, 0))
        description = measure.describe(np.zeros((width, 0)), self._recall(np.zeros(0, np.bool_)))
        self.episodes = Episodes.empty(len(measure.minutes), len(description))
        self.has_data: Bools = np.zeros(0, np.bool_)

    def snapshot(self) -> Watch:
        other = copy(self)
        other._learned, other.episodes = copy(self._learned), copy(self.episodes)
        return other

    def summarize(self, history: Totals, hour: int) -> None:
        self.summaries[hour] = summarize(self.measure, self.size, history, hour, len(self.index.series))

    def add_minute(self, totals: Totals, *, is_strict: bool = False) -> None:
        """Add the minute that begins at `until`. is_strict: whether an episode ends just below the threshold."""
        self._grow()
        subject, subjects = self.index.subject, len(self.index.subjects)
        if self.until % HOUR_S == 0:
            self._begin_hour(self.summaries[self.until], self.episodes.is_calm[subject])
        minute = totals.between(self.until, self.until + MINUTE_S).add_up(len(subject))
        past = self._recall(self.episodes.is_unusual[subject], is_strict=is_strict)
        evidence = self.index.add_up(self.measure.test(minute, past, self.size))
        description = self.index.add_up(self.measure.describe(minute, past))
        self.until += MINUTE_S
        needed = _EVIDENCE + math.log(max(subjects, _MIN_SUBJECTS))
        self.has_data = description.any(axis=0) | (np.bincount(subject, minute[0], subjects) > 0)
        is_unmeasured = self.measure.is_unmeasured(self.index.add_up(minute))
        self.episodes.add(self.measure, evidence / needed, description, self.has_data, is_unmeasured, self.until)
        self._learn(minute, self.episodes.is_calm[subject], self.episodes.is_unusual[subject])

    def begin_episodes(self, alerts: Iterable[Labels]) -> None:
        self._grow()
        self.episodes.begin(self.index.find_subjects(alerts), self.until)

    def continue_episodes(self, other: Watch, nodes: frozenset[str]) -> None:
        """Take over the episodes of some nodes from a watch of an earlier time, with what was usual before them."""
        is_unusual = other.episodes.is_unusual[other.index.subject]
        self._take_over(
            other, [key for key, number in other.index.series.items() if is_unusual[number] and key[0] in nodes]
        )
        self.episodes.allow_pauses()

    def continue_evidence(self, other: Watch) -> None:
        """Take over what a watch of the same time has gathered for longer, unless this one has found the change."""
        subjects = other.index.subject[: len(other._learned.elapsed)]
        keys = [
            key
            for key, is_calm in zip(other.index.series, other.episodes.is_calm[subjects], strict=False)
            if not is_calm
        ]
        numbers = self.index.number(keys)
        self._grow()
        has_episode = self.episodes.is_unusual[self.index.subject[numbers]]
        self._take_over(other, list(compress(keys, ~has_episode)))

    def _take_over(self, other: Watch, keys: Sequence[Key]) -> None:
        own, others = self.index.number(keys), other.index.number(keys)
        self._grow()
        self._learned.take_over(own, other._learned, others)
        self.episodes.take_over(self.index.subject[own], other.episodes, other.index.subject[others])
        self.has_data = np.append(self.has_data, np.zeros(len(self.index.subjects) - len(self.has_data), np.bool_))

    def _grow(self) -> None:
        learned, count = self._learned, len(self.index.series)
        known = len(learned.elapsed)
        if known < count:
            learned.grow(count)
            learned.elapsed[known:], learned.ceiling[known:] = learned.elapsed.max(), np.inf
            self._ceiling = np.append(self._ceiling, np.full((2, count - known), np.inf), axis=1)
            self.episodes.grow(len(self.index.subjects))

    def _begin_hour(self, summary: Summary, is_calm: Bools) -> None:
        usual, count = self._learned.usual.copy(), len(summary.hours)
        is_replaced = is_calm[:count] & ((summary.hours >= _MIN_HOURS) | (usual[0, :count] == 0))
        usual[:, :count][:, is_replaced] = summary.usual[:, is_replaced]
        self._learned.usual = usual
        if summary.ceiling is not None:
            self._ceiling = np.append(summary.ceiling, self._ceiling[:, count:], axis=1)

    def _recall(self, is_unusual: Bools, *, is_strict: bool = False) -> Past:
        learned, index = self._learned, self.index
        usual = learned.usual
        if is_unusual.any():  # an episode continues when its series gets an environment
            usual = np.where(is_unusual[index.predecessor] & (usual[0] == 0), usual[:, index.predecessor], usual)
        usual = index.borrow(usual)
        strictness = np.where(is_unusual & (not is_strict), _LENIENCY, 1)
        ceiling = np.vstack([self._ceiling, learned.ceiling])
        return Past(usual, learned.recent, learned.active, learned.elapsed, ceiling, is_unusual, strictness)

    def _learn(self, minute: Floats, is_calm: Bools, is_unusual: Bools) -> None:
        """Add a minute to the past. A series that is neither calm nor unusual is in doubt."""
        self._settle_doubts(self._leave_out_best(minute), is_calm, is_unusual)
        self._follow_recent_level(minute, is_calm)
        self._follow_steadiness(minute[0] > 0, is_calm)
        self._keep_ceiling(is_unusual)

    def _leave_out_best(self, minute: Floats) -> Floats:
        """Drop what is far better than usual, or the next minutes would look bad. A cold start may improve so."""
        is_established = self._learned.active >= _ESTABLISHED
        return np.asarray(minute * ~(is_established & self.measure.is_too_good(minute, self._learned.usual)))

    def _settle_doubts(self, minute: Floats, is_calm: Bools, is_unusual: Bools) -> None:
        """Minutes in doubt become usual if no episode follows. Without them, usual would lack all bad luck."""
        learned = self._learned
        doubtful = learned.doubtful + minute
        learned.usual = learned.usual + doubtful * is_calm
        learned.doubtful = doubtful * ~(is_calm | is_unusual)

    def _follow_recent_level(self, minute: Floats, is_calm: Bools) -> None:
        """Traffic changes with the time of day, so it is compared with the last half hour before a change."""
        self._learned.recent = _fade(self._learned.recent, minute, is_calm)

    def _follow_steadiness(self, has_data: Bools, is_calm: Bools) -> None:
        """Count the minutes with data, because only steady traffic can collapse.

        A minute in which no series has data does not count: the Collector may be down. A pause that has raised doubts
        counts once it is over, so that regular pauses become usual.
        """
        learned = self._learned
        learned.active = _fade(learned.active, has_data, is_calm)
        learned.elapsed = _fade(learned.elapsed, has_data.any() + learned.pause, is_calm)
        learned.pause = np.minimum(learned.pause + ~has_data, _MAX_PAUSE) * ~is_calm

    def _keep_ceiling(self, is_unusual: Bools) -> None:
        """Remember the usual rate of the hour in which an episode began, so that its level can follow the day."""
        self._learned.ceiling = np.where(is_unusual, self._learned.ceiling, self._ceiling[1])


def _fade(sums: Floats, minute: Floats | Bools, is_calm: Bools) -> Floats:
    """Add a minute to sums in which older ones weigh less and less. They stand still unless their series is calm."""
    return np.where(is_calm, sums * _RECENT_MEMORY + minute, sums)
