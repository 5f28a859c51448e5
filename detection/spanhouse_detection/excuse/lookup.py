"""An unusual value, and the rows with which it is checked. Times are unix seconds."""

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Any, NamedTuple

import numpy as np
from spanhouse_query.interface.series import Bools, Labels
from spanhouse_query.interface.tenant_data import RequestContext
from spanhouse_runtime.units import HOUR_S, MINUTE_S, SECOND_NS

from spanhouse_detection.compare.inquiry import Inquiry
from spanhouse_detection.measure.activity import Activity
from spanhouse_detection.measure.earlier_rows import read_earlier_rows
from spanhouse_detection.measure.rows import CALLS, MESSAGES, Key, Rows, Source

DETECTION = 5 * MINUTE_S
"""About how long a change has lasted when its value becomes unusual."""
BEFORE = 15 * MINUTE_S
_FIRST_MINUTES = 7 * MINUTE_S


class Suspect(NamedTuple):
    """A value of the gauge.

    at: the instant of its step, in milliseconds.
    end: that of its last minute.
    began: when its series became unusual.
    """

    labels: Labels
    value: float
    at: int
    end: int
    began: int

    @property
    def first_hour(self) -> int:
        return (self.began - MINUTE_S) // HOUR_S * HOUR_S

    @property
    def series(self) -> Labels:
        """The labels, with which only the series without an environment matches if they have none."""
        return {"environment": "", **self.labels}

    @property
    def onset(self) -> int:
        return self.began - DETECTION

    @property
    def service(self) -> Key:
        return self.labels.get("service", ""), self.labels.get("environment", "")


def node_of(labels: Labels) -> str:
    return labels.get("service") or labels.get("server", "")


class _Table:
    """The result of one read, with an index by label, because all services may be suspects at once."""

    def __init__(self, source: Source, rows: Rows) -> None:
        self.source, self.rows = source, rows
        self._series: dict[str, dict[str, list[int]]] = {}

    def match(self, labels: Labels) -> Bools:
        """Return which series have some labels. Labels that the source lacks are ignored."""
        matches = np.zeros(len(self.rows.keys), np.int64)
        names = [name for name in self.source.labels if name in labels]
        for name in names:
            if name not in self._series:
                self._series[name], position = defaultdict(list), self.source.labels.index(name)
                for number, key in enumerate(self.rows.keys):
                    self._series[name][key[position]].append(number)
            matches[self._series[name].get(labels[name], [])] += 1
        return np.asarray(matches == len(names))


class Totals(NamedTuple):
    """Some rows of a table. start, minutes: their period, as far as it has passed."""

    table: _Table
    rows: Rows
    selected: Bools
    start: int
    minutes: float

    @property
    def source(self) -> Source:
        return self.table.source

    def __call__(self, column: str) -> float:
        return float(self.rows.columns[column][self.selected].sum())

    def rate(self, column: str) -> float:
        return self(column) / self.minutes

    def where(self, labels: Labels) -> Totals:
        return self._replace(selected=self.selected & self.table.match(labels)[self.rows.series])

    def since(self, start: int) -> Totals:
        skipped = max(start - self.start, 0)
        selected = self.selected & (self.rows.start >= start)
        return self._replace(selected=selected, start=self.start + skipped, minutes=self.minutes - skipped / MINUTE_S)

    def values_of(self, name: str) -> set[str]:
        position = self.source.labels.index(name)
        return {self.rows.keys[number][position] for number in np.unique(self.rows.series[self.selected]).tolist()}


@dataclass(slots=True)
class Lookup:
    """Reads for all suspects of one evaluation at once.

    nodes: the services, clients or queues of the suspects.
    memory: what excuses keep from one suspect to the next.
    """

    inquiry: Inquiry
    measure: str
    suspects: Sequence[Suspect]
    nodes: frozenset[str]
    memory: dict[str, Any] = field(default_factory=dict)
    _recent: dict[tuple[Source, int, frozenset[str]], _Table] = field(default_factory=dict)
    _earlier: dict[tuple[Source, range, frozenset[str]], _Table] = field(default_factory=dict)
    _activities: dict[int, Activity] = field(default_factory=dict)

    @property
    def context(self) -> RequestContext:
        return self.inquiry.context

    def activity(self, suspect: Suspect) -> Activity:
        """Return the past as seen from the beginning of a suspect, so that it says the same as long as that lasts."""
        return self._activities.setdefault(suspect.first_hour, Activity(self.context, suspect.first_hour))

    async def recent(self, source: Source, suspect: Suspect, seconds: int, *, of_all: bool = False) -> Totals:
        """Return the last minutes of a suspect. of_all: whether other nodes are needed too."""
        key = source, seconds, self._select_nodes(source, of_all=of_all)
        if key not in self._recent:
            minutes = range(max(self.suspects[0].end - seconds, 0), self.suspects[-1].end, MINUTE_S)
            self._recent[key] = _Table(source, await self.inquiry.rows.read(self.context, source, minutes, key[2]))
        rows = self._recent[key].rows.between(suspect.end - seconds, suspect.end)
        return self._total(self._recent[key], rows, suspect.end - seconds, suspect.end)

    async def before(self, source: Source, suspect: Suspect) -> Totals:
        """Return the quarter of an hour before the change of a suspect."""
        return await self.totals(source, suspect, range(suspect.onset - BEFORE, suspect.onset, MINUTE_S))

    async def at_first(self, source: Source, suspect: Suspect) -> Totals:
        """Return the minutes from just before a suspect became unusual until shortly after that."""
        start, end = suspect.began - 3 * MINUTE_S, min(suspect.end, suspect.began + _FIRST_MINUTES)
        totals = await self.totals(source, suspect, range(start, end, MINUTE_S))
        return self._total(totals.table, totals.rows, start, end)  # minutes without requests count too

    async def totals(self, source: Source, suspect: Suspect, periods: range) -> Totals:
        key = source, periods, self._select_nodes(source)
        if key not in self._earlier:
            rows = await read_earlier_rows(self.context, source, periods, suspect.began, key[2])
            self._earlier[key] = _Table(source, rows)
        table = self._earlier[key]
        # A young installation has had requests only in a part of the period.
        return self._total(table, table.rows, int(table.rows.start.min(initial=periods[-1])), periods.stop)

    def _total(self, table: _Table, rows: Rows, start: int, end: int) -> Totals:
        elapsed = max(min(end, self.context.reader.now / SECOND_NS) - start, 1)
        return Totals(table, rows, np.ones(len(rows.series), np.bool_), start, elapsed / MINUTE_S)

    def _select_nodes(self, source: Source, *, of_all: bool = False) -> frozenset[str]:
        """Edges are always read for all nodes."""
        return frozenset() if of_all or source in (CALLS, MESSAGES) else self.nodes
