"""Spans for requests of `http.client`, from sending the request until the response has been read."""

from __future__ import annotations

from collections.abc import Callable
from types import ModuleType
from typing import Any

from opentelemetry.context import get_current
from opentelemetry.instrumentation.utils import suppress_http_instrumentation
from opentelemetry.trace import Span
from wrapt import wrap_function_wrapper

from spanhouse_instrumentation.clients.headers import context_headers, to_text
from spanhouse_instrumentation.clients.http_span import end_span, start_span
from spanhouse_instrumentation.clients.responses import follow_response
from spanhouse_instrumentation.concurrency.threads import call_in
from spanhouse_instrumentation.errors import suppress_errors

_SPAN = "_spanhouse_span"
# A request of urllib3 that has no span yet was excluded on purpose.
_EXCLUDED_PACKAGES = ("urllib3.", "spanhouse_instrumentation.")


def trace_requests(client: ModuleType) -> None:
    wrap_function_wrapper(client, "HTTPConnection._send_output", _send)
    wrap_function_wrapper(client, "HTTPConnection.getresponse", _finish)
    wrap_function_wrapper(client, "HTTPConnection.close", _finish)


def exclude_urllib(request: ModuleType) -> None:
    """Leave the requests of urllib to its instrumentation, which has its own list of excluded URLs."""

    def do_open(send: Callable[..., Any], _handler: Any, args: Any, kwargs: Any) -> Any:
        with suppress_http_instrumentation():
            context = get_current()  # an immutable exception could not leave this block
        return call_in(context, send, *args, **kwargs)

    wrap_function_wrapper(request, "AbstractHTTPHandler.do_open", do_open)


def _send(send: Callable[..., None], connection: Any, args: Any, kwargs: Any) -> None:
    span = _start(connection)
    if span is None:
        send(*args, **kwargs)
        return
    try:
        send(*args, **kwargs)
    except BaseException as error:
        end_span(span, error=error)
        raise
    vars(connection)[_SPAN] = span


@suppress_errors(default=None)
def _start(connection: Any) -> Span | None:
    classes = (*type(connection).__mro__, connection.response_class)
    if any(getattr(cls, "__module__", "").startswith(_EXCLUDED_PACKAGES) for cls in classes):
        return None
    request_line, *header_lines = map(to_text, connection._buffer)
    method, target, _version = request_line.rsplit(" ", 2)
    url = _full_url(connection, target)
    span = start_span("http_client", method, url)
    if span is not None:
        existing_names = {line.partition(":")[0].lower() for line in header_lines}
        for name, value in context_headers(span, url, existing_names).items():
            connection._buffer.append(f"{name}: {value}".encode("latin-1"))
    return span


def _full_url(connection: Any, target: str) -> str:
    if target.startswith(("http://", "https://")):
        return target  # a request to a proxy
    scheme = "https" if connection.default_port == 443 else "http"
    host = str(connection._tunnel_host or connection.host)
    port = connection._tunnel_port or connection.port
    if ":" in host:
        host = f"[{host.strip('[]')}]"
    if port != connection.default_port:
        host = f"{host}:{port}"
    return f"{scheme}://{host}/{target.removeprefix('/')}"


def _finish(method: Callable[..., Any], connection: Any, args: Any, kwargs: Any) -> Any:
    span = vars(connection).pop(_SPAN, None)
    if span is None:
        return method(*args, **kwargs)
    try:
        response = method(*args, **kwargs)
    except BaseException as error:
        end_span(span, error=error)
        raise
    follow_response(span, response)
    end_span(span, response)
    return response
