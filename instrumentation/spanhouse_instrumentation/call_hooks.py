"""Hooks around the functions of libraries, whose errors do not reach the program."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from wrapt import wrap_function_wrapper

from spanhouse_instrumentation.errors import suppress_errors


def call_before(owner: object, name: str, hook: Callable[..., None]) -> None:
    """Patch a function of a module or class, so that `hook` first gets the instance and the arguments."""
    safe_hook = suppress_errors(default=None)(hook)

    def call(function: Callable[..., Any], instance: Any, args: Any, kwargs: Any) -> Any:
        safe_hook(instance, *args, **kwargs)
        return function(*args, **kwargs)

    wrap_function_wrapper(owner, name, call)


def call_after(owner: object, name: str, hook: Callable[[Any, Any], None]) -> None:
    """Patch a function of a module or class, so that `hook` gets the instance and the result."""
    safe_hook = suppress_errors(default=None)(hook)

    def call(function: Callable[..., Any], instance: Any, args: Any, kwargs: Any) -> Any:
        result = function(*args, **kwargs)
        safe_hook(instance, result)
        return result

    wrap_function_wrapper(owner, name, call)
