"""Summaries of the rollups of requests, which stay in the query cache with an entry for each minute, hour or day.

Pages and rules add up their ranges from these entries, so only periods with new spans are read again. The version of a
period is its number of writes, if the store knows it. Otherwise it is its number of spans and of
corrections, which costs a statement.
"""

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import NamedTuple

import numpy as np
from anyio import to_thread
from spanhouse_runtime.units import DAY_NS, HOUR_NS, MINUTE_NS, SECOND_NS
from spanhouse_storage.columns import Columns, Names, columns_of

from spanhouse_query.services.requests import RequestView
from spanhouse_query.services.rollups import RED_TABLES, RedSource, build_red_source
from spanhouse_query.store_access.reader import Reader
from spanhouse_query.store_access.tiers import MINUTE_TIER, Tier, TierRange
from spanhouse_query.store_access.time_range import TimeRange

_MAX_PERIODS = 6 * 60
_END_OF_DATETIME = (1 << 32) * SECOND_NS


@dataclass(frozen=True, slots=True)
class Summary:
    """What is kept of each period. The SQL refers to the rollups as `r`.

    keys: the name and the SQL of each text by which rows are grouped. measures: the other columns.
    max_rows: of one range. More would displace the other entries of the cache, and then each other.
    view: through which the rollups are read; None for the rows as they are stored.
    reads_ahead: whether a missing minute is read with the rest of its hour, for windows that move through the past.
    expiry_age: from which a period is read again each minute. The default is the shortest retention.
    """

    keys: tuple[tuple[str, str], ...]
    measures: str
    max_rows: int
    where: str = "true"
    view: RequestView | None = None
    reads_ahead: bool = False
    expiry_age: int = DAY_NS

    def __repr__(self) -> str:
        return f"Summary({self.view})"  # the cache takes this as the size of a key, whose SQL is shared

    def source(self, parts: Sequence[TierRange]) -> RedSource:
        red = build_red_source(parts)
        return self.view.of_rollups(red) if self.view else red


@dataclass(frozen=True, slots=True)
class SummaryRows:
    """The rows of some periods.

    columns: the measures, `start` in unix seconds, and the keys as positions in `names`; empty if there is no row.
    """

    names: Sequence[str]
    columns: Columns

    @property
    def count(self) -> int:
        return len(self.columns.get("start", ()))

    @property
    def nbytes(self) -> int:
        arrays = sum(column.nbytes + 200 for column in self.columns.values())
        return arrays + sum(60 + len(name) for name in self.names)


_NO_ROWS = SummaryRows((), {})

type _Version = tuple[int, int]


class _Period(NamedTuple):
    """A minute, hour or day. start: in unix nanoseconds."""

    start: int
    tier: Tier

    @property
    def end(self) -> int:
        return self.start + self.tier.unit


