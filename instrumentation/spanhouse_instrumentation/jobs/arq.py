"""Spans for the jobs of arq. The context is a further key of the dictionary that arq serializes."""

from __future__ import annotations

import pickle
from contextlib import ExitStack, suppress
from contextvars import ContextVar
from typing import Any

from wrapt import FunctionWrapper, wrap_function_wrapper

from spanhouse_instrumentation.errors import suppress_errors
from spanhouse_instrumentation.jobs import spans

# The worker, the job's id, and the stack that ends its span. The span can only start when arq has read the job.
_attempt: ContextVar[tuple[Any, str, ExitStack]] = ContextVar("attempt")


def trace_jobs(arq: Any) -> None:
    wrap_function_wrapper(arq.connections, "ArqRedis.enqueue_job", _send)
    wrap_function_wrapper(arq.connections, "serialize_job", _serialize)
    wrap_function_wrapper(arq.worker, "Worker.run_job", _process)
    wrap_function_wrapper(arq.worker, "deserialize_job_raw", _deserialize)
    wrap_function_wrapper(arq.worker, "serialize_result", _store_result)


async def _send(enqueue: Any, pool: Any, args: Any, kwargs: Any) -> Any:
    function = args[0] if args else kwargs.get("function")
    queue = kwargs.get("_queue_name") or pool.default_queue_name
    with spans.job_span("send", spans.Job("arq", queue, function)):
        return await enqueue(*args, **kwargs)


def _serialize(serialize_job: Any, _module: Any, args: Any, kwargs: Any) -> Any:
    serialize = kwargs.pop("serializer", None) or pickle.dumps

    def serialize_with_context(fields: dict[str, Any]) -> Any:
        with suppress(Exception):  # the program's serializer may have a fixed schema
            return serialize(fields | {spans.CONTEXT_FIELD: spans.encode_context()})
        return serialize(fields)

    return serialize_job(*args, serializer=serialize_with_context, **kwargs)


async def _process(run_job: Any, worker: Any, args: Any, kwargs: Any) -> Any:
    with ExitStack() as stack:
        _attempt.set((worker, args[0] if args else kwargs["job_id"], stack))
        return await run_job(*args, **kwargs)


def _deserialize(deserialize_job: Any, _module: Any, args: Any, kwargs: Any) -> Any:
    deserialize = kwargs.pop("deserializer", None) or pickle.loads

    def deserialize_and_start_span(data: bytes) -> Any:
        fields = deserialize(data)
        _start_span(fields)
        return fields

    return deserialize_job(*args, deserializer=deserialize_and_start_span, **kwargs)


@suppress_errors(default=None)
def _start_span(fields: Any) -> None:
    worker, job_id, stack = _attempt.get()
    job = spans.Job("arq", worker.queue_name, fields["f"], job_id)
    stack.enter_context(spans.process_span(job, fields.get(spans.CONTEXT_FIELD)))
    # No hook of arq gets the exception of a job whose result is not kept.
    function = worker.functions.get(job.function)
    if function and getattr(function.coroutine, "_self_wrapper", None) is not _call:
        function.coroutine = FunctionWrapper(function.coroutine, _call)


async def _call(function: Any, _instance: Any, args: Any, kwargs: Any) -> Any:
    try:
        return await function(*args, **kwargs)
    except BaseException as error:
        if type(error).__name__ not in ("Retry", "RetryJob"):
            spans.record_failure(error)
        raise


def _store_result(serialize_result: Any, _module: Any, args: Any, kwargs: Any) -> Any:
    """Record the failures that arq detects itself, such as a timeout, an unknown function or too many attempts."""
    arguments = dict(zip(("success", "result"), args[5:], strict=False)) | kwargs
    if arguments.get("success") is False:
        spans.record_failure(arguments["result"])
    return serialize_result(*args, **kwargs)
