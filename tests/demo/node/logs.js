'use strict';

// Sends two log records inside a span as OTLP/JSON, and prints the ids of the span.

const { context, trace } = require('@opentelemetry/api');
const { OTLPLogExporter } = require('@opentelemetry/exporter-logs-otlp-http');
const { resourceFromAttributes } = require('@opentelemetry/resources');
const { BatchLogRecordProcessor, LoggerProvider } = require('@opentelemetry/sdk-logs');
const { TracerProvider } = require('@opentelemetry/sdk-trace');

const provider = new LoggerProvider({
  resource: resourceFromAttributes({ 'service.name': 'node' }),
  processors: [new BatchLogRecordProcessor({ exporter: new OTLPLogExporter() })],
});
const span = new TracerProvider().getTracer('orders').startSpan('pay');
const inSpan = trace.setSpan(context.active(), span);
const logger = provider.getLogger('orders');
logger.emit({ context: inSpan, severityNumber: 13, body: 'Zahlung verspätet', attributes: { 'order.id': 4711 } });
logger.emit({ context: inSpan, body: { msg: 'declined', level: 50, card: { type: 'visa' } } });
console.log(span.spanContext().traceId, span.spanContext().spanId);
provider.shutdown();
