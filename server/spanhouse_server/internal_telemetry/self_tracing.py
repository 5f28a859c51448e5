"""Traces about the server itself, which its own collector stores under a separate tenant.

The query API records a span for each request, the collector for slow or failed work. Storing spans normally records no
spans, so that tracing does not cause more tracing.
"""

import asyncio
import logging
import os
import threading
from collections.abc import Sequence
from functools import partial
from typing import TYPE_CHECKING

from opentelemetry import trace
from spanhouse_client.proxies import is_direct

from spanhouse_server.internal_telemetry.local_collector import AcceptRequest, LocalCollector

if TYPE_CHECKING:
    from opentelemetry.sdk.trace import ReadableSpan
    from opentelemetry.sdk.trace.export import SpanExporter

logger = logging.getLogger("spanhouse")

FLUSH_SECONDS = 1.0
_ENDPOINT_VARIABLES = ("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", "OTEL_EXPORTER_OTLP_ENDPOINT")


class SelfTracing:
    """Records traces about this process, from its construction until `stop`.

    accept: function of the collector in this process that stores an OTLP request; None if there is no collector.
    OpenTelemetry's environment variables can select another endpoint.
    """

    def __init__(self, service: str, version: str, accept: AcceptRequest | None) -> None:
        # Imported here, because self-tracing can be disabled.
        from opentelemetry.sdk.resources import Resource
        from opentelemetry.sdk.trace import TracerProvider
        from opentelemetry.sdk.trace.export import BatchSpanProcessor

        if accept is None or _read_endpoint():
            exporter = _create_http_exporter()
        else:
            exporter = _create_local_exporter(LocalCollector(accept))
        resource = Resource.create({"service.name": service, "service.version": version})
        self._provider = TracerProvider(resource=resource, shutdown_on_exit=False)
        self._provider.add_span_processor(BatchSpanProcessor(exporter))
        trace.set_tracer_provider(self._provider)

    @classmethod
    def start(cls, service: str, version: str, accept: AcceptRequest | None) -> SelfTracing | None:
        """Start to record traces. Return None without an endpoint, or if the environment variables are invalid."""
        if accept is None and not _read_endpoint():
            return None
        try:
            return cls(service, version, accept)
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


def _read_endpoint() -> str:
    return next(filter(None, map(os.environ.get, _ENDPOINT_VARIABLES)), "")


def _create_http_exporter() -> SpanExporter:
    import requests
    from opentelemetry.exporter.otlp.proto.http.trace_exporter import OTLPSpanExporter

    url, session = _read_endpoint(), None
    if is_direct(url) and requests.utils.get_environ_proxies(url):
        session = requests.Session()  # without `trust_env`, it would also ignore REQUESTS_CA_BUNDLE
        session.request = partial(session.request, proxies={"http": "", "https": ""})  # type: ignore[method-assign]
    return OTLPSpanExporter(timeout=FLUSH_SECONDS, session=session)


def _create_local_exporter(collector: LocalCollector) -> SpanExporter:
    """Return an exporter to the collector in this process, which needs neither network nor authentication."""
    from opentelemetry.exporter.otlp.proto.common.trace_encoder import encode_spans
    from opentelemetry.sdk.trace.export import SpanExporter, SpanExportResult

    class LocalExporter(SpanExporter):
        def export(self, spans: Sequence[ReadableSpan]) -> SpanExportResult:
            try:
                collector.send(encode_spans(spans).SerializeToString(), FLUSH_SECONDS)
            except Exception as error:  # of any kind: exporters report failures by their result
                logger.debug("cannot store %d spans of Spanhouse itself: %r", len(spans), error)
                return SpanExportResult.FAILURE
            return SpanExportResult.SUCCESS

    return LocalExporter()
