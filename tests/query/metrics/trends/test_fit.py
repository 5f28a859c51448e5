"""The fitted line equals other implementations of least squares, and its intervals have the stated confidence."""

import statistics

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st
from spanhouse_query.metrics.trends import fit_trend

NAN = float("nan")
numbers = st.floats(-1e9, 1e9).map(lambda number: round(number, 3))
values_with_gaps = st.lists(st.none() | numbers, min_size=4, max_size=60)


def fit(values, confidence=0.95, *, seasonal=True):
    result = fit_trend(np.asarray(values, np.float64), confidence=confidence, seasonal=seasonal)
    assert result is not None
    return result


@pytest.mark.slow
@given(values=values_with_gaps)
def test_line_equals_standard_library(values):
    points = [(float(time), value) for time, value in enumerate(values) if value is not None]
    trend = fit_trend(np.array([NAN if value is None else value for value in values]), seasonal=False)
    if len(points) < 4:
        assert trend is None
        return
    assert trend is not None
    slope, intercept = statistics.linear_regression(*zip(*points, strict=True))
    scale = max(abs(value) for _, value in points) or 1.0
    assert trend.slope == pytest.approx(slope, abs=1e-9 * scale)
    first, last = points[0][0], points[-1][0]
    assert trend.start == pytest.approx(intercept + slope * first, abs=1e-9 * scale)
    assert trend.start + trend.change == pytest.approx(intercept + slope * last, abs=1e-9 * scale)
    assert trend.slope_low <= trend.slope <= trend.slope_high
    if len({value for _, value in points}) > 1:
        r = statistics.correlation(*zip(*points, strict=True))
        assert trend.r2 == pytest.approx(r**2, abs=1e-6)


def test_textbook_example():
    """y = 2 4 5 4 5: mean 4, x less its mean is -2 … 2, so b = (4 + 2) / 10 = 0.6, and the line begins at 2.8.

    Residuals -0.8 0.6 1.0 -0.6 -0.2, their squares add up to 2.4, s² = 2.4 / 3. Neighbours disagree on the whole, so
    nothing is widened: the standard error is √(0.8 / 10), and t for 3 degrees of freedom 3.182446.
    """
    trend = fit([2, 4, 5, 4, 5])
    assert [trend.slope, trend.start, trend.r2, trend.deviation] == pytest.approx([0.6, 2.8, 0.6, 0.8**0.5])
    assert (trend.correlation, trend.degrees) == (0, 3)
    assert trend.slope_high - trend.slope == pytest.approx(3.182446 * 0.08**0.5, abs=1e-6)
    forecast = trend.forecast(2)
    assert list(forecast.value) == [pytest.approx(5.8), pytest.approx(6.4)]
    margin = 3.182446 * 0.8**0.5 * (1 + 1 / 5 + 9 / 10) ** 0.5
    assert forecast.high[0] - 5.8 == pytest.approx(margin, abs=1e-5) == pytest.approx(5.8 - forecast.low[0], abs=1e-5)


@pytest.mark.parametrize("few", [[], [1.0, 2.0, 3.0], [NAN] * 10, [1.0, NAN, float("inf"), -float("inf"), 2.0, 3.0]])
def test_fewer_than_four_values_have_no_trend(few):
    assert fit_trend(np.array(few)) is None


def test_constant_has_exact_slope_of_zero():
    trend = fit([7.0] * 50)
    assert (trend.slope, trend.slope_low, trend.slope_high, trend.start, trend.period) == (0, 0, 0, 7, None)
    assert (trend.amplitude, trend.strength, trend.r2) == (0, 0, 1)


def test_change_begins_at_first_value():
    """Not at the start of the range, where the line would be far below zero."""
    trend = fit([NAN] * 90 + [float(100 + time) for time in range(8)] + [NAN] * 2)

    assert trend.start == pytest.approx(100)
    assert trend.change == pytest.approx(7)
    assert trend.forecast(1).value[0] == pytest.approx(110)


