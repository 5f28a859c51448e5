"""The searches for the causes of a tenant's incidents, which run beside the evaluation of its rules."""

import asyncio
from collections.abc import Callable

from spanhouse_runtime.background import stop_tasks
from spanhouse_runtime.units import SECOND_MS

from spanhouse_alerting.incidents.examination import Agenda, Examination, examine, next_examination, plan_examination
from spanhouse_alerting.incidents.incident import Incident
from spanhouse_alerting.leader.graph_cache import GraphCache
from spanhouse_alerting.leader.harm_timer import HarmTimer
from spanhouse_alerting.records.state import TenantState
from spanhouse_alerting.runtime import Runtime


class Examiner:
    """Runs at most one first attempt and one retry at a time, so that long retries do not delay new incidents.

    Beside them, it keeps the call graph and the times of harm current. It stores nothing. An incident remains due until
    a round commits its result, also for the next leader.
    """

    def __init__(self, runtime: Runtime, tenant: str, on_result: Callable[[], None]) -> None:
        self._runtime = runtime
        self._tenant = tenant
        self._on_result = on_result
        self._tasks: dict[bool, asyncio.Task[Examination]] = {}  # by whether it is a retry
        self.graphs = GraphCache(runtime, tenant, on_result)
        self.harm = HarmTimer(runtime, tenant, on_result)

    def start_due(self, state: TenantState, now: int) -> None:
        self.graphs.start_due(state, now)
        self.harm.start_due(state, now)
        for is_retry in (False, True):
            if is_retry not in self._tasks and (agenda := plan_examination(state, now, is_retry=is_retry)):
                task = self._tasks[is_retry] = asyncio.create_task(self._examine(agenda, is_retry), name="examination")
                task.add_done_callback(lambda _: self._on_result())

    def next_due(self, state: TenantState) -> int | None:
        """Return when `start_due` next starts something, unless a running examination ends before."""
        incidents = (incident for incident in state[Incident].values() if bool(incident.failures) not in self._tasks)
        return min((at for at in map(next_examination, incidents) if at is not None), default=None)

    def take_results(self) -> list[Examination]:
        return [self._tasks.pop(is_retry).result() for is_retry, task in list(self._tasks.items()) if task.done()]

    async def wait(self, seconds: float | None = None) -> bool:
        """Wait for a result, and return whether there is one."""
        tasks: list[asyncio.Task[object]] = [*self._tasks.values(), *filter(None, [self.graphs.task, self.harm.task])]
        if not tasks:
            return False
        done, _ = await asyncio.wait(tasks, timeout=seconds, return_when=asyncio.FIRST_COMPLETED)
        return bool(done)

    async def stop(self) -> None:
        tasks, self._tasks = self._tasks, {}
        await stop_tasks(*tasks.values(), *filter(None, [self.graphs.task, self.harm.task]))

    async def _examine(self, agenda: Agenda, is_retry: bool) -> Examination:
        runtime, options = self._runtime, self._runtime.options
        async with runtime.retry_slot if is_retry else runtime.examination_slot:
            await options.priority.give_way()
            start, now = options.monotonic(), options.clock()
            examination = await examine(runtime.queries(self._tenant), agenda, self.graphs.graph(now), now)
            examination.cost = round((options.monotonic() - start) * SECOND_MS)
            return examination
