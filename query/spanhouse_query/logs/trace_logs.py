"""Endpoint that returns the log records of a trace, or of a span and its descendants."""

from collections.abc import Sequence
from typing import Literal

from anyio import to_thread
from pydantic import Field
from spanhouse_runtime.units import HOUR_NS, MINUTE_NS

from spanhouse_query.filters.compile import Condition
from spanhouse_query.filters.log_filter import build_log_filter
from spanhouse_query.http_api.cursor import hash_parameters
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.parameters import Parameters, TraceIdPrefix
from spanhouse_query.http_api.problems import Problem, not_found
from spanhouse_query.logs.records import LogRecord, RecordLimit, StoredLog, describe_records
from spanhouse_query.logs.search import PageAnswer, continuation, read_page_cursor
from spanhouse_query.logs.selection import FILTER_DESCRIPTION, log_meta
from spanhouse_query.logs.windows import find_records
from spanhouse_query.store_access.reader import Reader
from spanhouse_query.store_access.time_range import TimeRange
from spanhouse_query.traces.analysis.clock_skew import list_corrections
from spanhouse_query.traces.analysis.tree import SpanTree, build_tree, read_trees
from spanhouse_query.traces.copies import is_unexpired, read_copies
from spanhouse_query.traces.extent import MAX_SPANS, TRACE_ID_IN, bind_trace_ids, locate_trace, locate_traces

# Unlike the extent of a trace, this includes the start of long spans.
_STARTS_SQL = f"""
SELECT toUnixTimestamp64Nano(first) AS start, root.missing AS lacks_root
FROM trace_index
PREWHERE tenant = {{tenant:String}} AND {TRACE_ID_IN}
"""
_CLOCK_SKEW = 5 * MINUTE_NS
_START = "fromUnixTimestamp64Nano({trace_start:Int64}, 'UTC')"
# No record is written before the root of its trace starts. If it is dated earlier, it has still arrived later.
_SINCE_START = f"""(toStartOfFiveMinutes(ts) >= toStartOfFiveMinutes({_START}) OR toStartOfFiveMinutes(ts) IN (
    SELECT toStartOfFiveMinutes(minute) FROM log_arrivals
    WHERE tenant = {{tenant:String}} AND stored >= {_START} - INTERVAL 2 HOUR AND arrived >= {_START}))"""


class TraceLogsParameters(Parameters):
    trace_id: TraceIdPrefix
    span: str | None = Field(
        None, pattern="^[0-9a-fA-F]{16}$", description="Only records of the span with this id, and of its descendants."
    )
    q: str | None = Field(None, description=FILTER_DESCRIPTION)
    clocks: Literal["original", "corrected"] = Field(
        "original", description="corrected: also read the spans, to set `clock_correction_ns` and sort each page by it."
    )
    limit: RecordLimit = 1000
    cursor: str | None = Field(None, description="`cursor` of the previous page. Other parameters must be repeated.")


class TraceLogRecord(LogRecord):
    """A log record of a trace."""

    clock_correction_ns: int = Field(
        0, description="With clocks=corrected: add this to `time`, as the analysis corrects its span or service."
    )


class TraceLogsAnswer(PageAnswer):
    """One page of the log records of a trace."""

    logs: list[TraceLogRecord] = Field(description="The oldest first.")


