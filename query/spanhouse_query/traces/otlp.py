"""Export of stored traces in the OTLP format, in parts of limited size."""

from collections.abc import AsyncIterator, Callable, Sequence

from anyio import to_thread

from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.streaming import wrap_in_object
from spanhouse_query.traces.extent import TraceExtent
from spanhouse_query.traces.merged_spans import read_spans
from spanhouse_query.traces.otlp_json import encode_json
from spanhouse_query.traces.otlp_protobuf import encode_protobuf
from spanhouse_query.traces.resources import ResourceGroup, group_by_resource, read_span_resources
from spanhouse_query.traces.span_ranges import RANGE_BYTES, SMALL_TRACE, SpanRange, split_spans
from spanhouse_query.traces.stored_spans import Event, Link, StoredSpan

type Encoder = Callable[[Sequence[ResourceGroup]], bytes]

# So many spans are encoded on the event loop, which takes a few milliseconds. More are encoded in a thread.
MAX_ON_EVENT_LOOP = 100
_MAX_TEXT_ON_EVENT_LOOP = 1 << 17


def is_small(spans: Sequence[StoredSpan]) -> bool:
    """Return whether spans may be encoded on the event loop. Each attribute, event and link counts as some text."""
    if len(spans) > MAX_ON_EVENT_LOOP:
        return False
    owners: list[StoredSpan | Event | Link] = list(spans)
    for span in spans:
        owners += [*span.events, *span.links]
    sizes = (50 + len(text) for owner in owners for _, text in owner.attributes.pairs)
    return 50 * len(owners) + sum(sizes) <= _MAX_TEXT_ON_EVENT_LOOP


async def stream_json(
    context: RequestContext, extent: TraceExtent, page: SpanRange | None = None, *, encoder: Encoder = encode_json
) -> AsyncIterator[bytes]:
    """Generate the OTLP/JSON document of some traces in chunks. page: None exports all spans."""
    async for chunk in wrap_in_object("resourceSpans", stream_json_array(encoder, context, extent, page)):
        yield chunk


async def stream_json_array(
    encoder: Encoder, context: RequestContext, extent: TraceExtent, page: SpanRange | None = None
) -> AsyncIterator[bytes]:
    """Generate a JSON array of resources with their spans. The encoder returns its items, separated by commas."""
    prefix = b"["
    async for span_range in split_spans(context.reader, extent, page):
        # A range can be empty: copies of a span have the same position, so that two ranges can begin there.
        if content := await _encode(encoder, context, extent, span_range):
            yield prefix + content
            prefix = b","
    yield prefix.removeprefix(b",") + b"]"


async def stream_protobuf(
    context: RequestContext,
    extent: TraceExtent,
    page: SpanRange | None = None,
    *,
    part_bytes: int = RANGE_BYTES,
    encoder: Encoder = encode_protobuf,
) -> AsyncIterator[bytes]:
    """Generate the binary OTLP message of some traces, in chunks.

    page: range of spans to export. None exports all spans.
    part_bytes: approximate size of the stored spans in a chunk.

    Each chunk is a valid TracesData message, and so are all chunks together.
    """
    if part_bytes < RANGE_BYTES and extent.spans <= SMALL_TRACE:
        # Few spans rarely exceed the limit, and the query for their sizes takes longer than reading them.
        message = await _encode(encoder, context, extent, page)
        if len(message) <= part_bytes:
            yield message
            return
    async for span_range in split_spans(context.reader, extent, page, part_bytes):
        yield await _encode(encoder, context, extent, span_range)


async def _encode(
    encoder: Encoder,
    context: RequestContext,
    extent: TraceExtent,
    span_range: SpanRange | None,
) -> bytes:
    spans = await read_spans(context, extent, span_range)
    resources = await read_span_resources(context, spans)
    if is_small(spans):
        return encoder(group_by_resource(spans, resources))
    return await to_thread.run_sync(lambda: encoder(group_by_resource(spans, resources)))
