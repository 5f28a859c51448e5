"""SQL conditions on log records, built from request parameters.

Plain text that is a single word, and no number or id, is also searched in the level as it was sent. A text with a key
of JSON, such as `'"price":19.90'`, and a number such as `19.90` are also searched in the line as it was sent.
"""

from collections.abc import Iterator
from contextlib import contextmanager

from spanhouse_query.filters import LOG, FilterError
from spanhouse_query.filters.ast import Node
from spanhouse_query.filters.compile import Condition
from spanhouse_query.filters.condition import node_condition, report_readings
from spanhouse_query.filters.grammar import read_search
from spanhouse_query.filters.related_spans import in_trace
from spanhouse_query.filters.trace_grammar import read_traces
from spanhouse_query.filters.trace_reach import SPANS_NEAR_RANGE, find_reach
from spanhouse_query.http_api.problems import Problem, filter_problem
from spanhouse_query.store_access.ownership import LOG_IN_ENVIRONMENT
from spanhouse_query.store_access.reader import ALL_ENVIRONMENTS, Reader
from spanhouse_query.store_access.time_range import MAX_STORED_TIME, SPANS_IN_RANGE, TimeRange, range_parameters

_FROM, _TO = (f"fromUnixTimestamp64Nano({{{name}:Int64}}, 'UTC')" for name in ("from", "to"))
# ClickHouse derives no bounds for the start of the primary key from `ts`, because `ts` itself is a part of that key.
LOGS_IN_RANGE = f"""{SPANS_IN_RANGE}
    AND toStartOfFiveMinutes(ts) BETWEEN toStartOfFiveMinutes({_FROM}) AND toStartOfFiveMinutes({_TO})"""
"""SQL condition for the tenant's records in a time range. `range_parameters` returns its parameters."""
LOGGED_TRACES = f"SELECT trace_id FROM logs WHERE {LOGS_IN_RANGE}"
LOG_MINUTES = f"""(
    SELECT tenant, minute AS ts, service, severity, records, bytes FROM log_counts_1m
    WHERE toStartOfHour(minute) BETWEEN toStartOfHour({_FROM}) AND toStartOfHour({_TO}))"""
"""The counts of the hours of a range, with the columns that conditions on the time, service and severity need."""
RECORD_BYTES = (
    "length(body) + arraySum((key, text) -> length(key) + length(text), mapKeys(attributes), mapValues(attributes))"
)
"""What a record adds to `log_counts_1m.bytes`."""
SPANS_FROM = "spans_from"
"""A parameter that only conditions with a filter on traces have."""


async def build_log_filter(
    reader: Reader,
    time_range: TimeRange,
    node: Node | None = None,
    /,
    *,
    service: str | None = None,
    q: str | None = None,
    traces: str | None = None,
    uses_index: bool = True,
) -> Condition:
    """Build the SQL condition for the rows of `logs` in a time range that match all arguments.

    The parameters `from` and `to` of the result can be replaced, to read a part of the range.
    node: syntax tree of a filter that is not in Spanhouse's language. Raises FilterError or Problem for invalid ones.
    uses_index: false if the condition is also for copies, or for records that the index of words may not have yet.
    """
    time_range = TimeRange(min(time_range.start, MAX_STORED_TIME), min(time_range.end, MAX_STORED_TIME))
    conditions = [Condition(LOGS_IN_RANGE, range_parameters(time_range))]
    if service is not None:
        conditions.append(Condition("service = {service:String}", {"service": service}))
    if reader.environment:
        conditions.append(Condition(LOG_IN_ENVIRONMENT, {}))
    if node is None and q and q.strip():
        node = report_readings(reader, read_search(q, LOG))
    if node is not None:
        records = all_of(conditions) if uses_index else None
        conditions.append(await node_condition(reader, node, q or "", LOG, indexed_records=records))
    if traces and traces.strip():
        conditions.append(await traces_condition(reader, time_range, traces, LOGGED_TRACES))
    return all_of(conditions)


def all_of(conditions: list[Condition]) -> Condition:
    parameters = {name: value for condition in conditions for name, value in condition.parameters.items()}
    return Condition(" AND ".join(condition.sql for condition in conditions), parameters)


@contextmanager
def filter_errors_of(parameter: str) -> Iterator[None]:
    """Report the errors of a filter for another parameter than `q`."""
    try:
        yield
    except FilterError as error:
        raise filter_problem(parameter, error) from error
    except Problem as problem:
        problem.members["parameter"] = parameter
        raise


async def traces_condition(reader: Reader, time_range: TimeRange, text: str, candidates: str = "") -> Condition:
    """Select the rows of the traces that match the parameter `traces`. candidates: see `traces` in `find_reach`."""
    with filter_errors_of("traces"):
        node = report_readings(reader, read_traces(text), "traces")
        spans = await node_condition(reader, node, text, prefix="t", span_range=time_range)
    reach = await find_reach(reader, time_range, traces=candidates)
    sql = in_trace(spans.sql).replace(SPANS_NEAR_RANGE, reach).replace(SPANS_IN_RANGE, reach)
    # The spans have their own range, which stays the same while a search reads the records in windows.
    sql = sql.replace("{from:", "{spans_from:").replace("{to:", "{spans_to:")
    bounds = {SPANS_FROM: time_range.start, "spans_to": time_range.end}
    return Condition(f"{sql} {ALL_ENVIRONMENTS}", spans.parameters | bounds)
