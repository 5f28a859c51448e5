"""Endpoint that notifies open web pages of new data and of changes in alerting, by server-sent events."""

import time
from collections import OrderedDict
from collections.abc import AsyncGenerator, Callable
from contextlib import suppress
from typing import NamedTuple

import anyio
import orjson
from spanhouse_access.roles import Action
from spanhouse_storage import Store, StoreError
from starlette.responses import Response

from spanhouse_query.alerts_source import AlertsSource
from spanhouse_query.http_api.endpoint import Endpoint, RequestContext
from spanhouse_query.http_api.event_stream import (
    KEEP_ALIVE,
    KEEP_ALIVE_SECONDS,
    MEDIA_TYPES,
    EventStream,
    StopsWithin,
    StreamParameters,
    format_event,
)
from spanhouse_query.store_access.damage import summarize_damage

# Returns a number that changes with each insert. It exists if only this process inserts.
type CountInserts = Callable[[], int]
type Freshness = dict[str, str | None]

_INTERVAL = 1.0
_MAX_TENANTS = 1000
_NEWEST = """
SELECT
    (SELECT toUnixTimestamp64Milli(max(last_seen)) FROM resources WHERE tenant = {tenant:String}) AS spans,
    (SELECT toUnixTimestamp64Milli(max(last_seen)) FROM metric_series WHERE tenant = {tenant:String}) AS metrics,
    %s AS logs,
    %s AS first
"""
# It does not change, so it is only read until the tenant has data.
_FIRST_ARRIVAL = """(SELECT toUnixTimestamp64Milli(min(first_seen)) FROM (
    SELECT first_seen FROM resources WHERE tenant = {tenant:String}
    UNION ALL SELECT first_seen FROM log_resources WHERE tenant = {tenant:String}))"""
# Live tail follows this time. The bound lets an index skip all older rows.
_LOGS_STORED = """(SELECT toUnixTimestamp64Milli(max(stored)) FROM log_arrivals
    WHERE tenant = {tenant:String} AND stored >= fromUnixTimestamp64Milli({logs:Int64}, 'UTC'))"""


class _Entry(NamedTuple):
    """The times of a tenant in milliseconds or 0, and the clock and the counts of writes before they were read."""

    times: dict[str, int]
    read_at: float = 0.0
    inserts: int | None = None
    log_writes: int | None = None


class FreshnessCache:
    """Times at which the newest data of each tenant arrived. They are read from the store at most twice a second."""

    def __init__(self, store: Store, count_inserts: CountInserts | None = None) -> None:
        self._store = store
        self._count_inserts = count_inserts
        self._lock = anyio.Lock()
        self._entries: OrderedDict[str, _Entry] = OrderedDict()

    async def get(self, tenant: str) -> Freshness:
        """Return when the newest spans, metrics and logs of a tenant arrived, in nanoseconds since 1970.

        The result is like `{"spans": "1767182400000000000", "metrics": None, "logs": None}`, and `first` is when the
        first data arrived. `spans` also changes with new metrics, because both update the times of resources, and
        nothing else records the arrival of all spans. Raises StoreError.
        """
        async with self._lock:
            entry = self._entries.pop(tenant, _Entry({}))
            inserts = self._count_inserts() if self._count_inserts else None
            may_have_changed = inserts is None or inserts != entry.inserts
            if not entry.times or (may_have_changed and time.monotonic() - entry.read_at >= _INTERVAL / 2):
                log_writes = self._store.write_count("log_arrivals")
                has_same_logs = log_writes is not None and log_writes == entry.log_writes
                logs, first = entry.times.get("logs") or 0, entry.times.get("first") or 0
                first_sql = "{first:Int64}" if first else _FIRST_ARRIVAL
                sql = _NEWEST % ("{logs:Int64}" if has_same_logs else _LOGS_STORED, first_sql)
                values = {"tenant": tenant, "logs": logs, "first": first}
                (row,) = (await self._store.queries.rows(sql, values)).rows
                entry = _Entry(row, time.monotonic(), inserts, log_writes)
            self._entries[tenant] = entry
            content = {name: str(ms * 1_000_000) if ms else None for name, ms in entry.times.items()}
            if len(self._entries) > _MAX_TENANTS:
                self._entries.popitem(last=False)
            if damage := summarize_damage(self._store.damage.entries):
                content["damage"] = damage.message
            since = self._store.history_since
            return content | {"history_since": str(since * 10**9)} if since else content


async def stream(
    freshness: FreshnessCache,
    alerts: AlertsSource | None,
    stops_within: StopsWithin,
    context: RequestContext,
    parameters: StreamParameters,
) -> Response:
    end = parameters.deadline()
    return EventStream(_events(freshness, alerts, context.reader.tenant, stops_within, end), context.admission, end)


async def _events(
    freshness: FreshnessCache, alerts: AlertsSource | None, tenant: str, stops_within: StopsWithin, end: float
) -> AsyncGenerator[bytes]:
    """Generate an event at once and after each change. Comments keep the connection alive."""
    last_content, last_sent = b"", time.monotonic()
    arrivals: Freshness = {"spans": None, "metrics": None, "logs": None, "first": None}
    while True:
        with suppress(StoreError):  # the next query may succeed, and alerting reports a store that is unavailable
            arrivals = await freshness.get(tenant)
        content = orjson.dumps({**arrivals, "alerts": alerts.revision(tenant) if alerts else None})
        is_new = content != last_content
        if is_new or time.monotonic() - last_sent >= KEEP_ALIVE_SECONDS:
            yield format_event("changed", content) if is_new else KEEP_ALIVE
            last_content, last_sent = content, time.monotonic()
        remaining = end - time.monotonic()
        if remaining <= 0 or await stops_within(min(_INTERVAL, remaining)):
            return


ENDPOINTS = [
    Endpoint(
        "GET /stream",
        stream,
        "Notifications of new data and of changes in alerting, as server-sent events",
        Action.READ,
        media_types=MEDIA_TYPES,
        is_query=False,
        signals=(),
    ),
]
