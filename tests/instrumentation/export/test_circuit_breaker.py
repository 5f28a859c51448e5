import pytest
from hypothesis import given
from hypothesis import strategies as st
from spanhouse_instrumentation.export.circuit_breaker import FAILURE_THRESHOLD, MAX_PAUSE, BreakerState, CircuitBreaker

from tests.support.clock import Clock


def record_failures(breaker, times):
    for _ in range(times):
        breaker.record_failure()


def test_three_consecutive_failures_open_breaker():
    breaker = CircuitBreaker(clock=Clock())
    record_failures(breaker, 2)
    breaker.record_success()
    record_failures(breaker, 2)
    assert breaker.allows_request()

    assert breaker.record_failure()

    assert (breaker.state, breaker.allows_request()) == (BreakerState.OPEN, False)


def test_timeout_opens_breaker():
    breaker = CircuitBreaker(clock=Clock())

    assert breaker.record_failure(timed_out=True)

    assert (breaker.state, breaker.allows_request()) == (BreakerState.OPEN, False)
    assert not breaker.record_failure(timed_out=True)


def test_one_request_probes_endpoint_after_pause():
    clock = Clock()
    breaker = CircuitBreaker(clock=clock, random_fraction=lambda: 0.0)
    record_failures(breaker, FAILURE_THRESHOLD)
    clock.now += 0.9
    assert not breaker.allows_request()
    clock.now += 0.1

    decisions = [breaker.allows_request(), breaker.allows_request()]

    assert decisions == [True, False]
    assert breaker.state is BreakerState.HALF_OPEN
    assert breaker.record_success()
    assert (breaker.state, breaker.allows_request()) == (BreakerState.CLOSED, True)


def test_pause_doubles_with_each_failure_up_to_a_minute():
    clock = Clock()
    breaker = CircuitBreaker(clock=clock, random_fraction=lambda: 0.0)
    record_failures(breaker, FAILURE_THRESHOLD - 1)
    pauses = []

    for _ in range(9):
        breaker.record_failure()
        pauses.append(breaker.seconds_until_retry())
        clock.now += breaker.seconds_until_retry()

    assert pauses == [1, 2, 4, 8, 16, 32, 60, 60, 60]


def test_probe_without_result_expires_after_a_minute():
    clock = Clock()
    breaker = CircuitBreaker(clock=clock)
    record_failures(breaker, FAILURE_THRESHOLD)
    clock.now += 1
    assert breaker.allows_request()
    assert not breaker.allows_request()

    clock.now += MAX_PAUSE

    assert breaker.allows_request()


def test_retry_after_applies_to_first_failure():
    clock = Clock()
    breaker = CircuitBreaker(clock=clock)

    assert not breaker.record_failure(retry_after=7)

    assert breaker.seconds_until_retry() == 7
    clock.now += 6.9
    assert not breaker.allows_request()
    clock.now += 0.2
    assert breaker.allows_request()


@pytest.mark.slow
@given(st.lists(st.tuples(st.booleans(), st.floats(0, 100), st.floats(0, 1, exclude_max=True)), max_size=50))
def test_pause_is_bounded_and_respected(events):
    clock = Clock()
    fractions = []
    breaker = CircuitBreaker(clock=clock, random_fraction=lambda: fractions[-1])
    for is_success, pause, random_fraction in events:
        fractions.append(random_fraction)
        seconds_until_retry = breaker.seconds_until_retry()
        assert 0 <= seconds_until_retry <= MAX_PAUSE
        if breaker.allows_request():
            assert seconds_until_retry == 0
            breaker.record_success() if is_success else breaker.record_failure()
        clock.now += pause
