"""Traces about the server itself, which its own collector stores under a separate tenant.

The query API records a span for each request, the collector for slow or failed work. Storing spans normally records no
spans, so that tracing does not cause more tracing.
"""

import asyncio
import logging
import threading
from collections.abc import Sequence

from opentelemetry import trace
lazy from opentelemetry.exporter.otlp.proto.common.trace_encoder import encode_spans
lazy from opentelemetry.sdk.resources import Resource
lazy from opentelemetry.sdk.trace import ReadableSpan, TracerProvider
lazy from opentelemetry.sdk.trace.export import BatchSpanProcessor, SpanExporter, SpanExportResult

from spanhouse_server.internal_telemetry.http_endpoint import HttpEndpoint
from spanhouse_server.internal_telemetry.local_collector import AcceptRequest, LocalCollector

logger = logging.getLogger("spanhouse")

FLUSH_SECONDS = 1.0


class SelfTracing:
    """Records traces about this process, from its construction until `stop`.

    destination: URL of an OTLP endpoint, or function of the collector in this process that stores a request.
    """

    def __init__(self, service: str, version: str, destination: str | AcceptRequest) -> None:
        if isinstance(destination, str):
            exporter = _create_exporter(HttpEndpoint(f"{destination}/v1/traces", "TRACES", f"{service}/{version}"))
        else:
            exporter = _create_exporter(LocalCollector(destination))
        resource = Resource.create({"service.name": service, "service.version": version})
        self._provider = TracerProvider(resource=resource, shutdown_on_exit=False)
        self._provider.add_span_processor(BatchSpanProcessor(exporter))
        trace.set_tracer_provider(self._provider)

    @classmethod
    def start(cls, service: str, version: str, destination: str | AcceptRequest) -> SelfTracing | None:
        """Start to record traces. Return None if OpenTelemetry's environment variables are invalid."""
        try:
            return cls(service, version, destination)
        except Exception as error:  # of any kind: the server works without traces of itself
            logger.warning("cannot trace Spanhouse itself; check the environment variables OTEL_*: %s", error)
            return None

    async def stop(self) -> None:
        """Export the remaining spans and stop tracing. Waits for up to `FLUSH_SECONDS`."""
        loop, is_flushed = asyncio.get_running_loop(), asyncio.Event()

        def shut_down() -> None:
            self._provider.shutdown()
            loop.call_soon_threadsafe(is_flushed.set)

        # A daemon thread: the interpreter would wait for the threads of the loop's executor.
        threading.Thread(target=shut_down, name="self-tracing-flush", daemon=True).start()
        try:
            await asyncio.wait_for(is_flushed.wait(), FLUSH_SECONDS)
        except TimeoutError:
            return


def _create_exporter(destination: HttpEndpoint | LocalCollector) -> SpanExporter:
    # The base class is imported only now, because self-tracing can be disabled.
    class Exporter(SpanExporter):
        def export(self, spans: Sequence[ReadableSpan]) -> SpanExportResult:
            try:
                destination.send(encode_spans(spans).SerializeToString(), FLUSH_SECONDS)
            except Exception as error:  # of any kind: exporters report failures by their result
                logger.debug("cannot export %d spans of Spanhouse itself: %r", len(spans), error)
                return SpanExportResult.FAILURE
            return SpanExportResult.SUCCESS

    return Exporter()
