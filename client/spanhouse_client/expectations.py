"""Assertions for integration tests about the traces of the services under test.

Each function waits, because spans arrive a second or two after a request. If the expected data does not arrive in time,
it raises AssertionError and shows the data that did.
"""

import time
from collections.abc import Callable
from datetime import timedelta
from typing import Any, TypeVar

from spanhouse_client.client import ApiError, Spanhouse
from spanhouse_client.trace import Trace, limits_counts

WITHIN = 15.0
QUIET = 6.0
"""SDKs send their spans every five seconds."""
_POLL_INTERVAL = 0.25
_T = TypeVar("_T")


def expect_edge(
    spanhouse: Spanhouse, client: str, server: str, *, within: float = WITHIN, **parameters: Any
) -> dict[str, Any]:
    """Wait until the service map shows calls from `client` to `server`, and return this edge of the map.

    within: maximum number of seconds to wait. parameters: query parameters for `Spanhouse.edges`.
    """

    def find_edge() -> tuple[dict[str, Any] | None, str]:
        edges = spanhouse.edges(**parameters)
        calls = ", ".join(f"{edge['client']} → {edge['server']}" for edge in edges) or "none"
        edge = next((edge for edge in edges if (edge["client"], edge["server"]) == (client, server)), None)
        return edge, f"{client} does not call {server}; calls: {calls}"

    return _poll(find_edge, within)


def expect_latency(
    spanhouse: Spanhouse,
    service: str,
    operation: str,
    *,
    below: timedelta,
    percentile: str = "p95",
    requests: int = 1,
    within: float = WITHIN,
    **parameters: Any,
) -> dict[str, Any]:
    """Wait until an operation has enough requests and a latency below a limit, and return the operation.

    below: limit for the latency percentile.
    percentile: p50, p90, p95, p99 or max.
    requests: minimum number of requests.
    within: maximum number of seconds to wait.
    parameters: query parameters for `Spanhouse.operations`.
    """
    limit = below // timedelta(microseconds=1) * 1000

    def find_operation() -> tuple[dict[str, Any] | None, str]:
        operations = spanhouse.operations(service, **parameters)
        candidates = [candidate for candidate in operations if candidate["operation"] == operation]
        if sum(candidate["requests"] for candidate in candidates) < requests:
            names = ", ".join(f"{other['operation']} ({other['requests']})" for other in operations) or "none"
            return None, f"{service} has not had {requests} requests of {operation}; operations: {names}"
        slowest = max(candidates, key=lambda candidate: candidate["latency_ns"][percentile])
        latency = slowest["latency_ns"][percentile]
        reason = (
            f"{percentile} of {service}: {operation} is {latency / 1e6:.1f} ms, which is not below {limit / 1e6:.1f} ms"
        )
        return slowest if latency < limit else None, reason

    return _poll(find_operation, within)


def expect_trace(
    spanhouse: Spanhouse, trace_id: str, shape: str, *, within: float = WITHIN, quiet: float = QUIET
) -> Trace:
    """Wait until a trace contains the expected tree of spans, and return the trace.

    shape: expected spans as indented text, see `Trace.has_shape`. within: maximum number of seconds to wait.
    quiet: if the shape limits a number of spans, the seconds after which the trace must still have it.
    """

    def find_trace() -> tuple[Trace | None, str]:
        try:
            trace = spanhouse.trace(trace_id)
            groups = spanhouse.get(f"/api/v1/traces/{trace_id}/analysis", calls="true")["calls"]
        except ApiError as error:
            if error.status != 404:
                raise
            return None, f"there is no trace {trace_id}"
        steps = {span_id: group["step"] for group in groups for span_id in group["spans"]}
        for span in trace.spans:
            span.step = steps.get(span.id, "")
        return (trace if trace.has_shape(shape) else None), f"the trace has another shape:\n{trace.shape}"

    trace = _poll(find_trace, within)
    if not limits_counts(shape):
        return trace
    time.sleep(quiet)  # the calls that exceed a limit may still be on their way
    return _poll(find_trace, 0)


def _poll(find: Callable[[], tuple[_T | None, str]], seconds: float) -> _T:
    """Call `find` repeatedly until it returns a value, and return that value.

    find: function that returns a value or None, and the reason why there is no value yet.
    seconds: time after which an AssertionError with the latest reason is raised.
    """
    deadline = time.monotonic() + seconds
    while True:
        value, reason = find()
        if value is not None:
            return value
        if time.monotonic() >= deadline:
            raise AssertionError(reason)
        time.sleep(_POLL_INTERVAL)
