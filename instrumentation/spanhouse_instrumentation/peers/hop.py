"""Hops of a message from one peer to the next: how trace context stores them, and how headers encode them."""

from __future__ import annotations

from dataclasses import dataclass
from urllib.parse import quote, unquote

from opentelemetry.context import Context, create_key, get_value, set_value

_INCOMING = create_key("spanhouse-incoming-hop")
_OUTGOING = create_key("spanhouse-outgoing-hop")
# The field of headers and JSON messages, see docs/reference/peer-context-format.md.
HOP_FIELD = "spanhouse-hop"
_MAX_FIELD_LENGTH = 1280
# For a message id and a peer's name, which receivers may store.
MAX_NAME_BYTES = 128


@dataclass(frozen=True, slots=True, kw_only=True)
class Hop:
    """The way of a message from one peer to the next, described by the sender.

    Times are nanoseconds since 1970, 0 if unknown. number: 1 for the way from the first peer, 2 after the message
    was forwarded once, 0 if not counted. peer: name of the sender. first_peer: name of the peer that sent a forwarded
    message first.
    """

    number: int = 0
    message_id: str = ""
    peer: str = ""
    sent_ns: int = 0
    first_sent_ns: int = 0
    first_peer: str = ""

    @property
    def origin(self) -> str:
        """The name of the peer that sent the message first; empty if it is unknown."""
        return self.peer if self.number == 1 else self.first_peer


UNKNOWN_HOP = Hop()


def incoming_hop(context: Context | None = None) -> Hop:
    """Return the hop by which a received message came here, from its trace context, by default the current one."""
    hop = get_value(_INCOMING, context)
    return hop if isinstance(hop, Hop) else UNKNOWN_HOP


def outgoing_hop(context: Context | None = None) -> Hop:
    """Return the hop by which a message is being sent, from its trace context, by default the current one."""
    hop = get_value(_OUTGOING, context)
    return hop if isinstance(hop, Hop) else UNKNOWN_HOP


def with_incoming_hop(hop: Hop, context: Context) -> Context:
    """Return a trace context for handling a received message, which came by this hop."""
    return set_value(_OUTGOING, None, set_value(_INCOMING, hop, context))


def with_outgoing_hop(hop: Hop, context: Context | None = None) -> Context:
    """Return a trace context for sending a message by this hop."""
    return set_value(_OUTGOING, hop, context)


def encode_hop(hop: Hop) -> str:
    """Encode the header `spanhouse-hop`, without unknown values."""
    values = {
        "hop": hop.number,
        "sent": hop.sent_ns,
        "first": hop.first_sent_ns,
        "id": _limit_length(hop.message_id),
        "peer": _limit_length(hop.peer),
        "origin": _limit_length(hop.first_peer),
    }
    return ";".join(f"{name}={quote(str(value), safe='', errors='replace')}" for name, value in values.items() if value)


def decode_hop(text: str) -> Hop:
    """Decode the header `spanhouse-hop`, whose invalid values count as unknown."""
    values = (
        dict(part.partition("=")[::2] for part in reversed(text.split(";"))) if len(text) <= _MAX_FIELD_LENGTH else {}
    )
    return Hop(
        number=min(_parse_number(values.get("hop", "")), 255),
        message_id=_limit_length(unquote(values.get("id", ""), errors="replace")),
        peer=_limit_length(unquote(values.get("peer", ""), errors="replace")),
        sent_ns=_parse_number(values.get("sent", "")),
        first_sent_ns=_parse_number(values.get("first", "")),
        first_peer=_limit_length(unquote(values.get("origin", ""), errors="replace")),
    )


def _parse_number(text: str) -> int:
    """Parse an unsigned 64-bit number; return 0 if the text is anything else."""
    return number if text.isascii() and text.isdecimal() and len(text) <= 20 and (number := int(text)) < 1 << 64 else 0


def _limit_length(name: str) -> str:
    """Return the name of a peer or the id of a message, or an empty string if it is too long."""
    return name if len(name.encode(errors="replace")) <= MAX_NAME_BYTES else ""
