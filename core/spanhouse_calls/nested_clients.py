"""Detection of nested client spans that belong to one call, such as an HTTP client span in an RPC client span.

The inner span is also stored as a called span. Its `key` refers to the outer span, and `related` is its own key.
An INTERNAL or SERVER span that calls a database or a model counts as a client span here.
"""

from collections.abc import Awaitable, Callable
from dataclasses import dataclass, replace

import numpy as np
from numpy.typing import NDArray
from spanhouse_storage.columns import Flags

from spanhouse_calls.distant_spans import Unmatched
from spanhouse_calls.spans import (
    DATABASE,
    EXTERNAL,
    MESSAGING,
    NONE,
    SERVICE,
    CallSpans,
    KeyIndex,
    Kind,
    Operation,
    Pairs,
    Side,
    Trait,
    pair,
)

type ReadCallees = Callable[[Unmatched, int], Awaitable[CallSpans]]
"""Reads the callees and links of some spans, which may be a number of calls below the part that is matched."""

MAX_LEVELS = 16
"""Client spans nested more deeply than this may count as several calls."""


def nested_clients(pairs: Pairs) -> Pairs:
    """Return the pairs of an outer and an inner client span that belong to the same call.

    The inner span is a child of the outer span, or sends a message that the outer span created.
    """
    if not pairs.callee.related.any():
        return pairs.select(np.zeros(len(pairs.position), bool))
    inner, outer = pairs.callee, pairs.caller
    is_same_call = (inner.side == Side.CALLEE) | (outer.operation == Operation.CREATE)
    return pairs.select(pairs.is_near & inner.may_be_nested & (inner.service == outer.service) & is_same_call)


def only_nests(pairs: Pairs) -> Flags:
    """Return for each pair of spans whether it is no call, because both are client spans of one service."""
    is_inside = (pairs.position >= 0) & (pairs.caller.service == pairs.callee.service)
    return np.asarray(pairs.callee.may_be_nested & ((pairs.callee.side == Side.LINK) | is_inside))


def add_sending(creators: CallSpans, position: NDArray[np.int64], senders: CallSpans) -> CallSpans:
    """Return the spans that created messages, with duration and error status of the spans that sent them.

    position: for each sending span, the index of the span that created the message.
    """
    duration, error = creators.duration.copy(), creators.error.copy()
    np.maximum.at(duration, position, senders.duration)
    np.logical_or.at(error, position, senders.error)
    return replace(creators, duration=duration, error=error)


@dataclass(frozen=True, slots=True)
class NestedClients:
    """Decides which of several nested client spans counts as the call.

    callers: all calling spans in the part of the time range that is searched for calls.
    has_callee: for each calling span, whether it called a service.
    within: pairs of nested client spans whose inner span starts in this part of the time range.
    later: pairs of which only the outer span starts in this part.
    read: function that reads called spans from other minutes.
    lookback: how many minutes the calling span may start before the called span.
    """

    callers: KeyIndex
    has_callee: Flags
    within: Pairs
    later: Pairs
    read: ReadCallees
    lookback: int

    async def find_answered(self) -> Flags:
        """Return for each client span whether it called a service, directly or through a nested client span."""
        inner, outer = self.callers.find(self.within.callee.related), self.within.position
        is_call = (self.within.callee.side == Side.CALLEE) & (outer < len(self.has_callee))
        is_answered = self.has_callee.copy()
        elsewhere = self.within.select(is_call & (inner < 0)), self.later.select(self.later.callee.side == Side.CALLEE)
        for pairs in elsewhere:
            is_answered[pairs.position[await self._inner_answered(pairs.callee)]] = True
        inner, outer = inner[is_call & (inner >= 0)], outer[is_call & (inner >= 0)]
        for _ in range(MAX_LEVELS):
            outer_spans = outer[is_answered[inner] & ~is_answered[outer]]
            if not len(outer_spans):
                break
            is_answered[outer_spans] = True
        return is_answered

    async def find_covered(self, destinations: NDArray[np.uint32]) -> Flags:
        """Return for each client span whether its parent span already counts as the same call.

        Calls to databases and queues are counted separately if the parent span is a call of another type. So is a call
        to a model within one to a database, which may need the embedding of a text.
        destinations: the result of `number_destinations`.
        """
        position = self.callers.find(self.within.callee.related)
        pairs, position = self.within.select(position >= 0), position[position >= 0]
        inner, outer = self.callers.spans[position], pairs.caller
        outer_counts = (outer.peer_type != NONE) | (outer.kind == Kind.CONSUMER)
        outer_counts[~outer_counts] = await self._outer_answered(pairs.select(~outer_counts))
        is_same_queue = (destinations[inner.peer] == destinations[outer.peer]) | (destinations[inner.peer] == 0)
        is_embedding = inner.has(Trait.MODEL) & outer.has(Trait.DATABASE)
        is_same_call = (
            (inner.peer_type == SERVICE)
            | ((inner.peer_type == EXTERNAL) & ~is_embedding)
            | ((inner.peer_type == outer.peer_type) & ((inner.peer_type == DATABASE) | is_same_queue))
            | (pairs.callee.side == Side.LINK)
        )
        is_covered = np.zeros(len(self.has_callee), bool)
        is_covered[position[outer_counts & is_same_call]] = True
        # A span with a guessed queue leaves the call to an inner span that names it. Other minutes may not be read.
        has_guess = (outer.peer_type == MESSAGING) & (destinations[outer.peer] == 0) & (outer.minute == inner.minute)
        is_named_inside = has_guess & (inner.peer_type == MESSAGING) & ~is_same_call
        is_covered[pairs.position[is_named_inside & (pairs.position < len(is_covered))]] = True
        return is_covered

    async def _outer_answered(self, pairs: Pairs) -> Flags:
        """Return for each pair whether its outer span called a service itself, not through another nested span."""
        is_in_part = pairs.position < len(self.has_callee)
        is_answered = np.zeros(len(is_in_part), bool)
        is_answered[is_in_part] = self.has_callee[pairs.position[is_in_part]]
        outer = pairs.caller[~is_in_part]
        if len(outer):
            callees = await self.read(Unmatched.callers(outer), 2)
            index = KeyIndex(outer)
            calls = pair(callees, outer, index.find(callees.key), self.lookback)
            has_callee = np.zeros(len(outer), bool)
            has_callee[calls.position[calls.calls_service]] = True
            is_answered[~is_in_part] = has_callee[index.representatives()]
        return is_answered

    async def _inner_answered(self, clients: CallSpans) -> Flags:
        """Return for each client span whether it called a service, directly or through a nested client span.

        clients: inner client spans that start outside the part of the time range that is searched for calls.
        """
        is_answered, origin = np.zeros(len(clients), bool), np.arange(len(clients))
        for level in range(2, MAX_LEVELS):
            if not len(clients):
                break
            callers = replace(clients, key=clients.related)
            callees = await self.read(Unmatched.callers(callers), level)
            pairs = pair(callees, callers, KeyIndex(callers).find(callees.key), self.lookback)
            is_answered[origin[pairs.position[pairs.calls_service]]] = True
            deeper = nested_clients(pairs)
            clients, origin = deeper.callee, origin[deeper.position]
        return is_answered
