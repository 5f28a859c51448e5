"""Protection of the program from errors in OpenTelemetry's wrappers around the methods that send a request."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from functools import partial, wraps
from typing import Any

from wrapt import FunctionWrapper

Function = Callable[..., Any]


def call_guarded(wrapper: Function, send: Function, client: Any, args: Any, kwargs: Any) -> Any:
    """Send a request exactly once, and return or raise its outcome even if the wrapper fails before or after that."""
    responses: list[Any] = []
    errors: list[Exception] = []

    def send_and_record(*args: Any, **kwargs: Any) -> Any:
        try:
            responses.append(send(*args, **kwargs))
        except Exception as error:
            errors.append(error)
            raise
        return responses[0]

    # Only errors about unexpected values: a signal handler can raise others at any point, to end a slow job.
    with suppress(AttributeError, LookupError, TypeError, ValueError):
        try:
            return wrapper(send_and_record, client, args, dict(kwargs))
        except Exception:
            if not errors:
                raise
    if errors:
        raise errors.pop()
    if responses:
        return responses.pop()
    return send(*args, **kwargs)


def replace_wrapper(owner: type, name: str, replacement: Function) -> None:
    """Call `replacement` with the wrapper of a method and its arguments. `uninstrument` still restores the method."""
    method = vars(owner)[name]
    setattr(owner, name, FunctionWrapper(method.__wrapped__, partial(replacement, method._self_wrapper)))


def replace_closure(owner: type, name: str, replacement: Function) -> None:
    """Do the same as `replace_wrapper` for an instrumentation that has the original method in a closure."""
    instrumented = vars(owner)[name]
    original = instrumented.__wrapped__
    # The instrumentation only passes `self` on to the original, so the function to call can take its place.
    (cell,) = [cell for cell in instrumented.__closure__ if cell.cell_contents is original]
    cell.cell_contents = lambda send, *args, **kwargs: send(*args, **kwargs)

    def wrapper(send: Function, _client: Any, args: Any, kwargs: Any) -> Any:
        return instrumented(send, *args, **kwargs)

    @wraps(instrumented)
    def method(self: Any, *args: Any, **kwargs: Any) -> Any:
        return replacement(wrapper, partial(original, self), self, args, kwargs)

    method.__wrapped__ = original
    setattr(owner, name, method)
