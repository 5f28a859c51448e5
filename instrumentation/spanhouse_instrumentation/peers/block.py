"""Binary encoding of trace context in front of a message.

docs/reference/peer-context-format.md specifies the format.
"""

from __future__ import annotations

import struct
from collections.abc import Iterator
from dataclasses import dataclass

from spanhouse_instrumentation.peers.hop import MAX_NAME_BYTES, UNKNOWN_HOP, Hop

MAGIC = b"\xffS"
VERSION = 1
MAX_BLOCK_BYTES = 1024

_HEADER = struct.Struct(">2sBH16s8sBBQ")
_FIELD_HEADER = struct.Struct(">BH")
_MESSAGE_ID, _PEER, _FIRST_SENT, _TRACESTATE, _BAGGAGE, _FIRST_PEER = range(1, 7)


@dataclass(frozen=True, slots=True, kw_only=True)
class Block:
    """The trace context of a message between peers, as encoded in front of the message."""

    trace_id: int = 0  # like span_id, 0 if there is no trace context
    span_id: int = 0
    flags: int = 0
    hop: Hop = UNKNOWN_HOP
    tracestate: str = ""  # like baggage, as in W3C's header
    baggage: str = ""

    def encode(self) -> bytes:
        """Encode the trace context in at most 1 KiB, without fields that do not fit, and with truncated baggage."""
        fields = b""
        for field_type, value in self._encode_fields():
            free_bytes = MAX_BLOCK_BYTES - _HEADER.size - len(fields) - _FIELD_HEADER.size
            if field_type in (_TRACESTATE, _BAGGAGE) and len(value) > free_bytes:
                value = value[: max(0, value.rfind(b",", 0, max(0, free_bytes) + 1))]
            if value and len(value) <= free_bytes:
                fields += _FIELD_HEADER.pack(field_type, len(value)) + value
        ids = self.trace_id.to_bytes(16, "big"), self.span_id.to_bytes(8, "big")
        length, hop_number = _HEADER.size + len(fields), min(self.hop.number, 255)
        return _HEADER.pack(MAGIC, VERSION, length, *ids, self.flags, hop_number, self.hop.sent_ns) + fields

    def _encode_fields(self) -> Iterator[tuple[int, bytes]]:
        for field_type, name in ((_MESSAGE_ID, self.hop.message_id), (_PEER, self.hop.peer)):
            if len(value := name.encode(errors="replace")) <= MAX_NAME_BYTES:
                yield field_type, value
        if self.hop.first_sent_ns:
            yield _FIRST_SENT, self.hop.first_sent_ns.to_bytes(8, "big")
        yield _TRACESTATE, self.tracestate.encode("ascii", "replace")
        yield _BAGGAGE, self.baggage.encode("ascii", "replace")
        if len(value := self.hop.first_peer.encode(errors="replace")) <= MAX_NAME_BYTES:
            yield _FIRST_PEER, value


def decode(data: bytes) -> tuple[Block, int] | None:
    """Decode the trace context at the start of a message; return it with its length in bytes, or None without one."""
    if len(data) < _HEADER.size or data[:2] != MAGIC:
        return None
    _, version, length, trace_id, span_id, flags, hop_number, sent_ns = _HEADER.unpack_from(data)
    if version != VERSION or not _HEADER.size <= length <= min(MAX_BLOCK_BYTES, len(data)):
        return None
    if any(trace_id) != any(span_id):
        return None
    fields = _decode_fields(bytes(data[_HEADER.size : length]))
    if fields is None:
        return None
    first_sent = fields.get(_FIRST_SENT, b"")
    hop = Hop(
        number=hop_number,
        message_id=_decode_name(fields.get(_MESSAGE_ID, b"")),
        peer=_decode_name(fields.get(_PEER, b"")),
        sent_ns=sent_ns,
        first_sent_ns=int.from_bytes(first_sent, "big") if len(first_sent) == 8 else 0,
        first_peer=_decode_name(fields.get(_FIRST_PEER, b"")),
    )
    block = Block(
        trace_id=int.from_bytes(trace_id, "big"),
        span_id=int.from_bytes(span_id, "big"),
        flags=flags,
        hop=hop,
        tracestate=_decode_ascii(fields.get(_TRACESTATE, b"")),
        baggage=_decode_ascii(fields.get(_BAGGAGE, b"")),
    )
    return block, length


def _decode_fields(data: bytes) -> dict[int, bytes] | None:
    """Return the first optional field of each type in an encoded trace context, or None if the last is incomplete."""
    fields: dict[int, bytes] = {}
    position = 0
    while position < len(data):
        if position + _FIELD_HEADER.size > len(data):
            return None
        field_type, length = _FIELD_HEADER.unpack_from(data, position)
        position += _FIELD_HEADER.size + length
        if position > len(data):
            return None
        fields.setdefault(field_type, data[position - length : position])
    return fields


def _decode_name(value: bytes) -> str:
    try:
        return value.decode() if len(value) <= MAX_NAME_BYTES else ""
    except UnicodeDecodeError:
        return ""


def _decode_ascii(value: bytes) -> str:
    return value.decode("ascii") if value.isascii() else ""
