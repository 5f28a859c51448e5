"""FastStream's own middleware for OpenTelemetry, in each broker to which the program has not added it."""

from __future__ import annotations

from collections.abc import Callable
from functools import cache, partial
from importlib import import_module
from typing import Any

from faststream.opentelemetry import middleware as upstream  # type: ignore[import-not-found]
from opentelemetry import trace
from opentelemetry.context import Context, attach, detach
from opentelemetry.instrumentation.utils import suppress_instrumentation
from opentelemetry.trace import Link, Span, SpanKind
from wrapt import wrap_function_wrapper

from spanhouse_instrumentation.errors import suppress_errors
from spanhouse_instrumentation.own_providers import get_tracer

_tracer = get_tracer("spanhouse_instrumentation.faststream")


def trace_brokers(_faststream: Any) -> None:
    composition = import_module("faststream._internal.configs.broker").ConfigComposition
    read_middlewares = composition.broker_middlewares.fget
    # Not when the broker is created, because the program can add its own middleware later.
    composition.broker_middlewares = property(lambda config: _add_middleware(config, read_middlewares(config)))
    wrap_function_wrapper("faststream._internal.broker.broker", "BrokerUsecase.connect", _call_without_client_spans)
    wrap_function_wrapper("faststream._internal.broker.broker", "BrokerUsecase.start", _call_without_client_spans)


def _add_middleware(config: Any, middlewares: list[Any]) -> list[Any]:
    if any(isinstance(middleware, upstream.TelemetryMiddleware) for middleware in middlewares):
        return middlewares
    # The configurations of routers are nested.
    other_middlewares = [middleware for middleware in middlewares if not _is_ours(middleware)]
    telemetry = _create_middleware(type(config.broker_config).__module__.split(".")[1])
    return [telemetry, *other_middlewares] if telemetry else middlewares


def _is_ours(middleware: Any) -> bool:
    return isinstance(middleware, partial) and middleware.func is _Middleware


@cache
@suppress_errors(default=None)
def _create_middleware(broker_name: str) -> Any:
    if broker_name == "_internal":  # a router that no broker includes yet
        return None
    module = import_module(f"faststream.{broker_name}.opentelemetry")
    telemetry = next(value for name, value in vars(module).items() if name.endswith("TelemetryMiddleware"))()
    return partial(
        _Middleware,
        metrics_container=telemetry._metrics,
        settings_provider_factory=telemetry._settings_provider_factory,
    )


async def _call_without_client_spans(method: Callable[..., Any], broker: Any, args: Any, kwargs: Any) -> Any:
    """Let the tasks that receive messages inherit that the broker's client is not traced."""
    if not any(map(_is_ours, broker.middlewares)):
        return await method(*args, **kwargs)
    with suppress_instrumentation():
        return await method(*args, **kwargs)


class _Middleware(upstream.BaseTelemetryMiddleware):  # type: ignore[misc]
    def __init__(self, message: Any, /, **options: Any) -> None:
        super().__init__(message, tracer=_MessageTracer(), **options)

    async def consume_scope(self, call_next: Callable[..., Any], message: Any) -> Any:
        token = attach(Context())  # the handler's own calls are traced
        try:
            return await super().consume_scope(call_next, message)
        finally:
            detach(token)

    async def publish_scope(self, call_next: Callable[..., Any], command: Any) -> Any:
        async def publish(command: Any) -> Any:
            with suppress_instrumentation():
                return await call_next(command)

        # With a current span, FastStream would send a handler's result with the context of the received message.
        process_span: Any = self._current_span  # type: ignore[has-type]
        self._current_span = None
        token = attach(trace.set_span_in_context(process_span or trace.get_current_span()))
        try:
            return await super().publish_scope(publish, command)
        finally:
            detach(token)
            self._current_span = process_span


class _MessageTracer:
    """The tracer for one message. FastStream's additional span `create` must not count as a second message."""

    def __init__(self) -> None:
        self._batch_links: list[Link] = []

    def start_span(self, name: str, kind: SpanKind, attributes: Any, links: list[Link] | None = None) -> Span:
        if kind is SpanKind.PRODUCER:
            return _tracer.start_span(name, kind=kind, attributes=attributes | {"messaging.operation": "create"})
        self._batch_links = links or []
        return trace.INVALID_SPAN

    def start_as_current_span(self, name: str, context: Context, **options: Any) -> Any:
        creation = trace.get_current_span(context).get_span_context()
        links = [Link(creation)] if creation.is_valid else self._batch_links
        return _tracer.start_as_current_span(name, context, links=links, **options)
