"""Span processor that appends spans to a file as OTLP's JSON lines, the format of OpenTelemetry's file exporters.

It has no queue that could drop spans: the thread that ends a request writes its spans. Each line is one `write` to a
file that is opened for appending, so the lines of several processes do not mix.
"""

from __future__ import annotations

import base64
import json
import math
import os
from collections import deque
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from os import close, write
from os import open as open_descriptor  # tests replace the functions of `os`, as pyfakefs does
from typing import Any

from opentelemetry.sdk.trace import ReadableSpan, SpanProcessor
from opentelemetry.trace import SpanContext, SpanKind

from spanhouse_instrumentation.errors import suppress_errors, warn_once
from spanhouse_instrumentation.forks import reset_in_children

_MAX_PENDING = 256
_FLAGS = os.O_WRONLY | os.O_APPEND | os.O_CREAT | getattr(os, "O_BINARY", 0)
_PRIVATE = 0o600
# Bit 8 of a span's flags says that it is known whether its parent is remote, bit 9 that it is.
_LOCAL, _REMOTE = 0x100, 0x300

_Json = dict[str, Any]


class SpanFileProcessor(SpanProcessor):
    """censor: returns a span after the privacy rules, or None if that fails."""

    def __init__(self, path: str, censor: Callable[[ReadableSpan], ReadableSpan | None]) -> None:
        self._path = os.path.abspath(path)  # noqa: PTH100 - the program may change its directory
        self._censor = censor
        self._pending: deque[ReadableSpan] = deque()
        reset_in_children(self._forget_pending)

    def _forget_pending(self) -> None:
        self._pending = deque()

    def on_end(self, span: ReadableSpan) -> None:
        if not span.context.is_valid:  # a call that has turned out to be no job
            return
        self._pending.append(span)
        # Fixtures make many calls without a parent, and each line repeats the resource.
        ends_request = (span.parent is None or span.parent.is_remote) and span.kind is not SpanKind.CLIENT
        if ends_request or len(self._pending) >= _MAX_PENDING:
            self.force_flush()

    @suppress_errors(default=False)
    def force_flush(self, timeout_millis: int = 30_000) -> bool:
        spans = []
        with suppress(IndexError):  # other threads take spans too
            while True:
                spans.append(self._pending.popleft())
        if not (censored := [copy for span in spans if (copy := self._censor(span))]):
            return True
        line = json.dumps(_encode_request(censored), separators=(",", ":")).encode() + b"\n"
        try:
            descriptor = open_descriptor(self._path, _FLAGS, _PRIVATE)
            try:
                while line:
                    line = line[write(descriptor, line) :]
            finally:
                close(descriptor)
        except OSError as error:
            warn_once(f"spans are lost, because {self._path} cannot be written", error)
            return False
        return True

    def shutdown(self) -> None:
        self.force_flush()


def _encode_request(spans: Sequence[ReadableSpan]) -> _Json:
    resources: list[tuple[Any, dict[Any, list[_Json]]]] = []
    for span in spans:
        if not resources or resources[-1][0] != span.resource:
            resources.append((span.resource, {}))
        scope = span.instrumentation_scope
        resources[-1][1].setdefault((scope.name, scope.version) if scope else ("", ""), []).append(_encode_span(span))
    return {
        "resourceSpans": [
            {
                "resource": {"attributes": _encode_attributes(resource.attributes)},
                "scopeSpans": [
                    {"scope": {"name": name, "version": version or ""}, "spans": items}
                    for (name, version), items in scopes.items()
                ],
            }
            for resource, scopes in resources
        ]
    }


def _encode_span(span: ReadableSpan) -> _Json:
    fields = {
        **_encode_context(span.context),
        "parentSpanId": span.parent and f"{span.parent.span_id:016x}",
        "flags": _REMOTE if span.parent and span.parent.is_remote else _LOCAL,
        "name": span.name,
        "kind": span.kind.value + 1,
        "startTimeUnixNano": str(span.start_time),
        "endTimeUnixNano": str(span.end_time),
        "attributes": _encode_attributes(span.attributes),
        "events": [
            {
                "timeUnixNano": str(event.timestamp),
                "name": event.name,
                "attributes": _encode_attributes(event.attributes),
            }
            for event in span.events
        ],
        "links": [
            {**_encode_context(link.context), "attributes": _encode_attributes(link.attributes)} for link in span.links
        ],
        "status": span.status.status_code.value
        and {"code": span.status.status_code.value, "message": span.status.description or ""},
    }
    return {name: value for name, value in fields.items() if value}


def _encode_context(context: SpanContext) -> _Json:
    state = context.trace_state.to_header()
    return {"traceId": f"{context.trace_id:032x}", "spanId": f"{context.span_id:016x}", "traceState": state}


def _encode_attributes(attributes: Mapping[str, Any] | None) -> list[_Json]:
    return [{"key": key, "value": _encode_value(value)} for key, value in (attributes or {}).items()]


def _encode_value(value: Any) -> _Json:
    if isinstance(value, bool):
        return {"boolValue": value}
    if isinstance(value, int) and -(1 << 63) <= value < 1 << 63:
        return {"intValue": str(int(value))}
    if isinstance(value, float):
        return {"doubleValue": value if math.isfinite(value) else json.dumps(value)}  # such as "NaN"
    if isinstance(value, bytes):
        return {"bytesValue": base64.b64encode(value).decode()}
    if isinstance(value, Mapping):
        return {"kvlistValue": {"values": _encode_attributes(value)}}
    if isinstance(value, (list, tuple)):
        return {"arrayValue": {"values": [_encode_value(item) for item in value]}}
    return {} if value is None else {"stringValue": value if isinstance(value, str) else str(value)}
