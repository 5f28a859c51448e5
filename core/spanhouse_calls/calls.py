"""Rules that decide which pairs of spans are calls between services (defined in docs/reference/service-map.md)."""

from dataclasses import dataclass, replace

import numpy as np
from numpy.typing import NDArray
from spanhouse_storage.columns import Flags, Table

from spanhouse_calls.groups import is_among
from spanhouse_calls.spans import (
    DATABASE,
    MESSAGING,
    NONE,
    SERVICE,
    USER,
    CallSpans,
    KeyIndex,
    Kind,
    Pairs,
    Side,
    Trait,
)

CONNECTIONS = ("rpc", "messaging", "database", "external", "internal")
_RPC, _MESSAGING, _DATABASE, _EXTERNAL, _INTERNAL = range(5)

ALL_VIEWS, SIDECAR_VIEW, WORKLOAD_VIEW, DATABASE_VIEW = range(4)
"""A call through sidecars has a row for the map that shows them, and one for the map that does not. A call that a
database answers with a span of its own has a row to that service for the maps, and one for the list of databases."""

FIRST_NAMES = ("", "user")
"""Names with fixed indexes: no caller, and a user that has no name."""
_NO_NAME, _USER_NAME = np.uint32(0), np.uint32(1)


@dataclass(frozen=True, slots=True)
class Calls(Table):
    """Table of calls between nodes of the service map, such as services, databases and queues.

    key: that of the span from which the row was made.
    client, server: indexes of the node names. client_type, server_type: indexes in NODE_TYPES.
    connection: index in CONNECTIONS.
    is_call: False for a row that is no call itself. Such a row adds the time in a queue to the call of another row, or
    only counts spans that have a parent.
    client_ns, server_ns: durations of the calling and the called span in nanoseconds, -1 if unknown.
    gap_ns: difference of both durations, for messages the time in the queue; -1 if unknown.
    duration: duration of the called span, or of the calling span if there is no called span. 0 for a stream.
    is_stream: whether one of the spans is a stream, and the call is not that of a database or a model.
    may_be_renewal: whether the called span has succeeded or was cancelled; without one, whether the client span was.
    names_parent: whether the called span is a SERVER or CONSUMER span with a parent span.
    has_parent: whether that parent span is stored.
    lacks_parent: whether the called span, of any kind, has a parent span or a resource that is not stored (yet).
    adjusted_count: number of calls that this call represents if spans are sampled (docs/adr/0009). This is the larger
    count of both spans if both are needed to recognize the call, otherwise the count of the span that is needed.
    callee_count: number of spans that the called span represents, 0 if there is no called span.
    callee_key: `related` of the called span, 0 if there is none.
    resource: that of the called span, or of the calling span if there is none.
    environment: index of the name of its environment, or else that of the client.
    view: the maps that show the row, such as ALL_VIEWS.
    """

    key: NDArray[np.uint64]
    minute: NDArray[np.uint32]
    client: NDArray[np.uint32]
    client_type: NDArray[np.uint8]
    server: NDArray[np.uint32]
    server_type: NDArray[np.uint8]
    connection: NDArray[np.uint8]
    is_call: Flags
    error: Flags
    retry: Flags
    client_ns: NDArray[np.int64]
    server_ns: NDArray[np.int64]
    gap_ns: NDArray[np.int64]
    duration: NDArray[np.uint64]
    is_stream: Flags
    may_be_renewal: Flags
    names_parent: Flags
    has_parent: Flags
    lacks_parent: Flags
    trace_id: NDArray[np.void]
    client_resource: NDArray[np.uint64]
    server_resource: NDArray[np.uint64]
    adjusted_count: NDArray[np.float64]
    callee_count: NDArray[np.float64]
    callee_key: NDArray[np.uint64]
    resource: NDArray[np.uint64]
    environment: NDArray[np.uint32]
    view: NDArray[np.uint8]

    def weighted(self, factor: int) -> Calls:
        """Return the calls of a sample of traces, each of which represents `factor` traces."""
        return replace(self, adjusted_count=self.adjusted_count * factor, callee_count=self.callee_count * factor)


