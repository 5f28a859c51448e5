"""Limits on the number of series that a metric may have.

spanhouse-native drops points of new series beyond the limit.
"""

import math
import time
from contextlib import suppress

from spanhouse_storage import QueryLimits, Store, StoreError
from spanhouse_storage.table_watch import TableWatch

from spanhouse_collector.background_job import BackgroundJob
from spanhouse_collector.signals import OtlpSignal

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

_REFUSED_POINTS = "SELECT sum(r.points) AS points FROM metric_refused AS r WHERE inserter = {inserter:String}"


class SeriesLimits(BackgroundJob):
    """Checks every 15 seconds which metrics have reached the maximum number of series, and marks them.

    Inserts then drop points of new series from the services with the most series. Existing series continue, and other
    services can grow. So a metric may get more series than `max_series`.
    """

    def __init__(self, store: Store, max_series: int) -> None:
        super().__init__("limit metrics that reach max_series", _INTERVAL, store, _LIMITS)
        self._max_series = max_series
        self._watch = TableWatch(store, "metric_series")
        self._due_at = 0.0

    def is_due(self) -> bool:
        return self._watch.has_changed() or time.monotonic() >= self._due_at

    async def step(self) -> None:
        self._watch.begin()
        self._due_at = math.inf
        if (await self._rows(_MAY_BE_FULL, max_series=self._max_series))[0]["result"]:
            if await self._rows(_IS_LIMITED, max_series=self._max_series):
                await self._execute(_UPDATE_LIMITS, max_series=self._max_series)
            self._due_at = time.monotonic() + _EXPIRY_INTERVAL
        self._watch.confirm()


class RefusedPoints:
    """Counts points of this process that inserts dropped because their metric had too many series."""

    def __init__(self, signal: OtlpSignal, store: Store) -> None:
        self._is_limited = signal.storage_signal.has_series_limits
        self._store = store
        self._total_refused = 0

    def subtract_from(self, items: int) -> int:
        """Return how many of the latest `items` points are stored, all of them if ClickHouse does not respond."""
        if not self._is_limited:
            return items
        with suppress(StoreError):
            (row,) = self._store.rows(_REFUSED_POINTS, {"inserter": self._store.inserter})
            self._total_refused = min(self._total_refused, row["points"])  # the sum decreases when old rows expire
            new_refused: int = min(items, row["points"] - self._total_refused)
            self._total_refused += new_refused
            return items - new_refused
        return items
