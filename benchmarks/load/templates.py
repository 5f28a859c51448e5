"""Encode a workload as OTLP requests, batched as by SDKs or as by a gateway that collects from many SDKs."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from itertools import groupby
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from benchmarks.workloads.otlp import EncodedSpan, encode_resource, encode_scope, encode_varint
from benchmarks.workloads.workload import ExportedSpan, Workload

SDK_SPANS = 512
GATEWAY_SPANS = 8192
# Collectors stay below 4 MiB, the default limit of gRPC.
GATEWAY_BYTES = 4_000_000
_SCOPE = encode_scope("bench", "1.0")

Bytes = NDArray[np.uint8]
Positions = NDArray[np.intp]


class Fingerprint(NamedTuple):
    """Identifies a set of spans: their number, and the XOR and 64-bit sum of their ids as little-endian numbers."""

    spans: int = 0
    xor: int = 0
    sum: int = 0

    def __add__(self, other: object) -> Fingerprint:
        if not isinstance(other, Fingerprint):
            return NotImplemented
        return Fingerprint(self.spans + other.spans, self.xor ^ other.xor, (self.sum + other.sum) % (1 << 64))


class IdMask(NamedTuple):
    """Random bytes that are XORed with all ids of a workload, so that ids are new and parent ids still match."""

    trace_id: Bytes
    span_id: Bytes

    @classmethod
    def random(cls, rng: np.random.Generator) -> IdMask:
        return cls(rng.integers(0, 256, 16, dtype=np.uint8), rng.integers(0, 256, 8, dtype=np.uint8))


@dataclass(frozen=True, slots=True)
class RequestTemplate:
    """An encoded request, the positions of its ids and timestamps, and the ids of its spans.

    distinct_ids: without the copies of a span.
    """

    body: Bytes
    trace_ids: Positions
    span_ids: Positions
    timestamps: Positions
    own_ids: NDArray[np.uint64]
    distinct_ids: NDArray[np.uint64]

    @property
    def spans(self) -> int:
        return len(self.own_ids)

    def render(self, mask: IdMask, start: int) -> bytes:
        """Return the request with new ids, and with `start` (unix nanoseconds) added to all timestamps."""
        body = self.body.copy()
        body[self.trace_ids] ^= mask.trace_id
        body[self.span_ids] ^= mask.span_id
        body[self.timestamps] = (body[self.timestamps].view("<u8") + np.uint64(start)).view(np.uint8)
        return body.tobytes()

    def fingerprint(self, mask: IdMask) -> Fingerprint:
        """Return the fingerprint of the request that `render` returns for the same mask."""
        # Copies of a span are stored once.
        ids = self.distinct_ids ^ mask.span_id.view("<u8")[0]
        return Fingerprint(len(ids), int(np.bitwise_xor.reduce(ids)), int(ids.sum(dtype=np.uint64)))


def group_by_resource(workload: Workload) -> list[list[ExportedSpan]]:
    """Return the spans of each resource in the order in which they end."""
    by_resource: dict[int, list[ExportedSpan]] = defaultdict(list)
    for span in sorted(workload.spans, key=lambda span: span.end):
        by_resource[span.resource].append(span)
    return list(by_resource.values())


def batch_by_sdk(workload: Workload) -> list[RequestTemplate]:
    """Create requests of up to 512 spans of one service, so that client and server span are in different requests."""
    batches = [batch for spans in group_by_resource(workload) for batch in _split(spans, SDK_SPANS)]
    return [create_template(workload, spans) for spans in sorted(batches, key=lambda spans: spans[-1].end)]


def batch_by_gateway(workload: Workload) -> list[RequestTemplate]:
    """Create requests of up to 8,192 spans of all services and at most 4 MB."""
    batches = _split(sorted(workload.spans, key=lambda span: span.end), GATEWAY_SPANS)
    return [create_template(workload, spans) for spans in batches]


PACKAGINGS: dict[str, Callable[[Workload], list[RequestTemplate]]] = {"SDK": batch_by_sdk, "gateway": batch_by_gateway}


def _split(spans: Iterable[ExportedSpan], max_spans: int) -> Iterator[list[ExportedSpan]]:
    """Keep the copies of a span together. Apart, both may be stored until a correction, long after a burst."""
    batch: list[ExportedSpan] = []
    size = 0
    for _, group in groupby(spans, key=id):
        copies = list(group)
        added_size = sum(len(span.message.body) for span in copies)
        if len(batch) + len(copies) > max_spans or size + added_size > GATEWAY_BYTES:
            yield batch
            batch, size = [], 0
        batch += copies
        size += added_size
    if batch:
        yield batch


def create_template(workload: Workload, spans: Sequence[ExportedSpan]) -> RequestTemplate:
    by_resource: dict[int, list[EncodedSpan]] = defaultdict(list)
    for span in spans:
        by_resource[span.resource].append(span.message)
    body = bytearray()
    trace_ids, span_ids, timestamps, own_ids, distinct_ids = (list[int]() for _ in range(5))
    for index, messages in by_resource.items():
        resource = encode_resource(workload.resources[index])
        scope_size = len(_SCOPE) + sum(len(message.body) for message in messages)
        scope_head = b"\x12" + encode_varint(scope_size)
        resource_size = len(resource) + len(scope_head) + scope_size
        body += b"\x0a" + encode_varint(resource_size) + resource + scope_head + _SCOPE
        for message in messages:
            offset = len(body)
            trace_ids += (offset + position for position in message.trace_ids)
            span_ids += (offset + position for position in message.span_ids)
            timestamps += (offset + position for position in message.timestamps)
            body += message.body
        ids = [int.from_bytes(message.body[message.span_ids[0] :][:8], "little") for message in messages]
        own_ids += ids
        distinct_ids += set(ids)
    return RequestTemplate(
        np.frombuffer(bytes(body), np.uint8),
        _byte_positions(trace_ids, 16),
        _byte_positions(span_ids, 8),
        _byte_positions(timestamps, 8),
        np.array(own_ids, np.uint64),
        np.array(distinct_ids, np.uint64),
    )


def _byte_positions(offsets: Sequence[int], size: int) -> Positions:
    """Return one row for each value, with the positions of its bytes."""
    return np.array(offsets, np.intp)[:, None] + np.arange(size)
