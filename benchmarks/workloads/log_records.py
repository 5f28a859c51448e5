"""Log records of requests through twelve services: text with attributes, JSON lines, and lines of a proxy's file."""

from __future__ import annotations

import json
import random
import time
from collections import defaultdict
from collections.abc import Iterator

from opentelemetry.proto.collector.logs.v1.logs_service_pb2 import ExportLogsServiceRequest
from opentelemetry.proto.logs.v1.logs_pb2 import LogRecord

from tests.support.logs import DEBUG, ERROR, INFO, WARN, logs_request, record

_SERVICES, _JSON_SERVICES, _INSTANCES = 12, 3, 3
_BATCH = 512  # as in SDKs
_NANOSECONDS_PER_TRACE = 500_000
_LEVELS = {DEBUG: "debug", INFO: "info", WARN: "warn", ERROR: "error"}
_STATEMENTS = {
    (DEBUG, "looked up {table}:{id} in the cache"): 20,
    (INFO, "read row {id} of {table} in {ms} ms"): 30,
    (INFO, "wrote {table} {token} for customer {id}"): 15,
    (INFO, "finished the work on {table}"): 30,
    (WARN, "waited {ms} ms for a lock on {table}"): 4,
    (ERROR, "cannot update {table} {id}"): 1,
}
_TABLES = ("orders", "carts", "prices", "parcels", "accounts")
_STACK = "Traceback (most recent call last):\n" + '  File "/app/steps.py", line 31, in run\n    step()\n' * 10


def generate_log_requests(
    records: int, seed: int = 1, *, times: range | None = None, batch_size: int = _BATCH
) -> Iterator[ExportLogsServiceRequest]:
    """Yield requests of one process each, with at least this many records. times: by default the last minutes."""
    rng, batches = random.Random(seed), defaultdict[tuple[str, int], list[LogRecord]](list)
    step = len(times) * 8 // records if times else _NANOSECONDS_PER_TRACE
    at = times.start if times else time.time_ns() - records // 8 * step
    while records > 0:
        at += step
        for (service, instance), item in _trace_records(rng, at):
            batches[service, instance].append(item)
            if len(batch := batches[service, instance]) == batch_size:
                resource = {"k8s.pod.name": f"{service}-{instance}", "k8s.namespace.name": "shop"}
                yield logs_request({service: batch}, version="1.0", scope=f"{service}.app", resource=resource)
                records -= batch_size
                batch.clear()


def _trace_records(rng: random.Random, at: int) -> Iterator[tuple[tuple[str, int], LogRecord]]:
    trace_id = rng.randbytes(16)
    for number in rng.sample(range(_SERVICES), 3):
        process, span_id = (f"service-{number}", rng.randrange(_INSTANCES)), rng.randbytes(8)
        for severity, text in rng.choices(list(_STATEMENTS), list(_STATEMENTS.values()), k=2):
            at += rng.randrange(20_000) * 1000
            table, token, ms = rng.choice(_TABLES), rng.randbytes(12).hex(), round(rng.expovariate(0.05), 1)
            body = text.format(table=table, id=rng.randrange(10**6), token=token, ms=ms)
            attributes = {"code.function.name": f"handle_{table}", "code.line.number": len(text)}
            if severity == ERROR:
                attributes |= {"exception.type": "TimeoutError", "exception.stacktrace": _STACK}
            if number < _JSON_SERVICES:
                line = {"level": _LEVELS[severity], "time": at // 10**6, "msg": body, **attributes}
                body = json.dumps(line | {"trace_id": trace_id.hex(), "span_id": span_id.hex()})
                yield process, record(body, at=at, attributes={"log.iostream": "stdout"})
            else:
                ids = {"trace_id": trace_id, "span_id": span_id}
                yield process, record(body, at=at, severity=severity, attributes=attributes, **ids)
    for step in ("accepted", "answered"):
        client, path = f"10.0.{rng.randrange(8)}.{rng.randrange(256)}", f"/{rng.choice(_TABLES)}/{rng.randrange(9999)}"
        body = f'{time.strftime("%F %T", time.gmtime(at / 1e9))} INFO {step} "GET {path} HTTP/1.1" from {client}'
        yield ("proxy", 0), record(body, at=at, attributes={"log.file.name": "access.log"})
