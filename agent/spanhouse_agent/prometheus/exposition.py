"""The syntax of Prometheus' text format and of OpenMetrics. Invalid text raises ValueError."""

from __future__ import annotations

import codecs
import re
from collections.abc import Iterator

_MAX_LINE_BYTES = 64 * 1024  # the store would cut off a longer label
_CHUNK_BYTES = 16 * 1024
_QUOTED = r'"(?:[^"\\]++|\\.)*+"'
_NAME = r"[a-zA-Z_:][a-zA-Z0-9_:]*+"
_SERIES = rf'(?:{_NAME})?\s*+\{{(?:[^"}}]++|{_QUOTED})*+\}}|{_NAME}(?=\s)'
# The series, its value, an optional timestamp, and an optional exemplar.
_SAMPLE = re.compile(rf"\s*+({_SERIES})\s*+(\S++)(?:\s++([^\s#]++))?\s*+(?:#.*)?".encode())
_LABEL = re.compile(rf"\s*+(?:({_NAME}|{_QUOTED})\s*+=\s*+)?({_QUOTED})\s*+(?:,|$)")
_HELP = re.compile(rf"# HELP\s+({_NAME}|{_QUOTED})\s(.*)")
_ESCAPE = re.compile(r'\\[\\"n]')
_UNESCAPED = {r"\\": "\\", r"\"": '"', r"\n": "\n"}


def split_lines(body: bytes) -> Iterator[list[bytes]]:
    """Yield the lines of a body, in lists that take at most a few milliseconds to parse."""
    body = body.removeprefix(codecs.BOM_UTF8)
    start = 0
    while start < len(body):
        end = body.find(b"\n", start + _CHUNK_BYTES)
        if end < 0:
            end = len(body)
        yield body[start:end].split(b"\n")
        start = end + 1


def split_sample(line: bytes) -> tuple[bytes, bytes, bytes | None]:
    """Return the texts of the series, the value and the timestamp."""
    if len(line) > _MAX_LINE_BYTES:
        raise ValueError("it is longer than 64 KiB")
    if not (match := _SAMPLE.fullmatch(line)):
        raise ValueError("expected a series and a value")
    return match[1], match[2], match[3]


def parse_series(text: bytes) -> tuple[str, dict[str, str]]:
    """Return the name and the labels of `name{label="value"}` or `{"name", "label"="value"}`."""
    name, _, content = text.decode().partition("{")
    content = content.removesuffix("}").rstrip()
    labels = {}
    if name:
        labels["__name__"] = name.rstrip()
    position = 0
    while position < len(content):
        if not (match := _LABEL.match(content, position)):
            raise ValueError('expected labels such as {method="GET"}')
        label = _unquote(match[1] or "__name__")
        if not label or label in labels:
            raise ValueError(f"the label name {label!r} is empty or repeated")
        labels[label] = _unquote(match[2])
        position = match.end()
    if not (name := labels.pop("__name__", "")):
        raise ValueError("the metric has no name")
    return name, labels


def parse_help(line: bytes, name: str) -> str:
    """Return the text of a line `# HELP` if it describes a metric or its family, and otherwise nothing."""
    match = _HELP.match(line[:_MAX_LINE_BYTES].decode(errors="replace"))
    if match and _unquote(match[1]) in (name, name.rpartition("_")[0]):
        return _unescape(match[2].strip())
    return ""


def _unquote(text: str) -> str:
    return _unescape(text.removeprefix('"').removesuffix('"'))


def _unescape(text: str) -> str:
    return _ESCAPE.sub(lambda match: _UNESCAPED[match[0]], text)
