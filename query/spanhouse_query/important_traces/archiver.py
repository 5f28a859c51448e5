"""The periodic work: mark important traces soon after they arrive, and copy them with what arrives later.

A step stores marks, then copies, then its progress. So the next step completes one that was interrupted.
"""

import logging
import time
from collections.abc import Awaitable, Callable, Collection, Mapping
from contextlib import AbstractContextManager
from dataclasses import replace

from spanhouse_runtime.priority import Priority
from spanhouse_runtime.units import DAY_NS, HOUR_S, MINUTE_NS, MINUTE_S, SECOND_NS
from spanhouse_storage import QueryPool, QueryTimeout, QueryTooLarge, Store
from spanhouse_storage.retention.expiry import expiry_time
from spanhouse_storage.table_watch import TableWatch

from spanhouse_query.config import QueryConfig
from spanhouse_query.filters.log_filter import LOGS_IN_RANGE
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.tenant_queries import TenantQueries
from spanhouse_query.important_traces.copying import (
    ANY_TIME,
    AUTOMATIC,
    PINNED,
    CopyLimits,
    copy_traces,
    read_originals,
)
from spanhouse_query.important_traces.marks import Mark, read_marks, write_marks
from spanhouse_query.important_traces.pinned_rows import flag_pinned_rows
from spanhouse_query.important_traces.progress import Progress
from spanhouse_query.important_traces.selection import select_traces
from spanhouse_query.store_access.query_cache import QueryCache
from spanhouse_query.store_access.reader import Reader
from spanhouse_query.store_access.time_range import SPANS_IN_RANGE, TimeRange, range_parameters
from spanhouse_query.traces.copies import OF_TRACES
from spanhouse_query.traces.extent import bind_trace_ids

type ReadExamples = Callable[[QueryPool, int], Awaitable[Mapping[str, Collection[str]]]]

logger = logging.getLogger(__name__)

_QUERY_SECONDS = 30
# For each step, so that an upgrade or an import does not slow down the ingest.
_BACKLOG_SECONDS = 12.0
_DELETION_DELAY_SECONDS = 30.0  # the disk fills meanwhile
_COMMIT_SECONDS = 5 * MINUTE_S

# With OR instead of UNION, neither the partitions nor the index of reasons would be used.
_IS_MARKED = f"""trace_id IN (
    SELECT trace_id FROM important_traces WHERE tenant = {{tenant:String}} AND reason IN ('pinned', 'incident')
    UNION ALL
    SELECT trace_id FROM important_traces WHERE tenant = {{tenant:String}}
        AND ts >= fromUnixTimestamp64Nano({{from:Int64}} - {DAY_NS}, 'UTC')
        AND ts <= fromUnixTimestamp64Nano({{to:Int64}} + {DAY_NS}, 'UTC')
)"""
_TENANTS_WITH_PINS_SQL = "SELECT DISTINCT tenant FROM important_traces WHERE reason = 'pinned'"
_MARKED_IN_WINDOW_SQL = f"""
SELECT lower(hex(trace_id)) AS id FROM spans_v2 WHERE {SPANS_IN_RANGE} AND {_IS_MARKED} GROUP BY trace_id
UNION ALL
SELECT lower(hex(trace_id)) AS id FROM logs WHERE {LOGS_IN_RANGE} AND {_IS_MARKED} GROUP BY trace_id
"""


