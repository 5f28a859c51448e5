"""Limits on the number of concurrent requests and on the memory for their bodies."""

import time
from types import TracebackType
from typing import Self

from spanhouse_collector.admission.retry_after import Clock, DrainRate, retry_delay
from spanhouse_collector.errors import RetryableError, RetryCause

# Larger requests have a memory limit of their own, so that they never block small ones.
_SMALL_BYTES = 1 << 20


class RequestLimiter:
    """Limits the number of concurrent requests, and the memory for their bodies.

    Bodies of up to 1 MiB and larger ones have separate memory limits. A request always gets memory if no other request
    of its size class has any, so no request is refused forever. Errors tell the sender after which delay the current
    requests should be done.
    """

    def __init__(self, max_bytes: int, max_requests: int, clock: Clock = time.monotonic) -> None:
        self._max_bytes = max_bytes
        self._max_requests = max_requests
        self._bytes = {"small": 0, "large": 0}
        self.requests = 0
        self._request_rate = DrainRate(clock)
        self._byte_rate = DrainRate(clock)

    @property
    def reserved_bytes(self) -> int:
        return sum(self._bytes.values())

    def slot(self, share: float = 1.0) -> RequestSlot:
        """Return a context manager that counts a new request: `with limiter.slot() as slot: slot.reserve(...)`.

        share: the part of the limits from which on this request is refused.
        """
        return RequestSlot(self, share)

    def enter(self, share: float = 1.0) -> None:
        """Count a new request. Raises RetryableError if there are too many concurrent requests."""
        if self.requests >= self._max_requests * share:
            raise RetryableError(
                f"too many concurrent requests, max_requests is {self._max_requests}",
                self.estimate_delay(),
                RetryCause.REQUESTS,
            )
        if not self.requests:
            self._request_rate.start()
        self.requests += 1

    def leave(self, size: int, *, is_accepted: bool) -> None:
        """Release a request and the memory of its body. is_accepted: whether its time counts for estimated delays."""
        self.requests -= 1
        self._bytes[_size_class(size)] -= size
        if is_accepted:
            self._request_rate.record(1)
        if is_accepted and size:
            self._byte_rate.record(size)

    def reserve(self, size: int, current: int, share: float = 1.0) -> None:
        """Reserve `size` more bytes for a request that already has `current` bytes. Raises RetryableError."""
        old_class, new_class = _size_class(current), _size_class(current + size)
        other_requests = self._bytes[new_class] - (current if old_class == new_class else 0)
        if other_requests and other_requests + current + size > self._max_bytes * share:
            delay = retry_delay(self._byte_rate.seconds_for(self.reserved_bytes))
            raise RetryableError("too many concurrent requests for the memory limit", delay, RetryCause.MEMORY)
        if not self.reserved_bytes:
            self._byte_rate.start()
        self._bytes[old_class] -= current
        self._bytes[new_class] += current + size

    def estimate_delay(self) -> float:
        """Return the seconds that a refused sender should wait, until the current requests are probably done."""
        return retry_delay(self._request_rate.seconds_for(self.requests))


def _size_class(size: int) -> str:
    return "small" if size <= _SMALL_BYTES else "large"


class RequestSlot:
    """Counts a request within its context, and the memory of its body. Entering it raises RetryableError."""

    def __init__(self, limiter: RequestLimiter, share: float) -> None:
        self._limiter = limiter
        self._share = share
        self.size = 0

    def reserve(self, size: int) -> None:
        self._limiter.reserve(size, self.size, self._share)
        self.size += size

    def __enter__(self) -> Self:
        self._limiter.enter(self._share)
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self._limiter.leave(self.size, is_accepted=error is None)
        self.size = 0
