"""The headers and span attributes of a request, from its ASGI scope or WSGI environment."""

from __future__ import annotations

import os
import re
import sys
from collections.abc import Callable
from types import ModuleType
from typing import Any

from wrapt import wrap_function_wrapper

_METHODS = {"CONNECT", "DELETE", "GET", "HEAD", "OPTIONS", "PATCH", "POST", "PUT", "QUERY", "TRACE"}
_METHODS |= {"COPY", "LOCK", "MKCALENDAR", "MKCOL", "MOVE", "PROPFIND", "PROPPATCH", "REPORT", "UNLOCK"}  # WebDAV


def read_headers(scope: dict[str, Any]) -> dict[str, str]:
    if "wsgi.version" in scope:
        return {key[5:].replace("_", "-").lower(): value for key, value in scope.items() if key.startswith("HTTP_")}
    headers: dict[bytes, list[bytes]] = {}
    for name, value in scope["headers"]:
        headers.setdefault(name.lower(), []).append(value)
    return {name.decode("latin-1"): b",".join(values).decode("latin-1") for name, values in headers.items()}


def read_attributes(scope: dict[str, Any], path: str, headers: dict[str, str]) -> dict[str, Any]:
    method = scope.get("REQUEST_METHOD") or scope.get("method", "GET")
    host, *port = re.split(r":(?=\d{1,5}$)", headers.get("host", ""))
    attributes = {
        "http.request.method": method if method in _METHODS else "_OTHER",
        "http.request.method_original": None if method in _METHODS else method,
        "network.protocol.version": scope.get("http_version") or scope.get("SERVER_PROTOCOL", "").removeprefix("HTTP/"),
        "server.address": host,
        "server.port": port and int(port[0]),
        "url.scheme": scope.get("wsgi.url_scheme") or scope.get("scheme", "http"),
        "url.path": path,
        "url.query": scope.get("QUERY_STRING") or scope.get("query_string", b"").decode("latin-1"),
        "user_agent.original": headers.get("user-agent"),
    }
    return {key: value for key, value in attributes.items() if value}


def add_missing_paths(wsgi: ModuleType) -> None:
    """Patch OpenTelemetry, which reports path and query only with `REQUEST_URI`, although WSGI does not require it."""

    def collect(function: Callable[..., Any], _instance: None, args: Any, kwargs: Any) -> Any:
        attributes = function(*args, **kwargs)
        if args and "url.scheme" in attributes and "url.path" not in attributes:  # not with only the old conventions
            parts = {"url.path": args[0].get("PATH_INFO"), "url.query": args[0].get("QUERY_STRING")}
            attributes.update({key: value for key, value in parts.items() if value})
        return attributes

    wrap_function_wrapper(wsgi, "collect_request_attributes", collect)


def is_excluded(url: str) -> bool:
    # The variable of a framework also covers the requests that a middleware answers in front of it.
    frameworks = sys.modules.keys() & {"django", "falcon", "fastapi", "flask", "pyramid", "starlette"}
    names = ["OTEL_PYTHON_EXCLUDED_URLS", *(f"OTEL_PYTHON_{name.upper()}_EXCLUDED_URLS" for name in frameworks)]
    patterns = [pattern.strip() for name in names for pattern in os.environ.get(name, "").split(",")]
    return any(re.search(pattern, url) for pattern in patterns if pattern)
