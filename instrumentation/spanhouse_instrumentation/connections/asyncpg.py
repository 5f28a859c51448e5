"""Waits for a new or pooled connection of asyncpg."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Any

from wrapt import wrap_function_wrapper

from spanhouse_instrumentation.connections.database import Database, parse_arguments
from spanhouse_instrumentation.connections.wait import ConnectionWait


def trace_asyncpg_waits() -> None:
    """Patch both names of `connect`, and the pool."""
    wrap_function_wrapper("asyncpg", "connect", _connect)
    wrap_function_wrapper("asyncpg.connection", "connect", _connect)
    wrap_function_wrapper("asyncpg.pool", "Pool._acquire", _acquire)


async def _connect(connect: Callable[..., Any], _instance: None, args: Any, kwargs: Any) -> Any:
    with ConnectionWait(partial(_describe, args, kwargs)) as wait:
        wait.connection = await connect(*args, **kwargs)
        return wait.connection


async def _acquire(acquire: Callable[..., Any], pool: Any, args: Any, kwargs: Any) -> Any:
    with ConnectionWait(lambda connection: _describe(pool._connect_args, pool._connect_kwargs, connection)) as wait:
        wait.connection = await acquire(*args, **kwargs)
        return wait.connection


def _describe(args: Any, kwargs: Any, connection: Any) -> Database:
    if connection is None:
        return parse_arguments("postgresql", args, kwargs)
    host, port = connection._addr if isinstance(connection._addr, tuple) else (connection._addr, None)
    return Database("postgresql", connection._params.database, host, port)
