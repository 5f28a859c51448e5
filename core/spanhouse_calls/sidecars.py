"""Calls through sidecars, as the applications on both sides see them.

    application CLIENT → outbound sidecar CLIENT → inbound sidecar SERVER → application SERVER

Matching finds a call for each arrow. The one in the middle gets a second row with the durations and errors of the
applications' spans. Queries give it the names of the workloads, and leave out the other two.
"""

from dataclasses import replace

import numpy as np
from spanhouse_storage.columns import Flags

from spanhouse_calls.calls import CONNECTIONS, SIDECAR_VIEW, WORKLOAD_VIEW, Calls, has_stream
from spanhouse_calls.distant_spans import Unmatched
from spanhouse_calls.spans import CallSpans, KeyIndex, Kind, Pairs, Side, Trait, pair

_PROXIED = [CONNECTIONS.index("rpc"), CONNECTIONS.index("external")]


def unanswered_sidecars(callees: CallSpans) -> Unmatched:
    """Return the spans of inbound sidecars whose application has no span among `callees`."""
    inbound = _inbound(callees)
    if len(inbound):
        inbound = inbound[KeyIndex(callees).find(inbound.key) < 0]
    return Unmatched.callers(inbound)


def add_workload_calls(calls: Calls, pairs: Pairs, later_callees: CallSpans, lookback: int) -> Calls:
    """Add a row for each call of a sidecar that has a span of an application on at least one side."""
    if not pairs.callee.workload.any():
        return calls
    clients = _find_clients(pairs)
    servers = _find_servers(pairs.callee, later_callees, lookback)
    client = KeyIndex(clients).take(calls.key)
    server = KeyIndex(servers).take(calls.callee_key)
    # Other minutes are not always matched together with that of the call.
    has_client = (client.key != 0) & (client.minute == calls.minute)
    has_server = server.key != 0
    is_replaced = (has_client | has_server) & calls.is_call & np.isin(calls.connection, _PROXIED)
    client_ns = np.where(has_client, client.duration.view(np.int64), calls.client_ns)
    server_ns = np.where(has_server, server.duration.view(np.int64), calls.server_ns)
    is_answered = server_ns >= 0
    client_traits = client.traits * has_client
    is_stream = has_stream(calls.is_stream * Trait.STREAM | client_traits | server.traits & Trait.STREAM)
    is_cancelled = ~is_answered & (client_traits & Trait.CANCELLED != 0)
    calls = replace(
        calls,
        is_stream=np.where(is_replaced, is_stream, calls.is_stream),
        may_be_renewal=np.where(has_server, server.has_ended_normally, calls.may_be_renewal | is_cancelled),
    )
    of_workloads = replace(
        calls,
        error=calls.error | (has_client & client.error) | (has_server & server.error),
        retry=calls.retry | (has_client & client.retry),
        client_ns=client_ns,
        server_ns=server_ns,
        gap_ns=np.where(is_answered & (client_ns >= 0), np.maximum(0, client_ns - server_ns), -1),
        duration=np.where(is_answered, server_ns, client_ns).view(np.uint64),
        client_resource=np.where(has_client, client.resource_id, calls.client_resource),
        resource=np.where(has_server, server.resource_id, calls.resource),
        view=np.full(len(calls), WORKLOAD_VIEW, np.uint8),
    )
    of_sidecars = replace(calls, view=np.where(is_replaced, np.uint8(SIDECAR_VIEW), calls.view))
    return Calls.joined([of_sidecars, of_workloads[is_replaced & ~server.has(Trait.REPEATED)]])


def _find_clients(pairs: Pairs) -> CallSpans:
    """Return the client spans of applications, each with the key and the minute of its sidecar's span."""
    sidecar, client = pairs.callee, pairs.caller
    is_outbound = pairs.is_near & (sidecar.side == Side.CALLEE) & (sidecar.kind == Kind.CLIENT)
    rows = is_outbound & (client.kind == Kind.CLIENT) & _is_application(client, sidecar)
    return replace(client[rows], key=sidecar.related[rows], minute=sidecar.minute[rows])


def _find_servers(callees: CallSpans, later_callees: CallSpans, lookback: int) -> CallSpans:
    """Return the server spans of applications. Their key is that of their sidecar's span."""
    inbound, spans = _inbound(callees), CallSpans.joined([callees, later_callees])
    spans = spans[(spans.kind == Kind.SERVER) & (spans.side == Side.CALLEE)]
    pairs = pair(spans, inbound, KeyIndex(inbound).find(spans.key), lookback)
    return spans[pairs.is_near & _is_application(spans, pairs.caller)]


def _inbound(callees: CallSpans) -> CallSpans:
    """Return the SERVER spans of sidecars, with their own keys."""
    spans = callees[(callees.workload != 0) & (callees.kind == Kind.SERVER)]
    return replace(spans, key=spans.related)


def _is_application(spans: CallSpans, sidecars: CallSpans) -> Flags:
    return np.asarray((spans.workload == 0) & (spans.service == sidecars.workload))
