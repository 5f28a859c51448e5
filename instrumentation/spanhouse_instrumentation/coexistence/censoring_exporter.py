"""Privacy rules for the spans that go to another exporter than ours, such as that for the console or for Zipkin."""

from __future__ import annotations

from collections.abc import Sequence

from opentelemetry.sdk.trace import ReadableSpan
from opentelemetry.sdk.trace.export import SpanExporter, SpanExportResult

from spanhouse_instrumentation.coexistence.added_processor import censor_span
from spanhouse_instrumentation.privacy.censor import Censor


class CensoringSpanExporter(SpanExporter):
    def __init__(self, exporter: SpanExporter, censor: Censor) -> None:
        self._exporter = exporter
        self._censor = censor

    def export(self, spans: Sequence[ReadableSpan]) -> SpanExportResult:
        censor = self._censor.current()
        return self._exporter.export([copy for span in spans if (copy := censor_span(censor, span))])

    def force_flush(self, timeout_millis: int = 30_000) -> bool:
        return self._exporter.force_flush(timeout_millis)

    def shutdown(self) -> None:
        self._exporter.shutdown()
