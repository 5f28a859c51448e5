"""Scenarios of how programs, servers and worker pools run and exit."""

import os
import signal
import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import Literal

import pytest

from tests.instrumentation.lifecycle.program import Program
from tests.support.polling import eventually

PROGRAMS = "tests.instrumentation.lifecycle.programs"
SIGTERM_STATUS = -signal.SIGTERM


def wait_for_exit(_):
    """Do nothing, because the program exits by itself."""


@dataclass(frozen=True, kw_only=True)
class Scenario:
    """command: arguments of `python`. spans: minimum number of ended spans. stop: makes the program exit.

    collector: `working`, or `silent`, which accepts connections and never responds.
    """

    command: str
    spans: int = 3
    stop: Callable[[Program], None] = wait_for_exit
    status: int = 0
    collector: Literal["working", "silent"] = "working"
    environment: Mapping[str, str] = field(default_factory=dict)


def terminate(program, spans=4):
    program.wait_for_spans(spans)
    program.process.terminate()


def terminate_server(program, workers=1):
    program.wait_for_workers(workers)
    program.process.terminate()


def terminate_after_reload(program):
    """Change a file in the program's directory, so that it starts a new process, and terminate it."""
    file = program.directory / "changing.py"
    last_change = 0.0
    program.wait_for_workers(1)

    def is_reloaded():
        nonlocal last_change
        if time.monotonic() > last_change + 5:  # the program may miss an early change
            file.touch()
            os.utime(file, (0, file.stat().st_mtime + 10))
            last_change = time.monotonic()
        program.request()
        return len(set(program.ended_spans("work").values())) >= 2

    eventually(is_reloaded)
    program.process.terminate()


def terminate_while_child_is_stopped(program):
    """Terminate Celery, and let its newest child continue only after the thread that forked the child has ended."""
    if not Path("/proc/self/task").exists():
        pytest.skip("needs /proc")
    program.wait_for_spans(5)
    eventually(lambda: program.output().count("succeeded") >= 5)
    child = list(program.ended_spans().values())[-1]
    (thread,) = [
        thread
        for thread in Path(f"/proc/{program.process.pid}/task").iterdir()
        if child in (thread / "children").read_text().split()
    ]
    os.kill(int(child), signal.SIGSTOP)
    try:
        program.process.terminate()
        eventually(lambda: not thread.exists())
    finally:
        os.kill(int(child), signal.SIGCONT)


def script(function, **options):
    return Scenario(command=f"-m {PROGRAMS}.script {function}", **options)


def uvicorn(arguments, **options):
    return Scenario(command=f"-m uvicorn --port {{port}} {arguments} {PROGRAMS}.asgi:app", **options)


def gunicorn(arguments, app="wsgi"):
    command = f"-m gunicorn --bind 127.0.0.1:{{port}} --no-control-socket --workers 2 {arguments} {PROGRAMS}.{app}:app"
    return Scenario(command=command, stop=partial(terminate_server, workers=2))


def multiprocessing(program, start_method):
    return Scenario(command=f"-m {PROGRAMS}.{program} {start_method}", spans=7)


# All their spans have to arrive.
WITH_COLLECTOR = {
    "script ends": script("reach_end"),
    "script gets SIGTERM": script("wait", stop=terminate, status=SIGTERM_STATUS),
    "script gets SIGTERM during a library call": script("compute", stop=terminate, status=SIGTERM_STATUS),
    "script gets SIGTERM with gevent": script("wait_in_greenlets", stop=terminate, status=SIGTERM_STATUS),
    "script calls os._exit": script("exit_immediately", status=3),
    "script raises": script("fail", status=1),
    "script exits in a thread": script("exit_in_thread", spans=5),
    "script installs SIGTERM handler later": script("handle_later", spans=5, stop=terminate, status=4),
    "script calls previous SIGTERM handler": script("stop_gracefully", spans=5, stop=terminate, status=4),
    "script waits for SIGTERM in a thread": script("wait_in_thread", spans=5, stop=terminate, status=4),
    "script installs SIGTERM handler before telemetry": Scenario(
        command=f"-m {PROGRAMS}.early_handler",
        spans=2,
        stop=partial(terminate, spans=1),
        status=4,
        environment={"STARTED_BY_PROGRAM": "yes"},
    ),
    "script terminates new children": script("terminate_new_children"),
    "uvicorn": uvicorn("", stop=terminate_server, status=SIGTERM_STATUS),
    "uvicorn with workers": uvicorn("--workers 2", stop=partial(terminate_server, workers=2), spans=6),
    "uvicorn with reload": uvicorn("--reload", stop=terminate_after_reload, spans=6),
    "gunicorn sync": gunicorn("-k sync"),
    "gunicorn sync, preloaded": gunicorn("-k sync --preload"),
    "gunicorn gthread": gunicorn("-k gthread --threads 2"),
    "gunicorn gthread, preloaded": gunicorn("-k gthread --threads 2 --preload"),
    "gunicorn gevent": gunicorn("-k gevent"),
    "gunicorn gevent, preloaded": gunicorn("-k gevent --preload"),
    "gunicorn with uvicorn workers": gunicorn("-k uvicorn.workers.UvicornWorker", app="asgi"),
    "gunicorn with uvicorn workers, preloaded": gunicorn("-k uvicorn.workers.UvicornWorker --preload", app="asgi"),
    "multiprocessing children, fork": multiprocessing("children", "fork"),
    "multiprocessing children, forkserver": multiprocessing("children", "forkserver"),
    "multiprocessing children, spawn": multiprocessing("children", "spawn"),
    "multiprocessing pool, fork": multiprocessing("pool", "fork"),
    "multiprocessing pool, spawn": multiprocessing("pool", "spawn"),
    "celery renews its processes": Scenario(
        command=f"-m {PROGRAMS}.tasks", spans=5, stop=terminate_while_child_is_stopped
    ),
}

SILENT_COLLECTOR = {
    "collector": "silent",
    "environment": {
        "OTEL_EXPORTER_OTLP_TIMEOUT": "3600000",
        "OTEL_BSP_EXPORT_TIMEOUT": "3600000",
        "SPANHOUSE_OTEL_EXIT_TIMEOUT": "1s",
    },
}
# Their spans cannot arrive, but they have to exit.
WITHOUT_COLLECTOR = {
    "script ends": script("reach_end", **SILENT_COLLECTOR),
    "script gets SIGTERM": script("wait", stop=terminate, status=SIGTERM_STATUS, **SILENT_COLLECTOR),
    "uvicorn": uvicorn("", stop=terminate_server, status=SIGTERM_STATUS, **SILENT_COLLECTOR),
    "multiprocessing pool": Scenario(command=f"-m {PROGRAMS}.pool fork", spans=7, **SILENT_COLLECTOR),
    "script calls os._exit": script("exit_immediately", status=3, **SILENT_COLLECTOR),
}
