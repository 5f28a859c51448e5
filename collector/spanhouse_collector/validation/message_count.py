"""Limits on the number of protobuf messages in a request body, checked before the body is parsed.

An empty attribute takes two bytes in a body, but a hundred in memory and in ClickHouse: 10 MiB would become a gigabyte.

spanhouse-native counts them. A body that it refuses is parsed with a schema without repeated fields, which creates few
messages. The parser merges all of a field into one, so the result is smaller by the tag and length of each.
"""

from functools import cache
from typing import Any

from google.protobuf.descriptor_pb2 import DescriptorProto, FieldDescriptorProto
from google.protobuf.message import DecodeError, Message

from spanhouse_collector.errors import PayloadTooLarge
from spanhouse_collector.signals import OtlpSignal
from spanhouse_collector.signals.signal import Counts
from spanhouse_collector.validation.schema_variants import create_variant
from spanhouse_collector.validation.splitting import PART_BYTES

# The shortest attributes, such as a=b, take ten bytes; spans and points take more.
_BYTES_PER_MESSAGE = 10
_ALWAYS_ALLOWED = 10_000
_MAX_VALUES = 2_000_000
_HEADER_BYTES = 2


def check_message_count(signal: OtlpSignal, part: bytes, counts: Counts | None = None) -> None:
    """Raise PayloadTooLarge if a request has far more attributes and other messages than usual for its size.

    part: a request, or a part of a large one that was split. A part above the usual size has a single span, metric or
    resource that cannot be split, so its attribute values are counted too.
    counts: the numbers of messages, unless spanhouse-native has refused the part.
    """
    if len(part) > signal.max_item_bytes:
        raise PayloadTooLarge(f"the request has a single item or resource of more than {signal.max_item_bytes} bytes")
    limit = _ALWAYS_ALLOWED + min(len(part), PART_BYTES) // _BYTES_PER_MESSAGE
    messages = counts.messages if counts else _count(signal, part, limit, with_values=False)
    if messages > limit:
        raise PayloadTooLarge(
            f"the request has {messages} attributes and other messages in {len(part)} bytes; allowed are {limit}, "
            f"one for each {_BYTES_PER_MESSAGE} bytes"
        )
    if len(part) <= 2 * PART_BYTES:
        return
    values = counts.messages + counts.values if counts else _count(signal, part, _MAX_VALUES, with_values=True)
    if values > _MAX_VALUES:
        raise PayloadTooLarge(f"the request has an item or a resource with more than {_MAX_VALUES} values")


def _count(signal: OtlpSignal, part: bytes, limit: int, *, with_values: bool) -> int:
    """Return the number of messages, with or without attribute values, or 0 if the part is too small for the limit."""
    if len(part) < limit * _HEADER_BYTES:
        return 0
    try:
        merged_message = _merging_type(signal.request_type.DESCRIPTOR, with_values).FromString(part)
    except DecodeError:  # validation reports or repairs it
        return 0
    return (len(part) - merged_message.ByteSize()) // _HEADER_BYTES


@cache
def _merging_type(request: Any, with_values: bool) -> type[Message]:
    return create_variant(request, _merge_fields if with_values else _merge_fields_without_values)


def _merge_fields(message: DescriptorProto) -> None:
    """Let the parser merge the messages of a repeated field into one, and copy the bytes of all other fields."""
    fields = [field for field in message.field if field.type == FieldDescriptorProto.TYPE_MESSAGE]
    del message.field[:], message.oneof_decl[:]
    for field in fields:
        field.label = FieldDescriptorProto.LABEL_OPTIONAL
        field.ClearField("oneof_index")
    message.field.extend(fields)


def _merge_fields_without_values(message: DescriptorProto) -> None:
    """Do the same as `_merge_fields`, but ignore attribute values, which ClickHouse does not parse either."""
    _merge_fields(message)
    if message.name == "KeyValue":
        del message.field[:]
