"""The patches for databases, which `startup/patches.py` applies."""

from __future__ import annotations

from types import ModuleType

from spanhouse_instrumentation.connections.asyncpg import trace_asyncpg_waits
from spanhouse_instrumentation.connections.dbapi import trace_driver_waits
from spanhouse_instrumentation.import_hooks import when_imported
from spanhouse_instrumentation.sampling.internal_calls import replace_driver_spans

INSTRUMENTATIONS: dict[str, dict[str, str]] = {}


def adjust(instrumentation: str, upstream: ModuleType) -> None:
    """Correct one of OpenTelemetry's instrumentations after it is loaded."""
    match instrumentation:
        case "asyncpg":
            trace_asyncpg_waits()
        case "mysql" | "mysqlclient" | "pymysql":
            trace_driver_waits(upstream.dbapi.DatabaseApiIntegration)
        case "psycopg":
            trace_driver_waits(upstream.DatabaseApiIntegration, upstream.DatabaseApiAsyncIntegration)
        case "psycopg2":
            trace_driver_waits(upstream.DatabaseApiIntegration)
        case "sqlalchemy":
            from spanhouse_instrumentation.connections.sqlalchemy import trace_engine_waits

            trace_engine_waits()
            replace_driver_spans("sqlalchemy")
        case "sqlite3":
            from spanhouse_instrumentation.frameworks import sqlite

            sqlite.trace_connection_queries()
            trace_driver_waits(upstream.dbapi.DatabaseApiIntegration)
            when_imported("aiosqlite.core", sqlite.propagate_context_to_aiosqlite)
        case "tortoiseorm":
            replace_driver_spans("tortoiseorm")