def calls_to_services(pairs: Pairs, parents: Pairs, is_duplicate: Flags, only_waits: Flags) -> Calls:
    """Return the calls that services received, from called spans and the spans that called them.

    pairs: called spans and span links, each with its calling span.
    parents: the same called spans, each with its parent span if that is not a calling span, such as an INTERNAL span.
    is_duplicate: True for each row whose message another span counts, or that repeats the call of another span.
    only_waits: True for each row that only adds the time of a message in a queue.
    """
    callee, caller, _, near_caller, from_caller, in_time = pairs
    is_link = callee.side == Side.LINK
    by_message = from_caller & (caller.kind == Kind.PRODUCER)
    parent, near_parent = parents.caller, parents.is_near & ~near_caller
    from_parent = near_parent & (parent.service != callee.service)
    names_queue = callee.peer_type == MESSAGING
    from_queue = names_queue | (by_message & (caller.peer_type == MESSAGING))
    is_direct = from_caller & ~from_queue
    from_user = callee.root & (callee.kind == Kind.SERVER)
    user = np.where(callee.peer_type == SERVICE, callee.peer, _USER_NAME)
    has_client = from_queue | from_caller | from_parent
    origins = [from_queue, from_caller, from_parent]
    names_parent = ~is_link & callee.is_entry & ~callee.root
    rarer = np.maximum(callee.adjusted_count, np.select(origins[1:], [caller.adjusted_count, parent.adjusted_count]))
    calls = Calls(
        key=callee.key,
        minute=callee.minute,
        client=np.select(
            [*origins, from_user],
            [np.where(names_queue, callee.peer, caller.peer), caller.service, parent.service, user],
            _NO_NAME,
        ),
        client_type=_select([from_queue, has_client, from_user], [MESSAGING, SERVICE, USER], NONE),
        server=callee.service,
        server_type=_constant(SERVICE, callee),
        connection=_select(
            [(callee.kind == Kind.CONSUMER) | by_message, from_caller | (callee.kind == Kind.SERVER)],
            [_MESSAGING, _RPC],
            _INTERNAL,
        ),
        is_call=~only_waits & (is_link | has_client | from_user),
        error=callee.error | (is_direct & caller.error & ~is_link),
        retry=is_direct & caller.retry & ~is_link,
        client_ns=np.where(is_direct, _to_signed(caller.duration), -1),
        server_ns=np.where(only_waits, -1, _to_signed(callee.duration)),
        gap_ns=np.select(
            [by_message & ~in_time, by_message, is_direct],
            [
                -1,
                np.maximum(0, callee.ts - caller.ts - _to_signed(caller.duration)),
                np.maximum(0, _to_signed(caller.duration) - _to_signed(callee.duration)),
            ],
            -1,
        ),
        duration=callee.duration,
        is_stream=has_stream(callee.traits & Trait.STREAM | caller.traits * is_direct),
        may_be_renewal=callee.has_ended_normally,
        names_parent=names_parent,
        has_parent=names_parent & (near_caller | near_parent),
        lacks_parent=~is_link & ~callee.root & ~near_caller & ~near_parent,
        trace_id=callee.trace_id,
        client_resource=np.select(origins, [np.uint64(0), caller.resource_id, parent.resource_id], np.uint64(0)),
        server_resource=callee.resource_id,
        adjusted_count=np.where(is_link | names_queue, callee.adjusted_count, rarer),
        callee_count=callee.adjusted_count,
        callee_key=callee.related,
        resource=callee.resource_id,
        environment=np.zeros(len(callee), np.uint32),
        view=_constant(ALL_VIEWS, callee),
    )
    calls = _without_client(calls, is_duplicate)
    return calls[~is_link | by_message] if is_link.any() else calls


def repeats_server_call(pairs: Pairs) -> Flags:
    """Return for each called span whether a SERVER span of its service and minute has the same CLIENT parent.

    In Zipkin, the children of a shared SERVER span refer to the id of its client.
    """
    callee = pairs.callee
    from_client = pairs.is_call & (callee.side == Side.CALLEE) & (pairs.caller.kind == Kind.CLIENT)
    is_repeated = np.asarray(from_client & ~callee.is_entry)
    if is_repeated.any():
        keys = callee.key ^ (callee.service.astype(np.uint64) << np.uint64(32) | callee.minute)
        is_repeated &= np.isin(keys, keys[from_client & (callee.kind == Kind.SERVER)])
    return is_repeated


