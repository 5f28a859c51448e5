"""No spans for the requests with which Sentry sends its own data."""

from __future__ import annotations

from collections.abc import Callable
from types import ModuleType
from typing import Any

from wrapt import wrap_function_wrapper

from spanhouse_instrumentation.suppression import suppress_instrumentation


def exclude_transport(transport: ModuleType) -> None:
    def send(request: Callable[..., Any], _transport: Any, args: Any, kwargs: Any) -> Any:
        with suppress_instrumentation():
            return request(*args, **kwargs)

    # Its other transports use httpcore, which is not traced. Before version 2.16, there is only this one.
    name = "_request" if hasattr(transport.HttpTransport, "_request") else "_send_request"
    wrap_function_wrapper(transport.HttpTransport, name, send)
