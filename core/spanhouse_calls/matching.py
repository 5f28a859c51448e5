"""Matching of calling spans with called spans, to find the edges of the service map (docs/adr/0007)."""

from collections import Counter
from collections.abc import AsyncGenerator, Callable, Mapping, Sequence
from contextlib import AbstractAsyncContextManager, aclosing, nullcontext
from dataclasses import dataclass, field, replace
from itertools import groupby
from operator import attrgetter
from typing import Any

import numpy as np
from anyio import to_thread
from numpy.typing import NDArray
from spanhouse_runtime.concurrently import run_both
from spanhouse_storage.columns import Flags, Names
from spanhouse_storage.errors import QueryTooLarge

from spanhouse_calls.addresses import (
    NO_ADDRESSED_CALLS,
    AddressedCalls,
    Answer,
    ServiceAddress,
    count_answers,
    find_addresses,
    list_addressed_calls,
)
from spanhouse_calls.calls import (
    FIRST_NAMES,
    Calls,
    answers_as_database,
    call_peers,
    calls_between_queues,
    calls_to_answering_databases,
    calls_to_peers,
    calls_to_services,
    repeats_server_call,
    sends_to_queue,
)
from spanhouse_calls.distant_spans import Unmatched
from spanhouse_calls.edges import ROW_KEY, EdgeTable
from spanhouse_calls.enclosing_spans import find_enclosing
from spanhouse_calls.environments import Environments
from spanhouse_calls.groups import is_among, select_known
from spanhouse_calls.nested_clients import NestedClients, add_sending, nested_clients, only_nests
from spanhouse_calls.parts import ALL_IDS, ALL_TRACES, Part, TraceShare, split
from spanhouse_calls.qualified_names import number_destinations
from spanhouse_calls.reading import Read, SpanReader
from spanhouse_calls.received_messages import find_repeated_messages, is_consumer, received_messages
from spanhouse_calls.senders import find_senders
from spanhouse_calls.sidecars import add_workload_calls, unanswered_sidecars
from spanhouse_calls.spans import (
    DATABASE,
    EXTERNAL,
    NO_SPANS,
    NONE,
    SERVICE,
    CallSpans,
    KeyIndex,
    Operation,
    Pairs,
    Side,
    Trait,
    connect_keys,
    pair,
)
from spanhouse_calls.streams import discount_streams, mark_streams

BYTES_PER_SPAN = 400
"""Approximate memory that matching needs for each span."""
SMALL = 1 << 17
"""Up to so many spans are matched without waiting for others to finish."""
# With so many sampled spans, the size of a part is known within 3 %.
_SAMPLES_PER_PART = 1024


@dataclass(frozen=True, slots=True)
class MatchedCalls:
    """Calls between services that were found in the spans of some minutes.

    names: names of clients and servers, to which `calls` refers by index.
    waiting: number of recent calls that are left out because the spans of the called service may still arrive.
    depends_on_time: whether the same spans give another result later, because calls wait now or will wait then.
    spans_read: number of spans that were read, by the start of their minute in unix seconds.
    addressed: the calls that show which service is behind an address.
    open_keys: keys of the spans whose calls can change with the time, or with a new span that has other keys.
    """

    calls: Calls
    names: list[str]
    waiting: int
    depends_on_time: bool = False
    spans_read: Counter[int] = field(default_factory=Counter)
    addressed: AddressedCalls = NO_ADDRESSED_CALLS
    open_keys: NDArray[np.uint64] = field(default_factory=lambda: NO_SPANS.key)


@dataclass(frozen=True, slots=True)
class MatchedEdges:
    """Service map edges that were computed from spans, as several tables that can contain the same edge.

    waiting: number of recent calls that are left out because the spans of the called service may still arrive.
    depends_on_time: whether the same spans give another result later, because calls wait now or will wait then.
    spans_read: number of spans that were read, by the start of their minute in unix seconds.
    addresses: the services that answered at the addresses of calls.
    one_in: if greater than 1, the edges are an estimate from one in so many traces, and rare ones may be missing.
    """

    edges: Sequence[EdgeTable]
    waiting: int
    depends_on_time: bool = False
    spans_read: Counter[int] = field(default_factory=Counter)
    addresses: frozenset[ServiceAddress] = frozenset()
    one_in: int = 1

    @property
    def nbytes(self) -> int:
        return sum(edges.nbytes for edges in self.edges) + 200 * len(self.addresses)

    @property
    def incomplete(self) -> set[int]:
        """Start of each minute, in unix seconds, that has spans whose parent span is not stored."""
        return {minute for edges in self.edges for minute in edges.start[edges.counts["missing"] > 0].tolist()}