async def read_summary(reader: Reader, summary: Summary, parts: Sequence[TierRange]) -> SummaryRows | None:
    """Return the rows of consecutive time ranges, or None if they are too many to be cached."""
    period_count = sum((part.range.end - part.range.start) // part.tier.unit for part in parts)
    if not 0 < period_count <= _MAX_PERIODS or parts[-1].range.end >= _END_OF_DATETIME:
        return None
    cache = reader.cache
    overflow_key = summary, "too many rows", period_count, parts[0].range.start // HOUR_NS
    if cache.get(overflow_key, bool):
        return None
    async with cache.take_turn(summary):
        periods = await _read_through_cache(reader, summary, parts)
    if periods is None or sum(rows.count for rows in periods) > summary.max_rows:
        cache.put(overflow_key, True)
        return None
    return _join(summary, periods)


async def _read_through_cache(reader: Reader, summary: Summary, parts: Sequence[TierRange]) -> list[SummaryRows] | None:
    cache, counts_writes = reader.cache, reader.store.is_embedded

    def find(versions: Mapping[_Period, _Version]) -> dict[_Period, SummaryRows | None]:
        return {period: cache.get((summary, period), SummaryRows, version) for period, version in versions.items()}

    versions = _count_writes(reader, summary, parts) if counts_writes else await _count_spans(reader, summary, parts)
    requested = list(versions)
    entries = find(versions)
    if counts_writes and summary.reads_ahead and None in entries.values():
        versions = _count_writes(reader, summary, [*parts[:-1], _to_end_of_hour(parts[-1])])
        entries = find(versions)

    if missing := [period for period, rows in entries.items() if rows is None]:
        if (loaded := await _read_periods(reader, summary, missing)) is None:
            return None
        for period, rows in loaded.items():
            # A replica that lags returns fewer spans than the version has, so that the period is read again.
            stored_spans = int(np.sum(rows.columns.get("stored_spans", 0)))
            version = versions[period] if counts_writes else (stored_spans, versions[period][1])
            cache.put((summary, period), rows, version)
        entries.update(loaded)
    return [entries[period] or _NO_ROWS for period in requested]


def _list_periods(parts: Iterable[TierRange]) -> list[_Period]:
    return [
        _Period(start, part.tier) for part in parts for start in range(part.range.start, part.range.end, part.tier.unit)
    ]


def _to_end_of_hour(part: TierRange) -> TierRange:
    return TierRange(part.tier, TimeRange(part.range.start, part.range.align(HOUR_NS).end))


def _count_writes(reader: Reader, summary: Summary, parts: Sequence[TierRange]) -> dict[_Period, _Version]:
    """Return the number of writes of each period. Rows expire without a write, so old ones also get the minute."""
    versions: dict[_Period, _Version] = {}
    for period in _list_periods(parts):
        writes = reader.store.red_write_count(period.start, period.end)
        may_expire = period.start < reader.now - summary.expiry_age
        versions[period] = (writes or 0, reader.now // MINUTE_NS if may_expire else 0)
    return versions


async def _count_spans(reader: Reader, summary: Summary, parts: Sequence[TierRange]) -> dict[_Period, _Version]:
    """Return the number of spans of each period that has some, and the number of corrections in all its rows."""
    red = summary.source(parts)
    sql = f"""
SELECT toUInt32(r.start) AS start, sum(spans) AS stored_spans FROM ({red.sql}
) AS r
WHERE {summary.where}
GROUP BY start
"""
    rows = await reader.cached_rows(RED_TABLES, sql, **red.parameters)
    spans = {row["start"] * SECOND_NS: row["stored_spans"] for row in rows}
    corrections = (
        await _count_corrections(reader, parts) if not summary.view or summary.view.roles.corrected_operations else {}
    )
    periods = (period for period in _list_periods(parts) if period.start in spans)
    return {period: (spans[period.start], corrections.get(period.start, 0)) for period in periods}


async def _count_corrections(reader: Reader, parts: Sequence[TierRange]) -> dict[int, int]:
    red = build_red_source(parts)
    sql = f"SELECT toUInt32(start) AS second, sum(corrections) AS total FROM ({red.sql}) GROUP BY second"
    return {
        row["second"] * SECOND_NS: row["total"] for row in await reader.cached_rows(RED_TABLES, sql, **red.parameters)
    }


async def _read_periods(
    reader: Reader, summary: Summary, periods: Sequence[_Period]
) -> dict[_Period, SummaryRows] | None:
    red = summary.source(_cover(periods))
    keys = ", ".join(f"({value})::String::LowCardinality(String) AS {name}" for name, value in summary.keys)
    sql = f"""
SELECT toUInt32(r.start) AS start, {keys}, sum(r.spans) AS stored_spans,
    {summary.measures}
FROM ({red.sql}
) AS r
WHERE {summary.where} AND toUInt32(r.start) IN {{starts:Array(UInt32)}}
GROUP BY start, {", ".join(name for name, _ in summary.keys)}
ORDER BY start
LIMIT {summary.max_rows + 1}
"""
    # ClickHouse stops once it has too many rows, which the length of the result then shows.
    settings: dict[str, str | int] = {"max_rows_to_group_by": summary.max_rows, "group_by_overflow_mode": "break"}
    starts = [period.start // SECOND_NS for period in periods]
    parameters = {**red.parameters, "starts": starts}
    answer = await reader.raw(sql, output="Native", settings=settings, **parameters)
    return await to_thread.run_sync(_split_by_period, answer, summary, periods)


def _cover(periods: Sequence[_Period]) -> list[TierRange]:
    """Return few ranges that contain ascending periods. Minutes are stored by hour, so gaps in one cost nothing."""
    parts: list[TierRange] = []
    for period in periods:
        start = period.start
        max_gap = HOUR_NS if period.tier is MINUTE_TIER else 0
        if parts and parts[-1].tier is period.tier and start - parts[-1].range.end <= max_gap:
            start = parts.pop().range.start
        parts.append(TierRange(period.tier, TimeRange(start, period.end)))
    return parts


def _split_by_period(
    answer: bytes, summary: Summary, periods: Collection[_Period]
) -> dict[_Period, SummaryRows] | None:
    names = Names()
    columns = columns_of(answer, names)
    rows = SummaryRows(list(names), columns)
    if rows.count > summary.max_rows:
        return None
    return {period: _copy_period(summary, rows, period.start // SECOND_NS) for period in periods}


def _copy_period(summary: Summary, rows: SummaryRows, start: int) -> SummaryRows:
    """Return the rows of one period. They are copies, which do not keep the memory of the others."""
    first, end = np.searchsorted(rows.columns.get("start", ()), [start, start + 1])
    if first == end:
        return _NO_ROWS
    columns = {}
    for name, column in rows.columns.items():
        map_name, _, member = name.partition(".")
        if member in ("keys", "values"):
            lengths = rows.columns[f"{map_name}.lengths"]
            columns[name] = column[lengths[:first].sum() : lengths[:end].sum()].copy()
        else:
            columns[name] = column[first:end].copy()
    used_names = np.unique([columns[key] for key, _ in summary.keys])
    for key, _ in summary.keys:
        columns[key] = np.searchsorted(used_names, columns[key]).astype(np.uint32)
    return SummaryRows([rows.names[number] for number in used_names.tolist()], columns)


def _join(summary: Summary, periods: Iterable[SummaryRows]) -> SummaryRows:
    names, tables = Names(), []
    for rows in periods:
        if rows.count:
            numbers = names.numbers(rows.names)
            tables.append(rows.columns | {key: numbers[rows.columns[key]] for key, _ in summary.keys})
    if not tables:
        return _NO_ROWS
    return SummaryRows(list(names), {name: np.concatenate([table[name] for table in tables]) for name in tables[0]})
