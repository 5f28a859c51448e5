"""Tables of spans that call other services or are called, and pairs of a calling and a called span."""

from dataclasses import dataclass
from enum import IntEnum
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray
from spanhouse_runtime.units import MINUTE_S
from spanhouse_storage.columns import Flags, Table

from spanhouse_calls.groups import is_among

NODE_TYPES = ("none", "service", "database", "messaging", "external", "user")
NONE, SERVICE, DATABASE, MESSAGING, EXTERNAL, USER = range(6)

MODEL_PREFIX = "model:"
"""The start of the name of an external peer that is a language model."""

MAX_DISPLACEMENT = 2 * MINUTE_S
"""A span is displaced if its minute is further than this from that of its arrival."""

_MAX_CLOCK_SKEW = 5
# Span links can form chains of any length. Matching all spans is cheaper than following a longer one.
_MAX_CHAIN = 32


class Side(IntEnum):
    """Role of a span in a call."""

    CALLER = 1
    CALLEE = 2
    LINK = 3


class Kind(IntEnum):
    """Span kinds of OpenTelemetry, with the numbers that the database uses."""

    SERVER = 2
    CLIENT = 3
    PRODUCER = 4
    CONSUMER = 5


class Operation(IntEnum):
    """Messaging operations of OpenTelemetry, with the numbers that the database uses."""

    NONE = 0
    CREATE = 1
    SEND = 2
    RECEIVE = 3
    PROCESS = 4
    SETTLE = 5


class Trait:
    """Bits of `CallSpans.traits`. The last three have the same values in the column `sides`."""

    DATABASE, MODEL = np.uint8(1), np.uint8(2)
    DATABASE_OR_MODEL = DATABASE | MODEL
    """What the span calls. Unlike its peer, this is also known in its role as a called span."""
    REPEATED = np.uint8(16)
    """The span answers its client span, but another span is the call, as for the HTTP request of an MCP operation."""
    STREAM = np.uint8(32)
    CANCELLED = np.uint8(64)
    """The gRPC status is CANCELLED or DEADLINE_EXCEEDED."""


@dataclass(frozen=True, slots=True)
class CallSpans(Table):
    """Spans that call a service or are called, and their span links.

    key: hash of the calling span's trace id and span id, by which called spans and span links refer to it.
    related: the span's own key if another span can belong to the same call or message, otherwise 0.
    workload: for the span of a sidecar, the index of its workload's name, otherwise 0.
    is_batch: for a span link, whether its CONSUMER span has several.
    minute: the minute in which the span counts, in unix seconds. That of a long span is at its end.
    arrival: the minute in which it arrived. ts: start of the span in unix nanoseconds. duration: nanoseconds.
    service, peer: indexes of names, 0 for none. peer_type: index in NODE_TYPES.
    traits: bits of Trait.
    """

    side: NDArray[np.uint8]
    kind: NDArray[np.uint8]
    minute: NDArray[np.uint32]
    key: NDArray[np.uint64]
    ts: NDArray[np.int64]
    service: NDArray[np.uint32]
    duration: NDArray[np.uint64]
    error: Flags
    root: Flags
    retry: Flags
    peer_type: NDArray[np.uint8]
    peer: NDArray[np.uint32]
    trace_id: NDArray[np.void]
    resource_id: NDArray[np.uint64]
    adjusted_count: NDArray[np.float64]
    operation: NDArray[np.uint8]
    related: NDArray[np.uint64]
    arrival: NDArray[np.uint32]
    is_batch: Flags
    workload: NDArray[np.uint32]
    traits: NDArray[np.uint8]

    def has(self, traits: np.uint8) -> Flags:
        """Return for each span whether it has any of some traits."""
        return np.asarray(self.traits & traits != 0)

    @property
    def start_minute(self) -> NDArray[np.int64]:
        return self.ts // (MINUTE_S * 10**9) * MINUTE_S

    @property
    def is_entry(self) -> Flags:
        """For each span, whether its kind is SERVER or CONSUMER."""
        return np.asarray((self.kind == Kind.SERVER) | (self.kind == Kind.CONSUMER))

    @property
    def has_ended_normally(self) -> Flags:
        """For each span, whether it has ended as a stream does at its renewal."""
        return np.asarray(~self.error | self.has(Trait.CANCELLED))

    @property
    def is_client(self) -> Flags:
        """For each calling span, whether it calls by its kind. The others only name a database or a model."""
        return np.asarray(self.kind >= Kind.CLIENT)

    @property
    def may_be_nested(self) -> Flags:
        """For each called span, whether it is a client span itself."""
        return np.asarray((self.related != 0) & ~self.is_entry)


_TYPES = (
    *("u1", "u1", "<u4", "<u8", "<i8", "<u4", "<u8", "?", "?", "?", "u1", "<u4", "V16", "<u8", "<f8", "u1", "<u8"),
    *("<u4", "?", "<u4", "u1"),
)
_BLANK = CallSpans(*(np.zeros(1, kind) for kind in _TYPES))
NO_SPANS = _BLANK[:0]


class KeyIndex:
    def __init__(self, spans: CallSpans) -> None:
        self.spans = spans
        self._order = np.argsort(spans.key)
        self._keys = spans.key[self._order]

    def find(self, keys: NDArray[np.uint64]) -> NDArray[np.int64]:
        """Return the position of a span with each of the given keys, or -1 if no span has the key."""
        positions = np.full(len(keys), -1)
        if len(self._keys):
            order = np.argsort(keys)  # a sorted search takes half the time
            sorted_keys = keys[order]
            at = np.minimum(np.searchsorted(self._keys, sorted_keys), len(self._keys) - 1)
            positions[order] = np.where(self._keys[at] == sorted_keys, self._order[at], -1)
        return positions

    def take(self, keys: NDArray[np.uint64]) -> CallSpans:
        """Return a span with each of the given keys, or one whose values are all 0."""
        return CallSpans.joined([self.spans, _BLANK])[self.find(keys)]

    def representatives(self) -> NDArray[np.int64]:
        """Return for each span the position of one span with the same key, which `find` returns too."""
        begins = np.append(True, self._keys[1:] != self._keys[:-1])[: len(self._keys)]
        first = np.maximum.accumulate(np.where(begins, np.arange(len(begins)), 0))
        representatives = np.empty(len(begins), np.int64)
        representatives[self._order] = self._order[first]
        return representatives


