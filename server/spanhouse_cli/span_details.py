"""The attributes and events of the spans that `spanhouse trace --attributes` shows."""

import json
from base64 import b64encode
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

import click
from spanhouse_runtime.units import humanize_duration, humanize_measure
lazy from spanhouse_client.otlp import list_spans, read_attributes

from spanhouse_cli.output import echo_line

type Json = Mapping[str, Any]


def add_details(rows: Sequence[Json], otlp: Json) -> list[Json]:
    """Return the rows of an outline with the details of their spans, from the trace in OTLP/JSON."""
    spans = {span["spanId"]: (span, resource) for span, resource in list_spans(otlp)}
    return [{**row, **_read_details(*spans[row["span_id"]])} for row in rows]


def _read_details(span: Json, resource: Json) -> Any:
    start = int(span["startTimeUnixNano"])
    events = [
        {
            "name": event.get("name", ""),
            "offset_ns": int(event["timeUnixNano"]) - start,
            "attributes": read_attributes(event),
        }
        for event in span.get("events", ())
    ]
    message, attributes = span["status"].get("message", ""), read_attributes(span)
    details = {"status_message": message, "attributes": attributes, "resource": resource, "events": events}
    # JSON has no bytes, NaN and infinity, so they become texts.
    return json.loads(json.dumps(details, default=lambda value: b64encode(value).decode()), parse_constant=str)


def echo_details(rows: Sequence[Json]) -> None:
    """Print a paragraph for each row that has details."""
    click.secho("\nAttributes", bold=True)
    for row in rows:
        if lines := list(_format_details(row)):
            folded = f", the longest of {row['count']:,}" if row["count"] > 1 else ""
            duration = humanize_duration(row["duration_ns"])
            echo_line(f"{row['service']} {row['operation']} ({row['span_id']}, {duration}{folded})")
            for line in lines:
                echo_line(f"  {line}")


def _format_details(row: Json) -> Iterator[str]:
    if row["status_message"]:
        yield from _format_pairs({"status message": row["status_message"]})
    yield from _format_pairs(row["attributes"])
    for event in row["events"]:
        yield f"event {event['name']} after {humanize_measure(event['offset_ns'], 'ns')}"
        yield from (f"  {line}" for line in _format_pairs(event["attributes"]))


def _format_pairs(attributes: Json) -> Iterator[str]:
    """Yield a line for each attribute. The further lines of a text, such as a stack trace, are indented."""
    for key, value in attributes.items():
        text = value if isinstance(value, str) else json.dumps(value, ensure_ascii=False)
        first, *others = text.replace("\r\n", "\n").rstrip("\n").expandtabs(4).split("\n")
        yield f"{key}: {first}"
        yield from (f"    {line}" for line in others)
