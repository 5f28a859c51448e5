"""Validation of the bodies of OTLP requests.

spanhouse-native reads the whole body, a large one in parts. If it refuses a part, protobuf's library parses that,
repairs it if necessary, and writes it again for a second attempt.
"""

from dataclasses import replace
from typing import NamedTuple

from google.protobuf.message import DecodeError

from spanhouse_collector.errors import MalformedRequest, PayloadTooLarge, too_many_items
from spanhouse_collector.signals import Arrival, OtlpSignal, Repairs, ValidationResult
from spanhouse_collector.signals.signal import Counts
from spanhouse_collector.validation.message_count import check_message_count
from spanhouse_collector.validation.repair import repair_request
from spanhouse_collector.validation.splitting import split_request

_MAX_REPEATED_BYTES = 128 << 20  # see native/src/repetition.rs


class ValidRequest(NamedTuple):
    """Requests to store, of which a large request has several, with their results, and the result for all of them."""

    parts: list[tuple[bytes, ValidationResult]]
    total: ValidationResult


def validate_request(signal: OtlpSignal, body: bytes, max_items: int, arrival: Arrival) -> ValidRequest:
    """Validate an OTLP request, and split a large one. Raises MalformedRequest, or PayloadTooLarge beyond a limit."""
    repairs = Repairs()
    parts = []
    items = 0
    for part in split_request(signal, body):
        result = _validate_part(signal, part, arrival, repairs)
        items += result.items
        if items > max_items:
            raise too_many_items(max_items, signal.item_name)
        parts.append((part if result.body is None else result.body, result))
    total = ValidationResult.total([result for _, result in parts])
    if repairs.count and total.rejected == total.items:  # more likely another kind of request than a damaged one
        raise MalformedRequest(f"the body is not a protobuf {signal.request_type.DESCRIPTOR.name}: {repairs.example}")
    return ValidRequest(parts, total.with_shortened(total.shortened).with_repairs(repairs))


def _validate_part(signal: OtlpSignal, body: bytes, arrival: Arrival, repairs: Repairs) -> ValidationResult:
    try:
        counts = signal.check(body, arrival)
    except ValueError:
        check_message_count(signal, body)
        return _validate_rewritten(signal, body, arrival, repairs)
    check_message_count(signal, body, counts)
    return _conclude(signal, body, counts, arrival)


def _validate_rewritten(signal: OtlpSignal, body: bytes, arrival: Arrival, repairs: Repairs) -> ValidationResult:
    try:
        try:
            request = signal.request_type.FromString(body)
        except DecodeError:
            request = signal.request_type.FromString(repair_request(signal.request_type, body, repairs))
        request.DiscardUnknownFields()
        body = request.SerializeToString()
        counts = signal.check(body, arrival)
    except (DecodeError, ValueError) as error:
        raise MalformedRequest(f"the body is not a protobuf {signal.request_type.DESCRIPTOR.name}: {error}") from error
    result = _conclude(signal, body, counts, arrival)
    return result if result.body is not None else replace(result, body=body)


def _conclude(signal: OtlpSignal, body: bytes, counts: Counts, arrival: Arrival) -> ValidationResult:
    if counts.repeated_bytes > _MAX_REPEATED_BYTES:
        raise PayloadTooLarge(
            f"scopes, and names and descriptions of services and metrics, take more than {_MAX_REPEATED_BYTES >> 20} "
            f"MiB when they are repeated for all {signal.item_name}; shorten them, or send smaller batches"
        )
    result = signal.conclude(body, counts, arrival)
    return replace(result, shortened=counts.shortened) if counts.shortened else result
