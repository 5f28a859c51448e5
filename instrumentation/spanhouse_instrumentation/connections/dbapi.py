"""New connections of drivers with Python's database API, which Django uses too, and the waits for them."""

from __future__ import annotations

import math
from collections.abc import Callable
from functools import cache
from typing import Any

from opentelemetry.instrumentation import dbapi
from opentelemetry.instrumentation.utils import unwrap
from wrapt import wrap_function_wrapper

from spanhouse_instrumentation.connections.c_drivers import FactoryParameter, create_opener
from spanhouse_instrumentation.connections.database import Database, describe_integration, parse_arguments
from spanhouse_instrumentation.connections.descriptions import add_fallbacks, with_fallback
from spanhouse_instrumentation.connections.psycopg import trace_psycopg_operations
from spanhouse_instrumentation.connections.statements import patch_class, stop_tracing, trace_connection
from spanhouse_instrumentation.connections.wait import SLOW_NS, ConnectionWait
from spanhouse_instrumentation.instrumentor_options import read_options

# The functions that call a driver's `connect`, by the module of its instrumentation.
_openers: dict[str, Callable[..., Any]] = {}


def adjust_driver(instrumentation: str, upstream: Any) -> None:
    """Make one of OpenTelemetry's instrumentations return the driver's own connections."""
    _adjust_shared_code()
    opener: Callable[..., Any] = _open
    match instrumentation:
        case "aiopg":
            _adjust_aiopg(upstream)
        case "mysql":
            # Reading `database` would send a query.
            upstream.MySQLInstrumentor._CONNECTION_ATTRIBUTES["database"] = "_database"
            wrap_function_wrapper("mysql.connector.connection", "MySQLConnection._do_handshake", _mysql_handshake)
        case "psycopg":
            wrap_function_wrapper(upstream, "DatabaseApiIntegration.wrapped_connection", _connect)
            wrap_function_wrapper(upstream, "DatabaseApiAsyncIntegration.wrapped_connection", _connect_async)
            wrap_function_wrapper(upstream, "PsycopgInstrumentor.instrument_connection", _hand_over)
            # Programs also create these without calling `cursor`.
            for name in ("Cursor", "AsyncCursor", "ServerCursor", "AsyncServerCursor"):
                patch_class(getattr(upstream.psycopg, name))
            trace_psycopg_operations(upstream.psycopg)
        case "psycopg2":
            wrap_function_wrapper(upstream, "DatabaseApiIntegration.wrapped_connection", _connect)
            wrap_function_wrapper(upstream, "Psycopg2Instrumentor.instrument_connection", _hand_over)
            opener = create_opener(
                FactoryParameter(upstream.psycopg2.extensions.connection, "connection_factory", 1, accepts_none=True),
                FactoryParameter(upstream.psycopg2.extensions.cursor, "cursor_factory", 1, accepts_none=True),
            )
        case "pymssql":
            # Its classes are written in C and it has no factories, so the proxies remain.
            upstream.dbapi.TracedCursorProxy.__next__ = lambda cursor: next(cursor.__wrapped__)
        case "sqlite3":
            opener = create_opener(
                FactoryParameter(upstream.sqlite3.Connection, "factory", 5),
                FactoryParameter(upstream.sqlite3.Cursor, "factory", 0),
            )
    _openers[upstream.__name__] = opener


@cache
def _adjust_shared_code() -> None:
    add_fallbacks(dbapi.CursorTracer, get_operation_name="", _populate_span=None)
    wrap_function_wrapper(dbapi, "CursorTracer._record_metrics", _record_metrics)
    wrap_function_wrapper(dbapi, "DatabaseApiIntegration.wrapped_connection", _connect)
    wrap_function_wrapper(dbapi, "get_traced_connection_proxy", _hand_over)


def _adjust_aiopg(upstream: Any) -> None:
    def construct(init: Callable[..., None], connection: Any, args: Any, kwargs: Any) -> None:
        init(*args, **kwargs)
        stop_tracing(connection.raw)  # psycopg2 only sends the statement
        paths = {key: f"raw.{path}" for key, path in upstream.AiopgInstrumentor._CONNECTION_ATTRIBUTES.items()}
        provider = read_options(upstream.AiopgInstrumentor()).get("tracer_provider")
        integration = dbapi.DatabaseApiIntegration(
            upstream.__name__, "postgresql", paths, upstream.__version__, provider
        )
        trace_connection(connection, integration)

    aiopg = upstream.wrappers.aiopg
    unwrap(aiopg, "connect")
    unwrap(aiopg, "create_pool")
    patch_class(aiopg.Cursor)
    wrap_function_wrapper(aiopg, "Connection.__init__", construct)
    wrap_function_wrapper(upstream.wrappers, "get_traced_connection_proxy", _hand_over)


def _mysql_handshake(handshake: Callable[..., None], connection: Any, args: Any, kwargs: Any) -> None:
    handshake(*args, **kwargs)
    # mysql-connector sends the trace context itself, and warns if the server cannot accept it, as with MariaDB.
    if not getattr(connection, "_query_attrs_supported", True):
        connection.otel_context_propagation = False


@with_fallback(None)
def _record_metrics(record: Callable[..., None], _tracer: Any, args: Any, kwargs: Any) -> None:
    cursor, *other_args = args
    # MySQL's unbuffered cursors report an unknown number of rows like this, which would fail the export of metrics.
    if getattr(cursor, "rowcount", None) == 2**64 - 1:
        cursor = None
    record(cursor, *other_args, **kwargs)


def _hand_over(instrument: Callable[..., Any], _instance: Any, args: Any, kwargs: Any) -> Any:
    """Leave a connection to OpenTelemetry if the program instruments it too, so that a statement has one span."""
    stop_tracing(args[0] if args else kwargs.get("connection"))
    return instrument(*args, **kwargs)


def _open(connect: Callable[..., Any], args: Any, kwargs: Any) -> Any:
    return connect(*args, **kwargs)


def _connect(connect_with_proxy: Callable[..., Any], integration: Any, args: Any, kwargs: Any) -> Any:
    with _create_wait(integration, args) as wait:
        if opener := _openers.get(integration._name):
            wait.connection = opener(*args)
            trace_connection(wait.connection, integration)
        else:
            wait.connection = connect_with_proxy(*args, **kwargs)  # the program instruments this driver itself
        return wait.connection


async def _connect_async(_replaced: Callable[..., Any], integration: Any, args: Any, _kwargs: Any) -> Any:
    with _create_wait(integration, args) as wait:
        wait.connection = await _open(*args)
        trace_connection(wait.connection, integration)
        return wait.connection


def _create_wait(integration: Any, args: Any) -> ConnectionWait:
    system = integration.database_system

    def describe(connection: Any) -> Database:
        if connection is None:
            _driver_connect, driver_args, driver_kwargs = args
            return parse_arguments(system, driver_args, driver_kwargs)
        return describe_integration(integration)

    # SQLite only opens a file, which takes long only if the process is interrupted.
    return ConnectionWait(describe, math.inf if system == "sqlite" else SLOW_NS)
