"""Trace context for the jobs of `ThreadPoolExecutor`, whose subclasses may run them in another interpreter."""

from __future__ import annotations

import sys
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from operator import getitem
from typing import Any

from opentelemetry.context import get_current
from opentelemetry.instrumentation.utils import unwrap
from wrapt import wrap_function_wrapper

from spanhouse_instrumentation.concurrency.threads import call_in
from spanhouse_instrumentation.concurrency.waits import keep_trace


class ThreadJob:
    """A function that runs in the trace context in which it was submitted, and unpickles to the original function."""

    def __init__(self, function: Callable[..., Any]) -> None:
        self.function = function
        self._context = get_current()

    def __call__(self, /, *args: Any, **kwargs: Any) -> Any:
        token = keep_trace(self._context)
        try:
            return call_in(self._context, self.function, *args, **kwargs)
        finally:
            token.var.reset(token)

    def __reduce__(self) -> tuple[Any, ...]:
        return getitem, ([self.function], 0)


def propagate_context_to_executors() -> None:
    """Replace OpenTelemetry's patch, which wraps every job in a closure."""
    unwrap(ThreadPoolExecutor, "submit")
    wrap_function_wrapper(ThreadPoolExecutor, "submit", _submit)


def _submit(submit: Callable[..., Any], executor: Any, args: Any, kwargs: Any) -> Any:
    # Interpreters can also share functions that cannot be pickled, but not within a wrapper.
    interpreter_pool = getattr(sys.modules.get("concurrent.futures.interpreter"), "InterpreterPoolExecutor", ())
    if args and not isinstance(executor, interpreter_pool):
        args = (ThreadJob(args[0]), *args[1:])
    return submit(*args, **kwargs)
