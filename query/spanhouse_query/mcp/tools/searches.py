"""The tools that search traces, errors and logs."""

import re
from typing import Literal

from pydantic import Field

from spanhouse_query.http_api.problems import invalid_parameter
from spanhouse_query.mcp.arguments import SPAN_FILTER, EnvironmentArguments
from spanhouse_query.mcp.report import Report
from spanhouse_query.mcp.source import Source
from spanhouse_query.mcp.text import (
    Json,
    duration,
    instant,
    log_row,
    newest_data,
    quote,
    quote_all,
    span_filter,
)
from spanhouse_query.mcp.tools.names import correct_service

_MAX_GROUPS = 500
_MAX_RECORDS = 200
_NARROW = "narrow q or the time range"


class TracesArguments(EnvironmentArguments):
    q: str = Field("", description=SPAN_FILTER)
    sort: Literal["recent", "duration", "errors", "spans"] = "recent"
    limit: int = Field(10, ge=1, le=200)


class ErrorsArguments(EnvironmentArguments):
    service: str = ""
    file: str = Field("", description="A source file, class or function in the three innermost stack frames.")


class LogsArguments(EnvironmentArguments):
    q: str = Field(
        "", description='Text or filter. Examples: `timeout`, `severity >= warn`, `service = "cart" and order.id = 7`'
    )
    service: str = ""
    traces: str = Field("", description="Only the logs of traces with a span that matches this filter.")
    release: str = Field("", description="A version of `service`. Marks the patterns that are new in it.")
    view: Literal["patterns", "records"] = "patterns"


async def search_traces(source: Source, arguments: TracesArguments) -> Report:
    selection = {**arguments.bounds, "q": arguments.q, "sort": arguments.sort}
    details = {"matching_span": arguments.q and "true", "entry": "true"}
    answer = await source.get("search", limit=arguments.limit, **details, **selection)
    finding = f"Matching traces {arguments.describe(answer)}: {'' if answer['total_exact'] else 'at least '}"
    finding += f"{answer['total']:,}."
    if not answer["traces"]:
        finding += f"{await correct_service(source, arguments, q=arguments.q)} {newest_data(answer)}"
    report = Report(finding, source.link("/traces", **selection))
    report.add("Hints", (quote(hint) for hint in answer["hints"] if hint not in source.notes))
    report.add("Traces", map(_trace_row, answer["traces"]), total=answer["total"], advice=f"raise limit, or {_NARROW}")
    return report


async def list_errors(source: Source, arguments: ErrorsArguments) -> Report:
    selection = {**arguments.bounds, "service": arguments.service}
    answer = await source.get("error_groups", limit=_MAX_GROUPS, causes="true", **selection)
    groups = [group for group in answer["groups"] if _has_frame(group, arguments.file)]
    total = len(groups) if arguments.file else answer["total"]
    finding = f"Groups of exceptions {arguments.describe(answer)}: {total:,}."
    if arguments.file:
        finding += (
            f" The three innermost frames of {len(answer['groups']):,} of {answer['total']:,} groups were searched."
        )
    if answer["groups"] and not groups:
        finding += " They can all be in a library: leave out file, and read a stack trace with get_trace."
    elif not groups:
        finding += f"{await correct_service(source, arguments, arguments.service)} {newest_data(answer)}"
        finding += " Spans can fail without an exception: call search_traces with status = error."
    report = Report(finding, source.link("/errors", q=span_filter(service=arguments.service), **arguments.bounds))
    report.add("Errors", map(error_row, groups), total=total, advice="set service or file")
    return report


async def search_logs(source: Source, arguments: LogsArguments) -> Report:
    selection = {**arguments.bounds, "q": arguments.q, "service": arguments.service, "traces": arguments.traces}
    if arguments.view == "patterns":
        answer = await source.get("log_patterns", release=arguments.release, **selection)
        rows = list(map(_pattern_row, answer["patterns"]))
        count = f"{answer['records']:,}."
        if answer["other"]:
            count += f" {answer['other']:,} of them have rarer patterns than those below."
        if arguments.release:
            selection |= {"by": "release", "release": f"{arguments.service} {arguments.release}"}
        link = source.link("/logs", view="patterns", **selection)
    elif arguments.release:
        raise invalid_parameter(
            "release", 'release needs view=patterns; for records, set q to resource."service.version" = "1.4"'
        )
    else:
        answer = await source.get("search_logs", limit=_MAX_RECORDS, **selection)
        rows = list(map(log_row, answer["logs"]))
        link = source.link("/logs", **selection)
        count = f"{'at least ' if answer['cursor'] else ''}{len(rows):,}."
    if not rows and answer.get("searched_until"):
        count = "unknown."
    elif not rows:
        count += await correct_service(source, arguments, arguments.service, arguments.q)
        count += f" {newest_data(answer, 'log record')}"
    report = Report(f"Matching log records {arguments.describe(answer)}: {count}", link)
    report.add(arguments.view.capitalize(), rows, advice=_NARROW)
    return report


def error_row(group: Json) -> str:
    state = "regression" if group["is_regression"] else group["state"]
    text = f"{group['count']:,}x [{state}] {quote(group['service'])} {quote(group['type'])} {quote(group['summary'])}"
    text += "".join(f"; {key} {quote_all(group[key])}" for key in ("frames", "versions") if any(group[key]))
    if cause := group["cause"]:
        text += f"; caused by {quote(cause['type'])} in {quote(cause['service'])}"
    text += f"; from {instant(group['first_seen'])} to {instant(group['last_seen'])}"
    return text + "".join(f" trace_id={trace_id}" for trace_id in group["traces"][:1])


def _has_frame(group: Json, file: str) -> bool:
    """Frames have no directories. Those of Java and .NET name the class of a file, without its extension."""
    base_name = re.split(r"[/\\]", file)[-1]
    name = re.sub(r"(\.(java|kt|scala|cs))?(:\d+)*$", "", base_name).lower()
    return not file or any(name and name in frame.lower() for frame in group["frames"])


def _trace_row(trace: Json) -> str:
    root = f"{quote(trace['root_service'])} {quote(trace['root_operation'])}"
    if entry := trace.get("entry"):
        root += "" if entry["is_root"] else f" -> {quote(entry['service'])} {quote(entry['route'])}"
        root += f" {quote(entry['status_code'])}" if entry["status_code"] else ""
    figures = f"{duration(trace['duration_ns'])}, {trace['spans']:,} spans, {trace['errors']:,} failed"
    span = f" span_id={trace['matching_span']}" if trace.get("matching_span") else ""
    return f"{instant(trace['start'])} {root} {figures} trace_id={trace['trace_id']}{span}"


def _pattern_row(pattern: Json) -> str:
    text = f"{pattern['records']:,}x{' [new]' if pattern.get('is_new') else ''} {pattern['severity']}"
    example = "" if pattern["example"] == pattern["pattern"] else f" such as {quote(pattern['example'])}"
    return f"{text} {quote(pattern['service'])} {quote(pattern['pattern'])}{example}"
