"""The numbers of the series of a measure, and where the history of each begins. Times are unix seconds."""

from collections.abc import Iterable, Sequence
from typing import NamedTuple

import numpy as np
from spanhouse_calls.groups import group_rows
from spanhouse_runtime.units import MINUTE_S

from spanhouse_query.metrics.series import Labels
from spanhouse_query.metrics.series.arrays import Floats, Integers
from spanhouse_query.metrics.unusual.history import Totals, add_up
from spanhouse_query.metrics.unusual.history_starts import HistoryStarts
from spanhouse_query.metrics.unusual.measure import Measure
from spanhouse_query.metrics.unusual.rows import Key, Rows
from spanhouse_query.services.recounts import Recounts

_SERIES_LABELS = ("service", "request", "span_name", "client", "server", "code")


class Level(NamedTuple):
    """A level that a user has accepted. since: the new start of the history of its series. at: when it was accepted."""

    family: str
    labels: Labels
    since: int
    at: int

    def applies_to(self, labels: Labels) -> bool:
        names = ("environment", *(name for name in _SERIES_LABELS if name in self.labels))
        return all(labels.get(name) == self.labels.get(name) for name in names)


class SeriesIndex:
    """Numbers the series of a measure, their services and their subjects. Copies of a watch share it.

    since: the start of the history of each series. predecessor: the series that it was without an environment.
    """

    def __init__(self, measure: Measure, levels: Iterable[Level] = (), starts: HistoryStarts | None = None) -> None:
        self._starts = starts or HistoryStarts(Recounts(), ())
        self._measure = measure
        self._levels = [level for level in levels if level.family == measure.family]
        self.series: dict[Key, int] = {}
        self.services: dict[Key, int] = {}
        self.service = self.since = self.predecessor = np.zeros(0, np.int64)

    @property
    def subjects(self) -> dict[Key, int]:
        return self.services if self._measure.by_service else self.series

    @property
    def subject(self) -> Integers:
        return self.service if self._measure.by_service else np.arange(len(self.series))

    def add_up(self, values: Floats) -> Floats:
        """Return the sums of the subjects, for values of the series."""
        return add_up(values, self.subject, len(self.subjects)) if self._measure.by_service else values

    def borrow(self, usual: Floats) -> Floats:
        """Fill up short histories with that of their service, unless they have begun anew."""
        if not self._measure.borrowed:
            return usual
        of_service = add_up(usual, self.service, len(self.services))[:, self.service]
        return self._measure.borrow(usual, of_service * (self.since == 0))

    def label(self, key: Key) -> Labels:
        return {name: value for name, value in zip(self._measure.labels, key, strict=False) if value}

    def number(self, keys: Sequence[Key]) -> Integers:
        known = len(self.series)
        numbers = np.array([self.series.setdefault(key, len(self.series)) for key in keys], np.int64)
        if new_keys := list(self.series)[known:]:
            former = self._measure.source.former_environment
            services = [self.services.setdefault(key[:2], len(self.services)) for key in new_keys]
            predecessors = [self.series.get((key[0], former, *key[2:]), self.series[key]) for key in new_keys]
            self.service = np.append(self.service, services)
            self.predecessor = np.append(self.predecessor, predecessors)
            self.since = np.append(self.since, [self._find_start(self.label(key)) for key in new_keys])
        return numbers

    def is_accepted(self, alert: Labels, since: int) -> bool:
        """Return whether a level was accepted during an alert, for its series or for one that it adds up."""

        def concerns(level: Level) -> bool:
            is_of_service = all(level.labels.get(name) == alert.get(name) for name in self._measure.labels[:2])
            return is_of_service if self._measure.by_service else level.applies_to(alert)

        return any(since <= level.at and concerns(level) for level in self._levels)

    def _find_start(self, labels: Labels) -> int:
        return max([self._starts.find(labels), *(level.since for level in self._levels if level.applies_to(labels))])

    def find_subjects(self, alerts: Iterable[Labels]) -> Integers:
        return np.array([subject for subject in map(self._find_subject, alerts) if subject is not None], np.int64)

    def _find_subject(self, labels: Labels) -> int | None:
        """Return the subject of an alert. One of an earlier version may lack labels."""
        names = self._measure.labels[: 2 if self._measure.by_service else None]
        key = tuple(labels.get(name, "") for name in names)
        if key in self.subjects:
            return self.subjects[key]
        own = self.label(key).items()
        candidates = [
            number for other, number in self.subjects.items() if other[0] == key[0] and own <= self.label(other).items()
        ]
        return candidates[0] if len(candidates) == 1 else None

    def total(self, rows: Rows, minutes: int) -> Totals:
        """Return one row for each series and period, in the order of time."""
        rows = self._measure.select(rows, minutes)
        known = len(self.series)
        series = self.number(rows.keys)[rows.series]
        if known < len(self.series):
            first_rows = np.full(len(self.series), np.iinfo(np.int64).max)
            np.minimum.at(first_rows, series, rows.start)
            starts = self._starts.of_new_series(first_rows[known:], minutes * MINUTE_S)
            self.since[known:] = np.maximum(self.since[known:], starts)
        is_in_history = rows.start >= self.since[series]
        series, start = series[is_in_history], rows.start[is_in_history]
        group, first = group_rows(start // MINUTE_S, series)
        values = np.array([np.bincount(group, column[is_in_history], len(first)) for column in rows.columns.values()])
        order = np.argsort(start[first], kind="stable")
        return Totals(series[first][order], start[first][order], values[:, order].astype(np.float64))
