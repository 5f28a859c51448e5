"""What each tenant has in the WAL. This decides in which lane a request goes, and for which segments a query waits.

Tenants share segments, because each insert has a fixed cost. But none should wait behind the backlog of another. So
the WAL has lanes, each with its own open segment, and the lanes take turns. A tenant that has a whole segment of data
in a lane owns it, and all others use the first lane without an owner:

    shop, blog and wiki send little    lane 0: shop, blog, wiki
    shop floods                        lane 0: shop    lane 1: blog, wiki
    blog floods too                    lane 0: shop    lane 1: blog          lane 2: wiki

The files do not record their lanes.
"""

import asyncio
import time
from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass, field

from spanhouse_storage.ingest.frame import Frame

from spanhouse_collector.write_ahead_log.segment import Segment

_MAX_LANES = 16  # each has a thread; further tenants share the last one
_MAX_BACKLOG_WITH_IDS = 8  # times `segment_bytes`, of one tenant; the trace ids of more would need too much memory


@dataclass(slots=True)
class Content:
    """Requests of one tenant.

    size: their bytes in the WAL.
    arrival: of the first, in unix nanoseconds.
    earliest: no item is older, in unix nanoseconds.
    trace_ids: one after the other, or None if they are unknown.
    """

    size: int
    arrival: int
    earliest: int = 0
    trace_ids: bytearray | None = None

    def add(self, other: Content) -> None:
        self.size += other.size
        self.arrival = min(self.arrival, other.arrival)
        self.earliest = min(self.earliest, other.earliest)
        if self.trace_ids is None or other.trace_ids is None:
            self.trace_ids = None
        else:
            self.trace_ids += other.trace_ids

    def may_have(self, until: int | None, trace_ids: Collection[bytes]) -> bool:
        """Return False if no item is before a time, or of some traces. An id can be a prefix."""
        if trace_ids:
            return self.trace_ids is None or any(id_ in self.trace_ids for id_ in trace_ids)
        return until is None or self.earliest < until


def summarize_frames(frames: Iterable[Frame]) -> dict[str, Content]:
    """Return what the headers of a file tell about the requests of each tenant."""
    contents: dict[str, Content] = {}
    for frame in frames:
        contents.setdefault(frame.tenant, Content(0, frame.received_at)).size += frame.end - frame.start
    return contents


@dataclass(eq=False, slots=True)
class Batch:
    """The requests of a segment, until it and all its replacements are stored. Times are by the monotonic clock."""

    lane: int
    tenants: dict[str, Content] = field(default_factory=dict)
    opened_at: float = field(default_factory=time.monotonic)
    sealed_at: float | None = None
    is_stored: asyncio.Event = field(default_factory=asyncio.Event)

    @property
    def queued_seconds(self) -> float:
        return 0.0 if self.sealed_at is None else time.monotonic() - self.sealed_at


class Contents:
    """The contents of the open segments and of the sealed ones. All callers must use the same event loop."""

    def __init__(self, segment_bytes: int) -> None:
        self._segment_bytes = segment_bytes
        self._open: dict[int, Batch] = {}
        self._sealed: dict[Segment, Batch] = {}
        self._lane_bytes: defaultdict[int, Counter[str]] = defaultdict(Counter)
        self._owners: dict[int, str] = {}

    def choose_lane(self, tenant: str) -> int:
        for lane, owner in self._owners.items():
            if owner == tenant:
                return lane
        return next((lane for lane in range(_MAX_LANES) if lane not in self._owners), _MAX_LANES - 1)

    def add(self, lane: int, tenant: str, content: Content) -> None:
        """Record a request that was written to the open segment of a lane."""
        if lane not in self._open:
            self._open[lane] = Batch(lane)
        self._add(self._open[lane], tenant, content)

    def seal(self, lane: int, segment: Segment) -> None:
        batch = self._sealed[segment] = self._open.pop(lane)
        batch.sealed_at = time.monotonic()

    def add_file(self, segment: Segment, contents: Mapping[str, Content]) -> int:
        """Record a segment of an earlier process or from quarantine, and return its lane."""
        main_tenant = max(contents, key=lambda tenant: contents[tenant].size)
        batch = self._sealed[segment] = Batch(self.choose_lane(main_tenant), sealed_at=time.monotonic())
        for tenant, content in contents.items():
            self._add(batch, tenant, content)
        return batch.lane

    def replace(self, segment: Segment, replacements: Iterable[Segment]) -> Counter[str]:
        """Record that a segment is stored or replaced. Return the bytes of each tenant that have left the WAL."""
        batch = self._sealed.pop(segment, None) or Batch(0)  # an operator may have queued the same file twice
        self._sealed |= dict.fromkeys(replacements, batch)
        if batch in self._sealed.values():
            return Counter()
        batch.is_stored.set()
        sizes = Counter({tenant: content.size for tenant, content in batch.tenants.items()})
        self._lane_bytes[batch.lane] -= sizes
        self._owners.pop(batch.lane, None)
        for tenant, _ in self._lane_bytes[batch.lane].most_common(1):
            self._claim_lane(batch.lane, tenant)
        return sizes

    def find(self, tenant: str | None) -> list[tuple[Batch, Content]]:
        """Return what a tenant, or any, has in the WAL."""
        batches = (*self._sealed.values(), *self._open.values())
        if tenant is None:
            return [(batch, content) for batch in batches for content in batch.tenants.values()]
        return [(batch, batch.tenants[tenant]) for batch in batches if tenant in batch.tenants]

    def _add(self, batch: Batch, tenant: str, content: Content) -> None:
        self._lane_bytes[batch.lane][tenant] += content.size
        if self._lane_bytes[batch.lane][tenant] > _MAX_BACKLOG_WITH_IDS * self._segment_bytes:
            content.trace_ids = None
        if tenant in batch.tenants:
            batch.tenants[tenant].add(content)
        else:
            batch.tenants[tenant] = content
        self._claim_lane(batch.lane, tenant)

    def _claim_lane(self, lane: int, tenant: str) -> None:
        if self._lane_bytes[lane][tenant] >= self._segment_bytes:
            self._owners.setdefault(lane, tenant)
