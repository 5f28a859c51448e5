"""The tool that lists names, and corrections for names that do not exist."""

import re
from typing import Literal

from pydantic import Field

from spanhouse_query.mcp.arguments import RangeArguments
from spanhouse_query.mcp.report import Report
from spanhouse_query.mcp.source import Source
from spanhouse_query.mcp.text import (
    Json,
    quote,
    quote_all,
    similar_names,
)

_LIMIT = 1000
_SERVICE_IN_FILTER = re.compile(
    r"""(?<![\w.-])service(?:\.name)?\s*(?:==?|:)\s*(?:["']([^"'\\]+)["']|([\w./-]++)(?!\*))"""
)


class NamesArguments(RangeArguments):
    signal: Literal["spans", "logs", "metrics"] = "spans"
    key: str = Field("", description="List the values of this attribute, field or label, such as service.")
    prefix: str = ""


async def list_names(source: Source, arguments: NamesArguments) -> Report:
    rows, total = await _read_names(source, arguments, arguments.prefix)
    kind = f"values of {quote(arguments.key)}" if arguments.key else "names"
    place = "metrics" if arguments.signal == "metrics" else f"a sample of {arguments.signal}"
    finding = f"{total:,}{' or more' if total == _LIMIT else ''} {kind} in {place} {arguments.describe()}."
    if not rows and arguments.prefix:
        all_rows, _ = await _read_names(source, arguments, "")
        finding += similar_names(arguments.prefix, dict(all_rows))
    elif not rows and arguments.key:
        keys, _ = await _read_names(source, arguments.model_copy(update={"key": ""}), "")
        finding += similar_names(arguments.key, dict(keys))
    page = {"spans": "/traces", "logs": "/logs", "metrics": "/metric"}[arguments.signal]
    report = Report(finding, source.link(page, **arguments.bounds))
    report.add("Names", (quote(name) + details for name, details in rows), total=total, advice="set prefix")
    return report


async def read_label_values(source: Source, arguments: RangeArguments, label: str = "__name__") -> list[str]:
    start, end = arguments.bounds.values()
    return list((await source.get("label_values", name=label, start=start, end=end))["data"])


async def correct_service(source: Source, arguments: RangeArguments, service: str = "", q: str = "") -> str:
    """Return a correction if `service`, or the service in a filter, has no requests. Otherwise return an empty text."""
    if match := _SERVICE_IN_FILTER.search(q):
        service = service or match[1] or match[2]
    if not service:
        return ""
    answer = await source.get("services", **arguments.bounds)
    names = [row["service"] for row in answer["services"]]
    if service in names:
        return ""
    others = similar_names(service, names) or (f" Services: {quote_all(names)}." if names else "")
    return f" The service {quote(service)} has no requests in this range.{others}"


async def _read_names(source: Source, arguments: NamesArguments, prefix: str) -> tuple[list[tuple[str, str]], int]:
    """Return names with their details, and the number of all names."""
    if arguments.signal == "metrics":
        values = await read_label_values(source, arguments, arguments.key or "__name__")
        names = [(value, "") for value in values if value.startswith(prefix)]
        return names, len(names)
    parameters = {**arguments.bounds, "signal": arguments.signal, "prefix": prefix, "limit": _LIMIT}
    if arguments.key:
        answer = await source.get("attribute_values", key=arguments.key, **parameters)
        return [(row["value"], _value_details(row)) for row in answer["values"]], answer["total"]
    rows = (await source.get("span_attributes", **parameters))["attributes"]
    return [(row["name"], f" [{row['scope']}] {row['values']:,} values") for row in rows], len(rows)


def _value_details(row: Json) -> str:
    is_cut = row["literal"] is None
    return f"{'…' if is_cut else ''} {row['type']}, {row['seen']:,} times"
