"""Trace context for commands that inherit their environment. Neither `os.environ` nor an explicit `env` changes."""

from __future__ import annotations

import os
from collections.abc import Callable
from contextlib import suppress
from itertools import count, takewhile
from typing import Any

from opentelemetry.propagate import inject
from wrapt import wrap_function_wrapper

from spanhouse_instrumentation.concurrency.inherited_trace import (
    VARIABLES,
    continue_inherited_trace,
    inheritance,
    with_inherited_parent,
)
from spanhouse_instrumentation.concurrency.threads import BuiltinWrapper
from spanhouse_instrumentation.errors import suppress_errors

_ENV_POSITION = 6  # among the arguments of `Popen._execute_child`


def patch_os(module: Any) -> None:
    continue_inherited_trace()
    if module.name == "posix":
        module.system = BuiltinWrapper(module.system, _call_shell)
        module.system.__module__ = "os"  # where `pickle` finds the wrapper


def patch_popen(subprocess: Any) -> None:
    def execute_child(execute: Any, _popen: Any, args: Any, kwargs: Any) -> Any:
        if len(args) > _ENV_POSITION and args[_ENV_POSITION] is None:
            args = (*args[:_ENV_POSITION], _create_environment(), *args[_ENV_POSITION + 1 :])
        return execute(*args, **kwargs)

    wrap_function_wrapper(subprocess.Popen, "_execute_child", execute_child)


def patch_uvloop(uvloop: Any) -> None:
    """Patch the event loop that does not use `Popen`."""

    def start(original: Any, _loop: Any, args: Any, kwargs: Any) -> Any:
        if kwargs.get("env") is None:
            kwargs["env"] = _create_environment()
        return original(*args, **kwargs)

    for name in ("subprocess_exec", "subprocess_shell"):
        wrap_function_wrapper(uvloop.Loop, name, start)


def _call_shell(system: Callable[..., int], /, *args: Any, **kwargs: Any) -> int:
    """Let the shell set the variables. Baggage is left out, because other users can read a command line."""
    if args and isinstance(args[0], str) and (changes := _find_changes()):
        import shlex

        changes |= {"BAGGAGE": None} if "BAGGAGE" in changes else {}
        steps = [f"export {name}={shlex.quote(value)}" if value else f"unset {name}" for name, value in changes.items()]
        args = ("; ".join([*steps, args[0]]), *args[1:])
    return system(*args, **kwargs)


@suppress_errors(default=None)
def _find_changes() -> dict[str, str | None] | None:
    """Return the variables that must differ in a child, with None for those that it must not get."""
    if os.environ.get("TRACEPARENT") != inheritance.traceparent:  # the program passes on a context itself
        return None
    headers: dict[str, str] = {}
    inject(headers, with_inherited_parent())
    if "traceparent" not in headers:
        if not inheritance.span.get_span_context().is_valid:
            return None
        headers = {}
    values = {name: headers.get(name.lower()) for name in VARIABLES}
    return {name: value for name, value in values.items() if value != os.environ.get(name)}


@suppress_errors(default=None)
def _create_environment() -> dict[str, str] | None:
    if not (changes := _find_changes()):
        return None
    return {name: value for name, value in (_read_environment() | changes).items() if value is not None}


def _read_environment() -> dict[str, str]:
    """Return what a child would inherit. `os.environ` lacks the variables from `os.putenv` and from C libraries."""
    with suppress(ImportError, OSError, TypeError, ValueError):  # as on Windows
        import ctypes

        entries = ctypes.POINTER(ctypes.c_char_p).in_dll(ctypes.CDLL(None), "environ")
        pairs = [os.fsdecode(entry).partition("=") for entry in takewhile(bool, map(entries.__getitem__, count()))]
        return {name: value for name, separator, value in pairs if name and separator}
    return dict(os.environ)
