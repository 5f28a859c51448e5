"""Lists of the rows of responses, which become data frames if pandas is installed."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    import pandas


class Rows(list[dict[str, Any]]):
    """Rows of an API response, as JSON objects.

    meta: how the response was computed, and how complete it is. times: the members that have nanoseconds since 1970.
    """

    def __init__(self, rows: Iterable[dict[str, Any]], meta: Mapping[str, Any], times: Collection[str] = ()) -> None:
        super().__init__(rows)
        self.meta = meta
        self._times = times

    def frame(self) -> pandas.DataFrame:
        """Convert the rows to a pandas data frame, with times in UTC and columns such as `latency_ns.p95`."""
        from spanhouse_client.frames import convert_objects

        return convert_objects(self, self._times)


class TraceRows(Rows):
    """Summaries of traces. names: the requested columns, in the order of each row's `values`."""

    def __init__(self, rows: Iterable[dict[str, Any]], meta: Mapping[str, Any], names: Sequence[str]) -> None:
        super().__init__(rows, meta)
        self._names = names

    def frame(self) -> pandas.DataFrame:
        from spanhouse_client.frames import convert_traces

        return convert_traces(self, self._names)


class SqlRows(Rows):
    """The result of an SQL statement. types: ClickHouse's type of each column, by its name."""

    def __init__(self, response: Mapping[str, Any]) -> None:
        names = [column["name"] for column in response["columns"]]
        super().__init__((dict(zip(names, row, strict=True)) for row in response["rows"]), response["meta"])
        self.types = {column["name"]: column["type"] for column in response["columns"]}

    def frame(self) -> pandas.DataFrame:
        from spanhouse_client.frames import convert_table

        return convert_table(self, self.types)
