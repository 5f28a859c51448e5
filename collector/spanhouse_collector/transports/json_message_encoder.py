"""Encoding of JSON objects as protobuf messages.

Field names may be in camel or in snake case, and unknown fields are ignored, as protobuf's JSON mapping demands. An
invalid value is left out and counted, and everything else is encoded.
"""

import struct
from collections.abc import Sequence
from decimal import Decimal
from functools import cache
from typing import Any

from google.protobuf.descriptor import FieldDescriptor as Field
from spanhouse_runtime.varint import encode_varint

from spanhouse_collector.signals import Repairs
from spanhouse_collector.transports.json_value_encoders import (
    INVALID_VALUE_ERRORS,
    Encoder,
    add_repair,
    scalar_encoder,
    text_field_encoder,
    with_length,
)

_DELIMITED = 2
_FIXED = {Field.TYPE_DOUBLE: 1, Field.TYPE_FIXED64: 1, Field.TYPE_SFIXED64: 1, Field.TYPE_FIXED32: 5}
_STRUCT_FORMATS = {Field.TYPE_FIXED64: "Q", Field.TYPE_SFIXED64: "q"}
_NUMBERS = (Field.TYPE_DOUBLE, Field.TYPE_INT64, Field.TYPE_SFIXED64)
_PACKED_AT_ONCE = 1 << 16
_ANY_VALUE_FIELDS = {bool: "boolValue", int: "intValue", float: "doubleValue"}
# Names that older SDKs write. In protobuf, fields keep their numbers when they are renamed.
_FORMER_NAMES = {
    "scope": "instrumentationlibrary",
    "scope_logs": "instrumentationlibrarylogs",
    "scope_metrics": "instrumentationlibrarymetrics",
    "scope_spans": "instrumentationlibraryspans",
}


class MessageEncoder:
    def __init__(self, descriptor: Any) -> None:
        self._descriptor = descriptor
        self._fields = _FieldEncoders()

    def __call__(self, value: Any, repairs: Repairs) -> bytes:
        """Return a JSON object as a protobuf message, without tag and length. Raises TypeError for other values."""
        if type(value) is not dict:
            return self._encode_other(value, repairs)
        fields = self._fields or self._create_field_encoders()
        return b"".join([fields[name](member, repairs) for name, member in value.items()])

    def _encode_other(self, value: Any, repairs: Repairs) -> bytes:
        """Encode a value that is not an object. OTLP's AnyValue may be a plain text, number or list."""
        if isinstance(value, bytes):  # encoded while it was parsed
            return value
        if value is None or value == []:  # PHP writes an empty object as a list
            return b""
        if self._descriptor.name != "AnyValue":
            raise TypeError
        if isinstance(value, list):
            return self({"arrayValue": {"values": value}}, repairs)
        return self({_ANY_VALUE_FIELDS.get(type(value), "stringValue"): value}, repairs)

    def _create_field_encoders(self) -> _FieldEncoders:
        """Create the encoders for all fields. This happens on first use, because types may contain themselves."""
        for field in self._descriptor.fields:
            names = (field.name, field.json_name, field.json_name.lower(), _FORMER_NAMES.get(field.name, field.name))
            self._fields.update(dict.fromkeys(names, _field_encoder(field)))
        for oneof in self._descriptor.oneofs:
            if len(oneof.fields) > 1:
                self._fields.setdefault(oneof.name, self._encode_oneof)
        return self._fields

    def _encode_oneof(self, value: Any, repairs: Repairs) -> bytes:
        """Encode a protobuf oneof from the JSON that Go's encoding/json writes: {"Value": {"StringValue": "a"}}."""
        try:
            return self(value, repairs)
        except INVALID_VALUE_ERRORS:
            add_repair(repairs, self._descriptor.name, value)
            return b""


message_encoder = cache(MessageEncoder)


class _FieldEncoders(dict[str, Encoder]):
    """The encoders of protobuf fields by field name. Names are also found in another case, or with underscores."""

    def __missing__(self, name: str) -> Encoder:
        return self.get(name.replace("_", "").lower(), _ignore)


def _ignore(_: Any, __: Repairs) -> bytes:
    return b""


