"""Spans for the tasks of Django, and of its backport django-tasks.

The database backend stores the context beside `args` and `kwargs`, in the row's JSON column.
"""

from __future__ import annotations

import sys
from contextlib import AbstractContextManager, nullcontext
from typing import Any

from opentelemetry.trace import SpanKind, get_current_span
from wrapt import wrap_function_wrapper

from spanhouse_instrumentation.call_hooks import call_before
from spanhouse_instrumentation.errors import suppress_errors
from spanhouse_instrumentation.jobs import spans

_SYSTEM = "django_tasks"


def trace_tasks(base: Any) -> None:
    wrappers = {"enqueue": _send, "aenqueue": _send_async, "call": _call, "acall": _call_async}
    for name, wrapper in wrappers.items():
        wrap_function_wrapper(base.Task, name, wrapper)


def trace_immediate_backend(immediate: Any) -> None:
    wrap_function_wrapper(immediate.ImmediateBackend, "_execute_task", _process_immediately)
    immediate.task_finished.connect(_record_outcome)


def trace_rows(models: Any) -> None:
    call_before(models.DBTaskResult, "save", _store_context)
    call_before(models.DBTaskResult, "set_failed", lambda _row, exc: spans.record_failure(exc))


def trace_worker(db_worker: Any) -> None:
    wrap_function_wrapper(db_worker.Worker, "run_task", _process_row)


def _send(enqueue: Any, task: Any, args: Any, kwargs: Any) -> Any:
    with spans.job_span("send", _describe(task)):
        return enqueue(*args, **kwargs)


async def _send_async(enqueue: Any, task: Any, args: Any, kwargs: Any) -> Any:
    with spans.job_span("send", _describe(task)):
        return await enqueue(*args, **kwargs)


def _store_context(row: Any, *_: Any, **__: Any) -> None:
    if row._state.adding and isinstance(row.args_kwargs, dict) and get_current_span().get_span_context().is_valid:
        row.args_kwargs = row.args_kwargs | {spans.CONTEXT_FIELD: spans.encode_context()}


def _process_row(run_task: Any, _worker: Any, args: Any, kwargs: Any) -> Any:
    row = args[0] if args else kwargs["db_task_result"]
    context = row.args_kwargs.get(spans.CONTEXT_FIELD) if isinstance(row.args_kwargs, dict) else None
    with spans.process_span(spans.Job(_SYSTEM, row.queue_name, row.task_path, row.id), context):
        return run_task(*args, **kwargs)


def _process_immediately(execute: Any, _backend: Any, args: Any, kwargs: Any) -> Any:
    result = args[0] if args else kwargs["task_result"]
    with spans.process_span(_describe(result.task, result.id), spans.encode_context()):
        return execute(*args, **kwargs)


@suppress_errors(default=None)
def _record_outcome(task_result: Any, **_: Any) -> None:
    error = sys.exc_info()[1]  # backends send the signal while they handle the exception
    if error is not None and task_result.status == "FAILED":
        spans.record_failure(error)


def _call(call: Any, task: Any, args: Any, kwargs: Any) -> Any:
    with _span_in_other_worker(task):
        return call(*args, **kwargs)


async def _call_async(call: Any, task: Any, args: Any, kwargs: Any) -> Any:
    with _span_in_other_worker(task):
        return await call(*args, **kwargs)


def _span_in_other_worker(task: Any) -> AbstractContextManager[object]:
    """Return a span for a task of any other backend, unless its queue has one, as RQ does."""
    parent = get_current_span()
    if parent.get_span_context().is_valid and getattr(parent, "kind", None) is not SpanKind.PRODUCER:
        return nullcontext()
    return spans.process_span(_describe(task), spans.encode_context())


def _describe(task: Any, result_id: str | None = None) -> spans.Job:
    return spans.Job(_SYSTEM, task.queue_name, task.module_path, result_id)
