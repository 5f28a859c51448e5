"""Conversion of requests from Zipkin's JSON format, version 2, to OTLP in protobuf.

The records of a span are merged if they are in one request. Otherwise the additional record is stored as a "part": an
INTERNAL span with the same id that is its own parent, or the child of a span in its service. It is therefore neither a
request nor a call. The query service merges it into its span.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from opentelemetry.proto.trace.v1.trace_pb2 import Span
from spanhouse_runtime.units import MICROSECOND_NS

from spanhouse_collector.errors import MalformedRequest
from spanhouse_collector.signals import Repairs
from spanhouse_collector.transports.json_parser import JsonObject, parse_documents
from spanhouse_collector.transports.json_value_encoders import add_repair
from spanhouse_collector.transports.zipkin_otlp import ScopeKey, convert_content, encode_request
from spanhouse_collector.transports.zipkin_records import (
    MAX_SPANS_PER_ID,
    Header,
    RecentSpans,
    SpanKey,
    assign_ids,
    find_main_record,
)
from spanhouse_collector.transports.zipkin_span import Endpoint, ZipkinSpan, merge_records

_VERSION_1 = "the body is Zipkin's JSON version 1, which is not supported; send version 2"


class _Record(NamedTuple):
    """A Zipkin span, or a part of one. source, content: as JSON and as OTLP, which take less memory than objects."""

    key: SpanKey
    parent_id: bytes
    header: Header
    scope: ScopeKey
    source: str
    content: bytes


def request_from_zipkin(body: bytes, repairs: Repairs, recent: RecentSpans | None = None, tenant: str = "") -> bytes:
    """Convert a JSON list of Zipkin spans or traces to an OTLP request. Raises MalformedRequest or PayloadTooLarge.

    recent: the spans of earlier requests, to which those of this request are added.
    """

    def convert(document: JsonObject) -> Any:
        # An object with only strings may be the tags of a span.
        is_span = "traceId" in document and "id" in document and any(type(v) is not str for v in document.values())
        return _parse_record(document, repairs) if is_span else document

    items = []
    for document in parse_documents(body, repairs, convert):
        if not isinstance(document, list):
            raise MalformedRequest(
                "the body is not a list of Zipkin spans; send OTLP and the files of other tools to /v1/traces"
            )
        items += [span for item in document for span in (item if isinstance(item, list) else [item])]
    return request_from_zipkin_spans(items, repairs, recent, tenant)


def request_from_zipkin_spans(
    items: Iterable[Any], repairs: Repairs, recent: RecentSpans | None = None, tenant: str = ""
) -> bytes:
    """Convert parsed Zipkin spans to an OTLP request. Raises MalformedRequest."""
    records = []
    for item in items:
        if isinstance(item, _Record):
            records.append(item)
        elif isinstance(item, dict) and "traceId" in item:
            records.append(_parse_record(item, repairs))
        else:
            add_repair(repairs, "span", item)
    if (repairs.count or records) and not any(all(record.key) for record in records):
        example = f": {repairs.example}" if repairs.count else ""
        raise MalformedRequest(f"the body has no span with a valid traceId and id{example}")
    scopes: defaultdict[ScopeKey, list[bytes]] = defaultdict(list)
    for scope, span in _Request(records, recent or RecentSpans(), tenant).convert():
        scopes[scope].append(span)
    return encode_request(scopes)


class _Request:
    """The records of one request, and the spans that they may refer to."""

    def __init__(self, records: Sequence[_Record], recent: RecentSpans, tenant: str) -> None:
        self._recent, self._tenant = recent, tenant
        self._records = _merge_by_span(records)
        self._keys = {record.key for record in self._records if not _is_part(record.header)}
        self._spans: dict[SpanKey, list[Header]] = {}

    def convert(self) -> Iterator[tuple[ScopeKey, bytes]]:
        """Yield the serialized OTLP spans with their scopes."""
        ids = [self._register(record) for record in self._records]
        for record, span_ids in zip(self._records, ids, strict=True):
            yield self._convert_span(record, *span_ids) if span_ids else self._convert_part(record)
        for key, spans in self._spans.items():
            self._recent.put(self._tenant, key, spans)

    def _find(self, key: SpanKey) -> Sequence[Header]:
        return self._spans.get(key) or self._recent.get(self._tenant, key)

    def _register(self, record: _Record) -> tuple[bytes, bytes] | None:
        """Return the id and the parent id of a span in OTLP, or None for a part of a span from another request."""
        header, (trace_id, span_id) = record.header, record.key
        earlier = self._recent.get(self._tenant, record.key)
        is_repeated = header in earlier
        candidates = [] if is_repeated else [other for other in earlier if other.kind or not header.kind]
        if _is_part(header) or find_main_record(header, candidates) is not None:
            return None
        has_parent = (trace_id, record.parent_id) in self._keys
        ids = assign_ids(span_id, record.parent_id, header, has_parent=has_parent)
        spans = self._find(record.key)
        if span_id and not is_repeated and len(spans) < MAX_SPANS_PER_ID:
            self._spans[record.key] = [*spans, header]
        if header.timestamp:
            self._spans.setdefault((trace_id, b""), [header])
        return ids

    def _convert_span(self, record: _Record, span_id: bytes, parent_id: bytes) -> tuple[ScopeKey, bytes]:
        ids = Span(trace_id=record.key[0], span_id=span_id, parent_span_id=parent_id)
        return record.scope, ids.SerializeToString() + record.content

    def _convert_part(self, record: _Record) -> tuple[ScopeKey, bytes]:
        """Give a part the service and the start of its span, or else a time within its trace, as far as known."""
        trace_id, span_id = record.key
        part = _load(record)
        headers = self._find(record.key)
        index = find_main_record(record.header, headers)
        if index is not None:
            main = Endpoint.model_construct(serviceName=headers[index].service)
            part = merge_records([part, ZipkinSpan.model_construct(localEndpoint=main)])
        in_trace = next((span.timestamp for span in self._find((trace_id, b""))), 0)
        start = (index is not None and headers[index].timestamp) or part.start or in_trace
        scope, content = convert_content(part)
        span = Span.FromString(content)
        span.trace_id, span.span_id = trace_id, span_id
        span.parent_span_id = (index is None and self._find_local_parent(record)) or span_id
        span.kind = Span.SPAN_KIND_INTERNAL
        span.start_time_unix_nano = start * MICROSECOND_NS
        span.end_time_unix_nano = (start + record.header.duration) * MICROSECOND_NS
        return scope, span.SerializeToString()

    def _find_local_parent(self, record: _Record) -> bytes | None:
        """Return the id of a part's parent if it is in the same service. The part's own span may never arrive."""
        candidates = self._find((record.key[0], record.parent_id)) if record.parent_id else ()
        is_in_service = any(span.service == record.header.service for span in candidates)
        return record.parent_id if is_in_service and not record.header.duration else None


def _is_part(header: Header) -> bool:
    return not header.timestamp and not header.kind


def _merge_by_span(records: Sequence[_Record]) -> list[_Record]:
    """Merge the records that describe the same span. A span has the position of its most complete record."""
    groups: defaultdict[SpanKey, dict[int, _Record]] = defaultdict(dict)
    for position, record in enumerate(records):
        groups[record.key][position] = record
    spans: dict[int, _Record] = {}
    for key, group in groups.items():
        has_main_record = len(group) > 1 and not all(_is_part(record.header) for record in group.values())
        spans |= _merge_group(group) if has_main_record and all(key) else group
    return [spans[position] for position in sorted(spans)]


def _merge_group(records: Mapping[int, _Record]) -> dict[int, _Record]:
    """Merge records with equal ids. The most complete record of a span comes first, so that its fields count."""

    def rank(position: int) -> tuple[bool, bool, bool, int]:
        header = records[position].header
        return not header.timestamp, not header.kind, not header.duration, header.timestamp

    spans: list[list[int]] = []
    for position in sorted(records, key=rank):
        main_records = (records[span[0]].header for span in spans[:MAX_SPANS_PER_ID])
        index = find_main_record(records[position].header, main_records)
        if index is None:
            spans.append([position])
        else:
            spans[index].append(position)
    return {
        main: _create_record(merge_records([_load(records[n]) for n in (main, *parts)])) if parts else records[main]
        for main, *parts in spans
    }


def _parse_record(document: JsonObject, repairs: Repairs) -> _Record:
    if "localEndpoint" not in document and _is_version_1(document):
        raise MalformedRequest(_VERSION_1)
    return _create_record(ZipkinSpan.model_validate(document, context=repairs))


def _is_version_1(document: JsonObject) -> bool:
    annotations = document.get("annotations")
    has_endpoints = isinstance(annotations, list) and any(isinstance(a, dict) and "endpoint" in a for a in annotations)
    return has_endpoints or bool(document.get("binaryAnnotations"))


def _create_record(span: ZipkinSpan) -> _Record:
    span_id, parent_id = _parse_id(span.id, 16), _parse_id(span.parentId, 16)
    parent_id = parent_id if any(parent_id) and parent_id != span_id else b""
    scope, content = convert_content(span)
    source = span.model_dump_json(exclude_none=True)
    return _Record((_parse_id(span.traceId, 32), span_id), parent_id, span.header, scope, source, content)


def _load(record: _Record) -> ZipkinSpan:
    return ZipkinSpan.model_validate_json(record.source, context=Repairs())


def _parse_id(digits: str | None, length: int) -> bytes:
    return bytes.fromhex(digits.zfill(length)) if digits else b""
