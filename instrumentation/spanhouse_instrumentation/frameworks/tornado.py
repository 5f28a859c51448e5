"""Corrections of the routes and metrics of Tornado's requests."""

from __future__ import annotations

from contextlib import suppress
from typing import Any

from spanhouse_instrumentation.servers.routes import simplify_regex


def complete_tornado_routes(upstream: Any) -> None:
    """Patch OpenTelemetry, which finds no route in a pattern with nested groups or other special characters."""
    original = upstream.route_from_rule

    def route_from_rule(rule: Any, handler: Any) -> Any:
        with suppress(Exception):  # as for an HTTP method that the handler does not know
            route = original(rule, handler)
            if route and "%s" not in route:  # which stands for a group without a name
                return route
        return simplify_regex(rule.matcher.regex.pattern) if hasattr(rule.matcher, "regex") else None

    upstream.route_from_rule = route_from_rule


def count_tornado_errors_once(upstream: Any) -> None:
    """Patch OpenTelemetry, which records a request when it fails, and again when it finishes."""
    original, original_finish = upstream._record_on_finish_metrics, upstream._finish_span

    def record(histograms: Any, handler: Any, error: Any, *args: Any) -> None:
        if error is None or isinstance(handler, upstream.tornado.websocket.WebSocketHandler):
            original(histograms, handler, error, *args)

    def finish_span(tracer: Any, handler: Any, error: Any, *args: Any) -> None:
        has_span = hasattr(handler, upstream._HANDLER_CONTEXT_KEY)
        is_websocket = isinstance(handler, upstream.tornado.websocket.WebSocketHandler)
        if error and has_span and not handler._headers_written and not is_websocket:
            handler._spanhouse_error = error  # the span stays open for the error page, until `on_finish`
        elif has_span or not handler._finished:  # after the response, the error 404 would start a second span
            original_finish(tracer, handler, vars(handler).pop("_spanhouse_error", error), *args)

    upstream._record_on_finish_metrics = record
    upstream._finish_span = finish_span
