"""Parser for JSON request bodies, with limits on memory and CPU time.

Programs send JSON with a byte order mark, in UTF-16, with halves of surrogate pairs, NaN, or several documents in a row
like the OpenTelemetry Collector's file exporter. The parser of the standard library accepts all of these. It also calls
a function for each object, so that a large body neither fills the memory with objects nor blocks other threads.
"""

import json
import json.scanner
import re
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass
from typing import Any

from spanhouse_collector.errors import MalformedRequest, PayloadTooLarge
from spanhouse_collector.signals import Repairs

type JsonObject = dict[str, Any]

# The shortest attribute takes 34 characters and has two objects. Denser bodies would take thirty times their size in
# memory.
_CHARACTERS_PER_OBJECT = 16
_CHARACTERS_PER_ATTRIBUTE = 30
_ALWAYS_ALLOWED = 10_000
_MAX_VALUES = 5_000_000
_MAX_OBJECTS = 1_000_000  # without attributes, which are converted to bytes
_MAX_CPU_SECONDS = 30.0
_COUNTED_CHARACTERS = 1 << 20  # at once, because other threads wait meanwhile
_UNINTERRUPTED_CHARACTERS = 4 << 20
_OBJECTS_PER_TIME_CHECK = 1024

_BLANK = re.compile(r"[ \t\r\n\x00]*")
_ATTRIBUTE_KEY = re.compile(r'"key"\s*:')
_has_limits = ContextVar("has_limits", default=True)


@contextmanager
def without_limits() -> Iterator[None]:
    """Parse bodies of any size in the block. This is for a command that reads the user's own file."""
    with _has_limits.set(False):
        yield


def parse_documents(body: bytes, repairs: Repairs, convert: Callable[[JsonObject], Any] | None = None) -> Iterator[Any]:
    """Yield the JSON documents of a request body.

    convert: may replace each parsed object by something smaller, to save memory. None for a format that may
    have long lists without objects. Raises MalformedRequest for invalid JSON, PayloadTooLarge beyond a limit.
    """
    text = _decode(body, repairs)
    if has_limits := _has_limits.get():
        _check_density(text)
    decoder = json.JSONDecoder(object_hook=_with_limits(convert or dict) if has_limits else convert, strict=False)
    if has_limits and convert is None and len(text) > _UNINTERRUPTED_CHARACTERS:
        # The scanner in C would block other threads until the next object.
        decoder.scan_once = json.scanner.py_make_scanner(decoder)  # type: ignore[attr-defined]
    position = _skip_blank(text, 0)
    while True:
        try:
            document, end = decoder.raw_decode(text, position)
        except RecursionError as error:
            raise MalformedRequest("the body is JSON that is nested too deeply") from error
        except ValueError as error:
            raise MalformedRequest(f"the body is not JSON: {error}") from error
        yield document
        position = _skip_blank(text, end)
        if position == len(text):
            return


def _decode(body: bytes, repairs: Repairs) -> str:
    encoding = json.detect_encoding(body)
    try:
        return body.decode(encoding)
    except UnicodeDecodeError as error:
        text = body.decode(encoding, errors="replace")
        repairs.add("text that is not UTF-8:", body[error.start : error.start + 20].decode(errors="replace"))
        return text


def _skip_blank(text: str, position: int) -> int:
    blank = _BLANK.match(text, position)
    return blank.end() if blank else position


@dataclass(slots=True)
class DensityLimit:
    """Counts the objects, attributes and values of a body before they are parsed. characters: the body's length."""

    characters: int
    objects: int = 0
    attributes: int = 0
    values: int = 0

    def add(self, structure: str, attributes: int = 0) -> None:
        """Count the brackets and commas of a text. Raises PayloadTooLarge."""
        self.objects += structure.count("{") + structure.count("[")
        self.attributes += attributes
        self.values += structure.count(",")
        if self.objects > (max_objects := _ALWAYS_ALLOWED + self.characters // _CHARACTERS_PER_OBJECT):
            raise PayloadTooLarge(
                f"the body has more than {max_objects} JSON objects and arrays in {self.characters} characters; "
                f"allowed is one for each {_CHARACTERS_PER_OBJECT} characters"
            )
        if self.attributes > (max_attributes := _ALWAYS_ALLOWED + self.characters // _CHARACTERS_PER_ATTRIBUTE):
            raise PayloadTooLarge(
                f"the body has more than {max_attributes} attributes in {self.characters} characters; "
                f"allowed is one for each {_CHARACTERS_PER_ATTRIBUTE} characters: leave out those without a value"
            )
        if self.values > _MAX_VALUES:
            raise PayloadTooLarge(f"the body has more than {_MAX_VALUES} JSON values; send smaller batches")

    def add_json(self, text: str, *, with_attributes: bool = True) -> None:
        """Count what is outside the strings of JSON. Raises PayloadTooLarge."""
        is_in_string, open_escape = False, ""
        for chunk in _split(text):
            unescaped = (open_escape + chunk).replace("\\\\", "_").replace('\\"', "_")
            open_escape = "\\" if unescaped.endswith("\\") else ""
            parts = unescaped.split('"')
            attributes = len(_ATTRIBUTE_KEY.findall(unescaped)) if with_attributes else 0
            self.add("".join(parts[is_in_string::2]), attributes)
            is_in_string ^= len(parts) % 2 == 0


def _check_density(text: str) -> None:
    """Raise PayloadTooLarge if JSON has too many objects, attributes or values."""
    estimate = DensityLimit(len(text))
    try:
        for chunk in _split(text):
            estimate.add(chunk, chunk.count('"key"'))
    except PayloadTooLarge:  # the estimate is faster, but includes the contents of strings
        DensityLimit(len(text)).add_json(text)


def _split(text: str) -> Iterator[str]:
    return (text[start : start + _COUNTED_CHARACTERS] for start in range(0, len(text), _COUNTED_CHARACTERS))


def _with_limits(convert: Callable[[JsonObject], Any]) -> Callable[[JsonObject], Any]:
    """Let `convert` raise PayloadTooLarge if too many objects stay in memory, or if parsing takes too much CPU time."""
    deadline = time.thread_time() + _MAX_CPU_SECONDS
    calls = objects = 0

    def convert_with_limits(document: JsonObject) -> Any:
        nonlocal calls, objects
        calls += 1
        if not calls % _OBJECTS_PER_TIME_CHECK and time.thread_time() > deadline:
            message = f"the body takes more than {_MAX_CPU_SECONDS:.0f} seconds to read; send smaller batches"
            raise PayloadTooLarge(message)
        value = convert(document)
        if type(value) is not bytes:
            objects += 1
            if objects > _MAX_OBJECTS:
                raise PayloadTooLarge(f"the body has more than {_MAX_OBJECTS} JSON objects besides attributes")
        return value

    return convert_with_limits
