"""Summaries of traces, and searches that sort all traces of a time range, read from the trace index."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Literal

from pydantic import BaseModel, Field
from spanhouse_runtime.units import DAY_NS

from spanhouse_query.filters.span_filter import SpanFilter, keep_on_shards
from spanhouse_query.http_api.cursor import TracePosition
from spanhouse_query.store_access.reader import Reader
from spanhouse_query.store_access.time_range import DAYS_OF_LONG_SPANS, MAX_INT64, MAX_STORED_TIME, TimeRange
from spanhouse_query.traces.extent import CORRECTED_SPANS, TRACE_ID_IN, TRUNCATED_SPANS, TraceExtent, bind_trace_ids

type Sort = Literal["recent", "duration", "errors", "spans"]
_SORT_COLUMNS = {"recent": "start", "duration": "duration_ns", "errors": "errors", "spans": "spans"}
_MAX_DAY = 65_535

# The index has a row for each day on which spans of a trace count, and more until they are merged. The range is widened
# by a day at both ends, to find all rows of traces that cross them. Days are numbered from 1970, because ClickHouse's
# calendar functions overflow at both ends.
_IN_DAYS = """
    tenant = {tenant:String}
    AND day BETWEEN toDate({first_day:UInt16}) AND toDate({last_day:UInt16})
"""
# A workflow can end many days later. The subquery takes time to plan, so it is left out if there are no such days yet.
_IN_LATER_DAYS = f"({_IN_DAYS} OR tenant = {{tenant:String}} AND day IN ({DAYS_OF_LONG_SPANS}))"
_MEASURES = """
    toUnixTimestamp64Nano(min(first)) AS start,
    greatest(toUnixTimestamp64Nano(max(ended)) - start, 0) AS duration_ns,
    sum(i.spans)::Int64 AS spans,
    sum(i.errors)::Int64 AS errors
"""
_HAVING = "duration_ns >= {min_duration:Int64} AND duration_ns <= {max_duration:Int64}"


def summaries_sql() -> str:
    return f"""
SELECT {_MEASURES},
    trace_id,
    sum(i.corrected)::Int64 AS corrected_spans,
    sum(i.truncated)::Int64 AS truncated_spans,
    min(i.root) AS root,
    groupUniqArrayArray(i.services) AS services
