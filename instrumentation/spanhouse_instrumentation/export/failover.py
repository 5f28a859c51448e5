"""Failover between several endpoints for spans, in order of preference."""

from __future__ import annotations

import time
from collections.abc import Sequence
from typing import Protocol

from spanhouse_instrumentation.errors import warn
from spanhouse_instrumentation.export.circuit_breaker import BreakerState, CircuitBreaker
from spanhouse_instrumentation.export.response import ExportResponse, ExportResult

_WARNING_INTERVAL = 60.0


class Endpoint(Protocol):
    """An endpoint that receives export requests over one protocol. name: the endpoint's URL for log messages."""

    name: str

    def send(self, compressed_body: bytes) -> ExportResponse:
        """Send an export request, compressed with gzip. If there is no response, return a retryable error."""

    def close(self) -> None:
        """Close the idle connections to the endpoint."""


class Failover:
    """A list of endpoints, of which the first available one receives each export request.

    Outages of an endpoint are logged at most once a minute. items: what the requests contain, for log messages.
    """

    def __init__(self, endpoints: Sequence[tuple[Endpoint, CircuitBreaker]], items: str = "spans") -> None:
        self.items = items
        self._endpoints = endpoints
        self._warning_times: dict[str, float] = {}
        self._logged_outages: set[str] = set()

    def send(self, compressed_body: bytes) -> tuple[ExportResponse, str]:
        """Return the response and the name of the first available endpoint, or a retryable error if there is none."""
        reason = "no endpoint is available"
        for endpoint, breaker in self._endpoints:
            if not breaker.allows_request():
                continue
            response = endpoint.send(compressed_body)
            if response.result is not ExportResult.RETRYABLE_ERROR:
                if breaker.record_success():
                    self._log_recovery(endpoint.name)
                return response, endpoint.name
            if breaker.record_failure(response.retry_after, timed_out=response.timed_out):
                self._log_outage(endpoint.name, response.reason)
            reason = f"{endpoint.name}: {response.reason}"
        return ExportResponse(ExportResult.RETRYABLE_ERROR, reason=reason), ""

    def seconds_until_retry(self) -> float:
        return min(breaker.seconds_until_retry() for _, breaker in self._endpoints)

    def breaker_states(self) -> dict[str, BreakerState]:
        return {endpoint.name: breaker.state for endpoint, breaker in self._endpoints}

    def close(self) -> None:
        for endpoint, _ in self._endpoints:
            endpoint.close()

    def _log_outage(self, name: str, reason: str) -> None:
        now = time.monotonic()
        if now < self._warning_times.get(name, now - _WARNING_INTERVAL) + _WARNING_INTERVAL:
            return
        self._warning_times[name] = now
        self._logged_outages.add(name)
        names = [endpoint.name for endpoint, _ in self._endpoints]
        fallbacks = names[names.index(name) + 1 :]
        consequence = f"trying {fallbacks[0]} next" if fallbacks else "there is no fallback endpoint left"
        warn(f"{name} does not accept {self.items} ({reason}); {consequence}")

    def _log_recovery(self, name: str) -> None:
        if name in self._logged_outages:
            self._logged_outages.discard(name)
            warn(f"{name} accepts {self.items} again")
