"""Decorator for functions that handle messages, so that each call has a span of its own."""

from __future__ import annotations

import functools
import inspect
from collections.abc import Callable, Mapping
from contextlib import AbstractContextManager
from typing import Any, ParamSpec, TypeVar, cast

from opentelemetry.context import Context

from spanhouse_instrumentation.peers.carrier import extract
from spanhouse_instrumentation.peers.datagram import split

P = ParamSpec("P")
T = TypeVar("T")


def wrap_handler(
    function: Callable[P, T], start_span: Callable[[Context], AbstractContextManager[Any]]
) -> Callable[P, T]:
    """Decorate a function, so that each call runs within a span for the trace context in one of its arguments."""
    if inspect.iscoroutinefunction(function):

        @functools.wraps(function)
        async def call_coroutine(*args: Any, **kwargs: Any) -> Any:
            context, payloads = _split_arguments(args)
            with start_span(context):
                return await function(*payloads, **kwargs)

        return cast("Callable[P, T]", call_coroutine)

    @functools.wraps(function)
    def call(*args: P.args, **kwargs: P.kwargs) -> T:
        context, payloads = _split_arguments(args)
        with start_span(context):
            return function(*payloads, **kwargs)

    return call


def _split_arguments(args: tuple[Any, ...]) -> tuple[Context, tuple[Any, ...]]:
    """Return the trace context from the first argument that contains one, and all arguments without it."""
    for index, argument in enumerate(args):
        if isinstance(argument, (bytes, str)):
            context, payload = split(argument)
        else:
            context, payload = (extract(argument) if isinstance(argument, Mapping) else Context()), argument
        if context or payload is not argument:
            return context, (*args[:index], payload, *args[index + 1 :])
    # The size of a message without trace context counts too.
    return next((split(argument)[0] for argument in args if isinstance(argument, (bytes, str))), Context()), args
