"""The tool that groups spans or log records and measures each group."""

import re
from typing import Literal

from pydantic import Field
from spanhouse_runtime.units import humanize_measure

from spanhouse_query.mcp.arguments import EnvironmentArguments
from spanhouse_query.mcp.report import Report
from spanhouse_query.mcp.source import Source
from spanhouse_query.mcp.text import Json, newest_data, quote

_MEASURE = re.compile(r'(?:"(?:\\.|[^"\\])*"|[^,])+')


class AnalyzeArguments(EnvironmentArguments):
    signal: Literal["spans", "logs"] = "spans"
    q: str = ""
    group_by: str = Field("", description="Example: `service,http.route,root.customer.id`")
    measures: str = Field(
        "count",
        description="The first sorts. Example: `p99(duration),sum(own_time),error_ratio,bytes,distinct(user.id)`",
    )
    limit: int = Field(10, ge=1, le=200)


async def analyze(source: Source, arguments: AnalyzeArguments) -> Report:
    measures = [text.strip() for text in _MEASURE.findall(arguments.measures)]
    selection = {**arguments.bounds, "q": arguments.q, "group_by": arguments.group_by}
    answer = await source.get("analyze", signal=arguments.signal, measure=measures, limit=arguments.limit, **selection)
    subject, page = ("span", "/traces") if arguments.signal == "spans" else ("log record", "/logs")
    finding = f"All matching {subject}s {arguments.describe(answer)}: {_values(answer, answer['total'])}."
    if not answer["total"]["n"]:
        finding += f" {newest_data(answer, subject)}"
    if estimates := [measure["name"] for measure in answer["measures"] if measure["is_estimate"]]:
        finding += f" Estimated: {', '.join(estimates)}."
    if answer["other"]:
        finding += f"\nThe {answer['other_groups']:,} groups beyond limit together: {_values(answer, answer['other'])}."
    report = Report(finding, source.link(page, view="analyze", measure=measures, **selection))
    rows = (f"{' '.join(map(_key, group['keys']))}: {_values(answer, group)}" for group in answer["groups"])
    report.add(f"By {', '.join(answer['group_by'])}", rows if answer["group_by"] else ())
    return report


def _key(key: str | None) -> str:
    return "missing" if key is None else quote(key)


def _values(answer: Json, row: Json) -> str:
    pairs = zip(answer["measures"], row["values"], strict=True)
    return ", ".join(f"{measure['name']} {humanize_measure(value, measure['unit'])}" for measure, value in pairs)
