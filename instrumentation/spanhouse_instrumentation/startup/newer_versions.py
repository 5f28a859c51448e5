"""Versions of libraries that OpenTelemetry's instrumentations reject, although they work with them."""

from __future__ import annotations

from contextlib import suppress
from importlib import import_module
from typing import Any

from opentelemetry.instrumentation.dependencies import get_dependency_conflicts
from wrapt import wrap_function_wrapper

_NEWER_VERSIONS = {"aiobotocore": "aiobotocore == 4.*", "sqlalchemy": "sqlalchemy == 2.1.*"}


def has_newer_version(instrumentation: str) -> bool:
    """Return whether the library of an instrumentation is installed in such a version."""
    return instrumentation in _NEWER_VERSIONS and get_dependency_conflicts([_NEWER_VERSIONS[instrumentation]]) is None


def allow_sqlalchemy_without_greenlet() -> None:
    """Let OpenTelemetry skip `sqlalchemy.ext.asyncio`, which SQLAlchemy 2.1 imports only with the optional greenlet."""

    def wrap_if_available(*args: Any) -> None:
        with suppress(ImportError):
            wrap_function_wrapper(*args)

    upstream: Any = import_module("opentelemetry.instrumentation.sqlalchemy")
    upstream._w = wrap_if_available
