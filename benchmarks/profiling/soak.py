"""Run threads, asyncio, gevent and forks under the stack sampler, and check that the program stays intact.

Garbage collections are frequent, their finalizers give up the GIL, and Python overwrites freed memory.
It needs only the instrumentation, gevent and psutil, so it runs on each supported Python.
"""

from __future__ import annotations

import argparse
import asyncio
import gc
import os
import random
import subprocess
import sys
import threading
import time
import weakref
from collections import Counter
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import gevent  # type: ignore[import-untyped]
import psutil
from opentelemetry import trace

_VARIABLES = {
    "OTEL_SERVICE_NAME": "soak",
    "OTEL_TRACES_EXPORTER": "none",
    "OTEL_METRICS_EXPORTER": "none",
    "SPANHOUSE_OTEL_PROFILE_AFTER": "10ms",
    "TEST_SPANHOUSE_RAISES": "1",  # an error ends the sampler, so that spans lose their stacks
    "PYTHONMALLOC": "debug",
    "PYTHONFAULTHANDLER": "1",
    "PYTHONWARNINGS": "ignore:This process",
}
_STEPS = 20
_REPORTS = 10
_MAX_GROWTH_MIB = 10
_tracer = trace.get_tracer("soak")
_counts: Counter[str] = Counter()


class _Garbage:
    def __init__(self) -> None:
        self.cycle = self

    def __del__(self) -> None:
        time.sleep(0.0002)


def _descend(depth: int, sleep: Any) -> weakref.ref[set[int]]:
    variable = set(range(depth))
    if depth == 0:
        _Garbage()
        sleep(random.uniform(0, 0.02))
    elif _descend(depth - 1, sleep)() is not None:
        _counts["error: a variable outlived its function"] += 1
    if not gc.isenabled() or sys.getswitchinterval() != 0.005:
        _counts["error: a setting changed"] += 1
    return weakref.ref(variable)


def _count(kind: str, span: Any) -> None:
    _counts[kind] += "spanhouse.profile.stacks" in span.attributes
    _counts["spans"] += 1


def _serve(kind: str, sleep: Any) -> None:
    with _tracer.start_as_current_span(kind) as span:
        for _ in range(_STEPS):
            _descend(random.randrange(40), sleep)
    _count(kind, span)


async def _stream() -> AsyncIterator[None]:
    for _ in range(_STEPS):
        _Garbage()
        yield await asyncio.sleep(random.uniform(0, 0.02))


async def _serve_task() -> None:
    with _tracer.start_as_current_span("tasks") as span:
        cancelled_task = asyncio.create_task(asyncio.sleep(60))
        async for _ in _stream():
            pass
        cancelled_task.cancel()
    _count("tasks", span)


async def _serve_tasks() -> None:
    await asyncio.gather(_serve_task(), _serve_task())


def _fork() -> None:
    with _tracer.start_as_current_span("parent"):
        time.sleep(random.uniform(0.02, 0.05))
        if (pid := os.fork()) == 0:
            _counts.clear()
            _serve("forks", time.sleep)
            os._exit(0 if _counts.keys() == {"forks", "spans"} and _counts["forks"] else 1)
    _, status = os.waitpid(pid, 0)
    _counts[f"error: a child ended with status {status}" if status else "forks"] += 1


def _run_batch() -> None:
    threads = [threading.Thread(target=_serve, args=("threads", time.sleep)) for _ in range(2)]
    threads.append(threading.Thread(target=asyncio.run, args=(_serve_tasks(),)))
    for thread in threads:
        thread.start()
    gevent.joinall([gevent.spawn(_serve, "greenlets", gevent.sleep) for _ in range(2)], raise_error=True)
    for thread in threads:
        thread.join()


def _soak(seconds: float, cpu_share: float) -> bool:
    gc.set_threshold(20)
    start = time.monotonic()
    memory_mib = []
    is_intact = True
    for report in range(1, _REPORTS + 1):
        _counts.clear()
        while not _counts or time.monotonic() < start + seconds * report / _REPORTS:
            cycle_start, cpu_start = time.monotonic(), sum(os.times()[:4])
            for _ in range(4):
                _run_batch()
            _fork()
            cpu_seconds = sum(os.times()[:4]) - cpu_start
            time.sleep(max(0, cycle_start + cpu_seconds / cpu_share - time.monotonic()))
        memory_mib.append(psutil.Process().memory_info().rss / 2**20)
        print(f"{time.monotonic() - start:5.0f} s, {memory_mib[-1]:.1f} MiB: {dict(_counts)}", flush=True)
        # Each kind has spans with stacks, and there are no errors.
        is_intact &= set(+_counts) == {"spans", "threads", "tasks", "greenlets", "forks"}
    return is_intact and memory_mib[-1] - memory_mib[1] < _MAX_GROWTH_MIB


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--minutes", type=float, default=30)
    parser.add_argument("--cpu-share", type=float, default=1, help="the share of one core to use at most")
    parser.add_argument("--instrumented", action="store_true", help=argparse.SUPPRESS)
    options = parser.parse_args()
    if options.instrumented:
        return 0 if _soak(options.minutes * 60, options.cpu_share) else 1
    print(f"Python {sys.version}", flush=True)
    launcher = str(Path(sys.executable).with_name("spanhouse-run"))
    command = [launcher, sys.executable, __file__, "--instrumented", *sys.argv[1:]]
    status = subprocess.call(command, env=os.environ | _VARIABLES, timeout=options.minutes * 60 + 300)
    print(f"FAILED with status {status}" if status else "passed")
    return status


if __name__ == "__main__":
    sys.exit(main())
