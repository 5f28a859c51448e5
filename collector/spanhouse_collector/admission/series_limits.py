"""Limits on the number of series that a metric may have, which the receiver applies before it responds."""

import math
import threading
import time
import uuid
from collections import Counter, defaultdict
from dataclasses import replace

from spanhouse_storage import QueryLimits, Store
from spanhouse_storage.ingest.series_limits import FULL_METRICS, KNOWN_SERIES, RECORD_REFUSALS, bind_refusals
from spanhouse_storage.table_watch import TableWatch
lazy import spanhouse_native

from spanhouse_collector.background_job import BackgroundJob
from spanhouse_collector.signals import ValidationResult
from spanhouse_collector.validation.request import ValidRequest

_INTERVAL = 15.0
_EXPIRY_INTERVAL = 60.0  # while a metric may be full, because its series also expire without new points
_MAX_LIMITED_SERVICES = 1000
_LIMITS = QueryLimits(seconds=60, threads=1)

# Both numbers come from the metadata of parts.
_MAY_BE_FULL = """
SELECT (SELECT count() FROM metric_series) >= {max_series:UInt64} OR (SELECT count() FROM metric_limits) > 0 AS result
"""
_IS_LIVING = "last_seen >= now() - INTERVAL 10 MINUTE"
_FULL = f"""
SELECT tenant, metric FROM metric_series WHERE {_IS_LIVING}
GROUP BY tenant, metric HAVING uniqExact(series) >= {{max_series:UInt64}}
"""  # noqa: S608
_IS_LIMITED = f"SELECT 1 FROM ({_FULL}) UNION ALL SELECT 1 FROM metric_limits FINAL WHERE is_full"  # noqa: S608
# If the services of a full metric shared its series fairly, small ones would keep what they have, and the others would
# get equal shares. Services that have such a share get no new series. If these are very many, their names are probably
# ids, so unknown services get none either.
# Only changes are written. They replace the previous rows even if the clock was set back.
_UPDATE_LIMITS = f"""
INSERT INTO metric_limits (tenant, metric, is_full, services, at)
SELECT tenant, metric, max(over) AS is_full, anyIf(names, over) AS services,
    greatest(now64(3, 'UTC'), (SELECT max(at) FROM metric_limits) + INTERVAL 1 MILLISECOND)
FROM
(
    WITH
        arraySort(groupArray(living)) AS counts,
        arrayMax(
            (own, through, place) -> ({{max_series:UInt64}} - (through - own)) / (length(counts) - place + 1),
            counts, arrayCumSum(counts), arrayEnumerate(counts)) AS share,
        arraySort(arrayFilter(pair -> pair.2 >= share, groupArray((service, living))).1) AS largest
    SELECT tenant, metric, true AS over,
        if(share <= 1 OR length(largest) > {_MAX_LIMITED_SERVICES}, [], largest) AS names
    FROM
    (
        SELECT tenant, metric, if(namespace = '', name, concat(namespace, '/', name)) AS service,
            uniqExact(series) AS living
        FROM (SELECT tenant, metric, series, service::String AS name, resource_id AS id FROM metric_series
            WHERE {_IS_LIVING} AND (tenant, metric) IN ({_FULL})) AS s
        ANY LEFT JOIN (SELECT id, attributes['service.namespace'] AS namespace FROM resources WHERE {_IS_LIVING}) AS r
        USING id
        GROUP BY tenant, metric, service
    )
    GROUP BY tenant, metric
    UNION ALL
    SELECT tenant, metric, false AS over, services AS names FROM metric_limits FINAL WHERE is_full
)
GROUP BY tenant, metric
HAVING count() = 1 OR uniqExact(names) = 2
"""  # noqa: S608


class SeriesLimits(BackgroundJob):
    """Checks every 15 seconds which metrics have reached the maximum number of series, and marks them.

    `apply` then refuses points of new series from the services with the most series. Existing series continue, and
    other services can grow. So a metric may get more series than `max_series`.
    """

    def __init__(self, store: Store, max_series: int) -> None:
        super().__init__("limit metrics that reach max_series", _INTERVAL, store, _LIMITS)
        self._max_series = max_series
        self._watch = TableWatch(store, "metric_series")
        self._due_at = 0.0
        self._series_limits: spanhouse_native.SeriesLimits | None = None
        self._refused_points: defaultdict[str, Counter[str]] = defaultdict(Counter)  # by tenant and metric
        self._refused_points_lock = threading.Lock()

    def is_due(self) -> bool:
        return self._watch.has_changed() or bool(self._refused_points) or time.monotonic() >= self._due_at

    async def step(self) -> None:
        self._watch.begin()
        self._due_at = math.inf
        if (await self._rows(_MAY_BE_FULL, max_series=self._max_series))[0]["result"]:
            if await self._rows(_IS_LIMITED, max_series=self._max_series):
                await self._execute(_UPDATE_LIMITS, max_series=self._max_series)
            self._due_at = time.monotonic() + _EXPIRY_INTERVAL
            await self._read_limits()
        else:
            self._series_limits = None
        await self._record_refusals()
        self._watch.confirm()

    def apply(self, tenant: str, request: ValidRequest) -> ValidRequest:
        """Remove the points of new series from a request, and count them as rejected. Any thread may call this."""
        if (limits := self._series_limits) is None:
            return request
        parts = []
        refused_points: Counter[str] = Counter()
        for body, result in request.parts:
            if refusal := limits.apply(tenant, body):
                body, points = refusal
                refused_points.update(points)
                result = replace(result, rejected=result.rejected + sum(points.values()), body=body)
            parts.append((body, result))
        if not refused_points:
            return request
        with self._refused_points_lock:
            self._refused_points[tenant].update(refused_points)
        count, example = refused_points.total(), min(refused_points)
        message = f"points rejected: {count} of new series beyond max_series (metric {example!r:.100})"
        return ValidRequest(parts, ValidationResult.total([request.total, ValidationResult(0, count, message)]))

    async def _read_limits(self) -> None:
        full_metrics = [(row["tenant"], row["metric"], row["services"]) for row in await self._rows(FULL_METRICS)]
        known_series = await self._raw(KNOWN_SERIES, "RowBinary") if full_metrics else b""
        self._series_limits = spanhouse_native.SeriesLimits(full_metrics, known_series)

    async def _record_refusals(self) -> None:
        """Store the numbers of refused points, which queries and alerts report."""
        with self._refused_points_lock:
            refusals = {tenant: points.copy() for tenant, points in self._refused_points.items()}
        for tenant, points in refusals.items():
            # Without a token, ClickHouse would ignore the same numbers as in the last step.
            settings = {"insert_deduplication_token": uuid.uuid4().hex}
            parameters = bind_refusals(tenant, points)
            await self._store.queries.execute(RECORD_REFUSALS, parameters, settings=settings, limits=self._limits)
            with self._refused_points_lock:
                self._refused_points[tenant] -= points
                if not self._refused_points[tenant]:
                    del self._refused_points[tenant]
