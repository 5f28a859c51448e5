"""Waits for a new connection of a driver with Python's database API, which Django uses too."""

from __future__ import annotations

import math
from collections.abc import Callable
from inspect import iscoroutinefunction
from typing import Any

from wrapt import wrap_function_wrapper  # type: ignore[import-untyped]

from spanhouse_instrumentation.connections.database import Database, parse_arguments
from spanhouse_instrumentation.connections.wait import SLOW_NS, ConnectionWait

_traced_integrations: set[type] = set()


def trace_driver_waits(*integrations: Any) -> None:
    """Patch the classes with which OpenTelemetry opens connections. Several drivers can share one."""
    for integration in set(integrations) - _traced_integrations:
        _traced_integrations.add(integration)
        wrapper = _connect_async if iscoroutinefunction(integration.wrapped_connection) else _connect
        wrap_function_wrapper(integration, "wrapped_connection", wrapper)


def _connect(connect: Callable[..., Any], integration: Any, args: Any, kwargs: Any) -> Any:
    with _create_wait(integration, args) as wait:
        wait.connection = connect(*args, **kwargs)
        return wait.connection


async def _connect_async(connect: Callable[..., Any], integration: Any, args: Any, kwargs: Any) -> Any:
    with _create_wait(integration, args) as wait:
        wait.connection = await connect(*args, **kwargs)
        return wait.connection


def _create_wait(integration: Any, args: Any) -> ConnectionWait:
    system = integration.database_system

    def describe(connection: Any) -> Database:
        if connection is None:
            _driver_connect, driver_args, driver_kwargs = args
            return parse_arguments(system, driver_args, driver_kwargs)
        properties = integration.connection_props
        return Database(system, integration.database, properties.get("host"), properties.get("port"))

    # SQLite only opens a file, which takes long only if the process is interrupted.
    return ConnectionWait(describe, math.inf if system == "sqlite" else SLOW_NS)
