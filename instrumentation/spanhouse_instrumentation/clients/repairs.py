"""Repairs of OpenTelemetry's instrumentations for HTTP clients, where these change requests or raise errors."""

from __future__ import annotations

import sys
from collections.abc import Mapping, Sized
from contextvars import ContextVar
from copy import copy, deepcopy
from typing import Any

from opentelemetry.trace import get_current_span
from wrapt import FunctionWrapper, wrap_function_wrapper  # type: ignore[import-untyped]

from spanhouse_instrumentation.clients.guard import Function, call_guarded, replace_closure, replace_wrapper
from spanhouse_instrumentation.clients.headers import set_context
from spanhouse_instrumentation.import_hooks import when_imported

_has_urllib_span = ContextVar("has_urllib_span", default=False)


def repair(instrumentation: str, upstream: Any) -> None:
    match instrumentation:
        case "aiohttp-client":
            upstream.inject = set_context
        case "botocore" | "aiobotocore":
            when_imported(f"{upstream.__name__}.extensions.lmbd", _keep_lambda_payload)
            when_imported(f"{upstream.__name__}.extensions.sns", _copy_sns_parameters)
        case "httpx" | "httpx2":
            upstream.inject = set_context
            httpx = sys.modules[instrumentation]
            replace_wrapper(httpx.HTTPTransport, "handle_request", _send_with_httpx)
            replace_wrapper(httpx.AsyncHTTPTransport, "handle_async_request", _send_with_httpx)
        case "requests":
            upstream.inject = set_context
            replace_closure(upstream.Session, "send", call_guarded)
        case "tornado":
            upstream.client.inject = set_context
            upstream.client.int = _parse_length
            wrap_function_wrapper(upstream.client, "_normalize_request", _copy_tornado_headers)
            wrap_function_wrapper(upstream.client, "_finish_tracing_callback", _finish_tornado_request)
            replace_wrapper(sys.modules["tornado.httpclient"].AsyncHTTPClient, "fetch", call_guarded)
        case "urllib":
            upstream.int = _parse_length
            replace_closure(upstream.OpenerDirector, "open", _open_with_urllib)
            wrap_function_wrapper("urllib.request", "AbstractHTTPHandler.do_open", _add_urllib_context)
        case "urllib3":
            upstream.inject = set_context
            upstream.int = _parse_length
            replace_wrapper(sys.modules["urllib3"].HTTPConnectionPool, "urlopen", _send_with_urllib3)


def _parse_length(value: Any) -> int:
    """Stand in for `int`, with which a repeated or invalid Content-Length would make the span a failure."""
    try:
        return max(int(value), 0)
    except ValueError:
        return 0


def _send_with_urllib3(wrapper: Function, send: Function, pool: Any, args: Any, kwargs: Any) -> Any:
    is_positional = len(args) > 3
    headers = args[3] if is_positional else kwargs.get("headers")
    if headers is None:
        headers = pool.headers  # urllib3 uses them only for a request without headers
    if isinstance(headers, Mapping) and not hasattr(headers, "copy"):
        headers = dict(headers)
    if is_positional:
        return call_guarded(wrapper, send, pool, (*args[:3], headers, *args[4:]), kwargs)
    return call_guarded(wrapper, send, pool, args, {**kwargs, "headers": headers})


def _open_with_urllib(wrapper: Function, send: Function, opener: Any, args: Any, kwargs: Any) -> Any:
    """Show the instrumentation only a copy of the request, and give urllib the program's arguments.

    The instrumentation would drop the default timeout of sockets, and let the opener's headers replace cookies.
    """
    parent = get_current_span()

    def send_original(*_args: Any, **_kwargs: Any) -> Any:
        # A redirect belongs to the span of the first request.
        token = _has_urllib_span.set(_has_urllib_span.get() or get_current_span() is not parent)
        try:
            return send(*args, **kwargs)
        finally:
            _has_urllib_span.reset(token)

    def trace_copy(send: Function, *_call: Any) -> Any:
        return wrapper(send, opener, [_copy_urllib_request(opener, *args, **kwargs)], {})

    return call_guarded(trace_copy, send_original, opener, args, kwargs)


def _copy_urllib_request(opener: Any, fullurl: Any, data: Any = None, timeout: Any = None) -> Any:
    if isinstance(fullurl, str):
        fullurl = sys.modules["urllib.request"].Request(fullurl, headers=dict(opener.addheaders))
    request = _copy_with_headers(fullurl)
    if data is not None:
        request.data = data
    if not isinstance(request.data, Sized | None):
        request.data = b""  # a file or an iterator has no length
    return request


def _copy_with_headers(original: Any) -> Any:
    request = copy(original)
    request.headers = dict(original.headers)
    request.unredirected_hdrs = dict(original.unredirected_hdrs)
    return request


def _add_urllib_context(do_open: Function, _handler: Any, args: Any, kwargs: Any) -> Any:
    def send(http_class: Any, req: Any, **options: Any) -> Any:
        if _has_urllib_span.get():
            req = _copy_with_headers(req)
            set_context(req.headers)
        return do_open(http_class, req, **options)

    return send(*args, **kwargs)


def _send_with_httpx(wrapper: Function, send: Function, transport: Any, args: Any, kwargs: Any) -> Any:
    own_method = vars(transport).get("handle_request") or vars(transport).get("handle_async_request")
    if isinstance(own_method, FunctionWrapper):  # the program has called `instrument_client`
        return send(*args, **kwargs)
    if "request" in kwargs:
        args = (*args, kwargs.pop("request"))  # the instrumentation reads `args[0]`
    return wrapper(send, transport, args, kwargs)


def _copy_tornado_headers(normalize: Function, _instance: None, args: Any, kwargs: Any) -> Any:
    fetch_args, fetch_kwargs = normalize(*args, **kwargs)
    request = fetch_args[0]
    # Tornado makes the same copy, but only after the instrumentation has written to the program's dictionary.
    request.headers = sys.modules["tornado.httputil"].HTTPHeaders(request.headers)
    return fetch_args, fetch_kwargs


def _finish_tornado_request(finish: Function, _instance: None, args: Any, kwargs: Any) -> None:
    (future,) = args
    if future.cancelled():
        kwargs["span"].end()
        return
    if future._exception is not None:
        # If the instrumentation read the program's future, asyncio would not log an error that the program ignores.
        error = future._exception
        future = future.get_loop().create_future()
        future.set_exception(error)
    finish(future, **kwargs)


def _keep_lambda_payload(extension: Any) -> None:
    # This would add a field `headers` to the input of the function.
    extension._OpInvoke._inject_current_span = lambda _call: None


def _copy_sns_parameters(extension: Any) -> None:
    def before_call(add_context: Function, sns: Any, args: Any, kwargs: Any) -> None:
        parameters = sns._call_context.params
        for name in parameters.keys() & {"MessageAttributes", "PublishBatchRequestEntries"}:
            parameters[name] = deepcopy(parameters[name])
        add_context(*args, **kwargs)

    wrap_function_wrapper(extension, "_SnsExtension.before_service_call", before_call)
