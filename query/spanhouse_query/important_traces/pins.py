"""Endpoints that say how long a trace stays, and pin or unpin it."""

from contextlib import suppress

import anyio
from pydantic import BaseModel, Field
from spanhouse_runtime.type_aliases import literals
from spanhouse_runtime.units import SECOND_NS
from spanhouse_storage import QueryTooLarge, StoreError

from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.parameters import Parameters, TraceIdPrefix
from spanhouse_query.http_api.problems import invalid_parameter
from spanhouse_query.important_traces.copying import AUTOMATIC, PINNED, copy_traces, count_copied_records
from spanhouse_query.important_traces.marks import Mark, Reason, find_end, read_marks, write_marks
from spanhouse_query.important_traces.pinned_rows import flag_pinned_rows
from spanhouse_query.store_access.reader import Reader
from spanhouse_query.traces.copies import OF_TRACES, read_copies
from spanhouse_query.traces.extent import TraceExtent, bind_trace_ids, locate_trace

_REPLICA_SECONDS = 2.0


class TraceIdParameters(Parameters):
    trace_id: TraceIdPrefix


class TraceRetention(BaseModel):
    """How long a trace stays, and why."""

    trace_id: str = Field(description="Id of the trace, in hexadecimal.")
    kept_until: str | None = Field(description="In nanoseconds since 1970; null if it stays until it is unpinned.")
    reasons: list[Reason] = Field(description="Why it is important. Empty for other traces.")
    pinned_by: str | None = Field(description="Who pinned it; empty without a login, and null without a pin.")
    truncated: bool = Field(description="Whether its copy has reached the limit of spans or log records.")


async def trace_retention(context: RequestContext, parameters: TraceIdParameters) -> TraceRetention:
    return await _describe(context, await locate_trace(context.reader, parameters.trace_id))


async def pin_trace(context: RequestContext, parameters: TraceIdParameters) -> TraceRetention:
    """Copy the trace and its log records now. What arrives later is added."""
    reader, extent = context.reader, await locate_trace(context.reader, parameters.trace_id)
    if extent.spans > PINNED.spans:
        raise invalid_parameter("trace_id", f"the trace has {extent.spans:,} spans; a pin keeps up to {PINNED.spans:,}")
    if await copy_traces(reader, extent.trace_ids, PINNED):
        raise QueryTooLarge("the trace cannot be copied within query_memory and query_timeout")
    if not await _read_pins(reader, extent):
        user = context.identity.name if context.identity.is_known else ""
        await write_marks(reader, [Mark(extent.trace_ids[0], "pinned", extent.first, user=user)])
    await flag_pinned_rows(reader)
    await _wait_for_replicas(reader)
    return await _describe(context, extent)


async def unpin_trace(context: RequestContext, parameters: TraceIdParameters) -> TraceRetention:
    """Remove the pin. The copy stays for the rest of `retention_important`, so that links keep working."""
    reader, extent = context.reader, await locate_trace(context.reader, parameters.trace_id)
    await write_marks(reader, await _read_pins(reader, extent), is_removed=True)
    await flag_pinned_rows(reader)
    await _wait_for_replicas(reader)
    return await _describe(context, extent)


async def _read_pins(reader: Reader, extent: TraceExtent) -> list[Mark]:
    return await read_marks(reader, f"{OF_TRACES} AND reason = 'pinned'", trace_ids=bind_trace_ids(extent.trace_ids))


async def _wait_for_replicas(reader: Reader) -> None:
    with suppress(StoreError), anyio.move_on_after(_REPLICA_SECONDS):
        for table in ("important_spans", "important_traces"):
            await reader.pool.wait_for_replicas(table, _REPLICA_SECONDS)


async def _describe(context: RequestContext, extent: TraceExtent) -> TraceRetention:
    reader, retention, (trace_id,) = context.reader, context.settings.retention, extent.trace_ids
    copy = (await read_copies(reader, [trace_id])).get(trace_id)
    if copy is None:
        until = extent.first + retention.spans * SECOND_NS
        return TraceRetention(trace_id=trace_id, kept_until=str(until), reasons=[], pinned_by=None, truncated=False)
    users = {mark.reason: mark.user for mark in await read_marks(reader, OF_TRACES, **extent.parameters)}
    records = (await count_copied_records(reader, [trace_id])).get(trace_id, 0)
    limits = PINNED if "pinned" in users else AUTOMATIC
    return TraceRetention(
        trace_id=trace_id,
        kept_until=find_end(retention, copy.start, users),
        reasons=[reason for reason in literals(Reason) if reason in users],
        pinned_by=users.get("pinned"),
        truncated=copy.spans >= limits.spans or records >= limits.records,
    )
