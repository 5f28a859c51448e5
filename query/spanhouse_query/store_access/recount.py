"""The time since which the requests of a tenant count as they do today.

If an upgrade has changed what is a request or a failure, a comparison with earlier rows would show an outage.
"""

from spanhouse_query.store_access.reader import SMALL_READ, Reader

_SQL = "SELECT toInt64(max(at)) * 1000000000 AS time FROM recounts WHERE tenant = {tenant:String}"


async def read_recount_time(reader: Reader, end: int) -> int:
    """Return when the history begins for a comparison that ends at a time, or 0. Both are in unix nanoseconds."""
    # Only a migration writes the table, and no other process runs meanwhile.
    (row,) = await reader.cache.read("recount", lambda: reader.rows_with(SMALL_READ, _SQL, {}), version=0)
    return int(row["time"]) if row["time"] < end else 0
