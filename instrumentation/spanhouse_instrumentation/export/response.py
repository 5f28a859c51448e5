"""Responses to export requests, and how OTLP/HTTP encodes them."""

from __future__ import annotations

import re
import time
from dataclasses import dataclass
from email.utils import parsedate_to_datetime
from enum import Enum, auto
from http import HTTPStatus
from typing import TypeVar

from spanhouse_instrumentation.spans import wire

T = TypeVar("T", int, bytes)

_RETRYABLE_STATUSES = frozenset({408, 429, 502, 503, 504})
_MAX_REASON_LENGTH = 500

# The beginning of an HTTP/2 connection, as text and as its representation.
_HTTP2_FRAME = re.compile(r"^\x00\x00|BadStatusLine\(['\"]\\x00\\x00")
_NO_HTTP2_FRAME = re.compile(r"Failed parsing HTTP/2|http1\.x server", re.IGNORECASE)

NOT_FOUND_HINT = "set OTEL_EXPORTER_OTLP_ENDPOINT to the OTLP port without /v1/..., such as http://localhost:4318"


class ExportResult(Enum):
    """How an endpoint responded to an export request."""

    SUCCESS = auto()
    TOO_LARGE = auto()
    RETRYABLE_ERROR = auto()
    PERMANENT_ERROR = auto()


@dataclass(frozen=True, slots=True)
class ExportResponse:
    """An endpoint's response to an export request, or the reason why there is none."""

    result: ExportResult
    status: str = ""  # HTTP or gRPC status of an error
    rejected_spans: int = 0  # number of spans that the endpoint did not accept although the request succeeded
    reason: str = ""
    retry_after: float = 0.0  # seconds to wait before a retry, 0 if the endpoint does not say
    timed_out: bool = False


def parse_http_response(status: int, body: bytes, retry_after: str = "") -> ExportResponse:
    """Interpret the response to an export request, as the OTLP/HTTP specification says."""
    if 200 <= status < 300:
        return parse_success(body)
    result = ExportResult.RETRYABLE_ERROR if status in _RETRYABLE_STATUSES else ExportResult.PERMANENT_ERROR
    if status == HTTPStatus.REQUEST_ENTITY_TOO_LARGE:
        result = ExportResult.TOO_LARGE
    name = f"HTTP {status}"
    return ExportResponse(result, name, reason=_read_reason(body) or name, retry_after=_parse_seconds(retry_after))


def parse_success(body: bytes) -> ExportResponse:
    """Read the body of a successful response, which can report that the endpoint rejected some spans."""
    partial_success = _read_field(body, 1, b"")
    count = _read_field(partial_success, 1, 0)
    rejected_spans = count if count < 1 << 63 else 0  # the others are negative
    return ExportResponse(ExportResult.SUCCESS, rejected_spans=rejected_spans, reason=_read_reason(partial_success))


def explain_wrong_port(reason: str) -> str:
    """Replace an error message by one with the right port if the cause is HTTP on a gRPC port or the reverse."""
    if _HTTP2_FRAME.search(reason):
        return "this port expects gRPC: use the HTTP port, usually 4318, or set OTEL_EXPORTER_OTLP_PROTOCOL=grpc"
    if _NO_HTTP2_FRAME.search(reason):
        return (
            "this port expects HTTP: use the gRPC port, usually 4317, or set OTEL_EXPORTER_OTLP_PROTOCOL=http/protobuf"
        )
    return reason


def _read_reason(message: bytes) -> str:
    """Return the text in an encoded google.rpc.Status or partial success, which have the same field for it."""
    return _read_field(message, 2, b"").decode(errors="replace")[:_MAX_REASON_LENGTH]


def _read_field(message: bytes, number: int, default: T) -> T:
    try:
        fields = {field_number: value for field_number, value, _ in wire.read_fields(message)}
    except ValueError:  # such as JSON; the status says enough
        return default
    value = fields.get(number)
    return value if isinstance(value, type(default)) else default


def _parse_seconds(retry_after: str) -> float:
    """Parse a Retry-After header, which contains seconds or a date (RFC 9110, 10.2.3); return 0 if it is invalid."""
    if retry_after.strip().isdecimal():
        return float(retry_after)
    try:
        return max(0.0, parsedate_to_datetime(retry_after).timestamp() - time.time())
    except (TypeError, ValueError, OverflowError):
        return 0.0
