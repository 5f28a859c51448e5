"""Conversion of the requests of Loki's push API to OTLP.

The labels of a stream become its resource, and the structured metadata of an entry the attributes of its record.
"""

import re
from collections import Counter
from collections.abc import Iterator
from typing import Any

from google.protobuf.descriptor_pb2 import FieldDescriptorProto as Field
from google.protobuf.message import DecodeError

from spanhouse_collector.errors import MalformedRequest, PayloadTooLarge
from spanhouse_collector.signals import ValidationResult
from spanhouse_collector.transports.json_items import check_item_count
from spanhouse_collector.transports.json_parser import parse_documents
from spanhouse_collector.transports.log_shippers.batch import SERVICE_NAME, LogBatch, Stream, encode_text
from spanhouse_collector.transports.log_shippers.lines import format_value
from spanhouse_collector.transports.log_shippers.times import parse_time
from spanhouse_collector.transports.remote_write.messages import declare
from spanhouse_collector.validation.splitting import read_field

# In the order of preference. `job` is last, because it often names the shipper's task.
_SERVICE_LABELS = (
    *(SERVICE_NAME, "service_name", "service", "app", "application", "app_name", "name", "app_kubernetes_io_name"),
    *("compose_service", "swarm_service", "container", "container_name", "k8s_container_name", "component"),
    *("workload", "unit", "syslog_identifier", "job", "k8s_job_name"),
)
_MAX_ENTRY_BYTES = 4 << 20  # a parsed entry can take twenty times its size
_MAX_FIELDS = 5_000_000
_MAX_LABELS_BYTES = 1 << 17
_STREAM_TAG, _LABELS_TAG, _ENTRY_TAG = 0x0A, 0x0A, 0x12
_LABEL = re.compile(rb'\s*+(?:([^\s=,"{}]++)|"((?:[^"\\]|\\.)++)")\s*+=\s*+"((?:[^"\\]|\\.)*+)"\s*+(?:,|\Z)')
_ESCAPE = re.compile(rb"\\(?:x([0-9a-fA-F]{2})|u([0-9a-fA-F]{4})|U(00(?:0[0-9a-fA-F]|10)[0-9a-fA-F]{4})|(.))")
_ESCAPED_BYTES = dict(zip(b'abfnrtv"\\', b'\a\b\f\n\r\t\v"\\', strict=True))
_JSON_SHAPE = '{"streams": [{"stream": {"job": "web"}, "values": [["NANOSECONDS", "LINE"]]}]}'
_VALUES_DEPTH = 4

declare(
    "LokiTime",
    Field(name="seconds", number=1, type=Field.TYPE_INT64),
    Field(name="nanos", number=2, type=Field.TYPE_INT32),
)
# Texts are declared as bytes, so that invalid UTF-8 can be repaired.
declare(
    "LokiPair",
    Field(name="name", number=1, type=Field.TYPE_BYTES),
    Field(name="value", number=2, type=Field.TYPE_BYTES),
)
_Entry = declare(
    "LokiEntry",
    Field(name="time", number=1, type=Field.TYPE_MESSAGE, type_name="LokiTime"),
    Field(name="line", number=2, type=Field.TYPE_BYTES),
    Field(name="metadata", number=3, type=Field.TYPE_MESSAGE, type_name="LokiPair", label=Field.LABEL_REPEATED),
)


