"""Search for the traces that have a copy of a span, or a relative that one of their spans seeks.

Only these are worth judging again, and finding them takes only ids. Most spans are near their relatives:

    new span                                      where its trace is searched
    short, and stored soon after its minute       in that minute and the two around it
    long, late, or with a wrong clock             from its first to its last minute, which `trace_index` knows
    still without a parent in the next step       the same, if that parent may have ended long before

The index is sorted by trace id, so that a lookup of all new traces would read all of it.
"""

# ruff: noqa: S608 - only constants and encoded arrays are inserted into statements

from collections.abc import Collection, Iterable
from dataclasses import dataclass, field
from string import Template
from typing import Any

from spanhouse_collector.corrections.extents import ExtentReader, minutes_of
from spanhouse_collector.corrections.segments import NewSpans
from spanhouse_collector.corrections.terms import (
    IN_SLICE,
    Seeks,
    SpanSearch,
    Trace,
    around,
    in_minutes,
    in_traces,
    seeking,
)

_IN_TRACE = Seeks.OWN_PARENT | Seeks.OTHER_PARENT | Seeks.RECEIPT | Seeks.SIBLING
_ID = "reinterpretAsUInt64(s.span_id)"
# Grouping by the id alone is much faster, and usually leaves nothing.
_COPIES = Template(f"""
SELECT DISTINCT tenant, trace_id FROM spans_v2 AS s
WHERE $spans AND {_ID} IN (
    SELECT {_ID} AS id FROM spans_v2 AS s WHERE $spans AND intHash32(id) {IN_SLICE} GROUP BY id HAVING count() > 1)
GROUP BY tenant, trace_id, span_id, parent_span_id, service, kind, duration
HAVING min(arrived) < max(arrived) AND max($is_new)
""")
_IS_OWN = "relative.owner = loose.owner"
_RELATIVES = Template(f"""
WITH loose AS (
    SELECT tenant, trace_id, seeks, cityHash64(tenant, trace_id, parent_span_id) AS key, cityHash64(service) AS owner
    FROM spans_v2 AS s WHERE $loose AND {_IN_TRACE.sql()} AND cityHash64(trace_id) {IN_SLICE})
SELECT tenant, trace_id,
    max(is_parent AND ({Seeks.OWN_PARENT.sql()} AND {_IS_OWN} AND kind NOT IN ('client', 'producer')
            OR {Seeks.RECEIPT.sql()} AND {_IS_OWN} AND kind = 'consumer'
            OR {Seeks.OTHER_PARENT.sql()} AND NOT {_IS_OWN})
        OR is_sibling AND {Seeks.SIBLING.sql()} AND {_IS_OWN}) AS has_relative,
    NOT hasAll(groupArrayIf(loose.key, is_parent), groupUniqArrayIf(loose.key, {Seeks.OLD_PARENT.sql()}))
        AS lacks_parent
FROM
(
    SELECT cityHash64(tenant, trace_id, if(is_sibling, parent_span_id, span_id)) AS key, cityHash64(service) AS owner,
        kind, arrayJoin(if($has_siblings AND kind = 'server', [false, true], [false])) AS is_sibling,
        NOT is_sibling AS is_parent
    FROM spans_v2 AS s WHERE $spans
) AS relative
RIGHT JOIN loose ON relative.key = loose.key
GROUP BY tenant, trace_id
HAVING has_relative OR lacks_parent OR $is_waiting
""")


@dataclass(slots=True)
class Found:
    """traces: those to judge again. orphaned: others, with a span whose parent is not near."""

    traces: set[Trace] = field(default_factory=set)
    orphaned: set[Trace] = field(default_factory=set)


class RelativeSearch(SpanSearch):
    async def find(self, new: NewSpans, orphaned: Collection[Trace]) -> Found:
        """Search the traces of new spans. orphaned: those of the previous step."""
        found, examined = await self._find_near(new, orphaned)
        found.traces |= await self._find_far(new, {*orphaned} - (examined - found.orphaned) - found.traces)
        return found

    async def _find_near(self, new: NewSpans, orphaned: Collection[Trace]) -> tuple[Found, set[Trace]]:
        """Also return those of the orphaned traces that have been examined."""
        if not new.timely:
            return Found(), set()
        found = Found(await self._find_copies(new.tenants, in_minutes(new.timely), new.is_new))
        minutes = around(new.timely)
        new_traces = f"trace_id IN (SELECT trace_id FROM spans_v2 AS s WHERE {in_minutes(new.timely)} AND {new.is_new})"
        rows = await self._join(new.tenants, minutes, new_traces, in_traces(orphaned))
        found.traces.update(_list_traces(row for row in rows if row["has_relative"]))
        found.orphaned.update(_list_traces(row for row in rows if row["lacks_parent"]))
        return found, set(_list_traces(rows))

    async def _find_far(self, new: NewSpans, orphaned: Collection[Trace]) -> set[Trace]:
        conditions = [in_minutes(new.late)] if new.late else []
        if new.seeks & Seeks.DISTANT:
            conditions.append(f"{in_minutes(new.timely)} AND {Seeks.DISTANT.sql()}")
        reader = ExtentReader(self._store, self._limits)
        extents = await reader.read(orphaned)
        if conditions:
            extents |= await reader.read_divided(new.tenants, f"({' OR '.join(conditions)}) AND {new.is_new}")
        if not extents:
            return set()
        tenants, minutes, traces = {trace.tenant for trace in extents}, minutes_of(extents.values()), in_traces(extents)
        with_copies = new.minutes | seeking(await self._read_seeks(tenants, minutes), Seeks.DISTANT_COPIES)
        copies = await self._find_copies(tenants, f"{in_minutes(minutes & with_copies)} AND {traces}", new.is_new)
        rows = await self._join(tenants, minutes, traces)
        return copies.union(_list_traces(row for row in rows if row["has_relative"]))

    async def _find_copies(self, tenants: Collection[str], spans: str, is_new: str) -> set[Trace]:
        return set(_list_traces(await self._select(_COPIES.substitute(spans=spans, is_new=is_new), tenants)))

    async def _join(
        self, tenants: Collection[str], minutes: Collection[int], traces: str, is_waiting: str = "false"
    ) -> list[dict[str, Any]]:
        """Return the rows of _RELATIVES. traces: SQL for those to search. is_waiting: for those to return anyway."""
        seeks = await self._read_seeks(tenants, minutes)
        if not (loose_minutes := seeking(seeks, _IN_TRACE)):
            return []
        sql = _RELATIVES.substitute(
            loose=f"{in_minutes(loose_minutes)} AND {traces}",
            spans=f"{in_minutes(minutes)} AND trace_id IN (SELECT trace_id FROM loose)",
            has_siblings=bool(seeking(seeks, Seeks.SIBLING)),
            is_waiting=is_waiting,
        )
        return await self._select(sql, tenants)

    async def _select(self, sql: str, tenants: Collection[str]) -> list[dict[str, Any]]:
        return [row for rows in await self._run_in_slices(self._rows, sql, tenants=list(tenants)) for row in rows]


def _list_traces(rows: Iterable[dict[str, Any]]) -> list[Trace]:
    return [Trace(row["tenant"], row["trace_id"]) for row in rows]
