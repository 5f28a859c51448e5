import math

import numpy as np
import pytest
from spanhouse_alerting.analysis.capacity import Crossing, find_crossing
from spanhouse_alerting.analysis.expected_range import HISTORY_STEPS, STEPS_PER_DAY, fit_range, lasting_deviation

WEEK = 7 * STEPS_PER_DAY
MAX_FALSE_ALARMS = 100 * 7 / 20  # one in 20 days
TIMES = np.arange(HISTORY_STEPS + WEEK)
LEVEL = 500 * (1 + 0.6 * np.sin(2 * np.pi * TIMES / STEPS_PER_DAY)) * np.where(TIMES // STEPS_PER_DAY % 7 < 5, 1, 0.6)


def correlated(noise, correlation):
    return np.convolve(noise, correlation ** np.arange(40))[: noise.size] * math.sqrt(1 - correlation**2)


def noisy(share, correlation=0.0):
    return lambda random: LEVEL * (1 + share * correlated(random.standard_normal(TIMES.size), correlation))


def counts(mean):
    return lambda random: random.poisson(LEVEL * mean / LEVEL.mean()).astype(float)


TRAFFIC = {
    "counts": lambda random: random.poisson(LEVEL).astype(float),
    "correlated": noisy(0.05, correlation=0.8),
    "spiky": lambda random: LEVEL * (1 + 0.03 * correlated(random.standard_t(3, TIMES.size), 0.5)),
    "growing": lambda random: random.poisson(LEVEL * 1.03 ** (TIMES / WEEK)).astype(float),
}


def anomalies(values, expected, margin):
    return np.abs(lasting_deviation((values - expected) / margin)) > 1


def simulate(traffic):
    """Return for 100 series the false alarms in a week, and how often a drop by half for 30 minutes is detected."""
    random = np.random.default_rng(1)
    false_alarms = detected = 0
    for _ in range(100):
        history, week = np.split(traffic(random), [HISTORY_STEPS])
        expected, margin = fit_range(history, 30)
        false_alarms += np.count_nonzero(np.diff(anomalies(week, expected, margin).astype(int), prepend=0) == 1)
        half_hour = random.integers(WEEK - 6) + np.arange(6)
        detected += anomalies(week[half_hour] / 2, expected[half_hour], margin[half_hour]).any()
    return false_alarms, detected


@pytest.mark.slow
@pytest.mark.parametrize("traffic", TRAFFIC)
def test_false_alarms_are_rare_and_drop_by_half_is_detected(traffic):
    false_alarms, detected = simulate(TRAFFIC[traffic])

    assert false_alarms <= MAX_FALSE_ALARMS
    assert detected >= 90


@pytest.mark.slow
@pytest.mark.parametrize(
    ("traffic", "documented"),
    [
        (noisy(0.1), 97),
        (noisy(0.15), 52),
        (noisy(0.2), 19),
        (noisy(0.1, correlation=0.8), 39),
        (counts(100), 86),
        (counts(20), 16),
    ],
)
def test_noise_hides_drops_but_causes_no_more_false_alarms(traffic, documented):
    false_alarms, detected = simulate(traffic)

    assert false_alarms <= MAX_FALSE_ALARMS
    assert detected == pytest.approx(documented, abs=2)


def test_outages_and_gaps_in_history_do_not_hide_next_outage():
    history, week = np.split(TRAFFIC["counts"](np.random.default_rng(1)), [HISTORY_STEPS])
    history[100:160] = history[3000:3030] = 0
    history[5000:5600] = np.nan
    history[7000] = np.inf

    expected, margin = fit_range(history, 30)

    assert anomalies(week / 2, expected, margin)[100:160].all()
    assert anomalies(week, expected, margin).mean() < 0.005


def bursts_at_noon(days, factor):
    """Return the history and the next week of counts that change by a factor for half an hour on some days."""
    values = TRAFFIC["counts"](np.random.default_rng(1))
    for day in days:
        values[day * STEPS_PER_DAY + 144 :][:6] *= factor
    return np.split(values, [HISTORY_STEPS])


@pytest.mark.parametrize(
    ("days", "days_per_false_alarm", "is_anomaly"),
    [([1, 9], 30, True), ([1, 9, 17], 30, False), ([1, 9, 17], 7, True), ([1, 9, 17], 1, True)],
)
def test_burst_is_usual_once_it_recurs_more_often_than_target_allows(days, days_per_false_alarm, is_anomaly):
    history, week = bursts_at_noon(days, 1.35)
    week[144:150] = LEVEL[144:150] * 1.23

    assert anomalies(week, *fit_range(history, days_per_false_alarm))[144:150].any() == is_anomaly


def test_repeated_outages_do_not_hide_next_drop_by_half():
    history, week = bursts_at_noon([1, 9, 17, 25, 26], 0)

    assert anomalies(week / 2, *fit_range(history, 30))[100:160].all()


def test_stricter_target_widens_range():
    history = TRAFFIC["counts"](np.random.default_rng(1))[:HISTORY_STEPS]

    assert (fit_range(history, 1)[1] < fit_range(history, 30)[1]).all()


@pytest.mark.parametrize(
    ("constant", "later", "is_anomaly"), [(7, 7.001, False), (7, 6, True), (0, 0, False), (0, 1, True)]
)
def test_constant_series_has_anomaly_only_if_it_changes(constant, later, is_anomaly):
    expected, margin = fit_range(np.full(HISTORY_STEPS, float(constant)), 30)

    assert set(anomalies(np.full(WEEK, later), expected, margin)) == {is_anomaly}


def test_only_burst_of_constant_series_does_not_hide_next_one():
    history = np.zeros(HISTORY_STEPS)
    history[3000:3006] = 5

    assert anomalies(np.full(WEEK, 5.0), *fit_range(history, 30)).all()


def test_series_without_values_has_no_range():
    assert np.isnan(fit_range(np.full(HISTORY_STEPS, np.nan), 30)).all()


def test_deviation_must_last_three_steps_in_one_direction():
    assert lasting_deviation(np.array([5.0, -5, 5, 2, 3, -2, -4, -3])).tolist() == [0, 0, 2, 0, 0, -2]


def filling_disk():
    """Return hourly values that rise from 0.2 to 0.6 in 400 hours, with a daily pattern."""
    hours = np.arange(400)
    return 0.2 + hours / 1000 + 0.01 * np.sin(2 * np.pi * hours / 24) + np.random.default_rng(1).normal(0, 0.004, 400)


def test_earliest_crossing_precedes_likely_one():
    crossing = find_crossing(filling_disk(), 0.8, 400)

    assert 170 < crossing.earliest < crossing.likely < 215


def test_cleanup_postpones_crossing_and_spike_does_not_advance_it():
    cleaned, spiked = filling_disk(), filling_disk()
    cleaned[-1], spiked[-1] = 0.1, 0.95

    assert find_crossing(cleaned, 0.8, 400).likely == math.inf
    assert find_crossing(spiked, 0.8, 400).likely > 170


def test_series_without_trend_has_no_crossing():
    assert find_crossing(0.79 + 0.004 * np.cos(np.pi * np.arange(401)), 0.8, 400) == Crossing()


def test_rising_series_beyond_limit_has_reached_it():
    assert find_crossing(filling_disk(), 0.5, 400) == Crossing(0, 0)
