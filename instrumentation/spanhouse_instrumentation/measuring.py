"""Functions that record a count or a duration in one line; OpenTelemetry's own API takes three."""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping
from contextlib import ContextDecorator
from functools import lru_cache, wraps
from inspect import iscoroutinefunction
from typing import Any, TypeVar, cast

from opentelemetry.metrics import Counter, Histogram, get_meter
from opentelemetry.util.types import AttributeValue

from spanhouse_instrumentation.duration_buckets import DURATION_BOUNDS

F = TypeVar("F", bound=Callable[..., Any])

_METER = "spanhouse_instrumentation.measuring"
_MAX_INSTRUMENTS = 1000


def count(name: str, value: float = 1, /, **attributes: AttributeValue) -> None:
    """Add a value of at least 0 to an OpenTelemetry counter, such as `count("orders.placed", region="eu")`."""
    _counter(name).add(value, attributes)


def timer(name: str, /, **attributes: AttributeValue) -> Timer:
    """Record durations in an OpenTelemetry histogram, as a context manager or decorator.

    A `with` block or each call of the decorated function is measured in seconds. A coroutine function is timed
    until its result is available. The type of an exception becomes the attribute `error.type`, and the exception
    is raised as usual.
    """
    return Timer(name, attributes)


class Timer(ContextDecorator):
    """The context manager and decorator that `timer` returns. One timer measures one block at a time."""

    def __init__(self, name: str, attributes: Mapping[str, AttributeValue]) -> None:
        self._name = name
        self._attributes = attributes
        self._start = 0.0

    def __call__(self, function: F) -> F:
        if not iscoroutinefunction(function):
            return super().__call__(function)

        @wraps(function)
        async def timed(*args: Any, **kwargs: Any) -> Any:
            with self._recreate_cm():
                return await function(*args, **kwargs)

        return cast("F", timed)

    def __enter__(self) -> None:
        self._start = time.perf_counter()

    def __exit__(self, error: type[BaseException] | None, *_: object) -> None:
        seconds = time.perf_counter() - self._start
        error_type = {"error.type": error.__qualname__} if error else {}
        _histogram(self._name).record(seconds, {**self._attributes, **error_type})

    def _recreate_cm(self) -> Timer:
        """Return a new timer for each call of a decorated function, as `contextlib.ContextDecorator` requires."""
        return Timer(self._name, self._attributes)


@lru_cache(_MAX_INSTRUMENTS)
def _counter(name: str) -> Counter:
    return get_meter(_METER).create_counter(name)


@lru_cache(_MAX_INSTRUMENTS)
def _histogram(name: str) -> Histogram:
    return get_meter(_METER).create_histogram(name, unit="s", explicit_bucket_boundaries_advisory=DURATION_BOUNDS)
