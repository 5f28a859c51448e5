"""Sends a marker in every place that the SDK has: as a mail address after the name of the place, and as `secret`."""

from opentelemetry import trace
from opentelemetry.exporter.otlp.proto.http._log_exporter import OTLPLogExporter
from opentelemetry.exporter.otlp.proto.http.metric_exporter import OTLPMetricExporter
from opentelemetry.exporter.otlp.proto.http.trace_exporter import OTLPSpanExporter
from opentelemetry.sdk._logs import LoggerProvider
from opentelemetry.sdk._logs.export import SimpleLogRecordProcessor
from opentelemetry.sdk.metrics import MeterProvider
from opentelemetry.sdk.metrics.export import PeriodicExportingMetricReader
from opentelemetry.sdk.metrics.view import View
from opentelemetry.sdk.resources import Resource
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor


def send_markers(url, marker):
    def text(place):
        return f"python-{place}:{marker}@shop.example"

    def attributes(place):
        return {"secret": marker, "list.secret": [marker], "note": text(place), text("key"): 1}

    def remote(place):
        return trace.SpanContext(5, 6, True, trace.TraceFlags(1), trace.TraceState([("shop", text(place))]))

    options = {"resource": Resource({"service.name": "python", **attributes("resource")}), "shutdown_on_exit": False}
    tracers, loggers = TracerProvider(**options), LoggerProvider(**options)
    tracers.add_span_processor(SimpleSpanProcessor(OTLPSpanExporter(f"{url}/v1/traces")))
    loggers.add_log_record_processor(SimpleLogRecordProcessor(OTLPLogExporter(f"{url}/v1/logs")))
    # An exemplar keeps the attributes that a view removes from its point.
    view = View(instrument_name="orders", attribute_keys=set(attributes("point")))
    reader = PeriodicExportingMetricReader(OTLPMetricExporter(f"{url}/v1/metrics"))
    meters = MeterProvider([reader], views=[view], **options)

    tracer = tracers.get_tracer(text("scope"), text("version"), text("schema"), attributes("scope-attribute"))
    parent = trace.set_span_in_context(trace.NonRecordingSpan(remote("state")))
    links = [trace.Link(remote("link-state"), attributes("link"))]
    with tracer.start_as_current_span(text("name"), parent, attributes=attributes("span"), links=links) as span:
        span.add_event(text("event-name"), attributes("event"))
        span.set_status(trace.StatusCode.ERROR, text("status"))
        counter = meters.get_meter("orders").create_counter("orders", description=text("description"))
        counter.add(1, attributes("point") | {"exemplar": text("exemplar"), "exemplar.secret": marker})
        loggers.get_logger("orders").emit(
            body=f"{text('body')} secret={marker}",
            severity_text=text("severity"),
            event_name=text("log-event"),
            attributes=attributes("record") | {"map": {"secret": marker.encode()}},
        )
    for provider in (tracers, loggers, meters):
        provider.shutdown()
