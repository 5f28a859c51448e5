"""The features of the query service, and the Starlette application that serves operations."""

import time
from collections.abc import Callable, Iterable, Mapping
from functools import partial
from typing import Any

from prometheus_client import CollectorRegistry
from spanhouse_access.config import AccessConfig
from spanhouse_access.control import AccessControl
from spanhouse_runtime.turns import Turns
from spanhouse_storage import Store
from starlette.applications import Starlette
from starlette.convertors import PathConvertor, StringConvertor, register_url_convertor
from starlette.exceptions import HTTPException
from starlette.middleware import Middleware
from starlette.middleware.gzip import DEFAULT_EXCLUDED_CONTENT_TYPES, GZipMiddleware
from starlette.requests import Request
from starlette.responses import Response
from starlette.routing import Route

from spanhouse_query.access import endpoints as accounts
from spanhouse_query.access import provider
from spanhouse_query.alerts_source import AlertsSource
from spanhouse_query.analyze import endpoints as analyze
from spanhouse_query.compat import jaeger, loki, prometheus, tempo
from spanhouse_query.compat.prometheus import subscriptions
from spanhouse_query.config import QueryConfig
from spanhouse_query.dashboards import http_api as dashboards
from spanhouse_query.dashboards import saved_views
from spanhouse_query.dashboards.shipped.catalogue import shipped_dashboards
from spanhouse_query.databases import endpoints as databases
from spanhouse_query.documents import Documents
from spanhouse_query.errors import details as error_details
from spanhouse_query.errors import endpoints as errors
from spanhouse_query.errors import states as error_states
from spanhouse_query.explain import endpoints as explain
from spanhouse_query.export import endpoints as export
from spanhouse_query.export import parquet
from spanhouse_query.http_api import openapi
from spanhouse_query.http_api.adapter import EndpointAdapter
from spanhouse_query.http_api.endpoint import Endpoint, bind
from spanhouse_query.http_api.event_stream import StopsWithin, runs_on
from spanhouse_query.http_api.middleware import DisconnectMiddleware, ResponseHeadersMiddleware
from spanhouse_query.http_api.operations import Operations
from spanhouse_query.http_api.problems import handle_http_exception
from spanhouse_query.important_traces import endpoints as important_traces
from spanhouse_query.instrumentation import endpoints as instrumentation
from spanhouse_query.internal_telemetry import endpoints as status
from spanhouse_query.internal_telemetry.metrics import QueryMetrics
from spanhouse_query.internal_telemetry.tracing import RequestHandler, instrument
from spanhouse_query.logs import endpoints as logs
from spanhouse_query.metrics.queries import endpoints as metric_queries
from spanhouse_query.pods import endpoints as pods
from spanhouse_query.queues import endpoints as queues
from spanhouse_query.service_map import endpoints as service_map
from spanhouse_query.services import endpoints as services
from spanhouse_query.sql import endpoints as sql
from spanhouse_query.topology import endpoints as topology
from spanhouse_query.traces import endpoints as traces
from spanhouse_query.web import link_templates, stream
from spanhouse_query.web.stream import CountInserts
from spanhouse_query.web.web_page import web_page_routes, with_not_found_page

_DEFAULT = QueryConfig()
_COMPRESSED_TYPES = (*DEFAULT_EXCLUDED_CONTENT_TYPES, parquet.MEDIA_TYPE)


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
    more_endpoints: Iterable[Endpoint] = (),
    alerts: AlertsSource | None = None,
    access: AccessControl | None = None,
    clock: Callable[[], int] = time.time_ns,
) -> Starlette:
    """Create the Starlette application of the query service. The caller closes the store.

    registry: Prometheus registry that /metrics exposes. The service adds its own metrics.
    ingest: function that returns the status of the collector in the same process, for /api/v1/status.
    metrics: the service's own metrics, if the registry already has them.
    stops_within: function that waits for some seconds and returns whether the process is stopping. Open event streams
        end then.
    count_inserts: function that counts inserts, if only this process inserts. Streams then query only after these.
    more_endpoints: endpoints of other packages.
    alerts: the state of alerting, for /api/v1/status and /api/v1/stream.
    access: the access control of the process. By default everybody can read, and local requests can write.
    clock: function that returns the time of a request in Unix nanoseconds.
    """
    operations = Operations(store, settings, access or AccessControl(store, AccessConfig(), registry), clock=clock)
    process = status.Process(registry, ingest, alerts)
    return assemble_app(operations, process, more_endpoints, metrics, stops_within, count_inserts)


