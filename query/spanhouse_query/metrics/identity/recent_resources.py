"""Whether new resources have arrived. Mostly then do the labels or services of series change."""

from collections.abc import Hashable
from dataclasses import dataclass

from spanhouse_runtime.units import HOUR_MS, MINUTE_MS, SECOND_NS

from spanhouse_query.store_access.query_cache import TenantCache
from spanhouse_query.store_access.reader import Reader

# Within this time after a new resource, others have sent again. That shows whether it replaces one of them.
_SETTLING_TIME = 10 * MINUTE_MS
# Old resources begin new series too.
_CHECK_INTERVAL = 5 * MINUTE_MS
_MAX_AGE = 15 * SECOND_NS
_KEY, _START_KEY = "recent resources", "start of recent resources"

IS_ACTIVE = "tenant = {tenant:String} AND last_seen >= fromUnixTimestamp64Milli({active_since:Int64}, 'UTC')"
_SQL = f"""
SELECT sum(id) AS digest, count() AS total,
    toUnixTimestamp64Milli(max(since)) AS newest_start, toUnixTimestamp64Milli(max(until)) AS newest
FROM (SELECT id, min(first_seen) AS since, max(last_seen) AS until FROM resources WHERE {IS_ACTIVE} GROUP BY id)
"""


@dataclass(frozen=True, slots=True)
class RecentResources:
    """A summary of the resources of a tenant that have sent data in the last hours.

    digest: changes with the set of resources. newest_start: when the newest of them first sent data. newest: when any
    of them last did. Both are unix milliseconds.
    """

    digest: int
    total: int
    newest_start: int
    newest: int

    @property
    def active_since(self) -> int:
        """Resources that have sent no data since then need no further examination."""
        return max(0, self.newest // HOUR_MS - 1) * HOUR_MS

    @property
    def version(self) -> Hashable:
        """Changes with all data while a resource is new, and otherwise every few minutes while data arrives."""
        return self.digest, min(self.newest, self.newest_start + _SETTLING_TIME), self.newest // _CHECK_INTERVAL


async def read_recent_resources(reader: Reader, cache: TenantCache, *, refreshes: bool = False) -> RecentResources:
    """Return the summary. It can be 15 seconds old, unless the call refreshes it."""

    async def load() -> RecentResources:
        # Not by the clock: after an outage of the store, hours of older data arrive.
        (row,) = await reader.few_rows(_SQL, {"active_since": cache.get(_START_KEY, int) or 0})
        recent = RecentResources(**row)
        cache.put(_START_KEY, recent.active_since)
        return recent

    period = reader.now // _MAX_AGE
    if refreshes:
        cache.put(_KEY, await load(), period)
    return await cache.read(_KEY, load, version=period)
