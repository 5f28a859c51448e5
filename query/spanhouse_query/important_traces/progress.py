"""Search for the minutes that have got data since their traces were selected. Times are unix seconds."""

import time
from collections import defaultdict
from collections.abc import Mapping

from spanhouse_runtime.units import HOUR_S, MINUTE_S
from spanhouse_storage import QueryPool
from spanhouse_storage.rows import insert_rows

# An insert becomes visible later than the time that it stores, above all on another replica.
_INSERT_SECONDS = 2 * MINUTE_S
_MAX_WINDOW_ROWS = 1_000_000

_SINCE = "toDateTime({since:UInt32}, 'UTC')"
# A time in the future was read before the clock was set back.
_STORED = "toDateTime(if({stored:UInt32} < toUnixTimestamp(now()), {stored:UInt32}, 0), 'UTC')"
_HOURS_SQL = f"""
SELECT tenant, toUnixTimestamp(hour) AS start, 'spans' AS signal, sum(spans) AS size, toUnixTimestamp(now()) AS now
FROM red_1h
WHERE toStartOfDay(hour) >= toStartOfDay({_SINCE}) AND hour >= {_SINCE}
GROUP BY tenant, start
UNION ALL
SELECT tenant, toUnixTimestamp(toStartOfHour(minute)) AS start, 'logs', sum(records), toUnixTimestamp(now())
FROM log_arrivals
WHERE minute >= {_SINCE} AND stored >= {_STORED}
GROUP BY tenant, start
"""
_IN_HOUR = f"tenant = {{tenant:String}} AND toStartOfHour(minute) = {_SINCE}"
_MINUTES_SQL = f"""
SELECT toUnixTimestamp(minute) AS start, sum(stored) AS total, total != sum(done) AS is_changed,
    max(changed) AS version
FROM
(
    SELECT minute, spans::UInt64 AS stored, 0::UInt64 AS done, 0::UInt64 AS changed FROM red_1m WHERE {_IN_HOUR}
    UNION ALL SELECT minute, records::UInt64, 0, 0 FROM log_counts_1m WHERE {_IN_HOUR}
    UNION ALL SELECT minute, 0, size, changed FROM important_progress FINAL WHERE {_IN_HOUR}
)
GROUP BY start
ORDER BY start
"""


class Progress:
    """Tracks which stored data has not been examined for important traces yet.

    pending: the hours and tenants that may have changed. After a start, these are all.
    """

    def __init__(self, pool: QueryPool) -> None:
        self._pool = pool
        self.pending: set[tuple[int, str]] = set()
        self._sizes: dict[tuple[int, str], int] = {}
        self._logs_since = 0
        self._version = 0

    async def find_hours(self, since: int) -> None:
        """Update `pending`."""
        since -= since % HOUR_S
        rows = (await self._pool.rows(_HOURS_SQL, {"since": since, "stored": self._logs_since})).rows
        sizes = {(row["start"], row["tenant"]): row["size"] for row in rows if row["signal"] == "spans"}
        self.pending |= {hour for hour, _ in sizes.items() - self._sizes.items()}
        self.pending |= {(row["start"], row["tenant"]) for row in rows if row["signal"] == "logs"}
        self.pending = {(start, tenant) for start, tenant in self.pending if start >= since}
        self._sizes = sizes
        if rows:
            self._logs_since = rows[0]["now"] - _INSERT_SECONDS

    async def find_windows(self, tenant: str, hour: int) -> list[dict[int, int]]:
        """Return the sizes of an hour's changed minutes, in groups that one query can read. The newest is first."""
        windows, total = defaultdict[int, dict[int, int]](dict), 0
        for row in (await self._pool.rows(_MINUTES_SQL, {"tenant": tenant, "since": hour})).rows:
            total += row["total"]  # unchanged minutes between changed ones are read too
            if row["is_changed"]:
                self._version = max(self._version, row["version"])
                windows[total // _MAX_WINDOW_ROWS][row["start"]] = row["total"]
        return list(reversed(windows.values()))

    async def record(self, tenant: str, sizes: Mapping[int, int]) -> None:
        now = max(time.time_ns(), self._version + 1)  # the clock may have been ahead at the previous row
        rows = [{"tenant": tenant, "minute": minute, "size": size, "changed": now} for minute, size in sizes.items()]
        await insert_rows(
            self._pool, "important_progress", rows, {"minute": "DateTime('UTC')", "size": "UInt64", "changed": "UInt64"}
        )
