"""Reading of any number of rows in slices, so that each statement is short and has a small result.

Suppose that a day has 100 million spans, and that a filter selects a tenth of them.

1. The numbers of arrivals divide the day into 100 windows of about a million spans.
2. In each window, one statement sorts the keys of the selected spans, and returns the first and the last key of each
   30,000. These are its four slices. They follow the table's own order, so each reads only its own granules.
3. Each slice is read with one statement. If its rows are too large, it is divided again.
"""

from collections.abc import AsyncIterator, Awaitable, Callable, Mapping
from dataclasses import dataclass
from itertools import pairwise
from typing import NamedTuple

from spanhouse_runtime.units import SECOND_NS
from spanhouse_storage import QueryTimeout, QueryTooLarge
from spanhouse_storage.engine.interface import Settings
from spanhouse_storage.semantics.span_columns import KEY_TIME

from spanhouse_query.filters.compile import Condition
from spanhouse_query.store_access.reader import Reader
from spanhouse_query.store_access.time_range import TimeRange, range_parameters

type ReadSlice = Callable[[Condition, Settings], Awaitable[bytes]]

WINDOW_ROWS = 1_000_000
_SHRINK_FACTOR = 2
_MAX_SHRINKING = 16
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


class _Slice(NamedTuple):
    """The selected rows from one key to another. Each value of a key is its text in hexadecimal."""

    first: list[str]
    last: list[str]
    rows: int


class Slices:
    """Reads the windows of one export.

    size: the number of rows in a slice. If that is too large, it falls to a sixteenth at most.
    max_bytes: for the rows of a slice, unless it cannot be divided.
    """

    def __init__(self, reader: Reader, source: Source, size: int, max_bytes: int) -> None:
        self._reader = reader
        self._source = source
        self._size = size
        self._min_size = max(1, size // _MAX_SHRINKING)
        self._limit = {"max_result_bytes": max_bytes}
        self.rows_read = 0

    async def find_windows(self, time_range: TimeRange) -> tuple[list[TimeRange], int]:
        """Return windows that cover the whole range, and about how many rows it has, selected or not."""
        sql = _WINDOWS_SQL % (self._source.arrived_rows, self._source.arrivals)
        rows = await self._reader.rows(sql, range_parameters(time_range), window_rows=WINDOW_ROWS)
        starts = (row["start"] * SECOND_NS for row in rows[1:])
        borders = [time_range.start, *(start for start in starts if time_range.start < start < time_range.end)]
        windows = [TimeRange(start, end) for start, end in pairwise([*borders, time_range.end])]
        return windows, round(sum(row["rows"] for row in rows))

    async def read(self, window: Condition, read_slice: ReadSlice) -> AsyncIterator[bytes]:
        """Yield the content of each slice of a window. No statement runs while the caller has the control."""
        pending = await self._divide(window, self._size)
        while pending:
            part = pending.pop()
            condition = self._select(window, part)
            is_divisible = part.first != part.last
            if is_divisible and part.rows > self._size and len(parts := await self._divide(condition, self._size)) > 1:
                pending += parts
                continue
            try:
                content = await read_slice(condition, self._limit if is_divisible else {})
            except QueryTooLarge, QueryTimeout:
                if not is_divisible:
                    raise
                size = max(1, part.rows // _SHRINK_FACTOR)
                if part.rows >= self._size:
                    self._size = max(self._min_size, size)
                parts = await self._divide(condition, size)
                pending += parts if len(parts) > 1 else await self._divide(condition, 1)  # many rows have the last key
                continue
            self.rows_read += part.rows
            yield content

    async def _divide(self, condition: Condition, size: int) -> list[_Slice]:
        """Return the slices of some rows, the last first. Rows with the same key stay together."""
        key = ", ".join(self._source.key)
        numbers = range(1, len(self._source.key) + 1)
        first, last = (", ".join(f"hex(toString({end}(row_key).{n}))" for n in numbers) for end in ("min", "max"))
        sql = f"""
SELECT [{first}] AS first, [{last}] AS last, count() AS rows
FROM (SELECT ({key}) AS row_key, rank() OVER (ORDER BY {key}) AS place FROM {self._source.table} WHERE {condition.sql})
GROUP BY intDiv(place - 1, {size}) AS number
ORDER BY number DESC
"""
        return [_Slice(**row) for row in await self._reader.rows(sql, condition.parameters)]

    def _select(self, window: Condition, part: _Slice) -> Condition:
        sql = f"{self._compare('>', 'slice_first')} AND {self._compare('<', 'slice_last')} AND {window.sql}"
        return Condition(sql, window.parameters | {"slice_first": part.first, "slice_last": part.last})

    def _compare(self, operator: str, parameter: str) -> str:
        """Compare the key with a bound, which is included. For a comparison of tuples, ClickHouse uses no index."""
        sql = "true"
        for number, (column, type_) in reversed(list(enumerate(self._source.key.items(), start=1))):
            value = f"CAST(unhex({{{parameter}:Array(String)}}[{number}]) AS {type_})"
            sql = f"({column} {operator} {value} OR {column} = {value} AND {sql})"
        return sql
