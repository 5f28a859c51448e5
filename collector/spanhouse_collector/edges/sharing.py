"""Sharing of tasks among the collectors of a cluster, through the table `edge_tasks` (docs/adr/0007).

Each collector says that it is present. The leader of the rollup assigns tasks to the present ones, and takes exactly
one result for each task. If none arrives, it does the task itself. So a lost or repeated task changes no count.
"""

import json
import logging
import secrets
import socket
import time
from collections.abc import AsyncGenerator, Sequence
from dataclasses import asdict
from itertools import cycle

import anyio
from anyio import to_thread
from spanhouse_runtime.units import MINUTE_S
from spanhouse_runtime.varint import decode_varint
from spanhouse_storage import Store
from spanhouse_storage.leases.keepers import LEASE_LIMITS
from spanhouse_storage.leases.lease import TAKEOVER_SECONDS
from spanhouse_storage.rows import Row, encode_rows

from spanhouse_collector.background_job import BackgroundJob, DatabaseTask
from spanhouse_collector.config import RollupConfig
from spanhouse_collector.edges.task_matcher import TaskMatcher, rollup_limits
from spanhouse_collector.edges.task_results import TaskResult
from spanhouse_collector.edges.tasks import Plan, Task
from spanhouse_collector.internal_telemetry.metrics import CollectorMetrics

logger = logging.getLogger(__name__)

_PRESENCE_SECONDS = 4.0
_POLL_SECONDS = 1.0
# A collector that needs longer for the minute of a shard cannot keep up anyway.
_MAX_WAIT_SECONDS = 2 * MINUTE_S
# For so long, such a collector gets no tasks.
_SILENT_SECONDS = 10 * MINUTE_S
# If the leader ends, the others waste no more work than these plans.
_PLANS_AT_ONCE = 16

_PRESENT = """
SELECT DISTINCT collector FROM edge_tasks
WHERE kind = 'presence' AND at > now64(3) - toIntervalSecond({seconds:UInt32}) ORDER BY collector
"""
_OPEN_TASKS = """
SELECT id, max(task) AS description FROM edge_tasks
WHERE kind != 'presence' AND collector = {collector:String} AND at > now64(3) - INTERVAL 10 MINUTE
GROUP BY id HAVING countIf(kind = 'result') = 0 ORDER BY min(at), id
"""
_RESULT = "SELECT result FROM edge_tasks WHERE kind = 'result' AND id = {id:UInt64} LIMIT 1"


class _TaskTable(DatabaseTask):
    async def _insert(self, *rows: Row) -> None:
        block = encode_rows(rows, {"id": "UInt64"})
        await self._store.queries.insert("edge_tasks", tuple(rows[0]), block, limits=self._limits)

    async def _end_without_result(self, task_id: int, collector: str) -> None:
        """Tell the leader not to wait for a task, or its collector not to begin it."""
        await self._insert({"kind": "result", "collector": collector, "id": task_id})


class _ClusterJob(_TaskTable, BackgroundJob):
    def is_due(self) -> bool:
        return self._store.layout.is_cluster

    async def _has_shards(self) -> bool:
        return len(await to_thread.run_sync(self._store.shards.current)) > 1


class Presence(_ClusterJob):
    """Tells the leader of the rollup that this collector takes tasks. name: differs for each process."""

    def __init__(self, store: Store) -> None:
        super().__init__("offer to match calls", _PRESENCE_SECONDS, store, LEASE_LIMITS)
        self.name = f"{socket.gethostname()}-{secrets.token_hex(6)}"

    async def step(self) -> None:
        if await self._has_shards():
            # ClickHouse would take an equal row for a repeated insert.
            await self._insert({"kind": "presence", "collector": self.name, "id": secrets.randbits(64)})


