"""Spans for the messages of Dramatiq, with any broker. A middleware would be missing where programs list their own."""

from __future__ import annotations

import threading
from typing import Any

from wrapt import wrap_function_wrapper

from spanhouse_instrumentation.errors import suppress_errors
from spanhouse_instrumentation.jobs import spans


def trace_jobs(dramatiq: Any) -> None:
    def construct_broker(init: Any, broker: Any, args: Any, kwargs: Any) -> None:
        if getattr(type(broker).enqueue, "_self_wrapper", None) is not send:
            wrap_function_wrapper(type(broker), "enqueue", send)
        init(*args, **kwargs)

    def send(enqueue: Any, _broker: Any, args: Any, kwargs: Any) -> Any:
        message = args[0] if args else kwargs.get("message")
        # A retry has a MessageProxy, and keeps the context of the sender.
        if not isinstance(message, dramatiq.Message) or _has_send_span(message):
            return enqueue(*args, **kwargs)
        with spans.job_span("send", _describe(message)):
            message = message.copy(options={spans.CONTEXT_FIELD: spans.encode_context()})
            kwargs.pop("message", None)
            return enqueue(message, *args[1:], **kwargs)

    def emit_after(emit: Any, broker: Any, args: Any, kwargs: Any) -> Any:
        error = kwargs.get("exception")
        if error is not None and not isinstance(error, dramatiq.Retry):
            _record_unexpected(error, broker, *args)
        return emit(*args, **kwargs)

    wrap_function_wrapper(dramatiq.Broker, "__init__", construct_broker)
    wrap_function_wrapper(dramatiq.Broker, "emit_after", emit_after)
    worker_thread = getattr(dramatiq.worker, "WorkerThread", None) or dramatiq.worker._WorkerThread  # before 2.0
    wrap_function_wrapper(worker_thread, "process_message", _process)


def _has_send_span(message: Any) -> bool:
    """Return whether a worker moves a delayed message to its queue, or a broker passes one to its base class."""
    is_moved = hasattr(threading.current_thread(), "handle_delayed_messages")
    return is_moved or message.options.get(spans.CONTEXT_FIELD) == spans.encode_context()


def _process(process: Any, _thread: Any, args: Any, kwargs: Any) -> Any:
    message = args[0] if args else kwargs["message"]
    with spans.process_span(_describe(message), message.options.get(spans.CONTEXT_FIELD)):
        return process(*args, **kwargs)


@suppress_errors(default=None)
def _record_unexpected(error: BaseException, broker: Any, _signal: str, message: Any) -> None:
    actor = broker.actors.get(message.actor_name)
    expected_errors = message.options.get("throws") or (actor and actor.options.get("throws"))
    if not isinstance(error, expected_errors or ()):
        spans.record_failure(error)


def _describe(message: Any) -> spans.Job:
    return spans.Job("dramatiq", message.queue_name, message.actor_name, message.message_id)
