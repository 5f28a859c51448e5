"""Reading of important traces, whose copies replace the spans and log records that have expired."""

import re
from collections.abc import Iterable
from dataclasses import dataclass
from typing import NamedTuple

from spanhouse_runtime.units import HOUR_NS
from spanhouse_storage.semantics.span_columns import START_NS

from spanhouse_query.filters.span_filter import MAX_DURATION
from spanhouse_query.store_access.reader import ALL_ENVIRONMENTS, Reader

OF_TRACES = "tenant = {tenant:String} AND trace_id IN {trace_ids:Array(FixedString(16))}"
END_NS = f"greatest(toUnixTimestamp64Nano(ts), {START_NS} + least(duration, {MAX_DURATION})::Int64)"
_COPIES_SQL = f"""
SELECT
    lower(hex(trace_id)) AS id, min({START_NS}) AS start, max({END_NS}) AS end,
    toUnixTimestamp64Nano(max(ts)) AS last, count() AS spans
FROM important_spans
WHERE {OF_TRACES} {ALL_ENVIRONMENTS}
GROUP BY trace_id
"""


@dataclass(frozen=True, slots=True)
class CopiedTable:
    """A table and that of its copies. key: SQL that identifies a row in both."""

    original: str
    copies: str
    key: str

    def include_copies(self, sql: str, where: str) -> str:
        """Make a query of the original table read the rows of both that match a condition, each of them once."""
        rows = " UNION ALL ".join(
            f"SELECT * EXCEPT is_pinned FROM {table} WHERE {where}" for table in (self.original, self.copies)
        )
        source = f"FROM (SELECT * FROM ({rows}) LIMIT 1 BY {self.key})\nWHERE"
        return re.sub(rf"\bFROM {self.original}\s+(?:PRE)?WHERE\b", lambda _: source, sql)


# Zipkin's reporters send spans with shared ids, and parts of a span that differ only in their tags or annotations.
SPANS = CopiedTable(
    "spans_v2",
    "important_spans",
    """cityHash64(trace_id, span_id, parent_span_id, toUnixTimestamp64Nano(ts) + clock_offset, duration, kind, service,
        name, attributes, events)""",
)
LOGS = CopiedTable("logs", "important_logs", "cityHash64(trace_id, ts, arrived, position)")


class StoredTrace(NamedTuple):
    """The times of a trace in nanoseconds since 1970, and its size. last: the greatest `ts` of its spans."""

    start: int
    end: int
    last: int
    spans: int


async def read_copies(reader: Reader, trace_ids: Iterable[str]) -> dict[str, StoredTrace]:
    """Return those of the traces that have a copy, by their id."""
    rows = await reader.few_rows(_COPIES_SQL, {"trace_ids": [bytes.fromhex(trace_id) for trace_id in trace_ids]})
    return {row.pop("id"): StoredTrace(**row) for row in rows}


def is_unexpired(root_start: int, retained_from: int) -> bool:
    """Return whether a trace with a root span needs no copy. With a wrong clock, other spans start before the root."""
    return root_start >= retained_from + HOUR_NS
