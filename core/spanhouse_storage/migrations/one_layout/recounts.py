"""Records since when the requests of each tenant count by today's rules. Rows without an entry type do not.

A day counts as old if such rows have over 5 % of the spans of that day and the two before it, with which built-in
rules compare. The history begins after the last such row of the last old day:

    rows without an entry type                    the history begins
    all, from release 0.5.0 or from the views     now
    those until an upgrade to 0.6.0 last month    last month
    ten minutes of the views yesterday            where it did before
"""

from spanhouse_storage.migrations.upgrade import Upgrade
from spanhouse_storage.schema.definitions import table_statements

# A span of a wrong clock must not move the start into the future.
_RECORD = """
INSERT INTO recounts
SELECT tenant, toStartOfMinute(least(max(last_old), now())) + 60
FROM (
    SELECT tenant, last_old, sum(old_spans) OVER recent > 0.05 * sum(all_spans) OVER recent AS is_old
    FROM (
        WITH entry_type = 'unknown' AS lacks_type
        SELECT tenant, day, sum(spans) AS all_spans, sumIf(spans, lacks_type) AS old_spans,
            toDateTime(maxIf(last_seen, lacks_type), 'UTC') AS last_old
        FROM red_1d GROUP BY tenant, day
    )
    WINDOW recent AS (PARTITION BY tenant ORDER BY day ROWS 2 PRECEDING)
)
WHERE is_old AND last_old > 0 GROUP BY tenant
"""


async def record(upgrade: Upgrade) -> None:
    await upgrade.change(table_statements({})["recounts"])
    await upgrade.pool.execute(_RECORD)
