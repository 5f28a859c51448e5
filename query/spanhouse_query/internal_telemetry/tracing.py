"""OpenTelemetry traces of the query service's own requests and queries.

OpenTelemetry's defaults read OTEL_* variables and raise if one names something that is not installed. These variables
are meant for traced applications and must not keep Spanhouse from starting. So this module does not use the defaults.
"""

import time
from collections.abc import Awaitable, Callable
from contextlib import AbstractContextManager

from anyio import get_cancelled_exc_class
from opentelemetry import trace
from opentelemetry.trace.propagation.tracecontext import TraceContextTextMapPropagator
from starlette.requests import Request
from starlette.responses import Response

from spanhouse_query.internal_telemetry.metrics import QueryMetrics
from spanhouse_query.tracer import tracer

_propagator = TraceContextTextMapPropagator()

type RequestHandler = Callable[[Request], Awaitable[Response]]


def instrument(handler: RequestHandler, route: str, metrics: QueryMetrics) -> RequestHandler:
    """Create a SERVER span for each request, and count it in the metrics. route: URL path of the endpoint."""

    async def handle(request: Request) -> Response:
        start_time = time.perf_counter()
        with metrics.running.track_inprogress(), _server_span(request, route) as span:
            try:
                response = await handler(request)
            except get_cancelled_exc_class():
                metrics.abandoned.labels(route).inc()
                raise
            span.set_attribute("http.response.status_code", response.status_code)
            if response.status_code >= 500:
                span.set_status(trace.StatusCode.ERROR)
        metrics.requests.labels(route, str(response.status_code)).inc()
        metrics.duration.labels(route).observe(time.perf_counter() - start_time)
        return response

    return handle


def _server_span(request: Request, route: str) -> AbstractContextManager[trace.Span]:
    return tracer.start_as_current_span(
        f"{request.method} {route}",
        context=_propagator.extract(request.headers),
        kind=trace.SpanKind.SERVER,
        attributes={
            "http.request.method": request.method,
            "http.route": route,
            "url.path": request.url.path,
            "url.query": request.url.query,
            "url.scheme": request.url.scheme,
        },
    )
