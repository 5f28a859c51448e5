"""The instrumentation hides its own exceptions, but not those of the program."""

import signal
from functools import partial

import pytest
from spanhouse_instrumentation.errors import suppress_errors


class Job:
    def abort(self, _number, _frame):
        raise TimeoutError


def time_out(*_):
    raise TimeoutError


@pytest.fixture(autouse=True)
def contain_errors(monkeypatch):
    monkeypatch.setenv("SPANHOUSE_OTEL_CONTAIN", "1")


@pytest.mark.parametrize("handler", [time_out, Job().abort, partial(time_out, "job")])
def test_exception_of_a_signal_handler_reaches_the_program(handler):
    previous = signal.signal(signal.SIGUSR1, handler)
    try:
        with pytest.raises(TimeoutError):
            suppress_errors(default=None)(lambda: signal.raise_signal(signal.SIGUSR1))()
    finally:
        signal.signal(signal.SIGUSR1, previous)


def test_other_exception_is_suppressed():
    assert suppress_errors(default=7)(lambda: time_out(signal.SIGUSR1, None))() == 7
