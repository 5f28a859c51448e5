"""The tools that show the state of all services, and of one."""

from __future__ import annotations

from urllib.parse import quote as quote_path

from spanhouse_storage import StoreError

from spanhouse_query.http_api.problems import Problem, not_found
from spanhouse_query.mcp.arguments import RangeArguments
from spanhouse_query.mcp.report import Report
from spanhouse_query.mcp.source import Source
from spanhouse_query.mcp.text import (
    Json,
    duration,
    instant,
    newest_data,
    percent,
    period,
    quote,
    quote_all,
)
from spanhouse_query.mcp.tools.explain import MAX_SUMMARY_LENGTH
from spanhouse_query.mcp.tools.names import correct_service
from spanhouse_query.mcp.tools.searches import error_row

_USUAL_ERRORS = "usual errors"


class ServiceArguments(RangeArguments):
    service: str


async def overview(source: Source, arguments: RangeArguments) -> Report:
    bounds = arguments.bounds
    answer = await source.get("services", compare="true", **bounds)
    services = answer["services"]
    incidents: Json = {"incidents": [], "meta": {"total": 0}}
    state = "Alerting is off"
    if source.has("list_incidents"):
        incidents = await source.get("list_incidents", **bounds)
        state = f"Open incidents: {sum(row['status'] != 'resolved' for row in incidents['incidents'])}"
    unhealthy = [row["service"] for row in services if set(_list_marks(row)) - {"new", _USUAL_ERRORS}]
    report = Report(
        f"{state}. Failing, silent or slower services {arguments.describe(answer)}: {quote_all(unhealthy) or 'none'}. "
        f"It is {instant(source.now)}. {newest_data(answer)} {_earlier_period(answer)}",
        source.link("/", **bounds),
    )
    report.add("Incidents", map(_incident_row, incidents["incidents"]), total=incidents["meta"]["total"])
    open_incidents = [row for row in incidents["incidents"] if row["status"] != "resolved"]
    if unhealthy and not any(set(row["services"]).intersection(unhealthy) for row in open_incidents):
        report.add("What changed", [await _describe_change(source, arguments)])
    report.add("Services, the worst first", (_requests_row(row, "service") for row in services))
    releases = (await source.get("releases", **bounds))["releases"]
    newest_first = sorted(releases, key=lambda row: -int(row["t"]))
    report.add("Releases", map(_release_row, newest_first))
    return report


async def get_service(source: Source, arguments: ServiceArguments) -> Report:
    name, bounds = arguments.service, arguments.bounds
    services = await source.get("services", compare="true", **bounds)
    row = next((row for row in services["services"] if row["service"] == name), None)
    graph = await source.get("service_map", **bounds)
    edges = sorted(graph["edges"], key=lambda edge: (-edge["errors"], -edge["calls"]))
    callers = [edge for edge in edges if edge["server"] == name]
    callees = [edge for edge in edges if edge["client"] == name]
    if not (row or callers or callees):
        raise not_found(f"{await correct_service(source, arguments, name)} {newest_data(services)}".strip())
    finding = _requests_row(row, "service") if row else f"{quote(name)} reports no requests itself"
    link = source.link(f"/services/{quote_path(name, safe='')}" if row else "/map", **bounds)
    report = Report(f"{finding}, {arguments.describe(services)}.", link)
    if row:
        report.finding += f" {_earlier_period(services)}"
    report.add("Callers", (_edge_row(edge, "client") for edge in callers))
    report.add("Dependencies", (_edge_row(edge, "server") for edge in callees))
    if row:
        operations = await source.get("operations", service=name, compare="true", **bounds)
        report.add("Operations", (_requests_row(row, "operation") for row in operations["operations"]))
        versions = await source.get("versions", service=name, limit=1000, **bounds)
        report.add("Versions", (_requests_row(row, "version") for row in versions["versions"] if row["version"]))
        audit = await source.get("list_findings", service=name, limit=10, **bounds)
        report.add("Findings", map(_finding_row, audit["findings"]), total=audit["meta"]["total"])
    errors = await source.get("error_groups", service=name, limit=5, **bounds)
    report.add("Errors", map(error_row, errors["groups"]), total=errors["total"], advice="call list_errors")
    return report


