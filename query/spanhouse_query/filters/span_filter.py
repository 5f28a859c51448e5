"""SQL conditions on spans, built from request parameters."""

import re
from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Any, Literal

from spanhouse_runtime.units import DAY_NS, HOUR_NS
from spanhouse_storage.semantics.span_columns import ID_PLACEHOLDER, IS_ERROR, LONGEST_DURATION, START_NS

from spanhouse_query.filters.ast import Node, depends_on_others
from spanhouse_query.filters.condition import node_condition, report_readings
from spanhouse_query.filters.exception_events import FROM_EXCEPTION_EVENTS
from spanhouse_query.filters.grammar import read_search
from spanhouse_query.filters.operation_names import compare_operation
from spanhouse_query.store_access.long_spans import NO_PERIODS, LaterPeriods, find_later_periods
from spanhouse_query.store_access.ownership import IN_ENVIRONMENT
from spanhouse_query.store_access.reader import ALL_ENVIRONMENTS, WITHIN_SHARD, Reader
from spanhouse_query.store_access.roles import read_roles
from spanhouse_query.store_access.time_range import SPANS_IN_RANGE, TimeRange, range_parameters

type SpanKind = Literal["unspecified", "internal", "server", "client", "producer", "consumer"]
type SpanStatus = Literal["unset", "ok", "error"]

MAX_DURATION = LONGEST_DURATION
_ANY_ID = f"(?:[0-9A-Za-z-]+|{re.escape(ID_PLACEHOLDER)})"

# Searches read the trace index from the day before their range, and a span may be dated an hour after its arrival.
_MAX_REACH = 2 * DAY_NS + 2 * HOUR_NS
# The first row of `shards` has the time 0.
_MAY_BE_SPLIT = "SELECT 1 AS found FROM shards WHERE toUnixTimestamp(since)::Int64 * 1000000000 > {since:Int64}"


@dataclass(frozen=True, slots=True)
class SpanFilter:
    """SQL condition that selects rows of the table `spans_v2`.

    parameters: parameters of the condition, except {tenant}.
    per_span: whether the condition only depends on the span itself, not on related spans in the time range.
    later: the periods after the time range in which the condition selects long spans.
    """

    sql: str
    parameters: dict[str, Any]
    per_span: bool = True
    later: LaterPeriods = NO_PERIODS

    @property
    def range(self) -> TimeRange:
        return TimeRange(self.parameters["from"], self.parameters["to"])


async def build_span_filter(
    reader: Reader,
    time_range: TimeRange,
    node: Node | None = None,
    /,
    *,
    q: str | None = None,
    service: str | None = None,
    operation: str | None = None,
    kind: str | None = None,
    status: str | None = None,
    error: bool | None = None,
    or_started: bool = False,
) -> SpanFilter:
    """Build the SQL condition for spans that count in a time range and match all arguments.

    q: filter as text. node: its syntax tree, if it is not in Spanhouse's language for filters on spans.
    or_started: whether to also select long spans that started in the range and ended after it.

    Raises FilterError if the filter is invalid.
    """
    columns = {"service": service, "operation": operation, "kind": kind, "status": status}
    values: dict[str, Any] = {column: value for column, value in columns.items() if value is not None}
    later = await find_later_periods(reader, time_range) if or_started else NO_PERIODS
    comparisons = {column: f"{column} = {{{column}:String}}" for column in values}
    if status == "error":
        comparisons["status"] = IS_ERROR
    if operation is not None:
        comparisons["operation"] = compare_operation("=", "{operation:String}")
    if operation and ID_PLACEHOLDER in operation:  # the name of a row in the rollups
        values["any_id"] = f"^{_ANY_ID.join(map(re.escape, operation.split(ID_PLACEHOLDER)))}$"
        comparisons["operation"] = compare_operation("=~", "{any_id:String}")
    if service and (sidecars := (await read_roles(reader, time_range, may_be_old=True)).stand_ins(service)):
        values["with_sidecars"] = [service, *sidecars]
        comparisons["service"] = "service IN {with_sidecars:Array(String)}"
    if reader.environment:
        comparisons["environment"] = IN_ENVIRONMENT
    conditions = [_in_range(later.periods), *comparisons.values()]
    if error is not None:
        conditions.append(IS_ERROR if error else f"NOT {IS_ERROR}")
    parameters: dict[str, Any] = {**range_parameters(time_range), **values}
    if node is None and q and q.strip():
        node = report_readings(reader, read_search(q))
    if node is not None:
        condition = await node_condition(reader, node, q or "", span_range=time_range)
        conditions.append(condition.sql)
        parameters |= condition.parameters
    per_span = node is None or not depends_on_others(node)
    if not per_span:
        conditions[0] += f" {ALL_ENVIRONMENTS}"
    where = SpanFilter(" AND ".join(conditions), parameters, per_span, later)
    return where if where.per_span and "FROM trace_index" not in where.sql else await keep_on_shards(reader, where)


def _in_range(later: Sequence[TimeRange]) -> str:
    """Return the condition for spans that count in the time range, or started in it and count in a later period."""
    if not later:
        return SPANS_IN_RANGE
    instant = "fromUnixTimestamp64Nano({}, 'UTC')".format
    periods = " OR ".join(f"ts >= {instant(period.start)} AND ts < {instant(period.end)}" for period in later)
    has_started = f"{START_NS} >= {{from:Int64}} AND {START_NS} < {{to:Int64}}"
    return f"({SPANS_IN_RANGE} OR tenant = {{tenant:String}} AND ({periods}) AND {has_started})"


async def keep_on_shards(reader: Reader, where: SpanFilter) -> SpanFilter:
    """Let each shard of a cluster run the subqueries of statements with this filter on its own rows.

    Otherwise their results travel to one server and from there to all shards. So these subqueries must only relate a
    span to its trace or its resource. The filter is returned unchanged if a trace may be on several shards.
    """
    if not reader.store.layout.is_cluster or WITHIN_SHARD in where.sql:
        return where
    if FROM_EXCEPTION_EVENTS in where.sql:  # a record can be on another shard than its span
        return where
    since = max(0, where.parameters["from"] - _MAX_REACH)
    if (await reader.pool.rows(_MAY_BE_SPLIT, {"since": since})).rows:
        return where
    return replace(where, sql=f"{WITHIN_SHARD} {where.sql}")


async def has_sampled_spans(reader: Reader, where: SpanFilter) -> bool:
    """Return whether any selected span was sampled, and so represents more than one span."""
    sql = f"SELECT 1 AS sampled FROM spans_v2 WHERE adjusted_count > 1 AND {where.sql} LIMIT 1"
    return bool(await reader.rows(sql, where.parameters))