def calls_between_queues(pairs: Pairs) -> Calls:
    """Return a call for each message that moved between queues or topics, such as a topic and its subscription."""
    has_moved = (
        pairs.is_call
        & (pairs.callee.peer_type == MESSAGING)
        & (pairs.caller.kind == Kind.PRODUCER)
        & (pairs.caller.peer_type == MESSAGING)
        & (pairs.caller.peer != pairs.callee.peer)
    )
    receiver, sender = pairs.callee[has_moved], pairs.caller[has_moved]
    rarer = np.maximum(receiver.adjusted_count, sender.adjusted_count)
    no = np.zeros(len(receiver), bool)
    return replace(
        calls_to_peers(receiver),
        client=sender.peer,
        client_type=_constant(MESSAGING, receiver),
        error=no,
        retry=no,
        client_ns=np.full(len(receiver), -1),
        client_resource=np.zeros(len(receiver), np.uint64),
        adjusted_count=np.where(receiver.side == Side.LINK, receiver.adjusted_count, rarer),
    )


def calls_to_peers(callers: CallSpans) -> Calls:
    """Return a call from each client span to the database, queue or host that it names, which sends no spans."""
    no, unknown = np.zeros(len(callers), bool), np.full(len(callers), -1)
    return Calls(
        key=callers.key,
        minute=callers.minute,
        client=callers.service,
        client_type=_constant(SERVICE, callers),
        server=callers.peer,
        server_type=callers.peer_type,
        connection=_select(
            [callers.peer_type == MESSAGING, callers.peer_type == DATABASE], [_MESSAGING, _DATABASE], _EXTERNAL
        ),
        is_call=~no,
        error=callers.error,
        retry=callers.retry,
        client_ns=_to_signed(callers.duration),
        server_ns=unknown,
        gap_ns=unknown,
        duration=callers.duration,
        is_stream=has_stream(callers.traits),
        may_be_renewal=callers.has(Trait.CANCELLED),
        names_parent=no,
        has_parent=no,
        lacks_parent=no,
        trace_id=callers.trace_id,
        client_resource=callers.resource_id,
        server_resource=np.zeros(len(callers), np.uint64),
        adjusted_count=callers.adjusted_count,
        callee_count=np.zeros(len(callers)),
        callee_key=np.zeros(len(callers), np.uint64),
        resource=callers.resource_id,
        environment=np.zeros(len(callers), np.uint32),
        view=_constant(ALL_VIEWS, callers),
    )


def calls_to_answering_databases(callers: CallSpans) -> Calls:
    """Return a call from each client span to its database, which the maps have as a call to a service."""
    return replace(calls_to_peers(callers), view=_constant(DATABASE_VIEW, callers))


def call_peers(callers: KeyIndex, has_callee: Flags) -> Flags:
    """Return for each calling span whether it calls a queue, or a host or database for which no service answered.

    has_callee: whether a called span is stored for each calling span.
    """
    spans = callers.spans
    return np.asarray((spans.peer_type != NONE) & (spans.kind != Kind.CONSUMER) & (sends_to_queue(spans) | ~has_callee))


def answers_as_database(callers: CallSpans, pairs: Pairs) -> Flags:
    """Return for each calling span whether it is the SERVER span of a database, which only describes its own work."""
    callee = pairs.callee
    is_answer = pairs.is_call & (callee.kind == Kind.SERVER) & callee.has(Trait.DATABASE)
    return is_among(callers.key, callee.related[is_answer & (pairs.caller.peer_type == DATABASE)])


def sends_to_queue(callers: CallSpans) -> Flags:
    return np.asarray((callers.kind == Kind.PRODUCER) & (callers.peer_type == MESSAGING))


def has_stream(traits: NDArray[np.uint8]) -> Flags:
    """Return for the traits of each call whether it is a stream. The time of a database or model is always latency."""
    return np.asarray(traits & (Trait.STREAM | Trait.DATABASE_OR_MODEL) == Trait.STREAM)


def _without_client(calls: Calls, rows: Flags) -> Calls:
    """Remove the client from some calls, so that these rows only count spans that have a parent."""
    if not rows.any():
        return calls
    unknown = {name: np.where(rows, -1, getattr(calls, name)) for name in ("client_ns", "server_ns", "gap_ns")}
    return replace(
        calls,
        client=np.where(rows, _NO_NAME, calls.client),
        client_type=np.where(rows, np.uint8(NONE), calls.client_type),
        is_call=calls.is_call & ~rows,
        **unknown,
    )


def _to_signed(duration: NDArray[np.uint64]) -> NDArray[np.int64]:
    return duration.view(np.int64)


def _select(conditions: list[Flags], values: list[int], default: int) -> NDArray[np.uint8]:
    return np.select(conditions, [np.uint8(value) for value in values], np.uint8(default))


def _constant(value: int, rows: CallSpans) -> NDArray[np.uint8]:
    return np.full(len(rows), value, np.uint8)
