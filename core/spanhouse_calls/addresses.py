"""The services behind addresses, as answered calls show them. Calls without an answer are then assigned to them."""

import re
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray
from spanhouse_runtime.units import DAY_S
from spanhouse_storage.columns import Flags, Table

from spanhouse_calls.groups import Integers, group_rows
from spanhouse_calls.nested_clients import MAX_LEVELS, nested_clients
from spanhouse_calls.spans import EXTERNAL, MODEL_PREFIX, SERVICE, CallSpans, KeyIndex, Kind, Pairs, Side

# A request that starts later than this after a successful call has ended is a callback, such as a webhook.
_MAX_DELAY_NS = 10**9
# If so many more calls succeed without a server span, something else answers at the address.
_MAX_UNANSWERED_RATIO = 9
# Calls have no port, and these addresses are another host for each client.
_LOCAL_HOST = re.compile(r"localhost\.?|127\.[\d.]+|::1?|0\.0\.0\.0|host\.(docker|containers)\.internal", re.IGNORECASE)


class ServiceAddress(NamedTuple):
    """A service answered calls of a client to an address.

    address: the peer of the client spans, a host or a `server.service.name`. day: days since 1970.
    is_messaging: whether the calls were messages.
    """

    address: str
    client: str
    service: str
    day: int
    is_messaging: bool


class Answer(NamedTuple):
    """The outcome of a client's calls to an address in a minute. service: None for a success without a called span."""

    minute: int
    client: str
    address: str
    service: str | None
    is_messaging: bool


@dataclass(frozen=True, slots=True)
class AddressedCalls(Table):
    """Calls to addresses that a service answered, or that succeeded without a called span.

    key: that of the calling span. client, address, service: indexes of names. is_answered: whether `service` is known.
    """

    key: NDArray[np.uint64]
    minute: NDArray[np.uint32]
    client: NDArray[np.uint32]
    address: NDArray[np.integer]
    service: NDArray[np.uint32]
    is_messaging: Flags
    is_answered: Flags


NO_ADDRESSED_CALLS = AddressedCalls(*(np.zeros(0, kind) for kind in ("<u8", "<u4", "<u4", "<u4", "<u4", "?", "?")))


def list_addressed_calls(pairs: Pairs, unanswered: CallSpans) -> AddressedCalls:
    """Return the calls that show which service is behind an address. unanswered: client spans without a called span."""
    callee, caller = pairs.callee, pairs.caller
    is_messaging = (callee.kind == Kind.CONSUMER) | (caller.kind == Kind.PRODUCER)
    is_callback = ~caller.error & ~is_messaging & (callee.ts - caller.ts - caller.duration.view("i8") > _MAX_DELAY_NS)
    # The client span of a sidecar only passes a call on.
    is_answer = (callee.side == Side.CALLEE) & (callee.kind != Kind.CLIENT) & (callee.kind != Kind.PRODUCER)
    rows, address = _with_addresses(pairs, np.flatnonzero(pairs.calls_service & is_answer & ~is_callback))
    others = np.flatnonzero(_has_address(unanswered) & ~unanswered.error)
    return AddressedCalls(
        key=np.concatenate([callee.key[rows], unanswered.key[others]]),
        minute=np.concatenate([callee.minute[rows], unanswered.minute[others]]),
        client=np.concatenate([caller.service[rows], unanswered.service[others]]),
        address=np.concatenate([address, unanswered.peer[others]]),
        service=np.concatenate([callee.service[rows], np.zeros(len(others), np.uint32)]),
        is_messaging=np.concatenate([is_messaging[rows], np.zeros(len(others), bool)]),
        is_answered=np.arange(len(rows) + len(others)) < len(rows),
    )


def count_answers(calls: AddressedCalls, names: Sequence[str]) -> Counter[Answer]:
    """Count the calls by who answered them. The counts of several parts of a minute can be added."""
    columns = (calls.minute, calls.client, calls.address, calls.service, calls.is_messaging.view(np.uint8))
    group, first = group_rows(calls.minute // 60, *columns[1:], calls.is_answered.view(np.uint8))
    rows = zip(*(column[first].tolist() for column in (*columns, calls.is_answered)), strict=True)
    answers = (
        Answer(minute, names[client], names[address], names[service] if is_answered else None, bool(is_message))
        for minute, client, address, service, is_message, is_answered in rows
    )
    return Counter(dict(zip(answers, np.bincount(group).tolist(), strict=True)))


def find_addresses(answers: Mapping[Answer, int]) -> frozenset[ServiceAddress]:
    """Return which services answered at which addresses. answers: the counts of whole minutes."""
    margins = Counter[tuple[int, str, str]]()
    for answer, count in answers.items():
        weight = -1 if answer.service is None else _MAX_UNANSWERED_RATIO
        margins[answer.minute, answer.client, answer.address] += weight * count
    return frozenset(
        ServiceAddress(address, client, service, minute // DAY_S, is_messaging)
        for minute, client, address, service, is_messaging in answers
        if service is not None and margins[minute, client, address] >= 0
        # A model is no address: a gateway that answers calls of a model calls this model itself.
        if not _LOCAL_HOST.fullmatch(address) and not address.startswith(MODEL_PREFIX)
    )


def _with_addresses(pairs: Pairs, rows: Integers) -> tuple[Integers, Integers]:
    """Return rows of `pairs` once for each address of their call, and these addresses.

    Without an answer, the outermost of nested client spans counts, so its address is needed too.
    """
    levels = [(rows, pairs.caller.peer[rows], _has_address(pairs.caller)[rows])]
    nested, keys = nested_clients(pairs), pairs.caller.key[rows]
    if len(nested.position):
        inner = KeyIndex(replace(nested.callee, key=nested.callee.related))
        for _ in range(MAX_LEVELS):
            position = inner.find(keys)
            rows, outer = rows[position >= 0], nested.caller[position[position >= 0]]
            if not len(rows):
                break
            levels.append((rows, outer.peer, _has_address(outer)))
            keys = outer.key
    rows, addresses, has_address = map(np.concatenate, zip(*levels, strict=True))
    return rows[has_address], addresses[has_address]


def _has_address(callers: CallSpans) -> Flags:
    return np.asarray((callers.peer_type == SERVICE) | (callers.peer_type == EXTERNAL))
