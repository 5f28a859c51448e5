"""Cursors for the pages of a search, as opaque text.

A cursor contains the time range, so that all pages use the same range although `now` moves on. It also contains a hash
of the other parameters, so that it cannot be used for another search.
"""

import base64
import binascii
import hashlib
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import orjson

from spanhouse_query.http_api.problems import invalid_parameter
from spanhouse_query.store_access.time_range import MAX_INT64, MAX_STORED_TIME, TimeRange


@dataclass(frozen=True, slots=True, order=True)
class TracePosition:
    """Position of a trace in search results. key: negative value of the measure by which they are sorted."""

    key: int
    trace_id: str


def write_cursor(time_range: TimeRange, position: TracePosition, digest: str) -> str:
    """Encode the cursor for the page after a position. digest: hash of the search parameters."""
    return encode_cursor([time_range.start, time_range.end, position.key, position.trace_id], digest)


def read_cursor(text: str, digest: str) -> tuple[TimeRange, TracePosition]:
    """Decode a cursor into the time range of the search and the position after which the page begins."""

    def parse(start: int, end: int, key: int, trace_id: str) -> tuple[TimeRange, TracePosition]:
        if len(bytes.fromhex(trace_id)) != 16:
            raise ValueError("no trace id")
        return checked_range(start, end), TracePosition(checked_number(key), trace_id)

    return decode_cursor(text, digest, parse)


def checked_number(value: object) -> int:
    if type(value) is not int or abs(value) > MAX_INT64:
        raise ValueError("no number of 64 bits")
    return value


def checked_range(start: object, end: object) -> TimeRange:
    time_range = TimeRange(checked_number(start), checked_number(end))
    if not 0 <= time_range.start < time_range.end <= MAX_STORED_TIME:
        raise ValueError("no time range")
    return time_range


def encode_cursor(values: Sequence[object], digest: str) -> str:
    return base64.urlsafe_b64encode(orjson.dumps([*values, digest])).decode().rstrip("=")


def decode_cursor[T](text: str, digest: str, parse: Callable[..., T]) -> T:
    """Return what `parse` makes of the values of a cursor. It raises ValueError or TypeError for invalid ones.

    digest: hash of the search parameters, from `hash_parameters`.

    Raises Problem if the cursor is malformed or belongs to another search.
    """
    try:
        padded_text = text + "=" * (-len(text) % 4)
        *values, cursor_digest = orjson.loads(base64.urlsafe_b64decode(padded_text))
        content = parse(*values)
    except ValueError, TypeError, binascii.Error:
        raise invalid_parameter("cursor", "not a cursor of this service") from None
    if cursor_digest != digest:
        detail = "the cursor belongs to a search with other parameters; repeat all of them, or omit the cursor"
        raise invalid_parameter("cursor", detail)
    return content


def hash_parameters(parameters: Mapping[str, Any]) -> str:
    return hashlib.sha256(orjson.dumps(parameters, option=orjson.OPT_SORT_KEYS)).hexdigest()[:16]