def test_extreme_values_do_not_overflow():
    for scale in (1e298, 1e-300):
        trend = fit(np.arange(10) * scale)
        assert trend.slope == pytest.approx(scale)
        assert trend.r2 == pytest.approx(1)
    assert fit_trend(np.arange(10.0) * 1e301) is None


def test_season_does_not_change_slope():
    """Ten cycles from crest to trough have a negative slope without the season."""
    times = np.arange(24 * 10)
    season = np.sin(2 * np.pi * times / 24)
    assert fit(season, seasonal=False).slope < -1e-4
    assert fit(season).slope == pytest.approx(0, abs=1e-12)
    trend = fit(3 + 0.01 * times + 5 * season)
    assert trend.period == 24
    assert [trend.slope, trend.amplitude, trend.strength] == pytest.approx([0.01, 5, 1], rel=1e-3)


def test_line_and_season_equal_joint_least_squares():
    """Compare with numpy's solver, which gets a column for the time and one for each phase."""
    random = np.random.default_rng(7)
    times = np.arange(120.0)
    values = 0.2 * times + 8 * (times % 6 == 2) + random.normal(size=120)
    values[random.choice(120, 20, replace=False)] = NAN
    trend = fit(values)
    assert trend.period == 6

    present = np.flatnonzero(~np.isnan(values))
    design = np.column_stack([times, *[times % 6 == phase for phase in range(6)]])
    solution, squares, *_ = np.linalg.lstsq(design[present], values[present])
    assert trend.slope == pytest.approx(solution[0])
    assert trend.deviation**2 == pytest.approx(float(squares[0]) / (len(present) - 7))
    later = np.arange(120.0, 126.0)
    expected = np.column_stack([later, *[later % 6 == phase for phase in range(6)]]) @ solution
    assert trend.forecast(6).value == pytest.approx(expected)
    row = np.array([[121.0, 0, 1, 0, 0, 0, 0]])
    leverage = float((row @ np.linalg.inv(design[present].T @ design[present]) @ row.T)[0, 0])
    if trend.correlation == 0:
        half = (trend.forecast(2).high - trend.forecast(2).low)[1] / 2
        quantile = half / trend.deviation / (1 + leverage) ** 0.5
        assert quantile == pytest.approx(1.986, abs=2e-3)


@pytest.mark.slow
@pytest.mark.parametrize("correlation", [0.0, 0.5, 0.8])
@pytest.mark.parametrize("size", [30, 120])
def test_intervals_have_stated_confidence(correlation, size):
    """19 of 20 intervals contain the exact value, slightly fewer with few correlated points."""
    random = np.random.default_rng(round(correlation * 10) + size)
    hits, forecast_hits, tries, ahead = 0, 0.0, 300, 5
    for _ in range(tries):
        noise = np.zeros(size + ahead)
        for step, shock in enumerate(random.normal(size=size + ahead)):
            noise[step] = correlation * noise[step - 1] * (step > 0) + shock
        series = noise + 0.05 * np.arange(size + ahead)
        trend = fit(series[:size])
        hits += trend.slope_low <= 0.05 <= trend.slope_high
        forecast = trend.forecast(ahead)
        forecast_hits += float(((forecast.low <= series[size:]) & (series[size:] <= forecast.high)).mean())
    minimum = 0.86 if correlation else 0.92
    assert minimum <= hits / tries <= 0.99
    assert 0.9 <= forecast_hits / tries <= 0.99


def test_higher_confidence_gives_wider_interval():
    values = np.random.default_rng(1).normal(size=50)
    narrow, wide = fit(values, confidence=0.5), fit(values, confidence=0.99)
    assert wide.slope_low < narrow.slope_low < narrow.slope_high < wide.slope_high
    assert (wide.forecast(3).high > narrow.forecast(3).high).all()
