"""The tool that evaluates PromQL."""

import math
import re
from collections.abc import Sequence

from pydantic import Field
from spanhouse_runtime.units import SECOND_NS

from spanhouse_query.http_api.problems import query_too_large
from spanhouse_query.mcp.arguments import RangeArguments
from spanhouse_query.mcp.report import Report
from spanhouse_query.mcp.source import Source
from spanhouse_query.mcp.text import (
    Json,
    instant,
    quote,
    similar_names,
)
from spanhouse_query.mcp.tools.names import read_label_values

_POINTS = 12
_STEPS_PER_POINT = 10
_MAX_SERIES = 2000
_MAX_ROWS = 500
_AGGREGATE = "aggregate with sum by or topk"


class MetricsArguments(RangeArguments):
    promql: str = Field(description="Example: `sum by (service) (rate(traces_spanmetrics_calls_total[5m]))`")


async def query_metrics(source: Source, arguments: MetricsArguments) -> Report:
    end = arguments.range.end // SECOND_NS
    length = max(1, end - arguments.range.start // SECOND_NS)
    step = math.ceil(length / (_POINTS * _STEPS_PER_POINT))
    times = range(end, end - length, -step)  # the last value must be that of the end
    grid = {"start": str(times[-1]), "end": str(end), "step": str(step)}
    answer = await source.get("query_range", query=arguments.promql, limit=_MAX_SERIES + 1, **grid)
    if len(answer["data"]["result"]) > _MAX_SERIES:  # a part might lack the series with the greatest values
        raise query_too_large(f"the result has more than {_MAX_SERIES:,} series; {_AGGREGATE}")
    series = sorted(answer["data"]["result"], key=lambda row: max(_numbers(row), default=-math.inf), reverse=True)
    first = min((round(row["values"][0][0]) for row in series if row.get("values")), default=end)
    times = range(end, first - 1, -step)  # a service that has just started would get a single point
    points = times[:: math.ceil(len(times) / _POINTS)][::-1]
    finding = f"{len(series):,} series {arguments.describe()}, evaluated every {step} s."
    if not series:
        names = await read_label_values(source, arguments)
        # Words outside of label matchers that are not functions.
        without_matchers = re.sub(r"{[^{}]*}", "", arguments.promql)
        words = re.findall(r"\b[a-zA-Z_][\w:]*+(?!\s*\()", without_matchers)
        longest = max(words, key=len, default="")
        if longest and longest not in names:
            finding += similar_names(longest, names)
        finding += " list_names with signal=metrics shows the metrics and the values of labels."
    report = Report(finding, source.link("/metric", **arguments.bounds))
    report.add("Warnings", map(quote, [*answer.get("warnings", ()), *answer.get("infos", ())]))
    report.add(
        f"Series by their maximum, with points every {points.step} s up to the end",
        (_series_row(row, points) for row in series[:_MAX_ROWS]),
        total=len(series),
        advice=_AGGREGATE,
    )
    return report


def _numbers(series: Json) -> list[float]:
    return [float(value) for _, value in series.get("values", ()) if value != "NaN"]


def _series_row(series: Json, points: Sequence[int]) -> str:
    labels = "{" + ", ".join(f"{quote(name)}={quote(value)}" for name, value in series["metric"].items()) + "}"
    if not (numbers := _numbers(series)):
        return f"{labels} {'is a histogram: use histogram_quantile' if series.get('histograms') else 'is NaN'}"
    values = {round(time): float(value) for time, value in series["values"]}
    figures = {"min": min(numbers), "mean": sum(numbers) / len(numbers), "max": max(numbers)}
    summary = ", ".join(f"{name} {_number(value)}" for name, value in figures.items())
    last = max(values)
    summary += f", last {_number(values[last])}"
    if last != points[-1]:
        summary += f" at {instant(last * SECOND_NS)}"
    curve = " ".join(_number(values[time]) if time in values else "-" for time in points)
    return f"{labels} {summary}; {curve}"


def _number(value: float) -> str:
    return f"{value:.0f}" if 1e5 <= abs(value) < 1e15 else f"{value:.5g}"