class Archiver:
    """Keeps the important traces of all tenants. One process of a store should run it.

    read_examples: returns the example traces of incidents by tenant, given a time in Unix seconds. Alerting has it.
    priority: that of the rules in this process.
    """

    def __init__(
        self, store: Store, config: QueryConfig, read_examples: ReadExamples, priority: Priority | None = None
    ) -> None:
        self._priority = priority or Priority()
        self._store = store
        self._config = config
        self._read_examples = read_examples
        self._pool = store.open_pool(1, replace(store.queries.limits, seconds=_QUERY_SECONDS, rows=0, threads=1))
        self._cache = QueryCache(max_bytes=1 << 20)
        self._progress = Progress(self._pool)
        self._watch = TableWatch(store, "red_1h", "log_arrivals", "log_counts_1m", "alert_changes")
        self._incidents_since = 0
        self._pins_due_at = 0.0

    def is_due(self) -> bool:
        if self._store.history_since:  # `spanhouse promote` has not copied the marks yet
            return False
        return bool(self._progress.pending) or self._watch.has_changed()

    async def step(self, *, before_deletion: bool = False) -> None:
        """Work on the newest data first, or on the oldest and for longer if that is about to be deleted."""
        limit = _DELETION_DELAY_SECONDS if before_deletion else _BACKLOG_SECONDS
        self._watch.begin()
        now = int(time.time())
        since = max(expiry_time(self._store, now) - self._config.retention.spans, self._store.size_cutoff)
        await self._keep_incident_examples(max(since, self._incidents_since if self._incidents_since < now else 0))
        self._incidents_since = now - _COMMIT_SECONDS
        await self._check_pins()
        await self._progress.find_hours(since)
        backlog_seconds = 0.0
        for hour, tenant in sorted(self._progress.pending, reverse=not before_deletion):
            start, is_backlog = time.monotonic(), hour < now - 2 * HOUR_S
            if backlog_seconds > limit:
                return
            for sizes in await self._progress.find_windows(tenant, hour):
                if not before_deletion:
                    await self._priority.give_way()
                await self._keep_window(tenant, sizes)
                if is_backlog and backlog_seconds + time.monotonic() - start > limit:
                    return
            backlog_seconds += time.monotonic() - start if is_backlog else 0
            self._progress.pending.remove((hour, tenant))
        self._watch.confirm()

    def _context(self, tenant: str) -> AbstractContextManager[RequestContext]:
        queries = TenantQueries(self._store, tenant, self._config, self._cache, pool=self._pool)
        return queries.context(int(time.time() * 1000))

    async def _check_pins(self) -> None:
        """Exempt the rows from the retention that pins have got later, or that an interruption has left out."""
        if time.monotonic() < self._pins_due_at:
            return
        for row in (await self._pool.rows(_TENANTS_WITH_PINS_SQL)).rows:
            with self._context(row["tenant"]) as context:
                await flag_pinned_rows(context.reader)
        self._pins_due_at = time.monotonic() + HOUR_S

    async def _keep_incident_examples(self, since: int) -> None:
        examples = await self._read_examples(self._pool, since)
        for tenant, trace_ids in examples.items():
            with self._context(tenant) as context:
                reader = context.reader
                marks = await read_marks(reader, OF_TRACES, trace_ids=bind_trace_ids(trace_ids))
                done = {mark.id for mark in marks if mark.reason == "incident"}
                traces = await read_originals(reader, set(trace_ids) - done)
                await _copy(reader, traces, AUTOMATIC, ANY_TIME)  # first, because here the marks are the progress
                await write_marks(reader, [Mark(key, "incident", trace.start) for key, trace in traces.items()])

    async def _keep_window(self, tenant: str, sizes: Mapping[int, int]) -> None:
        window = TimeRange(min(sizes) * SECOND_NS, max(sizes) * SECOND_NS + MINUTE_NS)
        with self._context(tenant) as context:
            reader = context.reader
            try:
                marks = await select_traces(context, window)
            except (QueryTooLarge, QueryTimeout) as error:  # a repetition would block all other data
                logger.warning("cannot select important traces of %d minutes, skipping them: %s", len(sizes), error)
                marks = []
            await write_marks(reader, marks)
            if ids := {row["id"] for row in await reader.rows(_MARKED_IN_WINDOW_SQL, range_parameters(window))}:
                marks += await read_marks(reader, OF_TRACES, trace_ids=bind_trace_ids(ids))
            pinned = {mark.id for mark in marks if mark.reason == "pinned"}
            await _copy(reader, pinned, PINNED, window)
            await _copy(reader, {mark.id for mark in marks} - pinned, AUTOMATIC, window)
        await self._progress.record(tenant, sizes)


async def _copy(reader: Reader, trace_ids: Collection[str], limits: CopyLimits, log_range: TimeRange) -> None:
    for trace_id in await copy_traces(reader, trace_ids, limits, log_range):
        logger.warning("cannot copy the important trace %s within the limits of a query, skipping it", trace_id)
