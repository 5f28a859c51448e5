"""Which interval and attributes apply to which time. Periods are named by their end, in unix milliseconds."""

from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass
from typing import NamedTuple

import orjson
from spanhouse_runtime.units import MINUTE_MS, round_up

from spanhouse_monitors.upstream.grouping import DEFAULT_ATTRIBUTES


class Phase(NamedTuple):
    """The options for the minutes after `start`."""

    start: int = 0
    interval: int = MINUTE_MS
    attributes: frozenset[str] = DEFAULT_ATTRIBUTES


class Period(NamedTuple):
    """The time of a histogram, without its start, and the attributes that it may have."""

    start: int
    end: int
    attributes: frozenset[str]

    @property
    def minutes(self) -> range:
        return range(self.start + MINUTE_MS, self.end + 1, MINUTE_MS)


@dataclass(frozen=True, slots=True)
class Schedule:
    """Puts each minute into one period, which never changes once it was sent.

    If the interval changes from 1 to 5 minutes after 12:07 was sent, periods end at 12:06, 12:07, 12:10 and 12:15.
    """

    phases: tuple[Phase, ...] = (Phase(),)

    @classmethod
    def decode(cls, body: str) -> Schedule:
        return cls(tuple(Phase(start, interval, frozenset(names)) for start, interval, names in orjson.loads(body)))

    def encode(self) -> bytes:
        return orjson.dumps([(start, interval, sorted(names)) for start, interval, names in self.phases])

    def continue_with(self, phase: Phase, oldest: int) -> Schedule:
        """Return the schedule with another phase. oldest: minute before which nothing is corrected any more."""
        expired = sum(later.start < oldest for later in self.phases[1:])
        return Schedule((*self.phases[expired:], phase))

    def find_period(self, minute: int) -> Period:
        index = sum(phase.start < minute for phase in self.phases[1:])
        phase, *later_phases = self.phases[index:]
        end = round_up(minute, phase.interval)
        start, attributes = max(end - phase.interval, phase.start), phase.attributes
        for later in later_phases:
            end = min(end, later.start)
            # Corrections must not have an attribute that was removed. Of added ones, the rest hides the values.
            if later.attributes != phase.attributes:
                attributes &= later.attributes & DEFAULT_ATTRIBUTES
        return Period(start, end, attributes)

    def add_up(self, counts: Mapping[int, int], until: int) -> dict[int, int]:
        """Convert counts by minute to counts by period. Leave out a period that ends after `until`."""
        totals: Counter[int] = Counter()
        for minute, count in counts.items():
            totals[self.find_period(minute).end] += count
        return {end: count for end, count in totals.items() if end <= until}
