"""Recognition and conversion of the JSON files that other tools save for traces, if they do not contain OTLP."""

from typing import Any

from spanhouse_collector.errors import MalformedRequest
from spanhouse_collector.signals import TRACES, Repairs
from spanhouse_collector.transports.grafana_frames import (
    find_frames,
    is_from_zipkin,
    span_rows,
    to_jaeger_span,
    to_zipkin_span,
)
from spanhouse_collector.transports.jaeger_json import convert_trace
from spanhouse_collector.transports.json_message_encoder import message_encoder
from spanhouse_collector.transports.json_parser import DensityLimit, JsonObject, parse_documents
from spanhouse_collector.transports.json_value_encoders import add_repair
from spanhouse_collector.transports.zipkin_json import request_from_zipkin_spans

# Formats that are not supported, by members of their outer object or of its first item.
_OTHER_FORMATS = {
    ("traces",): "a list of search results without spans; download each trace",
    ("summaries",): "a list of search results without spans; download each trace",
    ("id", "parent", "duration_ns"): "a trace as columns; download it without view=columns",
    ("errors",): "an error response of Jaeger",
    ("error",): "an error response",
    ("batch",): "the JSON of Jaeger's gRPC API version 2, which is not supported",
    ("process", "spans"): "a batch of Jaeger's Thrift or gRPC API, which is not supported",
    ("traceId", "spanId", "operationName"): "the JSON of Jaeger's gRPC API version 2, which is not supported",
    ("Traces",): "a file of AWS X-Ray, which is not supported",
    ("Segments",): "a file of AWS X-Ray, which is not supported",
    ("trace_id", "id", "start_time"): "a segment of AWS X-Ray, which is not supported",
    ("trace_id", "span_id", "resource"): "a list of Datadog's spans, which is not supported",
    ("traceEvents",): "in Chrome's trace event format, which is not supported",
    ("ph", "pid"): "in Chrome's trace event format, which is not supported",
    ("context", "start_time"): "the output of OpenTelemetry's console exporter, which is not supported",
    ("traceSegmentId",): "a segment of SkyWalking, which is not supported",
    ("hits",): "a response of Elasticsearch, which is not supported",
}


def is_trace_file(document: Any) -> bool:
    """Return whether a JSON document has a format of Jaeger, Zipkin or Grafana. Raises MalformedRequest for others.

    Documents of an unknown format raise no error.
    """
    if _is_zipkin(document) or _jaeger_traces(document) is not None or next(find_frames(document), None):
        return True
    item = _first_item(document)
    for members, description in _OTHER_FORMATS.items() if isinstance(item, dict) else ():
        if all(member in item for member in members):
            raise MalformedRequest(f"the body is {description}")
    return False


def request_from_trace_file(body: bytes, repairs: Repairs) -> bytes:
    """Convert traces of Jaeger, Zipkin or Grafana to an OTLP request. Raises MalformedRequest or PayloadTooLarge."""
    traces: list[Any] = []
    zipkin_spans: list[Any] = []
    cell_limit = DensityLimit(len(body))
    for number, document in enumerate(parse_documents(body, repairs, lambda document: document), 1):
        if _is_zipkin(document):
            zipkin_spans += [span for item in _items(document) for span in _items(item)]
        elif (jaeger_traces := _jaeger_traces(document)) is not None:
            traces += jaeger_traces
        elif rows := span_rows(document, cell_limit):
            if any(map(is_from_zipkin, rows)):
                zipkin_spans += [to_zipkin_span(row, repairs) for row in rows]
            else:
                traces.append({"processes": {}, "spans": [to_jaeger_span(row, repairs) for row in rows]})
        elif next(find_frames(document), None):
            raise MalformedRequest("the body has data frames of Grafana, but none with spans; open a trace and save it")
        elif document != []:
            raise MalformedRequest(f"JSON document {number} of the body has another format; send it separately")
    requests = [request_from_zipkin_spans(zipkin_spans, repairs)] if zipkin_spans else []
    return b"".join([*requests, *(_encode_jaeger_trace(trace, repairs) for trace in traces)])


def _encode_jaeger_trace(trace: Any, repairs: Repairs) -> bytes:
    if not _is_jaeger_trace(trace):
        add_repair(repairs, "trace", trace)
        return b""
    encode = message_encoder(TRACES.request_type.DESCRIPTOR)
    return b"".join([encode({"resourceSpans": [resource]}, repairs) for resource in convert_trace(trace, repairs)])


def _is_zipkin(document: Any) -> bool:
    item = _first_item(document)
    return isinstance(item, dict) and "traceId" in item and "id" in item


def _jaeger_traces(document: Any) -> list[JsonObject] | None:
    """Return the traces of a response, of a list or of a single trace, or None if a document is none of these."""
    if isinstance(document, dict) and "data" in document:
        document = document["data"]
        if document == []:
            return []
    return _items(document) if any(map(_is_jaeger_trace, _items(document))) else None


def _is_jaeger_trace(value: Any) -> bool:
    return (
        isinstance(value, dict)
        and isinstance(value.get("spans"), list)
        and ("processes" in value or "traceID" in value)
    )


def _items(value: Any) -> list[Any]:
    return value if isinstance(value, list) else [value]


def _first_item(document: Any) -> Any:
    return next((span for item in _items(document) for span in _items(item)), None)
