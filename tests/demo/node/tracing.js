'use strict';

// Sets the SDK up; must be loaded before `http`, which it instruments. The exporter reads the standard variable
// OTEL_EXPORTER_OTLP_ENDPOINT.

const { context, propagation } = require('@opentelemetry/api');
const { AsyncLocalStorageContextManager } = require('@opentelemetry/context-async-hooks');
const { W3CTraceContextPropagator } = require('@opentelemetry/core');
const { OTLPMetricExporter } = require('@opentelemetry/exporter-metrics-otlp-proto');
const { OTLPTraceExporter } = require('@opentelemetry/exporter-trace-otlp-proto');
const { registerInstrumentations } = require('@opentelemetry/instrumentation');
const { HttpInstrumentation } = require('@opentelemetry/instrumentation-http');
const { defaultResource, resourceFromAttributes } = require('@opentelemetry/resources');
const { MeterProvider, PeriodicExportingMetricReader } = require('@opentelemetry/sdk-metrics');
const { BatchSpanProcessor, TracerProvider } = require('@opentelemetry/sdk-trace');

/** Traces and measures this process as `serviceName`; the promise of the returned function is kept once all is sent. */
function startTracing(serviceName) {
  const identity = resourceFromAttributes({ 'service.name': serviceName, 'service.namespace': 'node' });
  const resource = defaultResource().merge(identity);
  const provider = new TracerProvider({
    resource,
    spanProcessors: [new BatchSpanProcessor({ exporter: new OTLPTraceExporter() })],
  });
  context.setGlobalContextManager(new AsyncLocalStorageContextManager());
  propagation.setGlobalPropagator(new W3CTraceContextPropagator());
  const reader = new PeriodicExportingMetricReader({ exporter: new OTLPMetricExporter() });
  const meterProvider = new MeterProvider({ resource, readers: [reader] });
  registerInstrumentations({ tracerProvider: provider, meterProvider, instrumentations: [new HttpInstrumentation()] });
  return () => Promise.all([provider.shutdown(), meterProvider.shutdown()]);
}

module.exports = { startTracing };
