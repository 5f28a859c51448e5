"""PromQL's `rate`, `increase`, `delta` and related functions, with extrapolation to the ends of the time window."""

from dataclasses import dataclass

import numpy as np
from spanhouse_storage.semantics.counter_resets import CounterPoint, is_reset

from spanhouse_query.metrics.series.arrays import Bools, Floats, Integers
from spanhouse_query.metrics.series.samples import Samples, Windows
from spanhouse_query.metrics.series.window_reduction import count_flags, reduce_windows, take_values

MILLISECONDS = 1000.0


def find_resets(samples: Samples) -> Bools:
    """Return which samples are the first ones after a reset of their counter."""
    start = np.zeros(samples.ts.size, np.int64) if samples.start_ts is None else samples.start_ts
    resets = np.zeros(samples.ts.size, np.bool_)
    resets[1:] = is_reset(
        CounterPoint(samples.ts[1:], start[1:], samples.values[1:]),
        CounterPoint(samples.ts[:-1], start[:-1], samples.values[:-1]),
    )
    return np.asarray(resets & samples.has_previous)


def increase_between_samples(samples: Samples, windows: Windows) -> Floats:
    """Return the increase of counters from the first to the last sample in each time window.

    The result is undefined for windows with less than two samples.
    """
    increases = take_values(samples.values, windows.high - 1) - take_values(samples.values, windows.low)
    resets = np.flatnonzero(find_resets(samples))
    if resets.size:
        low, high = np.searchsorted(resets, windows.low + 1), np.searchsorted(resets, windows.high)
        inside = Windows(windows.steps, windows.length, low, np.maximum(low, high))
        values_before_resets = reduce_windows(np.add, samples.values[resets - 1], inside)
        increases += np.where(inside.has_samples, values_before_resets, 0)
    return increases


@dataclass(frozen=True, slots=True)
class SampledRange:
    """The first and the last sample in each time window.

    first_ts, last_ts: timestamps in unix milliseconds. count: number of samples in the window.
    """

    first_ts: Floats
    last_ts: Floats
    count: Integers | Floats
    first_value: Floats

    @classmethod
    def of(cls, samples: Samples, windows: Windows) -> SampledRange:
        count: Integers | Floats = windows.counts
        if samples.point_counts is not None:
            count = reduce_windows(np.add, samples.point_counts.astype(np.float64), windows)
        return cls(
            first_ts=take_values(samples.ts, windows.low),
            last_ts=take_values(samples.ts, windows.high - 1),
            count=count,
            first_value=take_values(samples.values, windows.low),
        )

    def extrapolation(self, windows: Windows, increase: Floats, *, is_counter: bool) -> Floats:
        """Return the factor that extrapolates the increase between samples to the whole time window."""
        return extrapolation_factor(
            sampled=(self.last_ts - self.first_ts) / MILLISECONDS,
            before=(self.first_ts - (windows.ends - windows.length)) / MILLISECONDS,
            after=(windows.ends - self.last_ts) / MILLISECONDS,
            count=self.count,
            first_value=self.first_value if is_counter else None,
            increase=increase,
        )


def extrapolation_factor(
    *,
    sampled: Floats,
    before: Floats,
    after: Floats,
    count: Integers | Floats,
    first_value: Floats | None,
    increase: Floats,
) -> Floats:
    """Return the factor that extrapolates an increase to the whole time window, as Prometheus 3 does.

    The function corresponds to `extrapolatedRate` in Prometheus. sampled: seconds from the first to the last of `count`
    samples. before, after: seconds from the start of the window to the first sample, and from the last sample to the
    end. first_value: first value of a counter, which is not extrapolated below zero; None for a gauge.
    """
    interval = sampled / (count - 1)
    before = np.where(before >= interval * 1.1, interval / 2, before)
    if first_value is not None:
        to_zero = np.where((increase > 0) & (first_value >= 0), sampled * (first_value / increase), before)
        before = np.where(to_zero < before, to_zero, before)
    after = np.where(after >= interval * 1.1, interval / 2, after)
    return np.asarray((sampled + before + after) / sampled)


def rate(samples: Samples, windows: Windows, parameters: tuple[float, ...]) -> tuple[Floats, Bools]:
    increases, present = increase(samples, windows, parameters)
    return increases / (windows.length / MILLISECONDS), present


def increase(samples: Samples, windows: Windows, parameters: tuple[float, ...]) -> tuple[Floats, Bools]:
    increases = increase_between_samples(samples, windows)
    factor = SampledRange.of(samples, windows).extrapolation(windows, increases, is_counter=True)
    return increases * factor, windows.counts >= 2


def delta(samples: Samples, windows: Windows, parameters: tuple[float, ...]) -> tuple[Floats, Bools]:
    changes = take_values(samples.values, windows.high - 1) - take_values(samples.values, windows.low)
    factor = SampledRange.of(samples, windows).extrapolation(windows, changes, is_counter=False)
    return changes * factor, windows.counts >= 2


def irate(samples: Samples, windows: Windows, parameters: tuple[float, ...]) -> tuple[Floats, Bools]:
    changes, present = idelta(samples, windows, parameters)
    is_after_reset = np.isin(windows.high - 1, np.flatnonzero(find_resets(samples)))
    increases = np.where(is_after_reset, take_values(samples.values, windows.high - 1), changes)
    return increases / _last_interval(samples, windows), present


def idelta(samples: Samples, windows: Windows, parameters: tuple[float, ...]) -> tuple[Floats, Bools]:
    changes = take_values(samples.values, windows.high - 1) - take_values(samples.values, windows.high - 2)
    return changes, windows.counts >= 2


def resets(samples: Samples, windows: Windows, parameters: tuple[float, ...]) -> tuple[Floats, Bools]:
    return count_flags(find_resets(samples), windows).astype(np.float64), windows.has_samples


def increase_of_deltas(samples: Samples, windows: Windows, parameters: tuple[float, ...]) -> tuple[Floats, Bools]:
    return reduce_windows(np.add, samples.values, windows), windows.has_samples


def rate_of_deltas(samples: Samples, windows: Windows, parameters: tuple[float, ...]) -> tuple[Floats, Bools]:
    increases, present = increase_of_deltas(samples, windows, parameters)
    return increases / (windows.length / MILLISECONDS), present


def irate_of_deltas(samples: Samples, windows: Windows, parameters: tuple[float, ...]) -> tuple[Floats, Bools]:
    """Return the last delta value in each time window, divided by the seconds since the previous sample."""
    return take_values(samples.values, windows.high - 1) / _last_interval(samples, windows), windows.counts >= 2


def _last_interval(samples: Samples, windows: Windows) -> Floats:
    """Return the seconds between the last two samples in each time window."""
    return (take_values(samples.ts, windows.high - 1) - take_values(samples.ts, windows.high - 2)) / MILLISECONDS
