"""Server spans for the standard library's `http.server`, and for `xmlrpc.server`, which is built on it."""

from __future__ import annotations

from contextlib import ExitStack
from contextvars import ContextVar
from types import ModuleType
from typing import Any

from wrapt import wrap_function_wrapper

from spanhouse_instrumentation.call_hooks import call_after, call_before
from spanhouse_instrumentation.lifecycle.open_spans import record_error
from spanhouse_instrumentation.servers.interfaces import create_request
from spanhouse_instrumentation.servers.request import find_request

# The stack that ends the request. That can only start when its headers are read, since a connection may be idle.
_exit_stack: ContextVar[ExitStack | None] = ContextVar(__name__, default=None)


def trace_handlers(server: ModuleType) -> None:
    wrap_function_wrapper(server, "BaseHTTPRequestHandler.handle_one_request", _call_handler)
    call_after(server, "BaseHTTPRequestHandler.parse_request", _start_request)
    call_before(server, "BaseHTTPRequestHandler.send_response_only", _store_status)


def trace_procedures(server: ModuleType) -> None:
    wrap_function_wrapper(server, "SimpleXMLRPCDispatcher._dispatch", _call_procedure)


def _call_handler(handle: Any, handler: Any, args: Any, kwargs: Any) -> Any:
    # Werkzeug's application is traced. So are those of wsgiref and Django, whose handlers do not call this method.
    if hasattr(type(handler), "run_wsgi"):
        return handle(*args, **kwargs)
    with ExitStack() as stack:
        stack.callback(_exit_stack.reset, _exit_stack.set(stack))
        return handle(*args, **kwargs)


def _start_request(handler: Any, is_valid: bool) -> None:
    if is_valid and (stack := _exit_stack.get()):
        headers = [(name.encode(), str(value).encode("latin-1", "replace")) for name, value in handler.headers.items()]
        is_secure = hasattr(getattr(handler, "connection", None), "cipher")
        request = create_request(handler.command, handler.path, handler.request_version, headers, is_secure=is_secure)
        stack.callback(request.finish)
        stack.enter_context(request)


def _store_status(_handler: Any, code: int, *_: Any, **__: Any) -> None:
    if _exit_stack.get() and (request := find_request()):
        request.respond(code)


def _call_procedure(dispatch: Any, _dispatcher: Any, args: Any, kwargs: Any) -> Any:
    """Name a request after its procedure, and record an exception, for which the server answers 200."""
    if not args or (request := find_request()) is None:
        return dispatch(*args, **kwargs)
    name = args[0]
    try:
        return dispatch(*args, **kwargs)
    except Exception as error:
        record_error(request, error)
        if type(error) is Exception and str(error) == f'method "{name}" is not supported':
            name = None  # a client can send any name
        raise
    finally:
        if name:
            request.update_name(name)
