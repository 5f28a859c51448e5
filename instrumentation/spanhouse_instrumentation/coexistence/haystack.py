"""A tracer for Haystack, which has spans for its pipelines, agents and tools, but no tracer to send them."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from haystack import tracing  # type: ignore[import-not-found]
from haystack.tracing.utils import coerce_tag_value  # type: ignore[import-not-found]
from opentelemetry import trace

from spanhouse_instrumentation.errors import suppress_errors
from spanhouse_instrumentation.own_providers import get_tracer

_tracer = get_tracer("haystack")


def trace_haystack(_haystack: Any) -> None:
    if not tracing.is_tracing_enabled():
        tracing.enable_tracing(_Tracer())


class _Span(tracing.Span):  # type: ignore[misc]
    def __init__(self, span: trace.Span) -> None:
        self._span = span

    @suppress_errors(default=None)
    def set_tag(self, key: str, value: Any) -> None:
        # Haystack does not mark all content as such. The input of a pipeline is an ordinary tag with a dictionary.
        if isinstance(value, str | int | float) or tracing.tracer.is_content_tracing_enabled:
            self._span.set_attribute(key, coerce_tag_value(value))

    def raw_span(self) -> trace.Span:
        return self._span


class _Tracer(tracing.Tracer):  # type: ignore[misc]
    @contextmanager
    def trace(self, operation_name: str, tags: dict[str, Any] | None = None, parent_span: Any = None) -> Iterator[Any]:
        with _tracer.start_as_current_span(operation_name) as otel_span:
            span = _Span(otel_span)
            span.set_tags(tags or {})
            yield span

    def current_span(self) -> _Span:
        return _Span(trace.get_current_span())
