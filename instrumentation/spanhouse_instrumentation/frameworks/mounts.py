"""Complete routes in the spans of requests to mounted FastAPI or Starlette applications.

OpenTelemetry names such a request after the mount, and creates a span and metrics in each of the applications.
Here, each request has a single span.
"""

from __future__ import annotations

import sys
from collections.abc import Iterable
from functools import wraps
from types import ModuleType
from typing import Any

from starlette.routing import Match, Route

from spanhouse_instrumentation.frameworks.mount_points import (
    MountPoint,
    complete_route,
    current_mount_point,
    find_mount_point,
)
from spanhouse_instrumentation.import_hooks import when_imported

SPAN_KEY = "spanhouse.span"  # in the scope of a traced request
_IS_TRACED = "spanhouse.is_traced"
_LEAVES_FRAMEWORK = "spanhouse.leaves_framework"  # the route ends at a mount whose own routes are unknown


def trace_mounted_applications(instrumentation: ModuleType) -> None:
    """Patch OpenTelemetry's instrumentation of FastAPI or Starlette to name spans after complete routes."""
    upstream: Any = instrumentation

    def get_route_details(scope: dict[str, Any]) -> str | None:
        # Upstream calls this only for requests that it traces.
        scope[_IS_TRACED] = True
        route = _find_route(scope["app"].routes, scope, scope)
        outer = find_mount_point(scope.get("wsgi_environ", {}))  # as from a2wsgi
        if outer is None or route is None:
            return route
        if outer.server_span:
            complete_route(outer, route)
        outer.is_resolved = True
        return outer.prefix + route

    upstream._get_route_details = get_route_details
    when_imported("opentelemetry.instrumentation.asgi", _trace_once)


def _find_route(routes: Iterable[Any], scope: dict[str, Any], request_scope: dict[str, Any]) -> str | None:
    """Return the template of the route that matches a request, if necessary with another HTTP method, or None."""
    # The routers that a FastAPI application includes are nested and have no path.
    flatten = getattr(sys.modules.get("opentelemetry.instrumentation.fastapi"), "_flatten_routes", iter)
    partial_match = None
    for route in flatten(routes):
        match, child_scope = Route.matches(route, scope) if isinstance(route, Route) else route.matches(scope)
        if match is Match.FULL:
            mounted_routes = getattr(route, "routes", None) or ()
            path = getattr(route, "path", "") or ""
            if "app_root_path" in child_scope and not mounted_routes:
                request_scope[_LEAVES_FRAMEWORK] = True
            return path + (_find_route(mounted_routes, {**scope, **child_scope}, request_scope) or "")
        if match is Match.PARTIAL:
            partial_match = partial_match or route.path
    return partial_match


def _trace_once(asgi: ModuleType) -> None:
    middleware: Any = asgi.OpenTelemetryMiddleware
    original, original_wrap_send = middleware.__call__, middleware._get_otel_send
    if getattr(original, _IS_TRACED, False):
        return

    @wraps(original)
    async def call(self: Any, scope: Any, receive: Any, send: Any) -> None:
        if scope.get(_IS_TRACED) and (outer := find_mount_point({})):  # middleware has hidden this application
            complete_route(outer, _find_route(getattr(scope.get("app"), "routes", ()), scope, {}))
        try:
            await (self.app if scope.get(_IS_TRACED) else original.__get__(self))(scope, receive, send)
        finally:
            if scope.get(_LEAVES_FRAMEWORK):
                current_mount_point.set(None)

    @wraps(original_wrap_send)
    def wrap_send(self: Any, span: Any, name: str, scope: Any, *args: Any, **kwargs: Any) -> Any:
        scope[SPAN_KEY] = span
        if scope.get(_LEAVES_FRAMEWORK):
            current_mount_point.set(MountPoint(name.partition(" ")[2], span))
        return original_wrap_send(self, span, name, scope, *args, **kwargs)

    setattr(call, _IS_TRACED, True)
    middleware.__call__, middleware._get_otel_send = call, wrap_send
