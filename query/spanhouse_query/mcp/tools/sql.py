"""The tool that runs SQL. It exists only with the option `mcp: sql`."""

import orjson
from pydantic import Field

from spanhouse_query.mcp.arguments import RangeArguments
from spanhouse_query.mcp.report import Report
from spanhouse_query.mcp.source import Source
from spanhouse_query.mcp.text import escape, quote


class SqlArguments(RangeArguments):
    statement: str = Field(description="Example: `SELECT name, count() FROM spans GROUP BY name`")


async def sql(source: Source, arguments: SqlArguments) -> Report:
    answer = await source.run_sql({"statement": arguments.statement, **arguments.bounds})
    warnings = "".join(f" {warning}" for warning in answer["meta"]["warnings"])
    report = Report(f"{len(answer['rows']):,} rows from the data {arguments.describe()}.{warnings}", link="")
    # Rows beyond this number cannot fit.
    rows = (escape(orjson.dumps(row).decode()) for row in answer["rows"][: arguments.max_chars])
    names = ", ".join(quote(column["name"]) for column in answer["columns"])
    report.add(f"Columns {names}", rows, total=len(answer["rows"]), advice="aggregate, or add a LIMIT")
    return report
