"""Spans for calls of gRPC clients. An interceptor would replace the program's channel and call objects."""

from __future__ import annotations

import weakref
from collections.abc import Callable
from functools import partial
from types import ModuleType
from typing import Any

import grpc
from opentelemetry.trace import Span, SpanKind, StatusCode, get_current_span
from wrapt import wrap_function_wrapper

from spanhouse_instrumentation.clients.grpc_span import STATUS_CODE, start_span
from spanhouse_instrumentation.clients.headers import context_headers, to_text
from spanhouse_instrumentation.errors import describe_error, suppress_errors
from spanhouse_instrumentation.lifecycle.open_spans import forget

_CODE_NAMES = {code.value[0]: code.name for code in grpc.StatusCode}
# By the id of the channel in C, which is all that a call knows.
_aio_targets: dict[int, str] = {}


def trace_calls(channel: ModuleType) -> None:
    for kind in ("UnaryUnary", "StreamUnary"):
        for method in ("__call__", "with_call", "future"):
            wrap_function_wrapper(channel, f"_{kind}MultiCallable.{method}", _call)
    for kind in ("UnaryStream", "StreamStream", "SingleThreadedUnaryStream"):
        wrap_function_wrapper(channel, f"_{kind}MultiCallable.__call__", _call)


def trace_aio_calls(library: ModuleType) -> None:
    wrap_function_wrapper(library.aio._channel, "Channel.__init__", _create_aio_channel)
    for kind in ("UnaryUnary", "UnaryStream", "StreamUnary", "StreamStream"):
        wrap_function_wrapper(library.aio._call, f"{kind}Call.__init__", _create_aio_call)


def _call(invoke: Callable[..., Any], multi_callable: Any, args: Any, kwargs: Any) -> Any:
    span = _start(multi_callable._method)
    if span is None:
        return invoke(*args, **kwargs)
    result = _invoke(span, to_text(getattr(multi_callable, "_target", "")), invoke, args, kwargs)
    _end_with_call(span, result, is_stream="StreamMultiCallable" in type(multi_callable).__name__)
    return result


def _create_aio_channel(init: Callable[..., None], channel: Any, args: Any, kwargs: Any) -> None:
    init(*args, **kwargs)
    _note_target(channel, args)


@suppress_errors(default=None)
def _note_target(channel: Any, args: Any) -> None:
    weakref.finalize(channel, _aio_targets.pop, id(channel._channel), None)
    _aio_targets[id(channel._channel)] = to_text(args[0])


def _create_aio_call(init: Callable[..., None], call: Any, args: Any, kwargs: Any) -> None:
    # This constructor is private, so another version of gRPC can call it differently.
    span = _start(path=args[6]) if len(args) > 6 else None
    if span is None:
        init(*args, **kwargs)
        return
    _invoke(span, _aio_targets.get(id(args[5]), ""), init, args, kwargs)
    _end_with_aio_call(span, call)


@suppress_errors(default=None)
def _start(path: bytes | str) -> Span | None:
    if isinstance(path, bytes):
        path = path.decode(errors="replace")
    parent: Any = get_current_span()
    if getattr(parent, "kind", None) is SpanKind.CLIENT and parent.name == path:
        return None  # the program uses OpenTelemetry's interceptor
    return start_span(path, SpanKind.CLIENT)


def _invoke(span: Span, target: str, invoke: Callable[..., Any], args: Any, kwargs: Any) -> Any:
    # The metadata is the third parameter of each patched method.
    if len(args) > 2:
        args = (*args[:2], _with_context(args[2], span, target), *args[3:])
    else:
        kwargs = {**kwargs, "metadata": _with_context(kwargs.get("metadata"), span, target)}
    try:
        return invoke(*args, **kwargs)
    except BaseException as error:
        _end_with_error(span, error)
        raise


def _with_context(metadata: Any, span: Span, target: str) -> Any:
    address = "localhost" if target.startswith("unix") else target.rpartition("/")[2]  # as in dns:///cart:50051
    headers = context_headers(span, f"grpc://{address}")
    try:
        metadata = tuple(metadata or ())
        if any(key == "baggage" for key, _ in metadata):
            headers.pop("baggage", None)
        other_pairs = [(key, value) for key, value in metadata if key not in headers]
    except (TypeError, ValueError):
        return metadata  # gRPC raises its own error
    return (*other_pairs, *headers.items())


@suppress_errors(default=None)
def _end_with_call(span: Span, result: Any, *, is_stream: bool) -> None:
    if not isinstance(result, grpc.Call):
        _end(span, code=0)
        return
    # The callback must not refer to the call, which gRPC cancels when the program drops it.
    state = vars(result)["_state"]

    def end() -> None:
        _end(span, state.code.value[0], state.details, has_left=is_stream and state.cancelled)

    if not result.add_callback(end):
        end()


@suppress_errors(default=None)
def _end_with_aio_call(span: Span, call: Any) -> None:
    core_call = call._cython_call
    is_stream = hasattr(call, "read")

    def end() -> None:
        status = core_call._status
        _end(span, status.code(), status.details(), has_left=is_stream and core_call.is_locally_cancelled())

    core_call.add_done_callback(end)
    # A call that cannot be sent, as with invalid metadata, gets no status.
    sending_task = getattr(call, "_call_response", None) or call._preparation
    sending_task.add_done_callback(partial(_end_if_failed, span))


def _end_if_failed(span: Span, task: Any) -> None:
    # After `exception()`, asyncio would not log an error that the program never reads.
    if error := getattr(task, "_exception", None):
        _end_with_error(span, error)


@suppress_errors(default=None)
def _end_with_error(span: Span, error: BaseException) -> None:
    code = error.code() if isinstance(error, grpc.Call) else grpc.StatusCode.UNKNOWN
    if span.is_recording():
        span.record_exception(error)
    _end(span, code.value[0], describe_error(error))


@suppress_errors(default=None)
def _end(span: Span, code: int, details: str = "", *, has_left: bool = False) -> None:
    if not span.is_recording():
        return
    span.set_attribute(STATUS_CODE, int(code))
    forget(span)
    # To cancel is the usual way to leave a stream.
    if code and not has_left:
        span.set_attribute("error.type", _CODE_NAMES.get(code, "UNKNOWN"))
        span.set_status(StatusCode.ERROR, details)
    span.end()
