"""Conversion of lines of text or JSON to OTLP."""

import json
import re
import time
from collections.abc import Mapping
from contextlib import suppress
from pathlib import PurePosixPath
from typing import Any
from urllib.parse import parse_qsl

import orjson
from spanhouse_runtime.log_layers import MAX_BODY_BYTES, join_records, remove_marks, unwrap

from spanhouse_collector.errors import MalformedRequest
from spanhouse_collector.transports.json_items import check_item_count
from spanhouse_collector.transports.json_parser import parse_documents
from spanhouse_collector.transports.log_shippers.batch import SERVICE_NAME, LogBatch, Stream, encode_text
from spanhouse_collector.transports.log_shippers.times import has_time_of_day, parse_time, time_of_members, time_of_text

_MAX_NAME_LENGTH = 255
_SERVICE_MEMBERS = (SERVICE_NAME, "service_name", "service", "app")
_JOURNAL_CURSOR = "__CURSOR"
# Not `user@1000.service`, which contains all programs of a user, and not the scopes of sessions.
_SERVICE_UNIT = re.compile(r"(?!user@)([^@]+)(?:@.*)?\.service")
_RUNTIME_PREFIX = re.compile(rb"\d{4}-[\dT:.Z+-]++ std(?:out|err) F (?=\{)")
_CONTAINER_FILES = (
    re.compile(r"/([^/]+)/\d+\.log[^/]*$"),  # /var/log/pods/NAMESPACE_POD_UID/CONTAINER/0.log
    re.compile(r"/[^/_]+_[^/_]+_([^/_]+)-[0-9a-f]{64}\.log$"),  # /var/log/containers/POD_NAMESPACE_CONTAINER-ID.log
    re.compile(r"/([0-9a-f]{6,12}+)[0-9a-f]*+-json\.log[^/]*$"),  # Docker's, which has only the container's id
)


def split_text(body: bytes, batch: LogBatch, query: str) -> list[bytes]:
    """Return the text of each record: a line, or the lines of a stack trace."""
    if b"\n" not in body:  # otherwise a carriage return is part of a line, as in a progress bar
        body = body.replace(b"\r", b"\n")
    batch.count(body.count(b"\n") + (not body.endswith(b"\n")))
    return join_records(body, joins_traces=("join_lines", "false") not in parse_qsl(query))


def split_json(body: bytes, batch: LogBatch, query: str) -> list[bytes]:
    """Return a line for each JSON document, or for each element of an array. Raises RequestError."""
    check_item_count(body, 1, batch.max_items, "lines")
    # Objects that each have a line of their own keep their spelling.
    lines = body.rstrip(b"\r\n").split(b"\n", batch.max_items)
    if all(map(_parse_members, lines)):
        return split_text(body.rstrip(b"\r\n") + b"\n", batch, query)
    lines = []
    for document in parse_documents(body, batch.repairs):
        values = document if isinstance(document, list) else [document]
        batch.count(len(values) or 1)
        lines += [format_value(value) for value in values]
    return lines


def format_value(value: object) -> bytes:
    """Return a string as it is, and another value as JSON. Raises MalformedRequest."""
    if isinstance(value, str):
        return encode_text(value)
    with suppress(orjson.JSONEncodeError):  # for integers above 64 bits, halves of surrogate pairs, and deep values
        return bytes(memoryview(orjson.dumps(value)))  # a copy, because each result reserves kilobytes
    try:
        return encode_text(json.dumps(value, ensure_ascii=False, separators=(",", ":")))
    except RecursionError as error:
        raise MalformedRequest("the body is JSON that is nested too deeply") from error


