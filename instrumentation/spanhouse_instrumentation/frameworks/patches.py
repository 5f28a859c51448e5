"""The patches for web servers and frameworks, which `startup/patches.py` applies."""

from __future__ import annotations

from types import ModuleType

from spanhouse_instrumentation.frameworks import handled_errors

INSTRUMENTATIONS: dict[str, dict[str, str]] = {}


def adjust(instrumentation: str, upstream: ModuleType) -> None:
    """Correct one of OpenTelemetry's instrumentations after it is loaded."""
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
