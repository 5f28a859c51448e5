"""Endpoint for the spans that link to a span. Links have no index, so it reads all spans since that one."""

from pydantic import BaseModel, Field
from spanhouse_runtime.units import HOUR_NS, MINUTE_NS
from spanhouse_storage.semantics.span_columns import IS_ERROR, KEY_TIME

from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.parameters import Duration, Parameters, TraceIdPrefix
from spanhouse_query.store_access.reader import Meta
from spanhouse_query.store_access.time_range import MAX_STORED_TIME, SPANS_IN_RANGE, TimeRange, range_parameters
from spanhouse_query.traces.extent import locate_trace
from spanhouse_query.traces.merged_spans import read_spans
from spanhouse_query.traces.trace import locate_span

# A consumer can begin to wait before the message is sent, and its clock can be behind.
_LOOKBACK = 5 * MINUTE_NS
# If its clock is further behind, it has still arrived later.
_FROM = "fromUnixTimestamp64Nano({from:Int64}, 'UTC')"
_ARRIVED_LATER = f"""tenant = {{tenant:String}} AND toStartOfMinute({KEY_TIME}) IN (
    SELECT minute FROM arrivals WHERE tenant = {{tenant:String}} AND minute < {_FROM} AND arrived >= {_FROM})"""
_SQL = f"""
SELECT DISTINCT
    lower(hex(trace_id)) AS trace, lower(hex(span_id)) AS span, service, name, toBool({IS_ERROR}) AS error,
    toUnixTimestamp64Nano(ts) + clock_offset AS start
FROM spans_v2
WHERE ({SPANS_IN_RANGE} OR {_ARRIVED_LATER}) AND has(links.span_id, unhex({{span:String}}))
    AND has(arrayZip(links.trace_id, links.span_id), (unhex({{trace:String}}), unhex({{span:String}})))
ORDER BY start, trace, span
LIMIT {{limit:UInt32}}
"""


class LinkingParameters(Parameters):
    trace_id: TraceIdPrefix
    span: str = Field(pattern="^[0-9a-fA-F]{16}$", description="Id of the span to which the others link.")
    within: Duration | None = Field(None, description="How long after its end to search. By default, without a limit.")
    limit: int = Field(50, ge=1, le=10_000, description="Maximum number of spans.")


class LinkingSpan(BaseModel, coerce_numbers_to_str=True):
    """A span that has a link to the requested one."""

    trace_id: str = Field(description="Id of the trace, in hexadecimal.")
    span_id: str = Field(description="Id of the span, in hexadecimal.")
    service: str = Field(description="Name of the service.")
    name: str = Field(description="Name of the span.")
    error: bool = Field(description="Whether the span failed.")
    start: str = Field(description="Nanoseconds since 1970.")


class LinkingSpans(BaseModel):
    """The spans that link to a span, the earliest first. `meta.effective` is the time that was searched."""

    spans: list[LinkingSpan] = Field(description="At most `limit`.")
    meta: Meta


async def linking_spans(context: RequestContext, parameters: LinkingParameters) -> LinkingSpans:
    extent = await locate_trace(context.reader, parameters.trace_id)
    target, *_ = await read_spans(context, extent, await locate_span(context, extent, parameters.span))
    # No span is dated more than an hour after its arrival.
    end = max(target.ts + 1, context.reader.now + HOUR_NS)
    if parameters.within is not None:
        end = min(target.ts + target.duration + parameters.within, MAX_STORED_TIME)
    searched = TimeRange(max(0, target.ts - _LOOKBACK), end)
    rows = await context.reader.rows(
        _SQL, range_parameters(searched), trace=target.trace_id, span=target.span_id, limit=parameters.limit + 1
    )
    spans = [LinkingSpan(trace_id=row.pop("trace"), span_id=row.pop("span"), **row) for row in rows[: parameters.limit]]
    kept_from = context.spans_missing_before(searched.start)
    meta = await context.reader.meta(truncated=len(rows) > len(spans), effective=searched, kept_from=kept_from)
    return LinkingSpans(spans=spans, meta=meta)
