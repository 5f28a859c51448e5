"""Spans for psycopg's transaction blocks, `COPY`, and the fetches of named cursors."""

from __future__ import annotations

from collections.abc import AsyncIterator, Generator, Iterator
from contextlib import asynccontextmanager, contextmanager
from typing import Any

from wrapt import wrap_function_wrapper

from spanhouse_instrumentation.connections.statements import create_wait, patch_class, trace_statement


def trace_psycopg_operations(psycopg: Any) -> None:
    patch_class(psycopg.Transaction, ("__exit__",))
    patch_class(psycopg.AsyncTransaction, ("__aexit__",))
    wrap_function_wrapper(psycopg.Cursor, "copy", _copy)
    wrap_function_wrapper(psycopg.AsyncCursor, "copy", _copy_async)
    # This runs once for each request to the server, and not for each row.
    owner = next(cls for cls in psycopg.ServerCursor.__mro__ if "_fetch_gen" in vars(cls))
    wrap_function_wrapper(owner, "_fetch_gen", _fetch)


@contextmanager
def _copy(copy: Any, cursor: Any, args: Any, kwargs: Any) -> Iterator[Any]:
    with trace_statement(cursor, args, kwargs) as arguments, copy(*arguments, **kwargs) as operation:
        yield operation


@asynccontextmanager
async def _copy_async(copy: Any, cursor: Any, args: Any, kwargs: Any) -> AsyncIterator[Any]:
    with trace_statement(cursor, args, kwargs) as arguments:
        async with copy(*arguments, **kwargs) as operation:
            yield operation


def _fetch(fetch: Any, cursor: Any, args: Any, kwargs: Any) -> Generator[Any, Any, Any]:
    if (wait := create_wait(cursor, "FETCH")) is None:
        return (yield from fetch(*args, **kwargs))
    wait.start()  # not `with`, because psycopg can abandon this generator
    try:
        rows = yield from fetch(*args, **kwargs)
    except Exception as error:
        wait.stop(error)
        raise
    wait.stop()
    return rows
