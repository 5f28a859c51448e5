"""Repairs of OpenTelemetry's instrumentations for HTTP clients, where these change requests or raise errors."""

from __future__ import annotations

import sys
from collections.abc import Mapping, Sized
from contextvars import ContextVar
from copy import copy, deepcopy
from functools import partial
from typing import Any
from urllib.parse import urljoin

from opentelemetry.trace import get_current_span
from wrapt import FunctionWrapper, wrap_function_wrapper

from spanhouse_instrumentation.call_hooks import call_before
from spanhouse_instrumentation.clients.botocore import correct_outcomes
from spanhouse_instrumentation.clients.guard import Function, call_guarded, replace_closure, replace_wrapper
from spanhouse_instrumentation.clients.headers import remove_withheld_baggage, request_url, set_context
from spanhouse_instrumentation.clients.responses import follow_response, with_async_body, with_body
from spanhouse_instrumentation.clients.retries import (
    trace_botocore_retries,
    trace_httpcore_retries,
    trace_urllib3_retries,
)
from spanhouse_instrumentation.import_hooks import when_imported
from spanhouse_instrumentation.lifecycle.open_spans import record_error

_has_urllib_span = ContextVar("has_urllib_span", default=False)


def repair(instrumentation: str, upstream: Any) -> None:
    match instrumentation:
        case "aiohttp-client":
            upstream.inject = set_context
            call_before("aiohttp.tracing", "Trace.send_request_start", _note_aiohttp_url)
            call_before("aiohttp.tracing", "Trace.send_request_redirect", _follow_aiohttp_redirect)
            call_before("aiohttp.tracing", "Trace.send_request_end", _follow_aiohttp_response)
        case "botocore" | "aiobotocore":
            correct_outcomes(upstream)
            trace_botocore_retries()
            when_imported(f"{upstream.__name__}.extensions.lmbd", _keep_lambda_payload)
            when_imported(f"{upstream.__name__}.extensions.sns", _copy_sns_parameters)
        case "httpx" | "httpx2":
            upstream.inject = set_context
            call_before(upstream, "_inject_propagation_headers", _note_httpx_url)
            httpx = sys.modules[instrumentation]
            replace_wrapper(httpx.HTTPTransport, "handle_request", partial(_send_with_httpx, with_body))
            replace_wrapper(
                httpx.AsyncHTTPTransport, "handle_async_request", partial(_send_with_httpx, with_async_body)
            )
            trace_httpcore_retries(instrumentation.replace("httpx", "httpcore"))
        case "requests":
            upstream.inject = set_context
            replace_closure(upstream.Session, "send", _send_with_requests)
            trace_urllib3_retries()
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
            trace_urllib3_retries()


def _parse_length(value: Any) -> int:
    """Stand in for `int`, with which a repeated or invalid Content-Length would make the span a failure."""
    try:
        return max(int(value), 0)
    except ValueError:
        return 0


def _note_aiohttp_url(_trace: Any, _method: str, url: Any, _headers: Any) -> None:
    request_url.set(str(url))


def _note_httpx_url(_instance: None, _headers: Any, args: Any, *_others: Any) -> None:
    request_url.set(str(getattr(args[0], "url", "")))


def _follow_aiohttp_redirect(_trace: Any, _method: str, url: Any, headers: Any, response: Any) -> None:
    remove_withheld_baggage(headers, urljoin(str(url), response.headers.get("Location", "")))


def _follow_aiohttp_response(trace: Any, _method: str, _url: Any, _headers: Any, response: Any) -> None:
    if hasattr(trace._trace_config, "_is_instrumented_by_opentelemetry") and trace._trace_config_ctx.span:
        follow_response(trace._trace_config_ctx.span, response)


def _send_with_requests(wrapper: Function, send: Function, session: Any, args: Any, kwargs: Any) -> Any:
    request = args[0] if args else kwargs.get("request")
    request_url.set(url := str(getattr(request, "url", "")))
    remove_withheld_baggage(getattr(request, "headers", {}), url)  # the instrumentation does not see redirects
    return call_guarded(wrapper, with_body(send) if kwargs.get("stream") else send, session, args, kwargs)


def _send_with_urllib3(wrapper: Function, send: Function, pool: Any, args: Any, kwargs: Any) -> Any:
    url = str(args[1] if len(args) > 1 else kwargs.get("url"))  # only a proxy gets more than the path
    host = f"[{pool.host.strip('[]')}]" if ":" in pool.host else pool.host
    request_url.set(f"{pool.scheme}://{host}" if url.startswith("/") else url)
    if not kwargs.get("preload_content", True):
        send = with_body(send)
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

    return call_guarded(trace_copy, with_body(send_original), opener, args, kwargs)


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
            request_url.set(req.full_url)
            set_context(req.headers)
        return do_open(http_class, req, **options)

    return send(*args, **kwargs)


def _send_with_httpx(
    add_body: Function, wrapper: Function, send: Function, transport: Any, args: Any, kwargs: Any
) -> Any:
    own_method = vars(transport).get("handle_request") or vars(transport).get("handle_async_request")
    if isinstance(own_method, FunctionWrapper):  # the program has called `instrument_client`
        return send(*args, **kwargs)
    if "request" in kwargs:
        args = (*args, kwargs.pop("request"))  # the instrumentation reads `args[0]`
    return wrapper(add_body(send), transport, args, kwargs)


def _copy_tornado_headers(normalize: Function, _instance: None, args: Any, kwargs: Any) -> Any:
    fetch_args, fetch_kwargs = normalize(*args, **kwargs)
    request = fetch_args[0]
    request_url.set(request.url)
    # Tornado makes the same copy, but only after the instrumentation has written to the program's dictionary.
    request.headers = sys.modules["tornado.httputil"].HTTPHeaders(request.headers)
    return fetch_args, fetch_kwargs


def _finish_tornado_request(finish: Function, _instance: None, args: Any, kwargs: Any) -> None:
    (future,) = args
    span = kwargs["span"]
    error = sys.modules["asyncio"].CancelledError() if future.cancelled() else future._exception
    if future._exception is not None:
        # If the instrumentation read the program's future, asyncio would not log an error that the program ignores.
        future = future.get_loop().create_future()
        future.set_exception(error)
        future.exception()
    if error is None or getattr(error, "response", None) is not None:
        finish(future, **kwargs)
        return
    record_error(span, error)  # instead of the status code 599, which no server has sent
    if kwargs.get("response_hook") and not future.cancelled():
        kwargs["response_hook"](span, future)
    span.end()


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
