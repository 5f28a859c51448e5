"""Search for spans of different traces that can be one piece of work (native/src/traces/repeats.rs).

A span that seeks such a partner has keys, and so does each span that could be one:

    seeks             keys of the span                       keys of its partners
    LINKED_CONSUMER   its links                              the ids of a CONSUMER span
    MESSAGES          its links                              the parent and the links of a CONSUMER span
    SERVERS_NEARBY    its resource, and about its start      the resource and the start of a SERVER span

The spans with one key are a *group* if both sides are there. Their traces must be judged together.
"""

# ruff: noqa: S608 - only constants and encoded arrays are inserted into statements

from collections.abc import Collection, Iterable, Mapping
from string import Template

from spanhouse_runtime.units import MINUTE_S, SECOND_NS
from spanhouse_storage.semantics.span_columns import START_NS

from spanhouse_collector.corrections.extents import Extent, minutes_of
from spanhouse_collector.corrections.segments import NewSpans
from spanhouse_collector.corrections.terms import IN_SLICE, Seeks, SpanSearch, Trace, in_minutes, in_traces, seeking

_SLOT = 10 * SECOND_NS
_LINK_KEYS = "arrayMap((trace, span) -> cityHash64(%d, tenant, service, trace, span), links.trace_id, links.span_id)"
_SLOT_KEY = f"cityHash64(tenant, resource_id, intDiv({START_NS} + {{}}, {_SLOT}))".format
_IS_CONSUMER = "kind = 'consumer'"
# For each bit: the keys of the spans that have it, the condition for their partners, and the keys of these.
_KEYS = {
    Seeks.LINKED_CONSUMER: (_LINK_KEYS % 1, _IS_CONSUMER, "[cityHash64(1, tenant, service, trace_id, span_id)]"),
    Seeks.MESSAGES: (
        _LINK_KEYS % 2,
        f"{_IS_CONSUMER} AND NOT {Seeks.MESSAGES.sql()}",
        f"arrayPushBack({_LINK_KEYS % 2}, cityHash64(2, tenant, service, trace_id, parent_span_id))",
    ),
    Seeks.SERVERS_NEARBY: (
        f"[{_SLOT_KEY(-_SLOT // 2)}, {_SLOT_KEY(_SLOT // 2)}]",
        f"kind = 'server' AND NOT {Seeks.SERVERS_NEARBY.sql()}",
        f"[{_SLOT_KEY(0)}]",
    ),
}
# An operation that has found its HTTP request needs no other.
_OPEN = Seeks.LINKED_CONSUMER | Seeks.MESSAGES | Seeks.TRANSPORT
_SIDE = Template(f"""
SELECT arrayJoin($keys) AS key, tenant, trace_id, arrived, seeks FROM spans_v2 AS s WHERE $spans AND key {IN_SLICE}
""")
_GROUPS = Template("""
WITH seekers AS ($seekers), partners AS (SELECT * FROM ($partners) WHERE key IN (SELECT key FROM seekers))
SELECT tenant, groupUniqArray(trace_id) AS traces
FROM (SELECT * FROM partners UNION ALL SELECT * FROM seekers WHERE key IN (SELECT key FROM partners))
GROUP BY tenant, key HAVING $having
""")
_OWNER = "cityHash64(tenant, service)"
_MEMBERS = Template(f"""
SELECT DISTINCT {_OWNER} AS owner, intDiv({START_NS}, {MINUTE_S * SECOND_NS}) * {MINUTE_S} AS first,
    toInt64(toStartOfMinute(ts)) AS last
FROM spans_v2 AS s WHERE $spans AND ($is_member OR {Seeks.SERVERS_NEARBY.sql()})
""")


class PairSearch(SpanSearch):
    async def find(self, new: NewSpans) -> set[Trace]:
        """Return the traces of the groups that new spans have joined."""
        has_changed = f"min(arrived) < max(arrived) AND max({new.is_new}) AND max({_OPEN.sql()})"
        minutes = _within_reach(new.minutes)
        if minutes == _within_reach(new.timely):
            seeks = {minute: bits for minute, bits in new.recent_seeks.items() if minute in minutes}
        else:
            seeks = await self._read_seeks(minutes)
        changed = await self._read(minutes, _select_open(seeks), "true", has_changed)
        if new.seeks & Seeks.DISTANT:
            long_spans = f"{in_minutes(new.minutes)} AND {new.is_new} AND {Seeks.DISTANT.sql()}"
            minutes, owners = await self._locate(long_spans, _IS_CONSUMER)
            changed |= await self._read(minutes, _select_open(await self._read_seeks(minutes)), owners, has_changed)
        return changed

    async def find_partners(self, extents: Mapping[Trace, Extent]) -> set[Trace]:
        """Return the traces of the groups that some traces belong to."""
        minutes, traces = minutes_of(extents.values()), in_traces(extents)
        minutes, owners = await self._locate(f"{in_minutes(minutes)} AND {traces}", "kind IN ('consumer', 'server')")
        return await self._read(minutes, await self._read_seeks(minutes), owners, f"max({traces})")

    async def _locate(self, spans: str, is_member: str) -> tuple[set[int], str]:
        """Return the minutes in which the partners of some spans can count, and the condition for their services."""
        rows = await self._rows(_MEMBERS.substitute(spans=spans, is_member=is_member))
        minutes = minutes_of(Extent(min(row["first"], row["last"]), row["last"], 1) for row in rows)
        return _within_reach(minutes), f"{_OWNER} IN {list({row['owner'] for row in rows})}"

    async def _read(self, minutes: Collection[int], seeks: Mapping[int, Seeks], owners: str, having: str) -> set[Trace]:
        """Return the traces of the groups in some minutes. owners, having: conditions for spans and for groups."""
        rows = []
        for bit, (keys, is_partner, partner_keys) in _KEYS.items():
            if seeking_minutes := seeking(seeks, bit):
                seeker_spans = f"{in_minutes(seeking_minutes)} AND {bit.sql()} AND {owners}"
                seekers = _SIDE.substitute(keys=keys, spans=seeker_spans)
                partners = _SIDE.substitute(
                    keys=partner_keys, spans=f"{in_minutes(minutes)} AND {is_partner} AND {owners}"
                )
                rows += await self._select(_GROUPS.substitute(seekers=seekers, partners=partners, having=having))
        return {Trace(row["tenant"], trace_id) for row in rows for trace_id in row["traces"]}


def _select_open(seeks: Mapping[int, Seeks]) -> dict[int, Seeks]:
    return {minute: bits for minute, bits in seeks.items() if bits & _OPEN}


def _within_reach(minutes: Iterable[int]) -> set[int]:
    """Return the minutes in which partners can count. A message can start a minute after the end of its poll."""
    return {max(0, minute + offset * MINUTE_S) for minute in minutes for offset in range(-2, 3)}
