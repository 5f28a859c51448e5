from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest

from tests.query.service_map.reference_map import HOUR
from tests.support.call_graphs import call_graph, segments
from tests.support.clock import current_time
from tests.support.effort import IS_RELEASE
from tests.support.reference_requests import find_nested_servers
from tests.support.spans import CLIENT, PRODUCER

MAP = "/api/v1/service-map"


def feed(service, tenant, rnd, spans):
    for bodies in segments(rnd, spans):
        service.feed([ExportTraceServiceRequest.FromString(body) for body in bodies], tenant=tenant)


def move_close_to_now(spans):
    """Return the same spans around the current time, with a fifth of the time between them."""
    now = current_time()
    for _, span in spans:
        shift = (now - span.start_time_unix_nano) * 4 // 5
        span.start_time_unix_nano += shift
        span.end_time_unix_nano += shift
    return spans


def choose_late_spans(rnd, spans):
    """Select some spans whose arrival the rollup can detect: client spans, and spans without children."""
    parents = {span.parent_span_id for _, span in spans}
    candidates = [span for span in spans if span[1].kind in (CLIENT, PRODUCER) or span[1].span_id not in parents]
    nested = {chain[0].span_id for chain in find_nested_servers(spans)}  # these need the segment of their request
    candidates = [span for span in candidates if span[1].span_id not in nested]
    return rnd.sample(candidates, len(candidates) // 2)


AGES = (0, 5 * HOUR, 26 * HOUR, 50 * HOUR, 53 * HOUR, 75 * HOUR, 100 * HOUR)


def spans_of_days(rnd):
    """Spans of the last hours and days."""
    spans = []
    for age in AGES:
        for item in call_graph(rnd, traces=6 if IS_RELEASE else 2, minutes=100):
            item[1].start_time_unix_nano -= age
            item[1].end_time_unix_nano -= age
            spans.append(item)
    return spans
