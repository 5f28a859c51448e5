"""Spans for unsampled requests, recorded as cheaply as possible, in case the request fails or is slow."""

from __future__ import annotations

import time
from collections import deque
from collections.abc import Callable, Mapping
from typing import Any

from opentelemetry.trace import NonRecordingSpan, Span, SpanContext, SpanKind, Status, StatusCode
from opentelemetry.util.types import Attributes

from spanhouse_instrumentation.lifecycle.caught_errors import Summary
from spanhouse_instrumentation.lifecycle.open_spans import before_end, watch

# The SDK keeps 128 events and 128 links. A stream that stays open may have an event for each message.
_MAX_CALLS = 256


class TentativeSpan(NonRecordingSpan):
    """A span that stores its data without validation, and may be discarded when it ends.

    Other services see the span as unsampled. Like the SDK's spans, it has public attributes that some
    instrumentations read. on_end: called once with the span and its end time.
    """

    def __init__(
        self, context: SpanContext, name: str, kind: SpanKind, on_end: Callable[[TentativeSpan, int], None]
    ) -> None:
        super().__init__(context)
        self.name = name
        self.kind = kind
        self.attributes: dict[str, Any] = {}
        self.has_exception = False
        self._status = Status()
        self._on_end: Callable[[TentativeSpan, int], None] | None = on_end
        self._calls: deque[Callable[[Span], None]] = deque(maxlen=_MAX_CALLS)
        watch(self)

    @property
    def status(self) -> Status:
        return self._status

    def is_recording(self) -> bool:
        return self._on_end is not None

    def set_attributes(self, attributes: Mapping[str, Any]) -> None:
        self.attributes.update(attributes)

    def set_attribute(self, key: str, value: Any) -> None:
        self.attributes[key] = value

    def update_name(self, name: str) -> None:
        self.name = name

    def set_status(self, status: Status | StatusCode, description: str | None = None) -> None:
        status = status if isinstance(status, Status) else Status(status, description)
        if self.status.status_code is not StatusCode.OK and status.status_code is not StatusCode.UNSET:
            self._status = status

    def add_event(self, name: str, attributes: Attributes = None, timestamp: int | None = None) -> None:
        time_ns = timestamp or time.time_ns()
        self._calls.append(lambda span: span.add_event(name, attributes, time_ns))

    def add_link(self, context: SpanContext, attributes: Attributes = None) -> None:
        self._calls.append(lambda span: span.add_link(context, attributes))

    def record_exception(
        self,
        exception: BaseException,
        attributes: Attributes = None,
        timestamp: int | None = None,
        escaped: bool = False,
    ) -> None:
        summary = Summary(exception, timestamp)
        self.has_exception = True
        self._calls.append(lambda span: summary.record(span, attributes, escaped=escaped))

    def end(self, end_time: int | None = None) -> None:
        before_end(self)
        on_end, self._on_end = self._on_end, None
        if on_end is not None:
            super().end(end_time)
            on_end(self, end_time or time.time_ns())

    def copy_to(self, span: Span) -> None:
        """Copy the name, attributes, status, events and links of this span to a span of OpenTelemetry's SDK."""
        span.update_name(self.name)
        span.set_attributes(self.attributes)
        span.set_status(self.status)
        for call in self._calls:
            call(span)
