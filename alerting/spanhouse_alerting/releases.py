"""New versions of services."""

from __future__ import annotations

from spanhouse_query.store_access.reader import Reader

from spanhouse_alerting.incidents.incident import NewVersion

_RELEASES_SQL = """
SELECT service, version, since
FROM
(
    SELECT service, version, min(first) AS since, min(since) OVER (PARTITION BY service) AS service_since
    FROM
    (
        SELECT
            any(r.service) AS service, any(attributes['service.version']) AS version,
            toUnixTimestamp64Milli(min(first_seen)) AS first
        FROM resources AS r
        WHERE tenant = {tenant:String}
        GROUP BY id
    )
    GROUP BY service, version
)
WHERE version != '' AND since >= {earliest:Int64} AND since > service_since
ORDER BY since DESC, service, version
LIMIT 100
"""


async def read_releases(reader: Reader, since: int) -> list[NewVersion]:
    """Return the versions that first sent spans since a time, the latest first. A service's first one is no release."""
    return [NewVersion(**row) for row in await reader.rows(_RELEASES_SQL, earliest=since)]
