"""Queries for the rollups by resource. Minutes that have none, or an outdated one, must be read from spans."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Self

from spanhouse_calls import EdgeTable
from spanhouse_calls.resource_rollups import RESOURCE_EDGES, RESOURCE_REQUESTS
from spanhouse_calls.rollup_tables import MINUTES
from spanhouse_runtime.units import MINUTE_NS, SECOND_NS

from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.service_map.rollup import EdgeQuery, read_table
from spanhouse_query.store_access.check_spans import IS_NO_CHECK
from spanhouse_query.store_access.reader import Reader
from spanhouse_query.store_access.time_range import TimeRange

# Each gap between two periods takes several statements.
_MAX_PERIODS = 16
_IN_RANGE = f"tenant = {{tenant:String}} AND {MINUTES.in_range}"
_IS_PUBLISHED = (
    f"(minute, version) IN (SELECT minute, max(version) FROM {MINUTES.versions} WHERE {_IN_RANGE} GROUP BY minute)"
)
STORED_MINUTES_SQL = f"""
SELECT toUnixTimestamp(minute) AS start, max(version) AS latest_version,
    sum(edge) AS edge_rows, sum(request) AS request_rows, sum(spans) AS span_count
FROM
(
    SELECT minute, version, announced, 1 AS edge, 0 AS request, 0::UInt64 AS spans
    FROM {RESOURCE_EDGES.edges} WHERE {_IN_RANGE}
    UNION ALL
    SELECT minute, version, 0, 0, 1, spans FROM {RESOURCE_REQUESTS} WHERE {_IN_RANGE} AND {IS_NO_CHECK}
)
WHERE {_IS_PUBLISHED}
GROUP BY start
HAVING edge_rows = max(announced) AND edge_rows > 0
"""
SPAN_COUNTS_SQL = f"""
SELECT toUnixTimestamp(minute) AS start, sum(spans) AS span_count FROM red_1m
WHERE {_IN_RANGE} AND {IS_NO_CHECK}
GROUP BY start
"""


class RollupChanged(Exception):
    """Rows of a rollup were replaced or deleted after they were listed, or a replica lacks them."""


@dataclass(frozen=True, slots=True)
class RolledMinute:
    """The version of a minute's rollups, and their numbers of rows. Requests of checks do not count."""

    version: int
    edge_rows: int
    request_rows: int


@dataclass(frozen=True, slots=True)
class RolledMinutes:
    """The minutes whose rollups by resource include all their spans, by their start in unix nanoseconds."""

    minutes: Mapping[int, RolledMinute] = field(default_factory=dict)

    @classmethod
    async def read(cls, reader: Reader, window: TimeRange) -> Self:
        rows = await reader.rows(STORED_MINUTES_SQL, _bounds(window))
        if not rows:
            return cls()
        span_counts = {row["start"]: row["span_count"] for row in await reader.rows(SPAN_COUNTS_SQL, _bounds(window))}
        minutes = {
            row["start"] * SECOND_NS: RolledMinute(row["latest_version"], row["edge_rows"], row["request_rows"])
            for row in rows
            if row["span_count"] == span_counts.get(row["start"], 0)
        }
        longest = sorted(_list_periods(minutes), key=lambda period: -period.seconds)[:_MAX_PERIODS]
        starts = (start for period in longest for start in range(period.start, period.end, MINUTE_NS))
        return cls({start: minutes[start] for start in starts})

    def within(self, window: TimeRange) -> RolledMinutes:
        return RolledMinutes(
            {start: rows for start, rows in self.minutes.items() if window.start <= start < window.end}
        )

    def gaps(self, window: TimeRange) -> list[TimeRange]:
        """Return the parts of a time range that have no rollups."""
        periods = _list_periods(self.within(window).minutes)
        starts = [window.start, *(period.end for period in periods)]
        ends = [*(period.start for period in periods), window.end]
        return [TimeRange(start, end) for start, end in zip(starts, ends, strict=True) if start < end]

    @property
    def condition(self) -> str:
        """SQL for the valid rows of a rollup, with `parameters`. There must be at least one minute."""
        return f"{_IN_RANGE}\n    AND {_IS_PUBLISHED}\n    AND {in_periods('minute', 'rolled', self._periods)}"

    @property
    def parameters(self) -> dict[str, int]:
        periods = self._periods
        return _bounds(TimeRange(periods[0].start, periods[-1].end)) | period_parameters("rolled", periods)

    async def read_edges(self, context: RequestContext, query: EdgeQuery) -> EdgeTable:
        """Return a row for each edge between resources. Raises RollupChanged."""

        async def load() -> EdgeTable:
            table = await read_table(context.reader, query.sql(RESOURCE_EDGES, self.condition), **self.parameters)
            if table.counts["rows"].sum() != sum(minute.edge_rows for minute in self.minutes.values()):
                raise RollupChanged
            return table

        # Versions only grow, so their sum changes with each of them.
        version = sum(minute.version for minute in self.minutes.values())
        return await context.cache.read(("resource edges", *self._periods, query), load, version=version)

    @property
    def _periods(self) -> list[TimeRange]:
        return _list_periods(self.minutes)


def in_periods(column: str, name: str, periods: Sequence[TimeRange]) -> str:
    """Return SQL for the rows whose time is in one of some periods. name: that for `period_parameters`."""
    conditions = (
        f"{column} >= fromUnixTimestamp64Nano({{{name}_from_{number}:Int64}}, 'UTC')"
        f" AND {column} < fromUnixTimestamp64Nano({{{name}_to_{number}:Int64}}, 'UTC')"
        for number in range(len(periods))
    )
    return f"({' OR '.join(conditions)})"


def period_parameters(name: str, periods: Sequence[TimeRange]) -> dict[str, int]:
    starts = {f"{name}_from_{number}": period.start for number, period in enumerate(periods)}
    return starts | {f"{name}_to_{number}": period.end for number, period in enumerate(periods)}


def _list_periods(minutes: Iterable[int]) -> list[TimeRange]:
    """Join adjacent minutes to time ranges, in order of time."""
    periods: list[TimeRange] = []
    for start in sorted(minutes):
        first = periods.pop().start if periods and periods[-1].end == start else start
        periods.append(TimeRange(first, start + MINUTE_NS))
    return periods


def _bounds(window: TimeRange) -> dict[str, int]:
    return {"since": window.start // SECOND_NS, "until": window.end // SECOND_NS}
