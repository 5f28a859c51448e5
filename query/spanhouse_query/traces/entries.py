"""The request that each trace of a page served, which says more than a root span named `GET`."""

import re
from collections.abc import Mapping, Sequence
from typing import Any

from pydantic import BaseModel, Field
from spanhouse_runtime.units import MINUTE_NS, SECOND_NS
from spanhouse_storage.semantics.span_columns import KEY_INTERVAL, KEY_TIME, REQUEST_NAME, START_NS

from spanhouse_query.store_access.reader import Reader
from spanhouse_query.traces.attribute_sample import MAX_VALUE_LENGTH
from spanhouse_query.traces.calls import path_of, status_code_of
from spanhouse_query.traces.database_tags import CALL_KEYS
from spanhouse_query.traces.extent import TraceExtent
from spanhouse_query.traces.summaries import TraceSummary, extent_of

_METHOD = re.compile(r"(?:HTTP )?(GET|HEAD|POST|PUT|PATCH|DELETE|OPTIONS|HTTP)")
# With this condition, nothing is read of the time between the traces.
_IN_INTERVALS = f"{KEY_TIME} IN {{intervals:Array(UInt32)}}"
_MAX_INTERVALS = 5_000
# SDKs export every five seconds. A parent is expected for longer, because it ends after its children.
_CALLEE_DELAY, _PARENT_DELAY = 10 * SECOND_NS, MINUTE_NS
_GAPS_SQL = f"""
WITH
    groupUniqArrayIf(parent_span_id, notEmpty(parent_span_id)) AS parents,
    groupUniqArrayIf(span_id, kind = 'client' AND NOT hasAny(attributes.keys, {list(CALL_KEYS)})) AS calls
SELECT
    lower(hex(trace_id)) AS id,
    length(arrayIntersect(parents, groupArray(span_id))) < length(parents) AS lacks_parent,
    length(arrayIntersect(calls, parents)) < length(calls) AS lacks_callee
FROM spans_v2
PREWHERE %s
GROUP BY trace_id
"""


class TraceEntry(BaseModel):
    """The first server span of a trace."""

    service: str = Field(description="Name of the service.")
    route: str = Field(description="The name of its request, such as `GET /items/{id}`. A mere method gets the path.")
    status_code: str = Field(description="Such as `HTTP 429` or `gRPC 14`, or an empty text.")
    is_root: bool = Field(description="Whether it is the root span.")


def entries_sql(extent: TraceExtent, *, in_intervals: bool) -> str:
    return f"""
SELECT trace_id, service, {REQUEST_NAME} AS route, parent_span_id = toFixedString('', 8) AS is_root, attributes
FROM spans_v2
PREWHERE {extent.where} AND kind = 'server' AND {_IN_INTERVALS if in_intervals else "true"}
ORDER BY is_root DESC, {START_NS}, duration DESC
LIMIT 1 BY trace_id
"""


async def read_entries(reader: Reader, traces: Sequence[TraceSummary]) -> dict[str, TraceEntry | None]:
    """Return the entries by trace id. They are cached, because a live list repeats its search every few seconds."""
    cache, minute = reader.cache, reader.now // MINUTE_NS
    entries = {
        trace.trace_id: cache.get(("entry", trace.trace_id), TraceEntry, (trace.spans, minute)) for trace in traces
    }
    unknown = [trace for trace in traces if entries[trace.trace_id] is None]
    if not unknown:
        return entries
    extent, intervals = extent_of(unknown), _intervals(unknown)
    sql = entries_sql(extent, in_intervals=bool(intervals))
    for row in await reader.few_rows(sql, {**extent.parameters, "intervals": intervals}):
        trace_id = row["trace_id"].hex()
        entries[trace_id] = _entry(row)
        cache.put(("entry", trace_id), entries[trace_id], (extent.sizes[trace_id], minute))
    return entries


async def find_arriving(reader: Reader, traces: Sequence[TraceSummary]) -> set[str]:
    """Return the ids of the recent traces that lack a span which another service may still export."""
    ages = {trace.trace_id: abs(reader.now - int(trace.start) - trace.duration_ns) for trace in traces}
    recent = [trace for trace in traces if ages[trace.trace_id] < _PARENT_DELAY]
    if not recent:
        return set()
    extent = extent_of(recent)
    rows = await reader.rows(_GAPS_SQL % extent.where, extent.parameters)
    return {
        row["id"] for row in rows if row["lacks_parent"] or (row["lacks_callee"] and ages[row["id"]] < _CALLEE_DELAY)
    }


def _intervals(traces: Sequence[TraceSummary]) -> list[int]:
    """Return the starts of the intervals that the traces cover, in seconds since 1970, or none if there are many."""
    covered = [range(int(t.start) // KEY_INTERVAL, (int(t.start) + t.duration_ns) // KEY_INTERVAL + 1) for t in traces]
    if sum(map(len, covered)) > _MAX_INTERVALS:
        return []
    return sorted({number * KEY_INTERVAL // SECOND_NS for numbers in covered for number in numbers})


def _entry(row: Mapping[str, Any]) -> TraceEntry:
    attributes, route = row["attributes"], row["route"]
    if (method := _METHOD.fullmatch(route)) and (target := attributes.get("http.route") or path_of(attributes)):
        route = f"{method[1]} {target}"
    status_code = status_code_of(attributes)[:MAX_VALUE_LENGTH]
    return TraceEntry(
        service=row["service"], route=route[:MAX_VALUE_LENGTH], status_code=status_code, is_root=row["is_root"]
    )
