"""Spans for SQLite queries without a cursor, and for queries of aiosqlite in the trace of their request."""

from __future__ import annotations

import sqlite3
from collections.abc import Callable
from functools import partial, wraps
from types import ModuleType
from typing import Any

from opentelemetry.context import Context, get_current
from opentelemetry.instrumentation import dbapi
from opentelemetry.instrumentation.utils import suppress_instrumentation

from spanhouse_instrumentation.concurrency.threads import call_in
from spanhouse_instrumentation.sampling.internal_calls import has_replaced_span


class _Connection(dbapi.TracedConnectionProxy[sqlite3.Connection]):
    """An SQLite connection that creates spans for its own query methods too, unlike OpenTelemetry's."""

    def execute(self, *args: Any) -> Any:
        return self._trace("execute", *args)

    def executemany(self, *args: Any) -> Any:
        return self._trace("executemany", *args)

    def executescript(self, *args: Any) -> Any:
        return self._trace("executescript", *args)

    def _trace(self, method: str, *args: Any) -> Any:
        execute = getattr(self.__wrapped__, method)
        # Django sets two options of each new connection, which are not queries of the program.
        if args and str(args[0]).lstrip()[:6].upper() == "PRAGMA":
            return execute(*args)
        integration: Any = self._self_db_api_integration
        return dbapi.CursorTracer(integration).traced_execution(self.__wrapped__, execute, *args)


def trace_connection_queries() -> None:
    """Patch OpenTelemetry to create spans for queries that new SQLite connections execute without a cursor."""
    upstream: Any = dbapi
    create_proxy = upstream.get_traced_connection_proxy

    def create_sqlite_proxy(connection: Any, integration: Any, *args: Any, **kwargs: Any) -> Any:
        if isinstance(connection, sqlite3.Connection):
            return _Connection(connection, integration)
        return create_proxy(connection, integration, *args, **kwargs)

    upstream.get_traced_connection_proxy = create_sqlite_proxy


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
