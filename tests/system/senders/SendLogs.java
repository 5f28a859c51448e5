import io.opentelemetry.api.common.AttributeKey;
import io.opentelemetry.api.logs.Severity;
import io.opentelemetry.exporter.otlp.logs.OtlpGrpcLogRecordExporter;
import io.opentelemetry.sdk.logs.SdkLoggerProvider;
import io.opentelemetry.sdk.logs.export.BatchLogRecordProcessor;
import io.opentelemetry.sdk.resources.Resource;
import io.opentelemetry.sdk.trace.SdkTracerProvider;
import io.opentelemetry.sdk.trace.export.SimpleSpanProcessor;
import io.opentelemetry.sdk.trace.export.SpanExporter;

/** Sends two log records inside a span over gRPC with gzip, and prints the ids of the span. */
class SendLogs {
    public static void main(String[] arguments) {
        var exporter = OtlpGrpcLogRecordExporter.builder().setEndpoint(arguments[0]).setCompression("gzip").build();
        var provider = SdkLoggerProvider.builder()
                .setResource(Resource.builder().put("service.name", "java").build())
                .addLogRecordProcessor(BatchLogRecordProcessor.builder(exporter).build())
                .build();
        // Without a processor, the SDK gives spans no ids. This one exports nothing.
        var spans = SimpleSpanProcessor.create(SpanExporter.composite());
        var span = SdkTracerProvider.builder().addSpanProcessor(spans).build().get("orders").spanBuilder("pay").startSpan();
        try (provider; var scope = span.makeCurrent()) {
            var logger = provider.get("orders");
            logger.logRecordBuilder()
                    .setSeverity(Severity.WARN)
                    .setBody("Zahlung versp\u00e4tet")
                    .setAttribute(AttributeKey.longKey("order.id"), 4711L)
                    .emit();
            logger.logRecordBuilder()
                    .setBody("{\"message\":\"declined\",\"level\":\"ERROR\",\"card\":{\"type\":\"visa\"}}")
                    .emit();
        }
        System.out.println(span.getSpanContext().getTraceId() + " " + span.getSpanContext().getSpanId());
    }
}