def assemble_app(
    operations: Operations,
    process: status.Process,
    more_endpoints: Iterable[Endpoint],
    metrics: QueryMetrics | None = None,
    stops_within: StopsWithin = runs_on,
    count_inserts: CountInserts | None = None,
) -> Starlette:
    """Register the features of query and more endpoints, and return the application that serves them.

    `create_app` describes the optional arguments.
    """
    metrics = metrics or QueryMetrics(process.registry, operations.store)
    _add_features(operations, process, metrics, stops_within, count_inserts)
    operations.add(more_endpoints)
    return _http_app(operations, metrics)


def _add_features(
    operations: Operations,
    process: status.Process,
    metrics: QueryMetrics,
    stops_within: StopsWithin,
    count_inserts: CountInserts | None,
) -> None:
    store, access = operations.store, operations.access
    features = (services, service_map, databases, queues, traces, errors, logs, explain, metric_queries, topology)
    for feature in (*features, accounts, instrumentation, analyze, pods, export):
        operations.add(feature.ENDPOINTS)
    operations.add(bind(sql.ENDPOINTS, store.open_pool(2, store.queries.limits, reads_telemetry=True)))
    pool = store.open_pool(2, store.queries.limits)  # saving must not wait for the queries of panels
    operations.add(bind(dashboards.ENDPOINTS, dashboards.Dashboards(Documents(pool, "dashboard"), shipped_dashboards)))
    operations.add(bind(saved_views.ENDPOINTS, Documents(pool, "view")))
    operations.add(bind(error_details.STATE_ENDPOINTS, Documents(pool, error_states.KIND)))
    operations.add(bind(link_templates.ENDPOINTS, Documents(pool, link_templates.KIND)))
    operations.add(important_traces.ENDPOINTS)
    operations.add(bind(status.ENDPOINTS, process))
    operations.add(bind(stream.ENDPOINTS, stream.FreshnessCache(store, count_inserts), process.alerts, stops_within))
    evaluations = Turns(store.queries.size, spare=store.queries.size)
    feeds = subscriptions.Subscriptions(operations, stops_within, metrics.count_failure, evaluations)
    operations.add(bind(subscriptions.ENDPOINTS, feeds))
    operations.add(bind(openapi.ENDPOINTS, openapi.OpenApi(operations)))
    operations.add([*prometheus.ENDPOINTS, *jaeger.ENDPOINTS, *tempo.ENDPOINTS, *loki.ENDPOINTS])
    if access.config.provider is not None:
        operations.add(bind(provider.ENDPOINTS, provider.ProviderSignIn(access, access.config.provider)))


def _http_app(operations: Operations, metrics: QueryMetrics) -> Starlette:
    """Return an application that serves the web page and the operations that are registered now."""
    prefix = operations.access.config.path_prefix
    endpoints, web_page, settings = operations.in_routing_order(), web_page_routes(prefix=prefix), operations.settings
    handlers: dict[str, dict[str, RequestHandler]] = {}
    for endpoint in endpoints:
        adapter = (endpoint.adapter or EndpointAdapter)(endpoint, operations, metrics.count_failure)
        handler = instrument(adapter.handle, endpoint.route, metrics) if endpoint.is_query else adapter.handle
        handlers.setdefault(endpoint.path, {}).update(dict.fromkeys(endpoint.methods, handler))
    application = Starlette(
        routes=[*(_route(path, by_method) for path, by_method in handlers.items()), *web_page],
        middleware=[
            Middleware(ResponseHeadersMiddleware),
            Middleware(DisconnectMiddleware),
            Middleware(GZipMiddleware, compresslevel=4, exclude_content_types=_COMPRESSED_TYPES),
        ],
        exception_handlers={
            HTTPException: with_not_found_page(
                partial(handle_http_exception, otlp_http=settings.public_otlp_url or settings.otlp_http),
                prefix=prefix,
            )
        },
    )
    application.router.redirect_slashes = False  # servers drop slashes at the end of paths
    return application


class _TraceIdConvertor(StringConvertor):
    """Matches also the forms of trace ids that contain slashes. Routes see an escaped slash as a slash."""

    regex = r"[^/]+|[\w+/]{22}==|[\w+/]{11}=|[^/]*[0-9a-fA-F]{32}/\d+(?:;o=\d)?|projects/[^/]+/traces/[0-9a-fA-F]{32}"


register_url_convertor("trace_id", _TraceIdConvertor())


def _route(path: str, by_method: Mapping[str, RequestHandler]) -> Route:
    """Return one route for all methods of a path, so that the error for another method names them all."""

    async def handle(request: Request) -> Response:
        return await by_method["GET" if request.method == "HEAD" else request.method](request)

    return Route(path.replace("{trace_id}", "{trace_id:trace_id}"), handle, methods=list(by_method))
