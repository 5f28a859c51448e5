"""Conversion of the data frames of traces, which Grafana's inspector shows as JSON, to Jaeger's or Zipkin's JSON.

A frame has a row for each span. Its columns resemble Jaeger's fields, but times are in milliseconds.
"""

import json
from collections.abc import Iterator
from contextlib import suppress
from itertools import zip_longest
from typing import Any

from spanhouse_collector.errors import PayloadTooLarge
from spanhouse_collector.signals import Repairs
from spanhouse_collector.transports.jaeger_json import objects
from spanhouse_collector.transports.json_parser import DensityLimit, JsonObject

_REQUIRED_COLUMNS = {"traceID", "spanID", "operationName", "startTime"}
_LIST_COLUMNS = {"tags", "serviceTags", "logs", "references", "warnings"}
_TAGS_BY_COLUMN = {
    "kind": "span.kind",
    "statusCode": "otel.status_code",
    "statusMessage": "otel.status_description",
    "instrumentationLibraryName": "otel.scope.name",
    "instrumentationLibraryVersion": "otel.scope.version",
    "traceState": "w3c.tracestate",
    "stackTraces": "exception.stacktrace",
}
_MAX_DEPTH = 6
_MAX_ROWS = 200_000
_MAX_MILLISECONDS = 10**14


def find_frames(document: Any, depth: int = 0) -> Iterator[dict[str, list[Any]]]:
    """Yield the columns of each data frame in the JSON of frames, of a panel's data or of a query's response."""
    if isinstance(document, dict) and (columns := _columns(document)):
        yield columns
    elif isinstance(document, dict | list) and depth < _MAX_DEPTH:
        for member in document.values() if isinstance(document, dict) else document:
            yield from find_frames(member, depth + 1)


def span_rows(document: Any, limit: DensityLimit) -> list[JsonObject]:
    """Return the rows of the frames that contain spans. limit: for JSON inside strings. Raises PayloadTooLarge."""
    frames = [columns for columns in find_frames(document) if columns.keys() >= _REQUIRED_COLUMNS]
    if sum(max(map(len, columns.values())) * len(columns) for columns in frames) > _MAX_ROWS * 20:
        raise PayloadTooLarge(f"the data frames have more than about {_MAX_ROWS} spans; send fewer traces")
    for columns in frames:
        for name in _LIST_COLUMNS & columns.keys():
            columns[name] = [_parse_cell(cell, limit) for cell in columns[name]]
    return [dict(zip(columns, row, strict=True)) for columns in frames for row in zip_longest(*columns.values())]


def is_from_zipkin(row: JsonObject) -> bool:
    return any(isinstance(tag, dict) and tag.get("key") == "endpointType" for tag in _list(row.get("serviceTags")))


def to_jaeger_span(row: JsonObject, repairs: Repairs) -> JsonObject:
    parent = {"refType": "CHILD_OF", "traceID": row["traceID"], "spanID": row.get("parentSpanID")}
    references = objects(_list(row.get("references")), "reference", repairs)
    if str(parent["spanID"] or "").strip("0"):
        references = [parent, *references]
    fields = [
        {"key": key, "value": row[column]}
        for column, key in _TAGS_BY_COLUMN.items()
        if row.get(column) and row[column] != "unspecified"
    ]
    return {
        **{name: row.get(name) for name in ("traceID", "spanID", "operationName")},
        **{name: _microseconds(row.get(name)) for name in ("startTime", "duration")},
        "references": references,
        "tags": _list(row.get("tags")) + fields,
        "logs": _logs(row, repairs),
        "warnings": _list(row.get("warnings")),
        "process": {"serviceName": row.get("serviceName"), "tags": _list(row.get("serviceTags"))},
    }


def to_zipkin_span(row: JsonObject, repairs: Repairs) -> JsonObject:
    def to_dict(tags: Any) -> JsonObject:
        return {str(tag.get("key")): tag.get("value") for tag in objects(_list(tags), "tag", repairs)}

    tags, endpoint = to_dict(row.get("tags")), to_dict(row.get("serviceTags"))
    if "errorValue" in tags:
        tags["error"] = tags.pop("errorValue")
    side = "remoteEndpoint" if endpoint.get("endpointType") == "remote" else "localEndpoint"
    return {
        "traceId": row["traceID"],
        "id": row["spanID"],
        "parentId": row.get("parentSpanID"),
        "name": row["operationName"],
        "kind": tags.pop("kind", None),
        "shared": tags.pop("shared", None),
        "timestamp": _microseconds(row["startTime"]),
        "duration": _microseconds(row.get("duration")),
        side: {**endpoint, "serviceName": row.get("serviceName")},
        "annotations": [
            {"timestamp": log["timestamp"], "value": to_dict(log.get("fields")).get("annotation")}
            for log in _logs(row, repairs)
        ],
        "tags": tags,
    }


def _columns(frame: JsonObject) -> dict[str, list[Any]]:
    """Return the columns of a frame, whose values are either in its fields or in `data`. Empty for other objects."""
    try:
        if "schema" in frame:
            columns = zip(frame["schema"]["fields"], frame["data"]["values"], strict=False)
            return {str(field["name"]): _list(values) for field, values in columns}
        return {str(field["name"]): _list(field["values"]) for field in frame.get("fields", ())}
    except LookupError, TypeError:
        return {}


def _logs(row: JsonObject, repairs: Repairs) -> list[JsonObject]:
    logs = objects(_list(row.get("logs")), "log", repairs)
    return [{**log, "timestamp": _microseconds(log.get("timestamp"))} for log in logs]


def _parse_cell(cell: Any, limit: DensityLimit) -> Any:
    """Parse a list, which older versions of Grafana save as JSON text."""
    if isinstance(cell, str):
        limit.add_json(cell, with_attributes=False)
        with suppress(ValueError, RecursionError):
            return json.loads(cell)
    return cell


def _list(value: Any) -> list[Any]:
    return value if isinstance(value, list) else [value] if value else []


def _microseconds(milliseconds: Any) -> Any:
    """Convert a time. The annotations of Zipkin are already in microseconds."""
    if isinstance(milliseconds, int | float) and abs(milliseconds) < _MAX_MILLISECONDS:
        return round(milliseconds * 1000)
    return milliseconds