def connect_keys(spans: CallSpans, keys: NDArray[np.uint64]) -> NDArray[np.uint64]:
    """Return the keys, and all that spans with a `related` key connect to them. Other spans have other calls."""
    rows = np.flatnonzero(spans.related)
    first, second = spans.key[rows], spans.related[rows]
    levels = [keys]
    for _ in range(_MAX_CHAIN):
        is_reached = is_among(first, levels[-1]) | is_among(second, levels[-1])
        if not is_reached.any():
            return np.concatenate(levels)
        levels.append(np.concatenate([first[is_reached], second[is_reached]]))
        first, second = first[~is_reached], second[~is_reached]
    return np.concatenate([keys, spans.key])


class Pairs(NamedTuple):
    """Called spans and span links, each with its calling span.

    position: index of the calling span, or -1 if that span is not stored; `caller` is undefined then.
    is_near: whether both spans belong together: their times or their arrivals are close, or a message has waited.
    is_call: whether the pair is a call, and not two spans within one service.
    in_time: whether their times are plausible. Otherwise a clock may be wrong, so their difference says nothing.
    """

    callee: CallSpans
    caller: CallSpans
    position: NDArray[np.int64]
    is_near: Flags
    is_call: Flags
    in_time: Flags

    def select(self, rows: Flags) -> Pairs:
        flags = self.is_near[rows], self.is_call[rows], self.in_time[rows]
        return Pairs(self.callee[rows], self.caller[rows], self.position[rows], *flags)

    @property
    def calls_service(self) -> Flags:
        """For each pair of spans, whether it is a call from one service to another.

        A consumer span that names its queue is called by the queue, not by a service. Span links are calls only if the
        calling span is a producer.
        """
        is_message = (self.caller.kind == Kind.PRODUCER) & (self.callee.kind == Kind.CONSUMER)
        return np.asarray(
            self.is_call & ((self.callee.side != Side.LINK) | is_message) & (self.callee.peer_type != MESSAGING)
        )


def pair(callees: CallSpans, callers: CallSpans, position: NDArray[np.int64], lookback: int) -> Pairs:
    """Pair called spans and span links with their calling spans.

    position: for each called span, the index of its calling span in `callers`, or -1.
    lookback: how many minutes the calling span may start before the called span. A message can wait for any time.
    """
    if len(callers):
        caller = callers[position]
    else:
        caller = CallSpans(*(np.broadcast_to(column, len(position)) for column in _BLANK.columns))
    in_time = (position >= 0) & _is_within(callees.minute.astype(np.int64), caller.minute, caller.minute, lookback)
    is_near = in_time.copy()
    if (rows := (position >= 0) & ~in_time).any():
        called, calling = callees[rows], caller[rows]
        in_time[rows] = _is_within(called.start_minute, calling.start_minute, calling.minute, lookback)
        has_waited = (calling.kind == Kind.PRODUCER) & (calling.ts < called.ts)
        is_received = has_waited & _needs_no_answer(called, calling)
        is_near[rows] = in_time[rows] | is_received | _arrived_together(called, calling, lookback)
        in_time[rows] |= has_waited
    crosses_boundary = (callees.is_entry & caller.is_client) | (caller.service != callees.service)
    is_call = is_near & crosses_boundary & (caller.kind != Kind.CONSUMER)
    return Pairs(callees, caller, position, is_near, is_call, in_time)


def _is_within(
    minute: NDArray[np.int64], first: NDArray[np.integer], last: NDArray[np.integer], lookback: int
) -> Flags:
    return np.asarray((minute - first >= -clock_skew(lookback) * MINUTE_S) & (minute - last <= lookback * MINUTE_S))


def _needs_no_answer(callees: CallSpans, producers: CallSpans) -> Flags:
    """Return for each pair whether a consumer receives a message that counts the same in the minute of its producer.

    That minute cannot know of a much later consumer. If the producer names only a host, it has counted a call to that.
    """
    names_host = (producers.peer_type != NONE) & (producers.peer_type != MESSAGING)
    return np.asarray((callees.kind == Kind.CONSUMER) & (~names_host | (callees.peer_type == MESSAGING)))


def _arrived_together(callees: CallSpans, callers: CallSpans, lookback: int) -> Flags:
    """Return for each pair whether one of its spans is displaced, and the other one arrived within the lookback."""
    has_displaced = is_displaced(callees.minute, callees.arrival) | is_displaced(callers.minute, callers.arrival)
    return np.asarray(has_displaced & (abs(callees.arrival.astype(np.int64) - callers.arrival) <= lookback * MINUTE_S))


def is_displaced(minute: NDArray[np.integer], arrival: NDArray[np.integer]) -> Flags:
    """Return for each span whether it arrived far from its time, because it is old or its clock is wrong."""
    return np.asarray(abs(minute.astype(np.int64, copy=False) - arrival) > MAX_DISPLACEMENT)


def clock_skew(lookback: int) -> int:
    """Return how many minutes a calling span may start after the called span, because the clocks of hosts differ."""
    return min(lookback, _MAX_CLOCK_SKEW)