class LokiPush:
    """Adds the entries of one request to a batch. Its methods raise MalformedRequest or PayloadTooLarge."""

    def __init__(self, batch: LogBatch) -> None:
        self._batch = batch
        self._rejected: Counter[str] = Counter()
        self._fields = 0

    @property
    def omitted(self) -> ValidationResult:
        reasons = "; ".join(f"rejected {count} {reason}" for reason, count in self._rejected.items())
        return ValidationResult(self._rejected.total(), self._rejected.total(), reasons)

    def read_protobuf(self, body: bytes) -> None:
        try:
            # All entries are counted before the first is converted.
            fields = self._read_fields(memoryview(body))
            streams = [self._split_stream(content) for tag, content in fields if tag == _STREAM_TAG]
            for label_text, entries in streams:
                self._add_protobuf_stream(label_text, entries)
        except (ValueError, DecodeError) as error:
            raise MalformedRequest(f"the body is not a protobuf logproto.PushRequest: {error}") from error

    def read_json(self, body: bytes) -> None:
        check_item_count(body, _VALUES_DEPTH, self._batch.max_items, "lines")
        for document in parse_documents(body, self._batch.repairs):
            for stream in _member(document, "streams", list):
                values = _member(stream, "values", list)
                self._batch.count(len(values) or 1)
                labels = _member(stream, "stream", dict) if "stream" in stream else {}
                target = self._open_stream({name: _format_label(value) for name, value in labels.items()})
                for value in values:
                    self._add_json_entry(target, value)

    def _read_fields(self, message: memoryview) -> Iterator[tuple[int, memoryview]]:
        """Yield tags and contents. The parser of protobuf would block other threads until it has read all entries."""
        end = 0
        while end < len(message):
            tag, start, end = read_field(message, end)
            self._fields += 1
            if self._fields > _MAX_FIELDS:
                raise PayloadTooLarge(f"the request has more than {_MAX_FIELDS} fields; send smaller batches")
            yield tag, message[start:end]

    def _split_stream(self, message: memoryview) -> tuple[bytes, list[bytes]]:
        label_text, entries = b"{}", []
        for tag, content in self._read_fields(message):
            if tag == _LABELS_TAG:
                label_text = bytes(content)
            elif tag == _ENTRY_TAG:
                entries.append(bytes(content))
        self._batch.count(len(entries) or 1)
        return label_text, entries

    def _add_protobuf_stream(self, label_text: bytes, entries: list[bytes]) -> None:
        if len(label_text) > _MAX_LABELS_BYTES:
            self._rejected[f"lines whose labels are longer than {_MAX_LABELS_BYTES >> 10} KiB"] += len(entries)
            return
        if (labels := _parse_labels(label_text)) is None:
            self._rejected['lines whose labels are not like {job="web"}'] += len(entries)
            return
        stream = self._open_stream(labels)
        for encoded_entry in entries:
            if len(encoded_entry) > _MAX_ENTRY_BYTES:
                self._rejected[f"lines of more than {_MAX_ENTRY_BYTES} bytes"] += 1
                continue
            entry = _Entry.FromString(encoded_entry)
            timestamp = entry.time
            time = timestamp.seconds * 10**9 + timestamp.nanos
            attributes = [self._batch.encode_attribute(pair.name, pair.value) for pair in entry.metadata[:]]
            line = entry.line.rstrip(b"\r\n")
            self._batch.add(stream, line, time if 0 < time < 2**63 else 0, attributes=b"".join(attributes))

    def _add_json_entry(self, stream: Stream, value: object) -> None:
        match value:
            case [timestamp, line] | [timestamp, line, None | []]:  # PHP and Lua write an empty map as a list
                attributes = b""
            case [timestamp, line, dict(metadata)]:
                pairs = ((encode_text(name), encode_text(_format_label(text))) for name, text in metadata.items())
                attributes = b"".join([self._batch.encode_attribute(*pair) for pair in pairs])
            case _:
                raise MalformedRequest(f"a value is not a time, a line and optional metadata; expected {_JSON_SHAPE}")
        time = parse_time(timestamp)
        if time or str(timestamp).isdecimal():  # a sender with a wrong clock gets the time of arrival
            self._batch.add(stream, format_value(line).rstrip(b"\r\n"), time, attributes=attributes)
        else:
            self._rejected["lines whose time is not the nanoseconds since 1970"] += 1

    def _open_stream(self, labels: dict[str, str]) -> Stream:
        service = next((labels[name] for name in _SERVICE_LABELS if labels.get(name)), "")
        labels.pop("service_name", None)  # the query API derives it from the service
        return self._batch.open_stream({**labels, SERVICE_NAME: service})


def _member(document: object, name: str, kind: type) -> Any:
    if isinstance(document, dict) and isinstance(value := document.get(name), kind):
        return value
    raise MalformedRequest(f"the member {name} is missing or has a wrong type; expected {_JSON_SHAPE}")


def _format_label(value: object) -> str:
    return value if isinstance(value, str) else "" if value is None else format_value(value).decode(errors="replace")


def _parse_labels(text: bytes) -> dict[str, str] | None:
    """Parse labels such as `{job="web", path="C:\\\\logs"}`. Return None if they are invalid."""
    text = text.strip()
    if not (text.startswith(b"{") and text.endswith(b"}")):
        return None
    pairs, position, labels = text[1:-1].strip(), 0, {}
    while position < len(pairs):
        if not (label := _LABEL.match(pairs, position)):
            return None
        labels[_unquote(label[1] or label[2])] = _unquote(label[3])
        position = label.end()
    return labels


def _unquote(text: bytes) -> str:
    return _ESCAPE.sub(_replace_escape, text).decode(errors="replace")


def _replace_escape(escape: re.Match[bytes]) -> bytes:
    byte, short_code, long_code, letter = escape.groups()
    if byte:
        return bytes([int(byte, 16)])
    if letter:
        return bytes([_ESCAPED_BYTES[letter[0]]]) if letter[0] in _ESCAPED_BYTES else escape[0]
    return encode_text(chr(int(short_code or long_code, 16)))
