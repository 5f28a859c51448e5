"""Measures of how long requests take, or messages wait. Logarithms are binary, and of milliseconds."""

import math
from dataclasses import dataclass, replace
from typing import ClassVar, NamedTuple

import numpy as np
from spanhouse_query.interface.series import Bools, Floats

from spanhouse_detection.compare.measure import Measure, Past, divide, stored_share
from spanhouse_detection.measure.rows import Rows

_MIN_HISTORY = 10
MIN_SLOWDOWN = 1.1
_TOO_FAST = math.log2(4)


class _Test(NamedTuple):
    """A slowdown of `factor` times the size that lasts for some minutes. milliseconds: the least at a size of 2."""

    factor: float
    milliseconds: float
    minutes: int


@dataclass(frozen=True, slots=True)
class TypicalDuration(Measure):
    """The geometric mean, which a long tail hardly moves."""

    family = "latency"
    default_size = 2.0
    typical_tests: ClassVar[tuple[_Test, ...]]
    columns: ClassVar[tuple[str, ...]] = ("timed_stored", "timed", "logs", "squares")

    @property
    def minutes(self) -> tuple[int, ...]:
        return tuple(test.minutes for test in self.typical_tests)

    def select(self, rows: Rows, _minutes: int) -> Rows:
        return replace(rows, columns={name: rows.columns[name] for name in self.columns})

    def test(self, totals: Floats, past: Past, size: float) -> Floats:
        stored, count = np.maximum(past.usual[0], 1), past.usual[1]
        mean = divide(past.usual[2], count)
        # A short history may lack the slow requests that come now and then.
        variance = np.maximum(divide(past.usual[3], count) - mean**2, 0.1) + _MIN_HISTORY / stored
        mean += np.sqrt(variance / stored)
        shifts = np.array([_find_shift(test, size, np.exp2(mean)) for test in self.typical_tests]) * past.strictness
        excess = (totals[2] - (mean + shifts) * totals[1]) * _weigh(totals, past)
        # Normally distributed logarithms would justify three times this weight, but real ones have long tails.
        return np.asarray(excess * shifts / (1.5 * variance))

    def describe(self, totals: Floats, past: Past) -> Floats:
        usual_logs = divide(past.usual[2], past.usual[1]) * totals[1]
        return np.where(past.usual[0] >= _MIN_HISTORY, [totals[0], totals[2] - usual_logs, totals[1], usual_logs], 0)

    def value(self, sums: Floats) -> Floats:
        return np.exp2(divide(sums[1], sums[2]))

    def is_too_good(self, totals: Floats, usual: Floats) -> Bools:
        """Find requests that fail at once, and the polls of a consumer during a flood of messages."""
        return np.asarray((totals[0] >= _MIN_HISTORY) & (self.rank(totals) < self.rank(usual) - _TOO_FAST))

    def excess(self, value: float) -> float:
        return math.log2(max(value, 1))

    def usual_ms(self, sums: Floats) -> Floats:
        """Return the duration of which `value` is a multiple."""
        return np.exp2(divide(sums[3], sums[2]))


@dataclass(frozen=True, slots=True)
class MessageWait(TypicalDuration):
    family = "message_wait"
    default_size = 10.0
    typical_tests = (_Test(1, 1000, 3),)
    columns = (*TypicalDuration.columns, "requests")

    def is_unmeasured(self, totals: Floats) -> Bools:
        """Find messages without a wait. The spans that sent them are not stored."""
        return np.asarray((totals[0] == 0) & (totals[4] > 0))


@dataclass(frozen=True, slots=True)
class Latency(TypicalDuration):
    """The arithmetic mean is tested too, because it also rises if only some requests wait."""

    typical_tests = (_Test(1, 40, 5), _Test(1.5, 15, 3))
    mean_tests: ClassVar[tuple[_Test, ...]] = (_Test(1, 100, 7), _Test(5, 50, 3))
    columns = (*TypicalDuration.columns, "milliseconds", "longest")

    @property
    def minutes(self) -> tuple[int, ...]:
        return tuple(test.minutes for test in (*self.typical_tests, *self.mean_tests))

    def test(self, totals: Floats, past: Past, size: float) -> Floats:
        usual = np.maximum(divide(past.usual[4], past.usual[1]), 1e-3)
        # The slowest request of each minute is left out.
        others = np.maximum(totals[0] - 1, 0)
        mean = divide(divide(totals[4], totals[1]) * totals[0] - totals[5], others)
        shifts = np.array([_find_shift(test, size, usual) for test in self.mean_tests]) * past.strictness
        excess = np.log2(np.maximum(mean, 1e-3) / usual) - shifts
        evidence = 0.4 * np.clip(excess, -2, 2) * others * (past.usual[0] >= _MIN_HISTORY)
        return np.concatenate([TypicalDuration.test(self, totals, past, size), evidence])

    def describe(self, totals: Floats, past: Past) -> Floats:
        expected = divide(past.usual[4], past.usual[1]) * totals[1]
        means = np.array([totals[4], expected]) * (past.usual[0] >= _MIN_HISTORY)
        return np.concatenate([TypicalDuration.describe(self, totals, past), means])

    def value(self, sums: Floats) -> Floats:
        return np.maximum(TypicalDuration.value(self, sums), divide(sums[4], sums[5]))

    def usual_ms(self, sums: Floats) -> Floats:
        is_mean = self.value(sums) > TypicalDuration.value(self, sums)
        return np.where(is_mean, divide(sums[5], sums[2]), TypicalDuration.usual_ms(self, sums))

    def borrow(self, usual: Floats, of_service: Floats) -> Floats:
        """Durations of several request names do not mix, so only a new name borrows."""
        return np.where(usual[0] > 0, usual, of_service)


@dataclass(frozen=True, slots=True)
class Percentile(TypicalDuration):
    """The p95. Its columns are sums of the logarithms of the p95 of each minute or hour."""

    typical_tests = (_Test(1, 250, 4),)
    columns = ("timed_stored", "timed", "p95_log")

    def select(self, rows: Rows, minutes: int) -> Rows:
        columns = TypicalDuration.select(self, rows, minutes).columns
        return replace(rows, columns={**columns, "p95_log": columns["p95_log"] * columns["timed"]})

    def test(self, totals: Floats, past: Past, size: float) -> Floats:
        usual = divide(past.usual[2], past.usual[1])
        limit = usual + _find_shift(self.typical_tests[0], size, np.exp2(usual)) * past.strictness
        return np.array([0.25 * np.sign(totals[2] - limit * totals[1]) * totals[1] * _weigh(totals, past)])


def _find_shift(test: _Test, size: float, usual: Floats) -> Floats:
    """Return the logarithm of the smallest factor that a test reports."""
    size = max(size, MIN_SLOWDOWN)
    return np.log2(np.maximum(test.factor * size, 1 + min(size - 1, 1) * test.milliseconds / usual))


def _weigh(totals: Floats, past: Past) -> Floats:
    return np.asarray(stored_share(totals, past.usual) * (past.usual[0] >= _MIN_HISTORY))
