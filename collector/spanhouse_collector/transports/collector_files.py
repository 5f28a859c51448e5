"""Unpacking of bodies that are files: compressed ones, those of the Collector's file exporter, and Tempo's protobuf.

Except for JSON lines, the file exporter writes the length before each request, as four bytes in big-endian order. It
compresses either each request or the whole file.
"""

from collections.abc import Iterator

from spanhouse_collector.errors import MalformedRequest, PayloadTooLarge
from spanhouse_collector.signals import TRACES, OtlpSignal, Repairs
from spanhouse_collector.transports.decompression import decompress, too_large
from spanhouse_collector.transports.otlp_json import OTHER_SIGNAL
from spanhouse_collector.validation.splitting import read_field

_ENCODINGS = {b"\x28\xb5\x2f\xfd": "zstd", b"\x1f\x8b": "gzip"}
_MAGIC_NUMBERS = tuple(_ENCODINGS)
_MAX_REQUESTS = 100_000
_MAX_FIELDS = 1024
# Tags of the first two fields of a message, and of a span's start time.
_FIRST, _SECOND, _START_TIME = 0x0A, 0x12, 0x39


def is_compressed(body: bytes) -> bool:
    return body.startswith(_MAGIC_NUMBERS)


def is_packed(body: bytes) -> bool:
    """Return whether a body is compressed, or starts with the length of a request."""
    return is_compressed(body) or _has_length_prefix(body)


def unpack(signal: OtlpSignal, body: bytes, limit: int, repairs: Repairs) -> tuple[bytes, bool]:
    """Return the requests of a file as one body, and whether that is JSON. Raises RequestError."""
    body = _decompress(body, limit)
    if not _has_length_prefix(body):
        return body, _is_json(body)
    requests, remaining = [], limit
    for packed_request in _split(body):
        try:
            requests.append(_decompress(packed_request, remaining))
        except PayloadTooLarge as error:
            raise too_large(limit, " after decompression") from error
        remaining = max(0, remaining - len(requests[-1]))
    if _is_json(requests[0]):
        return b"\n".join(requests), True
    names = [_detect_signal(request) or signal.name for request in requests]
    if signal.name not in names:
        raise MalformedRequest(f"the body is a file of the Collector with {names[0]}, but without {signal.name}")
    for name in names:
        if name != signal.name:
            repairs.add(OTHER_SIGNAL, name)
    return b"".join([request for request, name in zip(requests, names, strict=True) if name == signal.name]), False


def unwrap_tempo_trace(signal: OtlpSignal, body: bytes) -> bytes:
    """Return the request in a protobuf response of Tempo's API version 2, or else the body itself."""
    if signal is not TRACES:
        return body
    message = memoryview(body)
    try:
        tag, start, end = read_field(message, 0)
        inner_tag, inner_start, inner_end = read_field(message, start)
        # In a request, the spans follow the resource. A resource has no field 2 that is a message.
        if (tag, inner_tag) != (_FIRST, _FIRST) or (inner_end < end and body[inner_end] != _FIRST):
            return body
        if _find_field(message[inner_start:inner_end], _SECOND) is None:
            return body
        return b"".join([content for tag, content in _fields(message) if tag == _FIRST])
    except ValueError:
        return body


def _has_length_prefix(body: bytes) -> bool:
    """Return whether a body starts with a length, which no protobuf does. JSON in UTF-16 or UTF-32 may look alike."""
    if len(body) < 6 or body[0] >= 8:
        return False
    return body.startswith((b"\n", b'{"', *_MAGIC_NUMBERS), 4)


def _is_json(body: bytes) -> bool:
    return not body.startswith(b"\n")


def _decompress(body: bytes, limit: int) -> bytes:
    encoding = next((name for magic, name in _ENCODINGS.items() if body.startswith(magic)), "identity")
    return decompress(body, encoding, limit)


def _split(body: bytes) -> Iterator[bytes]:
    position = 0
    for number in range(1, _MAX_REQUESTS + 1):
        end = position + 4 + int.from_bytes(body[position : position + 4])
        if end > len(body):
            raise MalformedRequest(f"the body is a file of the Collector that is cut off in request {number}")
        yield body[position + 4 : end]
        position = end
        if position == len(body):
            return
    raise PayloadTooLarge(f"the body is a file of the Collector with more than {_MAX_REQUESTS} requests; split it")


def _detect_signal(request: bytes) -> str | None:
    """Return the signal of a request by the fields of its first item, or None if it has no readable item."""
    item: memoryview | None = memoryview(request)
    try:
        for tag in (_FIRST, _SECOND, _SECOND):
            item = item and _find_field(item, tag)
        if not item:
            return None
        if _find_field(item, _START_TIME) is not None:
            return "traces"
        return "logs" if _find_field(item, _FIRST) is None else "metrics"
    except ValueError:
        return None


def _find_field(message: memoryview, tag: int) -> memoryview | None:
    return next((content for other, content in _fields(message) if other == tag), None)


def _fields(message: memoryview) -> Iterator[tuple[int, memoryview]]:
    """Yield tag and content of the fields of a message. Raises ValueError if it is invalid, or has very many."""
    position = 0
    for _ in range(_MAX_FIELDS):
        if position == len(message):
            return
        tag, start, position = read_field(message, position)
        yield tag, message[start:position]
    raise ValueError("too many fields")