def _field_encoder(field: Any) -> Encoder:
    """Return a function that encodes a JSON value as a protobuf field with its tag, and null as no bytes."""
    tag = _encode_tag(field)
    if field.type == Field.TYPE_STRING and not field.is_repeated:
        return text_field_encoder(tag)
    if field.is_repeated and not field.message_type and field.type != Field.TYPE_STRING:
        return _packed_encoder(field)
    if field.message_type:
        encode_value = with_length(tag, message_encoder(field.message_type))
    else:
        encode_value = scalar_encoder(field, tag)
    if field.is_repeated:
        return _list_encoder(field, encode_value)
    if field.type in _NUMBERS and field.containing_oneof and len(field.containing_oneof.fields) > 1:
        return _number_encoder(field, encode_value)

    def encode(value: Any, repairs: Repairs) -> bytes:
        if value is None:
            return b""
        try:
            return encode_value(value, repairs)
        except INVALID_VALUE_ERRORS:
            add_repair(repairs, field.json_name, value)
            return b""

    return encode


def _number_encoder(field: Any, encode_number: Encoder) -> Encoder:
    """Return a function that encodes a JSON number as a protobuf field of a oneof.

    A number that does not fit is stored in another field of the same oneof. JavaScript writes NaN as null. An integer
    that is too large becomes a double, or a string if that keeps more digits.
    """
    fields_by_type = {other.type: other for other in field.containing_oneof.fields}

    def encode(value: Any, repairs: Repairs) -> bytes:
        if value is None:
            return encode_number("nan", repairs) if field.type == Field.TYPE_DOUBLE else b""
        try:
            return encode_number(value, repairs)
        except INVALID_VALUE_ERRORS:
            add_repair(repairs, field.json_name, value)
        use_double = _is_exact_double(value) or Field.TYPE_STRING not in fields_by_type
        other_field = fields_by_type[Field.TYPE_DOUBLE if use_double else Field.TYPE_STRING]
        try:
            return scalar_encoder(other_field, _encode_tag(other_field))(value, repairs)
        except INVALID_VALUE_ERRORS:
            return b""

    return encode


def _list_encoder(field: Any, encode_item: Encoder) -> Encoder:
    def encode(value: Any, repairs: Repairs) -> bytes:
        contents = []
        for item in _items(field, value):
            try:
                contents.append(encode_item(item, repairs))
            except INVALID_VALUE_ERRORS:
                add_repair(repairs, field.json_name, item)
        return b"".join(contents)

    return encode


def _packed_encoder(field: Any) -> Encoder:
    """Return a function that encodes a JSON list of numbers as a packed protobuf field, with a single tag.

    An invalid number is not left out, because the order matters. It becomes a histogram count that makes the sum wrong,
    or a bucket bound that is NaN, so that validation rejects the metric point.
    """
    encode_number = scalar_encoder(field, b"")
    tag = encode_varint(field.number << 3 | _DELIMITED)
    struct_format = _STRUCT_FORMATS.get(field.type)
    invalid = b"\xff" * 8 if field.type in _FIXED else encode_varint((1 << 64) - 1)

    def encode(value: Any, repairs: Repairs) -> bytes:
        items = _items(field, value)
        content = _pack_integers(items, struct_format) if struct_format else None
        if content is None:
            contents = []
            for item in items:
                try:
                    contents.append(encode_number(item, repairs))
                except INVALID_VALUE_ERRORS:
                    add_repair(repairs, field.json_name, item)
                    contents.append(invalid)
            content = b"".join(contents)
        return tag + encode_varint(len(content)) + content if content else b""

    return encode


def _pack_integers(items: Sequence[Any], struct_format: str) -> bytes | None:
    """Pack integers, in batches so that other threads can run in between. Return None for other values."""
    batches = []
    for start in range(0, len(items), _PACKED_AT_ONCE):
        batch = items[start : start + _PACKED_AT_ONCE]
        if not {int, str}.issuperset(map(type, batch)):
            return None
        try:
            batches.append(struct.pack(f"<{len(batch)}{struct_format}", *map(int, batch)))
        except ValueError, struct.error:
            return None
    return b"".join(batches)


def _items(field: Any, value: Any) -> Sequence[Any]:
    """Return the items of a repeated field, which may also be a single item, or a map of attributes."""
    if isinstance(value, list):
        return value
    if not value:
        return ()
    if isinstance(value, dict) and field.message_type and field.message_type.name == "KeyValue":
        return [{"key": key, "value": member} for key, member in value.items()]
    return (value,)


def _encode_tag(field: Any) -> bytes:
    if field.message_type or field.type in (Field.TYPE_STRING, Field.TYPE_BYTES):
        return encode_varint(field.number << 3 | _DELIMITED)
    return encode_varint(field.number << 3 | _FIXED.get(field.type, 0))


def _is_exact_double(value: Any) -> bool:
    """Return whether a number keeps all its digits as a 64-bit float."""
    try:
        return Decimal(repr(float(value))) == Decimal(str(value))
    except ValueError, TypeError, ArithmeticError:
        return False
