"""Periods are found in periodic series, and rarely in noise."""

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st
from spanhouse_query.metrics.trends import find_period, fit_trend

from tests.support.effort import examples

TIMES = np.arange(240.0)


@pytest.mark.slow
@given(
    period=st.sampled_from([4, 5, 6, 7, 12, 24, 30, 48, 60]),
    noise=st.floats(0, 0.5),
    phase=st.floats(0, 6),
    slope=st.floats(-0.1, 0.1),
    seed=st.integers(0, 2**32 - 1),
)
def test_sinusoid_with_noise_and_slope_has_period(period, noise, phase, slope, seed):
    random = np.random.default_rng(seed)
    values = np.sin(2 * np.pi * TIMES / period + phase) + slope * TIMES + noise * random.normal(size=len(TIMES))
    assert find_period(values) == pytest.approx(period, rel=0.08)


@pytest.mark.slow
@given(period=st.floats(3.5, 50), seed=st.integers(0, 2**32 - 1))
def test_period_can_be_fractional(period, seed):
    noise = 0.05 * np.random.default_rng(seed).normal(size=len(TIMES))
    result = find_period(np.sin(2 * np.pi * TIMES / period) + noise)
    assert result is not None
    multiple = round(result / period)
    assert 1 <= multiple <= 3
    assert result == pytest.approx(multiple * period, rel=0.03)


@pytest.mark.parametrize("period", [6, 12, 24])
def test_single_peak_in_each_cycle_has_period(period):
    noise = 0.05 * np.random.default_rng(3).normal(size=len(TIMES))
    assert find_period((TIMES % period == 0) + noise) == period


def test_daily_season_is_found_in_weekly_season():
    hours = np.arange(24 * 28)
    values = np.sin(2 * np.pi * hours / 24) + 0.5 * (hours // 24 % 7 >= 5)
    assert find_period(values + 0.3 * np.random.default_rng(4).normal(size=len(hours))) == 24


def test_gaps_do_not_hide_period():
    values = np.sin(2 * np.pi * TIMES / 24)
    values[50:70] = np.nan
    values[::5] = np.nan
    assert find_period(values) == pytest.approx(24, abs=0.2)


@pytest.mark.slow
@pytest.mark.parametrize("correlation", [0.0, 0.5, 0.9, 1.0])
def test_noise_rarely_has_period(correlation):
    random = np.random.default_rng(round(correlation * 10))
    false_alarms, attempts = 0, examples(400)
    for _ in range(attempts):
        noise = random.normal(size=120)
        for step in range(1, len(noise)):
            noise[step] += correlation * noise[step - 1]
        false_alarms += find_period(noise) is not None
    assert false_alarms <= max(2, attempts // 50)


@pytest.mark.parametrize(
    "values",
    [
        np.array([]),
        np.ones(100),
        TIMES,
        np.sin(2 * np.pi * TIMES[:100] / 50),
        np.where(TIMES % 24 < 9, np.sin(TIMES / 4), np.nan),
        np.array([0.0, 1.0] * 3),
    ],
    ids=["nothing", "a constant", "a line", "two cycles", "more gaps than values", "too few"],
)
def test_series_without_season_has_no_period(values):
    assert find_period(values) is None


@pytest.mark.slow
@given(
    period=st.sampled_from([6, 12, 24]),
    amplitude=st.floats(1, 1e6),
    noise=st.floats(0, 0.2),
    seed=st.integers(0, 2**32 - 1),
)
def test_amplitude_equals_sinusoid(period, amplitude, noise, seed):
    random = np.random.default_rng(seed)
    values = amplitude * (np.sin(2 * np.pi * TIMES / period + np.pi / 2) + noise * random.normal(size=len(TIMES)))
    fit = fit_trend(values)
    assert fit is not None
    assert fit.period == pytest.approx(period, rel=0.05)
    assert fit.amplitude == pytest.approx(amplitude, rel=0.02 + 2 * noise)
    assert fit.strength > 0.8
