"""Counts the items of a JSON body without parsing it, so that a body with too many is refused quickly."""

import json

import numpy as np

from spanhouse_collector.errors import too_many_items

_CHUNK_BYTES = 1 << 20  # other threads wait while a chunk is counted
_NOT_PUNCTUATION = bytes(set(range(256)) - set(b'"[]{},:'))
# These tables translate punctuation to signed bytes: its effect on the depth, and on the number of array elements.
_DEPTH_STEPS = bytes.maketrans(b"[{]},:", b"\x01\x01\xff\xff\x00\x00")
# A value follows each opening bracket and each comma. In an object, a colon cancels it.
_ELEMENT_STEPS = bytes.maketrans(b"[{,:]}", b"\x01\x01\x01\xff\x00\x00")


def check_item_count(body: bytes, depth: int, max_items: int, item_name: str, *, margin: int = 0) -> None:
    """Raise PayloadTooLarge if the arrays at a depth have too many elements. The outermost value has the depth 1."""
    if len(body) <= max_items or not json.detect_encoding(body).startswith("utf-8"):
        return  # the items are counted again when they are parsed
    items = current_depth = 0
    unfinished = b""
    for start in range(0, len(body), _CHUNK_BYTES):
        punctuation, unfinished = _read_punctuation(unfinished + body[start : start + _CHUNK_BYTES])
        steps = np.frombuffer(punctuation.translate(_DEPTH_STEPS), np.int8)
        elements = np.frombuffer(punctuation.translate(_ELEMENT_STEPS), np.int8)
        items += int(elements[steps.cumsum() == depth - current_depth].sum())
        current_depth += int(steps.sum())
    if items > max_items + margin:
        raise too_many_items(max_items, item_name)


def _read_punctuation(chunk: bytes) -> tuple[bytes, bytes]:
    """Return the punctuation outside strings, and what the next chunk continues: a string, or maybe an empty object."""
    if b"\\" in chunk:  # much faster than a search for two bytes
        chunk = chunk.replace(b"\\\\", b"").replace(b'\\"', b"")
    parts = chunk.translate(None, _NOT_PUNCTUATION).replace(b'""', b"").split(b'"')
    punctuation = b"".join(parts[::2]).replace(b"{}", b"")
    if len(parts) % 2 == 0:
        return punctuation, b'"\\' if chunk.endswith(b"\\") else b'"'
    if punctuation.endswith(b"{"):
        return punctuation[:-1], b"{"
    return punctuation, b""
