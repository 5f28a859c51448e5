"""Server spans for Twisted's web server. A request lasts until it is finished or its connection is lost."""

from __future__ import annotations

from functools import partial
from types import ModuleType
from typing import Any
from weakref import WeakKeyDictionary

from opentelemetry.context import get_current
from wrapt import wrap_function_wrapper

from spanhouse_instrumentation.call_hooks import call_before
from spanhouse_instrumentation.concurrency.threads import call_in
from spanhouse_instrumentation.errors import suppress_errors
from spanhouse_instrumentation.servers.interfaces import create_request
from spanhouse_instrumentation.servers.request import Request, find_request

# By Twisted's request. Not an attribute of it, because `twisted.web.distrib` serializes these.
_requests: WeakKeyDictionary[Any, Request] = WeakKeyDictionary()


def trace_requests(http: ModuleType) -> None:
    wrap_function_wrapper(http, "Request.requestReceived", _call_handler)
    call_before(http, "Request.finish", _finish)
    call_before(http, "Request.connectionLost", _abandon)


def record_failures(server: ModuleType) -> None:
    call_before(server, "Request.processingFailed", _fail)


def trace_thread_pool(threadpool: ModuleType) -> None:
    wrap_function_wrapper(threadpool, "ThreadPool.callInThreadWithCallback", _call_in_thread)


def _call_handler(receive: Any, web_request: Any, args: Any, kwargs: Any) -> Any:
    if (request := _start(web_request, *args, **kwargs)) is None:
        return receive(*args, **kwargs)
    with request:
        return receive(*args, **kwargs)


@suppress_errors(default=None)
def _start(web_request: Any, command: bytes, path: bytes, version: bytes) -> Request | None:
    if any(base.__module__.startswith("daphne.") for base in type(web_request).__mro__):  # its application is traced
        return None
    headers = [(name, value) for name, values in web_request.requestHeaders.getAllRawHeaders() for value in values]
    method, target, protocol = (part.decode("latin-1") for part in (command, path, version))
    _requests[web_request] = create_request(method, target, protocol, headers, is_secure=web_request.isSecure())
    return _requests[web_request]


def _finish(web_request: Any) -> None:
    if request := _requests.get(web_request):
        request.respond(web_request.code)
        _end(web_request)


def _fail(web_request: Any, reason: Any) -> None:
    if request := _requests.get(web_request):
        request.respond(web_request.code if web_request.startedWriting else 500)
        _end(web_request, reason.value)


def _abandon(web_request: Any, *_: Any, **__: Any) -> None:
    (_finish if web_request.startedWriting else _end)(web_request)


def _end(web_request: Any, error: BaseException | None = None) -> None:
    if request := _requests.pop(web_request, None):
        request.route = request.route or _find_route(web_request)
        request.finish(error)


@suppress_errors(default="")
def _find_route(web_request: Any) -> str:
    """Return the part of the path that `putChild` has registered, as `/orders/*` for `/orders/7`."""
    resource = getattr(getattr(web_request, "site", None), "resource", None)
    route = ""
    for segment in web_request.path.split(b"/")[1:]:
        resource = getattr(resource, "children", {}).get(segment)
        if resource is None:
            return route and f"{route}/*"
        route += f"/{segment.decode('latin-1')}"
    return route


def _call_in_thread(call: Any, _pool: Any, args: Any, kwargs: Any) -> Any:
    """Run a function of `deferToThread`, or a WSGI application, in the trace context of its request."""
    if len(args) > 1 and find_request():
        args = (args[0], partial(call_in, get_current(), args[1]), *args[2:])
    return call(*args, **kwargs)
