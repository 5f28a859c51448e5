"""Search for the spans that sent messages which have waited longer than the lookback.

A consumer at 18:00 refers to a span of a trace that lasts from 12:00 to 18:00, as the trace index says. Reading six
hours is expensive, and most senders are near one end: a request sends a message at once, and a chain of jobs has sent
its last message recently. So the search reads 12:00 to 12:01 and 17:59 to 18:00, and then widens both ends.
"""

from dataclasses import dataclass
from string import Template

import numpy as np
from numpy.typing import NDArray
from spanhouse_runtime.units import MINUTE_S
from spanhouse_storage.columns import Flags, Table

from spanhouse_calls import statements
from spanhouse_calls.groups import is_among
from spanhouse_calls.reading import SpanReader
from spanhouse_calls.regions import NO_MINUTES, Minutes, Region, array_sql, minutes_between, without
from spanhouse_calls.spans import NO_SPANS, CallSpans, KeyIndex, Kind, Side

# Thousands of ids read the whole index. That is wasted on a queue whose senders are not stored, as after sampling.
_PROBED_MESSAGES = 256
_GROWTH = 8
_EXTENTS = Template("""
SELECT trace_id, toInt64(toStartOfMinute(min(t.first))) AS first, toInt64(toStartOfMinute(max(t.last))) AS last
FROM trace_index AS t
WHERE tenant = {tenant:String} AND trace_id IN ($traces)
    AND day IN (SELECT toDate(r.day) FROM red_1d AS r WHERE r.tenant = {tenant:String} AND r.kind = 'producer')
GROUP BY trace_id
""")


@dataclass(frozen=True, slots=True)
class _Senders(Table):
    """Spans that are searched. first, last: the minutes between which each can be."""

    key: NDArray[np.uint64]
    trace_id: NDArray[np.void]
    first: Minutes
    last: Minutes


async def find_senders(reader: SpanReader, callees: CallSpans) -> CallSpans:
    """Read the calling spans and other parents to which consumers refer. callees: those that lack them so far."""
    messages = callees[callees.kind == Kind.CONSUMER]
    if not len(messages) or reader.part.share.one_in > 1:  # a sample has no waits
        return NO_SPANS
    queues = messages.service.astype(np.uint64) << np.uint64(32) | messages.peer
    is_probed = _select_probes(queues, messages.key)
    senders = await _search(reader, messages[is_probed])
    has_senders = is_among(queues, queues[is_among(messages.key, senders.key)])
    return CallSpans.joined([senders, await _search(reader, messages[has_senders & ~is_probed])])


def _select_probes(queues: NDArray[np.uint64], keys: NDArray[np.uint64]) -> Flags:
    """Select the messages with the lowest keys of each queue, which are a random sample."""
    order = np.lexsort((keys, queues))
    ranks = np.arange(len(order)) - np.searchsorted(queues[order], queues[order])
    return is_among(keys, keys[order[ranks < _PROBED_MESSAGES]])


async def _search(reader: SpanReader, messages: CallSpans) -> CallSpans:
    pending, searched = await _locate(reader, messages), reader.caller_minutes()
    pending = pending[(pending.first < searched.start) & (pending.first <= pending.last)]
    tables, width = [NO_SPANS], MINUTE_S
    while len(pending):
        early, late = np.minimum(pending.first + width, pending.last), np.maximum(pending.last - width, pending.first)
        minutes = without(minutes_between(np.append(pending.first, late), np.append(early, pending.last)), searched)
        region = Region(minutes, f"s.trace_id IN ({array_sql('FixedString(16)', np.unique(pending.trace_id))})")
        for read in (reader.callers_in, reader.parents_in):
            messages = messages[is_among(messages.key, pending.key)]
            tables.append(await read(region, messages))
            is_missing = ~is_among(pending.key, tables[-1].key)
            pending, early, late = pending[is_missing], early[is_missing], late[is_missing]
        # No span starts after its children. This ends the search in the endless trace of a span that never ends.
        child = KeyIndex(await reader.with_keys(Side.CALLEE, region, pending.key)).take(pending.key)
        pending = pending[(early < late) & ((child.minute == 0) | (child.minute >= early))]
        width *= _GROWTH
    return CallSpans.joined(tables)


async def _locate(reader: SpanReader, messages: CallSpans) -> _Senders:
    """Return the senders whose trace is stored."""
    is_link = messages.side == Side.LINK
    keys, traces = messages.key[~is_link], messages.trace_id[~is_link]
    region, link_keys = Region(np.unique(messages.minute[is_link])), array_sql("UInt64", messages.key[is_link])
    if links := await reader.select(statements.LINKED_TRACES, region, keys=link_keys):
        keys, traces = np.append(keys, links["key"]), np.append(traces, links["trace_id"])
    sql = _EXTENTS.substitute(traces=array_sql("FixedString(16)", np.unique(traces)))
    if not len(keys) or not (extents := await reader.columns(sql, {})):
        return _Senders(keys[:0], traces[:0], NO_MINUTES, NO_MINUTES)
    order = np.argsort(extents["trace_id"])
    row = order[np.searchsorted(extents["trace_id"][order[:-1]], traces)]
    senders = _Senders(keys, traces, extents["first"][row], np.minimum(extents["last"][row], messages.minute.max()))
    return senders[extents["trace_id"][row] == traces]
