"""Rate limits of tenants for bytes, spans, metric points and log records, implemented as token buckets.

A tenant may send a request as long as its earlier requests are within the limit, even if the new request exceeds it. So
the limit can be checked before the body is read, and no request is too large forever. The tenant then has to wait until
its average rate is within the limit again.
"""

import time
from collections.abc import Mapping

from spanhouse_storage.tenant import OWN_TENANT

from spanhouse_collector.admission.retry_after import Clock, retry_delay
from spanhouse_collector.config import EVERY_OTHER, Rate
from spanhouse_collector.errors import RateLimitExceeded, RetryCause

# What an idle tenant may send at once, in seconds of its rate. Exporters send a batch every five seconds.
BURST = 10.0
# Senders can invent tenant names. Further tenants share their buckets until others have no debt any more.
_MAX_TENANTS = 10_000
_SHARED_BUCKET = ""
_UNLIMITED_RATE = Rate()


class RateLimiter:
    """Applies the option `tenant_rates`. Its limits for `EVERY_OTHER` apply to each tenant that is not listed."""

    def __init__(self, rates: Mapping[str, Rate], clock: Clock = time.monotonic) -> None:
        self._rates = {**rates, OWN_TENANT: _UNLIMITED_RATE}
        self._clock = clock
        # For each tenant and unit, the time at which the data so far would have arrived if the tenant had sent exactly
        # at the limit. A time in the past means that the tenant is within the limit.
        self._buckets: dict[str, dict[str, float]] = {}
        self._last_cleanup = clock()

    def check(self, tenant: str) -> None:
        """Raise RateLimitExceeded if a tenant has sent more than its rate limit and short bursts allow."""
        if not self._buckets:
            return
        buckets = self._buckets.get(self._bucket_name(tenant), {})
        wait = max(buckets.values(), default=0.0) - self._clock() - BURST
        if wait > 0:
            message = f"tenant {tenant} sends faster than tenant_rates allows"
            raise RateLimitExceeded(message, retry_delay(wait), RetryCause.RATE)

    def charge(self, tenant: str, **amounts: int) -> None:
        """Count `bytes`, `spans`, `points` and `records` that a tenant has sent towards its rate limits."""
        rate = self._rates.get(tenant) or self._rates.get(EVERY_OTHER, _UNLIMITED_RATE)
        for unit, amount in amounts.items():
            if limit := getattr(rate, unit):
                buckets = self._buckets.setdefault(self._bucket_name(tenant), {})
                now = self._clock()
                buckets[unit] = max(buckets.get(unit, now), now) + amount / limit

    def _bucket_name(self, tenant: str) -> str:
        if tenant in self._buckets or tenant in self._rates:
            return tenant
        if len(self._buckets) >= _MAX_TENANTS:
            self._remove_full_buckets()
        return tenant if len(self._buckets) < _MAX_TENANTS else _SHARED_BUCKET

    def _remove_full_buckets(self) -> None:
        """Forget tenants whose data no longer counts towards their limits, at most once a second."""
        now = self._clock()
        if now >= self._last_cleanup + 1:
            self._last_cleanup = now
            for name in [name for name, buckets in self._buckets.items() if max(buckets.values()) <= now]:
                del self._buckets[name]
