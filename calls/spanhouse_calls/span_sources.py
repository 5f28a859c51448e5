"""SQL that reads spans with one row for each of their roles in calls.

Materialized views write these rows to `call_halves`. For spans in `spans_v2` they follow from the column `sides`
(schema/0010_native_blocks.sql). ClickHouse takes longer to analyze a view with all roles and columns than to run most
queries on it, so each query gets only those that it needs.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass

from spanhouse_calls.spans import Kind, Side

ALL_SIDES = tuple(Side)
CALLED_SIDES = (Side.CALLEE, Side.LINK)

_OF_TENANT = "s.tenant = {tenant:String}"
_NO_PARENT = "toFixedString('', 8)"
_OWN_KEY = "cityHash64(s.trace_id, s.span_id)"
_IS_CALLER = "bitTest(s.sides, 0)"
# A CLIENT span that receives or settles messages counts as a CONSUMER span without a parent.
_RECEIVES = f"({_IS_CALLER} AND s.operation >= 'receive')"
# The peer of other CLIENT and PRODUCER spans is what they call, so it only belongs to their role as caller.
_HAS_SENDER = f"(NOT {_IS_CALLER} OR s.operation >= 'receive')"
_LINKS = f"""arrayDistinct(arrayFilter(
        l -> length(l.1) = 16 AND length(l.2) = 8 AND ({_IS_CALLER} OR (l.1, l.2) != (s.trace_id, s.parent_span_id)),
        arrayZip(s.links.trace_id, s.links.span_id)))"""

_COMMON = {
    "minute": "toUnixTimestamp(toStartOfMinute(s.ts))",
    "ts": "toUnixTimestamp64Nano(s.ts)",
    **{name: f"s.{name}::UInt8" for name in ("kind", "peer_type", "operation")},
}
_CALLER = _COMMON | {
    "side": f"{Side.CALLER}",
    "key": _OWN_KEY,
    "kind": f"if({_RECEIVES}, {Kind.CONSUMER}, s.kind::UInt8)",
    "error": "(s.status = 'error')::Bool",
    "root": f"(s.parent_span_id = {_NO_PARENT} OR {_RECEIVES})::Bool",
    "retry": "bitTest(s.sides, 3)::Bool",
    "related": "0::UInt64",
}
_CALLEE = _CALLER | {
    "side": f"{Side.CALLEE}",
    "key": f"cityHash64(s.trace_id, if({_RECEIVES}, {_NO_PARENT}, s.parent_span_id))",
    "retry": "false",
    "peer_type": f"if({_HAS_SENDER}, s.peer_type::UInt8, 0)",
    "related": f"if({_IS_CALLER} OR s.operation = 'receive', {_OWN_KEY}, 0)",
}
_LINK = _CALLEE | {
    "side": f"{Side.LINK}",
    "key": "cityHash64(toFixedString(link.1, 16), toFixedString(link.2, 8))",
    "linked_trace_id": "toFixedString(link.1, 16)",
}
_HALF = _COMMON | {"side": "s.side::UInt8", "minute": "toUnixTimestamp(s.minute)"}


@dataclass(frozen=True, slots=True)
class Source:
    """The rows `s` of a table that have a role in calls.

    time: the column that selects parts of the table. expressions: for fields that are not simply a column.
    """

    table: str
    condition: str
    time: str
    expressions: Mapping[str, str]

    def select(self, columns: Sequence[str], where: str, since: str = "since", until: str = "until") -> str:
        """Return a query for fields of `CallSpans`. since, until: names of parameters with minutes in unix seconds."""
        values = ", ".join(f"{self.expressions.get(name, f's.{name}')} AS {name}" for name in columns)
        return f"""SELECT {values}
FROM {self.table}
WHERE {where} AND {self.condition}
    AND {self.time} >= toDateTime({{{since}:Int64}}, 'UTC') AND {self.time} < toDateTime({{{until}:Int64}}, 'UTC')"""


NATIVE_SOURCES = {
    Side.CALLER: Source("spans_v2 AS s", _IS_CALLER, "s.ts", _CALLER),
    Side.CALLEE: Source("spans_v2 AS s", "bitTest(s.sides, 1)", "s.ts", _CALLEE),
    Side.LINK: Source(f"spans_v2 AS s ARRAY JOIN {_LINKS} AS link", "bitTest(s.sides, 2)", "s.ts", _LINK),
}


def halves(sides: Collection[Side] = ALL_SIDES) -> Source:
    """Return the rows of `call_halves` with the given roles."""
    return Source("call_halves AS s", f"s.side IN ({', '.join(map(str, sides))})", "s.minute", _HALF)


def call_spans_sql(
    columns: Sequence[str],
    sides: Collection[Side] = ALL_SIDES,
    *,
    where: str = _OF_TENANT,
    excluded: tuple[int, int] | None = None,
) -> str:
    """Return a subquery for the spans of both tables that start from {since} until before {until}.

    excluded: start and end of minutes to leave out, in unix seconds.
    """
    queries = []
    for source in (halves(sides), *(NATIVE_SOURCES[side] for side in sides)):
        sql = source.select(columns, where)
        if excluded:
            start, end = (f"toDateTime({seconds}, 'UTC')" for seconds in excluded)
            sql += f" AND ({source.time} < {start} OR {source.time} >= {end})"
        queries.append(sql)
    return union(queries)


def union(queries: Iterable[str]) -> str:
    return "(\n" + "\nUNION ALL\n".join(queries) + "\n)"
