"""Endpoint for the statements that services send to a database, grouped without their values."""

from collections.abc import Iterable, Mapping
from typing import Any, Literal

from pydantic import BaseModel, Field
from spanhouse_runtime.units import MINUTE_NS, SECOND_NS
from spanhouse_storage.engine.interface import Settings

from spanhouse_query.databases.calls import no_calls, read_calls
from spanhouse_query.databases.sample import select_periods
from spanhouse_query.databases.statement_query import statements_sql
from spanhouse_query.databases.trace_filter import database_filter, statement_filter
from spanhouse_query.filters.values import Bindings
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.parameters import RangeParameters
from spanhouse_query.service_map.edges import align_window
from spanhouse_query.service_map.nodes import span_count_sql
from spanhouse_query.service_map.peer_calls import CallTotals, build_totals
from spanhouse_query.services.percentiles import Latency, build_latency
from spanhouse_query.services.rollups import select_red_source
from spanhouse_query.store_access.ownership import in_environment
from spanhouse_query.store_access.reader import Meta
from spanhouse_query.store_access.time_range import TimeRange, range_parameters
from spanhouse_query.thresholds import MIN_REQUESTS, STATEMENT_SLOWDOWN

_MAX_LIMIT = 200
# Most of the time goes into the attributes of scattered granules. They are read as one column, and in small blocks.
_READ_SETTINGS: Settings = {
    "optimize_functions_to_subcolumns": 0,
    "local_filesystem_read_method": "pread",
    "max_block_size": 8192,
}


class StatementsParameters(RangeParameters):
    """Parameters of the statements of a database."""

    database: str = Field(description="Name on the service map.", examples=["redis"])
    limit: int = Field(
        25, ge=1, le=_MAX_LIMIT, description="Number of statements by each of time, calls, p95 and errors."
    )
    compare: Literal["true", "false"] = Field("false", description="true: compare with the previous period.")


class StatementCaller(BaseModel):
    """A service that sends a statement."""

    service: str
    calls: int


class Statement(CallTotals):
    """Calls whose statements differ only in their values."""

    id: str = Field(description="Hash of the statement and the collection.")
    statement: str = Field(description="The text with ? for values and lists, and without comments.")
    collection: str | None = Field(description="For MongoDB and other stores of documents.")
    summary: str | None = Field(description="A value of db.query.summary.")
    latency_ns: Latency
    total_ns: int = Field(description="Sum of the durations.")
    time_share: float = Field(description="Share of the time of all statements, 0 to 1.")
    callers: list[StatementCaller] = Field(description="Sorted by calls.")
    q: str = Field(description="A filter for its spans.")
    previous_latency_ns: Latency | None = Field(
        default=None, description="With `compare`: latency in the period of the same length before the range."
    )
    change: Literal["slower", "new"] | None = Field(
        default=None,
        description="With `compare`. slower: p95 has doubled. new: the previous period has only other statements.",
    )


class StatementsAnswer(BaseModel):
    """Statements, sorted by total time."""

    statements: list[Statement]
    total: int = Field(description="Number of all statements in the spans that were read.")
    sample_share: float | None = Field(
        description="Set if the range has too many spans: the share of the calls that were read, from periods all over "
        "the range. Counts and times are scaled to all calls, and rare statements may be missing."
    )
    q: str | None = Field(description="A filter for the spans of these statements' database.")
    meta: Meta


async def list_statements(context: RequestContext, parameters: StatementsParameters) -> StatementsAnswer:
    """Group the calls to a database by statement. The range is extended to whole minutes."""
    name, window = parameters.database, align_window(parameters.range, context.reader.now)
    answer = await _read_statements(context, name, window, parameters.limit)
    if answer is None:
        raise no_calls(name)
    if parameters.compare == "true" and answer.statements:
        before = align_window(TimeRange(2 * window.start - window.end, window.start), context.reader.now)
        if previous := await _read_statements(context, name, before, _MAX_LIMIT):
            _compare(answer.statements, previous)
    return answer


