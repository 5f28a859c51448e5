"""Calls that are streams. They count as calls, but their life is no latency, and their renewal is no failure.

`cart` listens to `flags` with a deadline of ten minutes, and then calls again:

    cart   CLIENT  flags.Service/Events  600 s  error: DEADLINE_EXCEEDED
    flags  SERVER  flags.Service/Events  600 s  no error

This is one successful call without durations. It would have failed if it had ended within a minute, or if the SERVER
span had another error than a cancellation or the deadline. Without the SERVER span, only a mark on the CLIENT span
shows that it is a stream.
"""

from dataclasses import replace

import numpy as np
from numpy.typing import NDArray
from spanhouse_runtime.units import DAY_S
from spanhouse_storage.semantics.span_columns import MIN_STREAM_DURATION

from spanhouse_calls import statements
from spanhouse_calls.calls import CONNECTIONS, Calls
from spanhouse_calls.groups import is_among
from spanhouse_calls.reading import SpanReader
from spanhouse_calls.regions import Region
from spanhouse_calls.spans import CallSpans, Kind, Trait
from spanhouse_calls.unmarked_streams import unmarked_streams_sql


async def mark_streams(spans: CallSpans, reader: SpanReader) -> tuple[CallSpans, NDArray[np.uint64]]:
    """Mark the called spans that are streams by the history of their method. Also return the keys of all that may be.

    Each span is judged by the history until its own day, whichever other minutes are matched with it.
    """
    rows = np.flatnonzero(spans.duration >= MIN_STREAM_DURATION)
    rows = rows[(spans.kind[rows] == Kind.SERVER) & (spans.traits[rows] & Trait.STREAM == 0)]
    if not len(rows):
        return spans, spans.key[:0]
    long, traits = spans[rows], spans.traits.copy()
    minutes = np.unique(long.minute).astype(np.int64)
    for day in np.unique(minutes // DAY_S * DAY_S).tolist():
        region = reader.part.share.select(Region(minutes[(minutes >= day) & (minutes < day + DAY_S)]))
        methods = unmarked_streams_sql(str(day), str(day))
        if streams := await reader.select(statements.LONG_SERVERS, region, methods=methods):
            # A called span has only the key of its parent. The duration tells it from its siblings.
            hashes = np.asarray(streams["key"] ^ streams["duration"], np.uint64)
            traits[rows[is_among(long.key ^ long.duration, hashes)]] |= Trait.STREAM
    return replace(spans, traits=traits), long.key


def discount_streams(calls: Calls) -> Calls:
    """Remove the durations of streams, and the errors of their renewals. The wait of a message in a queue stays."""
    is_stream = calls.is_stream
    if not is_stream.any():
        return calls
    is_renewal = (
        is_stream & calls.may_be_renewal & (np.maximum(calls.client_ns, calls.server_ns) >= MIN_STREAM_DURATION)
    )
    return replace(
        calls,
        error=calls.error & ~is_renewal,
        client_ns=np.where(is_stream, -1, calls.client_ns),
        server_ns=np.where(is_stream, -1, calls.server_ns),
        gap_ns=np.where(is_stream & (calls.connection != CONNECTIONS.index("messaging")), -1, calls.gap_ns),
        duration=np.where(is_stream, np.uint64(0), calls.duration),
    )
