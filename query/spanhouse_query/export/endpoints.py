"""The endpoint that streams a selection of spans or log records as one file."""

from collections.abc import AsyncIterator, Sequence
from functools import partial
from typing import Literal

from anyio import to_thread
from pydantic import Field
from spanhouse_access.roles import Action
from starlette.responses import Response

from spanhouse_query.export import otlp_lines, parquet
from spanhouse_query.export.slices import LOG_SOURCE, SPAN_SOURCE, Slices
from spanhouse_query.filters.compile import Condition
from spanhouse_query.filters.condition import report_readings
from spanhouse_query.filters.log_filter import all_of, build_log_filter, traces_condition
from spanhouse_query.filters.span_filter import build_span_filter
from spanhouse_query.filters.trace_grammar import read_traces
from spanhouse_query.http_api.endpoint import Endpoint, RequestContext
from spanhouse_query.http_api.parameters import RangeParameters
from spanhouse_query.http_api.streaming import stream_response
from spanhouse_query.sql.tables import TABLES
from spanhouse_query.store_access.reader import Reader
from spanhouse_query.store_access.time_range import TimeRange

ESTIMATED_BYTES = "X-Spanhouse-Estimated-Bytes"
_SLICE_ROWS = {"parquet": 50_000, "otlp": 10_000}
# How many times the rows of a slice are in memory while they are converted. Python's objects are large.
_SLICE_COPIES = {"parquet": 6, "otlp": 50}


class ExportParameters(RangeParameters):
    signal: Literal["spans", "logs"] = Field("spans", description="What to export.")
    format: Literal["parquet", "otlp"] = Field("parquet", description="One Parquet file, or OTLP as JSON lines.")
    service: str | None = Field(None, description="Only spans or records of this service.")
    q: str | None = Field(None, description="Only spans or records that match this filter.")
    traces: str | None = Field(
        None, description="Only spans or records of traces that match this filter on spans, such as status = error."
    )


async def export(context: RequestContext, parameters: ExportParameters) -> Response:
    reader = context.reader
    reader.note_expiry(parameters.signal, parameters.range.start)
    source = LOG_SOURCE if parameters.signal == "logs" else SPAN_SOURCE
    slices = Slices(reader, source, await _select(reader, parameters), _SLICE_ROWS[parameters.format])
    windows, all_rows = await slices.find_windows(parameters.range)
    selects_all = not (parameters.service or parameters.q or parameters.traces or reader.environment)
    media_type, extension = (
        (parquet.MEDIA_TYPE, "parquet") if parameters.format == "parquet" else (otlp_lines.MEDIA_TYPE, "jsonl")
    )
    headers = {"Content-Disposition": f'attachment; filename="{parameters.signal}.{extension}"'}

    async def chunks() -> AsyncIterator[bytes]:
        size = 0
        async for chunk in _read(context, parameters, slices, windows):
            size += len(chunk)
            if selects_all and slices.rows_read:  # the response takes the headers after its first chunks
                headers[ESTIMATED_BYTES] = str(size * max(all_rows, slices.rows_read) // slices.rows_read)
            yield chunk

    return await stream_response(chunks(), media_type, headers)


async def _select(reader: Reader, parameters: ExportParameters) -> Condition:
    q, service, traces = parameters.q, parameters.service or None, parameters.traces
    if parameters.signal == "logs":
        return await build_log_filter(reader, parameters.range, q=q, service=service, traces=traces)
    node = report_readings(reader, read_traces(q)) if q and q.strip() else None
    spans = await build_span_filter(reader, parameters.range, node, q=q, service=service)
    conditions = [Condition(spans.sql, spans.parameters)]
    if traces and traces.strip():
        conditions.append(await traces_condition(reader, parameters.range, traces))
    return all_of(conditions)


async def _read(
    context: RequestContext, parameters: ExportParameters, slices: Slices, windows: Sequence[TimeRange]
) -> AsyncIterator[bytes]:
    reader = context.reader
    limit = {"max_result_bytes": reader.pool.limits.memory // _SLICE_COPIES[parameters.format]}
    if parameters.format == "otlp":
        read_lines = otlp_lines.read_logs if parameters.signal == "logs" else otlp_lines.read_spans
        for window in windows:
            async for lines in slices.read(window, partial(read_lines, context, limit)):
                yield lines
        return

    table, joined = TABLES[parameters.signal], parquet.JoinedParquet()

    async def read_file(where: Condition) -> bytes:
        sql, settings = table.select(where.sql, table.columns), {**parquet.SETTINGS, **limit}
        return await reader.raw(sql, output="Parquet", settings=settings, **where.parameters)

    for window in windows:
        async for file in slices.read(window, read_file):
            yield await to_thread.run_sync(joined.add, file)
    if not slices.rows_read:
        yield joined.add(await read_file(Condition("false", slices.selection.parameters)))
    yield joined.finish()


ENDPOINTS = [
    Endpoint(
        "GET /export",
        export,
        "All spans or log records of a selection, as Parquet or OTLP",
        Action.READ,
        media_types={
            parquet.MEDIA_TYPE: {"type": "string", "format": "binary"},
            otlp_lines.MEDIA_TYPE: {"type": "string"},
        },
        response_headers={ESTIMATED_BYTES: "Without a filter, about how large the file will be."},
        signals=("traces", "logs"),
        expires=None,
        warns_of_damage=True,
    )
]
