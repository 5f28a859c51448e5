"""Limit of wrong passwords for each address. Names have no limit, because anybody could then lock out a user."""

import math
from collections import OrderedDict
from collections.abc import Callable
from ipaddress import ip_network

from spanhouse_access.errors import TooManyAttempts

_FREE_FAILURES = 10
_WINDOW, _PAUSE = 600_000, 60_000
_MAX_ADDRESSES = 50_000


class Throttle:
    """Allows one try a minute after ten failures, until an address has had no failure for ten minutes."""

    def __init__(self, clock: Callable[[], int]) -> None:
        self._clock = clock
        self._failures: OrderedDict[str, list[int]] = OrderedDict()

    def check(self, address: str) -> None:
        """Raise TooManyAttempts if an address has to wait."""
        failures = self._failures.get(_network(address), [])
        if len(failures) >= _FREE_FAILURES and 0 < (wait := failures[-1] + _PAUSE - self._clock()) <= _PAUSE:
            raise TooManyAttempts(math.ceil(wait / 1000))

    def count_failure(self, address: str) -> None:
        now, network = self._clock(), _network(address)
        failures = self._failures.pop(network, [])
        if len(failures) < _FREE_FAILURES or failures[-1] <= now - _WINDOW:
            failures = [at for at in failures if at > now - _WINDOW]
        self._failures[network] = [*failures, now][-_FREE_FAILURES:]
        if len(self._failures) > _MAX_ADDRESSES:
            self._failures.popitem(last=False)


def _network(address: str) -> str:
    """Return the same text for all addresses of one IPv6 customer."""
    return str(ip_network((address, 64), strict=False)) if ":" in address else address
