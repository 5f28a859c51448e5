"""Detection of messages that have several spans in one service, so that each message counts once.

The outer span receives the message, or processes a batch. The inner span processes the message, and is the call.
A span has a row for its parent and one for each link. Their `key` refers to that span, and `related` is its own key.

A span of the same service and destination is the inner span of a processing span in these cases:

1. It is a child of the outer span or links to it, and starts during it, as a framework's span below that of a library.
2. It has the same PRODUCER span as a link or parent, and the outer span has several links, as the siblings of a batch.
3. It is a child of the PRODUCER span that the outer span links to, and starts during it, as in a batch of one message.

In the first two cases it can start later, within the lookback, if the outer span has links and has not failed.

If only some messages of a batch have an inner span, each of the others counts as one call too, unless the batch is
sampled.
"""

from collections.abc import Sequence
from dataclasses import replace

import numpy as np
from numpy.typing import NDArray
from spanhouse_runtime.units import MINUTE_S, SECOND_NS
from spanhouse_storage.columns import Flags

from spanhouse_calls.distant_spans import Unmatched
from spanhouse_calls.groups import is_among
from spanhouse_calls.qualified_names import number_destinations
from spanhouse_calls.spans import MESSAGING, CallSpans, KeyIndex, Kind, Operation, Pairs, Side, clock_skew

type Keys = NDArray[np.uint64]
type Times = NDArray[np.int64]

_ANY_QUEUE = np.uint32(0xFFFFFFFF)


def is_consumer(spans: CallSpans) -> Flags:
    """Return for each row whether its span receives or processes messages, and has its own key."""
    return np.asarray((spans.related != 0) & (spans.kind == Kind.CONSUMER))


def received_messages(pairs: Pairs) -> Unmatched:
    """Return the consumer spans, with each key by which an inner span can refer to them or to their messages."""
    spans, rows = pairs.callee, is_consumer(pairs.callee)
    outer = spans[rows]
    # A long job would otherwise search all traces of its minutes.
    in_trace = (outer.operation != Operation.RECEIVE) & ~_in_any_row(outer, outer.is_batch)
    by_span = replace(Unmatched.callers(replace(outer, key=outer.related)), in_trace=in_trace)
    by_message = replace(Unmatched.callers(outer), in_trace=in_trace & (outer.side == Side.CALLEE))
    return Unmatched.joined([by_span[outer.side == Side.CALLEE], by_message[_is_message(pairs)[rows]]])


def find_repeated_messages(pairs: Pairs, nearby: CallSpans, lookback: int, names: Sequence[str]) -> tuple[Flags, Flags]:
    """Return for each row whether an inner span replaces it, and whether it only adds the time in a queue.

    nearby: called spans and span links from other minutes.
    """
    spans = pairs.callee
    is_duplicate = np.zeros(len(spans), bool)
    only_waits = np.asarray((spans.side == Side.LINK) & (spans.peer_type == MESSAGING))
    consumes = is_consumer(spans)
    if not consumes.any():
        return is_duplicate, only_waits
    destinations = number_destinations(names)
    spans, nearby = (replace(table, peer=destinations[table.peer]) for table in (spans, nearby))
    pairs = pairs._replace(callee=spans)
    inner = CallSpans.joined([_processing(spans), _processing(nearby)])
    if (rows := consumes & (spans.operation == Operation.RECEIVE)).any():
        is_duplicate[rows] = _is_processed(pairs.select(rows), inner, lookback)
    may_be_outer = _in_any_row(spans, consumes & ((spans.side == Side.LINK) | is_among(spans.related, inner.key)))
    if (rows := may_be_outer & (spans.operation != Operation.RECEIVE)).any():
        is_duplicate[rows], only_waits[rows] = _find_nested(pairs.select(rows), inner, lookback)
    return is_duplicate, only_waits


def _is_processed(pairs: Pairs, inner: CallSpans, lookback: int) -> Flags:
    """Return for each row of a receiving span whether a processing span refers to it, or to one of its messages."""
    outer = pairs.callee
    first, last = outer.start_minute - clock_skew(lookback) * MINUTE_S, outer.minute + np.int64(lookback * MINUTE_S)

    def exist(spans: CallSpans, keys: Keys) -> Flags:
        index = _TimeIndex(np.tile(_hash(spans.key, spans.service), 2), np.append(spans.minute, spans.start_minute))
        return index.count(_hash(keys, outer.service), first, last) > 0

    of_queues = inner[inner.peer_type == MESSAGING]
    # A span that names no queue is only a call if the sending span is stored.
    by_message = (_is_message(pairs) & exist(of_queues, outer.key)) | (_has_sender(pairs) & exist(inner, outer.key))
    return _in_any_row(outer, by_message | exist(of_queues, outer.related))


