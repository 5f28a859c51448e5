"""The functions `match` and `reReplaceAll`, which behave as in Go."""

import re
from collections.abc import Sequence
from itertools import accumulate
from typing import Any

from spanhouse_runtime.regex import compile_regex, encode
from spanhouse_runtime.templates.errors import spend
from spanhouse_runtime.templates.markup import concatenate, substitute, substring

_REFERENCE = re.compile(r"\$(?:\$|(\w+)|\{(\w+)\})", re.ASCII)
_CONTINUATION_BYTES = range(0x80, 0xC0)


def matches(pattern: str, text: str) -> bool:
    """Return whether a part of a string matches."""
    return _search(_compile(pattern), encode(text), 0) is not None


def replace_all(pattern: str, replacement: str, text: str) -> str:
    """Replace all matches. `$1`, `${1}` and `${name}` in the replacement stand for groups."""
    regex, data = _compile(pattern), encode(text)
    groups = {b"%d" % number: number for number in range(regex.groups + 1)} | regex.groupindex
    offsets = _character_offsets(text, data)

    def group(reference: re.Match[str]) -> str:
        if reference[0] == "$$":
            return substring(replacement, reference.start() + 1, reference.end())
        number = groups.get(encode(reference[1] or reference[2]))
        first, last = (0, 0) if number is None else match.span(number)
        spend(characters=last - first)
        return substring(text, offsets[first], offsets[last])

    parts, copied, start = [], 0, 0
    while start <= len(data) and (match := _search(regex, data, start)):
        spend(characters=len(replacement))
        # An empty match directly after another match does not count.
        if match.end() > copied or match.start() == 0:
            parts.append(substring(text, offsets[copied], offsets[match.start()]))
            parts.append(substitute(_REFERENCE, group, replacement))
        copied, start = match.end(), max(match.end(), start + 1)
        while start < len(data) and data[start] in _CONTINUATION_BYTES:
            start += 1
    return concatenate([*parts, substring(text, offsets[copied])])


def _character_offsets(text: str, data: bytes) -> Sequence[int]:
    """Return the offset in a string for each offset in its bytes."""
    if len(text) == len(data):
        return range(len(data) + 1)
    return list(accumulate((byte not in _CONTINUATION_BYTES for byte in data), initial=0))


def _compile(pattern: str) -> Any:
    regex = compile_regex(pattern)
    spend(characters=len(pattern) + regex.programsize)
    return regex


def _search(regex: Any, data: bytes, start: int) -> Any:
    # At worst, each instruction runs for each remaining byte, and copies the positions of all groups.
    spend(4 + (len(data) - start) * regex.programsize * (1 + regex.groups // 16) // 1024)
    return regex.search(data, start)
