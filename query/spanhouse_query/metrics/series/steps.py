"""The timestamps at which a PromQL expression is evaluated."""

from dataclasses import dataclass

import numpy as np

from spanhouse_query.metrics.series.arrays import Integers


@dataclass(frozen=True, slots=True)
class Steps:
    """Timestamps at regular intervals, at which a PromQL expression is evaluated.

    They are `start`, `start + step` and so on, up to and including `end`, in unix milliseconds.
    """

    start: int
    end: int
    step: int = 1

    def __post_init__(self) -> None:
        if self.step <= 0 or self.end < self.start:
            raise ValueError(f"no steps from {self.start} to {self.end} by {self.step}")

    @classmethod
    def at(cls, timestamp: int) -> Steps:
        return cls(timestamp, timestamp)

    @property
    def count(self) -> int:
        return (self.end - self.start) // self.step + 1

    @property
    def last(self) -> int:
        """The last timestamp at which the expression is evaluated, which may be before `end`."""
        return self.start + (self.count - 1) * self.step

    @property
    def instants(self) -> Integers:
        return self.start + self.step * np.arange(self.count, dtype=np.int64)

    def offset(self, milliseconds: int) -> Steps:
        """Return the evaluation timestamps moved into the past, as PromQL's `offset` does."""
        return Steps(self.start - milliseconds, self.end - milliseconds, self.step)

    def split(self, count: int) -> tuple[Steps | None, Steps | None]:
        """Divide the evaluation timestamps into the first `count` and the remaining ones.

        A part without timestamps is None.
        """
        first = Steps(self.start, self.start + (count - 1) * self.step, self.step) if count > 0 else None
        others = Steps(self.start + count * self.step, self.end, self.step) if count < self.count else None
        return first, others
