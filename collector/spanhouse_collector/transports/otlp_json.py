"""Conversion of OTLP requests between JSON and protobuf.

OTLP/JSON is protobuf's JSON mapping, except that ids are hexadecimal and enums are numbers ("JSON Protobuf Encoding" in
the OTLP specification).
"""

import base64
import re
from typing import Any

from google.protobuf.json_format import MessageToDict
from google.protobuf.message import Message
from opentelemetry.proto.common.v1.common_pb2 import AnyValue, KeyValue

from spanhouse_collector.errors import MalformedRequest
from spanhouse_collector.signals import METRICS, TRACES, OtlpSignal, Repairs
from spanhouse_collector.transports.jaeger_json import pad_id
from spanhouse_collector.transports.json_items import check_item_count
from spanhouse_collector.transports.json_message_encoder import message_encoder
from spanhouse_collector.transports.json_parser import JsonObject, parse_documents
from spanhouse_collector.transports.trace_files import is_trace_file, request_from_trace_file

OTHER_SIGNAL = "a request of another signal:"

_SIGNAL_FIELDS = ("resourceSpans", "resourceMetrics", "resourceLogs", "resourceProfiles")
_VALUE_FIELDS = frozenset(AnyValue.DESCRIPTOR.fields_by_camelcase_name)
_ID_FIELDS = ("traceId", "spanId", "parentSpanId")
_REQUEST_START = re.compile(rb'\s*+\{\s*+"resource_?(?i:spans|metrics|logs)"')
# The depth of the arrays `spans` and `logRecords` in a request, and that of `dataPoints`.
_RECORDS_DEPTH, _POINTS_DEPTH = 6, 9
_MAX_KNOWN, _MAX_KNOWN_BYTES = 10_000, 1000


def request_from_json(signal: OtlpSignal, body: bytes, repairs: Repairs, max_items: int | None = None) -> bytes:
    """Convert an OTLP request from JSON to protobuf. Several requests in a row or in an array are merged.

    Requests of other signals among them are left out and counted. Traces may also be in a file of another tool.

    Raises MalformedRequest if the body is not a request of this signal, PayloadTooLarge if it needs too much memory or
    time.
    """
    if max_items and _REQUEST_START.match(body):
        depth = _POINTS_DEPTH if signal is METRICS else _RECORDS_DEPTH
        # Empty lists and arrays in the attributes of resources count too. The exact count follows after parsing.
        check_item_count(body, depth, max_items, signal.item_name, margin=max_items // 4)
    encode_request = message_encoder(signal.request_type.DESCRIPTOR)
    encode_attribute, encode_value = message_encoder(KeyValue.DESCRIPTOR), message_encoder(AnyValue.DESCRIPTOR)
    (items_field,) = signal.request_type.DESCRIPTOR.fields_by_camelcase_name
    requests: list[bytes] = []
    known: dict[object, bytes] = {}  # most texts and attributes occur again and again

    def encode_attributes(document: JsonObject) -> Any:
        """Convert an attribute or its value to protobuf as soon as it is parsed, which takes a tenth of the memory."""
        text_key: str | tuple[str, bytes] | None = None
        if "key" in document:
            encode, name, value = encode_attribute, document["key"], document.get("value")
            if type(name) is str and type(value) is bytes:
                text_key = name, value
        elif len(document) == 1 and _VALUE_FIELDS.issuperset(document):
            encode, text = encode_value, document.get("stringValue")
            if type(text) is str:
                text_key = text
        else:
            return document
        if (content := known.get(text_key)) is None:
            repairs_before = repairs.count
            content = encode(document, repairs)
            is_small = len(content) <= _MAX_KNOWN_BYTES and len(known) < _MAX_KNOWN
            if text_key is not None and is_small and repairs.count == repairs_before:
                known[text_key] = content
        return content

    other_signals: list[str] = []
    for document in parse_documents(body, repairs, encode_attributes):
        elements = document if isinstance(document, list) and document else [document]
        for request in _unwrap(elements) if signal is TRACES else elements:
            is_object = isinstance(request, dict)
            content = encode_request(request, repairs) if is_object else b""
            others = [name for name in _SIGNAL_FIELDS if is_object and name != items_field and name in request]
            other_signals += others
            if content or request == {} or (is_object and request.get(items_field) == []):
                requests.append(content)
            elif signal is TRACES and is_trace_file(document):
                repairs.count = 0  # the body is parsed again, because attributes have lost Jaeger's types
                return request_from_trace_file(body, repairs)
            elif not is_object:
                raise MalformedRequest(f'the body is not a JSON object; expected {{"{items_field}": [...]}}')
            elif not others:
                raise _not_a_request(signal, repairs.example or f'it has no "{items_field}"')
    if other_signals and not requests:
        raise _not_a_request(signal, f'it has no "{items_field}", only "{other_signals[0]}"')
    for name in other_signals:
        repairs.add(OTHER_SIGNAL, name)
    return b"".join(requests)


def _not_a_request(signal: OtlpSignal, reason: str) -> MalformedRequest:
    return MalformedRequest(f"the body is not an OTLP/JSON request of {signal.name}: {reason}")


def _unwrap(documents: list[Any]) -> list[Any]:
    """Return the requests in documents. Jaeger's API has them in `result`, Tempo's in `trace` or as `batches`.

    Java's exporter `logging-otlp` writes the spans of each resource without a request around them.
    """
    requests = []
    for item in documents:
        request = item
        if isinstance(item, dict) and "resourceSpans" not in item:
            request = next((item[name] for name in ("result", "trace") if isinstance(item.get(name), dict)), item)
            if "batches" in request:
                _pad_ids(request["batches"])
                request = {"resourceSpans": request["batches"]}
            elif "scopeSpans" in request:
                request = {"resourceSpans": [request]}
        requests.append(request)
    return requests


def _pad_ids(batches: Any) -> None:
    """Restore the leading zeros of trace ids in place, which Grafana leaves out."""
    pending = [batches]
    while pending:
        value = pending.pop()
        if isinstance(value, list):
            pending += value
        elif isinstance(value, dict):
            pending += value.values()
            if "traceId" in value:
                value["traceId"] = pad_id(value["traceId"], 32)


def request_to_json(request: Message) -> dict[str, Any]:
    document = MessageToDict(request, use_integers_for_enums=True)
    _convert_ids(document)
    return document


def _convert_ids(value: Any) -> None:
    """Convert trace and span ids in place, from the base64 of protobuf's JSON mapping to hexadecimal."""
    if isinstance(value, list):
        for item in value:
            _convert_ids(item)
    elif isinstance(value, dict):
        for name, member in value.items():
            if name in _ID_FIELDS:
                value[name] = base64.b64decode(member).hex()
            else:
                _convert_ids(member)
