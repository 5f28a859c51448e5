"""Conversion of stored traces to the JSON of Jaeger's API (version 1), written in parts.

Attributes and fields of OTLP become tags, events become logs, and links become references. Their names are those that
OpenTelemetry defines for Jaeger ("OpenTelemetry to Jaeger Transformation", "Mapping to non-OTLP Formats").
"""

from collections.abc import AsyncIterator, Callable, Iterable, Iterator, Mapping, Sequence
from functools import partial
from itertools import groupby
from operator import attrgetter
from typing import Any

import orjson
from anyio import to_thread

from spanhouse_query.compat.jaeger.links import LINK_WARNING, valid_links
from spanhouse_query.filters.literals import KINDS, STATUSES
from spanhouse_query.filters.nested_values import nested_message, plain_value
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.traces.extent import TraceExtent
from spanhouse_query.traces.merged_spans import read_spans
from spanhouse_query.traces.otlp import is_small
from spanhouse_query.traces.otlp_json import encode_spans, json_double
from spanhouse_query.traces.resources import StoredResource, read_span_resources
from spanhouse_query.traces.span_ranges import SMALL_TRACE, split_spans
from spanhouse_query.traces.stored_spans import StoredSpan, TypedAttributes

type Json = dict[str, Any]
# Larger integers are text: JavaScript could not represent them exactly.
_MAX_SAFE_INTEGER = (1 << 53) - 1
# By the bits of the column `marks`.
_WARNINGS = {
    1: "the reported start is not believed: this is when the span arrived",
    2: "the reported end is before the start",
    8: "stored in part: larger than a span may be",
}


async def traces_json(context: RequestContext, traces: Sequence[TraceExtent], *, is_raw: bool) -> AsyncIterator[bytes]:
    """Yield traces in the JSON of Jaeger's API, in the given order and separated by commas."""
    writer = _TraceWriter(partial(_span, is_raw=is_raw))
    for batch in _batches(traces):
        order = {trace_id: place for place, trace_id in enumerate(batch.trace_ids)}
        async for part in split_spans(context.reader, batch):
            spans = sorted(await read_spans(context, batch, part), key=lambda span: order[span.trace_id])
            resources = await read_span_resources(context, spans)
            if is_small(spans):
                yield writer.write(spans, resources)
            else:
                yield await to_thread.run_sync(writer.write, spans, resources)
    yield writer.end_trace()


class _TraceWriter:
    """Encoder for spans that are sorted by trace. A large trace may continue in the next call."""

    def __init__(self, convert_span: Callable[[StoredSpan], Json]) -> None:
        self._convert_span = convert_span
        self._trace_id = ""
        self._resource_ids: set[int] = set()
        self._processes: dict[int, bytes] = {}

    def write(self, spans: Sequence[StoredSpan], resources: Mapping[int, StoredResource]) -> bytes:
        for number in resources.keys() - self._processes.keys():
            self._processes[number] = b'"p%d":%b' % (number, orjson.dumps(_process(resources[number])))
        chunks = []
        for trace_id, group in groupby(spans, attrgetter("trace_id")):
            if trace_id == self._trace_id:
                chunks.append(b",")
            else:
                chunks.append(self.end_trace() + b"," if self._trace_id else b"")
                chunks.append(b'{"traceID":"%b","spans":[' % trace_id.encode())
                self._trace_id, self._resource_ids = trace_id, set()
            trace_spans = list(group)
            self._resource_ids.update(span.resource_id for span in trace_spans)
            chunks.append(encode_spans(self._convert_span, trace_spans))
        return b"".join(chunks)

    def end_trace(self) -> bytes:
        if not self._trace_id:
            return b""
        processes = b",".join(self._processes[number] for number in sorted(self._resource_ids))
        return b'],"processes":{%b},"warnings":null}' % processes


def _batches(traces: Iterable[TraceExtent]) -> Iterator[TraceExtent]:
    """Combine small traces that follow each other, so that one query reads them. A large trace stays alone."""
    batch: TraceExtent | None = None
    for trace in traces:
        if batch is not None and batch.spans + trace.spans > SMALL_TRACE:
            yield batch
            batch = None
        batch = trace if batch is None else batch + trace
    if batch is not None:
        yield batch


def _process(resource: StoredResource) -> Json:
    tags = [tag for tag in _attribute_tags(resource.attributes) if tag["key"] != "service.name"]
    return {"serviceName": resource.service, "tags": tags}


def _span(span: StoredSpan, *, is_raw: bool) -> Json:
    links = span.links if is_raw else valid_links(span)
    link_warnings = [LINK_WARNING] if len(links) < len(span.links) else []
    parent = [_reference("CHILD_OF", span.trace_id, span.parent_span_id)] if span.parent_span_id else []
    return {
        "traceID": span.trace_id,
        "spanID": span.span_id,
        **({"flags": span.flags & 255} if span.flags & 255 else {}),
        "operationName": span.name,
        "references": parent + [_reference("FOLLOWS_FROM", link.trace_id, link.span_id) for link in links],
        "startTime": span.ts // 1000,
        "duration": span.duration // 1000,
        "tags": [*_attribute_tags(span.attributes), *_field_tags(span)],
        "logs": [
            {
                "timestamp": event.time // 1000,
                "fields": [*_text_tags({"event": event.name}), *_attribute_tags(event.attributes)],
            }
            for event in span.events
        ],
        "processID": f"p{span.resource_id}",
        "warnings": [text for bit, text in _WARNINGS.items() if span.marks & bit] + link_warnings,
    }


def _reference(type_: str, trace_id: str, span_id: str) -> Json:
    return {"refType": type_, "traceID": trace_id, "spanID": span_id}


def _field_tags(span: StoredSpan) -> list[Json]:
    status = STATUSES[span.status]
    before = {
        "span.kind": KINDS[span.kind] if span.kind else "",
        "otel.status_code": status.upper() if span.status else "",
    }
    after = {
        "otel.status_description": span.status_message,
        "w3c.tracestate": span.trace_state,
        "otel.scope.name": span.scope.name,
        "otel.scope.version": span.scope.version,
    }
    error = [{"key": "error", "type": "bool", "value": True}] if status == "error" else []
    return [*_text_tags(before), *error, *_text_tags(after)]


def _text_tags(texts: Mapping[str, str]) -> list[Json]:
    return [{"key": key, "type": "string", "value": text} for key, text in texts.items() if text]


def _attribute_tags(attributes: TypedAttributes) -> list[Json]:
    return [
        {"key": key, "type": "string", "value": text} if letter == "s" else _typed_tag(key, letter, text)
        for (key, text), letter in zip(attributes.pairs, attributes.types, strict=True)
    ]


def _typed_tag(key: str, letter: str, text: str) -> Json:
    type_, value = _VALUES[letter](text)
    return {"key": key, "type": type_, "value": value}


def _nested_json(letter: str, text: str) -> tuple[str, str]:
    return "string", orjson.dumps(plain_value(nested_message(letter, text))).decode()


# By the letter of a stored type other than text: Jaeger's type, and the value.
_VALUES: Mapping[str, Callable[[str], tuple[str, Any]]] = {
    "i": lambda text: ("int64", text if abs(int(text)) > _MAX_SAFE_INTEGER else int(text)),
    "b": lambda text: ("bool", text == "true"),
    "d": lambda text: ("float64", json_double(float(text))),
    "x": lambda text: ("binary", text),
    "a": lambda text: _nested_json("a", text),
    "k": lambda text: _nested_json("k", text),
    "n": lambda text: ("string", ""),
}
