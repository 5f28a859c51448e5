"""Lets gevent patch the process after the processor is created, `before` or `after` the first span."""

import sys

from opentelemetry.sdk.trace import TracerProvider
from spanhouse_instrumentation.export.span_processor import SpanhouseSpanProcessor

from tests.instrumentation.spans.recording_exporter import RecordingExporter
from tests.support.polling import MAX_SECONDS


def main(moment):
    exporter = RecordingExporter()
    processor = SpanhouseSpanProcessor(exporter)
    provider = TracerProvider()
    provider.add_span_processor(processor)
    tracer = provider.get_tracer("tests")
    if moment == "after":
        tracer.start_span("first").end()

    import gevent
    from gevent import monkey

    monkey.patch_all()
    greenlets = [gevent.spawn(lambda name: tracer.start_span(name).end(), str(number)) for number in range(100)]
    gevent.joinall(greenlets, raise_error=True)
    assert processor.flush(MAX_SECONDS)
    print(len(exporter.names))


if __name__ == "__main__":
    main(sys.argv[1])
