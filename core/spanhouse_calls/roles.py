"""Conversion of stored spans to one row for each of their roles in calls.

The roles follow from the column `sides` (native/src/traces/calls.rs). ClickHouse takes longer to analyze the
expressions for them than to read a minute of spans, so it only computes the keys.
"""

from dataclasses import replace

import numpy as np
from spanhouse_storage.columns import Columns

from spanhouse_calls.spans import DATABASE, NO_SPANS, NONE, CallSpans, Kind, Operation, Side, Trait

_SIDE_BITS = {Side.CALLER: 1, Side.CALLEE: 2, Side.LINK: 4}
_RETRY_BIT, _ENCLOSING_BIT = 8, 128
_STORED_TRAITS = Trait.REPEATED | Trait.STREAM | Trait.CANCELLED


def has_links(columns: Columns) -> bool:
    """Return whether one of the spans receives or sends the messages of the spans that it links to."""
    return bool(columns) and bool((columns["sides"] & _SIDE_BITS[Side.LINK]).any())


def spans_in_roles(columns: Columns, *sides: Side) -> CallSpans:
    """Return a row for each span and each of the given roles that it has."""
    return CallSpans.joined([_spans_in_role(columns, side) for side in sides]) if columns else NO_SPANS


def _spans_in_role(columns: Columns, side: Side) -> CallSpans:
    rows = np.flatnonzero(columns["sides"] & _SIDE_BITS[side])
    span = {name: column.take(rows) for name, column in columns.items()}
    is_caller = span["sides"] & _SIDE_BITS[Side.CALLER] != 0
    # A CLIENT span that receives or settles messages counts as a CONSUMER span without a parent.
    receives = is_caller & (span["operation"] >= Operation.RECEIVE)
    called = (span["peer_type"] == DATABASE) * Trait.DATABASE | span["names_model"] * Trait.MODEL
    spans = CallSpans(
        side=np.full(len(rows), side, np.uint8),
        kind=np.where(receives, np.uint8(Kind.CONSUMER), span["kind"]),
        key=span["own_key"],
        error=span["error"] != 0,
        root=(span["has_parent"] == 0) | receives,
        retry=span["sides"] & _RETRY_BIT != 0,
        related=np.zeros(len(rows), np.uint64),
        is_batch=span["is_batch"] != 0,
        traits=span["sides"] & _STORED_TRAITS | called * is_caller,
        **{name: span[name] for name in ("ts", "service", "duration", "peer_type", "peer", "trace_id", "workload")},
        **{name: span[name] for name in ("resource_id", "adjusted_count", "operation", "minute", "arrival")},
    )
    if side is Side.CALLER:
        return spans
    # The peer of other calling spans is what they call, so it only belongs to their role as caller.
    has_peer = receives | ~is_caller & (span["sides"] & _ENCLOSING_BIT == 0)
    is_inbound = (spans.kind == Kind.SERVER) & (spans.workload != 0)
    return replace(
        spans,
        key=span["key"],
        retry=np.zeros(len(rows), bool),
        peer_type=np.where(has_peer, spans.peer_type, np.uint8(NONE)),
        peer=np.where(has_peer, spans.peer, np.uint32(0)),
        related=np.where(is_caller | (spans.kind == Kind.CONSUMER) | is_inbound, spans.key, np.uint64(0)),
    )
