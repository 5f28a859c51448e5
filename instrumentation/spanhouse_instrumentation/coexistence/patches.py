"""The patches for other tracers, which `startup/patches.py` applies."""

from __future__ import annotations

from types import ModuleType

INSTRUMENTATIONS: dict[str, dict[str, str]] = {
    "ddtrace": {"ddtrace": "coexistence.ddtrace:hide_flask_hooks"},
    "haystack": {"haystack": "coexistence.haystack:trace_haystack"},
    "logfire": {"logfire": "coexistence.logfire:copy_logfire_spans"},
    "pydantic-ai": {"pydantic_ai": "coexistence.own_tracing:trace_pydantic_ai"},
    "sentry": {"sentry_sdk.transport": "coexistence.sentry:exclude_transport"},
}


def adjust(instrumentation: str, upstream: ModuleType) -> None:
    """Correct one of OpenTelemetry's instrumentations after it is loaded."""
    if instrumentation == "fastapi":
        from spanhouse_instrumentation.coexistence.fastapi import leave_requests_to_program

        leave_requests_to_program(upstream.fastapi)
