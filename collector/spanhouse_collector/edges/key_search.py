"""What the searches for changed minutes have in common: they look for the keys of new spans in earlier minutes.

A watermark is the time from which stored spans are new, in unix milliseconds.
"""

# ruff: noqa: S608 - only constants are inserted into statements

from collections.abc import Sequence
from string import Template
from typing import Any

import numpy as np
from numpy.typing import NDArray
from spanhouse_calls.regions import Region, array_sql
from spanhouse_calls.rollup_tables import MINUTES
from spanhouse_calls.statements import (
    CALLED_ROWS,
    CALLER_ROWS,
    EACH_LINK,
    HAS_LINKS,
    IS_CALLEE,
    IS_CALLER,
    LINK_KEY,
    OWN_KEY,
    PARENT_KEY,
)
from spanhouse_storage.columns import Columns, Names, columns_of

from spanhouse_collector.background_job import DatabaseTask
from spanhouse_collector.edges.units import Unit

WATERMARK = "fromUnixTimestamp64Milli({watermark:Int64}, 'UTC')"
NEW_SEGMENTS = f"SELECT arrived FROM arrivals WHERE stored >= {WATERMARK}"
IN_SLICE = "% {slices:UInt32} = {slice:UInt32}"
NEW_KEYS = f"""
SELECT key FROM
(
    SELECT {OWN_KEY} AS key FROM spans_v2 AS s WHERE $new_spans AND s.arrived IN ({NEW_SEGMENTS}) AND {IS_CALLER}
    UNION ALL
    SELECT {PARENT_KEY} FROM spans_v2 AS s WHERE $new_spans AND s.arrived IN ({NEW_SEGMENTS}) AND {IS_CALLEE}
    UNION ALL
    SELECT {LINK_KEY} FROM {EACH_LINK} WHERE $new_spans AND s.arrived IN ({NEW_SEGMENTS}) AND {HAS_LINKS}
)
WHERE key {IN_SLICE}"""
"""A slice of the keys of new spans. new_spans: the condition of the Region of their minutes."""

_PUBLISHED = f"""
SELECT DISTINCT tenant, toUnixTimestamp(minute) AS start FROM edge_versions_1m
WHERE tenant IN {{tenants:Array(String)}} AND {MINUTES.in_range}
"""
_OUTER_CLIENTS = Template("SELECT DISTINCT key FROM $called WHERE related != 0 AND related IN ($keys)")


def rows_in(region: Region) -> dict[str, str]:
    """Return the arguments `callers` and `called` of a statement: subqueries for the spans of a region."""
    return {"callers": CALLER_ROWS.substitute(spans=region.spans), "called": CALLED_ROWS.substitute(spans=region.spans)}


class KeySearch(DatabaseTask):
    async def _read_published(self, tenants: Sequence[str], region: Region) -> set[Unit]:
        """Return the published minutes from the first to the last one of a region."""
        rows = await self._rows(_PUBLISHED, tenants=tenants, since=region.since, until=region.until)
        return {(row["tenant"], row["start"]) for row in rows}

    async def _find_minutes(self, statement: Template, tenant: str, region: Region, **arguments: str) -> set[Unit]:
        rows = await self._rows(statement.substitute(rows_in(region), **arguments), tenant=tenant)
        return {(tenant, row["minute"]) for row in rows}

    async def _with_outer_clients(self, tenant: str, keys: NDArray[np.uint64], region: Region) -> NDArray[np.uint64]:
        """Add the keys of the spans in a region that stand for the same call as the spans with these keys."""
        keys = np.unique(keys)
        sql = _OUTER_CLIENTS.substitute(rows_in(region), keys=array_sql("UInt64", keys))
        outer = await self._columns(sql, tenant=tenant)
        return np.concatenate([keys, outer["key"]]) if outer else keys

    async def _columns(self, sql: str, **parameters: Any) -> Columns:
        return columns_of(await self._raw(sql, **parameters), Names())
