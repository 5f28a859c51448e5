"""The current version of each record, in memory."""

import heapq
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field

from spanhouse_alerting.commits.notification_parts import join_notification, split_notification
from spanhouse_alerting.records.notification import Notification
from spanhouse_alerting.records.record import PastVersion, Record
from spanhouse_alerting.records.state import TenantState

NEVER = 2**63 - 1
# For this time after a record has expired, an older version that arrives late does not bring it back.
_REMEMBER_EXPIRED = 86_400_000


@dataclass(slots=True)
class Version:
    """A version of a record. It replaces those with a smaller `(number, batch)`.

    number: the time from which it is valid, unless that is not later than the previous number. batch: id of its insert.
    """

    tenant: str
    record: Record
    number: int
    batch: int
    key: str = field(init=False)
    expires_at: int = field(init=False)

    def __post_init__(self) -> None:
        # Versions are created in worker threads, and applied on the event loop.
        expires_at = self.record.expires_at
        self.key, self.expires_at = self.record.key, NEVER if expires_at is None else max(0, min(expires_at, NEVER))


class CurrentRecords:
    """The states of all tenants. They do not depend on the order in which versions are applied."""

    def __init__(self) -> None:
        self.states: defaultdict[str, TenantState] = defaultdict(TenantState)
        self._orders: dict[tuple[str, str, str], tuple[int, int, int]] = {}  # number, batch and expiry
        self._expiries: list[tuple[int, str]] = []  # a heap
        self._next_sweep = 0

    def next_versions(self, changes: Mapping[str, Sequence[Record]], batch: int, now: int) -> list[Version]:
        """Return versions that replace the known ones, even if these came from a process whose clock is ahead."""
        records = {(tenant, record.kind, record.key): record for tenant in changes for record in changes[tenant]}
        for (tenant, _, _), record in list(records.items()):
            if isinstance(record, Notification):
                parts = split_notification(record, self.states.get(tenant) or TenantState())
                records |= {(tenant, part.kind, part.key): part for part in parts}
        timed = [
            (change.at, tenant, change.record) if isinstance(change, PastVersion) else (NEVER, tenant, change)
            for (tenant, _, _), change in records.items()
        ]
        numbers: dict[tuple[str, str, str], int] = {}
        versions = []
        for at, tenant, record in sorted(timed, key=lambda change: change[0]):
            identity = tenant, record.kind, record.key
            previous = numbers.get(identity, self._orders.get(identity, (0,))[0])
            numbers[identity] = max(min(at, now), previous + 1)
            versions.append(Version(tenant, record, numbers[identity], batch))
        return versions

    def apply(self, versions: Iterable[Version]) -> set[str]:
        """Apply the versions that are newer than the known ones, and return their tenants."""
        tenants = set()
        # Notifications come last, because they need their parts.
        for version in sorted(versions, key=lambda version: version.record.kind == Notification.kind):
            identity = (version.tenant, version.record.kind, version.key)
            order = (version.number, version.batch, version.expires_at)
            if order > self._orders.get(identity, ()):
                self._orders[identity] = order
                state, record = self.states[version.tenant], version.record
                if type(record) is Notification and record.outcome == "due" and record.omitted_alerts:
                    record = join_notification(record, state)
                state.put(version.key, record)
                tenants.add(version.tenant)
                if order[2] != NEVER:
                    heapq.heappush(self._expiries, (order[2], version.tenant))
        return tenants

    def clear(self) -> None:
        self.states.clear()
        self._orders.clear()
        self._expiries.clear()

    def remove_expired(self, now: int) -> None:
        tenants = set()
        while self._expiries and self._expiries[0][0] <= now:
            tenants.add(heapq.heappop(self._expiries)[1])
        for tenant in tenants:
            self.states[tenant].remove_expired(now)
        if now >= self._next_sweep:
            self._next_sweep = now + _REMEMBER_EXPIRED
            oldest = now - _REMEMBER_EXPIRED
            self._orders = {key: order for key, order in self._orders.items() if max(order[0], order[2]) > oldest}
