"""Reading of any number of rows in slices, so that each statement is short and has a small result.

Suppose that a day has 100 million spans, and that a filter selects a tenth of them.

1. The numbers of arrivals divide the day into 100 windows of about a million spans.
2. In each window, one statement sorts the keys of the selected spans, and returns the first and the last key of each
   30,000. These are its four slices. They follow the table's own order, so each reads only its own granules.
3. Each slice is read with one statement. If its rows are too large, it is divided again, and later slices are smaller.
"""

from collections.abc import AsyncIterator, Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass
from itertools import pairwise
from typing import Any

from spanhouse_runtime.units import SECOND_NS
from spanhouse_storage import QueryTimeout, QueryTooLarge
from spanhouse_storage.semantics.span_columns import KEY_TIME

from spanhouse_query.filters.compile import Condition
from spanhouse_query.store_access.reader import Reader
from spanhouse_query.store_access.time_range import TimeRange, range_parameters

WINDOW_ROWS = 1_000_000
_SHRINK_FACTOR = 4
# A busy minute counts as six equal parts.
_WINDOWS_SQL = """
SELECT min(second) AS start, sum(part_rows) AS rows
FROM (
    SELECT second, part_rows, sum(part_rows) OVER (ORDER BY second) AS rows_so_far
    FROM (
        SELECT toUnixTimestamp(minute) + arrayJoin(range(0, 60, 10)) AS second, sum(%s) / 6 AS part_rows
        FROM %s
        WHERE tenant = {tenant:String} AND minute > fromUnixTimestamp64Nano({from:Int64}, 'UTC') - INTERVAL 1 MINUTE
            AND minute < fromUnixTimestamp64Nano({to:Int64}, 'UTC')
        GROUP BY minute
    )
)
GROUP BY floor(rows_so_far / {window_rows:UInt64})
ORDER BY start
"""


@dataclass(frozen=True, slots=True)
class Source:
    """A stored table.

    key: expressions with their types. They begin with the table's sorting key, and few rows have the same values.
    arrivals, arrived_rows: the table and the column that count its rows by minute.
    """

    table: str
    key: Mapping[str, str]
    arrivals: str
    arrived_rows: str


SPAN_SOURCE = Source(
    "spans_v2",
    {KEY_TIME: "DateTime('UTC')", "trace_id": "FixedString(16)", "span_id": "FixedString(8)"},
    "arrivals",
    "spans",
)
LOG_SOURCE = Source(
    "logs",
    {
        "toStartOfFiveMinutes(ts)": "DateTime('UTC')",
        "service": "String",
        "ts": "DateTime64(9, 'UTC')",
        "arrived": "DateTime64(9, 'UTC')",
        "position": "UInt32",
    },
    "log_arrivals",
    "records",
)


@dataclass(slots=True)
class Slices:
    """The slices of a selection. size: the greatest number of rows in the next ones. rows_read: in all so far."""

    reader: Reader
    source: Source
    selection: Condition
    size: int
    rows_read: int = 0

    async def find_windows(self, time_range: TimeRange) -> tuple[list[TimeRange], int]:
        """Return windows that cover the whole range, and about how many rows it has, selected or not."""
        sql = _WINDOWS_SQL % (self.source.arrived_rows, self.source.arrivals)
        rows = await self.reader.rows(sql, range_parameters(time_range), window_rows=WINDOW_ROWS)
        starts = (row["start"] * SECOND_NS for row in rows[1:])
        borders = [time_range.start, *(start for start in starts if time_range.start < start < time_range.end)]
        windows = [TimeRange(start, end) for start, end in pairwise([*borders, time_range.end])]
        return windows, round(sum(row["rows"] for row in rows))

    async def read[Content](
        self, window: TimeRange, read_slice: Callable[[Condition], Awaitable[Content]]
    ) -> AsyncIterator[Content]:
        """Yield the content of each slice of a window. No statement runs while the caller has the control."""
        start, end = (f"fromUnixTimestamp64Nano({time}, 'UTC')" for time in (window.start, window.end))
        key_time = next(iter(self.source.key))
        in_window = f"ts >= {start} AND ts < {end} AND {key_time} > {start} - INTERVAL 5 MINUTE AND {key_time} < {end}"
        selected = Condition(f"{in_window} AND ({self.selection.sql})", self.selection.parameters)
        pending = await self._divide(selected, selected)
        while pending:
            condition, rows = pending.pop()
            try:
                content = await read_slice(condition)
            except QueryTooLarge, QueryTimeout:
                self.size = max(1, min(self.size, rows // _SHRINK_FACTOR))
                if len(parts := await self._divide(condition, selected)) == 1:
                    raise
                pending += parts
                continue
            self.rows_read += rows
            yield content

    async def _divide(self, condition: Condition, selected: Condition) -> list[tuple[Condition, int]]:
        """Return the slices of some rows with their sizes, the last first. selected: the rows of the whole window."""
        key = ", ".join(self.source.key)
        first, last = (
            ", ".join(f"hex(toString({bound}(row_key).{number}))" for number in range(1, len(self.source.key) + 1))
            for bound in ("min", "max")
        )
        sql = f"""
SELECT [{first}] AS first, [{last}] AS last, count() AS rows
FROM (SELECT ({key}) AS row_key, rank() OVER (ORDER BY {key}) AS place FROM {self.source.table} WHERE {condition.sql})
GROUP BY intDiv(place - 1, {self.size}) AS number
ORDER BY number DESC
"""
        rows = await self.reader.rows(sql, condition.parameters)
        return [(self._between(selected, row["first"], row["last"]), row["rows"]) for row in rows]

    def _between(self, selected: Condition, first: Sequence[str], last: Sequence[str]) -> Condition:
        bounds: dict[str, Any] = {"slice_first": list(first), "slice_last": list(last)}
        sql = f"{self._compare('>', 'slice_first')} AND {self._compare('<', 'slice_last')} AND {selected.sql}"
        return Condition(sql, selected.parameters | bounds)

    def _compare(self, operator: str, parameter: str) -> str:
        """Compare the key with a bound, which is included. For a comparison of tuples, ClickHouse uses no index."""
        sql = "true"
        for number, (column, type_) in reversed(list(enumerate(self.source.key.items(), start=1))):
            value = f"CAST(unhex({{{parameter}:Array(String)}}[{number}]) AS {type_})"
            sql = f"({column} {operator} {value} OR {column} = {value} AND {sql})"
        return sql
