"""Splitting of an OTLP request by the value of a resource attribute, without decoding its spans, points or records."""

from collections import defaultdict
from functools import cache, lru_cache

from google.protobuf.message import DecodeError
from google.protobuf.wrappers_pb2 import BytesValue
from opentelemetry.proto.common.v1.common_pb2 import KeyValue
from spanhouse_storage.semantics.conventions import ENVIRONMENT

from spanhouse_collector.admission.service_names import create_request_type
from spanhouse_collector.errors import MalformedRequest, PayloadTooLarge
from spanhouse_collector.validation.splitting import PART_BYTES, read_field

_RESOURCE_TAG = 0x0A
_MAX_FIELDS = 100_000
_MAX_CACHED_BYTES = 4096
_NO_TEXT = "(neither text nor a whole number)"
# The attributes of a resource have the same field number as the resources of that type.
_Resource = type(create_request_type(merges_parts=True)().parts)


@cache
def spellings(attribute: str) -> tuple[str, ...]:
    """Return the keys that stand for an attribute, the preferred one first. Labels have underscores instead of dots."""
    keys = ENVIRONMENT if attribute in ENVIRONMENT else (attribute,)
    return tuple(dict.fromkeys([*keys, *(key.replace(".", "_") for key in keys)]))


def group_resources(body: bytes, attribute: str) -> dict[str, bytes]:
    """Return a request for each value of an attribute, where "" stands for none. Raises RequestError."""
    groups: defaultdict[str, list[memoryview]] = defaultdict(list)
    view, start, fields = memoryview(body), 0, 0
    try:
        while start < len(body):
            tag, content, end = read_field(view, start)
            if tag == _RESOURCE_TAG:
                resource = BytesValue.FromString(body[content:end]).value  # the first field, without parsing the others
                read_value = _read_value if len(resource) > _MAX_CACHED_BYTES else _read_cached_value
                groups[read_value(resource, attribute)].append(view[start:end])
            start, fields = end, fields + 1
            if fields > _MAX_FIELDS:
                raise PayloadTooLarge(f"the request has more than {_MAX_FIELDS} resources; send smaller batches")
    except (ValueError, DecodeError) as error:
        raise MalformedRequest(f"the body is not an OTLP request in protobuf: {error}") from error
    return {value: b"".join(parts) for value, parts in groups.items()}


def _read_value(resource: bytes, attribute: str) -> str:
    if len(resource) > PART_BYTES:
        raise PayloadTooLarge(f"the request has a resource of more than {PART_BYTES} bytes")
    attributes = _Resource.FromString(resource).resources
    for key in spellings(attribute):
        encoded_key = KeyValue(key=key).SerializeToString()
        values = (_read_text(encoded, key) for encoded in attributes if encoded_key in encoded)
        if value := next(filter(None, values), ""):
            return value
    return ""


_read_cached_value = lru_cache(2000)(_read_value)


def _read_text(encoded: bytes, key: str) -> str:
    try:
        attribute = KeyValue.FromString(encoded)
    except DecodeError:
        return _NO_TEXT
    kind = attribute.value.WhichOneof("value")
    if attribute.key != key or kind is None:
        return ""
    return str(getattr(attribute.value, kind)) if kind in ("string_value", "int_value") else _NO_TEXT
