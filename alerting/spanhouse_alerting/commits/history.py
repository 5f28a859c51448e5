"""Earlier versions of records."""

from collections.abc import Collection
from typing import cast

from anyio import to_thread
from spanhouse_storage import QueryPool

from spanhouse_alerting.commits.encoding import RecordDecoder, encode_key
from spanhouse_alerting.commits.tables import CHANGES, IS_VALID, USER_CHANGES
from spanhouse_alerting.records.record import Record

# A row is retired after it has ended, so earlier retirements need not be read.
_MAY_BE_IN_RANGE = """
tenant = {tenant:String} AND kind = {kind:String} AND at <= {until:Int64}
AND retired >= toDateTime({since_second:UInt32}, 'UTC') AND ({all_keys:Bool} OR key IN {keys:Array(String)})
"""
_CANDIDATES = f"""
SELECT key, version, batch, at, expires_at, body FROM {CHANGES} WHERE {_MAY_BE_IN_RANGE} AND {IS_VALID}
UNION ALL
SELECT key, version, batch, at, expires_at, body FROM {USER_CHANGES} WHERE {_MAY_BE_IN_RANGE}
"""
# Bodies are read only for the selected versions, because sorting all of them would take much memory.
_HISTORY = f"""
SELECT at, body FROM ({_CANDIDATES})
WHERE (key, version, batch) IN (
    SELECT key, version, batch FROM
    (
        SELECT key, version, batch, at, expires_at, leadInFrame(at, 1, toInt64(9223372036854775807))
            OVER (PARTITION BY key ORDER BY version, batch ROWS BETWEEN CURRENT ROW AND 1 FOLLOWING) AS replaced_at
        FROM ({_CANDIDATES})
    )
    WHERE at >= {{since:Int64}} OR least(replaced_at, expires_at) > {{since:Int64}}
    ORDER BY at DESC, version DESC, key DESC LIMIT {{limit:UInt64}})
ORDER BY at, version, key LIMIT 1 BY key, version, batch
"""


async def read_history[R: Record](
    pool: QueryPool,
    decoder: RecordDecoder,
    tenant: str,
    record_type: type[R],
    since: int,
    until: int,
    keys: Collection[str] | None,
    limit: int,
) -> list[tuple[int, R]]:
    """Return versions with the times at which they were written. See `Journal.history`."""
    parameters = {
        "tenant": tenant,
        "kind": record_type.kind,
        "since": since,
        "since_second": max(0, min(since // 1000, 2**31)),
        "until": until,
        "all_keys": keys is None,
        "keys": [encode_key(key) for key in keys or ()],
        "limit": limit,
    }
    rows = (await pool.rows(_HISTORY, parameters)).rows

    def decode() -> list[tuple[int, R]]:
        records = ((row["at"], decoder.decode(record_type.kind, row["body"])) for row in rows)
        return [(at, cast(R, record)) for at, record in records if record]

    return await to_thread.run_sync(decode)