@dataclass(frozen=True, slots=True, kw_only=True)
class Matching:
    """Finds the calls between services by matching calling spans with called spans.

    read: function that runs an SQL query.
    lookback: how many minutes the calling span may start before the called span.
    memory: bytes that matching may use. If the spans need more, the time range is divided into at most `parts` parts.
    traces: SQL query for the ids of the traces to search for calls; None for all traces.
    parameters: values of the parameters in `traces`.
    ended: a period in unix nanoseconds. Calls to other hosts that ended in this period are left out, because the spans
    of the called service may still arrive.
    many: returns a context manager that is entered while more than SMALL spans are matched, to limit how many tasks
    do this at the same time.
    announced: number of spans that `arrivals` announces for calls in the time range, if known. It saves statements.
    reader: creates the reader of spans, from the arguments of SpanReader.
    environments: those of the resources that earlier searches of the same tenant have met.
    share: the traces whose calls are found, such as those of a shard. The calls of a sample are weighted.
    """

    read: Read
    lookback: int
    memory: int
    parts: int = 4096
    traces: str | None = None
    parameters: Mapping[str, Any] = field(default_factory=dict)
    ended: tuple[int, int] = (0, 0)
    many: Callable[[], AbstractAsyncContextManager[object]] = nullcontext
    announced: int = 0
    reader: Callable[..., SpanReader] = SpanReader
    environments: Environments = field(default_factory=Environments)
    share: TraceShare = ALL_TRACES

    @property
    def max_spans(self) -> int:
        """Number of spans that fit into the memory."""
        return max(1, self.memory // BYTES_PER_SPAN)

    @property
    def max_link_keys(self) -> int:
        """Number of keys of span links that may take a twelfth of the memory."""
        return 4 * self.max_spans

    async def edges(
        self,
        minutes: Sequence[int],
        *,
        by_minute: bool = True,
        renamed: Callable[[MatchedCalls], MatchedCalls] | None = None,
    ) -> MatchedEdges:
        """Compute the service map edges of some minutes from their spans.

        minutes: start of each minute in unix seconds, in ascending order, at least one.
        by_minute: whether each edge has a row for each minute, instead of one row in total.
        renamed: function that changes the calls before they are added up, for example the names of clients and servers.
        """
        tables, waiting, depends_on_time = [], 0, False
        spans_read: Counter[int] = Counter()
        answers: Counter[Answer] = Counter()
        async with aclosing(self.calls(minutes)) as parts:
            async for part in parts:
                if renamed:
                    part = await to_thread.run_sync(renamed, part)
                edges = await EdgeTable.build(part.calls, part.names)
                tables.append(edges if by_minute else await to_thread.run_sync(edges.merge, *ROW_KEY))
                waiting += part.waiting
                depends_on_time |= part.depends_on_time
                spans_read += part.spans_read
                answers.update(await to_thread.run_sync(count_answers, part.addressed, part.names))
        addresses = await to_thread.run_sync(find_addresses, answers)
        return MatchedEdges(tables, waiting, depends_on_time, spans_read, addresses, self.share.one_in)

    async def calls(self, minutes: Sequence[int]) -> AsyncGenerator[MatchedCalls]:
        """Find the calls between services in some minutes, and yield them in one or more parts.

        A call belongs to the minute of the called span, or to that of the calling span if there is no called span.
        minutes: start of each minute in unix seconds, in ascending order, at least one.
        Raises QueryTooLarge if the spans must be divided into more than `parts` parts to fit into memory.
        """
        max_spans = self.max_spans
        small = min(max_spans, SMALL)
        reader = await self._open(Part(minutes, self.share))
        is_small = self.announced <= small
        # A span can be both caller and callee.
        if is_small or 2 * self.announced <= max_spans:
            limit = small if is_small else max_spans
            async with nullcontext() if is_small else self.many():
                spans = await reader.spans(limit + 1)
                if len(spans) <= limit:
                    if len(spans):
                        yield await self.match(reader, spans, await reader.callee_keys_nearby(max_spans))
                    return
                del spans
        parts = await self._split(reader)
        async with self.many():
            for _, group in groupby(parts, attrgetter("since")):
                async with aclosing(self._match_parts(reader, list(group))) as results:
                    async for result in results:
                        yield result

    async def _open(self, part: Part) -> SpanReader:
        reader = self.reader(self.read, part, Names(*FIRST_NAMES), self.lookback, self.traces, self.parameters)
        return reader if part.is_whole else await reader.with_link_keys(self.max_link_keys)

    async def _split(self, reader: SpanReader) -> list[Part]:
        """Divide the part of a reader into parts that fit into memory."""
        one_in = max(1, self.max_spans // _SAMPLES_PER_PART)
        sizes = await reader.sample_sizes(one_in, limit=self.parts * self.max_spans // one_in + 1)
        parts = await to_thread.run_sync(split, reader.part, sizes, self.max_spans)
        if len(parts) > self.parts:
            raise QueryTooLarge(f"more calls than can be matched in {self.parts} times {self.memory >> 20} MiB")
        return parts

    async def _match_parts(self, reader: SpanReader, parts: Sequence[Part]) -> AsyncGenerator[MatchedCalls]:
        """Match parts with the same minutes, in the order of their trace ids.

        The other end of a span link must be searched in all traces. So that not each part does this, the spans that
        links connect are collected, and matched together.
        """
        reader = replace(reader, part=parts[0], names=Names(*FIRST_NAMES))
        if len(parts) > 1 and self.share.is_whole:
            reader = await reader.with_link_keys(self.max_link_keys)
        linked, linked_start = NO_SPANS, ALL_IDS.start
        for part in parts:
            reader = replace(reader, part=part)
            spans, callee_keys = await run_both(reader.spans(), reader.callee_keys_nearby(self.max_spans))
            if len(parts) > 1 and part.slices == 1:
                spans, linked = await to_thread.run_sync(_set_aside_linked, spans, reader.link_keys, linked)
            yield await self.match(reader, spans, callee_keys)
            del spans
            if len(linked) > self.max_spans // 2 or (len(linked) and part is parts[-1]):
                so_far = Part(part.minutes, part.share).with_ids(linked_start, part.share.ids.stop)
                yield await self.match(replace(reader, part=so_far), linked, None)
                linked, linked_start = NO_SPANS, part.share.ids.stop

    async def match(self, reader: SpanReader, spans: CallSpans, callee_keys: NDArray[np.uint64] | None) -> MatchedCalls:
        """Find the calls among the spans of one part of the time range.

        callee_keys: sorted keys of the called spans in the minutes around this part, None if unknown.
        """
        part = await to_thread.run_sync(_PartSpans.index, spans)
        other_callers, parents = await _read_callers(reader, part)
        enclosing = await find_enclosing(reader, part.callers.spans, other_callers, part.callees, callee_keys)
        if len(enclosing):
            await to_thread.run_sync(part.remove_callers, enclosing.key)
            parents = CallSpans.joined([parents, enclosing])
        part.callees, long_keys = await mark_streams(part.callees, reader)
        pairs = await to_thread.run_sync(part.pairs, other_callers, self.lookback)
        unanswered = await to_thread.run_sync(part.unanswered, pairs)
        keys = await to_thread.run_sync(select_known, unanswered.key, callee_keys)
        later_callees = await reader.callees(unanswered, keys=keys)
        if pairs.callee.workload.any():  # only the call of a sidecar takes durations from other minutes
            later_callees, later_long_keys = await mark_streams(later_callees, reader)
            long_keys = np.append(long_keys, later_long_keys)
        later = await to_thread.run_sync(part.pairs_with_later, later_callees, self.lookback)
        to_peers, to_databases = await self._callers_of_peers(reader, part, pairs, later)
        to_peers = to_peers[~answers_as_database(to_peers, pairs)]
        calls, waiting = await to_thread.run_sync(self._recognize, reader, pairs, parents, later_callees, to_peers)
        calls = Calls.joined([calls, calls_to_answering_databases(to_databases)])
        if (one_in := reader.part.share.one_in) > 1:
            calls, waiting = calls.weighted(one_in), waiting * one_in
        calls, unassigned_keys = await self.environments.assign(calls, reader)
        recent_keys = np.append(to_peers.key[_calls_hosts_after(to_peers, self.ended[0])], unassigned_keys)
        # Through a nested client span in another minute, the span below it can answer a call of this part.
        # Any new span of its method can decide whether a long span is a stream.
        open_keys = np.concatenate([recent_keys, later_callees.key[later_callees.related != 0], long_keys])
        addressed = await to_thread.run_sync(list_addressed_calls, pairs, to_peers)
        names, depends_on_time = list(reader.names), len(recent_keys) > 0
        return MatchedCalls(calls, names, waiting, depends_on_time, reader.spans_read, addressed, open_keys)

    async def _callers_of_peers(
        self, reader: SpanReader, part: _PartSpans, pairs: Pairs, later: Pairs
    ) -> tuple[CallSpans, CallSpans]:
        """Return a span for each call to a database, queue or host without spans, and to a database with spans."""
        callers, has_callee = part.callers, part.has_callee(pairs, later)
        calls_database = callers.spans.peer_type == DATABASE
        within, after = nested_clients(pairs), nested_clients(later)
        if not len(within.callee) and not len(after.callee):
            return callers.spans[call_peers(callers, has_callee)], callers.spans[calls_database & has_callee]
        clients = NestedClients(callers, has_callee, within, after, reader.callees, self.lookback)
        is_covered = await clients.find_covered(number_destinations(reader.names))
        is_answered = await clients.find_answered()
        sending = [
            pairs.select((pairs.callee.side == Side.LINK) & (pairs.position < len(has_callee)))
            for pairs in (within, after)
        ]
        position = np.concatenate([pairs.position for pairs in sending])
        spans = add_sending(callers.spans, position, CallSpans.joined([pairs.callee for pairs in sending]))
        return spans[call_peers(callers, is_answered) & ~is_covered], spans[calls_database & is_answered & ~is_covered]

    def _recognize(
        self, reader: SpanReader, pairs: Pairs, parents: CallSpans, later_callees: CallSpans, to_peers: CallSpans
    ) -> tuple[Calls, int]:
        """Return the calls in a part of the time range, and how many are left out because they may be answered."""
        is_duplicate, only_waits = find_repeated_messages(pairs, later_callees, self.lookback, list(reader.names))
        all_pairs = pairs
        if pairs.callee.related.any():
            key = np.where(is_consumer(pairs.callee), pairs.callee.related, pairs.callee.key)
            rows = reader.part.contains(key) & ~only_nests(pairs) & ~(is_duplicate & (pairs.callee.side == Side.LINK))
            pairs, is_duplicate, only_waits = pairs.select(rows), is_duplicate[rows], only_waits[rows]
        with_parents = pair(pairs.callee, parents, KeyIndex(parents).find(pairs.callee.key), self.lookback)
        # Such a parent makes no call of its own, so no other minute has to agree that it is near.
        with_parents = with_parents._replace(is_near=with_parents.position >= 0)
        is_waiting = self._may_be_answered(to_peers)
        is_repeated = repeats_server_call(pairs) | pairs.callee.has(Trait.REPEATED)
        tables = [
            calls_to_services(pairs, with_parents, is_duplicate | is_repeated, only_waits),
            calls_between_queues(pairs.select(~is_duplicate)),
            calls_to_peers(to_peers[~is_waiting]),
        ]
        calls = add_workload_calls(Calls.joined(tables), all_pairs, later_callees, self.lookback)
        return discount_streams(calls), int(is_waiting.sum())

    def _may_be_answered(self, callers: CallSpans) -> Flags:
        first, last = self.ended
        return _calls_hosts_after(callers, first) & ~_calls_hosts_after(callers, last - 1)


async def _read_callers(reader: SpanReader, part: _PartSpans) -> tuple[CallSpans, CallSpans]:
    """Read the calling spans from other minutes and add them to the part. Return them, and the other parents."""
    callers = await reader.callers(part.callees[part.lacks_caller])
    await to_thread.run_sync(part.add_callers, callers)
    callees = part.callees[part.lacks_caller]
    parents = await reader.parents(callees)
    lacks_parent = await to_thread.run_sync(KeyIndex(parents).find, callees.key) < 0
    callees = callees[lacks_parent]
    distant_callers, distant_parents = await reader.distant_callers(callees)
    lacks_sender = ~is_among(callees.key, np.append(distant_callers.key, distant_parents.key))
    senders = await find_senders(reader, callees[lacks_sender])
    distant_callers = CallSpans.joined([distant_callers, senders[senders.side == Side.CALLER]])
    distant_parents = CallSpans.joined([distant_parents, senders[senders.side != Side.CALLER]])
    if len(distant_callers):
        await to_thread.run_sync(part.add_callers, distant_callers, len(callers))
    return CallSpans.joined([callers, distant_callers]), CallSpans.joined([parents, distant_parents])


def _set_aside_linked(
    spans: CallSpans, link_keys: NDArray[np.uint64] | None, linked: CallSpans
) -> tuple[CallSpans, CallSpans]:
    """Return the spans whose calls depend on no span link, and `linked` with the others."""
    if link_keys is None or not len(link_keys):
        return spans, linked
    keys = connect_keys(spans, select_known(np.append(spans.key, spans.related), link_keys))
    is_linked = is_among(spans.key, keys)
    return spans[~is_linked], CallSpans.joined([linked, spans[np.flatnonzero(is_linked)]])


def _calls_hosts_after(callers: CallSpans, time: int) -> Flags:
    """Return for each span whether it calls a host, and ends after `time` in unix nanoseconds."""
    is_host = (callers.peer_type == SERVICE) | (callers.peer_type == EXTERNAL)
    return np.asarray(is_host & (callers.ts + callers.duration.view(np.int64) > time))


@dataclass(slots=True)
class _PartSpans:
    """Calling and called spans in one part of the time range.

    position: for each called span, the index of the calling span, or -1 if unknown.
    """

    callers: KeyIndex
    callees: CallSpans
    position: NDArray[np.int64]

    @classmethod
    def index(cls, spans: CallSpans) -> _PartSpans:
        is_caller = spans.side == Side.CALLER
        callers, callees = KeyIndex(spans[is_caller]), spans[~is_caller]
        return cls(callers, callees, callers.find(callees.key))

    @property
    def lacks_caller(self) -> Flags:
        """For each called span and span link, whether it refers to a calling span that was not found yet."""
        return np.asarray((self.position < 0) & (~self.callees.root | (self.callees.side == Side.LINK)))

    def add_callers(self, callers: CallSpans, added: int = 0) -> None:
        """Look up missing calling spans among `callers` from other minutes.

        Their indexes follow those of this part, and those of the `added` ones.
        """
        rows = self.lacks_caller
        position = KeyIndex(callers).find(self.callees.key[rows])
        self.position[rows] = np.where(position < 0, -1, position + len(self.callers.spans) + added)

    def remove_callers(self, keys: NDArray[np.uint64]) -> None:
        """Let the spans with some keys call nothing. Their rows stay, so that the positions of the others do."""
        self.position[is_among(self.callees.key, keys)] = -1
        spans = self.callers.spans
        peer_type = np.where(is_among(spans.key, keys), np.uint8(NONE), spans.peer_type)
        self.callers.spans = replace(spans, peer_type=peer_type)

    def pairs(self, other_callers: CallSpans, lookback: int) -> Pairs:
        """Pair the called spans and span links in this part of the time range with their calling spans."""
        return pair(self.callees, CallSpans.joined([self.callers.spans, other_callers]), self.position, lookback)

    def pairs_with_later(self, callees: CallSpans, lookback: int) -> Pairs:
        """Pair called spans and span links from other minutes with calling spans of this part."""
        return pair(callees, self.callers.spans, self.callers.find(callees.key), lookback)

    def has_callee(self, *pairs: Pairs) -> Flags:
        """Return for each calling span whether one of the pairs shows that it called a service."""
        positions = np.concatenate([some.position[some.calls_service] for some in pairs])
        has_callee = np.zeros(len(self.callers.spans), bool)
        has_callee[positions[positions < len(has_callee)]] = True
        return has_callee[self.callers.representatives()]

    def unanswered(self, pairs: Pairs) -> Unmatched:
        """Return the spans whose called spans are searched in other minutes."""
        callers, has_callee = self.callers.spans, self.has_callee(pairs)
        needs_callee = call_peers(self.callers, has_callee) & ~sends_to_queue(callers)
        others = []
        if pairs.callee.related.any():
            within, others = nested_clients(pairs), [received_messages(pairs), unanswered_sidecars(pairs.callee)]
            positions = np.concatenate([self.callers.find(within.callee.related), within.position])
            needs_callee[positions[(positions >= 0) & (positions < len(needs_callee))]] = True
        # A created message needs the span that sent it, also if its receiver is known.
        needs_callee = (needs_callee & ~has_callee) | (callers.operation == Operation.CREATE)
        return Unmatched.joined([Unmatched.callers(callers, needs_callee), *others])
