"""The query service as a Starlette application."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from functools import partial
from typing import Any

from prometheus_client import CollectorRegistry
from spanhouse_storage import Store
from starlette.applications import Starlette
from starlette.convertors import PathConvertor, register_url_convertor
from starlette.exceptions import HTTPException
from starlette.middleware import Middleware
from starlette.middleware.gzip import GZipMiddleware
from starlette.routing import Route

from spanhouse_query.compat import jaeger, prometheus, tempo
from spanhouse_query.compat.jaeger import JaegerAdapter
from spanhouse_query.compat.prometheus import PrometheusAdapter
from spanhouse_query.compat.tempo import TempoAdapter
from spanhouse_query.config import QueryConfig
from spanhouse_query.http_api.endpoint import Endpoint, EndpointAdapter
from spanhouse_query.http_api.middleware import DisconnectMiddleware, ResponseHeadersMiddleware
from spanhouse_query.http_api.openapi import openapi_endpoint
from spanhouse_query.http_api.problems import handle_http_exception
from spanhouse_query.internal_telemetry.endpoints import metrics_endpoint, probe_endpoints, status_endpoint
from spanhouse_query.internal_telemetry.metrics import QueryMetrics
from spanhouse_query.internal_telemetry.tracing import instrument
from spanhouse_query.metrics.queries import attributes, catalogue, query, query_range, trend
from spanhouse_query.service_map import diff, edge_series, service_map
from spanhouse_query.service_map.topology import topology
from spanhouse_query.services import heatmap, latency, services
from spanhouse_query.store_access.query_cache import QueryCache
from spanhouse_query.traces import attributes as span_attributes
from spanhouse_query.traces import errors, search
from spanhouse_query.traces import trace as trace_by_id
from spanhouse_query.traces.analysis import comparison, path_analysis, selection, trace_analysis
from spanhouse_query.web.plain_page import plain_page_endpoint
from spanhouse_query.web.stream import CountInserts, StopsWithin, runs_on, stream_endpoint
from spanhouse_query.web.web_page import web_page_routes

_ENDPOINT_MODULES = (
    services,
    service_map,
    diff,
    edge_series,
    topology,
    latency,
    heatmap,
    search,
    span_attributes,
    errors,
    comparison,  # before trace_by_id, whose path also matches
    trace_by_id,
    trace_analysis,
    path_analysis,
    selection,
    catalogue,
    attributes,
    query,
    query_range,
    trend,
)
_DEFAULT = QueryConfig()


class _TextConvertor(PathConvertor):
    """Any text in a URL path. Starlette's own type `path` stops at line breaks, which service names may contain."""

    regex = r"[\s\S]*"


register_url_convertor("path", _TextConvertor())


def create_app(
    store: Store,
    *,
    registry: CollectorRegistry,
    ingest: Callable[[], dict[str, Any]] | None = None,
    settings: QueryConfig = _DEFAULT,
    metrics: QueryMetrics | None = None,
    stops_within: StopsWithin = runs_on,
    count_inserts: CountInserts | None = None,
) -> Starlette:
    """Create the Starlette application of the query service. The caller closes the store.

    registry: Prometheus registry that /metrics exposes. The service adds its own metrics.
    ingest: function that returns the status of the collector in the same process, for /api/v1/status.
    metrics: the service's own metrics, if the registry already has them.
    stops_within: function that waits for some seconds and returns whether the process is stopping. Open event streams
        end then.
    count_inserts: function that counts inserts, if only this process inserts. Streams then query only after these.
    """
    web_page = web_page_routes()
    endpoints = [endpoint for module in _ENDPOINT_MODULES for endpoint in module.ENDPOINTS]
    endpoints += [
        status_endpoint(ingest, settings),
        stream_endpoint(store, stops_within, count_inserts),
        *probe_endpoints(ingest),
        metrics_endpoint(registry),
        plain_page_endpoint(settings, "/plain"),
    ]
    endpoints.append(openapi_endpoint([*endpoints, *prometheus.ENDPOINTS, *jaeger.ENDPOINTS, *tempo.ENDPOINTS]))
    if not web_page:
        endpoints.append(plain_page_endpoint(settings, "/"))
    metrics = metrics or QueryMetrics(registry, store)
    cache = QueryCache()

    def routes(adapter_type: type[EndpointAdapter], endpoints: Sequence[Endpoint]) -> Iterator[Route]:
        for endpoint in endpoints:
            adapter = adapter_type(endpoint, store, settings, cache, metrics.count_failure)
            handler = instrument(adapter.handle, endpoint.route, metrics) if endpoint.is_query else adapter.handle
            yield Route(endpoint.path, handler, methods=list(endpoint.methods))

    application = Starlette(
        routes=[
            *routes(EndpointAdapter, endpoints),
            *routes(PrometheusAdapter, prometheus.ENDPOINTS),
            *routes(JaegerAdapter, jaeger.ENDPOINTS),
            *routes(TempoAdapter, tempo.ENDPOINTS),
            *web_page,
        ],
        middleware=[
            Middleware(ResponseHeadersMiddleware),
            Middleware(DisconnectMiddleware),
            Middleware(GZipMiddleware, compresslevel=4),
        ],
        exception_handlers={HTTPException: partial(handle_http_exception, otlp_http=settings.otlp_http)},
    )
    application.router.redirect_slashes = False  # servers drop slashes at the end of paths
    return application
