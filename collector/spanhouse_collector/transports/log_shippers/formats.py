"""Detection of what a body for `/v1/logs` contains. Senders often declare a wrong content type, as curl does."""

import codecs
import json
import re
from contextlib import suppress

from spanhouse_collector.errors import MalformedRequest
from spanhouse_collector.signals import LOGS
from spanhouse_collector.transports.log_shippers.batch import LogBatch
from spanhouse_collector.transports.log_shippers.lines import add_lines, split_json, split_text
from spanhouse_collector.transports.otlp_http import JSON
from spanhouse_collector.transports.otlp_json import request_from_json

ONLY_LINES = "text/x-log"
JSON_TYPES = (JSON, "application/x-ndjson", "application/jsonl")

_OTLP_KEY = rb'"(?:resource|scope)_?(?i:logs|spans|metrics|profiles)"\s*+:\s*+(?:\[|null)'
_OTLP_MEMBER = re.compile(_OTLP_KEY)
_OTLP_START = re.compile(rb"\s*+\[?\s*+\{\s*+" + _OTLP_KEY)
_EMPTY_REQUEST = re.compile(rb"\s*+\{\s*+\}\s*+")
_LOKI_START = re.compile(rb'\s*+\{\s*+"streams"\s*+:\s*+\[\s*+\{')
_ARRAY_OR_INDENTED_OBJECT = re.compile(rb'\s*+(?:\[\s*+[{"]|\{\r?\n)')
_SCOPE_LOGS_TAG = b"\x12"  # a control character, which text does not have
_INSPECTED_BYTES = 1 << 16


def convert_body(body: bytes, media_type: str, query: str, batch: LogBatch) -> bytes:
    """Return the OTLP request for a body with lines or OTLP. query: the parameters of the URL. Raises RequestError."""
    if media_type == ONLY_LINES:
        add_lines(batch, split_text(body, batch, query), query)
        return batch.encode()
    if body.startswith(b"\n") and _SCOPE_LOGS_TAG in body[:_INSPECTED_BYTES]:
        return body
    body = _to_utf8(body, media_type)
    if _is_otlp_json(body, media_type):
        return request_from_json(LOGS, body, batch.repairs, batch.max_items)
    if _LOKI_START.match(body):
        raise MalformedRequest("the body is a request of Loki's API; send it to /loki/api/v1/push")
    add_lines(batch, _split(body, media_type, batch, query), query)
    return batch.encode()


def _to_utf8(body: bytes, media_type: str) -> bytes:
    if media_type in JSON_TYPES or body.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        encoding = json.detect_encoding(body)
        if not encoding.startswith("utf-8"):
            return body.decode(encoding, errors="replace").encode()
    return body.removeprefix(codecs.BOM_UTF8)


def _is_otlp_json(body: bytes, media_type: str) -> bool:
    if media_type in JSON_TYPES:
        return bool(_OTLP_MEMBER.search(body, 0, _INSPECTED_BYTES) or _EMPTY_REQUEST.fullmatch(body))
    return bool(_OTLP_START.match(body))


def _split(body: bytes, media_type: str, batch: LogBatch, query: str) -> list[bytes]:
    if media_type == JSON:
        return split_json(body, batch, query)
    if _ARRAY_OR_INDENTED_OBJECT.match(body):
        with suppress(MalformedRequest):
            return split_json(body, batch, query)
    return split_text(body, batch, query)
