"""Loading of each instrumentation when its library is first imported, so that a program pays only for what it uses."""

from __future__ import annotations

import os
import sys
from collections.abc import Callable, Mapping
from functools import cache
from types import ModuleType
from typing import Any

from opentelemetry.instrumentation.dependencies import DependencyConflictError
from opentelemetry.util._importlib_metadata import EntryPoint
from wrapt import register_post_import_hook, wrap_function_wrapper

from spanhouse_instrumentation.call_hooks import call_before
from spanhouse_instrumentation.coexistence.missing_options import add_provider_options
from spanhouse_instrumentation.connections.psycopg_pool import trace_pool_waits
from spanhouse_instrumentation.errors import suppress_errors, warn_once
from spanhouse_instrumentation.import_hooks import when_imported
from spanhouse_instrumentation.instrumentor_options import store_options
from spanhouse_instrumentation.libraries import AT_START, MODULES
from spanhouse_instrumentation.own_environment import default_variable, own_environment
from spanhouse_instrumentation.own_providers import has_our_provider, program, provider_options
from spanhouse_instrumentation.settings import Settings
from spanhouse_instrumentation.startup.exporters import exporter_names
from spanhouse_instrumentation.startup.newer_versions import allow_sqlalchemy_without_greenlet, has_newer_version
from spanhouse_instrumentation.startup.patches import OWN_INSTRUMENTATIONS, adjust
from spanhouse_instrumentation.startup.program_options import accept_options
from spanhouse_instrumentation.startup.shared_repairs import repair_wrappers

# The instrumentation of asyncio creates spans only with one of these. Tasks inherit the trace context without it.
_ASYNCIO_VARIABLES = (
    "OTEL_PYTHON_ASYNCIO_COROUTINE_NAMES_TO_TRACE",
    "OTEL_PYTHON_ASYNCIO_FUTURE_TRACE_ENABLED",
    "OTEL_PYTHON_ASYNCIO_TO_THREAD_FUNCTION_NAMES_TO_TRACE",
)

_is_stopped = False
# The modules of instrumentations that are being loaded, with further entry points in the same module whose libraries
# this imports: the instrumentation of httpx2 imports httpx too.
_loading: dict[str, list[EntryPoint]] = {}
# Entry points that wait for the end of their module's import, because that has imported their library.
_deferred: dict[str, list[EntryPoint]] = {}


def instrument_when_imported(entry_point: EntryPoint, settings: Settings) -> None:
    """Load an instrumentation when its library is imported, or now if the library's module is unknown."""
    name = entry_point.name
    if name in OWN_INSTRUMENTATIONS or default_exclusion(name, settings, os.environ):
        return
    if name == "psycopg":
        # Not in `adjust`, which runs in the middle of the pool's import if that is the first to import psycopg.
        when_imported("psycopg_pool", trace_pool_waits)
    if name == "system_metrics":
        with default_variable("OTEL_PYTHON_SYSTEM_METRICS_EXCLUDED_METRICS"):
            instrument(entry_point)
    elif name in AT_START or name not in MODULES:
        instrument(entry_point)
    elif name == "django":
        register_post_import_hook(lambda module: _instrument_django(module, entry_point), MODULES[name])
    else:
        register_post_import_hook(lambda module: _instrument_module(module, entry_point), MODULES[name])
        when_imported(entry_point.module, _instrument_deferred)


def _instrument_module(module: ModuleType, entry_point: EntryPoint) -> None:
    package, _, name = module.__name__.rpartition(".")
    if package in sys.modules:
        # Python does this too, but only after this hook.
        setattr(sys.modules[package], name, module)
    upstream = sys.modules.get(entry_point.module)
    if upstream and not hasattr(upstream, entry_point.attr):
        _deferred.setdefault(entry_point.module, []).append(entry_point)
    else:
        instrument(entry_point)


def _instrument_deferred(upstream: ModuleType) -> None:
    for entry_point in _deferred.pop(upstream.__name__, []):
        _instrument_module(upstream, entry_point)


