"""The job with which the leading collector keeps important traces."""

from spanhouse_alerting.commits.quotes import read_incident_examples
from spanhouse_collector.background_job import BackgroundJob
from spanhouse_query import QueryConfig
from spanhouse_query.important_traces.archiver import Archiver
from spanhouse_runtime.periodic import Job
from spanhouse_runtime.priority import Priority
from spanhouse_storage import Store

_INTERVAL = 120.0  # each step reads its newest minute again, and has a fixed cost


class ArchiverJob(BackgroundJob):
    """Runs the archiver, which needs the queries of the API, among the jobs that a collector can pause."""

    def __init__(self, store: Store, config: QueryConfig, priority: Priority | None = None) -> None:
        super().__init__("keep important traces", _INTERVAL, store, store.queries.limits)
        self._archiver = Archiver(store, config, read_incident_examples, priority)
        self._before_deletion = Job(self.task, lambda: self._archiver.step(before_deletion=True))

    def is_due(self) -> bool:
        return self._archiver.is_due()

    async def step(self) -> None:
        if self.is_due():  # `spanhouse promote` may have begun while the collector was paused
            await self._archiver.step()

    async def read_oldest_data(self) -> None:
        if self.is_due():
            await self._before_deletion.attempt()
