"""What all measures have in common: totals that add up over minutes, and tests that weigh them as evidence."""

from abc import ABC, abstractmethod
from dataclasses import dataclass
from typing import ClassVar, Literal, NamedTuple

import numpy as np
from spanhouse_query.interface.series import Bools, Floats

from spanhouse_detection.measure.rows import Rows, Source


class Past(NamedTuple):
    """What is known of each series. Totals have a row for each column of their measure, and a column for each series.

    usual: totals of the history. recent: those of about the last half hour before a change.
    active, elapsed: the minutes of that time in which the series, and any series, had data.
    ceiling: see `Measure.find_ceiling`. A third row has the second one as it was before a change.
    strictness: how far from the usual level to the threshold a minute must be to count as bad, up to 1.
    """

    usual: Floats
    recent: Floats
    active: Floats
    elapsed: Floats
    ceiling: Floats
    is_unusual: Bools
    strictness: Floats

    @classmethod
    def of_history(cls, usual: Floats, strictness: float = 1) -> Past:
        """Return the past for whole hours, of which only the usual totals are known."""
        zeros = np.broadcast_to(0.0, usual.shape)
        return cls(usual, zeros, zeros[0], zeros[0], zeros[:3], zeros[0] > 0, zeros[0] + strictness)


@dataclass(frozen=True, slots=True)
class Measure(ABC):
    """Something that can become worse than usual. The first of its columns is the number of stored spans.

    by_service: whether the evidence of all request names of a service is added up. Each is still compared with its own
    past, so that another mix of requests changes nothing. borrowed: a series with fewer stored spans in its history
    fills it up with that of its service.
    """

    family: ClassVar[str]
    """A level that a user accepts applies to all measures of its family."""
    operator: ClassVar[Literal["above", "below"]] = "above"
    default_size: ClassVar[float]
    forgives: ClassVar[bool] = False
    """Whether one very good minute can make up for several bad ones."""

    source: Source
    by_service: bool = False
    borrowed: int = 0

    @property
    def labels(self) -> tuple[str, ...]:
        return self.source.labels

    @property
    @abstractmethod
    def minutes(self) -> tuple[int, ...]:
        """For each test, how many bad minutes it needs at least. This is the allowance for bursts."""

    @abstractmethod
    def select(self, rows: Rows, minutes: int) -> Rows:
        """Return the series and columns of this measure. minutes: the length of a row."""

    @abstractmethod
    def test(self, totals: Floats, past: Past, size: float) -> Floats:
        """Return the evidence of each test that a change exceeds a size, as the logarithm of a likelihood ratio.

        It is negative for smaller changes, and 0 without data.
        """

    @abstractmethod
    def describe(self, totals: Floats, past: Past) -> Floats:
        """Return the sums from which `value` is computed. The first is the number of stored spans that they cover."""

    def value(self, sums: Floats) -> Floats:
        return divide(sums[1], sums[2])

    def excess(self, value: float) -> float:
        """Return how bad a value is, on a scale on which a quarter of an hour counts a quarter."""
        return value if self.operator == "above" else 1 - value

    def rank(self, totals: Floats) -> Floats:
        """Return a number that is higher for worse totals."""
        return divide(totals[2], totals[1])

    def is_too_good(self, totals: Floats, _usual: Floats) -> Bools:
        """Return which totals must not be learned, because the usual level would look like a fault after them."""
        return np.zeros_like(totals[0], np.bool_)

    def is_unmeasured(self, totals: Floats) -> Bools:
        """Return which totals may be too bad to measure. An episode does not become overdue through them."""
        return np.zeros_like(totals[0], np.bool_)

    def borrow(self, usual: Floats, of_service: Floats) -> Floats:
        missing = np.maximum(self.borrowed - usual[0], 0)
        return np.asarray(usual + of_service * np.minimum(divide(missing, of_service[0]), 1))

    def find_ceiling(self, _days: Floats, _is_known: Floats) -> Floats | None:
        """Return two upper limits for this time of day, if the measure has such.

        days: totals by earlier day, hour (the one before, this and the next), column and series. is_known: by day.
        """
        return None


def divide(dividend: Floats, divisor: Floats) -> Floats:
    """Divide, with the result 0 where the divisor is not positive."""
    result = np.zeros(np.broadcast_shapes(dividend.shape, divisor.shape))
    return np.divide(dividend, divisor, out=result, where=divisor > 0)


def stored_share(totals: Floats, usual: Floats) -> Floats:
    """Return how much evidence one request is under sampling. A sampler may keep all errors, but few other spans."""
    return np.minimum(divide(totals[0], totals[1]), divide(usual[0], usual[1]))
