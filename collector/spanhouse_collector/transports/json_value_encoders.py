"""Functions that encode single JSON values for protobuf fields.

Values of another type are converted if nothing is lost: numbers in strings, strings instead of numbers, names of enums.
Ids may be hexadecimal as in OTLP, or base64 as in protobuf's JSON mapping. For other values the functions raise one of
`INVALID_VALUE_ERRORS`.
"""

import base64
import json
import struct
from collections.abc import Callable
from itertools import islice
from typing import Any

from google.protobuf.descriptor import FieldDescriptor as Field
from spanhouse_runtime.varint import encode_varint

from spanhouse_collector.signals import Repairs

type Encoder = Callable[[Any, Repairs], bytes]

INVALID_VALUE_ERRORS = (ValueError, TypeError, OverflowError, LookupError, AttributeError, RecursionError)

_ID_SIZES = {"trace_id": 16, "span_id": 8, "parent_span_id": 8}
_URL_SAFE_TO_STANDARD = str.maketrans("-_", "+/")
_EXAMPLE_ITEMS = 8
_SHORT = 512  # contents whose prefix of tag and length is computed once


def scalar_encoder(field: Any, tag: bytes) -> Encoder:
    """Return a function that encodes a value of a simple type, such as text, number or enum, after a tag."""
    if field.type == Field.TYPE_STRING:
        return with_length(tag, _encode_text)
    if field.type == Field.TYPE_BYTES:
        size = _ID_SIZES.get(field.name)
        return with_length(tag, _decode_base64 if size is None else _id_encoder(size))
    encode = _enum_encoder(field) if field.type == Field.TYPE_ENUM else _ENCODERS[field.type]
    return lambda value, repairs: tag + encode(value, repairs)


def with_length(tag: bytes, encode: Encoder) -> Encoder:
    """Return a function that encodes a value with `encode`, and writes the protobuf tag and the length before it."""
    prefixes = [tag + encode_varint(size) for size in range(_SHORT)]

    def encode_with_length(value: Any, repairs: Repairs) -> bytes:
        content = encode(value, repairs)
        size = len(content)
        return (prefixes[size] if size < _SHORT else tag + encode_varint(size)) + content

    return encode_with_length


def text_field_encoder(tag: bytes) -> Encoder:
    """Return a function that encodes a string field, and null as no bytes. Optimized, as most fields are strings."""
    prefixes = [tag + encode_varint(size) for size in range(_SHORT)]

    def encode(value: Any, repairs: Repairs) -> bytes:
        try:
            content: bytes = value.encode()
        except AttributeError, UnicodeEncodeError:
            if value is None:
                return b""
            try:
                content = to_text(value, repairs).encode()
            except INVALID_VALUE_ERRORS:
                add_repair(repairs, "text", value)
                return b""
        size = len(content)
        return (prefixes[size] if size < _SHORT else tag + encode_varint(size)) + content

    return encode


def add_repair(repairs: Repairs, field: str, value: Any) -> None:
    """Count an invalid JSON value. The example omits nested values, because the parser may have converted them."""
    repairs.add(field, value if repairs.count else _outline(value))


def _outline(value: Any) -> Any:
    if type(value) is list:
        return [_scalar_or_ellipsis(item) for item in value[:_EXAMPLE_ITEMS]]
    if type(value) is dict:
        return {key: _scalar_or_ellipsis(item) for key, item in islice(value.items(), _EXAMPLE_ITEMS)}
    return _scalar_or_ellipsis(value)


def _scalar_or_ellipsis(value: Any) -> Any:
    return value if value is None or isinstance(value, str | int | float) else "..."


def to_text(value: Any, repairs: Repairs) -> str:
    """Convert a value to text. Characters that UTF-8 lacks, such as half a surrogate pair, are replaced and counted."""
    text = value if isinstance(value, str) else json.dumps(value, default=lambda _: "{...}")
    valid_text = text if text.isascii() else text.encode("utf-16", "surrogatepass").decode("utf-16", "replace")
    if valid_text != text:
        repairs.add("text", text)
    return valid_text


def _encode_text(value: Any, repairs: Repairs) -> bytes:
    try:
        return value.encode()  # type: ignore[no-any-return]
    except AttributeError, UnicodeEncodeError:
        return to_text(value, repairs).encode()


def _decode_base64(value: str, _: Repairs) -> bytes:
    """Decode base64 in the standard or the URL-safe alphabet, with or without padding."""
    digits = value.translate(_URL_SAFE_TO_STANDARD).rstrip("=")
    return base64.b64decode(digits + "=" * (-len(digits) % 4), validate=True)


def _id_encoder(size: int) -> Encoder:
    def encode(value: str, repairs: Repairs) -> bytes:
        try:
            return bytes.fromhex(value)
        except ValueError:
            content = _decode_base64(value, repairs)
            if len(content) != size:
                raise
            return content

    return encode


def _enum_encoder(field: Any) -> Encoder:
    """Return a function that encodes a protobuf enum from its number or name, such as SPAN_KIND_SERVER or server."""
    numbers = {value.name: value.number for value in field.enum_type.values}
    prefix = next(iter(numbers)).rpartition("_")[0] + "_"
    numbers |= {name.removeprefix(prefix): number for name, number in numbers.items()}

    def encode(value: Any, repairs: Repairs) -> bytes:
        return _ENCODERS[Field.TYPE_INT32](numbers.get(str(value).upper(), value), repairs)

    return encode


def _encode_bool(value: Any, _: Repairs) -> bytes:
    is_true = {"true": True, "false": False}[value.lower()] if isinstance(value, str) else bool(value)
    return b"\x01" if is_true else b"\x00"


def _encode_double(value: Any, _: Repairs) -> bytes:
    return struct.pack("<d", float(value))


def _to_integer(value: Any) -> int:
    """Convert a number or a string to an integer. Raises ValueError for a fraction."""
    if isinstance(value, str):
        value = int(value) if value.strip("+-").isdecimal() else float(value)
    if value != int(value):
        raise ValueError
    return int(value)


def _fixed_encoder(size: int, *, signed: bool) -> Encoder:
    return lambda value, _: _to_integer(value).to_bytes(size, "little", signed=signed)


def _varint_encoder(size: int, *, signed: bool) -> Encoder:
    def encode(value: Any, _: Repairs) -> bytes:
        number = _to_integer(value)
        number.to_bytes(size, "little", signed=signed)  # raises OverflowError
        return encode_varint(number & 0xFFFF_FFFF_FFFF_FFFF)

    return encode


def _encode_zigzag(value: Any, _: Repairs) -> bytes:
    number = _to_integer(value)
    number.to_bytes(4, "little", signed=True)  # raises OverflowError
    return encode_varint(number << 1 if number >= 0 else ~(number << 1))


_ENCODERS: dict[int, Encoder] = {
    Field.TYPE_BOOL: _encode_bool,
    Field.TYPE_DOUBLE: _encode_double,
    Field.TYPE_INT32: _varint_encoder(4, signed=True),
    Field.TYPE_INT64: _varint_encoder(8, signed=True),
    Field.TYPE_UINT32: _varint_encoder(4, signed=False),
    Field.TYPE_UINT64: _varint_encoder(8, signed=False),
    Field.TYPE_SINT32: _encode_zigzag,
    Field.TYPE_FIXED32: _fixed_encoder(4, signed=False),
    Field.TYPE_FIXED64: _fixed_encoder(8, signed=False),
    Field.TYPE_SFIXED64: _fixed_encoder(8, signed=True),
}