class TaskWorker(_ClusterJob):
    """Does the tasks that the leader of the rollup has assigned to a collector. name: that of its Presence."""

    def __init__(self, store: Store, config: RollupConfig, metrics: CollectorMetrics, name: str) -> None:
        limits = rollup_limits(config)
        super().__init__("match calls for another collector", _POLL_SECONDS, store, limits)
        self._matcher = TaskMatcher(store, config, metrics)
        self._name = name
        self._done: set[int] = set()  # a lagging replica still shows these as open

    async def step(self) -> None:
        if not await self._has_shards():
            return
        rows = await self._rows(_OPEN_TASKS, collector=self._name)
        self._done.intersection_update(row["id"] for row in rows)
        for row in rows:
            if row["id"] not in self._done:
                await self._do(row["id"], row["description"])

    async def _do(self, task_id: int, description: str) -> None:
        try:
            task = Task(**json.loads(description))
            result = await to_thread.run_sync((await self._matcher.match(task)).encode)
            row = {"kind": "result", "collector": self._name, "id": task_id, "tenant": task.tenant, "result": result}
            await self._insert(row)
        except Exception:
            await self._end_without_result(task_id, self._name)
            raise
        self._done.add(task_id)


class Dispatcher(_TaskTable):
    """Gets the tasks of the leader done. name: that of its own Presence, if it has one."""

    def __init__(self, store: Store, config: RollupConfig, metrics: CollectorMetrics, name: str = "") -> None:
        super().__init__(store, rollup_limits(config))
        self._matcher = TaskMatcher(store, config, metrics)
        self._name = name
        self._turn = 0
        self._silent_until: dict[str, float] = {}  # by collector, on the monotonic clock

    async def results(self, plans: Sequence[Plan]) -> AsyncGenerator[tuple[Plan, TaskResult]]:
        """Yield each plan with the sum of the results of all its tasks."""
        for first in range(0, len(plans), _PLANS_AT_ONCE):
            batch = plans[first : first + _PLANS_AT_ONCE]
            assigned = await self._assign([task for plan in batch for task in plan.tasks if task.shards > 1])
            for plan in batch:
                total = TaskResult()
                # The leader's own tasks come first, while the others work on theirs.
                for task in sorted(plan.tasks, key=assigned.__contains__):
                    result = await self._wait(*assigned[task]) if task in assigned else None
                    total = await to_thread.run_sync(total.add, result or await self._matcher.match(task))
                yield plan, total

    async def _assign(self, tasks: Sequence[Task]) -> dict[Task, tuple[int, str]]:
        """Give tasks to the collectors in turn. Return the id and the collector of each that the leader does not do."""
        if not tasks:
            return {}
        now = time.monotonic()
        self._silent_until = {collector: until for collector, until in self._silent_until.items() if until > now}
        collectors = sorted({self._name, *await self._read_present()}.difference(self._silent_until))
        self._turn %= len(collectors)
        in_turn = cycle(collectors[self._turn :] + collectors[: self._turn])
        self._turn += len(tasks)
        # The ids give the order of the tasks.
        first_id = secrets.randbits(63)
        assigned = {
            task: (first_id + number, collector)
            for number, (task, collector) in enumerate(zip(tasks, in_turn, strict=False))
            if collector != self._name
        }
        rows = [
            {"kind": "task", "collector": collector, "id": id_, "tenant": task.tenant, "task": json.dumps(asdict(task))}
            for task, (id_, collector) in assigned.items()
        ]
        if rows:
            await self._insert(*rows)
        return assigned

    async def _wait(self, task_id: int, collector: str) -> TaskResult | None:
        """Return the result of another collector, or None if it has none."""
        deadline = time.monotonic() + _MAX_WAIT_SECONDS
        while not (answer := await self._raw(_RESULT, output="RowBinary", id=task_id)):
            if collector in self._silent_until:
                await self._end_without_result(task_id, collector)
                return None
            if time.monotonic() > deadline or collector not in await self._read_present():
                logger.warning("collector %s does not match its calls; this collector does it instead", collector)
                self._silent_until[collector] = time.monotonic() + _SILENT_SECONDS
            else:
                await anyio.sleep(_POLL_SECONDS / 2)
        size, start = decode_varint(answer, 0)
        return await to_thread.run_sync(TaskResult.decode, answer[start:]) if size else None

    async def _read_present(self) -> list[str]:
        return [row["collector"] for row in await self._rows(_PRESENT, seconds=int(TAKEOVER_SECONDS))]
