"""Relations between the records that Zipkin's reporters send.

One span may be sent as several records with its id. Client and server may also share one id. A record therefore has a
meaning only together with the other records of its id, which may be in other requests.

Two records with durations and different timestamps remain two spans. A collector remembers only the most recent spans.
If it knows no span of the trace, it stores a part without a time under the time of its arrival.
"""

from collections.abc import Iterable, Sequence
from typing import NamedTuple

lazy from spanhouse_native import derive_server_id

type SpanKey = tuple[bytes, bytes]
"""Trace id and span id. An empty span id stands for any span of the trace."""

MAX_SPANS_PER_ID = 32
"""Number of spans with one id that a record is compared with."""
_GENERATION_SIZE = 20_000
_CALLERS = ("CLIENT", "PRODUCER")


class Header(NamedTuple):
    """The fields that tell which span a record describes. Missing fields are empty or 0. Times are microseconds."""

    service: str
    ipv4: str
    ipv6: str
    port: int
    kind: str
    is_shared: bool
    timestamp: int
    duration: int

    @property
    def is_caller(self) -> bool:
        return self.kind in _CALLERS

    def matches(self, other: Header) -> bool:
        """Return whether two records can describe the same span."""
        if any(mine and theirs and mine != theirs for mine, theirs in zip(self[:5], other[:5], strict=True)):
            return False
        if (self.is_shared and other.is_caller) or (other.is_shared and self.is_caller):
            return False
        are_complete = self.timestamp and self.duration and other.timestamp and other.duration
        return not are_complete or self.timestamp == other.timestamp


class RecentSpans:
    """The spans of the latest requests. Threads may share it: at worst, a race makes it forget some spans."""

    def __init__(self) -> None:
        self._current: dict[tuple[str, SpanKey], Sequence[Header]] = {}
        self._previous: dict[tuple[str, SpanKey], Sequence[Header]] = {}

    def get(self, tenant: str, key: SpanKey) -> Sequence[Header]:
        return self._current.get((tenant, key)) or self._previous.get((tenant, key), ())

    def put(self, tenant: str, key: SpanKey, spans: Sequence[Header]) -> None:
        if any(sum(map(len, span[:3])) > 512 for span in spans):  # bounds the memory
            return
        if len(self._current) >= _GENERATION_SIZE:
            self._previous, self._current = self._current, {}
        self._current[tenant, key] = tuple(spans[:4])


def find_main_record(record: Header, candidates: Iterable[Header]) -> int | None:
    """Return the index of the record that another record adds to. Equal `shared` flags decide between several."""
    matches = [(other.is_shared != record.is_shared, n) for n, other in enumerate(candidates) if record.matches(other)]
    return min(matches)[1] if matches else None


def assign_ids(span_id: bytes, parent_id: bytes, header: Header, *, has_parent: bool) -> tuple[bytes, bytes]:
    """Return the id and the parent id of a span in OTLP.

    A server is sent before its client, so the store could only link both by a correction. If the client is likely to
    follow, the server gets its final ids here. has_parent: whether the parent is in the same request. A client is sent
    before its parent or with it.
    """
    if header.is_shared and parent_id and not has_parent:
        return derive_server_id(span_id, header.service, header.timestamp), span_id
    return span_id, parent_id
