"""Sampling of *lone calls*: those to a database or cache outside any request, job or other span.

A scheduler sends one query 600 times in 15 seconds, and each would be a trace. Two fail and one is slow, so these three
are kept. So are the first ten. Of the other 587, one is chosen at random. It is exported when the interval is over,
with the weight 587. The weight is counted and not estimated, because these calls are the only requests of a script.
"""

from __future__ import annotations

import copy
import re
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import Any

from opentelemetry.sdk.trace import ReadableSpan, SpanProcessor, SynchronousMultiSpanProcessor
from opentelemetry.trace import SpanContext, SpanKind, StatusCode

from spanhouse_instrumentation.errors import suppress_errors
from spanhouse_instrumentation.forks import reset_in_children
from spanhouse_instrumentation.sampling.thresholds import read_weight, with_weight
from spanhouse_instrumentation.threads import ExportThread

_FIRST_CALLS = 10
_SLOW_NS = 100_000_000
_INTERVAL_NS = 15_000_000_000  # it divides a minute, so that each call counts in its own minute
_RELEASE_SECONDS = 2.0
_MAX_STATEMENTS = 50  # a migration has thousands; further ones are told apart only by their operation
_MEMORY_NS = 600_000_000_000  # after so long, the statements of a migration make room for others
_STATEMENT_LENGTH = 500
_LITERALS = re.compile(r"'[^']*'?|\d+")
_DATABASE_KEYS = ("db.system.name", "db.system", "db.namespace", "db.name", "server.address", "server.port")
_PROPAGATING_KEYS = (
    "http.request.method",
    "http.method",
    "rpc.system",
    "rpc.system.name",
    "messaging.system",
    "messaging.system.name",
)
_HAS_CHILD = "_spanhouse_has_child"

_Kind = tuple[Any, ...]


@dataclass(slots=True)
class _Sample:
    span: ReadableSpan
    weight: float = 0.0


class LoneCallSampler(SynchronousMultiSpanProcessor):
    """A span processor that passes all spans on to those that export, but only samples of frequent lone calls.

    It has no lock, because a signal handler may end a span. is_inherited: whether a parent is that of the process.
    """

    def __init__(self, processors: Sequence[SpanProcessor], is_inherited: Callable[[SpanContext], bool]) -> None:
        super().__init__()  # type: ignore[no-untyped-call]
        for processor in processors:
            self.add_span_processor(processor)
        self._is_inherited = is_inherited
        self._reset()
        reset_in_children(self._reset)

    def _reset(self) -> None:
        self._counts: dict[_Kind, int] = {}
        self._period = 0
        self._samples: dict[tuple[int, _Kind], _Sample] = {}  # by the number of the interval
        self._thread: ExportThread | None = None

    def on_end(self, span: ReadableSpan) -> None:
        parent = span.parent
        if parent is not None and not (parent.is_remote and self._is_inherited(parent)):
            vars(parent)[_HAS_CHILD] = True
        elif span.kind is SpanKind.CLIENT and self._hold(span):
            return
        super().on_end(span)

    def force_flush(self, timeout_millis: int = 30_000) -> bool:
        self.release()
        return super().force_flush(timeout_millis)

    def shutdown(self) -> None:
        self.release()
        super().shutdown()

    @suppress_errors(default=None)
    def release(self, now_ns: int | None = None) -> None:
        """Export the samples of the intervals that are over at this time, or all of them."""
        for key in list(self._samples):
            is_due = now_ns is None or key[0] != now_ns // _INTERVAL_NS
            if is_due and (sample := self._samples.pop(key, None)):
                span = copy.copy(sample.span)
                span._context = with_weight(span.context, sample.weight, is_root=span.parent is None)
                super().on_end(span)

    @suppress_errors(default=False)
    def _hold(self, span: Any) -> bool:
        """Count a span without a parent; return whether a sample will represent it."""
        if not _is_ordinary_call(span):
            return False
        kind = self._find_kind(span)
        count = self._counts[kind] = self._counts.get(kind, 0) + 1
        if count <= _FIRST_CALLS:
            return False
        weight = read_weight(span.context.trace_state)  # the program's sampler may have dropped other calls
        sample = self._samples.setdefault((span.end_time // _INTERVAL_NS, kind), _Sample(span))
        sample.weight += weight
        # Reservoir sampling, with the id as the random number.
        if span.context.span_id / 2**64 < weight / sample.weight:
            sample.span = span
        if self._thread is None:
            self._start_thread()
        return True

    def _find_kind(self, span: Any) -> _Kind:
        if (period := span.end_time // _MEMORY_NS) > self._period:
            self._period, self._counts = period, {}
        attributes = span.attributes
        operation = (*map(attributes.get, _DATABASE_KEYS), span.name.partition(" ")[0])
        text = str(attributes.get("db.query.text") or attributes.get("db.statement") or span.name)
        statement = (*operation, _LITERALS.sub("", text[:_STATEMENT_LENGTH]))
        return statement if statement in self._counts or len(self._counts) < _MAX_STATEMENTS else operation

    def _start_thread(self) -> None:
        thread = ExportThread("spanhouse-calls", _RELEASE_SECONDS, export_all=lambda: self.release(time.time_ns()))
        self._thread = thread
        with suppress(RuntimeError):  # the process is exiting, which releases the samples too
            thread.start()


def _is_ordinary_call(span: Any) -> bool:
    """Return whether a span is a fast and successful call of a database, to which no other span can refer."""
    attributes = span.attributes
    is_of_database = "db.system.name" in attributes or "db.system" in attributes
    if not is_of_database or not span.context.trace_flags.sampled:
        return False
    if _HAS_CHILD in vars(span.context) or any(key in attributes for key in _PROPAGATING_KEYS):
        return False
    return span.status.status_code is not StatusCode.ERROR and span.end_time - span.start_time < _SLOW_NS
