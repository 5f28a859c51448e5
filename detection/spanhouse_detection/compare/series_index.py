"""The numbers of the series of a measure, and where the history of each begins. Times are unix seconds."""

from collections.abc import Iterable, Sequence
from typing import NamedTuple

import numpy as np
from spanhouse_calls.groups import group_rows
from spanhouse_query.interface.series import Floats, Integers, Labels
from spanhouse_runtime.units import MINUTE_S

from spanhouse_detection.compare.history import Totals, add_up
from spanhouse_detection.compare.measure import Measure
from spanhouse_detection.measure.rows import Key, Rows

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


class Recount(NamedTuple):
    """The start of the history after an upgrade, or 0. alerts: the labels of those that began before it."""

    at: int = 0
    alerts: Sequence[Labels] = ()

    def find_start(self, series: Labels) -> int:
        """Return 0 for a series with an alert, which keeps its history so as not to learn the fault."""
        # The alert of a service lacks the labels of its requests.
        has_alert = any(all(alert.get(name, value) == value for name, value in series.items()) for alert in self.alerts)
        return 0 if has_alert else self.at


class SeriesIndex:
    """Numbers the series of a measure, their services and their subjects. Copies of a watch share it.

    since: the start of the history of each series. predecessor: the series that it was without an environment.
    """

    def __init__(self, measure: Measure, levels: Iterable[Level] = (), recount: Recount | None = None) -> None:
        self._recount = recount or Recount()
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
            services = [self.services.setdefault(key[:2], len(self.services)) for key in new_keys]
            predecessors = [self.series.get((key[0], "", *key[2:]), self.series[key]) for key in new_keys]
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
        accepted = (level.since for level in self._levels if level.applies_to(labels))
        return max([self._recount.find_start(labels), *accepted])

    def find_subjects(self, alerts: Iterable[Labels]) -> Integers:
        names = self._measure.labels[: 2 if self._measure.by_service else None]
        keys = (tuple(labels.get(name, "") for name in names) for labels in alerts)
        return np.array([self.subjects[key] for key in keys if key in self.subjects], np.int64)

    def total(self, rows: Rows, minutes: int) -> Totals:
        """Return one row for each series and period, in the order of time."""
        rows = self._measure.select(rows, minutes)
        series = self.number(rows.keys)[rows.series]
        is_in_history = rows.start >= self.since[series]
        series, start = series[is_in_history], rows.start[is_in_history]
        group, first = group_rows(start // MINUTE_S, series)
        values = np.array([np.bincount(group, column[is_in_history], len(first)) for column in rows.columns.values()])
        order = np.argsort(start[first], kind="stable")
        return Totals(series[first][order], start[first][order], values[:, order].astype(np.float64))
