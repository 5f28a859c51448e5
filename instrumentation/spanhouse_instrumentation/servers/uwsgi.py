"""Tracing under uWSGI, whose C code takes the application from a module's variables and offers no hook for that.

A trace function notices when uWSGI has its options, and when it has run the application's file. Then it is removed.
"""

from __future__ import annotations

import os
import sys
from functools import partial
from types import FrameType, ModuleType
from typing import Any

from wrapt import FunctionWrapper

from spanhouse_instrumentation.call_hooks import call_before
from spanhouse_instrumentation.errors import suppress_errors
from spanhouse_instrumentation.import_hooks import when_imported
from spanhouse_instrumentation.servers.interfaces import trace_wsgi


def patch_pyuwsgi(pyuwsgi: ModuleType) -> None:
    # Otherwise, workers do not restart the thread that sends metrics, and wait for it when they exit.
    os.environ.setdefault("UWSGI_PY_CALL_UWSGI_FORK_HOOKS", "1")
    call_before(pyuwsgi, "run", watch_start)


def watch_start(*_: Any) -> None:
    sys.settrace(partial(_wait_for_options, sys.gettrace()))


@suppress_errors(default=None)
def _wait_for_options(previous_trace: Any, *_: Any) -> None:
    if not hasattr(sys.modules.get("uwsgi"), "opt"):
        return
    sys.settrace(previous_trace)
    default_name = ["application", *_read_options("callable")][-1]
    modules, files = _read_options("module", "wsgi"), _read_options("wsgi-file", "file")
    mounts = [mount.partition("=")[2] for mount in _read_options("mount")]
    for position, target in enumerate(modules[-1:] + files[-1:] + mounts):
        if target not in files and not target.endswith((".py", ".wsgi")):
            module, _colon, name = target.partition(":")
            when_imported(module, partial(_replace_application, name or default_name))
        elif position == 0:  # later files may run in other interpreters, so that the wait would never end
            sys.settrace(partial(_wait_for_file, previous_trace, default_name))


def _read_options(*names: str) -> list[str]:
    values = []
    for name in names:
        value = sys.modules["uwsgi"].opt.get(name, [])
        values += value if isinstance(value, list) else [value]
    return [os.fsdecode(value) for value in values]


def _wait_for_file(previous_trace: Any, name: str, frame: FrameType, event: str, _argument: Any) -> Any:
    if frame.f_code.co_name != "<module>" or not str(frame.f_globals.get("__name__")).startswith("uwsgi_file_"):
        return None
    if event == "return" and frame.f_code.co_filename == frame.f_globals.get("__file__"):
        sys.settrace(previous_trace)
        _replace_application(name, sys.modules[frame.f_globals["__name__"]])
    return sys.gettrace()


@suppress_errors(default=None)
def _replace_application(target: str, module: ModuleType) -> None:
    name = target.removesuffix("()")
    original = getattr(module, name, None)
    traced_application = trace_wsgi(original)

    def call(wrapped: Any, _instance: Any, args: Any, kwargs: Any) -> Any:
        if getattr(module, name, None) is proxy:  # uWSGI has it now, so the program gets its own object back
            setattr(module, name, original)
        if target.endswith("()"):
            return trace_wsgi(wrapped(*args, **kwargs))
        return traced_application(*args, **kwargs)

    if callable(original):
        proxy = FunctionWrapper(original, call)
        setattr(module, name, proxy)
