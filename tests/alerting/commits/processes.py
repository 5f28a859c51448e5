"""Processes with journals on one store, and a simple record for them."""

from __future__ import annotations

from dataclasses import dataclass
from typing import ClassVar

from spanhouse_alerting.commits import Journal
from spanhouse_alerting.records.notification import Notification, NotificationPart
from spanhouse_alerting.records.record import Record
from spanhouse_runtime.units import unix_milliseconds
from spanhouse_storage.leases.lease import TAKEOVER_SECONDS

from tests.support.replicas import Replica

TENANT = "shop"


@dataclass(frozen=True)
class Item(Record):
    kind: ClassVar[str] = "item"

    name: str
    value: int = 0
    until: int | None = None

    @property
    def key(self):
        return self.name

    @property
    def expires_at(self):
        return self.until


class Process(Journal):
    """A journal whose monotonic clock only the test advances. now: fixed time of its wall clock, if not None."""

    def __init__(self, replica, *, now=None, offset=0, is_only_process=False):
        self.replica, self.now, self.time = replica, now, 0.0
        super().__init__(
            replica,
            [Item, Notification, NotificationPart],
            is_only_process=is_only_process,
            clock=lambda: unix_milliseconds() + offset if self.now is None else self.now,
            monotonic=lambda: self.time,
        )

    @property
    def values(self):
        return {name: item.value for name, item in self.states[TENANT][Item].items()}

    async def refreshed_values(self):
        await self.refresh()
        return self.values

    async def commit_values(self, **values):
        await self.commit({TENANT: [Item(name, value) for name, value in values.items()]})

    async def take_over(self):
        await self.refresh()
        self.time += TAKEOVER_SECONDS
        assert await self.try_to_lead()


class Cluster:
    def __init__(self, store, pool):
        self.store, self.pool = store, pool

    def process(self, **options):
        return Process(Replica(self.store, self.pool), **options)

    async def leader(self, **options):
        process = self.process(**options)
        assert await process.try_to_lead()
        return process

    async def loaded_values(self, **options):
        """Return what a new process loads."""
        return await self.process(**options).refreshed_values()

    async def age_epochs(self, days):
        await self.pool.execute(f"ALTER TABLE leases UPDATE at = at - INTERVAL {days} DAY WHERE true")

    def count(self, rows):
        return self.store.rows(f"SELECT count() AS n FROM {rows}")[0]["n"]
