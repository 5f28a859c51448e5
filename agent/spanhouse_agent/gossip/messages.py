"""The messages of gossip, and their datagrams: an HMAC, followed by JSON."""

from __future__ import annotations

import hmac
import json
from collections import Counter
from collections.abc import Sequence
from enum import StrEnum
from typing import NamedTuple, TypeAlias

MAX_BYTES = 1200  # fits into one packet of IPv6, also in a tunnel
_MAC_BYTES = 16
_PROTOCOL = b"spanhouse-gossip-1"
_MAX_SESSIONS = 20_000

Address: TypeAlias = tuple[str, int]


class Record(NamedTuple):
    """What is known about an agent. While it runs, only it raises its incarnation, which overrides earlier records."""

    id: str
    session: str  # random for each start
    name: str
    started_at: int  # only orders the agents, so its clock may be wrong
    incarnation: int = 0
    address: Address = ("", 0)  # the source of its datagrams
    witnesses: tuple[str, ...] = ()  # agents whose probes of this incarnation have failed
    has_left: bool = False
    has_server: bool = False
    has_webhook: bool = False
    handovers: int = 0  # how often it has given up on the webhook
    health: tuple[int | None, ...] = ()


class Kind(StrEnum):
    PING = "ping"
    PING_REQUEST = "ping-request"
    ACK = "ack"
    WELCOME = "welcome"  # tells the sender of a ping the current session
    GOSSIP = "health-gossip"
    CORRECTION = "correction"


class Message(NamedTuple):
    kind: Kind
    sender: Record
    recipient: str  # a session, or nothing for a bootstrap peer
    target: str = ""  # the agent that is probed
    origin: str = ""  # the agent that has requested an indirect probe
    checksum: int = 0  # of the sender's view
    cursor: str = ""  # a ping asks for the records after this id, and an ack has the last id that it covers
    rumours: Sequence[tuple[int, Record]] = ()  # each with the hops that it may still make


class Codec:
    """Signs with the first key, and accepts all keys.

    A sender numbers its datagrams, and a message names the session of its recipient. So a datagram has an effect only
    once, in one process, and no clock is involved.
    """

    def __init__(self, keys: Sequence[bytes]) -> None:
        self.rejections: Counter[str] = Counter()
        self._keys = keys
        self._number = 0
        self._last_numbers: dict[str, int] = {}

    def encode(self, message: Message) -> bytes:
        self._number += 1
        body = _dump([self._number, *message])
        return _sign(self._keys[0], body) + body

    def decode(self, datagram: bytes) -> Message | None:
        """Return the message, or count the reason for its rejection."""
        try:
            return self._verify(datagram)
        except ValueError as error:
            self.rejections[str(error)] += 1
            return None

    def _verify(self, datagram: bytes) -> Message:
        if len(datagram) > MAX_BYTES:
            raise ValueError("too large")
        mac, body = datagram[:_MAC_BYTES], datagram[_MAC_BYTES:]
        if not any(hmac.compare_digest(mac, _sign(key, body)) for key in self._keys):
            raise ValueError("wrong key")
        try:
            number, kind, sender, *fields, rumours = json.loads(body)
            message = Message._make([Kind(kind), _load(sender), *fields, [(hops, _load(row)) for hops, row in rumours]])
        except (ValueError, TypeError):
            raise ValueError("unknown format") from None
        session = message.sender.session
        if number <= self._last_numbers.get(session, 0):
            raise ValueError("repeated or overtaken")
        self._last_numbers.pop(session, None)  # keeps the sessions in the order of their last use
        self._last_numbers[session] = number
        if len(self._last_numbers) > _MAX_SESSIONS:
            del self._last_numbers[next(iter(self._last_numbers))]
        return message


def count_fitting(message: Message, rumours: Sequence[tuple[int, Record]]) -> int:
    """Return how many of the rumours can be added to a message."""
    room = MAX_BYTES - _MAC_BYTES - len(_dump(message)) - 32  # for the number and a cursor
    for count, rumour in enumerate(rumours):
        room -= len(_dump(rumour)) + 1
        if room < 0:
            return count
    return len(rumours)


_ENCODER = json.JSONEncoder(ensure_ascii=False, separators=(",", ":"))


def _dump(value: object) -> bytes:
    return _ENCODER.encode(value).encode()


def _load(row: Sequence[object]) -> Record:
    return Record._make(tuple(field) if isinstance(field, list) else field for field in row)


def _sign(key: bytes, body: bytes) -> bytes:
    return hmac.digest(key, _PROTOCOL + body, "sha256")[:_MAC_BYTES]
