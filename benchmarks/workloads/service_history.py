"""Generated histories of healthy services, for the statistics of Insights."""

from __future__ import annotations

import numpy as np
from spanhouse_alerting.analysis.history import History
from spanhouse_query.interface.series import Floats
from spanhouse_runtime.units import DAY_MS, HOUR_MS

MONDAY = 4 * DAY_MS


def healthy_service(seed: int, days: int, step: int = HOUR_MS, calls_per_hour: float = 0) -> dict[str, History]:
    """Return traffic, errors and latency with a random volume, time zone, weekend, job, gap and earlier incident."""
    random = np.random.default_rng(seed)
    first_hour = int(random.integers(7 * 24))
    hours = np.arange(days * DAY_MS // step) * step / HOUR_MS
    summer_time = hours > random.uniform(0, 2 * hours[-1])
    local = first_hour + hours + random.integers(-8, 11) + summer_time
    load = 1 - random.uniform(0.2, 0.9) * np.cos((local - 2) * np.pi / 12)
    load[local // 24 % 7 >= 5] *= random.choice([0.1, 0.5, 1, 1.4])
    job = np.where(local % 24 // 1 == 3, random.choice([1, 6]), 1)
    incident = np.where(abs(hours - random.uniform(0, hours[-1] - 27)) < 1.5, random.choice([1, 5]), 1)
    volume = (calls_per_hour or 10 ** random.uniform(0, 5)) * step / HOUR_MS

    calls = random.poisson(volume * load * job * incident * _noise(random, hours)).astype(float)
    errors = random.binomial(calls.astype(int), random.choice([0, 0.001, 0.02]) * incident * _noise(random, hours))
    latency = 100 * (1 + load / 10) * job * incident * _noise(random, hours)
    latency *= random.lognormal(0, 1 / np.sqrt(calls + 1))
    calls[abs(hours - random.uniform(0, hours[-1] - 27)) < random.uniform(0, 3)] = np.nan
    divisor = np.where(calls > 0, calls, np.nan)
    latency[np.isnan(divisor)] = np.nan
    start = MONDAY + first_hour * HOUR_MS
    return {
        "traffic": History(calls, start, step, "count"),
        "errors": History(errors / divisor, start, step, "ratio", calls, min_change=0.005),
        "latency": History(latency, start, step, "level", calls, min_change=5),
    }


def _noise(random: np.random.Generator, hours: Floats) -> Floats:
    """Return factors that vary from step to step, over some hours, and from day to day."""
    logarithms = random.normal(0, random.uniform(0.02, 0.12), hours.size)
    for period in (3, 24):
        knots = np.arange(0, hours[-1] + period, period)
        logarithms += np.interp(hours, knots, random.normal(0, 0.04, knots.size))
    return np.exp(logarithms)
