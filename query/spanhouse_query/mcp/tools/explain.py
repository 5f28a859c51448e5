"""The tool that names what changed, or what distinguishes some spans."""

from pydantic import Field

from spanhouse_query.http_api.problems import invalid_parameter
from spanhouse_query.mcp.arguments import SPAN_FILTER, EnvironmentArguments, Time
from spanhouse_query.mcp.report import Report
from spanhouse_query.mcp.source import Source
from spanhouse_query.mcp.text import (
    MAX_FILTER_LENGTH,
    Json,
    duration,
    instant,
    newest_data,
    operation,
    percent,
    period,
    quote,
    span_filter,
)
from spanhouse_query.mcp.tools.names import correct_service

_MAX_DIFFERENCES = 10
MAX_SUMMARY_LENGTH = 900
_NOTABLE_ERROR_RATIO = 0.05


class ExplainArguments(EnvironmentArguments):
    from_: Time = Field("now-15m", alias="from", validate_default=True, description="Omit it to find the start.")
    baseline_from: str = Field("", description="With baseline_to: another time without the problem.")
    baseline_to: str = ""
    service: str = ""
    operation: str = Field("", description="A span name of `service`.")
    q: str = Field("", description=SPAN_FILTER)


async def explain(source: Source, arguments: ExplainArguments) -> Report:
    if arguments.q and (arguments.baseline_from or arguments.baseline_to):
        raise invalid_parameter("q", "q compares spans of the same time: leave out q or the baseline")
    compare = _compare_spans if arguments.q else _compare_times
    return await compare(source, arguments)


async def _compare_times(source: Source, arguments: ExplainArguments) -> Report:
    selection = arguments.bounds | arguments.model_dump(include={"operation", "baseline_from", "baseline_to"})
    has_start = "from_" in arguments.model_fields_set
    parameters = selection if has_start else selection | {"from": "", "onset": "auto"}
    answer = await source.get("explain_change", service=[arguments.service] if arguments.service else [], **parameters)
    finding = f"Verdict {answer['verdict']}: {quote(answer['summary'], MAX_SUMMARY_LENGTH)}"
    if not has_start:
        finding += f"\nThe change began at {instant(answer['onset'])}." if answer["onset"] else "\nNo start stands out."
    for name in ("window", "baseline"):
        finding += f"\nThe {name} has {answer[name]['traces']:,} examined traces {period(answer[name])}."
    if latency := answer["latency"]:
        finding += f"\nThe mean latency went from {duration(latency['before_ns'])} to {duration(latency['after_ns'])}."
    if errors := answer["errors"]:
        finding += f"\nFailed requests went from {percent(errors['before'])} to {percent(errors['after'])}."
    if not answer["causes"]:
        finding += f"\n{newest_data(answer)}{await correct_service(source, arguments, arguments.service)}"
        finding += " For a problem that has no earlier time without it, set q, such as status = error."
    elif errors and errors["before"] >= _NOTABLE_ERROR_RATIO:
        finding += " The causes do not explain failures that the baseline has too: for those, set q to status = error."
    report = Report(finding, source.link("/explain", service=arguments.service, **selection | _examined_ranges(answer)))
    report.add("Possible triggers", (quote(trigger["text"]) for trigger in answer["triggers"]))
    report.add("Traffic", [quote(answer["mix"]["text"])] if answer["mix"] else [])
    causes = answer["causes"]
    report.add("Causes", map(_cause_row, causes[:3]), total=len(causes), advice="set service")
    if causes:
        report.add("Evidence for the first cause", map(_evidence_row, causes[0]["evidence"]))
    report.add("Improvements", map(_evidence_row, answer.get("improvements", [])))
    return report


async def _compare_spans(source: Source, arguments: ExplainArguments) -> Report:
    scope = {**arguments.bounds, "service": arguments.service}
    selection = {**scope, "operation": arguments.operation, "q": arguments.q}
    answer = await source.get("selection_comparison", **selection)
    finding = f"{answer['selected']:,} spans match and {answer['rest']:,} do not, {arguments.describe(answer)}."
    q = span_filter(arguments.q, service=arguments.service, operation=arguments.operation)
    report = Report(finding, source.link("/traces", q=q, why="1", **arguments.bounds))
    if not answer["selected"]:
        report.finding += await correct_service(source, arguments, arguments.service, arguments.q)
        report.finding += f" {newest_data(answer)}"
        return report
    paths = await source.get("critical_paths", **selection)
    patterns = (await source.get("log_patterns", compare=q, **scope))["patterns"]
    sections = {
        "Attributes of matching spans, against the others": [
            f"{quote(row['attribute'])} = {quote(row['value'])} {_shares(row)}"
            for row in sorted(answer["attributes"], key=lambda row: row["selected_share"] < row["rest_share"])
            if row["significant"]
        ],
        f"Critical path of {paths['traces']:,} matching traces": [
            f"{percent(row['share'])} {operation(row)}" for row in paths["operations"] if row["share"]
        ],
        "Log patterns of matching traces, against the others": [
            f"{quote(row['service'])} {quote(row['pattern'])} {_shares(row['difference'])}"
            for row in patterns
            if (row.get("difference") or {}).get("significant")
        ],
    }
    for title, rows in sections.items():
        report.add(title, rows[:_MAX_DIFFERENCES], total=len(rows))
    examples = (await source.get("search", limit=2, matching_span="true", **selection))["traces"]
    report.add("Examples", (f"trace_id={row['trace_id']} span_id={row['matching_span']}" for row in examples))
    return report


def _examined_ranges(answer: Json) -> dict[str, str]:
    """Return both ranges as parameters of the page, or nothing if one is empty, which the page would reject."""
    window, baseline = answer["window"], answer["baseline"]
    if window["from"] == window["to"] or baseline["from"] == baseline["to"]:
        return {}
    return {
        "from": window["from"],
        "to": window["to"],
        "baseline_from": baseline["from"],
        "baseline_to": baseline["to"],
    }


def _cause_row(cause: Json) -> str:
    examples = "".join(f" trace_id={trace_id}" for trace_id in cause["examples"][:2])
    return f"{quote(cause['service'])} - {quote(cause['text'])}{examples}"


def _evidence_row(evidence: Json) -> str:
    filters = {"q for spans": evidence["q"], "q for logs": evidence.get("logs_q"), "PromQL": evidence.get("metrics_q")}
    return quote(evidence["text"]) + "".join(
        f"; {name}: {quote(q, MAX_FILTER_LENGTH)}" for name, q in filters.items() if q
    )


def _shares(difference: Json) -> str:
    return f"in {percent(difference['selected_share'])} against {percent(difference['rest_share'])}"