FROM trace_index AS i
PREWHERE {_IN_DAYS} AND {TRACE_ID_IN}
GROUP BY trace_id
HAVING {_HAVING}
"""


class TraceSummary(BaseModel, coerce_numbers_to_str=True):
    """A trace with the spans that have arrived so far."""

    trace_id: str = Field(description="Id of the trace, in hexadecimal.")
    root_service: str = Field(description="Service of the root span.")
    root_operation: str = Field(description="Name of the root span.")
    root_missing: bool = Field(
        description="Whether the root span is missing; root_service and root_operation are then those of the earliest "
        "span."
    )
    start: str = Field(description="Start of its earliest span, nanoseconds since 1970.")
    duration_ns: int = Field(description="Time between the start of its earliest span and the latest end.")
    spans: int = Field(description="Number of spans.")
    errors: int = Field(description="Number of failed spans.")
    services: list[str] = Field(description="Sorted by name.")
    corrected_spans: int = Field(description=CORRECTED_SPANS)
    truncated_spans: int = Field(description=TRUNCATED_SPANS)


@dataclass(frozen=True, slots=True)
class DurationRange:
    """Allowed durations of a whole trace, in nanoseconds."""

    min: int = 0
    max: int = MAX_INT64


@dataclass(frozen=True, slots=True)
class TracePage[T]:
    """Search results for one page of traces.

    positions: sorted positions of the traces. They include at least one more trace than the page if there is a next
        page.
    traces: what the search read about each trace, by trace id.
    total: number of traces on all pages, or a lower bound if `is_exact` is false.
    """

    positions: Sequence[TracePosition]
    traces: Mapping[str, T]
    total: int
    is_exact: bool


def extent_of(traces: Sequence[TraceSummary]) -> TraceExtent:
    """Return the time that some traces cover."""
    first = min(int(trace.start) for trace in traces)
    last = min(MAX_STORED_TIME, max(int(trace.start) + trace.duration_ns for trace in traces))
    return TraceExtent({trace.trace_id: trace.spans for trace in traces}, first, last)


def _index_parameters(time_range: TimeRange, durations: DurationRange) -> dict[str, int]:
    return {
        "first_day": max(0, time_range.start // DAY_NS - 1),
        "last_day": min(_MAX_DAY, time_range.end // DAY_NS + 1),
        "to": time_range.end,
        "min_duration": durations.min,
        "max_duration": durations.max,
    }


def _in_days(reader: Reader, time_range: TimeRange) -> str:
    return _IN_LATER_DAYS if time_range.end // DAY_NS + 1 < reader.now // DAY_NS else _IN_DAYS


async def read_summaries(
    reader: Reader, time_range: TimeRange, ids: Sequence[str], durations: DurationRange
) -> dict[str, TraceSummary]:
    """Return the summaries of traces by trace id. Traces whose duration is out of range are left out."""
    if not ids:
        return {}
    sql, parameters = summaries_sql(), _index_parameters(time_range, durations) | {"last_day": _MAX_DAY}
    rows = await reader.rows(sql, parameters, trace_ids=bind_trace_ids(ids))
    # A workflow has spans on the days since its start, and a message can have waited for days.
    first = parameters["first_day"] * DAY_NS
    partial = {row["trace_id"] for row in rows if row["start"] < first or row["root"]["missing"]}
    if partial:
        rows = [row for row in rows if row["trace_id"] not in partial]
        rows += await reader.rows(sql, parameters, first_day=0, trace_ids=sorted(partial))
    return {summary.trace_id: summary for summary in (_summary(**row) for row in rows)}


def _summary(trace_id: bytes, root: Mapping[str, Any], services: list[str], **measures: Any) -> TraceSummary:
    return TraceSummary(
        trace_id=trace_id.hex(),
        root_service=root["service"],
        root_operation=root["operation"],
        root_missing=root["missing"],
        services=sorted(services),
        **measures,
    )


def page_sql(where: SpanFilter, sort: Sort, limit: int, in_days: str = _IN_DAYS) -> str:
    """Build the query that counts the matching traces, and returns the positions after {key} and {id}."""
    return f"""
SELECT
    count() AS total,
    arrayMap(place -> (place.1, lower(hex(place.2))), groupArraySortedIf({limit})(
        (key, trace_id), (key, trace_id) > ({{key:Int64}}, unhex({{id:String}})::FixedString(16)))) AS page
FROM
(
    SELECT trace_id, {_MEASURES}, -{_SORT_COLUMNS[sort]} AS key
    FROM trace_index AS i
    WHERE {in_days} AND trace_id IN (SELECT trace_id FROM spans_v2 PREWHERE {where.sql})
    GROUP BY trace_id
    HAVING {_HAVING}
)
"""


async def find_ranked_traces(
    reader: Reader,
    where: SpanFilter,
    time_range: TimeRange,
    durations: DurationRange,
    after: TracePosition,
    limit: int,
    sort: Sort = "recent",
) -> TracePage[TraceSummary]:
    """Find the traces after a position, sorted by `sort`, descending. This reads the whole time range."""
    where = await keep_on_shards(reader, where)
    parameters = {**_index_parameters(time_range, durations), **where.parameters}
    sql = page_sql(where, sort, limit + 1, _in_days(reader, time_range))
    (row,) = await reader.rows(sql, parameters, key=after.key, id=after.trace_id)
    positions = [TracePosition(key, trace_id) for key, trace_id in row["page"]]
    summaries = await read_summaries(reader, time_range, [position.trace_id for position in positions], durations)
    positions = [position for position in positions if position.trace_id in summaries]
    return TracePage(positions, summaries, row["total"], is_exact=True)
