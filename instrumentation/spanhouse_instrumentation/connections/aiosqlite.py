"""Spans for queries of aiosqlite in the trace of their request."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial, wraps
from types import ModuleType
from typing import Any

from opentelemetry.context import Context, get_current
from opentelemetry.instrumentation.utils import suppress_instrumentation

from spanhouse_instrumentation.concurrency.threads import call_in
from spanhouse_instrumentation.sampling.internal_calls import has_replaced_span


def propagate_context_to_aiosqlite(core: ModuleType) -> None:
    """Patch aiosqlite, which has a thread for each connection, to run queries in the trace context of their caller."""
    connect, execute = core.Connection._connect, core.Connection._execute

    @wraps(connect)
    async def connect_with_context(self: Any) -> Any:
        self._connector = partial(call_in, _query_context(), self._connector)
        return await connect(self)

    @wraps(execute)
    async def execute_with_context(self: Any, function: Callable[..., Any], *args: Any, **kwargs: Any) -> Any:
        return await execute(self, partial(call_in, _query_context(), function), *args, **kwargs)

    core.Connection._connect = connect_with_context
    core.Connection._execute = execute_with_context


def _query_context() -> Context:
    if not has_replaced_span():
        return get_current()
    # The connection's thread could not find out that the query has a span, because SQLAlchemy is not in its call stack.
    with suppress_instrumentation():
        return get_current()
