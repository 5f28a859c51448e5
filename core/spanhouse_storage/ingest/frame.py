"""The binary format of requests in the write-ahead log, which ClickHouse also reads when WAL segments are inserted.

A frame is one request with a header. It is a length-delimited protobuf message: `Frame`, or `MetricsFrame` with the
same fields, in otlp.proto. Only the header is encoded here; the request body follows unchanged. The body
(field 4) is always the last field, and the checksum of the other fields (field 7) comes right before it.
"""

import re
import struct
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import xxhash
from spanhouse_runtime.varint import decode_varint, encode_varint

SEGMENT_SUFFIX = ".frames"
DIGEST_SIZE = 16

_TENANT = 0x0A  # field 1, length-delimited
_RECEIVED_AT = 0x11  # field 2, fixed64
_DIGEST = 0x1A  # field 3, length-delimited
_BODY = 0x22  # field 4, length-delimited
_REJECTED = 0x28  # field 5, varint
_ITEMS = 0x30  # field 6, varint
_CHECKSUM = 0x3D  # field 7, fixed32
_FIXED64 = struct.Struct("<Q")
_FIXED32 = struct.Struct("<I")
_MIN_SIZE = 32  # arrival time, digest and checksum alone take as much


@dataclass(frozen=True, slots=True)
class Frame:
    """The position and the header of a frame, which is one request in a WAL segment.

    The frame is at the bytes [start, end) of the segment, and its request body at [body, end). received_at: unix
    nanoseconds. items: number of valid spans, metric points or log records.
    """

    start: int
    end: int
    body: int
    tenant: str
    received_at: int
    digest: bytes
    items: int


@dataclass(frozen=True, slots=True)
class DamagedRange:
    """The bytes [start, end) of a WAL segment, which cannot be read as requests. reason: why not."""

    start: int
    end: int
    reason: str


def hash_body(body: bytes) -> bytes:
    """Return the 128-bit XXH3 hash of a request body, which serves as checksum and to recognize repeated requests."""
    return xxhash.xxh3_128_digest(body)


def encode_frame(tenant: str, received_at: int, body: bytes, *, items: int = 0, rejected: int = 0) -> bytes:
    return encode_header(tenant, received_at, body, digest=hash_body(body), items=items, rejected=rejected) + body


def encode_header(
    tenant: str, received_at: int, body: bytes, *, digest: bytes, items: int = 0, rejected: int = 0
) -> bytes:
    """Return the header that precedes a request body in the write-ahead log.

    received_at: unix nanoseconds. digest: of the body. rejected: how many of the `items` will not be stored.
    """
    name = tenant.encode()
    fields = bytearray((_TENANT, *encode_varint(len(name))))
    fields += name
    fields.append(_RECEIVED_AT)
    fields += _FIXED64.pack(received_at)
    fields += bytes((_DIGEST, DIGEST_SIZE))
    fields += digest
    for tag, count in ((_REJECTED, rejected), (_ITEMS, items)):
        if count:
            fields += bytes((tag, *encode_varint(count)))
    checksum = xxhash.xxh32_intdigest(fields)
    fields.append(_CHECKSUM)
    fields += _FIXED32.pack(checksum)
    fields.append(_BODY)
    fields += encode_varint(len(body))
    return encode_varint(len(fields) + len(body)) + bytes(fields)


def mentions_tenant(data: bytes, tenant: str | None = None) -> bool:
    """Return whether damaged bytes contain the start of a header with a tenant, by default with any."""
    name = re.escape(tenant.encode()) if tenant else rb"[\w.-]{1,64}"
    return re.search(b"(?s)%c.%b%c.{8}%c%c" % (_TENANT, name, _RECEIVED_AT, _DIGEST, DIGEST_SIZE), data) is not None


def read_segment(path: Path) -> tuple[memoryview, list[Frame], list[DamagedRange]]:
    """Return the content of a WAL segment, its valid frames, and its damaged ranges. Raises OSError."""
    data = memoryview(path.read_bytes())
    parts = list(scan(data))
    frames = [part for part in parts if isinstance(part, Frame)]
    return data, frames, [part for part in parts if isinstance(part, DamagedRange)]


def scan(data: memoryview) -> Iterator[Frame | DamagedRange]:
    """Yield the frames (requests) of a WAL segment, and the damaged ranges between them, in order.

    After a damaged frame, reading continues at the next valid frame that can be found by following the stored lengths.
    If there is none, everything up to the end of the segment is damaged.
    """
    start = 0
    part: Frame | DamagedRange
    while start < len(data):
        try:
            part = _read_frame(data, start)
        except ValueError as error:
            part = DamagedRange(start, _next_frame(data, start), str(error))
        yield part
        start = part.end


def _next_frame(data: memoryview, start: int) -> int:
    """Return where the first valid frame after a damaged one starts, or the end of the WAL segment if there is none."""
    end = start
    while (end := _frame_end(data, end)) < len(data):
        try:
            _read_frame(data, end)
        except ValueError:
            continue
        return end
    return len(data)


def _frame_end(data: memoryview, start: int) -> int:
    """Return where a frame ends according to its stored length, or the end of the data if that is impossible."""
    try:
        size, fields = decode_varint(data, start)
    except ValueError:
        return len(data)
    return fields + size if size >= _MIN_SIZE else len(data)


def _read_frame(data: memoryview, start: int) -> Frame:
    """Read the frame that starts at byte `start` of a WAL segment. Raises ValueError if it is damaged."""
    size, fields = decode_varint(data, start)
    end = fields + size
    if end > len(data):
        raise ValueError(f"the frame at byte {start} ends at byte {end}, but the file at byte {len(data)}")
    blobs, numbers, body = _read_header(data, fields, end)
    if xxhash.xxh3_128_digest(data[body:end]) != blobs[_DIGEST]:
        raise ValueError(f"the frame at byte {start} is damaged: wrong checksum of the body")
    try:
        tenant = blobs[_TENANT].decode()
    except UnicodeDecodeError as error:
        raise ValueError(f"the frame at byte {start} is damaged: the tenant is not UTF-8") from error
    items = numbers[_ITEMS] - numbers[_REJECTED]
    return Frame(start, end, body, tenant, numbers[_RECEIVED_AT], blobs[_DIGEST], items)


def _read_header(data: memoryview, start: int, end: int) -> tuple[dict[int, bytes], dict[int, int], int]:
    """Return strings and hashes by tag, numbers by tag, and the start of the body. Raises ValueError if damaged."""
    blobs = {_TENANT: b"", _DIGEST: b""}
    numbers = {_RECEIVED_AT: 0, _REJECTED: 0, _ITEMS: 0}
    is_checksum_valid = False
    position = start
    while position < end:
        tag = data[position]
        position += 1
        if tag in (_REJECTED, _ITEMS):
            numbers[tag], position = decode_varint(data, position)
        elif tag in blobs:
            size, position = decode_varint(data, position)
            blobs[tag] = bytes(data[position : position + size])
            position += size
        elif tag == _RECEIVED_AT:
            numbers[tag] = int.from_bytes(data[position : position + _FIXED64.size], "little")
            position += _FIXED64.size
        elif tag == _CHECKSUM:
            checksum = xxhash.xxh32_intdigest(data[start : position - 1])
            is_checksum_valid = data[position : position + _FIXED32.size] == _FIXED32.pack(checksum)
            position += _FIXED32.size
        elif tag == _BODY:
            size, position = decode_varint(data, position)
            if is_checksum_valid and position + size == end:
                return blobs, numbers, position
            break
        else:
            break
    raise ValueError(f"the frame header at byte {start} is damaged: wrong fields or checksum")
