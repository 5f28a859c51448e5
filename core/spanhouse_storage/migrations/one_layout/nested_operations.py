"""How release 0.6.0 judged SERVER spans whose local parent was in another segment.

Such a span is either nested in a request, or is a request of a server that leaks a context. The other spans with its
name decided. `local` spans speak a protocol such as HTTP, and `step` spans do not:

    service  operation     found nested   undecided     verdict
    shop     GET /cart     990            10 local      nested, like the others
    shop     GET /terms    0              1 local       nested: one in a hundred is separated by chance
    shop     POST /upload  0              50 local      requests: fifty are not
    agent    queue.put     0              400 step      nested: they took 8 ms, and the requests of `agent` 80 s
    orders   handle        0              400 step      requests: they took 8 s, and the probes of `orders` 20 ms

A query of one day compared it with the days before and after it, and a query of the last days with all of these.
"""

# ruff: noqa: S608 - only constants and numbers are inserted into statements

from spanhouse_storage.migrations.upgrade import Upgrade

IS_UNDECIDED = "entry_type IN ('local', 'step')"
# A job may be the main function of a server, into which everything fits.
_IS_SERVED = """class IN ('request', 'stream')
    AND (entry_type IN ('remote', 'local', 'repeated') OR entry_type = 'root' AND kind IN ('server', 'consumer'))"""
_SERVICE = "cityHash64(tenant::String, service::String)"
_VERDICTS = f"""
SELECT judged_day, service_key, operation_key, multiIf(
    nested > 0.01 * (local + steps), true,
    local > 0, found_share > 0 AND pow(1 - found_share, local) > 0.001,
    other_time > 0 AND step_time <= 2 * other_time) AS is_nested
FROM
(
    SELECT *, sum(served_time) OVER of_service - served_time AS other_time,
        sum(found) OVER of_service / (1 + sumIf(found + local, found > 0) OVER of_service) AS found_share
    FROM
    (
        WITH toInt32(toDate(day, 'UTC')) AS own, toInt32(toDate(now(), 'UTC')) AS today
        SELECT judged_day, {_SERVICE} AS service_key, cityHash64(service_key, operation::String) AS operation_key,
            sumIf(spans, entry_type = 'local') AS local, sumIf(spans, entry_type = 'step') AS steps,
            sumIf(spans, kind = 'server' AND NOT entry) AS nested, sumIf(spans, entry_type = 'nested') AS found,
            sumIf(duration_sum, entry_type = 'step') AS step_time, sumIf(duration_sum, {_IS_SERVED}) AS served_time
        FROM red_1d
        ARRAY JOIN arrayUnion(range(own - 1, own + 2), if(own >= today - 3, range(today - 3, today + 1), []))
            AS judged_day
        WHERE service_key IN (SELECT {_SERVICE} FROM red_1d WHERE {IS_UNDECIDED})
        GROUP BY judged_day, service_key, operation_key
    )
    WINDOW of_service AS (PARTITION BY judged_day, service_key)
)
WHERE local + steps > 0
"""


class NestedOperations:
    """The verdicts of each day, which go into statements as constants."""

    def __init__(self, rows: list[dict[str, int]]) -> None:
        self._days: dict[int, list[dict[str, int]]] = {}
        for row in rows:
            self._days.setdefault(row["judged_day"], []).append(row)

    @classmethod
    async def read(cls, upgrade: Upgrade) -> NestedOperations:
        return cls(await upgrade.rows(_VERDICTS))

    def is_nested(self, day: int, name: str) -> str:
        """Return SQL for whether a row of a day since 1970 is nested. name: the column with the name of its span."""
        rows = self._days.get(day, [])
        services = {row["service_key"] for row in rows if row["is_nested"]}
        leaked = [row["operation_key"] for row in rows if row["service_key"] in services and not row["is_nested"]]
        return (
            f"({IS_UNDECIDED} AND class IN ('request', 'stream') AND {_SERVICE} IN {[0, *services]}"
            f" AND cityHash64({_SERVICE}, {name}::String) NOT IN {[0, *leaked]})"
        )
