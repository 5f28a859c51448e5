"""Splitting of large OTLP requests into several requests of a few megabytes, which together have the same content.

This limits the memory of a request and the time for which its parser blocks other threads. Files of the write-ahead log
also keep a size that ClickHouse inserts efficiently.
"""

from collections.abc import Iterator, Sequence

from spanhouse_runtime.varint import decode_varint, encode_varint

from spanhouse_collector.errors import MalformedRequest, PayloadTooLarge
from spanhouse_collector.signals import OtlpSignal

PART_BYTES = 8 << 20

# Each part repeats the resource and scope of its items, so these have to be small.
_MAX_COMMON_SHARE = 1 / 8
# Spans, points and log records have at least a time and an id, a value or a body.
_BYTES_PER_FIELD = 16
_ALWAYS_ALLOWED = 10_000

_VARINT, _FIXED64, _DELIMITED, _FIXED32 = 0, 1, 2, 5
_FIXED_SIZES = {_FIXED64: 8, _FIXED32: 4}


def split_request(signal: OtlpSignal, body: bytes, size: int = PART_BYTES) -> Iterator[bytes]:
    """Split a large OTLP request, and yield requests of about `size` bytes.

    A request with a single large item, or with a large resource, may be larger. Raises MalformedRequest if a large body
    is not protobuf, PayloadTooLarge if it has far too many items.
    """
    if len(body) <= size:
        yield body
        return
    try:
        yield from _split_message(signal.item_tags, memoryview(body), size)
    except ValueError as error:
        name = signal.request_type.DESCRIPTOR.name
        raise MalformedRequest(f"the body is not a protobuf {name}: {error}") from error


def _split_message(item_tags: Sequence[frozenset[int]], message: memoryview, size: int) -> Iterator[bytes]:
    """Split a protobuf message into several smaller ones.

    Each has some of the items (such as spans) and a copy of all other fields. Raises ValueError if the message is
    invalid. item_tags: protobuf tags of the fields that lead from the message to its items, one set for each level.
    """
    common_fields: list[memoryview] = []
    runs: list[memoryview] = []  # of consecutive items: a view for each single item would take too much memory
    common_size = run_start = position = fields = 0
    while position < len(message):
        tag, _, end = read_field(message, position)
        is_item = tag in item_tags[0]
        if run_start < position and (not is_item or end - run_start > size):
            runs.append(message[run_start:position])
            run_start = position
        if not is_item:
            common_fields.append(message[position:end])
            common_size += end - position
            run_start = end
        position = end
        fields += 1
        if fields > _ALWAYS_ALLOWED + position // _BYTES_PER_FIELD:
            raise PayloadTooLarge(
                f"the request has {fields} items or other parts in {position} bytes; send no empty ones"
            )
        if common_size > size * _MAX_COMMON_SHARE:
            yield bytes(message)
            return
    if run_start < position:
        runs.append(message[run_start:])
    common = b"".join(common_fields)
    part: list[bytes | memoryview] = [common]
    part_size = len(common)
    for run in runs:
        for items in _split_items(item_tags, run, size):
            if len(part) > 1 and part_size + len(items) > size:
                yield b"".join(part)
                part, part_size = [common], len(common)
            part.append(items)
            part_size += len(items)
    yield b"".join(part)


def _split_items(item_tags: Sequence[frozenset[int]], run: memoryview, size: int) -> Iterator[bytes | memoryview]:
    """Yield a sequence of items, such as spans, unchanged, or the parts of a single item that is too large."""
    if len(run) <= size or len(item_tags) == 1:
        yield run
        return
    tag, content, _ = read_field(run, 0)
    for message in _split_message(item_tags[1:], run[content:], size):
        yield encode_varint(tag) + encode_varint(len(message)) + message


def read_field(message: memoryview, start: int) -> tuple[int, int, int]:
    """Return the tag of a field, and where its content starts and ends. Raises ValueError if it is invalid."""
    tag, content = decode_varint(message, start)
    wire_type = tag & 7
    if wire_type == _DELIMITED:
        size, content = decode_varint(message, content)
        end = content + size
    elif wire_type == _VARINT:
        end = decode_varint(message, content)[1]
    else:
        end = content + _FIXED_SIZES.get(wire_type, len(message))  # beyond the end for an unknown type
    if end > len(message):
        raise ValueError(f"no valid field at byte {start}")
    return tag, content, end
