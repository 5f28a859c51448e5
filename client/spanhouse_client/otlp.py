"""Reading of OTLP/JSON."""

from base64 import b64decode
from collections.abc import Iterable, Iterator, Mapping
from typing import Any


def list_spans(request: Mapping[str, Any]) -> Iterator[tuple[Mapping[str, Any], dict[str, Any]]]:
    """Yield each span with the attributes of its resource."""
    for group in request["resourceSpans"]:
        resource = read_attributes(group["resource"])
        yield from ((span, resource) for scope in group["scopeSpans"] for span in scope["spans"])


def read_attributes(owner: Mapping[str, Any]) -> dict[str, Any]:
    """Return the attributes of a span, event or resource, with the types that they were sent with."""
    return _read_pairs(owner.get("attributes", ()))


def _read_pairs(pairs: Iterable[Mapping[str, Any]]) -> dict[str, Any]:
    return {pair["key"]: _read_value(pair["value"]) for pair in pairs}


def _read_value(value: Mapping[str, Any]) -> Any:
    match value:
        case {"intValue": digits}:
            return int(digits)
        case {"doubleValue": number}:
            return float(number)  # NaN and infinity are texts
        case {"bytesValue": text}:
            return b64decode(text)
        case {"arrayValue": array}:
            return [_read_value(item) for item in array["values"]]
        case {"kvlistValue": pairs}:
            return _read_pairs(pairs["values"])
    return next(iter(value.values()), None)
