"""The tracer for the query service's own requests and queries."""

from opentelemetry import trace

# Creates no spans until the process sets a tracer provider. The default would read OTEL_* variables, and may raise.
tracer = trace.get_tracer("spanhouse_query", tracer_provider=trace.ProxyTracerProvider())