def default_exclusion(name: str, settings: Settings, environment: Mapping[str, str]) -> str:
    """Return the reason why an instrumentation is off by default, or an empty string if it is on."""
    if name in ("click", "asyncclick") and not settings.command_spans:
        return "would put all requests of a server into one trace; enable with SPANHOUSE_OTEL_COMMAND_SPANS=true"
    if name == "asyncio" and not any(environment.get(variable) for variable in _ASYNCIO_VARIABLES):
        return f"changes how tasks and futures behave; enable with {_ASYNCIO_VARIABLES[0]}"
    if name in ("exceptions", "structlog") and not exporter_names("logs", own_environment(environment)):
        return "it sends logs; enable with --logs"
    return ""


def stop() -> None:
    """Stop loading instrumentations for libraries, because the program is exiting."""
    global _is_stopped
    _is_stopped = True


def instrument(entry_point: EntryPoint) -> None:
    """Load the instrumentation of a library now. If that fails, log it and leave the library without one."""
    if _is_stopped:
        return
    module = entry_point.module
    if module in _loading:
        _loading[module].append(entry_point)
        return
    _loading[module] = []
    _load(entry_point)
    for next_entry_point in _loading.pop(module):
        instrument(next_entry_point)


def _load(entry_point: EntryPoint) -> None:
    name = entry_point.name
    try:
        is_newer = has_newer_version(name)
        if is_newer and name == "sqlalchemy":
            allow_sqlalchemy_without_greenlet()
        instrumentor = entry_point.load()()
        options = _arguments(name) | provider_options()
        if not getattr(instrumentor, "is_instrumented_by_opentelemetry", False):  # as by the program
            store_options(instrumentor, options)
            add_provider_options(name, instrumentor)
            instrumentor.instrument(raise_exception_on_conflict=True, skip_dep_check=is_newer, **options)
    except DependencyConflictError as error:
        # An unknown instrumentation is loaded at the start, even if its library is not installed.
        if name in MODULES or error.conflict.found or error.conflict.found_any:
            warn_once(f"{name} is not instrumented: {error}")
    except Exception as error:
        if isinstance(error, ModuleNotFoundError) and name not in MODULES:
            return
        warn_once(f"{name} is not instrumented: {type(error).__name__}", error)
    else:
        repair_wrappers()
        adjust(name, entry_point.module)
        accept_options(name, instrumentor, lambda: adjust(name, entry_point.module))


def _arguments(name: str) -> dict[str, Any]:
    if name != "logging":
        return {}
    # Upstream's log handler would change what the program prints. `forward_logging` replaces it.
    return {"enable_log_auto_instrumentation": False}


@suppress_errors(default=None)
def _instrument_django(handlers: ModuleType, entry_point: EntryPoint) -> None:
    # Not before a request handler loads its middleware, so that the program can call OpenTelemetry with its own hooks.
    @cache
    def instrument_once() -> None:
        try:
            from spanhouse_instrumentation.frameworks.django_middleware import add_middleware
        except ImportError:  # an old version of Django or asgiref
            instrument(entry_point)
        else:
            add_middleware(handlers, lambda: instrument(entry_point))

    call_before(handlers, "BaseHandler.load_middleware", lambda *_, **__: instrument_once())


def disable_message_spans() -> None:
    """Create no spans for the `send` and `receive` calls of ASGI applications, unless they have their own settings.

    These spans take nearly half of the time for tracing a request.
    """
    when_imported("opentelemetry.instrumentation.asgi", _exclude_message_spans)


def _exclude_message_spans(asgi: ModuleType) -> None:
    def construct(init: Callable[..., None], _middleware: Any, args: Any, kwargs: dict[str, Any]) -> None:
        hooks = (kwargs.get("client_request_hook"), kwargs.get("client_response_hook"))
        is_for_program = program.has_tracer_provider and not has_our_provider(kwargs)
        if kwargs.get("exclude_spans") is None and not any(hooks) and not is_for_program:
            kwargs["exclude_spans"] = ["receive", "send"]
        init(*args, **kwargs)

    wrap_function_wrapper(asgi, "OpenTelemetryMiddleware.__init__", construct)
