"""Clocks for tests."""

import time
from contextlib import contextmanager
from dataclasses import dataclass
from itertools import count

_MILLISECOND, _SECOND, _DAY = 10**6, 10**9, 86_400 * 10**9

NOW = (time.time_ns() // _DAY - 1) * _DAY + ((12 * 60 + 34) * 60 + 10) * _SECOND + 123_456_789
"""12:34:10 UTC of yesterday, in Unix nanoseconds. Times that are derived from it meet the same full minutes, hours and
days in every run. The date follows the calendar, because ClickHouse and the collector refuse or delete old data."""

_clocks = [time.time_ns]


def current_time():
    """Return the machine's time in Unix nanoseconds, unless `using_clock` has replaced it."""
    return _clocks[-1]()


@contextmanager
def using_clock(clock):
    """Replace the clock of `current_time` in a block or a function. ClickHouse and other processes keep theirs."""
    _clocks.append(clock)
    try:
        yield
    finally:
        _clocks.pop()


def simulated_clock():
    """Return a clock that starts at NOW and advances only when it is read, so that events still have an order."""
    return count(NOW, _MILLISECOND).__next__


@dataclass
class Clock:
    """A clock that tests move by changing `now`."""

    now: float = 1000.0

    def __call__(self):
        return self.now