async def _describe_change(source: Source, arguments: RangeArguments) -> str:
    bounds = arguments.bounds if "from_" in arguments.model_fields_set else arguments.bounds | {"from": ""}
    try:
        answer = await source.get("explain_change", onset="auto", **bounds)
    except (Problem, StoreError, TimeoutError):
        return "The search for the cause failed: call explain."
    if not answer["causes"]:
        return "No cause stands out."
    start = f"from {instant(answer['onset'])}; " if answer["onset"] else ""
    cause = quote(answer["causes"][0]["service"])
    return f"{start}{answer['verdict']} cause {cause}: {quote(answer['summary'], MAX_SUMMARY_LENGTH)}"


def _list_marks(row: Json) -> list[str]:
    is_usual = row.get("failure") and row["failure"]["usual"]
    return [_USUAL_ERRORS if is_usual and mark == "failing" else mark for mark in row.get("marks") or ()]


def _earlier_period(answer: Json) -> str:
    return f"Earlier requests are those {period(answer['previous'])}."


def _incident_row(incident: Json) -> str:
    text = f"{incident['status']} {incident['severity']} {quote(incident['title'])} from {instant(incident['started'])}"
    if incident["ended"]:
        text += f" to {instant(incident['ended'])}"
    if cause := incident["cause"]:
        verdict = "outdated" if cause["outdated"] else cause["verdict"]
        text += f"; {verdict} cause {quote(cause['node'])}: {quote(cause['text'] or cause['summary'])}"
        text += "".join(f" trace_id={trace_id}" for trace_id in cause["traces"][:1])
    return text


def _finding_row(row: Json) -> str:
    return f"{row['title']}: {quote(row['text'])} {row['remedy']} trace_id={row['example_trace']}"


def _release_row(row: Json) -> str:
    service = quote(row["service"]) + (f" in {quote(row['environment'])}" if row.get("environment") else "")
    return f"{instant(row['t'])} {service} from {quote(row['previous'])} to {quote(row['version'])}"


def _requests_row(row: Json, key: str) -> str:
    kind = f" [{row['kind']}]" if "kind" in row else ""
    marks = "".join(f" [{mark}]" for mark in _list_marks(row))
    text = f"{quote(row[key])}{kind}{marks} {row['requests']:,} requests"
    if "previous" in row:
        text += f" ({row['previous']['requests'] if row['previous'] else 0:,} earlier)"
    if row["requests"]:
        p50, p95 = (duration(row["latency_ns"][name]) for name in ("p50", "p95"))
        text += f", {percent(row['error_ratio'])} failed{_client_errors(row)}, p50 {p50}, p95 {p95}"
    if (failure := row.get("failure")) and not failure["usual"] and failure["before_ratio"] is not None:
        text += f" (errors rose from {percent(failure['before_ratio'])} to {percent(failure['after_ratio'])})"
    if slowdown := row.get("slowdown"):
        text += f" (p95 rose from {duration(slowdown['before_ns'])} to {duration(slowdown['after_ns'])})"
    return text


def _client_errors(row: Json) -> str:
    if not row.get("client_errors"):
        return ""
    text = f", {percent(row['client_errors'] / row['requests'])} 4xx"
    if (previous := row["previous"]) and previous["requests"]:
        text += f" ({percent(previous['client_errors'] / previous['requests'])} earlier)"
    return text


def _edge_row(edge: Json, side: str) -> str:
    p95 = duration(edge["client_ns"]["p95"] or edge["server_ns"]["p95"])
    figures = f"{edge['calls']:,} calls, {percent(edge['error_ratio'])} failed, p95 {p95}"
    return f"{quote(edge[side])} [{edge['connection']}] {figures}"
