"""Reading and matching of the spans of a task, in the collector that does it."""

import time
from collections import defaultdict
from collections.abc import Mapping
from contextlib import aclosing
from typing import Any

from anyio import to_thread
from spanhouse_calls import Matching
from spanhouse_calls.environments import Environments
from spanhouse_runtime.units import DAY_S
from spanhouse_storage import QueryLimits, Store

from spanhouse_collector.background_job import DatabaseTask
from spanhouse_collector.config import RollupConfig
from spanhouse_collector.edges.task_results import TaskResult
from spanhouse_collector.edges.tasks import Task
from spanhouse_collector.internal_telemetry.metrics import CollectorMetrics


def rollup_limits(config: RollupConfig) -> QueryLimits:
    return QueryLimits(seconds=300, memory=config.memory, threads=1)


class TaskMatcher(DatabaseTask):
    def __init__(self, store: Store, config: RollupConfig, metrics: CollectorMetrics) -> None:
        super().__init__(store, rollup_limits(config))
        self._memory = config.matching
        self._metrics = metrics
        self._environments: defaultdict[str, Environments] = defaultdict(Environments)  # by tenant
        self._day = 0

    async def match(self, task: Task) -> TaskResult:
        async def read(sql: str, parameters: Mapping[str, Any]) -> bytes:
            return await self._raw(sql, tenant=task.tenant, **parameters)

        if (day := int(time.time()) // DAY_S) != self._day:
            self._environments.clear()
            self._day = day
        matching = Matching(
            read=read,
            lookback=task.lookback,
            memory=self._memory,
            announced=task.announced,
            environments=self._environments[task.tenant],
            share=task.share,
        )
        result = TaskResult()
        async with aclosing(matching.calls(task.minutes)) as parts:
            async for part in parts:
                result = await to_thread.run_sync(result.add, await TaskResult.build(part))
                del part  # the next one needs its memory
        self._metrics.edge_spans.inc(result.spans_read.total())
        return result
