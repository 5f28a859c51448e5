import io.opentelemetry.api.common.Attributes;
import io.opentelemetry.api.trace.*;
import io.opentelemetry.context.Context;
import io.opentelemetry.exporter.otlp.logs.OtlpGrpcLogRecordExporter;
import io.opentelemetry.exporter.otlp.metrics.OtlpGrpcMetricExporter;
import io.opentelemetry.exporter.otlp.trace.OtlpGrpcSpanExporter;
import io.opentelemetry.sdk.logs.SdkLoggerProvider;
import io.opentelemetry.sdk.logs.export.BatchLogRecordProcessor;
import io.opentelemetry.sdk.metrics.*;
import io.opentelemetry.sdk.metrics.export.PeriodicMetricReader;
import io.opentelemetry.sdk.resources.Resource;
import io.opentelemetry.sdk.trace.SdkTracerProvider;
import io.opentelemetry.sdk.trace.export.BatchSpanProcessor;
import java.util.concurrent.TimeUnit;

/** Sends a marker in every place that the SDK has: as a mail address after the name of the place, and as `secret`. */
class SendMarkers {
    static String marker;

    static String text(String place) {
        return "java-" + place + ":" + marker + "@shop.example";
    }

    static Attributes attributes(String place) {
        var builder = Attributes.builder().put("secret", marker).put("list.secret", marker, marker);
        return builder.put("note", text(place)).put(text("key"), 1).build();
    }

    static SpanContext remote(String place) {
        var state = TraceState.builder().put("shop", text(place)).build();
        return SpanContext.createFromRemoteParent("3".repeat(32), "4".repeat(16), TraceFlags.getSampled(), state);
    }

    public static void main(String[] arguments) {
        var url = arguments[0];
        marker = arguments[1];
        var resource = Resource.builder().put("service.name", "java").putAll(attributes("resource")).build();
        var spans = BatchSpanProcessor.builder(OtlpGrpcSpanExporter.builder().setEndpoint(url).build()).build();
        var tracers = SdkTracerProvider.builder().setResource(resource).addSpanProcessor(spans).build();
        var records = BatchLogRecordProcessor.builder(OtlpGrpcLogRecordExporter.builder().setEndpoint(url).build());
        var loggers = SdkLoggerProvider.builder().setResource(resource).addLogRecordProcessor(records.build()).build();
        // An exemplar keeps the attributes that a view removes from its point.
        var view = View.builder().setAttributeFilter(key -> !key.startsWith("exemplar")).build();
        var meters = SdkMeterProvider.builder()
                .setResource(resource)
                .registerView(InstrumentSelector.builder().setName("orders").build(), view)
                .registerMetricReader(PeriodicMetricReader.create(OtlpGrpcMetricExporter.builder().setEndpoint(url).build()))
                .build();

        var span = tracers.get(text("scope"), text("version"))
                .spanBuilder(text("name"))
                .setParent(Context.root().with(Span.wrap(remote("state"))))
                .setAllAttributes(attributes("span"))
                .addLink(remote("link-state"), attributes("link"))
                .startSpan();
        try (var scope = span.makeCurrent()) {
            var point = attributes("point").toBuilder().put("exemplar", text("exemplar")).put("exemplar.secret", marker);
            meters.get("orders").counterBuilder("orders").setDescription(text("description")).build().add(1, point.build());
            loggers.get("orders")
                    .logRecordBuilder()
                    .setBody("{\"message\":\"" + text("body") + "\",\"nested\":{\"secret\":\"" + marker + "\"}}")
                    .setSeverityText(text("severity"))
                    .setEventName(text("log-event"))
                    .setAllAttributes(attributes("record"))
                    .emit();
        }
        span.addEvent(text("event-name"), attributes("event")).setStatus(StatusCode.ERROR, text("status")).end();
        tracers.shutdown().join(2, TimeUnit.MINUTES);
        loggers.shutdown().join(2, TimeUnit.MINUTES);
        meters.forceFlush().join(2, TimeUnit.MINUTES);
        meters.shutdown().join(2, TimeUnit.MINUTES);
    }
}
