"""Construction of an OTLP request from log lines. Storage recognizes their level, message and members later."""

import struct
from collections.abc import Mapping

from spanhouse_runtime.varint import encode_field

from spanhouse_collector.config import CollectorConfig
from spanhouse_collector.errors import PayloadTooLarge, too_many_items
from spanhouse_collector.signals import Repairs
from spanhouse_collector.transports.decompression import too_large

SERVICE_NAME = "service.name"

# Storage looks for these only in the attributes of a record.
_RECORD_LABELS = ("level", "severity", "trace_id", "span_id")
_MAX_LABELS = 1024  # the store would cut off the rest
_MAX_ATTRIBUTES = 5_000_000
# Tags of OTLP's fields.
_FIRST, _SECOND, _TIME_TAG, _BODY_TAG, _ATTRIBUTE_TAG, _OBSERVED_TIME_TAG = 0x0A, 0x12, 0x09, 0x2A, 0x32, 0x59
_pack_time = struct.Struct("<BQ").pack


class Stream:
    """The encoded records that have the same labels. attributes: what each record gets from the labels."""

    def __init__(self, resource: bytes, attributes: bytes) -> None:
        self.resource = resource
        self.attributes = attributes
        self.records: list[bytes] = []


class LogBatch:
    """Collects the lines of one request. Its methods raise PayloadTooLarge if the request exceeds a limit."""

    def __init__(self, config: CollectorConfig, repairs: Repairs) -> None:
        self.repairs = repairs
        self.max_items = config.max_items
        self._config = config
        self._streams: list[Stream] = []
        self._items = self._attributes = self._label_bytes = 0

    def count(self, items: int) -> None:
        """Count lines before they are converted, also those that will be left out."""
        self._items += items
        if self._items > self.max_items:
            raise too_many_items(self.max_items, "lines")

    def open_stream(self, labels: Mapping[str, str]) -> Stream:
        if len(labels) > _MAX_LABELS:
            raise PayloadTooLarge(f"a stream has more than {_MAX_LABELS} labels")
        resource, attributes = [], []
        for name, value in sorted(labels.items()):
            if name in _RECORD_LABELS:
                attributes.append(self.encode_attribute(encode_text(name), encode_text(value)))
            else:
                resource.append(self.encode_attribute(encode_text(name), encode_text(value), _FIRST))
        stream = Stream(encode_field(_FIRST, b"".join(resource)), b"".join(attributes))
        self._count_labels(len(stream.resource))
        self._streams.append(stream)
        return stream

    def add(self, stream: Stream, line: bytes, time: int, observed_time: int = 0, attributes: bytes = b"") -> None:
        """Add a record. Times are Unix nanoseconds, or 0. attributes: results of `encode_attribute`."""
        record = _pack_time(_TIME_TAG, time) if time else b""
        if not line.isascii():  # saves a call for most lines
            line = self._repair(line)
        record += encode_field(_BODY_TAG, encode_field(_FIRST, line)) + attributes
        if stream.attributes:
            self._count_labels(len(stream.attributes))
            record += stream.attributes
        if observed_time:
            record += _pack_time(_OBSERVED_TIME_TAG, observed_time)
        stream.records.append(encode_field(_SECOND, record))

    def encode_attribute(self, name: bytes, value: bytes, tag: int = _ATTRIBUTE_TAG) -> bytes:
        """Return an attribute as a field of a record. As in Loki, an empty value equals a missing one."""
        self._attributes += 1
        if self._attributes > _MAX_ATTRIBUTES:
            raise PayloadTooLarge(f"the request has more than {_MAX_ATTRIBUTES} labels; send smaller batches")
        if not name or not value:
            return b""
        any_value = encode_field(_FIRST, self._repair(value))
        return encode_field(tag, encode_field(_FIRST, self._repair(name)) + encode_field(_SECOND, any_value))

    def encode(self) -> bytes:
        resource_logs = [
            encode_field(_FIRST, stream.resource + encode_field(_SECOND, b"".join(stream.records)))
            for stream in self._streams
            if stream.records
        ]
        return b"".join(resource_logs)

    def _count_labels(self, size: int) -> None:
        self._label_bytes += size
        if self._label_bytes > self._config.max_body:
            raise too_large(self._config.max_body, " with the labels of each line")

    def _repair(self, text: bytes) -> bytes:
        if text.isascii():
            return text
        try:
            text.decode()
        except UnicodeDecodeError as error:
            self.repairs.add("text that is not UTF-8:", text[error.start : error.start + 20].decode(errors="replace"))
            return text.decode(errors="replace").encode()
        return text


def encode_text(text: str) -> bytes:
    """Encode a string from JSON. Half a surrogate pair becomes invalid UTF-8, which `LogBatch` repairs."""
    return text.encode(errors="surrogatepass")
