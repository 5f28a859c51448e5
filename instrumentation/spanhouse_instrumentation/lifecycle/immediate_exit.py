"""Export of the last telemetry data when a process calls `os._exit`, as forked children do."""

from __future__ import annotations

import atexit
import functools
import os
import signal
import sys
from collections.abc import Callable
from typing import Any, NamedTuple, NoReturn

from spanhouse_instrumentation.export.span_processor import find_active_processors
from spanhouse_instrumentation.forks import reset_in_children
from spanhouse_instrumentation.lifecycle.bodies import finish_all_bodies
from spanhouse_instrumentation.lifecycle.exit_flush import ExitFlush, Flush
from spanhouse_instrumentation.own_providers import providers
from spanhouse_instrumentation.threads import run_in_background


class MetricExport(NamedTuple):
    is_needed: Callable[[], bool]
    flush: Flush


metric_exports: list[MetricExport] = []


class ImmediateExit:
    """A replacement for `os._exit`. Like a built-in function, it does not become a method in a class."""

    def __init__(self, timeout: float) -> None:
        functools.update_wrapper(self, os._exit, updated=())
        self.__module__ = "os"  # where pickle finds it
        self._exit = os._exit
        self._flush = ExitFlush(_flush_all, timeout)
        # Other threads continue during the export, and may end the process too. The first status counts.
        self._statuses: list[int] = []
        atexit.register(self._complete)
        reset_in_children(self._reset)

    def __call__(self, status: Any) -> NoReturn:
        if not isinstance(status, int) or status.bit_length() > 31:
            self._exit(status)  # raises the usual error
        try:
            self._statuses.append(status)
            finish_all_bodies()
            if find_active_processors() or _find_log_queues() or _find_metric_flushes():
                if hasattr(signal, "pthread_sigmask"):  # without tracing, no signal could arrive any more
                    signal.pthread_sigmask(signal.SIG_BLOCK, signal.valid_signals())
                self._flush()
        finally:
            self._exit(self._statuses[0])

    def __reduce__(self) -> str:
        return "_exit"

    def _complete(self) -> None:
        if self._statuses:
            self(self._statuses[0])

    def _reset(self) -> None:
        self._statuses.clear()
        self._flush.reset()


def _flush_all(timeout: float) -> None:
    waits = [run_in_background(functools.partial(flush, timeout)) for flush in _find_metric_flushes()]
    for processor in find_active_processors():
        processor.flush_at_exit(timeout)
    for queue in _find_log_queues():
        queue.force_flush()
    for wait in waits:
        wait(timeout)


def _find_metric_flushes() -> list[Flush]:
    return [export.flush for export in metric_exports if export.is_needed()]


def _find_log_queues() -> list[Any]:
    """Return the SDK's batch processors in which log records wait or are being sent."""
    multi_processor = getattr(find_logger_provider(), "_multi_log_record_processor", None)
    processors = getattr(multi_processor, "_log_record_processors", ())
    queues = [processor._batch_processor for processor in processors if hasattr(processor, "_batch_processor")]
    return [queue for queue in queues if queue._queue or queue._export_lock.locked()]


def find_logger_provider() -> Any:
    """Return our logger provider, or else the global one, without importing the API, which version 1.46 has renamed."""
    api = sys.modules.get("opentelemetry.logs") or sys.modules.get("opentelemetry._logs")
    return providers.logger or (api and api.get_logger_provider())
