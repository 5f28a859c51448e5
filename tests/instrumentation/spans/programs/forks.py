"""Forks with ended spans in the queue; each process prints the spans that it exports."""

import os
import sys

from opentelemetry.sdk.trace import TracerProvider
from spanhouse_instrumentation.export.span_processor import SpanhouseSpanProcessor

from tests.instrumentation.spans.sdk_spans import decode_spans
from tests.support.polling import MAX_SECONDS


class PrintingExporter:
    process = "parent"
    is_closed = False

    def export(self, batch):
        os.write(1, "".join(f"{self.process} {span.name}\n" for span in decode_spans(batch)).encode())

    def close(self, timeout):
        pass


def main():
    exporter = PrintingExporter()
    processor = SpanhouseSpanProcessor(exporter)
    provider = TracerProvider()
    provider.add_span_processor(processor)
    tracer = provider.get_tracer("tests")
    tracer.start_span("before").end()
    if child := os.fork():
        _, status = os.waitpid(child, 0)
        tracer.start_span("after").end()
        sys.exit(status)
    exporter.process = "child"
    tracer.start_span("during").end()
    assert processor.force_flush(MAX_SECONDS * 1000)


if __name__ == "__main__":
    main()
