"""Trace spans about the collector's own work, created only if that work is slow or fails.

Storing these spans is work too. If every insert created a span, an idle collector would never come to rest. Repeated
failures create one span in total, because nothing is exported while ClickHouse is down.
"""

import time
from collections.abc import Iterator, Mapping
from contextlib import contextmanager

from opentelemetry import trace

SLOW_SECONDS = 5.0

# Does nothing until the process sets a tracer provider. The proxy keeps the API from creating one from the environment.
tracer = trace.get_tracer("spanhouse_collector", tracer_provider=trace.ProxyTracerProvider())


@contextmanager
def trace_if_slow(name: str, attributes: Mapping[str, str | int], *, is_failing: bool = False) -> Iterator[None]:
    """Create a span for work that takes `SLOW_SECONDS` or raises an exception, unless it was failing already."""
    start, monotonic_start = time.time_ns(), time.perf_counter()
    try:
        yield
    except Exception as error:
        if not is_failing:
            _create_span(name, start, attributes, error)
        raise
    if time.perf_counter() - monotonic_start >= SLOW_SECONDS:
        _create_span(name, start, attributes)


def _create_span(name: str, start: int, attributes: Mapping[str, str | int], error: Exception | None = None) -> None:
    span = tracer.start_span(name, start_time=start, attributes=dict(attributes))
    if error is not None:
        span.record_exception(error)
        span.set_status(trace.StatusCode.ERROR, str(error))
    span.end()
