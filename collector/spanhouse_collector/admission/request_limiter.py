"""Limits on the number of concurrent requests and on the memory for their bodies.

The last sixteenth of each limit is reserved for tenants that use less than a sixteenth. Over gRPC, the progress of an
upload is not visible, so any message that takes a second counts as stalled.

Logs are refused from half of each limit on. For a tenant that uses little, only the use of other such tenants counts
towards this half.
"""

import time
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from types import TracebackType
from typing import Self

from spanhouse_runtime.turns import has_room

from spanhouse_collector.admission.retry_after import Clock, DrainRate, retry_delay
from spanhouse_collector.errors import RetryableError, RetryCause

# An upload has stalled if it has not got so many bytes in this time. Single bytes must not keep it alive.
_PROGRESS_BYTES, _STALL_SECONDS = 16 << 10, 1.0
# Larger requests have a memory limit of their own, so that they never block small ones.
_SMALL_BYTES = 1 << 20


class RequestLimiter:
    """Limits the number of concurrent requests, and the memory for their bodies.

    Bodies of up to 1 MiB and larger ones have separate memory limits. A request always gets memory if no other request
    of its size class has any, so no request is refused forever. Errors tell the sender after which delay the current
    requests should be done.

    Before a request is refused, stalled uploads give way to it, unless their tenant holds less than its own.
    """

    def __init__(self, max_bytes: int, max_requests: int, clock: Clock = time.monotonic) -> None:
        self._max_bytes = max_bytes
        self._max_requests = max_requests
        self._clock = clock
        self._requests: Counter[str] = Counter()
        self._bytes: dict[str, Counter[str]] = {"small": Counter(), "large": Counter()}
        self._uploads: dict[RequestSlot, float] = {}  # with the time of their last progress, the oldest first
        self._request_rate = DrainRate(clock)
        self._byte_rate = DrainRate(clock)
        self.requests = 0
        self.reserved_bytes = 0

    def slot(self, tenant: str, share: float = 1.0) -> RequestSlot:
        """Return a context manager that counts a new request: `with limiter.slot(tenant) as slot: slot.reserve(...)`.

        share: the part of the limits from which on this request is refused.
        """
        return RequestSlot(self, tenant, share)

    def enter(self, slot: RequestSlot) -> None:
        """Count a new request. Raises RetryableError if there are too many concurrent requests."""
        while self.requests and not has_room(self._requests, slot.tenant, 1, self._max_requests, slot.share):
            if not self._evict_for(slot, self._requests, lambda _: True):
                message = f"too many concurrent requests, max_requests is {self._max_requests}"
                raise RetryableError(message, self.estimate_delay(), RetryCause.REQUESTS)
        if not self.requests:
            self._request_rate.start()
        self.requests += 1
        self._requests[slot.tenant] += 1

    def leave(self, slot: RequestSlot, *, is_accepted: bool) -> None:
        """Release a request and the memory of its body. is_accepted: whether its time counts for estimated delays."""
        self.requests -= 1
        self.reserved_bytes -= slot.size
        self._requests -= {slot.tenant: 1}
        self._bytes[_size_class(slot.size)] -= {slot.tenant: slot.size}
        if is_accepted:
            self._request_rate.record(1)
        if is_accepted and slot.size:
            self._byte_rate.record(slot.size)

    def reserve(self, slot: RequestSlot, size: int) -> None:
        """Reserve more bytes for a request. Raises RetryableError."""
        old_class, new_class = _size_class(slot.size), _size_class(slot.size + size)
        holdings = self._bytes[new_class]
        held = slot.size if old_class == new_class else 0
        amount = slot.size + size - held
        while holdings.total() > held and not has_room(holdings, slot.tenant, amount, self._max_bytes, slot.share):
            if not self._evict_for(slot, holdings, lambda other: other > 0 and _size_class(other) == new_class):
                delay = retry_delay(self._byte_rate.seconds_for(self.reserved_bytes))
                raise RetryableError("too many concurrent requests for the memory limit", delay, RetryCause.MEMORY)
        if not self.reserved_bytes:
            self._byte_rate.start()
        self.reserved_bytes += size
        holdings[slot.tenant] += amount
        self._bytes[old_class] -= {slot.tenant: slot.size - held}
        if slot in self._uploads and (slot.size + size) // _PROGRESS_BYTES > slot.size // _PROGRESS_BYTES:
            del self._uploads[slot]
            self._uploads[slot] = self._clock()

    @contextmanager
    def uploading(self, slot: RequestSlot, abort: Callable[[], None]) -> Iterator[None]:
        """Watch the progress of a request while its body is read. abort: is called if it has to give way."""
        self._uploads[slot], slot.abort = self._clock(), abort
        try:
            yield
        finally:
            self._uploads.pop(slot, None)

    def estimate_delay(self) -> float:
        """Return the seconds that a refused sender should wait, until the current requests are probably done."""
        return retry_delay(self._request_rate.seconds_for(self.requests))

    def _evict_for(self, slot: RequestSlot, holdings: Counter[str], is_useful_size: Callable[[int], bool]) -> bool:
        """Abort the upload that has stalled for the longest time, and return whether there was one."""
        for upload, progress_time in self._uploads.items():
            if self._clock() - progress_time < _STALL_SECONDS:
                break
            if upload is not slot and holdings[upload.tenant] >= holdings[slot.tenant] and is_useful_size(upload.size):
                del self._uploads[upload]
                self.leave(upload, is_accepted=False)
                message = "the body has stalled, and other requests need its place"
                upload.eviction = RetryableError(message, self.estimate_delay(), RetryCause.SLOW_BODY)
                upload.abort()
                return True
        return False


def _size_class(size: int) -> str:
    return "small" if size <= _SMALL_BYTES else "large"


class RequestSlot:
    """Counts a request within its context, and the memory of its body. Entering it raises RetryableError.

    eviction: the error for a request that has given way to another, and no longer counts.
    """

    def __init__(self, limiter: RequestLimiter, tenant: str, share: float) -> None:
        self._limiter = limiter
        self.tenant = tenant
        self.share = share
        self.size = 0
        self.abort: Callable[[], None] = lambda: None
        self.eviction: RetryableError | None = None

    def reserve(self, size: int) -> None:
        if self.eviction:  # more of the body has arrived before the abort took effect
            raise self.eviction
        self._limiter.reserve(self, size)
        self.size += size

    def __enter__(self) -> Self:
        self._limiter.enter(self)
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        if not self.eviction:
            self._limiter.leave(self, is_accepted=error is None)
