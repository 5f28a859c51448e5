"""The tasks into which the rollup divides the matching of due minutes (docs/adr/0007)."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from spanhouse_calls.parts import TraceShare, group_minutes
from spanhouse_runtime.units import HOUR_S, MINUTE_S

from spanhouse_collector.background_job import DatabaseTask
from spanhouse_collector.edges.announced_spans import AnnouncedSpans
from spanhouse_collector.edges.units import Unit, Window, split_into_windows

MIN_SHARD_SPANS = 5000
"""With fewer spans on a shard, its own statements would cost more than matching them."""

_MAX_WINDOW = 30 * MINUTE_S
# Quiet minutes are published together, and a busy one does not wait for others.
_MAX_WINDOW_SPANS = 150_000
# A span can be dated an hour after its arrival, and collectors learn of a new shard some time after it is added.
_GROWTH_MARGIN = 2 * HOUR_S
_SHARDS = "SELECT max(length(names)) AS shards, toUnixTimestamp(max(since)) AS since FROM shards"


@dataclass(frozen=True, slots=True, kw_only=True)
class Task:
    """The matching of the traces that belong on one shard, in some minutes of a tenant. Any collector can do it.

    announced: estimated number of its spans. The other fields are those of Matching and TraceShare.
    """

    tenant: str
    minutes: Sequence[int]
    lookback: int
    announced: int
    shard: int = 0
    shards: int = 1
    placed_since: int | None = None

    @property
    def share(self) -> TraceShare:
        return TraceShare(shard=self.shard, shards=self.shards, placed_since=self.placed_since)


@dataclass(frozen=True, slots=True)
class Plan:
    """Minutes that are published together once all their tasks are done. announced: their spans by minute."""

    window: Window
    announced: Mapping[int, int]
    tasks: Sequence[Task]


class Planner(DatabaseTask):
    """Divides minutes into tasks. Each trace belongs to exactly one task, also while the number of shards changes."""

    async def plan(self, due: Sequence[Unit], lookback: int, spans: AnnouncedSpans) -> list[Plan]:
        """Return the plans for sorted minutes. lookback: in minutes."""
        shards, placed_since = await self._read_shards() if due else (1, None)
        plans = []
        for whole in split_into_windows(due, MINUTE_S, _MAX_WINDOW):
            announced = await spans.count(whole)
            for minutes in map(list, group_minutes(whole.starts, announced, _MAX_WINDOW_SPANS)):
                window = Window(whole.tenant, minutes, minutes[-1] + MINUTE_S)
                total = sum(announced.get(minute, 0) for minute in minutes)
                count = shards if total >= shards * MIN_SHARD_SPANS else 1
                # Spans that were not found may be on another shard than expected.
                is_waiting = any((window.tenant, minute) in spans.waiting for minute in minutes)
                since = placed_since if count > 1 and not is_waiting else None
                tasks = [
                    Task(
                        tenant=window.tenant,
                        minutes=tuple(minutes),
                        lookback=lookback,
                        announced=total // count,
                        shard=shard,
                        shards=count,
                        placed_since=since,
                    )
                    for shard in range(count)
                ]
                plans.append(Plan(window, announced, tasks))
        return plans

    async def _read_shards(self) -> tuple[int, int | None]:
        """Return the number of shards, and the time from which all spans were divided among so many."""
        if not self._store.layout.is_cluster:
            return 1, None
        (row,) = await self._rows(_SHARDS)
        return max(1, row["shards"]), row["since"] + _GROWTH_MARGIN
