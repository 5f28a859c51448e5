"""The span of an unsampled request."""

import weakref

from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.trace import INVALID_SPAN_CONTEXT, SpanKind
from spanhouse_instrumentation.sampling.tentative_span import TentativeSpan


class Cursor:
    pass


def test_keeps_the_event_of_an_exception_but_not_its_frames():
    tentative, cursors = TentativeSpan(INVALID_SPAN_CONTEXT, "request", SpanKind.SERVER, lambda *_: None), []

    def read():
        cursor = Cursor()
        cursors.append(weakref.ref(cursor))
        raise ValueError("bad row")

    try:
        read()
    except ValueError as error:
        tentative.record_exception(error, {"row": 7}, timestamp=5)
    span = TracerProvider(shutdown_on_exit=False).get_tracer("test").start_span("copy")
    tentative.copy_to(span)
    tentative.end()

    (event,) = span.events
    assert cursors[0]() is None
    assert (event.timestamp, event.attributes["row"]) == (5, 7)
    assert (event.attributes["exception.type"], event.attributes["exception.message"]) == ("ValueError", "bad row")
    assert "in read\n" in event.attributes["exception.stacktrace"]
