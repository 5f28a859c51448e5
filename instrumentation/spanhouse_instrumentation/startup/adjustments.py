"""Corrections of OpenTelemetry's instrumentations for libraries, applied after an instrumentation is loaded."""

from __future__ import annotations

import sys
from types import ModuleType
from typing import Any

from opentelemetry.instrumentation.utils import unwrap

from spanhouse_instrumentation.concurrency.processes import propagate_context_to_processes
from spanhouse_instrumentation.concurrency.queues import propagate_context_through_queues
from spanhouse_instrumentation.concurrency.threads import separate_thread_jobs
from spanhouse_instrumentation.connections.asyncpg import trace_asyncpg_waits
from spanhouse_instrumentation.connections.dbapi import trace_driver_waits
from spanhouse_instrumentation.errors import suppress_errors
from spanhouse_instrumentation.frameworks import handled_errors
from spanhouse_instrumentation.import_hooks import when_imported
from spanhouse_instrumentation.sampling.internal_calls import replace_driver_spans


@suppress_errors(default=None)
def adjust(instrumentation: str) -> None:
    """Apply Spanhouse's corrections to one of OpenTelemetry's instrumentations, such as `django`, if there are any."""
    upstream: Any = sys.modules.get(f"opentelemetry.instrumentation.{instrumentation}")
    _adjust_framework(instrumentation, upstream)
    _adjust_database(instrumentation, upstream)
    match instrumentation:
        case "exceptions":
            # asyncio logs these exceptions itself, so they would be sent twice.
            unwrap("asyncio.BaseEventLoop", "call_exception_handler")
        case "threading":
            separate_thread_jobs()
            propagate_context_through_queues()
            propagate_context_to_processes()


def _adjust_framework(instrumentation: str, upstream: ModuleType) -> None:
    # The modules for frameworks import these frameworks, which only a program that uses them should load.
    match instrumentation:
        case "django":
            from spanhouse_instrumentation.frameworks.django import trace_django_streams

            trace_django_streams()
            handled_errors.correct_django_status()
        case "falcon":
            handled_errors.correct_falcon_status(upstream)
        case "fastapi" | "starlette":
            from spanhouse_instrumentation.frameworks.mounts import trace_mounted_applications

            trace_mounted_applications(upstream)
            if instrumentation == "fastapi":
                handled_errors.correct_fastapi_status()
        case "flask":
            from spanhouse_instrumentation.frameworks.flask import trace_flask_streams

            trace_flask_streams()
            handled_errors.correct_flask_status(upstream)


def _adjust_database(instrumentation: str, upstream: ModuleType) -> None:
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
