"""The endpoint that streams a selection of spans or log records as one file."""

from collections.abc import AsyncIterator, Callable
from functools import partial
from typing import Literal, NamedTuple

from anyio import to_thread
from pydantic import Field
from spanhouse_access.roles import Action
from spanhouse_storage.engine.interface import Settings
from starlette.responses import Response

from spanhouse_query.export import otlp_lines, parquet
from spanhouse_query.export.slices import LOG_SOURCE, SPAN_SOURCE, ReadSlice, Slices
from spanhouse_query.filters.compile import Condition
from spanhouse_query.filters.condition import report_readings
from spanhouse_query.filters.log_filter import all_of, build_log_filter, traces_condition
from spanhouse_query.filters.span_filter import build_span_filter
from spanhouse_query.filters.trace_grammar import read_traces
from spanhouse_query.filters.trace_reach import find_reach
from spanhouse_query.http_api.endpoint import Endpoint, RequestContext
from spanhouse_query.http_api.parameters import RangeParameters
from spanhouse_query.http_api.streaming import stream_response
from spanhouse_query.sql.tables import TABLES, Table
from spanhouse_query.store_access.reader import Reader
from spanhouse_query.store_access.time_range import SPANS_IN_RANGE, TimeRange, range_parameters

ESTIMATED_BYTES = "X-Spanhouse-Estimated-Bytes"


class _Format(NamedTuple):
    """slice_copies: how many times the rows of a slice are in memory while they are converted."""

    media_type: str
    extension: str
    slice_rows: int
    slice_copies: int


_FORMATS = {
    "parquet": _Format(parquet.MEDIA_TYPE, "parquet", slice_rows=50_000, slice_copies=6),
    "otlp": _Format(otlp_lines.MEDIA_TYPE, "jsonl", slice_rows=10_000, slice_copies=50),  # Python's objects are large
}


class ExportParameters(RangeParameters):
    signal: Literal["spans", "logs"] = Field("spans", description="What to export.")
    format: Literal["parquet", "otlp"] = Field("parquet", description="One Parquet file, or OTLP as JSON lines.")
    service: str | None = Field(None, description="Only spans or records of this service.")
    q: str | None = Field(None, description="Only spans or records that match this filter.")
    traces: str | None = Field(
        None, description="Only spans or records of traces that match this filter on spans, such as status = error."
    )


async def export(context: RequestContext, parameters: ExportParameters) -> Response:
    reader, format_ = context.reader, _FORMATS[parameters.format]
    reader.note_expiry(parameters.signal, parameters.range.start)
    source = LOG_SOURCE if parameters.signal == "logs" else SPAN_SOURCE
    slices = Slices(reader, source, format_.slice_rows, reader.pool.limits.memory // format_.slice_copies)
    windows, all_rows = await slices.find_windows(parameters.range)
    selects_all = not (parameters.service or parameters.q or parameters.traces or reader.environment)
    headers = {"Content-Disposition": f'attachment; filename="{parameters.signal}.{format_.extension}"'}

    async def read_all(read_slice: ReadSlice) -> AsyncIterator[bytes]:
        for window in windows:
            async for content in slices.read(await _select(reader, parameters, window), read_slice):
                if selects_all:  # the response takes the headers after its first chunk
                    headers.setdefault(ESTIMATED_BYTES, str(len(content) * all_rows // slices.rows_read))
                yield content
            yield b""  # so that the response begins, even if a filter has not matched yet

    if parameters.format == "parquet":
        chunks = _write_parquet(reader, TABLES[parameters.signal], read_all)
    else:
        chunks = read_all(partial(otlp_lines.read_logs if source is LOG_SOURCE else otlp_lines.read_spans, context))
    return await stream_response(chunks, format_.media_type, headers, min_streamed_bytes=0)


async def _select(reader: Reader, parameters: ExportParameters, window: TimeRange) -> Condition:
    """Return the condition for the rows of a window. It also looks at the spans that their traces have outside it."""
    q, service, traces = parameters.q, parameters.service or None, parameters.traces
    if parameters.signal == "logs":
        return await build_log_filter(reader, window, q=q, service=service, traces=traces)
    node = report_readings(reader, read_traces(q)) if q and q.strip() else None
    spans = await build_span_filter(reader, window, node, q=q, service=service)
    start, in_window, others = spans.sql.partition(SPANS_IN_RANGE)
    if not spans.per_span:
        others = others.replace(SPANS_IN_RANGE, await find_reach(reader, window))
    conditions = [Condition(start + in_window + others, spans.parameters)]
    if traces and traces.strip():
        conditions.append(await traces_condition(reader, window, traces))
    return all_of(conditions)


async def _write_parquet(
    reader: Reader, table: Table, read_all: Callable[[ReadSlice], AsyncIterator[bytes]]
) -> AsyncIterator[bytes]:
    async def read_file(where: Condition, settings: Settings) -> bytes:
        sql = table.select(where.sql, table.columns)
        return await reader.raw(sql, output="Parquet", settings={**parquet.SETTINGS, **settings}, **where.parameters)

    joined = parquet.JoinedParquet()
    async for file in read_all(read_file):
        yield file and await to_thread.run_sync(joined.add, file)
    if joined.is_empty:
        yield joined.add(await read_file(Condition("false", range_parameters(reader.time_range)), {}))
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
