"""Guards for the code with which OpenTelemetry names and describes statements. It fails for unusual ones."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial, wraps
from typing import Any

from wrapt import FunctionWrapper

_STATEMENT_KEYWORDS = ("query", "sql", "operation", "command", "statement", "procname")


def with_fallback(fallback: Any) -> Callable[[Callable[..., Any]], Callable[..., Any]]:
    """Decorate a function to return `fallback` if it fails. Nothing is logged: the driver reports invalid input."""

    def decorate(function: Callable[..., Any]) -> Callable[..., Any]:
        @wraps(function)
        def call(*args: Any, **kwargs: Any) -> Any:
            try:
                return function(*args, **kwargs)
            except Exception:
                return fallback

        return call

    return decorate


def add_fallbacks(owner: Any, **fallbacks: Any) -> None:
    """Apply `with_fallback` to the named functions of a module or class."""
    for name, fallback in fallbacks.items():
        setattr(owner, name, with_fallback(fallback)(getattr(owner, name)))


def find_statement(args: Any, kwargs: Any) -> Any:
    if args:
        return args[0]
    return next((kwargs[name] for name in _STATEMENT_KEYWORDS if name in kwargs), None)


def accept_any_statement(client_class: type, *, traces_blank: bool) -> None:
    """Repair the wrappers for asyncpg and Tortoise, which expect text as the first positional argument."""

    def execute(trace: Any, method: Any, client: Any, args: Any, kwargs: Any) -> Any:
        statement = find_statement(args, kwargs)
        if isinstance(statement, str) and (traces_blank or statement.strip()):
            return trace(lambda *_: method(*args, **kwargs), client, (statement, *args[1:]), {})
        return method(*args, **kwargs)

    for name, wrapper in list(vars(client_class).items()):
        if isinstance(wrapper, FunctionWrapper) and wrapper._self_wrapper.__name__ == "_do_execute":
            setattr(client_class, name, FunctionWrapper(wrapper.__wrapped__, partial(execute, wrapper._self_wrapper)))
