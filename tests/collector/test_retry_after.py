import pytest
from spanhouse_collector.admission.retry_after import MAX_DELAY, MIN_DELAY, DrainRate, Outage, retry_delay

from tests.support.clock import Clock


@pytest.fixture
def clock():
    return Clock()


@pytest.mark.parametrize(("seconds", "min_delay"), [(0.0, MIN_DELAY), (5.0, 5.0), (1e9, MAX_DELAY)])
def test_delays_are_bounded_and_random(seconds, min_delay):
    delays = {retry_delay(seconds) for _ in range(200)}
    assert min(delays) >= min_delay
    assert max(delays) <= 1.5 * min_delay
    assert max(delays) - min(delays) > 0.3 * min_delay


def test_estimate_follows_a_steady_rate(clock):
    rate = DrainRate(clock)
    for _ in range(60):
        clock.now += 1
        rate.record(100)
    assert rate.seconds_for(500) == pytest.approx(5, rel=0.1)


@pytest.mark.parametrize("interval", [6, 12, 25])
def test_estimate_follows_a_slow_rate(clock, interval):
    rate = DrainRate(clock)
    for _ in range(10):
        clock.now += interval
        rate.record(100)
    assert rate.seconds_for(500) == pytest.approx(5 * interval, rel=0.1)


def test_idle_time_does_not_count(clock):
    rate = DrainRate(clock)
    for _ in range(60):
        clock.now += 1
        rate.record(100)
    clock.now += 3600
    rate.start()
    clock.now += 1
    assert rate.seconds_for(500) == pytest.approx(5, rel=0.2)


def test_estimate_grows_during_a_standstill_and_recovers_soon(clock):
    rate = DrainRate(clock)
    for _ in range(60):
        clock.now += 1
        rate.record(100)
    estimates = []
    for _ in range(10):
        clock.now += 10
        estimates.append(rate.seconds_for(500))
    assert estimates == sorted(estimates)
    assert estimates[-1] > MAX_DELAY
    for _ in range(20):
        clock.now += 1
        rate.record(100)
    assert rate.seconds_for(500) < 8


def test_estimate_without_a_rate_is_the_elapsed_time(clock):
    rate = DrainRate(clock)
    rate.start()
    clock.now += 7
    assert rate.seconds_for(500) == 7


def test_outage_grows_until_it_ends(clock):
    outage = Outage(clock)
    durations = []
    for seconds in (0, 1, 1, 2, 4, 8):
        clock.now += seconds
        durations.append(outage.record_failure())
    assert durations == [0, 1, 2, 4, 8, 16]
    outage.end()
    assert outage.record_failure() == 0


def test_failure_after_a_long_pause_is_a_new_outage(clock):
    outage = Outage(clock)
    outage.record_failure()
    clock.now += 20
    assert outage.record_failure() == 20
    clock.now += 3 * MAX_DELAY
    assert outage.record_failure() == 0
