"""Whether errors or delays come at this hour of each week or working day, as with a batch. Times are unix seconds.

An earlier day is compared with its own hours around this time. Say that a route takes eight times as long for
20 minutes of each Sunday. Its excess, the logarithm of that factor, is 3. Last Sunday's hour had the excess 1, so it
allows an excess of 1 for an hour, or of 3 for 20 minutes. A slowdown that is much larger or longer is a fault.

Durations are also usual if they are like those of that hour itself. The last two days can be faster than the working
day, as a weekend with only bots is.
"""

import math
from functools import partial
from typing import NamedTuple, cast

import numpy as np
from spanhouse_query.interface.series import Floats, Integers
from spanhouse_runtime.units import HOUR_S, MINUTE_S

from spanhouse_detection.compare.errors import Errors
from spanhouse_detection.compare.history import add_up_usual_hours
from spanhouse_detection.compare.latency import TypicalDuration
from spanhouse_detection.compare.measure import Measure, Past
from spanhouse_detection.compare.question import MEASURES
from spanhouse_detection.compare.series_index import SeriesIndex
from spanhouse_detection.excuse.calendar import Proof, is_regular
from spanhouse_detection.excuse.lookup import Lookup, Suspect
from spanhouse_detection.measure.rows import Key, Rows

_SURROUNDINGS = 8 * HOUR_S
_STRICTNESS = 0.4
"""An hour shows only a part of a change that is shorter."""
_EVIDENCE = 5
_SHORTEST = 20 * MINUTE_S
_TOLERANCE = 1.5
_RECENT = 30 * MINUTE_S


class _Day(NamedTuple):
    """An hour of an earlier day and its neighbours. hours: their totals. excesses: of those that were bad."""

    numbers: SeriesIndex
    subjects: Integers
    hours: list[Floats]
    excesses: list[float]


async def recurs(lookup: Lookup, suspect: Suspect) -> bool:
    measure = cast(Measure, MEASURES[lookup.measure])
    days = lookup.memory.setdefault("earlier days", _EarlierDays(measure, lookup.inquiry.size or 0))
    # One outage a week ago must not hide another.
    proof = Proof(weeks=2 if isinstance(measure, Errors) else 1, days=2)
    return bool(await is_regular(partial(days.has_occurred, lookup, suspect), proof))


class _EarlierDays:
    """The earlier days of one measure and threshold."""

    def __init__(self, measure: Measure, size: float) -> None:
        self._measure, self._size = measure, size
        self._days: dict[tuple[int, Key], _Day | None] = {}

    async def has_occurred(self, lookup: Lookup, suspect: Suspect, age: int) -> bool | None:
        measure, hour = self._measure, (suspect.end - MINUTE_S) // HOUR_S * HOUR_S - age
        key = hour, tuple(suspect.labels.get(name, "") for name in measure.labels)
        if key not in self._days:
            hours = range(hour - _SURROUNDINGS, hour + _SURROUNDINGS, HOUR_S)
            rows = (await lookup.totals(measure.source, suspect, hours)).rows
            self._days[key] = self._describe_day(rows, suspect, hour)
        if (day := self._days[key]) is None:
            return None
        duration = min(max(suspect.end - suspect.onset, _SHORTEST), len(day.excesses) * HOUR_S)
        if day.excesses and measure.excess(suspect.value) * duration <= _TOLERANCE * sum(day.excesses) * HOUR_S:
            return True
        if not isinstance(measure, TypicalDuration):
            return False
        recent = await lookup.recent(measure.source, suspect, _RECENT)
        return self._is_as_slow(day, recent.rows.between(suspect.began - 2 * MINUTE_S, suspect.end), suspect)

    def _describe_day(self, rows: Rows, suspect: Suspect, hour: int) -> _Day | None:
        """Return None if the series had no data around the hour."""
        measure, index = self._measure, SeriesIndex(self._measure)
        history = index.total(rows, HOUR_S // MINUTE_S)
        subjects, count = index.find_subjects([suspect.labels]), len(index.series)
        is_near = abs(history.start - hour) <= HOUR_S
        if not np.isin(index.subject[history.series[is_near]], subjects).any():
            return None
        usual = index.borrow(add_up_usual_hours(measure, self._size, history.select(~is_near), count))
        past = Past.of_history(usual, _STRICTNESS)
        hours = [history.between(at, at + HOUR_S).add_up(count) for at in (hour - HOUR_S, hour, hour + HOUR_S)]
        day = _Day(index, subjects, hours, [])
        for totals in hours:
            if index.add_up(measure.test(totals, past, self._size))[:, subjects].max() > _EVIDENCE:
                day.excesses.append(measure.excess(self._compare(day, totals, past)))
        return day

    def _is_as_slow(self, day: _Day, recent: Rows, suspect: Suspect) -> bool | None:
        """Return whether one of the hours explains over half of the excess, or None if they had too few requests."""
        minutes = day.numbers.total(recent.select(day.numbers.series), 1)
        totals = minutes.add_up(len(day.numbers.series))
        factors = [self._compare(day, totals, Past.of_history(hour)) for hour in day.hours]
        excesses = [self._measure.excess(factor) for factor in factors if not math.isnan(factor)]
        return min(excesses) < self._measure.excess(suspect.value) / 2 if excesses else None

    def _compare(self, day: _Day, totals: Floats, past: Past) -> float:
        """Return the value of the suspect's series, or NaN if the totals or their past have too little data."""
        sums = day.numbers.add_up(self._measure.describe(totals, past))[:, day.subjects]
        return float(self._measure.value(sums)[0]) if sums.any() else math.nan