def _compare(statements: Iterable[Statement], previous: StatementsAnswer) -> None:
    latencies = {statement.id: statement.latency_ns for statement in previous.statements}
    is_complete = previous.sample_share is None and not previous.meta.truncated and not previous.meta.kept_from
    for statement in statements:
        before = statement.previous_latency_ns = latencies.get(statement.id)
        if before is None:
            statement.change = "new" if is_complete else None
        elif _is_slower(before, statement.latency_ns):
            statement.change = "slower"


def _is_slower(before: Latency, after: Latency) -> bool:
    return min(before.n, after.n) >= MIN_REQUESTS and STATEMENT_SLOWDOWN.is_slower(before.p95 or 0, after.p95 or 0)


async def _read_statements(
    context: RequestContext, name: str, window: TimeRange, limit: int
) -> StatementsAnswer | None:
    """Return the statements in an aligned range, or None if the database has no calls in it."""
    reader, end = context.reader, window.end
    if kept_from := context.spans_missing_before(window.start):
        window = align_window(TimeRange(kept_from, max(window.end, kept_from + 1)), reader.now)
        if kept_from >= end:
            meta = await reader.meta(kept_from=kept_from)
            return StatementsAnswer(statements=[], total=0, sample_share=None, q=None, meta=meta)
    edges, stored_names = await read_calls(context, window, await context.reader.fetch_node_names(), name)
    database = edges.table.merge("server")
    if not len(database):
        return None
    first, last = (int(database.exemplars[end].rank[0]) * SECOND_NS for end in ("first", "last"))
    active = TimeRange(first, last + MINUTE_NS)
    periods = select_periods(active, await _count_spans(context, active), database.counts["stored"][0])
    bind = Bindings()
    sql = statements_sql(periods, bind, where=in_environment(context.reader))
    parameters = {**bind.parameters, **range_parameters(active), "peers": stored_names, "limit": limit}
    rows = await reader.rows_with(_READ_SETTINGS, sql, parameters)
    (totals,) = build_totals(database, edges.covered_range, reader.now)
    is_sample = periods != [active]
    calls_read, stored_read, total = (rows[0][key] if rows else 0 for key in ("all_calls", "all_stored", "total"))
    scale = totals["calls"] / calls_read if is_sample and rows else 1
    return StatementsAnswer(
        statements=[_build_statement(name, row, totals, scale) for row in rows],
        total=total,
        sample_share=min(1, stored_read / database.counts["stored"][0]) if is_sample else None,
        q=database_filter(name, [values for row in rows for values in row["databases"]]) if rows else None,
        meta=await reader.meta(
            truncated=total > len(rows),
            effective=edges.covered_range,
            kept_from=kept_from,
            sampling=edges.sampling,
            without_environment=edges.without_environment or None,
        ),
    )


async def _count_spans(context: RequestContext, window: TimeRange) -> int:
    red = select_red_source(window, context.settings.retention, context.reader.now)
    (row,) = await context.reader.rows(span_count_sql(red.sql), red.parameters)
    return int(row["spans"])


def _build_statement(name: str, row: Mapping[str, Any], database: Mapping[str, Any], scale: float) -> Statement:
    """Build a statement. database: the fields of CallTotals for all calls. scale: calls for each one that was read."""
    callers = sorted(row["callers"].items(), key=lambda caller: (-caller[1], caller[0]))
    return Statement(
        id=row["id"],
        statement=row["statement"],
        collection=row["collection"] or None,
        summary=row["any_summary"] or None,
        calls=round(row["calls"] * scale),
        errors=round(row["errors"] * scale),
        error_ratio=row["errors"] / row["calls"],
        rate=database["rate"] * row["calls"] * scale / database["calls"],
        rate_since=database["rate_since"],
        rate_until=database["rate_until"],
        latency_ns=build_latency(row["percentiles"], row["stored"], row["largest"], error=0.0),
        total_ns=round(row["total_ns"] * scale),
        time_share=row["total_ns"] / row["all_ns"] if row["all_ns"] else 0.0,
        callers=[StatementCaller(service=service, calls=round(calls * scale)) for service, calls in callers],
        q=statement_filter(name, row),
    )
