"""Separate traces for the jobs of APScheduler, whose timer keeps the trace context of whoever has added a job."""

from __future__ import annotations

from types import ModuleType
from typing import Any

from opentelemetry.context import Context
from wrapt import wrap_function_wrapper

from spanhouse_instrumentation.concurrency.threads import call_in


def separate_jobs(base: ModuleType) -> None:
    wrap_function_wrapper(base, "BaseScheduler._process_jobs", _process_jobs)


def _process_jobs(process: Any, _scheduler: Any, args: Any, kwargs: Any) -> Any:
    return call_in(Context(), process, *args, **kwargs)
