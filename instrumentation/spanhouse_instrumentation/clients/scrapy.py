"""Spans for Scrapy's downloads through Twisted. Those through aiohttp or httpx get their spans from these libraries."""

from __future__ import annotations

import inspect
import sys
from collections.abc import Callable
from types import ModuleType
from typing import Any

from wrapt import wrap_function_wrapper

from spanhouse_instrumentation.clients.headers import context_headers, to_text
from spanhouse_instrumentation.clients.http_span import end_span, start_span


def trace_downloads(module: ModuleType) -> None:
    handler = vars(module).get("H2DownloadHandler") or module.HTTP11DownloadHandler
    if inspect.iscoroutinefunction(handler.download_request):
        wrap_function_wrapper(handler, "download_request", _download)
    else:
        # Before Scrapy 2.14, the method returns a Deferred.
        defer = sys.modules["twisted.internet.defer"]
        wrap_function_wrapper(handler, "download_request", lambda *call: defer.ensureDeferred(_download(*call)))


async def _download(download: Callable[..., Any], _handler: Any, args: Any, kwargs: Any) -> Any:
    request = args[0] if args else kwargs["request"]
    # The span never becomes current, because Twisted's timers and sockets would pass it on to unrelated work.
    span = start_span("scrapy", request.method, request.url)
    if span is None:
        return await download(*args, **kwargs)
    headers = context_headers(span, request.url, {to_text(name).lower() for name in request.headers})
    request.headers.update(headers)
    try:
        response = await download(*args, **kwargs)
    except BaseException as error:
        end_span(span, error=error)
        raise
    finally:
        # Retries, redirects and the cache copy the request.
        for name in headers:
            request.headers.pop(name, None)
    end_span(span, response)
    return response
