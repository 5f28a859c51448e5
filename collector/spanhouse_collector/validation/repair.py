"""Repair of OTLP requests that protobuf's parser refuses because of single values.

These are strings that are not UTF-8 and attribute values that are nested too deeply. Such a request is parsed with a
lenient schema, in which strings and nested values are bytes, and serialized again.
"""

from collections.abc import Iterable
from functools import cache
from typing import Any

from google.protobuf.descriptor import FieldDescriptor
from google.protobuf.descriptor_pb2 import DescriptorProto, FieldDescriptorProto
from google.protobuf.message import DecodeError, Message
from spanhouse_runtime.varint import encode_varint

from spanhouse_collector.signals import Repairs
from spanhouse_collector.validation.schema_variants import create_variant

# The nesting depth that protobuf parses, and the levels that each nested value adds at least.
_MAX_DEPTH = 100
_LEVELS = {"array_value": 2, "kvlist_value": 3}
# Smaller messages, such as most attributes, are searched faster than they are parsed.
_SMALL_BYTES = 256


def repair_request(request_type: type[Message], body: bytes, repairs: Repairs) -> bytes:
    """Replace the values of an OTLP request that protobuf's parser refuses.

    Bytes that are not UTF-8 become U+FFFD. Lists and maps that are nested too deeply become empty. Raises DecodeError
    if the body is not a protobuf message.
    """
    return _Repairer(request_type, repairs).repair(request_type.DESCRIPTOR, body, ())


class _Repairer:
    """Repairs messages within a request. path: numbers of the fields that lead from the request to a message."""

    def __init__(self, request_type: type[Message], repairs: Repairs) -> None:
        self._request_type = request_type
        self._repairs = repairs

    def repair(self, strict_type: Any, data: bytes, path: tuple[int, ...]) -> bytes:
        message = _lenient_type(strict_type).FromString(data)
        self._repair_fields(message, strict_type, path)
        return message.SerializeToString()

    def _repair_fields(self, message: Message, strict_type: Any, path: tuple[int, ...]) -> None:
        """Repair a message in place, which was parsed with the lenient schema. strict_type: the original type."""
        for field, value in message.ListFields():
            strict_field = strict_type.fields_by_number[field.number]
            field_path = (*path, field.number)
            if strict_field.type == FieldDescriptor.TYPE_STRING:
                text = value.decode(errors="replace").encode()
                if text != value:
                    self._repairs.add(field.name, value)
                    setattr(message, field.name, text)
            elif field.name in _LEVELS:
                nested_value = self._repair_nested(field.name, strict_field.message_type, value, field_path)
                setattr(message, field.name, nested_value)
            elif strict_field.type == FieldDescriptor.TYPE_MESSAGE:
                children: Iterable[Message] = value if field.is_repeated else (value,)
                for child in children:
                    if self._may_be_invalid(child, field_path):
                        self._repair_fields(child, strict_field.message_type, field_path)

    def _repair_nested(self, name: str, strict_type: Any, value: bytes, path: tuple[int, ...]) -> bytes:
        if len(path) + _LEVELS[name] <= _MAX_DEPTH:
            return self.repair(strict_type, value, path)
        self._repairs.add(f"too deeply nested {name}", value)
        return b""

    def _may_be_invalid(self, message: Any, path: tuple[int, ...]) -> bool:
        """Return whether the parser would refuse a message, or True if it is so small that repairing it is faster."""
        data = message.SerializeToString()
        if len(data) < _SMALL_BYTES:
            return True
        for number in reversed(path):
            data = encode_varint(number << 3 | 2) + encode_varint(len(data)) + data
        try:
            self._request_type.FromString(data)
        except DecodeError:
            return True
        return False


@cache
def _lenient_type(strict_type: Any) -> type[Message]:
    return create_variant(strict_type, _make_lenient)


def _make_lenient(message: DescriptorProto) -> None:
    for field in message.field:
        if field.type == FieldDescriptorProto.TYPE_STRING or field.name in _LEVELS:
            field.type = FieldDescriptorProto.TYPE_BYTES
            field.ClearField("type_name")
