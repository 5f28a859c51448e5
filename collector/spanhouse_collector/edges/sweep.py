"""Deletion of edges that a newer version has replaced."""

# ruff: noqa: S608 - only names of tables and columns, and quoted values are inserted into statements

from spanhouse_calls.rollup_tables import EdgeTier
from spanhouse_storage.sql import literal

from spanhouse_collector.background_job import DatabaseTask

_VERSIONS_PER_STATEMENT = 1000


class EdgeSweep(DatabaseTask):
    """Selects replaced versions, and deletes them by value, because replicated tables refuse a subquery.

    version: only lower ones are deleted. Running queries may still read a unit that has a higher one, so it stays.
    """

    async def delete_edges(self, tier: EdgeTier, version: int) -> None:
        rows = await self._rows(_replaced_sql(tier), version=version)
        values = [f"({literal(row['tenant'])}, {row['start']}, {row['version']})" for row in rows]
        for first in range(0, len(values), _VERSIONS_PER_STATEMENT):
            selected = ", ".join(values[first : first + _VERSIONS_PER_STATEMENT])
            key = f"(tenant, toUnixTimestamp({tier.column}), version)"
            await self._execute(f"DELETE FROM {tier.edges} WHERE {key} IN [{selected}]")


def _replaced_sql(tier: EdgeTier) -> str:
    unit = f"tenant, {tier.column}"
    return f"""
SELECT DISTINCT tenant, toUnixTimestamp({tier.column}) AS start, version FROM {tier.edges}
WHERE version < {{version:UInt64}}
    AND ({unit}) NOT IN (SELECT {unit} FROM {tier.versions} WHERE version >= {{version:UInt64}})
    AND ({unit}, version) NOT IN (
        SELECT {unit}, argMax(version, (v.stamp, version)) FROM {tier.versions} AS v GROUP BY {unit})
"""
