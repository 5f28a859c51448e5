"""Storing of the edges of some minutes, once the results of all their tasks are added up (docs/adr/0007)."""

from collections.abc import Sequence

from anyio import to_thread
from spanhouse_calls import MatchedEdges
from spanhouse_calls.addresses import find_addresses
from spanhouse_calls.rollup_tables import MINUTE_COLUMNS, encode_minutes
from spanhouse_runtime.units import DAY_S, MINUTE_S
from spanhouse_storage import QueryLimits, Store

from spanhouse_collector.background_job import DatabaseTask
from spanhouse_collector.edges.peer_budget import PeerBudget, follow_budget
from spanhouse_collector.edges.peer_names import PeerNames
from spanhouse_collector.edges.resources import ResourceRollup
from spanhouse_collector.edges.task_results import TaskResult


class Publisher(DatabaseTask):
    """Does what needs the counts of whole minutes: learns addresses, joins rare peers, and activates the edges."""

    def __init__(self, store: Store, limits: QueryLimits) -> None:
        super().__init__(store, limits)
        self._peer_names = PeerNames(store, limits)
        self._resources = ResourceRollup(store, limits)
        self._budgets: dict[str, PeerBudget] = {}  # by tenant
        self._budget_day = 0

    async def publish(
        self, tenant: str, minutes: Sequence[int], result: TaskResult, *, version: int, now: int
    ) -> MatchedEdges:
        """Store a version of some minutes of a result, and return what was stored. now: unix milliseconds."""
        addresses = await to_thread.run_sync(find_addresses, result.answers)
        budget = await self._budget_of(tenant, minutes[-1] + MINUTE_S, now)
        edges = await to_thread.run_sync(budget.apply, result.edges, addresses)
        matched = MatchedEdges([edges], waiting=0, addresses=addresses)
        await self._peer_names.save(tenant, matched)
        resource_edges = await to_thread.run_sync(follow_budget, result.resource_edges, result.edges, edges)
        await self._resources.save(tenant, minutes, resource_edges, version)
        # One block has the edges of all tasks and the rows that activate them, so no reader sees a part of a minute.
        rows = await to_thread.run_sync(encode_minutes, [edges], minutes, tenant, version)
        await self._store.queries.insert("service_edges_1m", MINUTE_COLUMNS, rows, limits=self._limits)
        return matched

    async def _budget_of(self, tenant: str, time: int, now: int) -> PeerBudget:
        if (day := now // 1000 // DAY_S) != self._budget_day:
            self._budgets, self._budget_day = {}, day
        if tenant not in self._budgets:
            self._budgets[tenant] = await PeerBudget(self._store, self._limits).load(tenant, time)
        return self._budgets[tenant]
