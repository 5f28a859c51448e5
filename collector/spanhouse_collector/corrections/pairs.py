"""Search for spans of different traces that can be one piece of work (native/src/traces/repeats.rs).

A span that seeks such a partner has keys, and so does each span that could be one:

    seeks             keys of the span                       keys of its partners
    LINKED_CONSUMER   its links                              the ids of a CONSUMER span
    MESSAGES          its links                              the parent and the links of a CONSUMER span
    SERVERS_NEARBY    its resource, and about its start      the resource and the start of a SERVER span

The spans with one key are a *group* if both sides are there. Their traces must be judged together.
"""

# ruff: noqa: S608 - only constants and encoded arrays are inserted into statements

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping
from string import Template

from spanhouse_runtime.units import MINUTE_S, SECOND_NS
from spanhouse_storage.semantics.span_columns import START_NS

from spanhouse_collector.corrections.extents import Extent, minutes_of
from spanhouse_collector.corrections.segments import NewSpans
from spanhouse_collector.corrections.terms import IN_SLICE, Seeks, SpanSearch, Trace, in_minutes, seeking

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
_GROUPS = Template(f"""
WITH seekers AS ($seekers), partners AS (SELECT * FROM ($partners) WHERE key IN (SELECT key FROM seekers))
SELECT tenant, groupUniqArray(trace_id) AS traces,
    min(arrived) < max(arrived) AND max($is_new) AND max({_OPEN.sql()}) AS has_changed
FROM (SELECT * FROM partners UNION ALL SELECT * FROM seekers WHERE key IN (SELECT key FROM partners))
GROUP BY tenant, key
""")
_LONG_SPANS = Template(f"""
SELECT DISTINCT intDiv({START_NS}, {MINUTE_S * SECOND_NS}) * {MINUTE_S} AS first, toInt64(toStartOfMinute(ts)) AS last
FROM spans_v2 AS s WHERE $spans AND {Seeks.DISTANT.sql()} AND ({_IS_CONSUMER} OR {Seeks.SERVERS_NEARBY.sql()})
""")


class Groups:
    """Tells which traces share a group."""

    def __init__(self, groups: Iterable[Collection[Trace]] = ()) -> None:
        self._groups = list(groups)
        self._of_trace: defaultdict[Trace, list[int]] = defaultdict(list)
        for number, group in enumerate(self._groups):
            for trace in group:
                self._of_trace[trace].append(number)

    def widen(self, traces: Collection[Trace]) -> set[Trace]:
        """Return some traces, with those that share a group with one of them."""
        numbers = {number for trace in traces for number in self._of_trace.get(trace, ())}
        return set(traces).union(*(self._groups[number] for number in numbers))


class PairSearch(SpanSearch):
    async def find(self, new: NewSpans) -> set[Trace]:
        """Return the traces of the groups that new spans have joined."""
        minutes = new.minutes
        if new.seeks & Seeks.DISTANT:
            rows = await self._rows(_LONG_SPANS.substitute(spans=f"{in_minutes(minutes)} AND {new.is_new}"))
            minutes |= minutes_of(Extent(row["first"], row["last"], 1) for row in rows)
        minutes = _within_reach(minutes)
        if minutes == _within_reach(new.timely):
            seeks = {minute: bits for minute, bits in new.recent_seeks.items() if minute in minutes}
        else:
            seeks = await self._read_seeks(minutes)
        open_seeks = {minute: bits for minute, bits in seeks.items() if bits & _OPEN}
        groups = await self._read(minutes, open_seeks, new.is_new)
        return {trace for traces, has_changed in groups if has_changed for trace in traces}

    async def read_groups(self, minutes: Collection[int]) -> Groups:
        """Return the groups of the spans of some minutes, and those of their partners."""
        minutes = _within_reach(_within_reach(minutes))
        return Groups(traces for traces, _ in await self._read(minutes, await self._read_seeks(minutes)))

    async def _read(
        self, minutes: Collection[int], seeks: Mapping[int, Seeks], is_new: str = "false"
    ) -> list[tuple[list[Trace], bool]]:
        """Return the groups in some minutes, and whether each has changed."""
        rows = []
        for bit, (keys, is_partner, partner_keys) in _KEYS.items():
            if seeking_minutes := seeking(seeks, bit):
                seekers = _SIDE.substitute(keys=keys, spans=f"{in_minutes(seeking_minutes)} AND {bit.sql()}")
                partners = _SIDE.substitute(keys=partner_keys, spans=f"{in_minutes(minutes)} AND {is_partner}")
                rows += await self._select(_GROUPS.substitute(seekers=seekers, partners=partners, is_new=is_new))
        return [([Trace(row["tenant"], trace_id) for trace_id in row["traces"]], row["has_changed"]) for row in rows]


def _within_reach(minutes: Iterable[int]) -> set[int]:
    """Return the minutes in which partners can count. A message can start a minute after the end of its poll."""
    return {max(0, minute + offset * MINUTE_S) for minute in minutes for offset in range(-2, 3)}
