"""The MCP tools `overview`, for the state of all services, and `get_service`, for that of one.

Coding agents need short results. So each tool calls several operations of the HTTP API with `source.get`, and turns
their JSON into a report: the main finding, a link to the web UI, and sections with one line for each row, such as

    "cart" [failing] 1,200 requests (1,150 earlier), 12% failed, p50 8 ms, p95 40 ms

The words in brackets are marks, with which the API judges a row. "Earlier" refers to the period that it compares with.
"""

from urllib.parse import quote as quote_path

from spanhouse_storage import StoreError

from spanhouse_query.http_api.problems import Problem, not_found
from spanhouse_query.mcp.arguments import EnvironmentArguments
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
from spanhouse_query.traces.normalization import omit_columns

_USUAL_ERRORS = "usual errors"
_HARMLESS_MARKS = frozenset({"new", _USUAL_ERRORS})
_OPERATION_SECTIONS = {"request": "Requests", "call": "Outgoing calls", "step": "Inner steps"}
_MAX_VERSIONS = 1000
_MAX_FINDINGS = 10
_MAX_ERROR_GROUPS = 5


class ServiceArguments(EnvironmentArguments):
    service: str


async def overview(source: Source, arguments: EnvironmentArguments) -> Report:
    """Report the incidents, services and releases, and search for a cause if no incident covers a problem."""
    bounds = arguments.bounds
    answer = await source.get("services", compare="true", **bounds)
    services = answer["services"]
    incidents: Json = {"incidents": [], "meta": {"total": 0}}
    open_incidents = []
    state = "Alerting is off"
    if source.has("list_incidents"):
        incidents = await source.get("list_incidents", **bounds)
        open_incidents = [row for row in incidents["incidents"] if row["status"] != "resolved"]
        state = f"Open incidents: {len(open_incidents)}"
    unhealthy = [row["service"] for row in services if not _HARMLESS_MARKS.issuperset(_list_marks(row))]
    report = Report(
        f"{state}. Failing, silent or slower services {arguments.describe(answer)}: {quote_all(unhealthy) or 'none'}. "
        f"It is {instant(source.now)}. {newest_data(answer)} {_earlier_period(answer)}",
        source.link("/", **bounds),
    )
    if len(answer["environments"]) > 1 and not arguments.environment:
        report.finding += (
            f" Figures add up the environments {quote_all(answer['environments'])}; set environment for one."
        )
    report.add("Incidents", map(_incident_row, incidents["incidents"]), total=incidents["meta"]["total"])
    # The row of an incident already has its cause.
    services_in_incidents = {service for incident in open_incidents for service in incident["services"]}
    if unhealthy and services_in_incidents.isdisjoint(unhealthy):
        report.add("What changed", [await _describe_change(source, arguments)])
    report.add("Services, the worst first", (_requests_row(row, "service") for row in services))
    releases = (await source.get("releases", **bounds))["releases"]
    newest_first = sorted(releases, key=lambda row: -int(row["t"]))
    report.add("Releases", map(_release_row, newest_first))
    return report


async def get_service(source: Source, arguments: ServiceArguments) -> Report:
    """Report the requests, neighbours and errors of a service, or of a node that only the service map knows."""
    name, bounds = arguments.service, arguments.bounds
    services = await source.get("services", compare="true", **bounds)
    row = next((row for row in services["services"] if row["service"] == name), None)
    graph = await source.get("service_map", **bounds)
    edges = sorted(graph["edges"], key=lambda edge: (-edge["errors"], -edge["calls"]))
    callers = [edge for edge in edges if edge["server"] == name]
    callees = [edge for edge in edges if edge["client"] == name]
    if not (row or callers or callees):
        raise not_found(f"{await correct_service(source, arguments, name)} {newest_data(services)}".strip())

    time_range = arguments.describe(services)
    if row:
        finding = f"{_requests_row(row, 'service')}, {time_range}. {_earlier_period(services)}"
        page = f"/services/{quote_path(name, safe='')}"
    else:
        finding = f"{quote(name)} reports no requests itself, {time_range}."
        page = "/map"
    report = Report(finding, source.link(page, **bounds))
    report.add("Callers", (_edge_row(edge, "client") for edge in callers))
    report.add("Dependencies", (_edge_row(edge, "server") for edge in callees))
    if row:
        await _add_service_sections(report, source, arguments)
    errors = await source.get("error_groups", service=name, limit=_MAX_ERROR_GROUPS, **bounds)
    report.add("Errors", map(error_row, errors["groups"]), total=errors["total"], advice="call list_errors")
    return report


async def _add_service_sections(report: Report, source: Source, arguments: ServiceArguments) -> None:
    """Add the operations of a service, its versions and steps, and the faults of its instrumentation."""
    name, bounds = arguments.service, arguments.bounds
    operations = (await source.get("operations", service=name, compare="true", **bounds))["operations"]
    # A shortened report keeps the first rows of each section, so healthy requests do not displace a failing call.
    for role, title in _OPERATION_SECTIONS.items():
        report.add(title, (_requests_row(row, "operation") for row in operations if row["role"] == role))
    versions = await source.get("versions", service=name, limit=_MAX_VERSIONS, **bounds)
    report.add("Versions", (_requests_row(row, "version") for row in versions["versions"] if row["version"]))
    if releases := (await source.get("releases", services=[name], **bounds))["releases"]:
        sides = {"version": releases[-1]["version"], "baseline_version": releases[-1]["previous"]}
        diff = await source.get("diff", service=name, **sides, **bounds)
        title = f"Steps of {quote(sides['version'])}, compared with {quote(sides['baseline_version'])}"
        report.add(title, (_step_row(change, step) for change in diff["changes"] for step in change["steps"]))
    repeated = await source.get("repeated_steps", service=name, limit=_MAX_FINDINGS, **bounds)
    report.add("Repeated steps", map(_repeated_row, repeated["steps"]), total=repeated["meta"]["total"])
    audit = await source.get("list_findings", service=name, limit=_MAX_FINDINGS, **bounds | {"environment": ""})
    report.add("Findings", map(_finding_row, audit["findings"]), total=audit["meta"]["total"])


