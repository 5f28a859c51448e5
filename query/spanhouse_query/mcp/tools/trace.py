"""The tool that shows a trace or one of its spans."""

import json
from collections.abc import Iterator, Sequence
from typing import Any

from anyio import to_thread
from pydantic import Field

from spanhouse_query.mcp.arguments import Arguments
from spanhouse_query.mcp.report import Report
from spanhouse_query.mcp.source import Source
from spanhouse_query.mcp.text import (
    Json,
    call_details,
    duration,
    escape,
    instant,
    log_row,
    operation,
    quote,
)
from spanhouse_query.mcp.tools.stacks import add_span_stacks, add_trace_stacks
from spanhouse_query.traces.analysis.sentences import describe_findings
from spanhouse_query.traces.analysis.trace_analysis import MAX_ITEMS
from spanhouse_query.traces.calls import NO_CALL, Call, Calls
from spanhouse_query.traces.extent import MAX_SPANS
from spanhouse_query.traces.stacks import STACKS_ATTRIBUTE

_PART_LENGTH = 1000
_MAX_LOGS = 200
_MAX_INDENT = 20
_SPANS_PER_OTHER_ROW = 4


class TraceArguments(Arguments):
    trace_id: str
    span_id: str = Field("", description="Show this span with its attributes, stack trace and logs.")


async def get_trace(source: Source, arguments: TraceArguments) -> Report:
    if arguments.span_id:
        return await _get_span(source, arguments.trace_id, arguments.span_id)
    analysis = await source.get("trace_analysis", trace_id=arguments.trace_id, calls="true", outline="folded")
    trace_id, is_cut = analysis["trace_id"], analysis["meta"]["truncated"]
    columns = await source.get("trace", trace_id=trace_id, view="columns", limit=MAX_SPANS if is_cut else "")
    finding = f"Trace {trace_id} began at {instant(columns['start'][0], precise=True)}"
    finding += f" and took {duration(analysis['duration_ns'])}."
    failed = sum(columns["failed"])
    finding += f" {failed:,} of its {'first ' if is_cut else ''}{len(columns['id']):,} spans failed."
    if int(columns["start"][0]) < source.spans_start:
        finding += " It has expired, so searches may not find it, and a large trace can be incomplete."
    report = Report(finding, source.link(f"/traces/{trace_id}"))
    calls = {
        span_id: Call(group["status_code"], group["peer"], group["statement"], group["path"])
        for group in analysis["calls"]
        for span_id in group["spans"]
    }
    root_succeeded = _has_root_succeeded(columns, calls)
    failures = (_failure_row(failure, calls, root_succeeded) for failure in analysis["failures"])
    report.add(f"Origins of failures{_limit_note(analysis, 'failures')}", failures)
    note = _limit_note(analysis, "repeated", "retries", "queued", "missing_parents")
    report.add(f"Findings{note}", describe_findings(analysis, quote, _target))
    await add_trace_stacks(report, source, trace_id)
    rows = analysis["outline"]["rows"]
    report.add(
        "Outline (span_id, service, name, kind, start, duration)",
        await to_thread.run_sync(lambda: [_outline_row(row, calls) for row in rows]),
        ranks=[row["rank"] / _SPANS_PER_OTHER_ROW for row in rows],
        advice="find a span with search_traces",
    )
    await _add_logs(report, source, "Warning and error logs", trace_id=trace_id, q="severity >= warn")
    return report


async def _get_span(source: Source, trace_id: str, span_id: str) -> Report:
    resource = (await source.get("trace", trace_id=trace_id, span=span_id))["resourceSpans"][0]
    span = resource["scopeSpans"][0]["spans"][0]
    resource_attributes = _attributes(resource.get("resource", {}))
    status = span.get("status", {})
    start, end = int(span.get("startTimeUnixNano", 0)), int(span.get("endTimeUnixNano", 0))
    names = f"{quote(str(resource_attributes.get('service.name', '')))} {quote(span.get('name', ''))}"
    columns = await source.get("trace", trace_id=trace_id, span=span_id, view="columns")
    verb = "FAILED after" if columns["failed"][0] else "took"
    finding = f"Span {span['spanId']} {names} {verb} {duration(end - start)}."
    finding += f" It began at {instant(start, precise=True)}."
    if parent_id := span.get("parentSpanId"):
        finding += f" Its parent is {parent_id}."
    for parts in ("attributes", "events", "links"):
        if dropped := span.get(f"dropped{parts.title()}Count"):
            finding += f" A limit has dropped {dropped:,} of its {parts}."
    report = Report(finding, source.link(f"/traces/{span['traceId']}", span=span["spanId"]))
    report.add("Status", _value_rows("message", status["message"]) if status.get("message") else [])
    events = sorted(span.get("events", ()), key=lambda event: event.get("name") != "exception")
    rows = [(number + rank, row) for number, event in enumerate(events) for rank, row in _event_rows(event)]
    report.add("Events", (row for _, row in rows), ranks=[rank for rank, _ in rows])
    attributes = _attributes(span)
    if add_span_stacks(report, str(attributes.get(STACKS_ATTRIBUTE, ""))):
        del attributes[STACKS_ATTRIBUTE]
    _add_attributes(report, "Attributes", attributes)
    links = span.get("links", ())
    report.add("Links", (f"trace_id={link.get('traceId')} span_id={link.get('spanId')}" for link in links))
    records = await _add_logs(report, source, "Logs of it and below it", trace_id=span["traceId"], span=span["spanId"])
    if exceptions := [record for record in records if "exception.stacktrace" in record["attributes"]]:
        _add_attributes(report, "The first exception in these logs", exceptions[0]["attributes"])
    _add_attributes(report, "Resource", resource_attributes)
    return report


