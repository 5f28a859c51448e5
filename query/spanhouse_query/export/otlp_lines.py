"""Spans and log records as OTLP's JSON lines, each of which is a whole export request."""

from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from itertools import batched
from typing import Any

import orjson
from anyio import to_thread
from spanhouse_storage.engine.interface import Settings

from spanhouse_query.filters import LOG
from spanhouse_query.filters.compile import Condition
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.logs.records import RECORD_COLUMNS, StoredLog, parse_record
from spanhouse_query.traces.extent import ALL_COLUMNS
from spanhouse_query.traces.otlp_json import (
    Json,
    attribute_list,
    encode_json,
    resource_json,
    scope_json,
    without_defaults,
)
from spanhouse_query.traces.resources import StoredResource, group_by_resource, read_span_resources
from spanhouse_query.traces.stored_spans import Scope, SpanLines, StoredSpan, TypedAttributes, spans_sql

MEDIA_TYPE = "application/jsonl"

_ROWS_PER_LINE = 100
_MAX_LINE_BYTES = 1 << 20  # what the OpenTelemetry Collector reads by default
_OTHER_LOG_COLUMNS = "scope_version, scope_attributes, scope_attribute_types, flags, dropped_attributes, level_key"
_HAS_NO_TIME = 2  # a bit of `marks`


async def read_spans(context: RequestContext, where: Condition, settings: Settings) -> bytes:
    sql = spans_sql(where.sql, ALL_COLUMNS, clause="WHERE")
    lines = await context.reader.json_lines(sql, settings=settings, **where.parameters)
    spans = await to_thread.run_sync(SpanLines(lines, ALL_COLUMNS).parse)
    resources = await read_span_resources(context, spans)

    def encode(batch: Sequence[StoredSpan]) -> bytes:
        return b'{"resourceSpans":[%b]}\n' % encode_json(group_by_resource(batch, resources))

    return await to_thread.run_sync(_encode_lines, spans, encode)


async def read_logs(context: RequestContext, where: Condition, settings: Settings) -> bytes:
    sql = f"SELECT ({RECORD_COLUMNS}), {_OTHER_LOG_COLUMNS} FROM logs WHERE {where.sql}"
    lines = await context.reader.json_lines(sql, settings=settings, **where.parameters)
    rows = await to_thread.run_sync(lambda: [(parse_record(row), *rest) for row, *rest in map(orjson.loads, lines)])
    resources = await read_span_resources(context, (row[0] for row in rows), LOG.resources)
    return await to_thread.run_sync(_encode_lines, rows, lambda batch: _encode_logs(batch, resources))


def _encode_lines[Row](
    rows: Sequence[Row], encode: Callable[[Sequence[Row]], bytes], size: int = _ROWS_PER_LINE
) -> bytes:
    """Return lines of `size` rows, or of fewer where a line would be too long."""
    lines = []
    for batch in batched(rows, size, strict=False):
        line = encode(batch)
        lines.append(
            line if len(line) < _MAX_LINE_BYTES or len(batch) == 1 else _encode_lines(batch, encode, len(batch) // 2)
        )
    return b"".join(lines)


def _encode_logs(rows: Sequence[tuple[Any, ...]], resources: Mapping[int, StoredResource]) -> bytes:
    records: defaultdict[int, defaultdict[bytes, list[Json]]] = defaultdict(lambda: defaultdict(list))
    for log, version, pairs, types, flags, dropped, level_key in rows:
        scope = orjson.dumps(scope_json(Scope(log.scope_name, version, TypedAttributes(pairs, types), "")))
        records[log.resource_id][scope].append(_log_record(log, flags, dropped, level_key))
    groups = [
        resource_json(resources[resource_id])
        | {"scopeLogs": [{"scope": orjson.Fragment(scope), "logRecords": logs} for scope, logs in scopes.items()]}
        for resource_id, scopes in records.items()
    ]
    return orjson.dumps({"resourceLogs": groups}, option=orjson.OPT_APPEND_NEWLINE)


def _log_record(log: StoredLog, flags: int, dropped_attributes: int, level_key: str) -> Json:
    """Return a record in OTLP/JSON. A line of JSON is its body again, with the level and attributes that it gave."""
    end = log.first_member if log.line else None
    is_level_in_line = bool(log.line and level_key)
    time = "observedTimeUnixNano" if log.marks & _HAS_NO_TIME else "timeUnixNano"
    return without_defaults(
        **{time: str((log.ts + log.clock_offset) % (1 << 64))},
        severityNumber=0 if is_level_in_line else log.severity,
        severityText="" if is_level_in_line else log.severity_text,
        eventName=log.event_name,
        body={"stringValue": log.line or log.body},
        attributes=attribute_list(TypedAttributes(log.attributes[:end], log.attribute_types[:end])),
        droppedAttributesCount=dropped_attributes,
        flags=flags,
        traceId=log.trace_id.strip("0") and log.trace_id.lower(),
        spanId=log.span_id.strip("0") and log.span_id.lower(),
    )
