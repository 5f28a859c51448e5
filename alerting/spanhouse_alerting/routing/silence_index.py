"""The active silences of a tenant. A change of one silence costs one match for each alert, and visits no other one."""

from bisect import bisect_left, insort
from dataclasses import dataclass, field
from itertools import takewhile

from spanhouse_alerting.records.alert import Labels
from spanhouse_alerting.records.matchers import matches
from spanhouse_alerting.records.silence import Silence
from spanhouse_alerting.records.state import TenantState


class SilenceIndex:
    """The silences at one instant. Each time that a version becomes active, it gets a higher number.

    active: by number, in ascending order. revision: how often a silence has changed.
    """

    def __init__(self) -> None:
        self.active: dict[int, Silence] = {}
        self.last_number = 0
        self.revision = 0
        self._now = 0
        self._numbers: dict[str, int] = {}
        self._starts: list[tuple[int, str, Silence]] = []  # sorted, as are the ends
        self._ends: list[tuple[int, str, Silence]] = []

    @classmethod
    def at(cls, state: TenantState, now: int) -> SilenceIndex:
        """Return the index of a state, moved forward or back to an instant. It is valid until the next call."""
        index = state.index(Silence, cls)
        earlier, later = sorted((index._now, now))
        index._now = now
        for times in (index._starts, index._ends):
            for _, _, silence in times[_first_after(times, earlier) : _first_after(times, later)]:
                index._deactivate(silence)
                index._activate_if_due(silence)
        return index

    @property
    def unexpired(self) -> int:
        """The number of active and pending silences."""
        return len(self._ends) - _first_after(self._ends, self._now)

    @property
    def deadlines(self) -> list[int]:
        """The next start and the next end, as far as there are any."""
        positions = ((times, _first_after(times, self._now)) for times in (self._starts, self._ends))
        return [times[position][0] for times, position in positions if position < len(times)]

    def update(self, previous: Silence | None, silence: Silence | None) -> None:
        self.revision += 1
        if previous:
            del self._starts[bisect_left(self._starts, (previous.starts_at, previous.id))]
            del self._ends[bisect_left(self._ends, (previous.ends_at, previous.id))]
            self._deactivate(previous)
        if silence:
            insort(self._starts, (silence.starts_at, silence.id, silence))
            insort(self._ends, (silence.ends_at, silence.id, silence))
            self._activate_if_due(silence)

    def _activate_if_due(self, silence: Silence) -> None:
        if silence.status(self._now) == "active":
            self.last_number += 1
            self._numbers[silence.id] = self.last_number
            self.active[self.last_number] = silence

    def _deactivate(self, silence: Silence) -> None:
        if silence.id in self._numbers:
            del self.active[self._numbers.pop(silence.id)]


@dataclass(slots=True)
class MatchingSilences:
    """Remembers which silences match the labels of an alert, and tests only those that have become active since."""

    labels: Labels
    _index: SilenceIndex | None = None
    _last_tested: int = 0
    _numbers: list[int] = field(default_factory=list)

    def exist(self, index: SilenceIndex) -> bool:
        self._follow(index)
        return bool(self._numbers)

    def ids(self, index: SilenceIndex) -> tuple[str, ...]:
        self._follow(index)
        self._numbers = [number for number in self._numbers if number in index.active]
        return tuple(index.active[number].id for number in self._numbers)

    def _follow(self, index: SilenceIndex) -> None:
        """Add the new matches. Afterwards the last number is that of an active silence; earlier ones need not be."""
        if index is not self._index:
            self._index, self._last_tested, self._numbers = index, 0, []
        while self._numbers and self._numbers[-1] not in index.active:
            self._numbers.pop()
        if self._last_tested < index.last_number:
            untested = takewhile(lambda number: number > self._last_tested, reversed(index.active))
            self._numbers += sorted(
                number for number in untested if matches(index.active[number].matchers, self.labels)
            )
            self._last_tested = index.last_number


def _first_after(times: list[tuple[int, str, Silence]], instant: int) -> int:
    return bisect_left(times, (instant + 1,))
