"""Endpoint that lists important traces."""

from collections import defaultdict

from pydantic import BaseModel, Field
from spanhouse_runtime.type_aliases import literals
from spanhouse_storage.semantics.span_columns import IS_ERROR, START_NS

from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.parameters import RangeParameters
from spanhouse_query.important_traces.marks import Reason, find_end, read_marks
from spanhouse_query.store_access.ownership import in_environment
from spanhouse_query.store_access.reader import ALL_ENVIRONMENTS, Meta
from spanhouse_query.store_access.time_range import SPANS_IN_RANGE, range_parameters
from spanhouse_query.traces.copies import END_NS, OF_TRACES
from spanhouse_query.traces.extent import bind_trace_ids

_IDS_SQL = f"""
SELECT lower(hex(trace_id)) AS id
FROM important_traces FINAL
WHERE {SPANS_IN_RANGE} AND NOT is_removed AND reason IN {{reasons:Array(String)}} %s
GROUP BY trace_id
ORDER BY min(ts) DESC, id
LIMIT {{limit:UInt32}}
"""
_HAS_SPAN = f"AND trace_id IN (SELECT trace_id FROM important_spans WHERE {SPANS_IN_RANGE} AND %s)"
_SUMMARIES_SQL = f"""
SELECT
    lower(hex(trace_id)) AS id,
    argMin([service::String, name::String], (notEmpty(parent_span_id), {START_NS})) AS root,
    min({START_NS}) AS start, max({END_NS}) - start AS duration_ns,
    uniqExact(span_id, kind) AS spans, uniqExactIf(span_id, kind, {IS_ERROR}) AS errors
FROM important_spans
WHERE {OF_TRACES} {ALL_ENVIRONMENTS}
GROUP BY trace_id
ORDER BY start DESC, id
"""


class ImportantTracesParameters(RangeParameters):
    reason: Reason | None = Field(None, description="Only traces that are kept for this reason.")
    service: str | None = Field(None, description="Only traces with a span of this service.")
    limit: int = Field(100, ge=1, le=1000, description="Maximum number of traces. The newest are returned.")


class ImportantTrace(BaseModel):
    """A trace that stays for `retention_important`."""

    trace_id: str
    service: str = Field(description="Of the root span, or else of the first span.")
    operation: str
    start: str = Field(description="Nanoseconds since 1970.")
    duration_ns: int
    spans: int
    errors: int
    reasons: list[Reason]
    kept_until: str | None = Field(description="Nanoseconds since 1970; null if it stays until it is unpinned.")


class ImportantTraces(BaseModel):
    """Important traces, the newest first."""

    traces: list[ImportantTrace]
    meta: Meta


async def important_traces(context: RequestContext, parameters: ImportantTracesParameters) -> ImportantTraces:
    reader, retention = context.reader, context.settings.retention
    if not (retention.keeps_pins and parameters.reason == "pinned"):
        reader.note_expiry("important", parameters.range.start)
    is_selected = f"{{service:String}} IN ('', service) AND {in_environment(reader)}"
    rows = await reader.rows(
        _IDS_SQL % (_HAS_SPAN % is_selected if parameters.service or reader.environment else ""),
        range_parameters(parameters.range),
        reasons=[parameters.reason] if parameters.reason else list(literals(Reason)),
        service=parameters.service or "",
        limit=parameters.limit + 1,
    )
    trace_ids = bind_trace_ids(row["id"] for row in rows[: parameters.limit])
    reasons = defaultdict(set)
    for mark in await read_marks(reader, OF_TRACES, trace_ids=trace_ids):
        reasons[mark.id].add(mark.reason)
    traces = [
        ImportantTrace(
            trace_id=row["id"],
            service=row["root"][0],
            operation=row["root"][1],
            start=str(row["start"]),
            reasons=[reason for reason in literals(Reason) if reason in reasons[row["id"]]],
            kept_until=find_end(retention, row["start"], reasons[row["id"]]),
            **{name: row[name] for name in ("duration_ns", "spans", "errors")},
        )
        for row in await reader.rows(_SUMMARIES_SQL, trace_ids=trace_ids)
    ]
    return ImportantTraces(traces=traces, meta=await reader.meta(truncated=len(rows) > parameters.limit))
