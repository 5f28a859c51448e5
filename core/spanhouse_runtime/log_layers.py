"""The layers of a log file: the wrapper of Docker or CRI, the parts of a long line, and the lines of a stack trace.

The collector joins the lines of each record, and `send-logs` keeps them in one request.
"""

import codecs
import json
import re
from collections import defaultdict
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import Any

from spanhouse_runtime.stack_traces import find_stack_traces, has_frames

MAX_BODY_BYTES = 2 << 20
"""The store shortens a longer body, and a longer line in a wrapper."""

_MAX_DOCKER_BYTES = 1 << 20
_CRI_PREFIX = re.compile(rb"(\d{4}-\d\d-\d\dT[\d:.Z+-]++) (stdout|stderr) ([FP])(?: |$)")
_DOCKER_KEYS = {"log", "stream", "time", "attrs"}  # with other keys, a shipper may have mixed several containers
_WRAPPER_SIGNS = (b" stdout ", b" stderr ", b'"stream"')
_PADDING = b" \r\n"  # a tab at the end can stand for an empty field


@dataclass(slots=True)
class Line:
    """A line as the program wrote it."""

    text: bytes
    indexes: list[int]  # of its parts among the lines of the file
    wrapper: dict[str, Any]  # the other members of Docker, or the fields of CRI
    is_partial: bool = False

    def wrap(self, text: bytes) -> bytes:
        """Return a text in the wrapper of this line, which the store turns into attributes."""
        if not self.wrapper or not text.strip():
            return text
        if "logtag" in self.wrapper:
            return "{time} {stream} {logtag} ".format_map(self.wrapper).encode() + text
        members = {"log": text.decode(errors="replace") + "\n", **self.wrapper}
        return json.dumps(members, ensure_ascii=False, separators=(",", ":")).encode(errors="replace")


def unwrap(raw_line: bytes, index: int = 0) -> Line:
    text = remove_marks(raw_line).rstrip(b"\r")
    if prefix := _CRI_PREFIX.match(text):
        time, stream, tag = map(bytes.decode, prefix.groups())
        wrapper = {"time": time, "stream": stream, "logtag": tag}
        return Line(text[prefix.end() :], [index], wrapper, is_partial=tag == "P")
    if text.startswith(b"{") and b'"log"' in text and len(text) <= _MAX_DOCKER_BYTES:
        with suppress(ValueError, RecursionError):
            match members := json.loads(text.decode(errors="replace")):
                case {"log": str(), "stream": "stdout" | "stderr"} if members.keys() <= _DOCKER_KEYS:
                    inner = members.pop("log").encode()
                    return Line(inner.removesuffix(b"\n"), [index], members, is_partial=not inner.endswith(b"\n"))
    return Line(text, [index], {})


def remove_marks(line: bytes) -> bytes:
    """Remove the zeros at the start of a truncated file, and the byte order mark of each of several joined files."""
    return line.lstrip(b"\0").removeprefix(codecs.BOM_UTF8)


def read_streams(raw_lines: Sequence[bytes]) -> list[list[Line]]:
    """Return the lines of stdout, those of stderr, and those without a wrapper, each with its parts joined."""
    streams = defaultdict(list)
    for index, raw_line in enumerate(raw_lines):
        line = unwrap(raw_line, index)
        streams[line.wrapper.get("stream")].append(line)
    return [list(_join_parts(lines)) for lines in streams.values()]


def _join_parts(lines: Sequence[Line]) -> Iterator[Line]:
    parts: list[Line] = []
    for line in lines:
        parts.append(line)
        if line.is_partial:
            continue
        if len(parts) > 1:
            line.text = b"".join(part.text for part in parts)
            line.indexes = [part.indexes[0] for part in parts]
            if time := parts[0].wrapper.get("time"):
                line.wrapper["time"] = time
        yield line
        parts = []
    # Without a last part, these may be whole lines whose line breaks a shipper has removed.
    yield from parts


def join_records(body: bytes, *, joins_traces: bool) -> list[bytes]:
    """Return the lines of a text, with each record in the place of its first line. Its other lines become empty."""
    raw_lines = body.split(b"\n")
    if not any(sign in body for sign in _WRAPPER_SIGNS) and not (joins_traces and has_frames(body)):
        return [line.rstrip(_PADDING) for line in raw_lines]
    records = [b""] * len(raw_lines)
    for lines in read_streams(raw_lines):
        texts = [line.text.rstrip(_PADDING) for line in lines]
        if joins_traces:
            for trace in find_stack_traces(texts):
                _join_trace(texts, trace)
        for line, text in zip(lines, texts, strict=True):
            first = line.indexes[0]
            is_unchanged = text == line.text and len(line.indexes) == 1
            records[first] = raw_lines[first] if is_unchanged and text.strip() else line.wrap(text)
    return records


def _join_trace(texts: list[bytes], trace: range) -> None:
    """Append the lines of a stack trace to its first one, and leave them empty. A long trace takes several records."""
    first, record = trace.start, bytearray(texts[trace.start].rstrip())
    for index in trace[1:]:
        continuation = b"\n" + texts[index].rstrip()
        if len(record) + len(continuation) < MAX_BODY_BYTES:
            record += continuation
            texts[index] = b""
        else:
            texts[first] = bytes(record)
            first, record = index, bytearray(texts[index])
    texts[first] = bytes(record.rstrip())