async def trace_logs(context: RequestContext, parameters: TraceLogsParameters) -> TraceLogsAnswer:
    """Return all stored records with the id of the trace, also if it has no spans."""
    reader = context.reader
    trace_id = await _complete_id(reader, parameters.trace_id)
    digest = hash_parameters(parameters.model_dump(include={"trace_id", "span", "q"}))
    start, has_root, has_copies = await _find_start(reader, trace_id)
    latest = reader.now + 2 * HOUR_NS  # records from further in the future are stored at their arrival
    time_range, after, _ = read_page_cursor(parameters.cursor, digest, TimeRange(0, latest))
    where = await build_log_filter(reader, time_range, q=parameters.q, uses_index=False)
    sql = f"{TRACE_ID_IN} AND {where.sql}" + (f" AND {_SINCE_START}" if has_root and not has_copies else "")
    values = where.parameters | {"trace_ids": bind_trace_ids([trace_id]), "trace_start": start}
    needs_spans = parameters.span or parameters.clocks == "corrected"
    tree = await _read_tree(reader, trace_id) if needs_spans else build_tree([])
    if parameters.span:
        sql += " AND span_id IN {span_ids:Array(FixedString(8))}"
        values["span_ids"] = [bytes.fromhex(span_id) for span_id in _subtree(tree, parameters.span.lower())]
    where = Condition(sql, values)
    page = await find_records(
        reader, where, parameters.limit, is_descending=False, after=after, is_small=True, has_copies=has_copies
    )
    records = await describe_records(context, page.logs)
    logs = await to_thread.run_sync(lambda: [TraceLogRecord.model_construct(**vars(record)) for record in records])
    if parameters.clocks == "corrected":
        corrections = await to_thread.run_sync(_corrections, tree, page.logs)
        for record, correction in zip(logs, corrections, strict=True):
            record.clock_correction_ns = correction
        logs.sort(key=lambda record: int(record.time) + record.clock_correction_ns)
    needed = None if has_copies else TimeRange(start, max(start, latest))
    meta = await log_meta(context, needed, truncated=len(tree.spans) >= MAX_SPANS)
    return TraceLogsAnswer(logs=logs, **continuation(page, time_range, digest), meta=meta)


async def _complete_id(reader: Reader, prefix: str) -> str:
    """Return the 32 digits of a trace id. Only stored spans can complete a prefix. Raises Problem."""
    if not prefix.strip("0"):
        raise not_found("an id of only zeros stands for no trace")
    try:
        return prefix if len(prefix) == 32 else (await locate_trace(reader, prefix)).trace_ids[0]
    except Problem as problem:
        if problem.status == 404 and len(prefix) == 16:
            return prefix.zfill(32)
        raise


async def _find_start(reader: Reader, trace_id: str) -> tuple[int, bool, bool]:
    """Return when a trace began, whether its root shows that, and whether its copy must be read too."""
    rows = await reader.few_rows(_STARTS_SQL, {"trace_ids": bind_trace_ids([trace_id])})
    root_starts = [row["start"] for row in rows if not row["lacks_root"]]
    retained_from = max(reader.complete_from("logs"), reader.spans_start)
    is_complete = any(is_unexpired(start, retained_from) for start in root_starts)
    has_copies = not is_complete and bool(await read_copies(reader, [trace_id]))
    start = min((max(0, row["start"] - _CLOCK_SKEW) for row in rows), default=reader.kept_from("logs"))
    return start, bool(root_starts), has_copies


async def _read_tree(reader: Reader, trace_id: str) -> SpanTree:
    extents = await locate_traces(reader, [trace_id])
    trees = await read_trees(reader, extents[0]) if extents else {}
    return trees.get(trace_id) or build_tree([])


def _subtree(tree: SpanTree, span_id: str) -> set[str]:
    """Return the ids of a span and its descendants. The span itself may not have arrived yet."""
    pending = [index for index, span in enumerate(tree.spans) if span.parent_id == span_id]
    indexes: set[int] = set()
    while pending:
        index = pending.pop()
        indexes.add(index)
        pending += tree.children[index]
    return {span_id, *(tree.spans[index].id for index in indexes)}


def _corrections(tree: SpanTree, logs: Sequence[StoredLog]) -> list[int]:
    """Return for each record the correction of its span, or else of the first span of its service."""
    offsets = {span_id: correction.offset_ns for correction in list_corrections(tree) for span_id in correction.spans}
    by_span = {(span.service, span.id): offsets.get(span.id, 0) for span in tree.spans}
    by_service = {service: offset for (service, _), offset in reversed(by_span.items())}
    corrections = [by_span.get((log.service, log.span_id.lower()), by_service.get(log.service, 0)) for log in logs]
    # Corrections apply to the times that were sent.
    return [offset + log.clock_offset if offset else 0 for log, offset in zip(logs, corrections, strict=True)]
