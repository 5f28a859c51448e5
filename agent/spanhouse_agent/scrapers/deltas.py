"""Conversion of the growing totals of the operating system to deltas."""

from __future__ import annotations

from collections.abc import Hashable, Mapping, Sequence
from typing import Generic, TypeVar

K = TypeVar("K", bound=Hashable)


class Deltas(Generic[K]):
    """Remembers the counters of each source, such as a device, from one reading to the next."""

    def __init__(self) -> None:
        self._totals: Mapping[K, Sequence[float]] = {}
        self._read_at = 0

    def update(self, totals: Mapping[K, Sequence[float]], now: int) -> tuple[int, dict[K, list[float]]]:
        """Return the time of the previous reading, and how much the counters have grown since then.

        A source is left out if it is new or if one of its counters was reset, because its growth is then unknown.
        """
        deltas = {
            source: [new - old for new, old in zip(counters, self._totals[source], strict=True)]
            for source, counters in totals.items()
            if source in self._totals
        }
        start = min(self._read_at, now)
        self._totals, self._read_at = totals, now
        return start, {source: growth for source, growth in deltas.items() if min(growth) >= 0}
