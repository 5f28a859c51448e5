"""Reading of a trace file that is only viewed. It has no media type, and its spans may have any age."""

import time

from spanhouse_collector.errors import MalformedRequest
from spanhouse_collector.exporter.canonical import canonicalize_request
from spanhouse_collector.signals import TRACES, Arrival, Repairs
from spanhouse_collector.transports.collector_files import is_packed, unpack, unwrap_tempo_trace
from spanhouse_collector.transports.otlp_json import request_from_json
from spanhouse_collector.validation.request import validate_request


def read_trace_file(body: bytes, max_bytes: int, max_spans: int) -> tuple[bytes, str]:
    """Return a file as an OTLP request, and a message about what was changed or left out. Raises RequestError."""
    repairs = Repairs()
    if is_packed(body):
        body, _ = unpack(TRACES, body, max_bytes, repairs)
    if not body.strip():
        raise MalformedRequest("the body is empty")
    # The first tag of a request is a line break, with which JSON can begin too. The tag of spans is invalid in JSON.
    is_protobuf = body.startswith(b"\n") and b"\x12" in body
    body = unwrap_tempo_trace(TRACES, body) if is_protobuf else request_from_json(TRACES, body, repairs)
    parts, total = validate_request(TRACES, body, max_spans, Arrival(time.time_ns()))
    if total.rejected == total.items:
        raise MalformedRequest(total.message or "the body has no spans")
    request = b"".join([canonicalize_request(TRACES, part) for part, _ in parts])
    return request, total.with_repairs(repairs).message
