"""Waits for a connection from a pool of psycopg, which is also the pool of Django."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from types import ModuleType
from typing import Any

from wrapt import wrap_function_wrapper

from spanhouse_instrumentation.connections.database import Database, describe_psycopg, parse_arguments
from spanhouse_instrumentation.connections.wait import ConnectionWait


def trace_pool_waits(psycopg_pool: ModuleType) -> None:
    """Patch the synchronous and the asynchronous pool."""
    wrap_function_wrapper(psycopg_pool, "ConnectionPool.getconn", _get)
    wrap_function_wrapper(psycopg_pool, "AsyncConnectionPool.getconn", _get_async)


def _get(get: Callable[..., Any], pool: Any, args: Any, kwargs: Any) -> Any:
    with ConnectionWait(partial(_describe, pool)) as wait:
        wait.connection = get(*args, **kwargs)
        return wait.connection


async def _get_async(get: Callable[..., Any], pool: Any, args: Any, kwargs: Any) -> Any:
    with ConnectionWait(partial(_describe, pool)) as wait:
        wait.connection = await get(*args, **kwargs)
        return wait.connection


def _describe(pool: Any, connection: Any) -> Database:
    if connection is not None:
        return describe_psycopg(connection)
    # The options can be a function of the program.
    return parse_arguments("postgresql", [pool.conninfo], pool.kwargs if isinstance(pool.kwargs, dict) else {})
