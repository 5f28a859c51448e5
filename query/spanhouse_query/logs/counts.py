"""Endpoint that counts log records over time, by severity, service or an attribute."""

from pydantic import Field
from spanhouse_runtime.units import MINUTE_NS

from spanhouse_query.filters import LOG, ast, parse_search
from spanhouse_query.filters.formatting import format_value, value_type
from spanhouse_query.filters.log_filter import LOG_MINUTES
from spanhouse_query.filters.nested_values import NESTED_TYPES, shown_value
from spanhouse_query.filters.values import Bindings, fallbacks_of, first_value_of
from spanhouse_query.http_api.answers import Answer
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.parameters import Duration, align_to_step
from spanhouse_query.logs.selection import SelectionParameters, explain_selection, log_meta, select_logs
from spanhouse_query.store_access.reader import Meta
from spanhouse_query.traces.attributes import parse_name

_COUNTED_FIELDS = {ast.Field("service"), ast.Field("severity")}
_ALL = "*"


class CountsParameters(SelectionParameters):
    step: Duration | None = Field(
        None, description="Length of a step. The default makes at most 120 steps.", examples=["1m"]
    )
    group_by: str = Field(
        "severity", description="A field or attribute, such as service, http.route or resource.host.name."
    )
    limit: int = Field(20, ge=1, le=100, description="Maximum number of groups. The largest are returned.")


class LogGroup(Answer):
    """The records with one value."""

    value: str | None = Field(description="Null for records without the attribute.")
    literal: str | None = Field(description="The value as written in a filter; null also for lists and maps.")
    total: int
    counts: list[int] = Field(description="Number of records in each step.")


class CountsAnswer(Answer):
    """Numbers of log records. The time range is widened to whole steps, see `meta.effective`."""

    step_ns: int
    times: list[str] = Field(description="Start of each step, in nanoseconds since 1970.")
    total: int = Field(description="Number of matching records, including those of groups beyond the limit.")
    counts: list[int] = Field(description="The same for each step.")
    groups: list[LogGroup] = Field(description="Sorted by size.")
    meta: Meta


def counts_sql(condition: str, value: str, *, reads_minutes: bool) -> str:
    """Build the query for the counts of the largest groups, after a row for all records. value: see `value_of`."""
    return f"""
SELECT arrayJoin(['{_ALL}', typed]) AS value, sum(n) AS total, sumMap([step], [n]) AS steps
FROM
(
    SELECT
        {value} AS typed, intDiv(toUnixTimestamp64Nano(ts::DateTime64(9)) - {{from:Int64}}, {{step:Int64}}) AS step,
        {"sum(records)" if reads_minutes else "count()"} AS n
    FROM {LOG_MINUTES if reads_minutes else "logs"}
    WHERE {condition}
    GROUP BY typed, step
)
GROUP BY value
ORDER BY value != '{_ALL}', total DESC, value
LIMIT {{limit:UInt32}}
"""


async def log_counts(context: RequestContext, parameters: CountsParameters) -> CountsAnswer:
    name = parse_name(parameters.group_by, LOG, "group_by")
    bind = Bindings()
    time_range, step = align_to_step(parameters.range, parameters.step)
    where = await select_logs(context.reader, time_range, parameters)
    reads_minutes = (
        step % MINUTE_NS == 0 and name in _COUNTED_FIELDS and not context.reader.environment and _is_counted(parameters)
    )
    group = first_value_of((name, *fallbacks_of(parameters.group_by, name, LOG)), bind, LOG)
    sql = counts_sql(where.sql, group, reads_minutes=reads_minutes)
    rows = await context.reader.rows(sql, where.parameters | bind.parameters, step=step, limit=parameters.limit + 2)
    times = range(time_range.start, time_range.end, step)
    counts = {row["value"]: dict(zip(*row["steps"], strict=True)) for row in rows}
    series = {value: [steps.get(index, 0) for index in range(len(times))] for value, steps in counts.items()}
    totals = series.pop(_ALL, [0] * len(times))
    await explain_selection(context.reader, parameters, is_empty=not any(totals))
    return CountsAnswer(
        step_ns=step,
        times=list(map(str, times)),
        total=sum(totals),
        counts=totals,
        groups=[_group(name, value, steps) for value, steps in series.items()][: parameters.limit],
        meta=await log_meta(
            context,
            time_range,
            "log counts" if reads_minutes else "logs",
            truncated=len(series) > parameters.limit,
            effective=time_range,
            tiers=["minute" if reads_minutes else "raw"],
        ),
    )


def _is_counted(parameters: SelectionParameters) -> bool:
    """Return whether the counts by minute have all that a selection needs."""
    node = parse_search(parameters.q, LOG) if parameters.q and parameters.q.strip() else ast.Everything()
    has_text = any(isinstance(leaf, ast.Contains) for leaf in ast.leaves(node))
    needs_records = parameters.traces or has_text
    return not needs_records and _COUNTED_FIELDS.issuperset(ast.names_in(node))


def _group(name: ast.Field | ast.Attribute, typed: str, counts: list[int]) -> LogGroup:
    is_simple = typed and typed[0] not in NESTED_TYPES
    literal = format_value(typed[1:], value_type(name, typed)) if is_simple else None
    return LogGroup(value=shown_value(typed) if typed else None, literal=literal, total=sum(counts), counts=counts)
