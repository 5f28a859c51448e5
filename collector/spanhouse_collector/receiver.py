"""Validation, storage and acknowledgement of requests, which all transports share."""

import asyncio
import logging
import time
import traceback
from collections.abc import AsyncIterator, Callable, Iterable, Mapping
from contextlib import asynccontextmanager
from dataclasses import dataclass, field, replace
from functools import partial
from typing import NamedTuple

from spanhouse_runtime.background import wait_shielded

from spanhouse_collector.admission.authentication import Authenticator
from spanhouse_collector.admission.fair_executor import FairExecutor
from spanhouse_collector.admission.rate_limiter import RateLimiter
from spanhouse_collector.admission.request_limiter import RequestLimiter, RequestSlot
from spanhouse_collector.admission.retry_after import Outage, retry_delay
from spanhouse_collector.admission.series_limits import SeriesLimits
from spanhouse_collector.admission.service_names import ServiceNames
from spanhouse_collector.config import CollectorConfig
from spanhouse_collector.errors import (
    ERROR_STATUS,
    MalformedRequest,
    RateLimitExceeded,
    RequestError,
    RetryableError,
    RetryCause,
)
from spanhouse_collector.internal_telemetry.metrics import CollectorMetrics
from spanhouse_collector.pipeline import Pipeline, Write
from spanhouse_collector.privacy.stage import PrivacyStage
from spanhouse_collector.signals import LOGS, METRICS, TRACES, Arrival, OtlpSignal, Repairs, ValidationResult
from spanhouse_collector.validation.request import ValidRequest, validate_request

logger = logging.getLogger(__name__)

# Larger bodies are validated in a thread, so that they do not block the event loop.
_INLINE_BYTES = 1 << 18
_READ_TIMEOUT = 60


@dataclass(frozen=True, slots=True)
class Request:
    """An OTLP request in protobuf.

    repairs: invalid values that were changed when it was converted to protobuf. omitted: items that were rejected then.
    groups: the body by value of `tenant_attribute`, if it has no resources with it. is_retry: True if that is certain.
    """

    signal: OtlpSignal
    tenant: str
    transport: str
    body: bytes
    repairs: Repairs = field(default_factory=Repairs)
    omitted: ValidationResult | None = None
    groups: Mapping[str, bytes] | None = None
    is_retry: bool = False


class PreparedRequest(NamedTuple):
    """A valid request that is not stored yet. start: of `time.perf_counter`."""

    request: Request
    start: float
    received_at: int
    valid_request: ValidRequest
    result: ValidationResult


@dataclass(frozen=True, slots=True)
class LastError:
    """The latest error that was sent to a client. time: unix nanoseconds."""

    time: int
    transport: str
    message: str


