"""The patches for HTTP clients and gRPC, which `startup/patches.py` applies."""

from __future__ import annotations

from types import ModuleType

INSTRUMENTATIONS: dict[str, dict[str, str]] = {}


def adjust(instrumentation: str, upstream: ModuleType) -> None:
    """Correct one of OpenTelemetry's instrumentations after it is loaded."""
