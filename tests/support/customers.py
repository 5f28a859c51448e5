"""Requests of customers, whose name is only on the root span."""

from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest

from tests.support.spans import CLIENT, MILLISECOND, SERVER, request, span


def customer_requests(start: int, *queries: tuple[str | None, int]) -> ExportTraceServiceRequest:
    """Create a trace for each pair of a customer and the milliseconds of its query. Each request takes a second."""
    spans = []
    for customer, milliseconds in queries:
        attributes = {} if customer is None else {"tenant.id": customer}
        root = span("GET /", kind=SERVER, start=start, duration=1000 * MILLISECOND, attributes=attributes)
        spans += [root, span("SELECT", parent=root, kind=CLIENT, start=start, duration=milliseconds * MILLISECOND)]
    return request({"web": spans})
