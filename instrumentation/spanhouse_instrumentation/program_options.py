"""The options of a program that calls an instrumentor itself, which OpenTelemetry would ignore as a second call."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from opentelemetry.metrics import get_meter_provider
from opentelemetry.trace import get_tracer_provider

from spanhouse_instrumentation.clients.patches import REPAIRED
from spanhouse_instrumentation.errors import suppress_errors, warn_once

# A second call would add spans or metrics.
_UNREPEATABLE = ("aiopg", "confluent_kafka", "exceptions", "system_metrics", "threading")
# These accept a second call, and `uninstrument` would affect the program's existing objects.
_REPEATABLE = ("aiohttp-server", "django", "falcon", "fastapi", "flask", "logging", "starlette")
# Their corrections are in the wrappers that `uninstrument` removes.
_ADJUSTED_AGAIN = (*REPAIRED, "aiokafka", "asyncpg", "jinja2", "kafka", "sqlalchemy", "tortoiseorm")
_DISABLED = "OTEL_PYTHON_DISABLED_INSTRUMENTATIONS"
_PYMONGO_ATTRIBUTES = {"request_hook": "start_hook", "response_hook": "success_hook"}


@suppress_errors(default=None)
def accept_options(name: str, instrumentor: Any, defaults: dict[str, Any], adjust: Callable[[], None]) -> None:
    """Let the program's first call of `instrument` replace ours."""

    @suppress_errors(default=None)
    def replace(options: dict[str, Any]) -> Any:
        options.pop("skip_dep_check", None)
        options.pop("raise_exception_on_conflict", None)
        instrumentor._spanhouse_options = options
        if name == "pymongo":  # its listener is created only once
            for key, value in options.items():
                setattr(instrumentor._commandtracer_instance, _PYMONGO_ATTRIBUTES.get(key, key), value)
        elif name == "sqlalchemy":
            from spanhouse_instrumentation.connections.sqlalchemy import uninstrument_engines

            uninstrument_engines(instrumentor, [options.get("engine"), *(options.get("engines") or ())])
        elif name not in _REPEATABLE:
            instrumentor._uninstrument()
        result = instrumentor._instrument(**options)
        if name in _ADJUSTED_AGAIN:
            adjust()
        return result

    def instrument(**options: Any) -> Any:
        if vars(instrumentor).pop("instrument", None) and instrumentor.is_instrumented_by_opentelemetry:
            return replace(defaults | read_options(instrumentor) | without_providers(options))
        return instrumentor.instrument(**options)

    if name not in _UNREPEATABLE:
        instrumentor.instrument = instrument


def read_options(instrumentor: Any) -> dict[str, Any]:
    return getattr(instrumentor, "_spanhouse_options", {})


def without_providers(options: dict[str, Any]) -> dict[str, Any]:
    # Another provider would take spans out of their traces, and past the privacy rules.
    providers = {"meter_provider": get_meter_provider(), "tracer_provider": get_tracer_provider()}
    for key, provider in providers.items():
        if options.get(key) not in (None, provider):
            warn_once(f"the program's {key} is ignored; to use it, name the library in {_DISABLED}")
    return {key: value for key, value in options.items() if key not in providers}
