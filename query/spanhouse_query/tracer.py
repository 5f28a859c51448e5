"""The tracer for the query service's own requests and queries."""

from opentelemetry import trace

# Creates no spans until the process sets a tracer provider. The default would read OTEL_* variables, and may raise.
tracer = trace.get_tracer("spanhouse_query", tracer_provider=trace.ProxyTracerProvider())

TENANT_ATTRIBUTE = "spanhouse.tenant"
"""Names the tenant in the span of a request, so that a deletion in that tenant finds its searches."""
