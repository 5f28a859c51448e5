"""Conversion of OTLP requests to the exact bytes that the protobuf library would write.

spanhouse-native refuses some encodings that protobuf allows but no library writes, such as a value in several fields.
Converted requests have none of them.
"""

from google.protobuf.message import DecodeError
from spanhouse_storage.ingest.frame import Frame, encode_frame

from spanhouse_collector.signals import Arrival, OtlpSignal


def canonicalize_request(signal: OtlpSignal, body: bytes) -> bytes:
    """Parse an OTLP request and serialize it again, without unknown fields. An invalid body is returned unchanged."""
    try:
        request = signal.request_type.FromString(body)
    except DecodeError:
        return body
    request.DiscardUnknownFields()
    return request.SerializeToString()


def canonicalize_frame(signal: OtlpSignal, data: memoryview, frame: Frame) -> bytes | None:
    """Convert the request in a frame of a WAL segment. Return it as a new frame, or None if nothing changes."""
    original_body = bytes(data[frame.body : frame.end])
    body = canonicalize_request(signal, original_body)
    if body == original_body:
        return None
    # Without limits, because the request was accepted.
    result = signal.validate(body, Arrival(frame.received_at))
    return encode_frame(frame.tenant, frame.received_at, body, items=result.items, rejected=result.rejected)
