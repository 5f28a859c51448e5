"""Encoder for protobuf's wire format: https://protobuf.dev/programming-guides/encoding/."""

from __future__ import annotations

import struct

_SINGLE_BYTES = tuple(bytes((number,)) for number in range(0x80))

fixed32 = struct.Struct("<I").pack
fixed64 = struct.Struct("<Q").pack
double = struct.Struct("<d").pack


def varint(number: int) -> bytes:
    """Encode a number from 0 to 2^64 - 1 as a protobuf varint."""
    if number < 0x80:
        return _SINGLE_BYTES[number]
    if number < 0x4000:
        return bytes((number & 0x7F | 0x80, number >> 7))
    groups = bytearray()
    while number >= 0x80:
        groups.append(number & 0x7F | 0x80)
        number >>= 7
    groups.append(number)
    return bytes(groups)


def length_delimited(content: bytes) -> bytes:
    """Put the length in front of an encoded protobuf message, text or bytes. The caller adds the field's tag."""
    length = len(content)
    return (_SINGLE_BYTES[length] if length < 0x80 else varint(length)) + content


def text(value: str) -> bytes:
    """Encode a string as UTF-8 after its length. Invalid characters, such as half a surrogate pair, become `?`."""
    return length_delimited(value.encode("utf-8", "replace"))
