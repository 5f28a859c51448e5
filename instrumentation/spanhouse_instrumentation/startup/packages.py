"""OpenTelemetry's packages in a traced process: those of the program, and the instrumentations in Spanhouse's wheel."""

from __future__ import annotations

import os
import re
import sys
from functools import cache
from importlib import import_module
from importlib.machinery import ModuleSpec, PathFinder
from importlib.metadata import PackageNotFoundError, version
from pathlib import Path
from types import ModuleType
from typing import Any

from spanhouse_instrumentation.startup.hidden_metadata import HiddenMetadata
from spanhouse_instrumentation.startup.private_names import supply_private_names

BUNDLE = "spanhouse_instrumentation.bundle"
_OLDEST_SDK = (1, 39)


def find_conflict() -> str:
    """Return why the program's packages do not allow tracing, with the remedy, or an empty string."""
    # Our spans would then end or replace those of ddtrace.
    is_requested = os.environ.get("DD_TRACE_OTEL_ENABLED", "").lower() in ("true", "1")
    if is_requested or os.environ.get("OTEL_PYTHON_CONTEXT") == "ddcontextvars_context":
        variables = "DD_TRACE_OTEL_ENABLED, DD_METRICS_OTEL_ENABLED and DD_LOGS_OTEL_ENABLED"
        return f"ddtrace replaces OpenTelemetry's context: set {variables} to false"
    api, sdk = _find_release("opentelemetry-api"), _find_release("opentelemetry-sdk")
    oldest = _format(_OLDEST_SDK)
    if not api or not sdk:
        return "OpenTelemetry's SDK is missing: install spanhouse-instrumentation for this Python"
    if api < _OLDEST_SDK:
        return f"its OpenTelemetry {_format(api)} is too old: run pip install 'opentelemetry-sdk>={oldest}' there"
    if api != sdk:
        remedy = f"run pip install 'opentelemetry-sdk=={_format(api)}.*' in its environment"
        return f"its opentelemetry-api {_format(api)} does not work with the SDK {_format(sdk)}: {remedy}"
    return ""


def describe_conflict(error: ImportError) -> str:
    """Return the same for a conflict that shows only when a package is imported."""
    return f"{error}: upgrade that package, or install spanhouse-instrumentation in the program's environment"


@cache
def prepare_packages() -> None:
    """Make the bundled instrumentations importable, after those of the program. Further calls do nothing."""
    # An editable installation has the bundle in site-packages, and not beside this package.
    directories = (Path(directory, BUNDLE) for directory in (str(Path(__file__).parents[2]), *sys.path))
    if bundle := next(filter(Path.is_dir, directories), None):
        _add_bundle(bundle)
    supply_private_names()
    _import_wrapt()
    # The API caches entry points, and another tracer may have read them already.
    for function in vars(sys.modules["opentelemetry.util._importlib_metadata"]).values():
        if hasattr(function, "cache_clear"):
            function.cache_clear()


def _add_bundle(bundle: Path) -> None:
    conventions, shared, libraries = (bundle / name for name in ("conventions", "shared", "libraries"))
    # Instrumentations work with newer shared packages, but not with older ones. All have the conventions' version.
    (metadata,) = conventions.glob("*.dist-info")
    if _find_release("opentelemetry-semantic-conventions") < _parse_release(metadata.name):
        finder = _BundleFinder(first=[conventions, shared], last=[libraries])
    else:
        finder = _BundleFinder(first=[], last=[shared, libraries])
    sys.meta_path.insert(sys.meta_path.index(PathFinder), finder)
    sys.meta_path.append(HiddenMetadata(bundle.glob("*/*.dist-info")))


class _BundleFinder:
    """A finder that extends the namespace `opentelemetry`. In `sys.path`, pip would list the bundle as installed."""

    def __init__(self, *, first: list[Path], last: list[Path]) -> None:
        self._first = list(map(str, first))
        self._last = list(map(str, last))

    def find_spec(self, name: str, path: Any = None, target: Any = None) -> ModuleSpec | None:
        if not name.startswith("opentelemetry."):
            return None
        parent = name.rpartition(".")[0]
        if getattr(sys.modules.get(parent), "__file__", None):  # only namespaces can be extended
            return None
        suffix = os.sep + parent.replace(".", os.sep)
        first = [root + suffix for root in self._first]
        last = [root + suffix for root in self._last]
        return PathFinder.find_spec(name, list(dict.fromkeys([*first, *(path or ()), *last])), target)


def _import_wrapt() -> None:
    """Import wrapt without asyncio, which newer versions need only for some decorators, and which takes 2 MB."""

    def discard_placeholder() -> None:
        if sys.modules.get("asyncio") is placeholder:
            del sys.modules["asyncio"]

    def get_attribute(name: str) -> Any:
        discard_placeholder()
        return getattr(import_module("asyncio"), name)

    placeholder = ModuleType("asyncio")
    vars(placeholder)["__getattr__"] = get_attribute
    sys.modules.setdefault("asyncio", placeholder)
    try:
        __import__("wrapt")  # `import_module` would not find the copy of another environment
    finally:
        discard_placeholder()


def _find_release(package: str) -> tuple[int, ...]:
    try:
        return _parse_release(version(package))
    except (PackageNotFoundError, FileNotFoundError):  # the second for the remains of a removal, in Python 3.15
        return ()


def _parse_release(text: str) -> tuple[int, ...]:
    """Return the major and the minor number of a version."""
    return tuple(map(int, re.findall(r"\d+", text)[:2]))


def _format(release: tuple[int, ...]) -> str:
    return ".".join(map(str, release))
