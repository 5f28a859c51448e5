"""Reading of complete spans, with those merged that Zipkin's reporters sent in parts or with shared ids."""

from collections import defaultdict
from collections.abc import Sequence
from functools import partial
from operator import attrgetter

from anyio import to_thread
from spanhouse_storage.semantics.span_columns import IMPLIED_FAILURE

from spanhouse_query.filters.literals import KINDS
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.traces.extent import TraceExtent
from spanhouse_query.traces.shared_ids import HAS_SHARED_IDS, SpanNode, has_shared_ids, resolve_shared_ids
from spanhouse_query.traces.span_ranges import SpanRange
from spanhouse_query.traces.stored_spans import StoredSpan, TypedAttributes, read_stored_spans

MAX_MERGED_SPANS = 10_000
"""Merging needs all spans in memory, so more spans are returned as they are stored."""

SHARED_IDS_SQL = f"SELECT {HAS_SHARED_IDS} AS has_shared_ids FROM spans_v2 PREWHERE %s"


async def read_spans(
    context: RequestContext, extent: TraceExtent, span_range: SpanRange | None = None
) -> list[StoredSpan]:
    """Return the spans of some traces, or a range of them, sorted by start and id."""
    if span_range and not await needs_merging(context, extent):
        return await read_stored_spans(context, extent, span_range)
    spans = await read_stored_spans(context, extent)
    if has_shared_ids([span.span_id for span in spans]):
        spans = await to_thread.run_sync(merge_traces, spans)
    return [span for span in spans if _is_in_range(span, span_range)] if span_range else spans


async def needs_merging(context: RequestContext, extent: TraceExtent) -> bool:
    """Return whether the spans of some traces can only be read together."""
    if not 1 < extent.spans <= MAX_MERGED_SPANS:
        return False
    sql = extent.with_copies(SHARED_IDS_SQL % extent.where)
    load = partial(context.reader.rows, sql, extent.parameters)
    (row,) = await context.cache.read(("shared ids", *extent.sizes), load, version=tuple(extent.sizes.values()))
    return bool(row["has_shared_ids"])


def _is_in_range(span: StoredSpan, span_range: SpanRange) -> bool:
    since, until, position = span_range.since, span_range.until, (span.start, span.span_id)
    return (since.start, since.id) <= position and (until is None or position < (until.start, until.id))


def merge_traces(spans: Sequence[StoredSpan]) -> list[StoredSpan]:
    traces = defaultdict(list)
    for span in spans:
        traces[span.trace_id].append(span)
    merged = [span for trace in traces.values() for span in _merge_trace(trace)]
    return sorted(merged, key=attrgetter("start", "span_id"))


def _merge_trace(spans: Sequence[StoredSpan]) -> list[StoredSpan]:
    nodes = [
        SpanNode(span.span_id, span.parent_span_id, span.service, KINDS[span.kind], span.start, span.duration)
        for span in spans
    ]
    return [
        _add_parts(spans[position], [spans[part] for part in parts])._replace(span_id=span_id, parent_span_id=parent_id)
        for position, span_id, parent_id, parts in resolve_shared_ids(nodes)
    ]


def _add_parts(span: StoredSpan, parts: Sequence[StoredSpan]) -> StoredSpan:
    if not parts:
        return span
    records = [span, *parts]
    values = {
        key: (text, letter)
        for record in records
        for (key, text), letter in zip(record.attributes.pairs, record.attributes.types, strict=True)
    }
    events = {(event.time, event.name): event for record in reversed(records) for event in record.events}
    worst = max(records, key=attrgetter("status"))
    return span._replace(
        name=next((record.name for record in records if record.name), ""),
        duration=next((record.duration for record in records if record.duration), 0),
        peer=next((record.peer for record in records if record.peer), ""),
        marks=span.marks | max(record.marks & IMPLIED_FAILURE for record in records),
        status=worst.status,
        status_message=worst.status_message,
        attributes=TypedAttributes(
            [(key, text) for key, (text, _) in values.items()], "".join(letter for _, letter in values.values())
        ),
        events=[events[key] for key in sorted(events)],
    )
