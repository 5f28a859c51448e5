"""Maintenance of the tables, which keeps the cost of loading independent of the length of the history.

Statements list their rows by value, because replicated tables refuse mutations with subqueries. Each decision is safe
on a lagging replica, and each statement can be interrupted or repeated.
"""

from collections.abc import Iterable

from spanhouse_storage import QueryPool
from spanhouse_storage.leases.lease import MAX_REPLICA_LAG

from spanhouse_alerting.commits.tables import CHANGES, IS_UNRETIRED, IS_VALID, LEASE, USER_CHANGES

_ROW_ID = "cityHash64(batch, tenant, kind, key, version)"
_EPOCHS = f"FROM leases WHERE name = '{LEASE}'"
# A batch is invalid once another claim is known to have its epoch, or if it arrived after that epoch was deleted.
_INVALID_BATCHES = f"""
SELECT DISTINCT batch FROM {CHANGES}
WHERE {IS_UNRETIRED} AND NOT {IS_VALID} AND (
    epoch IN (SELECT epoch {_EPOCHS}) OR epoch < (SELECT min(epoch) {_EPOCHS} AND at < now() - INTERVAL 7 DAY))
"""
_UNRETIRED_COLUMNS = f"tenant, kind, key, version, batch, at, expires_at, is_confirmed, {_ROW_ID} AS id"
# An expired version is retired only after all versions that it replaced. Otherwise a reader could take one of these
# for the current one, because a mutation changes the parts of a table one after the other.
_BATCHES_TO_UPDATE = f"""
SELECT source, batch, groupArrayIf(id, is_current) AS current_rows
FROM
(
    SELECT source, batch, id, is_confirmed, (version, batch) = max((version, batch)) OVER record
        AND (count() OVER record > 1 OR greatest(at, expires_at) > {{expired_before:Int64}}) AS is_current
    FROM
    (
        SELECT '{CHANGES}' AS source, {_UNRETIRED_COLUMNS} FROM {CHANGES} WHERE {IS_UNRETIRED} AND {IS_VALID}
        UNION ALL
        SELECT '{USER_CHANGES}' AS source, {_UNRETIRED_COLUMNS} FROM {USER_CHANGES} WHERE {IS_UNRETIRED}
    )
    WINDOW record AS (PARTITION BY tenant, kind, key)
)
GROUP BY source, batch
HAVING NOT min(is_current AND is_confirmed)
"""
_BATCHES_PER_STATEMENT = 5000


async def delete_invalid_changes(pool: QueryPool) -> None:
    """Delete the changes of commits that did not get their epoch."""
    if batches := [row["batch"] for row in (await pool.rows(_INVALID_BATCHES)).rows]:
        condition = f"NOT is_confirmed AND batch IN {_array(batches[:_BATCHES_PER_STATEMENT])}"
        await pool.execute(f"ALTER TABLE {CHANGES} DELETE WHERE {condition}")


async def confirm_and_retire(pool: QueryPool, now: int) -> None:
    """Mark valid changes as confirmed, and start the retention of versions that are superseded or expired."""
    rows = (await pool.rows(_BATCHES_TO_UPDATE, {"expired_before": now - MAX_REPLICA_LAG})).rows
    # The margin covers versions that were written meanwhile, or by a process whose clock is ahead.
    retired = f"toDateTime({(now + MAX_REPLICA_LAG) // 1000}, 'UTC')"
    for table in (USER_CHANGES, CHANGES):
        batches = [row for row in rows if row["source"] == table]
        for start in range(0, len(batches), _BATCHES_PER_STATEMENT):
            chunk = batches[start : start + _BATCHES_PER_STATEMENT]
            is_current = f"{_ROW_ID} IN {_array(row_id for batch in chunk for row_id in batch['current_rows'])}"
            await pool.execute(
                f"ALTER TABLE {table} UPDATE is_confirmed = true, retired = if({is_current}, retired, {retired})\n"
                f"WHERE {IS_UNRETIRED} AND batch IN {_array(batch['batch'] for batch in chunk)}"
            )


def _array(numbers: Iterable[int]) -> str:
    """Return an SQL literal. Bound values would be sent in the URL, whose length proxies limit."""
    return f"CAST('[{','.join(map(str, numbers))}]', 'Array(UInt64)')"
