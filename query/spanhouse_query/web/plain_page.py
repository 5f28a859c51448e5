"""Plain page with the services, calls and traces of the last hour. It works without scripts."""

from collections.abc import Callable
from html import escape
from importlib.resources import files
from string import Template
from typing import Any
from urllib.parse import quote, urlencode

from spanhouse_access.roles import Action
from spanhouse_runtime.units import humanize_duration
from starlette.responses import Response

from spanhouse_query.config import QueryConfig
from spanhouse_query.http_api.endpoint import Endpoint, RequestContext
from spanhouse_query.http_api.parameters import NoParameters
from spanhouse_query.service_map.answer import NodeType
from spanhouse_query.service_map.service_map import ServiceMapParameters, read_service_map
from spanhouse_query.services.services import Service, ServicesAnswer, ServicesParameters, services
from spanhouse_query.store_access.reader import Sampling
from spanhouse_query.traces.search import ListParameters, search
from spanhouse_query.web.map_drawing import draw_map
from spanhouse_query.web.path_prefix import add_prefix

_TEMPLATE = Template((files(__package__) / "plain_page.html").read_text("utf-8"))


async def page(context: RequestContext, parameters: NoParameters) -> Response:
    validation = {"now": context.reader.now}
    listing = await services(context, ServicesParameters.model_validate({}, context=validation))
    body = await _tables(context, listing, validation) if listing.services else _instructions(context.settings)
    headers = {
        "Content-Security-Policy": "default-src 'none'; style-src 'unsafe-inline'",
        "Cache-Control": "no-store",
    }
    html = add_prefix(_TEMPLATE.substitute(body=body), context.access.config.path_prefix)
    return Response(html, headers=headers, media_type="text/html")


async def _tables(context: RequestContext, listing: ServicesAnswer, validation: dict[str, Any]) -> str:
    graph = await read_service_map(context, ServiceMapParameters.model_validate({}, context=validation))
    latest = await search(context, ListParameters.model_validate({"limit": 20}, context=validation))
    edges, sampling = graph.edges, graph.meta.sampling
    return "".join(
        [
            _section(
                "Services",
                _sampling_note(listing.meta.sampling, "requests") + _table(_SERVICE_COLUMNS, listing.services),
            ),
            _section("Service map", _sampling_note(sampling, "calls") + draw_map(edges) + _table(_EDGE_COLUMNS, edges)),
            _section("Latest traces", _table(_TRACE_COLUMNS, latest.traces)),
        ]
    )


def _section(title: str, content: str) -> str:
    return f"<section><h2>{title}</h2>{content}</section>"


def _sampling_note(sampling: Sampling | None, unit: str) -> str:
    if sampling is None:
        return ""
    return (
        f"<p><small>Traffic is sampled: numbers and percentiles are estimated from {sampling.stored} of "
        f"{sampling.adjusted} {unit}.</small></p>"
    )


type Column = tuple[str, Callable[[Any], str]]


def _table(columns: list[Column], rows: list[Any]) -> str:
    head = "".join(f"<th>{name}</th>" for name, _ in columns)
    body = "".join(f"<tr>{''.join(f'<td>{cell(row)}</td>' for _, cell in columns)}</tr>" for row in rows)
    return f"<div class=scroll><table><thead><tr>{head}</tr></thead><tbody>{body}</tbody></table></div>"


def _service_link(name: str) -> str:
    return f'<a href="/api/v1/services/{quote(name, safe="")}/operations">{escape(name)}</a>'


def _traces_link(service: Service) -> str:
    return f'<a href="/api/v1/traces?{urlencode({"service": service.service, "sort": "duration"})}">slowest traces</a>'


def _trace_link(trace_id: str, text: str = "") -> str:
    return f'<a href="/api/v1/traces/{trace_id}">{escape(text) or trace_id[:8]}</a>'


def _error_count(errors: int, total: int) -> str:
    share = f"{100 * errors / total:.1f} %" if total else ""
    return f"<span class=bad>{errors} ({share})</span>" if errors else "0"


_SERVICE_COLUMNS: list[Column] = [
    ("Service", lambda row: _service_link(row.service)),
    ("Requests", lambda row: f"{row.requests}"),
    ("per s", lambda row: f"{row.rate:.3g}"),
    ("Errors", lambda row: _error_count(row.errors, row.requests)),
    ("p50", lambda row: humanize_duration(row.latency_ns.p50)),
    ("p90", lambda row: humanize_duration(row.latency_ns.p90)),
    ("p95", lambda row: humanize_duration(row.latency_ns.p95)),
    ("p99", lambda row: humanize_duration(row.latency_ns.p99)),
    ("max", lambda row: humanize_duration(row.latency_ns.max)),
    ("", _traces_link),
]


def _node(name: str, node_type: NodeType) -> str:
    return _service_link(name) if node_type == "service" else f"{escape(name)} <small>{node_type}</small>"


_EDGE_COLUMNS: list[Column] = [
    ("From", lambda row: _node(row.client, row.client_type)),
    ("To", lambda row: _node(row.server, row.server_type)),
    ("Connection", lambda row: row.connection),
    ("Calls", lambda row: f"{row.calls}"),
    ("Errors", lambda row: _error_count(row.errors, row.calls)),
    ("Caller p50", lambda row: humanize_duration(row.client_ns.p50)),
    ("p95", lambda row: humanize_duration(row.client_ns.p95)),
    ("Callee p50", lambda row: humanize_duration(row.server_ns.p50)),
    ("p95", lambda row: humanize_duration(row.server_ns.p95)),
    ("Network wait p95", lambda row: "-" if row.connection == "messaging" else humanize_duration(row.gap_ns.p95)),
    ("Queue wait p95", lambda row: humanize_duration(row.gap_ns.p95) if row.connection == "messaging" else "-"),
    ("Traces", lambda row: " ".join(map(_trace_link, row.exemplars))),
]
_TRACE_COLUMNS: list[Column] = [
    ("Trace", lambda row: _trace_link(row.trace_id, f"{row.root_service} {row.root_operation}")),
    ("Duration", lambda row: humanize_duration(row.duration_ns)),
    ("Spans", lambda row: f"{row.spans}"),
    ("Errors", lambda row: _error_count(row.errors, row.spans)),
    ("Services", lambda row: escape(", ".join(row.services))),
]


def _instructions(settings: QueryConfig) -> str:
    http = escape(settings.public_otlp_url or settings.otlp_http or "http://127.0.0.1:4318")
    grpc = f" (OTLP/gRPC at <code>{escape(settings.otlp_grpc)}</code>)" if settings.otlp_grpc else ""
    commands = (
        f"export OTEL_EXPORTER_OTLP_ENDPOINT={http}\n"
        "export OTEL_EXPORTER_OTLP_PROTOCOL=http/protobuf\n"
        "export OTEL_SERVICE_NAME=my-service\n"
        "opentelemetry-instrument python my_service.py"
    )
    return (
        "<section><h2>No spans in the last hour</h2><p>Point any OpenTelemetry SDK at this server"
        f"{grpc}, for example:</p><pre>{commands}</pre>"
        "<p>Services appear here about a second after their first spans have arrived.</p></section>"
    )


ENDPOINTS = [
    Endpoint(
        "GET /plain",
        page,
        "Plain page with the services, calls and traces of the last hour",
        Action.READ,
        prefix="",
        media_types={"text/html": {"type": "string"}},
    ),
]