async def _add_logs(report: Report, source: Source, title: str, **selection: str) -> Sequence[Json]:
    answer = await source.get("trace_logs", limit=_MAX_LOGS, **selection)
    records: list[Json] = answer["logs"]
    title += f", of the first {len(records)}" if answer["cursor"] else ""
    rows = (log_row(record, with_trace=False) for record in records)
    report.add(title, rows, advice="call search_logs with the trace_id in q")
    return records


def _limit_note(analysis: Json, *lists: str) -> str:
    return f" (at most {MAX_ITEMS} of a kind)" if any(len(analysis[name]) == MAX_ITEMS for name in lists) else ""


def _has_root_succeeded(columns: Json, calls: Calls) -> bool:
    """Return whether the root has arrived and shows no failure. A server span with the code 4xx has no error status."""
    has_failed = [
        failed or calls.get(span_id, NO_CALL).status_code.startswith(("HTTP 4", "HTTP 5"))
        for span_id, parent, failed in zip(columns["id"], columns["parent"], columns["failed"], strict=True)
        if not parent
    ]
    return bool(has_failed) and not any(has_failed)


def _failure_row(failure: Json, calls: Calls, root_succeeded: bool) -> str:
    span_id = failure["origin"]["span_id"]
    message = f": {quote(failure['message'])}" if failure["message"] else ""
    text = f"{operation(failure['origin'])} span_id={span_id}{call_details(calls.get(span_id, NO_CALL))}{message}"
    if failure["reached_root"]:
        return f"{text}; the root failed too"
    return f"{text}; it did not reach the root" if root_succeeded else text


def _target(row: Json) -> str:
    has_route = not row["statement"] and row["step"] != row["operation"]
    route = f" step={quote(row['step'])}" if has_route else ""
    return operation(row) + call_details(Call("", row["peer"], row["statement"])) + route


def _outline_row(row: Json, calls: Calls) -> str:
    text = f"{row['span_id']} {operation(row)} {row['kind']} +{duration(row['offset_ns'])} "
    text += f"{duration(row['duration_ns'])}{' FAILED' if row['failed'] else ''}"
    text += call_details(calls.get(row["span_id"], NO_CALL))
    if row["count"] > 1:
        text += f" (the longest of {row['count']:,}, together {duration(row['total_ns'])})"
    return " " * min(row["depth"], _MAX_INDENT) + text


def _add_attributes(report: Report, title: str, attributes: Json) -> None:
    """Add the beginning of each value before the rest of long ones."""
    parts = [part for key, value in attributes.items() for part in _ranked_rows(key, value)]
    report.add(title, (row for _, row in parts), ranks=[number * _SPANS_PER_OTHER_ROW for number, _ in parts])


def _event_rows(event: Json) -> Iterator[tuple[int, str]]:
    yield 0, f"{instant(event.get('timeUnixNano', 0), precise=True)} {quote(event.get('name', ''))}"
    for key, value in _attributes(event).items():
        yield from ((rank, f" {row}") for rank, row in _ranked_rows(key, value))


def _ranked_rows(key: str, value: object) -> Iterator[tuple[int, str]]:
    """Keep both ends of a stack trace. Its end has the innermost frame in Python, and the cause in Java."""
    rows = _value_rows(key, value)
    for number, row in enumerate(rows):
        rank = min(number, len(rows) - 1 - number) if key == "exception.stacktrace" else number
        yield rank, row


def _value_rows(key: str, value: object) -> list[str]:
    """Split a long value, so that a small size still has its beginning."""
    text = value if isinstance(value, str) else json.dumps(value, ensure_ascii=False)
    if len(text) <= _PART_LENGTH:
        return [f"{quote(key)} = {quote(text, _PART_LENGTH) if isinstance(value, str) else escape(text)}"]
    parts = [quote(text[start : start + _PART_LENGTH], _PART_LENGTH) for start in range(0, len(text), _PART_LENGTH)]
    return [f"{quote(key)} (part {number} of {len(parts)}) = {part}" for number, part in enumerate(parts, 1)]


def _attributes(owner: Json, field: str = "attributes") -> dict[str, Any]:
    return {item.get("key", ""): _value(item.get("value", {})) for item in owner.get(field, ())}


def _value(value: Json) -> Any:
    """Convert an AnyValue of OTLP/JSON."""
    match value:
        case {"arrayValue": array}:
            return [_value(item) for item in array.get("values", ())]
        case {"kvlistValue": pairs}:
            return _attributes(pairs, "values")
        case {"intValue": digits}:
            return int(digits)
    return next(iter(value.values()), None)