async def _describe_change(source: Source, arguments: EnvironmentArguments) -> str:
    """Return the start and the cause that Explain finds. If it fails, the rest of the overview is still returned."""
    bounds = arguments.bounds
    if "from_" not in arguments.model_fields_set:
        bounds = bounds | {"from": ""}  # without a start, Explain searches the last hour
    try:
        answer = await source.get("explain_change", onset="auto", **bounds)
    except Problem, StoreError, TimeoutError:
        return "The search for the cause failed: call explain."
    if not answer["causes"]:
        return "No cause stands out."
    start = f"from {instant(answer['onset'])}; " if answer["onset"] else ""
    cause = quote(answer["causes"][0]["service"])
    return f"{start}{answer['verdict']} cause {cause}: {quote(answer['summary'], MAX_SUMMARY_LENGTH)}"


def _list_marks(row: Json) -> list[str]:
    """Return the marks of a row. One that fails no more than usual gets a milder mark than `failing`."""
    marks: list[str] = row.get("marks") or []
    failure = row.get("failure")
    if failure and failure["usual"]:
        return [_USUAL_ERRORS if mark == "failing" else mark for mark in marks]
    return marks


def _earlier_period(answer: Json) -> str:
    return f"Earlier requests are those {period(answer['previous'])}."


def _incident_row(incident: Json) -> str:
    text = f"{incident['status']} {incident['severity']} {quote(incident['title'])} from {instant(incident['started'])}"
    if incident["ended"]:
        text += f" to {instant(incident['ended'])}"
    if cause := incident["cause"]:
        text += f"; {cause['verdict']} cause {quote(cause['node'])}: {quote(cause['text'] or cause['summary'])}"
        if cause["traces"]:
            text += f" trace_id={cause['traces'][0]}"
    return text


def _finding_row(row: Json) -> str:
    example = f" trace_id={row['example_trace']}" if row["example_trace"] else ""
    return f"{row['title']}: {quote(row['text'])} {row['remedy']}{example}"


def _step_row(change: Json, step: Json) -> str:
    counts = f"{step['before']:g} to {step['after']:g} calls in {step['affected']:,} requests"
    text = f"{quote(change['request'])} {quote(omit_columns(step['text']))}: {step['note']}, {counts}"
    return f"{text}, {duration(step['added_ns'])} trace_id={change['example']}"


def _repeated_row(row: Json) -> str:
    since = f", since {quote(row['version'])}" if row["previous_version"] else ""
    calls = f"{row['calls']:g} times in {percent(row['share'])} of {quote(row['request'])}"
    return f"{quote(omit_columns(row['text']))} {calls}, {duration(row['total_ns'])}{since} trace_id={row['example']}"


def _release_row(row: Json) -> str:
    service = quote(row["service"])
    if row.get("environment"):
        service += f" in {quote(row['environment'])}"
    return f"{instant(row['t'])} {service} from {quote(row['previous'])} to {quote(row['version'])}"


def _requests_row(row: Json, key: str) -> str:
    """Return the line for a service, an operation or a version. key: the field that has its name."""
    kind = f" [{row['kind']}]" if "kind" in row else ""
    marks = "".join(f" [{mark}]" for mark in _list_marks(row))
    text = f"{quote(row[key])}{kind}{marks} {row['requests']:,} requests"
    if "previous" in row:  # only in comparisons
        earlier_requests = row["previous"]["requests"] if row["previous"] else 0
        text += f" ({earlier_requests:,} earlier)"
    if row["requests"]:
        p50, p95 = (duration(row["latency_ns"][name]) for name in ("p50", "p95"))
        text += f", {percent(row['error_ratio'])} failed{_client_errors(row)}, p50 {p50}, p95 {p95}"
    failure = row.get("failure")
    if failure and not failure["usual"] and failure["before_ratio"] is not None:
        text += f" (errors rose from {percent(failure['before_ratio'])} to {percent(failure['after_ratio'])})"
    if slowdown := row.get("slowdown"):
        text += f" (p95 rose from {duration(slowdown['before_ns'])} to {duration(slowdown['after_ns'])})"
    return text


def _client_errors(row: Json) -> str:
    if not row.get("client_errors"):
        return ""
    text = f", {percent(row['client_errors'] / row['requests'])} 4xx"
    previous = row["previous"]
    if previous and previous["requests"]:
        text += f" ({percent(previous['client_errors'] / previous['requests'])} earlier)"
    return text


def _edge_row(edge: Json, side: str) -> str:
    """Return the line for an edge of the service map. side: the end to name, `client` or `server`."""
    p95 = duration(edge["client_ns"]["p95"] or edge["server_ns"]["p95"])
    figures = f"{edge['calls']:,} calls, {percent(edge['error_ratio'])} failed, p95 {p95}"
    return f"{quote(edge[side])} [{edge['connection']}] {figures}"