def add_lines(batch: LogBatch, lines: list[bytes], query: str) -> None:
    """Add lines to a batch. query: the parameters of the URL. Raises RequestError."""
    labels = dict(parse_qsl(query))
    if service := labels.pop("service", ""):
        labels[SERVICE_NAME] = service
    if labels.pop("join_lines", "true") not in ("true", "false"):
        raise MalformedRequest("join_lines must be true or false")
    sent_time = _parse_observed_time(labels.pop("observed_time", ""))
    default_service = _find_file_service(labels.get("log.file.path", ""))
    streams: dict[tuple[str, str], Stream] = {}
    last_times: dict[tuple[str, str], int] = {}
    # Each line gets another nanosecond, which keeps their order. So no request with such times equals an earlier one.
    for observed_time, raw_line in enumerate(lines, sent_time or time.time_ns()):
        line = remove_marks(raw_line).rstrip(b"\r\n")
        if not line or line.isspace():
            continue
        if members := _parse_members(line):
            line_time, source = time_of_members(members), _find_source(members)
            if _JOURNAL_CURSOR in members and isinstance(members.get("MESSAGE"), list):
                line = _decode_journal_message(members)
        else:
            prefix = _RUNTIME_PREFIX.match(line)
            line_time = time_of_text(line)
            source = _find_source(_parse_members(line[prefix.end() :])) if prefix else ("", "")
        if source not in streams:
            service, host = source
            host_label = {"host.name": host} if host else {}
            streams[source] = batch.open_stream({SERVICE_NAME: service or default_service, **labels, **host_label})
        # A line such as one of a stack trace continues the one before it.
        if line_time or (source in last_times and has_time_of_day(line)):
            last_times[source] = line_time
        attributes = b""
        if len(line) > MAX_BODY_BYTES:
            line, attributes = _remove_wrapper(line, batch)
        arrival = observed_time if sent_time or not line_time else 0
        batch.add(streams[source], line, last_times.get(source, 0), arrival, attributes)


def _remove_wrapper(raw_line: bytes, batch: LogBatch) -> tuple[bytes, bytes]:
    """Return a line, and its wrapper as attributes. The store would shorten wrapped JSON before it reads the level."""
    line = unwrap(raw_line)
    attributes = [batch.encode_attribute(key.encode(), format_value(value)) for key, value in line.wrapper.items()]
    return line.text, b"".join(attributes)


def _find_file_service(path: str) -> str:
    containers = (match[1] for pattern in _CONTAINER_FILES if (match := pattern.search(path)))
    return next(containers, PurePosixPath(path).name.partition(".")[0])


def _parse_observed_time(text: str) -> int:
    observed_time = parse_time(text)
    if text and not observed_time:
        raise MalformedRequest(f"observed_time {text!r:.60} is not a time; use RFC 3339 or nanoseconds since 1970")
    return observed_time


def _parse_members(line: bytes) -> dict[str, Any]:
    if len(line) > MAX_BODY_BYTES or not line.lstrip().startswith(b"{"):
        return {}
    try:
        members: dict[str, Any] = orjson.loads(line if line.isascii() else line.decode(errors="replace"))
    except orjson.JSONDecodeError:
        return {}
    return members


def _find_source(members: Mapping[str, Any]) -> tuple[str, str]:
    """Return the service and the host that a line of JSON names. Each may be empty."""
    if _JOURNAL_CURSOR in members:
        return _find_journal_service(members), _first_name(members, "_HOSTNAME")
    service = _find_service(members)
    if not service and isinstance(wrapped_line := members.get("log"), str):
        service = _find_service(_parse_members(encode_text(wrapped_line)))
    return service, ""


def _find_service(members: Mapping[str, Any]) -> str:
    if isinstance(service := members.get("service"), dict):
        return _first_name(service, "name")
    return _first_name(members, *_SERVICE_MEMBERS)


def _find_journal_service(entry: Mapping[str, Any]) -> str:
    if container := _first_name(entry, "CONTAINER_NAME"):
        return container
    if unit := _SERVICE_UNIT.fullmatch(_first_name(entry, "_SYSTEMD_USER_UNIT", "_SYSTEMD_UNIT")):
        return unit[1]
    return _first_name(entry, "SYSLOG_IDENTIFIER", "_COMM")


def _first_name(members: Mapping[str, Any], *keys: str) -> str:
    for key in keys:
        if isinstance(name := members.get(key), str) and name:
            return name[:_MAX_NAME_LENGTH]
    return ""


def _decode_journal_message(entry: dict[str, Any]) -> bytes:
    """Return an entry with its message as text. journalctl writes a list of bytes if that has colour codes."""
    with suppress(TypeError, ValueError):
        entry["MESSAGE"] = bytes(entry["MESSAGE"]).decode(errors="replace")
    return format_value(entry)
