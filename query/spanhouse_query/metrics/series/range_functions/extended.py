"""Range functions of selectors with PromQL's modifiers `anchored` and `smoothed`, which do not extrapolate.

A counter has the samples 10, 20 and 40 at 0:00, 1:00 and 2:00, and a window lasts from 0:30 to 1:30. `anchored` takes
the last sample up to each end, so the increase is 20 - 10. `smoothed` also takes the next sample, at 2:00, and then
subtracts the halves of the first and last interval that lie outside: (40 - 10) - 5 - 10.

The parameters of these functions are the margins: the milliseconds by which their window is extended at each end.
"""

from collections.abc import Iterator
from dataclasses import dataclass, replace

import numpy as np

from spanhouse_query.metrics.series.arrays import Bools, Floats
from spanhouse_query.metrics.series.range_functions import over_time, rate
from spanhouse_query.metrics.series.samples import Samples, Windows
from spanhouse_query.metrics.series.window_reduction import take_values


@dataclass(frozen=True, slots=True)
class ExtendedWindows:
    """The samples from which the values at the ends of time windows are taken.

    plain: the windows without their margins.
    covering: the same with the samples next to them that the modifier uses.
    share_before, share_after: how much of the first and the last interval between these samples is not to count.
    present: whether a window has a result.
    """

    plain: Windows
    covering: Windows
    share_before: Floats
    share_after: Floats
    present: Bools

    @classmethod
    def of(cls, samples: Samples, extended: Windows, margins: tuple[float, ...]) -> ExtendedWindows:
        before, after = map(int, margins)
        plain = Windows.over(samples, extended.steps.offset(after), extended.length - before - after)
        has_earlier_sample = plain.high > extended.low
        has_later_sample = extended.high > plain.low
        ends_at_sample = has_earlier_sample & (take_values(samples.ts, plain.high - 1) == plain.ends)
        high = np.where(ends_at_sample, plain.high, np.minimum(plain.high + 1, extended.high))
        covering = replace(plain, low=np.maximum(plain.low - 1, extended.low), high=high)
        first, second, next_to_last, last = (
            take_values(samples.ts, index)
            for index in (covering.low, covering.low + 1, covering.high - 2, covering.high - 1)
        )
        is_interpolated = (covering.counts >= 2) & (after > 0)
        share_before = np.maximum(plain.ends - plain.length - first, 0) / np.maximum(second - first, 1)
        share_after = np.maximum(last - plain.ends, 0) / np.maximum(last - next_to_last, 1)
        return cls(
            plain,
            covering,
            np.where(is_interpolated, share_before, 0),
            np.where(is_interpolated, share_after, 0),
            has_earlier_sample & (has_later_sample | (plain.length == 0)),
        )

    @property
    def last_interval(self) -> Windows:
        return replace(self.covering, low=np.maximum(self.covering.low, self.covering.high - 2))

    def weighted_ranges(self) -> Iterator[tuple[Windows, Floats]]:
        """Yield ranges of samples whose changes, multiplied by the weights, add up to the change in each window."""
        yield self.covering, self.present.astype(np.float64)
        first_interval = replace(self.covering, high=np.minimum(self.covering.low + 2, self.covering.high))
        yield first_interval, -self.share_before * self.present
        yield self.last_interval, -self.share_after * self.present


def increase(samples: Samples, windows: Windows, margins: tuple[float, ...]) -> tuple[Floats, Bools]:
    extended = ExtendedWindows.of(samples, windows, margins)
    parts = (
        _weigh(rate.increase_between_samples(samples, part), weight) for part, weight in extended.weighted_ranges()
    )
    return np.asarray(sum(parts)), extended.present


def per_second(samples: Samples, windows: Windows, margins: tuple[float, ...]) -> tuple[Floats, Bools]:
    increases, present = increase(samples, windows, margins)
    return increases / ((windows.length - sum(margins)) / rate.MILLISECONDS), present


def delta(samples: Samples, windows: Windows, margins: tuple[float, ...]) -> tuple[Floats, Bools]:
    extended = ExtendedWindows.of(samples, windows, margins)
    parts = (_weigh(_difference(samples, part), weight) for part, weight in extended.weighted_ranges())
    return np.asarray(sum(parts)), extended.present


def instant(samples: Samples, windows: Windows, margins: tuple[float, ...]) -> tuple[Floats, Bools]:
    """Return the value at the end of each window, interpolated between the samples around it."""
    extended = ExtendedWindows.of(samples, windows, margins)
    later_change = _weigh(_difference(samples, extended.last_interval), extended.share_after)
    return take_values(samples.values, extended.covering.high - 1) - later_change, extended.present


def resets(samples: Samples, windows: Windows, margins: tuple[float, ...]) -> tuple[Floats, Bools]:
    extended = ExtendedWindows.of(samples, windows, margins)
    return rate.resets(samples, extended.covering, ())[0], extended.present


def changes(samples: Samples, windows: Windows, margins: tuple[float, ...]) -> tuple[Floats, Bools]:
    extended = ExtendedWindows.of(samples, windows, margins)
    return over_time.changes(samples, extended.covering, ())[0], extended.present


def increase_of_deltas(samples: Samples, windows: Windows, margins: tuple[float, ...]) -> tuple[Floats, Bools]:
    return rate.increase_of_deltas(samples, ExtendedWindows.of(samples, windows, margins).plain, ())


def rate_of_deltas(samples: Samples, windows: Windows, margins: tuple[float, ...]) -> tuple[Floats, Bools]:
    return rate.rate_of_deltas(samples, ExtendedWindows.of(samples, windows, margins).plain, ())


def _difference(samples: Samples, windows: Windows) -> Floats:
    return take_values(samples.values, windows.high - 1) - take_values(samples.values, windows.low)


def _weigh(values: Floats, weights: Floats) -> Floats:
    """Multiply values by weights. A weight of 0 also cancels NaN and infinity."""
    return np.where(weights == 0, 0, values * weights)
