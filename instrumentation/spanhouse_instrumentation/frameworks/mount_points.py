"""The route of a request to an application of one framework that is mounted in another, or in a dispatcher."""

from __future__ import annotations

from collections.abc import Mapping
from contextvars import ContextVar
from dataclasses import dataclass
from typing import Any

from opentelemetry.trace import Span, get_current_span

from spanhouse_instrumentation.call_hooks import call_before

_ENVIRON_KEY = "spanhouse.mount_point"


@dataclass(slots=True)
class MountPoint:
    """The place at which a request passes to another application."""

    prefix: str
    server_span: Span | None = None  # None if the mounted application starts it
    is_resolved: bool = False  # further requests, such as those of a test client, are not for this mount


current_mount_point: ContextVar[MountPoint | None] = ContextVar(__name__, default=None)


def find_mount_point(environ: Mapping[str, Any]) -> MountPoint | None:
    """Return where the current request has entered its application. environ: that of WSGI, if there is one."""
    mount_point = environ.get(_ENVIRON_KEY) or current_mount_point.get()
    return None if mount_point is None or mount_point.is_resolved else mount_point


def complete_route(mount_point: MountPoint, route: str | None) -> None:
    """Name the request after its route in the mounted application, if there is one."""
    mount_point.is_resolved = True
    span: Any = mount_point.server_span or get_current_span()
    if route is not None and span.is_recording():
        full_route = f"{mount_point.prefix}/{route.removeprefix('^').removeprefix('/')}"
        span.update_name(f"{span.name.partition(' ')[0]} {full_route}")
        span.set_attribute("http.route", full_route)


def watch_flask(flask: Any) -> None:
    def name_request(*_: Any, **__: Any) -> None:
        request = flask.request._get_current_object()
        if mount_point := find_mount_point(request.environ):
            complete_route(mount_point, getattr(request.url_rule, "rule", None))

    call_before(flask.Flask, "finalize_request", name_request)


def watch_django(middleware: Any) -> None:
    def name_request(_middleware: Any, request: Any, _response: Any) -> None:
        route = getattr(request.resolver_match, "route", None)
        if mount_point := find_mount_point(request.META):
            complete_route(mount_point, route)
        elif route == "" and (span := request.META.get(middleware._environ_span_key)):
            complete_route(MountPoint("", span), route)  # OpenTelemetry takes the name of the view for the empty route

    call_before(middleware, "process_response", name_request)


def watch_dispatcher(werkzeug: Any) -> None:
    def store_prefix(dispatcher: Any, environ: dict[str, Any], *_: Any, **__: Any) -> None:
        path = f"{environ.get('PATH_INFO', '')}/"
        if prefix := max((prefix for prefix in dispatcher.mounts if path.startswith(f"{prefix}/")), default=""):
            outer = find_mount_point(environ) or MountPoint("")
            environ[_ENVIRON_KEY] = MountPoint(outer.prefix + prefix, outer.server_span)

    call_before(werkzeug, "DispatcherMiddleware.__call__", store_prefix)