def _find_nested(pairs: Pairs, inner: CallSpans, lookback: int) -> tuple[Flags, Flags]:
    """Return the result of `find_repeated_messages` for the rows of processing spans.

    A shared sending span alone proves nothing: it may have sent many messages, and a message may be delivered again.
    """
    outer, has_sender = pairs.callee, _has_sender(pairs)
    is_link, names_queue = outer.side == Side.LINK, outer.peer_type == MESSAGING
    end = outer.ts + outer.duration.view(np.int64)
    # A span with links may hand its messages to other threads. After a failure, they are delivered again instead.
    hands_over = _in_any_row(outer, is_link) & ~outer.error
    last = np.where(hands_over, np.maximum(end, (outer.minute + np.int64(lookback * MINUTE_S)) * SECOND_NS), end)
    any_span = _InnerSpans(inner, outer)
    has_inner_call = any_span.count(outer.related, last, may_lack_queue=False) > 0
    has_inner_span = any_span.count(outer.related, last, may_lack_queue=True) > 0

    # One of the spans that refer to a message is the outer span itself.
    is_covered = has_inner_span & _is_message(pairs) & (any_span.count(outer.key, last, has_sender) > 1)
    has_own_span = _InnerSpans(inner[~inner.is_batch], outer).count(outer.key, last, has_sender) > 0
    sender_has_child = _InnerSpans(inner[inner.side == Side.CALLEE], outer).count(outer.key, end, has_sender) > 0
    # With equal starts, an inner span and its outer span would otherwise replace each other.
    is_covered |= ~_repeats_referenced_span(outer, inner) & (
        (outer.is_batch & has_own_span) | (is_link & sender_has_child)
    )
    is_split = _in_any_row(outer, is_covered)

    # The other messages of a split batch are calls, unless sampling may have removed their inner spans.
    is_remainder = is_split & ~is_covered & has_sender & (outer.adjusted_count <= 1)
    # Inner spans without links lack the time in the queue. In a later minute, it would count as another message.
    in_one_minute = end // (MINUTE_S * SECOND_NS) * MINUTE_S == outer.start_minute
    adds_wait = has_inner_call & ~is_split & has_sender & names_queue & in_one_minute
    is_replaced = is_split | has_inner_call
    return is_replaced & ~is_remainder & ~adds_wait, np.where(is_replaced, adds_wait, is_link & names_queue)


def _repeats_referenced_span(spans: CallSpans, processing: CallSpans) -> Flags:
    """Return for each row whether its span refers to a processing span that has the same key in one of its rows."""
    references = spans[is_among(spans.key, processing.related)]
    position = KeyIndex(replace(references, key=references.related)).find(spans.related)
    referenced = np.append(references.key, np.uint64(0))[position]
    return (position >= 0) & is_among(spans.key - referenced, processing.key - processing.related)


class _InnerSpans:
    """Counts for each outer row the processing spans of its service and queue that start after it."""

    def __init__(self, spans: CallSpans, outer: CallSpans) -> None:
        # The rows of other minutes can repeat those of this part.
        spans = spans[np.unique(spans.key - spans.related, return_index=True)[1]]
        keys = [_hash(spans.key, spans.service, queue) for queue in (spans.peer, _ANY_QUEUE)]
        self._index, self._outer = _TimeIndex(np.concatenate(keys), np.tile(spans.ts, 2)), outer

    def count(self, keys: Keys, last: Times, may_lack_queue: Flags | bool) -> NDArray[np.intp]:
        """Count the spans that refer to `keys`, and start until `last` in unix nanoseconds."""
        outer = self._outer
        queues = np.where(outer.peer == 0, _ANY_QUEUE, outer.peer), np.uint32(0)
        same, unnamed = (self._index.count(_hash(keys, outer.service, queue), outer.ts, last) for queue in queues)
        return np.where(outer.peer == 0, same - unnamed, same) + unnamed * may_lack_queue


class _TimeIndex:
    """Counts the entries that have a key, and a time in a closed interval."""

    def __init__(self, keys: Keys, times: Times) -> None:
        self._keys, key_ranks = np.unique(keys, return_inverse=True)
        self._times, time_ranks = np.unique(times, return_inverse=True)
        self._entries = np.sort((key_ranks << 32) + time_ranks)

    def count(self, keys: Keys, first: Times, last: Times) -> NDArray[np.intp]:
        counts = np.zeros(len(keys), np.intp)
        rows = is_among(keys, self._keys)
        ranks = np.searchsorted(self._keys, keys[rows]) << 32
        start = np.searchsorted(self._entries, ranks + np.searchsorted(self._times, first[rows]))
        end = np.searchsorted(self._entries, ranks + np.searchsorted(self._times, last[rows], side="right"))
        counts[rows] = end - start
        return counts


def _processing(spans: CallSpans) -> CallSpans:
    return spans[(spans.kind == Kind.CONSUMER) & (spans.operation != Operation.RECEIVE)]


def _has_sender(pairs: Pairs) -> Flags:
    return np.asarray(pairs.is_near & (pairs.caller.kind == Kind.PRODUCER))


def _is_message(pairs: Pairs) -> Flags:
    """Return for each row whether its key is that of a message: it is a link, or has a sending span as its parent."""
    return np.asarray((pairs.callee.side == Side.LINK) | _has_sender(pairs))


def _in_any_row(spans: CallSpans, flags: Flags) -> Flags:
    """Return for each row whether the flag is set for any row of its span."""
    return is_among(spans.related, spans.related[flags])


def _hash(keys: Keys, service: NDArray[np.uint32], queue: NDArray[np.uint32] | np.uint32 = _ANY_QUEUE) -> Keys:
    return keys ^ ((service.astype(np.uint64) << np.uint64(32) | queue) * np.uint64(0x9E3779B97F4A7C15))
