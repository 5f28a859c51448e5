"""Detection of messages that one span receives and another span processes, so that each message counts once."""

from __future__ import annotations

from dataclasses import replace

import numpy as np
from numpy.typing import NDArray
from spanhouse_storage.columns import Flags

from spanhouse_calls.distant_spans import Unmatched
from spanhouse_calls.spans import MESSAGING, CallSpans, Kind, Operation, Pairs, Side, clock_skew

_MINUTE_BITS = np.uint64(32)


def only_receives(spans: CallSpans) -> Flags:
    """Return for each span whether it receives messages without processing them."""
    return np.asarray((spans.operation == Operation.RECEIVE) & (spans.related != 0) & (spans.kind == Kind.CONSUMER))


def received_messages(pairs: Pairs) -> Unmatched:
    """Return the spans that received messages, with each key by which a processing span can refer to the message."""
    receivers = pairs.callee[only_receives(pairs.callee)]
    by_receiver = Unmatched.callers(replace(receivers, key=receivers.related))
    return Unmatched.joined(
        [by_receiver, Unmatched.callers(receivers, ~receivers.root | (receivers.side == Side.LINK))]
    )


def processed_elsewhere(pairs: Pairs, nearby: CallSpans, lookback: int) -> Flags:
    """Return for each called span whether it only receives a message that another span processes.

    The processing span belongs to the same service. It is a child of the receiving span, or has the sending span as
    parent or link.
    nearby: called spans and span links from other minutes.
    """
    receives = only_receives(pairs.callee)
    if not receives.any():
        return receives
    processing = _ProcessingSpans(CallSpans.joined([pairs.callee, nearby]), lookback)
    rows = pairs.callee[receives]
    has_sender = (rows.side == Side.LINK) | (pairs.is_near[receives] & (pairs.caller[receives].kind == Kind.PRODUCER))
    is_processed = processing.exist(rows, rows.related) | (has_sender & processing.exist(rows, rows.key))
    return np.asarray(receives & np.isin(pairs.callee.related, np.unique(rows.related[is_processed])))


class _ProcessingSpans:
    """Index of the spans that process messages, by key, service and minute."""

    def __init__(self, spans: CallSpans, lookback: int) -> None:
        rows = spans[
            (spans.kind == Kind.CONSUMER) & (spans.operation != Operation.RECEIVE) & (spans.peer_type == MESSAGING)
        ]
        self._before, self._after = clock_skew(lookback) * 60, lookback * 60
        self._keys, number = np.unique(_hash_with_service(rows, rows.key), return_inverse=True)
        numbers = number.astype(np.uint64) << _MINUTE_BITS
        self._times = np.sort(np.concatenate([numbers + rows.minute, numbers + rows.start_minute.astype(np.uint64)]))

    def exist(self, receivers: CallSpans, keys: NDArray[np.uint64]) -> Flags:
        """Return for each span that receives a message whether a span that processes the message exists.

        keys: for each receiving span, the key that the processing span must have. It must also have the same service.
        """
        if not len(self._keys):
            return np.zeros(len(receivers), bool)
        hashes = _hash_with_service(receivers, keys)
        number = np.minimum(np.searchsorted(self._keys, hashes), len(self._keys) - 1)
        numbers = number.astype(np.uint64) << _MINUTE_BITS
        first = np.searchsorted(self._times, numbers + (receivers.start_minute - self._before).astype(np.uint64))
        last = np.searchsorted(self._times, numbers + receivers.minute + np.uint64(self._after), side="right")
        return np.asarray((self._keys[number] == hashes) & (last > first))


def _hash_with_service(spans: CallSpans, keys: NDArray[np.uint64]) -> NDArray[np.uint64]:
    return keys ^ (spans.service.astype(np.uint64) * np.uint64(0x9E3779B97F4A7C15))
