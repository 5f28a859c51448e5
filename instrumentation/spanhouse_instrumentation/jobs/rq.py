"""Spans for the jobs of RQ. The context is a field of the job's hash in Redis, because `meta` is the program's."""

from __future__ import annotations

import os
import time
from contextlib import suppress
from contextvars import ContextVar
from functools import cache, partial
from typing import Any

from opentelemetry import trace
from wrapt import wrap_function_wrapper

from spanhouse_instrumentation.errors import suppress_errors
from spanhouse_instrumentation.export.span_processor import start_exporters
from spanhouse_instrumentation.jobs import spans
from spanhouse_instrumentation.lifecycle.immediate_exit import find_logger_provider
from spanhouse_instrumentation.own_providers import providers

_CONTEXT = "_spanhouse_context"  # an attribute of jobs that were sent, or read from Redis
_batch_span: ContextVar[trace.Span | None] = ContextVar("batch_span", default=None)
_horse_start: ContextVar[int | None] = ContextVar("horse_start", default=None)  # in the parent, while it waits


def trace_jobs(rq: Any) -> None:
    wrap_function_wrapper(rq.job.Job, "to_dict", _store_context)
    wrap_function_wrapper(rq.job.Job, "restore", _restore_context)
    wrap_function_wrapper(rq.Queue, "enqueue_job", _send)
    wrap_function_wrapper(rq.Queue, "schedule_job", _schedule)
    wrap_function_wrapper(rq.Queue, "enqueue_many", _send_batch)
    wrap_function_wrapper(rq.Queue, "create_job", _create)
    wrappers = {"perform_job": _process, "handle_exception": _fail, "fork_work_horse": _fork}
    wrappers |= {"monitor_work_horse": _monitor, "handle_job_failure": _fail_without_horse}
    for name, wrapper in wrappers.items():
        # The version of RQ decides which base class has the method.
        owner = next(base for base in rq.Worker.__mro__ if name in vars(base))
        wrap_function_wrapper(owner, name, wrapper)


def _store_context(to_dict: Any, job: Any, args: Any, kwargs: Any) -> Any:
    fields = to_dict(*args, **kwargs)
    if context := getattr(job, _CONTEXT, None):
        fields[spans.CONTEXT_FIELD] = context
    return fields


def _restore_context(restore: Any, job: Any, args: Any, kwargs: Any) -> Any:
    setattr(job, _CONTEXT, None)
    with suppress(Exception):  # the sender is not traced
        setattr(job, _CONTEXT, args[0][spans.CONTEXT_FIELD.encode()].decode())
    return restore(*args, **kwargs)


def _send(send: Any, queue: Any, args: Any, kwargs: Any) -> Any:
    job = args[0] if args else kwargs.get("job")
    if not hasattr(job, "origin"):  # RQ reports this mistake
        return send(*args, **kwargs)
    with spans.job_span("send", _describe(job, queue.name)):
        setattr(job, _CONTEXT, spans.encode_context())
        return send(*args, **kwargs)


def _schedule(schedule: Any, queue: Any, args: Any, kwargs: Any) -> Any:
    if args and hasattr(args[0], _CONTEXT):  # a further attempt keeps the context of the sender
        return schedule(*args, **kwargs)
    return _send(schedule, queue, args, kwargs)


def _send_batch(send: Any, queue: Any, args: Any, kwargs: Any) -> Any:
    with spans.job_span("send", spans.Job("rq", queue.name)) as span:
        _batch_span.set(span)
        return send(*args, **kwargs)


def _create(create: Any, queue: Any, args: Any, kwargs: Any) -> Any:
    job = create(*args, **kwargs)
    parent = trace.get_current_span()
    if parent is _batch_span.get():
        with spans.job_span("create", _describe(job, queue.name)) as span:
            setattr(job, _CONTEXT, spans.encode_context())
        parent.add_link(span.get_span_context())
    return job


def _process(perform: Any, _worker: Any, args: Any, kwargs: Any) -> Any:
    job = args[0] if args else kwargs["job"]
    with spans.process_span(_describe(job, job.origin), getattr(job, _CONTEXT, None)):
        return perform(*args, **kwargs)


def _fail(handle: Any, _worker: Any, args: Any, kwargs: Any) -> Any:
    for argument in args:
        if isinstance(argument, BaseException):
            spans.record_failure(argument)
    return handle(*args, **kwargs)


def _monitor(monitor: Any, _worker: Any, args: Any, kwargs: Any) -> Any:
    token = _horse_start.set(time.time_ns())
    try:
        return monitor(*args, **kwargs)
    finally:
        _horse_start.reset(token)


def _fail_without_horse(handle: Any, _worker: Any, args: Any, kwargs: Any) -> Any:
    """Create the span of a job whose process has died without finishing it."""
    if start_time := _horse_start.get():
        job = args[0] if args else kwargs["job"]
        with spans.process_span(_describe(job, job.origin), getattr(job, _CONTEXT, None), start_time) as span:
            span.set_attribute("error.type", "WorkHorseKilled")
            span.set_status(trace.StatusCode.ERROR, str(kwargs.get("exc_string", "")))
    return handle(*args, **kwargs)


def _describe(job: Any, queue_name: str) -> spans.Job:
    function = None
    with suppress(Exception):  # RQ reports a job that it cannot deserialize
        function = job.func_name
    # Reading `id` would generate one, and RQ would no longer reject a unique job without an id.
    return spans.Job("rq", queue_name, function, getattr(job, "_id", None))


def _fork(fork: Any, _worker: Any, args: Any, kwargs: Any) -> Any:
    _prepare_children(os.getpid())
    return fork(*args, **kwargs)


@cache
@suppress_errors(default=None)
def _prepare_children(_worker_pid: int) -> None:
    start_exporters()
    # The children get the worker's resource. Otherwise each job would be a new instance of the service.
    all_providers: list[Any] = [providers.tracer or trace.get_tracer_provider(), find_logger_provider()]
    for provider in all_providers:
        if hasattr(provider, "_update_resource") and hasattr(os, "register_at_fork"):
            os.register_at_fork(after_in_child=partial(provider._update_resource, provider.resource))
