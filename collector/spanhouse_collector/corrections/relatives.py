"""Search for the traces that have a copy of a span, or a relative that one of their spans seeks.

Only these are worth judging again, and finding them takes only ids. Most spans are near their relatives:

    new span                                 where its relatives are searched
    short and timely                         among all spans from shortly before its minute on
    long, late, or with a wrong clock        in all minutes of its trace, which `trace_index` knows
    settled, and without a parent nearby     the same, if that parent may have ended long before

The index is sorted by trace id, so that a lookup of all new traces would read all of it.
"""

# ruff: noqa: S608 - only constants and encoded arrays are inserted into statements

from collections.abc import Collection, Iterable, Mapping
from string import Template
from typing import Any

from spanhouse_calls.spans import MODEL_PREFIX
from spanhouse_runtime.units import MINUTE_S

from spanhouse_collector.corrections.extents import ExtentReader, minutes_of
from spanhouse_collector.corrections.segments import MAX_TIMELY_AGE, NewSpans
from spanhouse_collector.corrections.terms import IN_SLICE, Seeks, SpanSearch, Trace, in_minutes, in_traces, seeking

# A span that is not long starts at most ten seconds before its children. The rest is for the clocks of two hosts.
_MAX_LEAD = 20
_PARENT = Seeks.OWN_PARENT | Seeks.OTHER_PARENT | Seeks.RECEIPT
_ID = "reinterpretAsUInt64(span_id)"
# Grouping by the id alone is much faster, and usually leaves nothing.
_REPEATED_IDS = f"SELECT {_ID} AS id FROM spans_v2 AS s WHERE $spans AND id {IN_SLICE} GROUP BY id HAVING count() > 1"
_ANY_REPEATED_ID = Template(f"{_REPEATED_IDS} LIMIT 1")
# In Zipkin, a client can also have the id of its server, and a part that of its span.
_COPIES = Template(f"""
SELECT DISTINCT tenant, trace_id FROM spans_v2 AS s WHERE $spans AND {_ID} IN ({_REPEATED_IDS})
GROUP BY tenant, trace_id, span_id
HAVING min(arrived) < max(arrived) AND max($is_new) AND (count() > uniqExact(service, kind, duration)
    OR max(kind IN ('client', 'producer')) AND max(kind IN ('server', 'consumer'))
    OR max(kind = 'internal' AND (parent_span_id = span_id OR duration = 0)))
""")
_PARENT_IN_SERVICE = "cityHash64(tenant, trace_id, parent_span_id, service)"
# Beside a server with a derived id, these are its children and parts, and further servers that may take some of them.
_SHARED_CHILDREN = Template(f"""
SELECT DISTINCT tenant, trace_id FROM spans_v2 AS s
WHERE $spans AND {_PARENT_IN_SERVICE} IN (
    SELECT {_PARENT_IN_SERVICE} AS key FROM spans_v2 AS s
    WHERE $spans AND {Seeks.SHARED_CHILDREN.sql()} AND key {IN_SLICE})
GROUP BY tenant, trace_id, parent_span_id, service
HAVING min(arrived) < max(arrived) AND max($is_new)
""")
_ID_IN_SERVICE = "cityHash64(tenant, trace_id, span_id, service)"
# Another call, such as the HTTP request to a model, takes nothing from its ancestors, and hides its children from them.
_MAY_TAKE_CALL = f"kind NOT IN ('client', 'producer') OR peer_type = 'database' OR startsWith(peer, '{MODEL_PREFIX}')"
_CHILDREN = Template(f"""
SELECT DISTINCT tenant, trace_id
FROM
(
    SELECT tenant, trace_id, arrived, $is_new AS is_new, {_PARENT_IN_SERVICE} AS key FROM spans_v2 AS s
    WHERE $spans AND ({_MAY_TAKE_CALL})
) AS child
INNER JOIN
(
    SELECT arrived, $is_new AS is_new, {_ID_IN_SERVICE} AS key FROM spans_v2 AS s
    WHERE $spans AND {Seeks.CHILDREN.sql()} AND key {IN_SLICE}
) AS parent ON child.key = parent.key
WHERE child.arrived != parent.arrived AND (child.is_new OR parent.is_new)
""")
_KEY = "bitXor(cityHash64(tenant), cityHash64(trace_id, {}))".format
# roles: the bits of `seeks` that a span fulfils for the spans of its service that have its key.
_PARENTS = Template(f"""
SELECT {_KEY("span_id")} AS key, cityHash64(service) AS owner,
    (kind NOT IN ('client', 'producer')) * {Seeks.OWN_PARENT} + (kind = 'consumer') * {Seeks.RECEIPT} AS roles,
    materialize({Seeks.OTHER_PARENT}) AS roles_elsewhere
FROM spans_v2 AS s WHERE $spans
""")
_SIBLINGS = Template(f"""
SELECT {_KEY("parent_span_id")} AS key, cityHash64(service) AS owner, materialize({Seeks.SIBLING}) AS roles,
    0 AS roles_elsewhere
FROM spans_v2 AS s WHERE $spans AND kind = 'server'
""")
_RELATIVES = Template(f"""
SELECT tenant, trace_id,
    max(bitAnd(seeks, if(relative.owner = loose.owner, roles, roles_elsewhere)) != 0) AS has_relative,
    max(needs_parent AND roles_elsewhere = 0) AS lacks_parent
FROM ($relatives) AS relative
RIGHT JOIN
(
    SELECT tenant, trace_id, seeks, {_KEY("parent_span_id")} AS key, cityHash64(service) AS owner,
        {Seeks.OLD_PARENT.sql()} AND $has_settled AS needs_parent
    FROM spans_v2 AS s WHERE $loose AND key {IN_SLICE}
) AS loose ON relative.key = loose.key
GROUP BY tenant, trace_id
HAVING has_relative OR lacks_parent
""")


