"""The log records of the travel agency's spans: text with attributes, and JSON lines of a third of the pods."""

from __future__ import annotations

import json
import random

from benchmarks.load.templates import batch_by_sdk
from benchmarks.workloads.otlp import EncodedSpan, encode_varint
from benchmarks.workloads.travel import SPANS_PER_CYCLE, UNIQUE, Cycle, describe_exception, travel
from benchmarks.workloads.workload import Workload
from tests.support.logs import DEBUG, ERROR, INFO, WARN, record

RECORDS_PER_CYCLE = 30_000

_LEVELS = {DEBUG: "debug", INFO: "info", WARN: "warn", ERROR: "error"}
_STATEMENTS = {
    (DEBUG, "cache lookup for offer {number} returned {count} entries"): 200,
    (INFO, "quoted {count} fares for booking {token} in {ms} ms"): 250,
    (INFO, "guest {number} opened the itinerary"): 200,
    (INFO, "reserved seat {count} on flight {number}"): 150,
    (INFO, "synchronized the rooms of partner {count}"): 150,
    (WARN, "partner {count} answered after {ms} ms, retrying"): 45,
    (ERROR, "cannot confirm booking {token}"): 5,
}


def travel_logs() -> Cycle:
    """Return records that belong to the spans of the cycle with the same start and number."""
    spans, logs = travel(1, SPANS_PER_CYCLE), Workload(2)
    logs.resources = spans.resources
    for span in logs.random.choices(spans.spans, k=RECORDS_PER_CYCLE):
        service = str(spans.resources[span.resource]["service.name"])
        message = _encode_record(logs.random, span.message, service, span.end, is_json=span.resource % 3 == 0)
        logs.spans.append(span._replace(message=message))
    # Requests of logs and of spans have the same field numbers down to their items.
    return Cycle(batch_by_sdk(logs))


def _encode_record(rng: random.Random, span: EncodedSpan, service: str, at: int, *, is_json: bool) -> EncodedSpan:
    ((severity, text),) = rng.choices(list(_STATEMENTS), list(_STATEMENTS.values()))
    token, ms = f"{UNIQUE}{rng.getrandbits(32):08x}", round(rng.expovariate(0.02), 1)
    body = text.format(number=rng.randrange(10**6), count=rng.randrange(60), token=token, ms=ms)
    attributes = {"code.line.number": len(text), "user.id": f"guest-{rng.randrange(10**6)}", "duration_ms": ms}
    if severity == ERROR:
        attributes |= describe_exception("BookingError", service)
    if is_json:
        body, severity, attributes = json.dumps({"level": _LEVELS[severity], "msg": body, **attributes}), 0, {}
    ids = {"trace_id": span.body[span.trace_ids[0] :][:16], "span_id": span.body[span.span_ids[0] :][:8]}
    content = record(body, at=at, severity=severity, attributes=attributes, **ids).SerializeToString()
    head = b"\x12" + encode_varint(len(content))
    end = len(head) + len(content)
    # The time is the first field, and the ids are the last two.
    return EncodedSpan(head + content, trace_ids=(end - 26,), span_ids=(end - 8,), timestamps=(len(head) + 1,))
