"""Endpoint for the first occurrence of each group of exceptions in all stored spans and log records.

The groups of each hour are cached until the hour gets more data, so a repeated request reads only the latest hour.
Hours are read from the oldest on, and the search ends when it has found all requested groups.
"""

from collections import Counter
from collections.abc import AsyncIterator, Collection, Sequence
from dataclasses import dataclass
from itertools import takewhile
from typing import NamedTuple

from pydantic import BaseModel, Field
from spanhouse_runtime.units import DAY_NS, HOUR_NS, SECOND_NS

from spanhouse_query.errors.exceptions import GROUP_ID, read_groups
from spanhouse_query.filters import LOG
from spanhouse_query.filters.span_filter import build_span_filter
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.parameters import Parameters
from spanhouse_query.store_access.reader import Meta
from spanhouse_query.store_access.time_range import TimeRange

_MAX_GROUPS = 10_000
_MAX_HOURS_PER_QUERY = 24

HOURS_SQL = """
SELECT toUnixTimestamp(hour)::Int64 * 1000000000 AS start, sum(r.spans) AS spans
FROM red_1h AS r
WHERE tenant = {tenant:String} AND toStartOfDay(hour) >= toDateTime({since:Int64}, 'UTC')
GROUP BY start
ORDER BY start
"""
_LOG_HOURS_SQL = """
SELECT toUnixTimestamp(toStartOfHour(minute))::Int64 * 1000000000 AS start, sum(a.records) AS records
FROM log_arrivals AS a
WHERE tenant = {tenant:String} AND minute >= toDateTime({since:Int64}, 'UTC')
GROUP BY start
"""
FIRST_ERRORS_SQL = f"""
SELECT
    intDiv(toUnixTimestamp64Nano(ts), {HOUR_NS}) * {HOUR_NS} AS hour,
    {GROUP_ID} AS id,
    message,
    toUnixTimestamp64Nano(min(ts)) AS first,
    toUnixTimestamp64Nano(max(ts)) AS last
FROM (%s
)
GROUP BY hour, service, type, message, frames
ORDER BY count() DESC, id
LIMIT {_MAX_GROUPS} BY hour
"""


class FirstErrorsParameters(Parameters):
    q: str | None = Field(None, description="Filter on spans. It also applies to log records without a span.")
    ids: list[str] = Field(
        [], max_length=500, description="Only these groups, which is faster. Repeat the parameter for each."
    )


class FirstError(BaseModel):
    """Time of the first exception of a group."""

    id: str = Field(description="Id of the group, as in /api/v1/errors.")
    first_seen: str = Field(description="Time of the first stored exception, nanoseconds since 1970.")


class FirstErrorsAnswer(BaseModel):
    """First occurrences. Without `ids`, they are sorted by the latest exception of their group."""

    groups: list[FirstError]
    meta: Meta


class _Hour(NamedTuple):
    """An hour with spans or log records. Their number changes with every insert into the hour."""

    start: int
    size: int


@dataclass(frozen=True, slots=True)
class _HourGroups:
    """The times of the first and last exception in an hour by group id."""

    times: dict[str, tuple[int, int]]

    @property
    def nbytes(self) -> int:
        return 250 * len(self.times)


async def first_errors(context: RequestContext, parameters: FirstErrorsParameters) -> FirstErrorsAnswer:
    ids = set(parameters.ids)
    first: dict[str, int] = {}
    last: dict[str, int] = {}
    is_truncated = False
    async for groups in _groups_by_hour(context, parameters.q):
        is_truncated |= len(groups.times) == _MAX_GROUPS
        for group in groups.times.keys() & ids if ids else groups.times:
            start, last[group] = groups.times[group]
            first.setdefault(group, start)
        if ids and len(first) == len(ids):
            break
    latest = sorted(first, key=lambda group: (-last[group], group))[:_MAX_GROUPS]
    return FirstErrorsAnswer(
        groups=[FirstError(id=group, first_seen=str(first[group])) for group in latest],
        meta=await context.reader.meta(
            truncated=is_truncated or len(first) > len(latest), kept_from=context.reader.spans_start or None
        ),
    )


async def find_last_times(context: RequestContext, ids: Collection[str], *, since: int = 0) -> dict[str, int]:
    """Return the time of the latest exception of each group that occurred in the hour of `since` or later."""
    last: dict[str, int] = {}
    async for groups in _groups_by_hour(context, None, after=since, is_reversed=True):
        last = {group: groups.times[group][1] for group in ids if group in groups.times} | last
        if len(last) == len(ids):
            break
    return last


async def _groups_by_hour(
    context: RequestContext, q: str | None, *, after: int = 0, is_reversed: bool = False
) -> AsyncIterator[_HourGroups]:
    """Yield the groups of each hour with data that ends after a time, by default the oldest first."""
    await build_span_filter(context.reader, TimeRange(0, 0), q=q)  # rejects an invalid filter even without spans
    hours = sorted((hour for hour in await _list_hours(context) if hour.start + HOUR_NS > after), reverse=is_reversed)

    def key(hour: _Hour) -> tuple[str, str | None, int]:
        return "first errors", q, hour.start

    def cached(hour: _Hour) -> _HourGroups | None:
        return context.cache.get(key(hour), _HourGroups, hour.size)

    position, batch_size = 0, 1
    while position < len(hours):
        if groups := cached(hours[position]):
            results = [groups]
        else:
            # Batches grow, because most groups occur in the first hours.
            batch = list(takewhile(lambda hour: not cached(hour), hours[position : position + batch_size]))
            batch_size = min(4 * batch_size, _MAX_HOURS_PER_QUERY)
            results = await _read_hours(context, batch, q)
            for hour, groups in zip(batch, results, strict=True):
                context.cache.put(key(hour), groups, hour.size)
        position += len(results)
        for groups in results:
            yield groups


async def _list_hours(context: RequestContext) -> list[_Hour]:
    reader = context.reader
    since = reader.kept_from("spans") // DAY_NS * DAY_NS
    sizes = Counter({row["start"]: row["spans"] for row in await reader.rows(HOURS_SQL, since=since // SECOND_NS)})
    if await reader.freshness(LOG.resources):
        since = context.reader.kept_from("logs") // DAY_NS * DAY_NS
        rows = await reader.rows(_LOG_HOURS_SQL, since=since // SECOND_NS)
        sizes.update({row["start"]: row["records"] for row in rows})
    return [_Hour(start, size) for start, size in sizes.items()]


async def _read_hours(context: RequestContext, hours: Sequence[_Hour], q: str | None) -> list[_HourGroups]:
    time_range = TimeRange(min(hours).start, max(hours).start + HOUR_NS)
    groups = {hour.start: _HourGroups({}) for hour in hours}
    for row in await read_groups(context, FIRST_ERRORS_SQL, time_range, q=q):
        if row["hour"] in groups:
            groups[row["hour"]].times[row["id"]] = row["first"], row["last"]
    return list(groups.values())