class RelativeSearch(SpanSearch):
    async def find(self, new: NewSpans, reader: ExtentReader) -> set[Trace]:
        """Return the traces of new spans that have to be judged again."""
        related, orphaned = await self._find_near(new) if new.timely else (set(), set())
        return related | await self._find_far(new, orphaned - related, reader)

    async def _find_near(self, new: NewSpans) -> tuple[set[Trace], set[Trace]]:
        """Also return the traces with a settled span whose parent is not near."""
        # The children that were stored before a timely span cannot be later than that.
        since, until = min(new.timely) - _MAX_LEAD, max(new.timely) + MAX_TIMELY_AGE + MINUTE_S
        near = f"ts >= toDateTime({since}, 'UTC') AND ts < toDateTime64({until}, 9, 'UTC')"
        seeks = {minute: bits for minute, bits in new.recent_seeks.items() if min(new.timely) <= minute < until}
        rows = await self._join(near, seeks, has_settled=new.has_settled)
        # A span that seeks its children can be in the minute before theirs.
        wider_seeks = {minute: bits for minute, bits in new.recent_seeks.items() if since - MINUTE_S < minute < until}
        related = _select_traces(rows, "has_relative") | await self._find_by_ids(near, wider_seeks, new.is_new)
        return related, _select_traces(rows, "lacks_parent")

    async def _find_far(self, new: NewSpans, orphaned: Collection[Trace], reader: ExtentReader) -> set[Trace]:
        conditions = [in_minutes(new.late)] if new.late else []
        if new.seeks & Seeks.DISTANT:
            conditions.append(f"{in_minutes(new.timely)} AND {Seeks.DISTANT.sql()}")
        extents = await reader.read(orphaned)
        if conditions:
            extents |= await reader.read_divided(f"({' OR '.join(conditions)}) AND {new.is_new}")
        if not extents:
            return set()
        minutes, traces = minutes_of(extents.values()), in_traces(extents)
        seeks = await self._read_seeks(minutes)
        spans = f"{in_minutes(minutes)} AND {traces}"
        rows = await self._join(spans, seeks)
        return _select_traces(rows, "has_relative") | await self._find_by_ids(spans, seeks, new.is_new)

    async def _find_by_ids(self, spans: str, seeks: Mapping[int, Seeks], is_new: str) -> set[Trace]:
        """Return the traces with a copy, with shared ids that are not linked yet, or with children that are sought."""
        rows = []
        if await self._select(_ANY_REPEATED_ID.substitute(spans=spans)):
            rows += await self._select(_COPIES.substitute(spans=spans, is_new=is_new))
        if seeking(seeks, Seeks.SHARED_CHILDREN):
            rows += await self._select(_SHARED_CHILDREN.substitute(spans=spans, is_new=is_new))
        if seeking(seeks, Seeks.CHILDREN):
            rows += await self._select(_CHILDREN.substitute(spans=spans, is_new=is_new))
        return {Trace(row["tenant"], row["trace_id"]) for row in rows}

    async def _join(self, spans: str, seeks: Mapping[int, Seeks], has_settled: str = "false") -> list[dict[str, Any]]:
        """Return the rows of _RELATIVES for some spans. seeks: those of their minutes."""
        rows = []
        for bits, relatives, settled in ((_PARENT, _PARENTS, has_settled), (Seeks.SIBLING, _SIBLINGS, "false")):
            if minutes := seeking(seeks, bits):
                loose = f"{spans} AND {in_minutes(minutes)} AND {bits.sql()}"
                sql = _RELATIVES.substitute(
                    relatives=relatives.substitute(spans=spans), loose=loose, has_settled=settled
                )
                rows += await self._select(sql)
        return rows


def _select_traces(rows: Iterable[Mapping[str, Any]], column: str) -> set[Trace]:
    return {Trace(row["tenant"], row["trace_id"]) for row in rows if row[column]}
