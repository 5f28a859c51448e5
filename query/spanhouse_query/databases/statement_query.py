"""The SQL query that groups the spans of calls to a database by statement."""

from collections.abc import Sequence
from itertools import chain

from spanhouse_runtime.units import SECOND_NS
from spanhouse_storage.semantics.conventions import DB_COLLECTION, SERVER_ADDRESS, SERVER_SERVICE
from spanhouse_storage.semantics.span_columns import IS_ERROR, STATEMENT_TAGS, is_bookkeeping

from spanhouse_query.filters.span_filter import MAX_DURATION
from spanhouse_query.filters.values import Bindings
from spanhouse_query.services.percentiles import STANDARD_QUANTILES, weighted_percentiles_sql
from spanhouse_query.store_access.time_range import SPANS_IN_RANGE, TimeRange
from spanhouse_query.traces.database_tags import CALL_KEYS, NAMESPACE_KEYS, SYSTEM_SQL
from spanhouse_query.traces.normalization import DOCUMENTS, MAX_LENGTH, TEXT_KEYS, normalize_sql

DATABASE_KEYS = (*CALL_KEYS, *NAMESPACE_KEYS, *SERVER_SERVICE, *SERVER_ADDRESS)
"""Attributes that identify a database. Of STATEMENT_TAGS, it only matters that they exist."""

_COLUMNS = "service, name, attributes, duration, status, marks, adjusted_count"
_IS_SELECTED = "peer_type = 'database' AND peer IN {peers:Array(String)}"
_RANKINGS = ("total_ns", "calls", "percentiles[3]", "errors")


def _values(keys: Sequence[str]) -> str:
    return "[" + ", ".join(f"attributes['{key}']" for key in keys) + "]"


def _database_values() -> str:
    """Return SQL for the values of DATABASE_KEYS, with `exists` instead of a statement."""
    values = (
        f"if(attributes['{key}'] != '', 'exists', '')" if key in STATEMENT_TAGS else f"attributes['{key}']"
        for key in DATABASE_KEYS
    )
    return f"[{', '.join(values)}]"


def _in_periods(periods: Sequence[TimeRange]) -> str:
    """Return the condition for spans in ascending periods of whole seconds."""
    bounds = [(period.start // SECOND_NS, period.end // SECOND_NS) for period in periods]
    comparisons = " OR ".join(f"ts >= {start} AND ts < {end}" for start, end in bounds)
    # Only the primary key needs the comparisons. For a row, it is cheaper to look up the last bound before it.
    last_bound = f"roundDown(toUnixTimestamp(ts), {[0, *chain.from_iterable(bounds)]})"
    return f"indexHint({comparisons}) AND {last_bound} IN {[start for start, _ in bounds]}"


def _calls_sql(periods: Sequence[TimeRange], where: str) -> str:
    """Return an SQL query for the spans of calls. As on the service map, nested client spans count once."""
    spans = f"{SPANS_IN_RANGE}\n            AND {_in_periods(periods)}"
    own_key, parent_key = "cityHash64(trace_id, span_id)", "cityHash64(trace_id, parent_span_id)"
    # PREWHERE tests all rows, so it has only the cheap conditions.
    return f"""
        SELECT {_COLUMNS} FROM spans_v2
        PREWHERE {_IS_SELECTED} AND {spans}
        WHERE {where} AND NOT {is_bookkeeping()} AND {parent_key} NOT IN (
            SELECT {own_key} FROM spans_v2 PREWHERE peer_type = 'database' AND {spans} WHERE NOT {is_bookkeeping()})"""


def statements_sql(periods: Sequence[TimeRange], bind: Bindings, *, where: str = "true") -> str:
    """Return an SQL query for the first {limit} statements by time, calls, p95 and errors.

    Equal query texts are grouped first, so that each is normalized once.
    `source` is the position of the attribute in TEXT_KEYS from 1 on, or 0 for the name of the span.
    where: a condition for spans.
    """
    percentiles = weighted_percentiles_sql(STANDARD_QUANTILES, "groupArrayArray(durations)", "groupArrayArray(weights)")
    ranks = ", ".join(f"row_number() OVER (ORDER BY {measure} DESC, total_ns DESC, id)" for measure in _RANKINGS)
    return f"""
SELECT
    lower(hex(sipHash64(statement, collection))) AS id,
    {normalize_sql("text", "system", bind)} AS statement,
    if(system IN {DOCUMENTS.systems}, arrayFirst(v -> v != '', collections), '') AS collection,
    max(system) AS any_system, max(summary) AS any_summary,
    groupUniqArray(2)(text) AS texts, groupUniqArray(source) AS sources,
    groupUniqArray(100)(database) AS databases, groupUniqArray(collections) AS collection_values,
    max(position(text, '--') > 0 OR position(text, '/*') > 0) AS has_comments,
    max(lengthUTF8(text) = {MAX_LENGTH}) AS is_cut,
    sum(length(durations)) AS stored, sum(weight) AS calls, sum(failed) AS errors, sum(time) AS total_ns,
    max(arrayMax(durations)) AS largest,
    arrayMap(v -> round(v)::UInt64, {percentiles}) AS percentiles,
    sumMap(map(caller, weight)) AS callers,
    count() OVER () AS total, sum(calls) OVER () AS all_calls, sum(stored) OVER () AS all_stored,
    sum(total_ns) OVER () AS all_ns, groupUniqArrayArray(sources) OVER () AS all_sources
FROM
(
    WITH {_values(TEXT_KEYS)} AS candidates, least(duration, {MAX_DURATION})::UInt64 AS limited
    SELECT
        arrayFirstIndex(v -> v != '', candidates) AS source,
        toValidUTF8(substringUTF8(if(source = 0, name::String, candidates[source]), 1, {MAX_LENGTH})) AS text,
        {_database_values()} AS database,
        {_values(DB_COLLECTION)} AS collections,
        service::String AS caller,
        {SYSTEM_SQL} AS system,
        max(attributes['db.query.summary']) AS summary,
        groupArray(limited) AS durations, groupArray(adjusted_count) AS weights,
        sum(adjusted_count) AS weight, sumIf(adjusted_count, {IS_ERROR}) AS failed,
        sum(adjusted_count * limited) AS time
    FROM ({_calls_sql(periods, where)}
    )
    GROUP BY source, text, database, collections, caller, system
)
GROUP BY statement, collection
QUALIFY least({ranks}) <= {{limit:UInt32}}
ORDER BY total_ns DESC, id
"""
