'use strict';

// Sends a marker in every place that the SDK has: as a mail address after the name of the place, and as `secret`.

const { context, createTraceState, trace, SpanStatusCode } = require('@opentelemetry/api');
const { OTLPLogExporter } = require('@opentelemetry/exporter-logs-otlp-http');
const { OTLPMetricExporter } = require('@opentelemetry/exporter-metrics-otlp-proto');
const { OTLPTraceExporter } = require('@opentelemetry/exporter-trace-otlp-proto');
const { resourceFromAttributes } = require('@opentelemetry/resources');
const { BatchLogRecordProcessor, LoggerProvider } = require('@opentelemetry/sdk-logs');
const { MeterProvider, PeriodicExportingMetricReader } = require('@opentelemetry/sdk-metrics');
const { BatchSpanProcessor, TracerProvider } = require('@opentelemetry/sdk-trace');

const marker = process.argv[2];
const text = (place) => `node-${place}:${marker}@shop.example`;
const attributes = (place) => ({ secret: marker, 'list.secret': [marker], note: text(place), [text('key')]: 1 });
const resource = resourceFromAttributes({ 'service.name': 'node', ...attributes('resource') });

const tracers = new TracerProvider({
  resource,
  spanProcessors: [new BatchSpanProcessor({ exporter: new OTLPTraceExporter() })],
});
const remote = (place) => ({
  traceId: '1'.repeat(32),
  spanId: '2'.repeat(16),
  traceFlags: 1,
  traceState: createTraceState(`shop=${text(place)}`),
});
const options = { attributes: attributes('span'), links: [{ context: remote('link-state'), attributes: attributes('link') }] };
const parent = trace.setSpanContext(context.active(), remote('state'));
const span = tracers.getTracer(text('scope'), text('version')).startSpan(text('name'), options, parent);
span.addEvent(text('event-name'), attributes('event'));
span.setStatus({ code: SpanStatusCode.ERROR, message: text('status') });
span.end();

const meters = new MeterProvider({
  resource,
  readers: [new PeriodicExportingMetricReader({ exporter: new OTLPMetricExporter() })],
});
meters.getMeter('orders').createCounter('orders', { description: text('description') }).add(1, attributes('point'));

const loggers = new LoggerProvider({
  resource,
  processors: [new BatchLogRecordProcessor({ exporter: new OTLPLogExporter() })],
});
loggers.getLogger('orders').emit({
  body: { msg: text('body'), nested: { secret: marker } },
  severityText: text('severity'),
  eventName: text('log-event'),
  attributes: attributes('record'),
});

for (const provider of [tracers, meters, loggers]) provider.shutdown();
