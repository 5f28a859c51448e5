"""Tracing of ASGI and WSGI applications. Unlike OpenTelemetry's middleware, it leaves their responses as they are."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sized
from contextlib import suppress
from functools import partial
from types import FunctionType
from typing import Any

from wrapt import FunctionWrapper

from spanhouse_instrumentation.servers.handover import watch_frameworks
from spanhouse_instrumentation.servers.late_errors import ApplicationCall
from spanhouse_instrumentation.servers.request import Request

_END = object()


def trace_asgi(application: Any) -> Any:
    return _wrap(application, _call_asgi, ("scope", "receive", "send"))


def trace_wsgi(application: Any) -> Any:
    with suppress(Exception):  # a subclass can lack the usual attributes
        if _is_traced_flask(application):
            return application
    return _wrap(application, _call_wsgi, ("environ", "start_response"))


def create_request(
    method: str, target: str, protocol: str, headers: list[tuple[bytes, bytes]], *, is_secure: bool
) -> Request:
    """Return the request of a server that has neither interface. target: the path with the query."""
    watch_frameworks()
    path, _, query = target.partition("?")
    scope = {
        "method": method,
        "scheme": "https" if is_secure else "http",
        "http_version": protocol.removeprefix("HTTP/"),
        "query_string": query.encode("latin-1", "replace"),
        "headers": headers,
    }
    return Request(scope, path, has_baggage=any(name.lower() == b"baggage" for name, _ in headers))


def _is_traced_flask(application: Any) -> bool:
    """Return whether every request reaches Flask's instrumentation, so that even the handover can be saved."""
    match getattr(type(application).__call__, "__module__", ""):
        case "flask.app":
            return _is_traced_flask(application.wsgi_app)
        case "werkzeug.middleware.proxy_fix":
            return _is_traced_flask(application.app)
    return type(application) is FunctionType and application.__module__ == "opentelemetry.instrumentation.flask"


def _wrap(application: Any, call: Callable[..., Any], names: tuple[str, ...]) -> Any:
    # One server can pass its application to another, as gunicorn does to gevent.
    is_traced = type(application) is FunctionWrapper and application._self_wrapper.__module__ == __name__
    if is_traced or not callable(application):
        return application
    watch_frameworks()

    def handle(_wrapped: Any, _instance: Any, args: Any, kwargs: Any) -> Any:
        if not kwargs and len(args) == len(names) and _is_request(args[0]):
            return call(application, *args)
        if not args and kwargs.keys() == set(names) and _is_request(kwargs[names[0]]):  # as from Daphne
            return call(lambda *values: application(**dict(zip(names, values, strict=True))), **kwargs)
        return application(*args, **kwargs)

    # A proxy, because programs can get their application back from the server.
    return FunctionWrapper(application, handle)


def _is_request(scope: Any) -> bool:
    match scope:
        case {"wsgi.version": _} | {"type": "http" | "websocket", "path": _, "headers": Sized()}:  # not an iterator
            return True
    return False


async def _call_asgi(application: Any, scope: Any, receive: Any, send: Any) -> Any:
    has_baggage = any(name == b"baggage" for name, _ in scope["headers"])
    request = Request(scope, scope["path"], has_baggage=has_baggage)

    async def send_message(message: Any) -> None:
        kind = message.get("type")
        if kind in ("http.response.start", "websocket.http.response.start", "websocket.accept"):
            request.respond(message.get("status", 101))
        await send(message)
        # Background tasks do not belong to the duration. After an error page, its exception may still be raised.
        if kind == "http.response.body" and not message.get("more_body") and request.status_code < 500:
            request.finish()

    try:
        with request:
            return await application(scope, receive, send_message)
    finally:
        request.finish()


def _call_wsgi(application: Any, environ: Any, start_response: Any) -> Any:
    path = f"{environ.get('SCRIPT_NAME') or ''}{environ.get('PATH_INFO') or ''}"
    request = Request(environ, path, has_baggage="HTTP_BAGGAGE" in environ)

    def start(status: str, *args: Any, **kwargs: Any) -> Any:
        write = start_response(status, *args, **kwargs)
        request.respond(status[:3])
        return write

    with request, ApplicationCall():
        body = application(environ, start)
    if request.is_open and not _is_complete(body, environ.get("wsgi.file_wrapper")):
        return _SizedBody(request, body) if isinstance(body, Sized) else _Body(request, body)
    request.finish()
    return body


def _is_complete(body: Any, file_wrapper: Any) -> bool:
    """Return whether a body needs no further code of the program. Servers recognize these by type or identity."""
    is_file = isinstance(body, file_wrapper) if isinstance(file_wrapper, type) else hasattr(body, "read")
    return is_file or isinstance(body, (list, tuple, bytes))


class _Body:
    """The body of a WSGI response, whose parts are created in the trace context of the request."""

    def __init__(self, request: Request, body: Any) -> None:
        self._request = request
        self._body = body

    def __iter__(self) -> Iterator[Any]:
        with self._request:
            return iter(partial(self._next, iter(self._body)), _END)

    def _next(self, parts: Iterator[Any]) -> Any:
        with self._request:
            return next(parts, _END)

    def close(self) -> None:
        if hasattr(self._body, "close"):
            with self._request:
                self._body.close()
        self._request.finish()


class _SizedBody(_Body):
    def __len__(self) -> int:  # servers set Content-Length if there is a single part
        return len(self._body)