class Receiver:
    """Accepts requests from all transports.

    Transports use `authenticator` and `limiter` before they read a request body, and `executor` to decompress and
    convert it. `authenticator` comes first, so that requests that wait with unknown tokens take no slots.
    """

    def __init__(
        self,
        pipelines: Iterable[Pipeline],
        metrics: CollectorMetrics,
        config: CollectorConfig,
        authenticator: Authenticator,
        service_names: ServiceNames | None = None,
        *,
        privacy: PrivacyStage | None = None,
        earliest_point: Callable[[int], int] = lambda _: 0,
        series_limits: SeriesLimits | None = None,
    ) -> None:
        self.authenticator = authenticator
        self.limiter = RequestLimiter(config.pending_bytes, config.max_requests)
        self.executor = FairExecutor()
        self.last_error: LastError | None = None
        # Logs use up their own rates, so that a flood of them does not block the spans of its tenant.
        self._rate_limiters = dict.fromkeys((TRACES, METRICS), RateLimiter(config.tenant_rates))
        self._rate_limiters[LOGS] = RateLimiter(config.tenant_rates)
        self._pipelines = {pipeline.signal: pipeline for pipeline in pipelines}
        self._service_names = service_names
        self._privacy = privacy or PrivacyStage(None, metrics)
        self._metrics = metrics
        self._max_items = config.max_items
        self._retention = config.rollup.retention
        self._earliest_point = earliest_point
        self._series_limits = series_limits
        self._outages: dict[type[Exception], Outage] = {}
        self._stop_deadline: float | None = None
        self._body_timeouts: set[asyncio.Timeout] = set()

    async def accept(self, request: Request) -> ValidationResult:
        """Validate a request, and return the result once its data is safe on disk. Raises RequestError."""
        self._require_running()
        self.check_rate(request.signal, request.tenant)
        return await self.store(await self.prepare(request))

    async def prepare(self, request: Request) -> PreparedRequest:
        """Validate a request, and count it towards the rate limit. Raises RequestError."""
        start = time.perf_counter()
        self._require_running()
        rate_limiter = self._rate_limiters[request.signal]
        rate_limiter.charge(request.tenant, bytes=len(request.body))
        received_at = time.time_ns()
        valid_request = await self._validate(request, received_at)
        result = valid_request.total
        if request.omitted is not None:
            result = ValidationResult.total([result, request.omitted])
        result = result.with_repairs(request.repairs)
        rate_limiter.charge(request.tenant, **{request.signal.item_name: result.items})
        return PreparedRequest(request, start, received_at, valid_request, result)

    async def store(self, prepared: PreparedRequest) -> ValidationResult:
        """Return the result of a request once its data is safe on disk. Raises RetryableError."""
        request, start, received_at, valid_request, result = prepared
        if result.items and len(valid_request.parts) > 1:
            # Shielded: if the client disconnects meanwhile, the remaining parts are still written.
            task = asyncio.create_task(self._write(request, received_at, valid_request, result))
            task.add_done_callback(_has_succeeded)  # otherwise asyncio would log its error
            await wait_shielded(task)
        elif result.items:
            await self._write(request, received_at, valid_request, result)
        elif result.repairs:
            self._count(request, result, is_duplicate=False)
        self._metrics.ack_seconds.observe(time.perf_counter() - start)
        return replace(result, message=self._privacy.without_quotations(result.message)) if result.message else result

    def check_rate(self, signal: OtlpSignal, tenant: str) -> None:
        """Raise RateLimitExceeded if a tenant sends too fast. Called before the body of a request is read."""
        try:
            self._rate_limiters[signal].check(tenant)
        except RateLimitExceeded:
            self._metrics.rate_limited.labels(self._metrics.tenants.label(tenant)).inc()
            raise

    def charge_invalid_body(self, signal: OtlpSignal, tenant: str, size: int) -> None:
        """Count an unreadable body towards the rate limit of its tenant, as `accept` does for readable ones."""
        self._rate_limiters[signal].charge(tenant, bytes=size)

    @asynccontextmanager
    async def body_timeout(self, slot: RequestSlot) -> AsyncIterator[None]:
        """Limit the time for reading a body. Raises RetryableError after it, if it must give way, or at a stop."""
        self._require_running()
        try:
            async with asyncio.timeout(_READ_TIMEOUT) as timeout:
                self._body_timeouts.add(timeout)
                try:
                    with self.limiter.uploading(slot, partial(_expire, timeout)):
                        yield
                finally:
                    self._body_timeouts.discard(timeout)
        except TimeoutError as error:
            self._require_running(error)
            if slot.eviction:
                raise slot.eviction from error
            message = f"the body did not arrive within {_READ_TIMEOUT} seconds"
            raise RetryableError(message, self.limiter.estimate_delay(), RetryCause.SLOW_BODY) from error

    def handle_error(self, signal: OtlpSignal, transport: str, exception: Exception) -> RequestError:
        """Count a refused request, and return the error to send to the client."""
        error = exception if isinstance(exception, RequestError) else self._convert_unexpected_error(exception)
        if isinstance(error, MalformedRequest):
            error = MalformedRequest(self._privacy.without_quotations(str(error)))
        self.last_error = LastError(time.time_ns(), transport, str(error))
        self._pipelines[signal].metrics.count_request(transport, ERROR_STATUS[type(error)].outcome)
        if isinstance(error, RetryableError):
            self._metrics.retryable_errors.labels(error.cause).inc()
        return error.with_traceback(None)  # it would keep the body in memory until the next garbage collection

    def _convert_unexpected_error(self, error: Exception) -> RetryableError:
        """Return a retryable error, so that senders keep their data. Log the first exception of each type."""
        if type(error) not in self._outages:
            self._outages[type(error)] = Outage()
            if self._privacy.has_rules:  # the message of the exception may quote the request
                frames = "".join(traceback.format_tb(error.__traceback__))
                logger.error("cannot accept a request, the sender will retry: %s\n%s", type(error).__name__, frames)
            else:
                logger.error("cannot accept a request, the sender will retry: %r", error, exc_info=error)
        delay = retry_delay(self._outages[type(error)].record_failure())
        return RetryableError("internal error, see the log of the collector", delay, RetryCause.FAILURE)

    def stop(self, seconds: float) -> None:
        """Refuse new requests, and those whose body is still being read. seconds: until the collector has stopped."""
        self._stop_deadline = time.monotonic() + seconds
        for timeout in self._body_timeouts:
            _expire(timeout)

    async def _validate(self, request: Request, received_at: int) -> ValidRequest:
        retention = getattr(self._retention, request.signal.retention_field)
        earliest = self._earliest_point(received_at // 10**6) if request.signal is METRICS else 0
        arrival = Arrival(received_at, max(received_at - retention * 10**9, earliest * 10**9))
        if len(request.body) < _INLINE_BYTES:
            return self._prepare(request, arrival)
        return await self.executor.run(request.tenant, len(request.body), self._prepare, request, arrival)

    def _prepare(self, request: Request, arrival: Arrival) -> ValidRequest:
        valid_request = validate_request(request.signal, request.body, self._max_items, arrival)
        valid_request = self._privacy.apply(request.signal, request.tenant, valid_request, arrival)
        if request.signal is METRICS:
            # Metrics keep their names, because the label `job` has the namespace already.
            return self._series_limits.apply(request.tenant, valid_request) if self._series_limits else valid_request
        if self._service_names is None:
            return valid_request
        qualify = partial(self._service_names.qualify, request.tenant, may_claim=request.signal is TRACES)
        parts = [(qualify(body), result) for body, result in valid_request.parts]
        return ValidRequest(parts, valid_request.total)

    async def _write(
        self, request: Request, received_at: int, valid_request: ValidRequest, result: ValidationResult
    ) -> None:
        """Write the parts of a request. If one fails, the sender repeats all, and the stored ones are recognized."""
        pipeline = self._pipelines[request.signal]
        is_duplicate = True
        write: Write | None = None
        append = partial(pipeline.append, request.tenant, is_retry=request.is_retry)
        # Each part gets another nanosecond, because the arrival of its first frame identifies a segment.
        for arrival, (body, part) in enumerate(valid_request.parts, received_at):
            if write is not None:
                await pipeline.wait_for(write)
            is_empty = not body or (part.body is not None and part.rejected == part.items)
            is_known, write = (False, None) if is_empty else append(body, arrival, part)
            is_duplicate &= is_known
        if write is not None:
            try:
                await pipeline.wait_for(write)
            except asyncio.CancelledError:  # the client has disconnected, but the request is still stored
                write.add_done_callback(partial(self._count_if_written, request, result, is_duplicate))
                raise
        self._count(request, result, is_duplicate)

    def _count_if_written(self, request: Request, result: ValidationResult, is_duplicate: bool, write: Write) -> None:
        if _has_succeeded(write):
            self._count(request, result, is_duplicate)

    def _count(self, request: Request, result: ValidationResult, is_duplicate: bool) -> None:
        metrics = self._pipelines[request.signal].metrics
        if is_duplicate:
            metrics.count_request(request.transport, "duplicate")
        else:
            metrics.count_accepted(request.tenant, request.transport, len(request.body), result)

    def _require_running(self, cause: Exception | None = None) -> None:
        """Raise RetryableError if the collector is stopping, with a delay until a new one may have started."""
        if self._stop_deadline is not None:
            delay = retry_delay(self._stop_deadline - time.monotonic())
            raise RetryableError("the collector is stopping", delay, RetryCause.STOPPING) from cause


def _expire(timeout: asyncio.Timeout) -> None:
    if not timeout.expired():
        timeout.reschedule(0)


def _has_succeeded(write: Write) -> bool:
    return not write.cancelled() and write.exception() is None
