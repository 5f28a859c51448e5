"""The choice of the spans to read from a range, so that the cost does not depend on how many it has."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from itertools import accumulate
from typing import Any, NamedTuple

from spanhouse_runtime.units import DAY_NS, HOUR_NS, MILLISECOND_NS, MINUTE_NS, SECOND_NS, ceil_div
from spanhouse_storage.semantics.span_columns import KEY_INTERVAL, KEY_TIME

from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.services.rollups import select_red_source
from spanhouse_query.store_access.tiers import MINUTE_TIER, TierRange, conditions_by_tier
from spanhouse_query.store_access.time_range import TimeRange

MAX_ROWS = 1_000_000
"""Spans of each range that ClickHouse reads to choose a sample."""

_CLOCK_SKEW = 20 * SECOND_NS
_MAX_LEAD = 5 * MINUTE_NS
_SLICES = range(4, 21)

_COUNTS = """
SELECT toUnixTimestamp64Milli(min(first_seen)) AS first, toUnixTimestamp64Milli(max(last_seen)) AS last,
    sum(spans) AS stored
FROM {source} GROUP BY {unit} ORDER BY first
"""
_ID_RANGE_SQL = f"""
SELECT hex(min(trace_id)) AS low, hex(max(trace_id)) AS high
FROM
(
    SELECT trace_id FROM spans_v2
    WHERE tenant = {{tenant:String}} AND {KEY_TIME} = toDateTime({{start:Int64}}, 'UTC')
    ORDER BY trace_id DESC LIMIT {{spans:UInt64}}
)
"""


class Slice(NamedTuple):
    """A period whose requests are sampled. reach: the period with all their spans. ids: bounds of their trace ids."""

    requests: TimeRange
    reach: TimeRange
    ids: tuple[str, str] | None = None


@dataclass(frozen=True, slots=True)
class Plan:
    """The periods to read. share: their part of the range's spans. rows: the estimated spans in their reach.

    id_share: the part of the traces that is read within the periods.
    """

    slices: Sequence[Slice]
    share: float
    rows: float
    id_share: float = 1.0

    @property
    def reach_sql(self) -> str:
        return " OR ".join(period_sql(slice_.reach, slice_.ids) for slice_ in self.slices)

    @property
    def requests_sql(self) -> str:
        return " OR ".join(period_sql(slice_.requests, slice_.ids) for slice_ in self.slices)


class _Count(NamedTuple):
    """The spans of a minute or an hour. period: from the first to the last of them."""

    period: TimeRange
    spans: float

    def within(self, other: TimeRange) -> _Count:
        start, end = max(self.period.start, other.start), min(self.period.end, other.end)
        share = max(0, end - start) / (self.period.end - self.period.start)
        return _Count(TimeRange(start, end), self.spans * share)


async def plan_reading(context: RequestContext, time_range: TimeRange, longest: int, size: float = 1) -> Plan:
    """Choose all of a range, or else evenly spaced periods, and if necessary only some trace ids in each of them.

    longest: duration of the longest request. A long request counts at its end, so its other spans come before it.
    size: the share of MAX_ROWS to read.
    """
    if time_range.start >= time_range.end:
        return Plan([], 1.0, 0)
    lead = min(max(longest, KEY_INTERVAL), DAY_NS) + _CLOCK_SKEW
    reach = TimeRange(max(0, time_range.start - lead), time_range.end + KEY_INTERVAL + _CLOCK_SKEW)
    unit = HOUR_NS if reach.end - reach.start > DAY_NS else MINUTE_NS
    red = select_red_source(reach, context.settings.retention, context.reader.now, step=unit)
    counts = await _read_counts(context, f"({red.sql})", "start", red.parameters)
    total, rows = _count_spans(counts, [time_range]), _count_spans(counts, [reach])
    max_rows = size * MAX_ROWS
    if rows <= max_rows or not total:
        return Plan([Slice(time_range, reach)] if total else [], 1.0, rows)
    if unit == HOUR_NS:
        hours = [count.period.align(HOUR_NS) for count in _inside(counts, time_range)]
        hours = hours[:: ceil_div(len(hours), _SLICES[-1])]
        (condition,) = conditions_by_tier([TierRange(MINUTE_TIER, hour) for hour in hours]).values()
        source = f"red_1m WHERE tenant = {{tenant:String}} AND {condition.sql}"
        counts = await _read_counts(context, source, "minute", condition.parameters)
    slices = _cut_slices(_inside(counts, time_range), min(max(longest, KEY_INTERVAL), _MAX_LEAD), time_range, max_rows)
    rows = _count_spans(counts, [slice_.reach for slice_ in slices])
    id_share = 1.0 if rows <= 1.5 * max_rows else max_rows / rows
    if id_share < 1:
        slices = [await _limit_ids(context, slice_, counts, id_share) for slice_ in slices]
    share = id_share * _count_spans(counts, [slice_.requests for slice_ in slices]) / total
    return Plan(slices, share, id_share * rows, id_share)


async def _read_counts(context: RequestContext, source: str, unit: str, parameters: Mapping[str, Any]) -> list[_Count]:
    rows = await context.reader.rows(_COUNTS.format(source=source, unit=unit), parameters)
    return [
        _Count(TimeRange(row["first"] * MILLISECOND_NS, (row["last"] + 1) * MILLISECOND_NS), row["stored"])
        for row in rows
    ]


def _inside(counts: Sequence[_Count], time_range: TimeRange) -> list[_Count]:
    overlaps = (count.within(time_range) for count in counts)
    return [overlap for overlap in overlaps if overlap.spans]


def _count_spans(counts: Sequence[_Count], periods: Sequence[TimeRange]) -> float:
    return sum(count.spans for period in periods for count in _inside(counts, period))


def _cut_slices(counts: Sequence[_Count], lead: int, time_range: TimeRange, max_rows: float) -> list[Slice]:
    """Return slices that are evenly spaced over the time with spans. Together they reach about max_rows spans."""
    if not counts:
        return []
    ends = list(accumulate(count.period.end - count.period.start for count in counts))
    affordable = int(max_rows * ends[-1] / sum(count.spans for count in counts))
    margins = lead + KEY_INTERVAL
    number = min(max(affordable // (2 * margins), _SLICES[0]), _SLICES[-1])
    length = max(1, (affordable // number - margins) // KEY_INTERVAL) * KEY_INTERVAL
    slices: list[Slice] = []
    for index in range(number):
        position = (2 * index + 1) * ends[-1] // (2 * number)
        count, end = next((count, end) for count, end in zip(counts, ends, strict=True) if position < end)
        middle = count.period.end - (end - position)
        start = (middle - (length - KEY_INTERVAL) // 2) // KEY_INTERVAL * KEY_INTERVAL
        if not slices or start >= slices[-1].requests.end:
            requests = TimeRange(max(start, time_range.start), min(start + length, time_range.end))
            slices.append(Slice(requests, TimeRange(max(0, requests.start - lead), requests.end + KEY_INTERVAL)))
    return slices


async def _limit_ids(context: RequestContext, slice_: Slice, counts: Sequence[_Count], share: float) -> Slice:
    """Keep the traces with the greatest ids, which the sorting key finds. Ids may begin with zeros or with a time."""
    start = slice_.requests.start // KEY_INTERVAL * KEY_INTERVAL
    spans = max(1, round(share * _count_spans(counts, [TimeRange(start, start + KEY_INTERVAL)])))
    (row,) = await context.reader.rows(_ID_RANGE_SQL, start=start // SECOND_NS, spans=spans)
    return slice_._replace(ids=(row["low"], row["high"]))


def period_sql(period: TimeRange, ids: tuple[str, str] | None = None) -> str:
    instant = "fromUnixTimestamp64Nano({}, 'UTC')".format
    trace_id = "toFixedString(unhex('{}'), 16)".format
    condition = f"ts >= {instant(period.start)} AND ts < {instant(period.end)}"
    return f"{condition} AND trace_id BETWEEN {trace_id(ids[0])} AND {trace_id(ids[1])}" if ids else condition
