"""Whether a span in a file fails by its attributes. Stored spans get this mark from native/src/traces/outcome.rs."""

import re
from collections.abc import Iterable

from opentelemetry.proto.common.v1.common_pb2 import AnyValue
from opentelemetry.proto.trace.v1.trace_pb2 import Span
from spanhouse_storage.span_columns import HTTP_STATUS_KEYS, RPC_STATUS_KEYS

_KEYS = frozenset(("error", "error.type", *HTTP_STATUS_KEYS, *RPC_STATUS_KEYS))
_SERVER_ERROR, _CLIENT_ERROR = re.compile("5[0-9][0-9]"), re.compile("4[0-9][0-9]")
_RPC_CLIENT_ERROR = re.compile(
    "[356789]|1[016]|INVALID_ARGUMENT|NOT_FOUND|ALREADY_EXISTS|PERMISSION_DENIED|RESOURCE_EXHAUSTED"
    "|FAILED_PRECONDITION|ABORTED|OUT_OF_RANGE|UNAUTHENTICATED",
    re.IGNORECASE,
)


def fails_by_attributes(span: Span) -> bool:
    if span.status.code:
        return False
    values = {attribute.key: _text(attribute.value) for attribute in span.attributes if attribute.key in _KEYS}

    def first(keys: Iterable[str]) -> str:
        return next(filter(None, map(values.get, keys)), "")

    http, rpc = first(HTTP_STATUS_KEYS), first(RPC_STATUS_KEYS)
    if values.get("error", "").lower() == "true" or _SERVER_ERROR.fullmatch(http):
        return True
    blames_client = bool(_CLIENT_ERROR.fullmatch(http) or _RPC_CLIENT_ERROR.fullmatch(rpc))
    return bool(values.get("error.type")) and not (span.kind == Span.SPAN_KIND_SERVER and blames_client)


def _text(value: AnyValue) -> str:
    field = value.WhichOneof("value")
    return str(getattr(value, field)) if field else ""
