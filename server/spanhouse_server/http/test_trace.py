"""The HTTP endpoint that creates and stores an example trace, for users who have no instrumented application yet."""

import secrets
import time
from functools import cache
from typing import Any

import orjson
from spanhouse_access.roles import Action
from spanhouse_collector import Collector
from spanhouse_query.http_api.endpoint import Endpoint, RequestContext
from spanhouse_query.http_api.parameters import NoParameters
from spanhouse_runtime.units import MILLISECOND_NS
from spanhouse_storage.tenant import TENANT_HEADER
from starlette.datastructures import MutableHeaders
from starlette.responses import Response
from starlette.types import ASGIApp, Message, Receive, Scope, Send

_SERVER, _CLIENT = 2, 3


class ExampleTraces:
    """Sends generated traces to the receiver, with its usual limits."""

    def __init__(self, collector: Collector) -> None:
        self._collector = collector
        self._issue_key = cache(collector.authenticator.issue_key)

    async def send_test_trace(self, context: RequestContext, parameters: NoParameters) -> Response:
        tenant, headers = context.reader.tenant, context.origin.headers
        if context.identity.grants.allow(Action.SEND_TEST_TRACE, tenant):
            credentials = {"Authorization": f"Bearer {self._issue_key(tenant)}", TENANT_HEADER: tenant}
        else:  # `access` is open, and the receiver decides
            credentials = {name: headers[name] for name in ("Authorization", TENANT_HEADER) if name in headers}
        return _ReceiverResponse(self._collector.http_app, credentials)


class _ReceiverResponse(Response):
    """The response of the application that receives OTLP over HTTP, to a request with a new example trace."""

    def __init__(self, otlp_app: ASGIApp, credentials: dict[str, str]) -> None:
        super().__init__()
        self._otlp_app = otlp_app
        self._request_headers = MutableHeaders({**credentials, "Content-Type": "application/json"}).raw

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        trace_id = secrets.token_hex(16)
        body = orjson.dumps(_export_request(trace_id, time.time_ns()))

        async def receive_trace() -> Message:
            return {"type": "http.request", "body": body}

        async def send_with_location(message: Message) -> None:
            if message["type"] == "http.response.start" and message["status"] == 200:
                MutableHeaders(scope=message)["Location"] = f"/traces/{trace_id}"
            await send(message)

        otlp_scope = {**scope, "path": "/v1/traces", "raw_path": b"/v1/traces", "headers": self._request_headers}
        await self._otlp_app(otlp_scope, receive_trace, send_with_location)


def _export_request(trace_id: str, now: int) -> dict[str, Any]:
    """Return an OTLP/JSON request with a trace that ends `now`, in which `test-page` calls `test-service`."""
    start = now - 100 * MILLISECOND_NS
    page_id, client_id, server_id = (secrets.token_hex(8) for _ in range(3))

    def span(name: str, kind: int, span_id: str, parent_id: str, offset: int, duration: int) -> dict[str, Any]:
        times = {
            "startTimeUnixNano": str(start + offset * MILLISECOND_NS),
            "endTimeUnixNano": str(start + (offset + duration) * MILLISECOND_NS),
        }
        return {"traceId": trace_id, "spanId": span_id, "parentSpanId": parent_id, "name": name, "kind": kind, **times}

    page = [span("GET /", _SERVER, page_id, "", 0, 100), span("GET", _CLIENT, client_id, page_id, 10, 80)]
    service = [span("GET /hello", _SERVER, server_id, client_id, 20, 60)]
    return {"resourceSpans": [_resource_spans("test-page", page), _resource_spans("test-service", service)]}


def _resource_spans(service: str, spans: list[dict[str, Any]]) -> dict[str, Any]:
    name = {"key": "service.name", "value": {"stringValue": service}}
    return {"resource": {"attributes": [name]}, "scopeSpans": [{"scope": {"name": "spanhouse"}, "spans": spans}]}


ENDPOINTS = [
    Endpoint(
        "POST /test-trace",
        ExampleTraces.send_test_trace,
        "Send an example trace to the receiver, whose response and errors are those of OTLP",
        Action.SEND_TEST_TRACE,
        media_types={"application/json": {"type": "object"}},
        response_headers={"Location": "The web page of the trace."},
        error_statuses=(415,),
        is_query=False,
    ),
]
