"""When the evidence of the minutes makes something unusual, and when it has recovered.

Each test has a cumulative sum (CUSUM), which adds the evidence of each minute and never falls below 0. An episode
begins when a sum reaches 1. A large change needs few minutes for that, and a small or rare one takes longer.

Evidence is the likelihood ratio for a change beyond the threshold, counted in stored spans. The share of one minute is
limited, so a burst is not enough. A recovery needs as many good requests as would have shown the problem. Until then,
an episode continues while its measure stays above three quarters of the way from the usual level to the threshold.
"""

from dataclasses import dataclass, fields
from typing import Self

import numpy as np
from spanhouse_query.interface.series import Bools, Floats, Integers

from spanhouse_detection.compare.measure import Measure, divide

_RECOVERY_MINUTES = 4
_MIN_QUIET_MINUTES = 10
_UNKNOWN_PAUSE = 25
_MEMORY = 0.7
"""What the value of an episode keeps of its earlier minutes."""


@dataclass(slots=True)
class Arrays:
    """Arrays whose last axis has the same length. Methods replace them, so a shallow copy is a snapshot."""

    def grow(self, count: int) -> None:
        for name in (field.name for field in fields(self)):
            array = getattr(self, name)
            if missing := count - array.shape[-1]:
                setattr(self, name, np.concatenate([array, np.zeros((*array.shape[:-1], missing), array.dtype)], -1))

    def take_over(self, positions: Integers, other: Self, other_positions: Integers) -> None:
        for name in (field.name for field in fields(self)):
            array = getattr(self, name).copy()
            array[..., positions] = getattr(other, name)[..., other_positions]
            setattr(self, name, array)


@dataclass(slots=True)
class Episodes(Arrays):
    """The state of each subject, which is a series or a service.

    began: when it became unusual, in unix seconds; 0 while it is usual. age: minutes with data since a sum has left 0.
    description: the sums of `Measure.describe`. strength: the evidence and the stored spans of the bad minutes.
    relief: the evidence against the threshold since the last bad minute. quiet: the minutes since then, except
    unmeasured ones.
    longest_pause: between bad minutes. recovery: reaches 1 once the quiet minutes would have shown the problem.
    """

    sums: Floats
    description: Floats
    strength: Floats
    began: Floats
    age: Floats
    relief: Floats
    quiet: Floats
    longest_pause: Floats
    recovery: Floats

    @classmethod
    def empty(cls, tests: int, description: int) -> Episodes:
        return cls(np.zeros((tests, 0)), np.zeros((description, 0)), np.zeros((2, 0)), *np.zeros((6, 0)))

    @property
    def is_unusual(self) -> Bools:
        return self.began > 0

    @property
    def is_overdue(self) -> Bools:
        """Whether the last bad minute is long ago. Without data since then, the state is unknown."""
        return self.quiet >= np.maximum(3 * self.longest_pause, _MIN_QUIET_MINUTES)

    @property
    def is_calm(self) -> Bools:
        return np.asarray(~self.is_unusual & ~self.sums.any(axis=0))

    def add(
        self, measure: Measure, evidence: Floats, description: Floats, has_data: Bools, is_unmeasured: Bools, end: int
    ) -> None:
        """Add a minute. evidence: of each test, as a share of what an episode needs."""
        was_calm = self.is_calm
        self.age = np.where(was_calm, 0, self.age + has_data)
        # The first minute is left out, because the change began somewhere in it.
        memory = np.where(has_data, _MEMORY * (self.age > 1), ~was_calm)
        self.description = self.description * memory + description

        # Part of the last minute is enough.
        most = 1 / (np.array(measure.minutes)[:, np.newaxis] - 0.5)
        self.sums = np.maximum(self.sums + np.clip(evidence, -1 if measure.forgives else -most, most), 0)
        self.began = np.where(~self.is_unusual & (self.sums >= 1).any(axis=0), end, self.began)
        self._follow_recovery(evidence.max(axis=0), description[0], was_calm, is_unmeasured)
        has_ended = self.is_unusual & ((self.recovery >= 1) | (self.is_overdue & has_data))
        self.sums = np.where(has_ended, 0, np.minimum(self.sums, 1))
        self.began = np.where(has_ended, 0, self.began)

    def begin(self, subjects: Integers, at: int) -> None:
        """Make subjects unusual, because an alert says so."""
        is_new = np.isin(np.arange(len(self.began)), subjects) & ~self.is_unusual
        self.began = np.where(is_new, at, self.began)
        self.quiet, self.recovery = np.where(is_new, 0, self.quiet), np.where(is_new, 0, self.recovery)

    def allow_pauses(self) -> None:
        """Expect long pauses in the episodes, because only their beginning is known. They may be of an hourly job."""
        self.longest_pause = np.maximum(self.longest_pause, _UNKNOWN_PAUSE * self.is_unusual)

    def _follow_recovery(self, evidence: Floats, stored: Floats, was_calm: Bools, is_unmeasured: Bools) -> None:
        self.relief = np.maximum(self.relief * ~was_calm - np.maximum(evidence, -1), 0)
        is_bad = (evidence > 0) & (self.relief == 0)
        earlier = self.strength * ~was_calm
        self.strength = np.where(is_bad, _MEMORY * earlier + [evidence, stored], earlier)
        self.longest_pause = np.maximum(self.longest_pause, self.quiet * is_bad) * ~was_calm
        is_reset = is_bad | was_calm
        self.quiet = np.where(is_reset, 0, self.quiet + ~is_unmeasured)
        # An episode that is known only from its alert has no strength.
        missing = np.where(self.strength[1] > 0, divide(self.strength[0], self.strength[1]) * stored / 2, -evidence)
        progress = np.clip(missing, 0, 1 / _RECOVERY_MINUTES)
        self.recovery = np.where(is_reset, 0, self.recovery + progress)
