"""Thrift's compact protocol, as far as the footer of a Parquet file uses it. It keeps all fields, known or not.

A field begins with a byte that has the step from the previous field's number, and its type. So `15 04 00` is a struct
whose field 1 is the integer 2: step 1 and type 5, then 2 in zigzag form, then the end. It is read as `{1: (5, 2)}`.
"""

from io import BytesIO
from typing import Any

type Struct = dict[int, tuple[int, Any]]
"""The type and the value of each field. The value of a list has the type of its items, and the items."""

I64, LIST, STRUCT = 6, 9, 12
_TRUE, _FALSE, _BYTE, _I16, _I32, _DOUBLE, _BINARY = 1, 2, 3, 4, 5, 7, 8
# A boolean has its value in the type of its field, and a byte of its own only in a list.
_SIZES = {_TRUE: 1, _FALSE: 1, _BYTE: 1, _DOUBLE: 8}
_LONG_LIST = 15


def read_struct(data: BytesIO) -> Struct:
    fields: Struct = {}
    number = 0
    while header := data.read(1)[0]:
        step, type_ = divmod(header, 16)
        number = number + step if step else _read_value(data, _I16)
        fields[number] = type_, None if type_ in (_TRUE, _FALSE) else _read_value(data, type_)
    return fields


def write_struct(fields: Struct) -> bytes:
    output, previous = bytearray(), 0
    for number, (type_, value) in sorted(fields.items()):
        step, previous = number - previous, number
        output += bytes([step << 4 | type_]) if step < 16 else bytes([type_]) + _write_value(_I16, number)
        output += b"" if type_ in (_TRUE, _FALSE) else _write_value(type_, value)
    return bytes(output) + b"\0"


def _read_value(data: BytesIO, type_: int) -> Any:
    if type_ in (_I16, _I32, I64):
        zigzag = _read_varint(data)
        return (zigzag >> 1) ^ -(zigzag & 1)
    if type_ == LIST:
        size, item_type = divmod(data.read(1)[0], 16)
        size = _read_varint(data) if size == _LONG_LIST else size
        return item_type, [_read_value(data, item_type) for _ in range(size)]
    if type_ == STRUCT:
        return read_struct(data)
    return data.read(_read_varint(data) if type_ == _BINARY else _SIZES[type_])


def _write_value(type_: int, value: Any) -> bytes:
    """Encode a value. A struct may be given as its bytes."""
    if type_ in (_I16, _I32, I64):
        return _write_varint((value << 1) ^ (value >> 63))
    if type_ == LIST:
        item_type, items = value
        size = _write_varint(len(items)) if len(items) >= _LONG_LIST else b""
        header = bytes([min(len(items), _LONG_LIST) << 4 | item_type]) + size
        return header + b"".join(_write_value(item_type, item) for item in items)
    if isinstance(value, dict):
        return write_struct(value)
    return (_write_varint(len(value)) if type_ == _BINARY else b"") + bytes(value)


def _read_varint(data: BytesIO) -> int:
    number = shift = 0
    while (byte := data.read(1)[0]) >= 128:
        number, shift = number | (byte - 128) << shift, shift + 7
    return number | byte << shift


def _write_varint(number: int) -> bytes:
    output = bytearray()
    while number >= 128:
        number, low_bits = divmod(number, 128)
        output.append(128 + low_bits)
    return bytes([*output, number])
