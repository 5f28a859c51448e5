"""TraceQL's function `compare`, which counts the values of all attributes in selected spans and in all other spans."""

from collections.abc import Iterator
from typing import Any

import numpy as np
from numpy.typing import NDArray

from spanhouse_query.compat.tempo.series import Grid, Series
from spanhouse_query.filters.compile import Condition
from spanhouse_query.filters.condition import node_condition
from spanhouse_query.filters.exception_events import FROM_EXCEPTION_EVENTS
from spanhouse_query.filters.span_filter import SpanFilter
from spanhouse_query.filters.traceql.queries import Selection
from spanhouse_query.http_api.problems import query_too_large
from spanhouse_query.store_access.reader import WITHIN_SHARD, Reader

_MAX_POINTS = 500_000


def comparison_sql(where: SpanFilter, selection: Condition, top: int) -> str:
    """Return an SQL query that counts the values of each attribute, in selected spans and in all other spans.

    Each row has an attribute with its total counts by time step, its most frequent values with their counts, and the
    number of its values. Names and types are put together only after the spans are counted, which is faster.
    selection: SQL condition for the selected spans. top: how many values of each attribute to return.
    """
    return f"""
WITH chosen AS MATERIALIZED
(
    SELECT
        {selection.sql} AS selected,
        intDiv(toUnixTimestamp64Nano(ts) - {{from:Int64}}, {{step:Int64}}) AS number,
        adjusted_count AS weight, resource_id, name, kind, status, attributes, attribute_types
    FROM spans_v2
    WHERE {where.sql}
)
SELECT
    selected, attribute, count() AS several, sumMap(numbers, counts) AS totals,
    groupArraySorted({top})((-n, value, numbers, counts)) AS most
FROM
(
    SELECT
        selected, pair.1 AS attribute, pair.2 AS value, groupArray(number) AS numbers, groupArray(c.weight) AS counts,
        sum(c.weight) AS n
    FROM
    (
        SELECT selected, number, (concat('span.', key), concat(letter, value)) AS pair, sum(o.weight) AS weight
        FROM chosen AS o
        ARRAY JOIN mapKeys(attributes) AS key, mapValues(attributes) AS value,
            splitByString('', attribute_types::String) AS letter
        GROUP BY selected, number, key, value, letter
        UNION ALL
        SELECT selected, number, pair, sum(s.weight) AS weight
        FROM
        (
            SELECT selected, number, resource_id, name, kind, status, sum(o.weight) AS weight
            FROM chosen AS o
            GROUP BY selected, number, resource_id, name, kind, status
        ) AS s
        INNER JOIN
        (
            SELECT id, arrayMap((k, v, t) -> (concat('resource.', k), concat(t, v)),
                mapKeys(any(attributes)), mapValues(any(attributes)), splitByString('', any(attribute_types))) AS pairs
            FROM resources WHERE tenant = {{tenant:String}} GROUP BY id
        ) AS r ON s.resource_id = r.id
        ARRAY JOIN arrayConcat(pairs, [
            ('name', concat('s', name)), ('kind', concat('s', toString(kind))),
            ('status', concat('s', toString(status)))]) AS pair
        GROUP BY selected, number, pair
    ) AS c
    GROUP BY selected, pair
)
GROUP BY selected, attribute
ORDER BY attribute, selected
"""


async def comparison_series(
    reader: Reader, selection: Selection, where: SpanFilter, grid: Grid, text: str
) -> list[Series]:
    """Count the values of each attribute over time, in selected spans and in all other spans.

    For each of both and each attribute, the result has a series for each of the most frequent values, and a series for
    all values together.
    """
    condition = await node_condition(reader, selection.spans, text, prefix="s", span_range=where.range)
    if selection.between:
        condition.parameters.update(since=selection.between[0], until=selection.between[1])
        within = "toUnixTimestamp64Nano(ts) >= {since:Int64} AND toUnixTimestamp64Nano(ts) < {until:Int64}"
        condition = Condition(f"({condition.sql} AND {within})", condition.parameters)
    sql = comparison_sql(where, condition, selection.top)
    if FROM_EXCEPTION_EVENTS in sql:
        sql = sql.replace(WITHIN_SHARD, "")  # a record can be on another shard than its span
    rows = await reader.rows(sql, {**where.parameters, **condition.parameters}, step=grid.step)
    points = sum(len(row["most"]) + 2 for row in rows) * grid.count
    if points > _MAX_POINTS:
        raise query_too_large(
            f"the answer would have {points:,} points, but at most {_MAX_POINTS:,}: use a longer step or fewer values"
        )
    return [series for row in rows for series in _attribute_series(row, selection.top, grid)]


def _attribute_series(row: dict[str, Any], top: int, grid: Grid) -> Iterator[Series]:
    attribute, side = row["attribute"], "selection" if row["selected"] else "baseline"
    for _, value, numbers, counts in row["most"]:
        yield Series({"__meta_type": f"s{side}", attribute: value}, _by_step(numbers, counts, grid))
    totals = _by_step(row["totals"][0], row["totals"][1], grid)
    yield Series({"__meta_type": f"s{side}_total", attribute: ""}, totals)
    if row["several"] > top:
        yield Series({"__meta_error": "s__too_many_values__", "__meta_type": f"s{side}", attribute: ""}, totals)


def _by_step(numbers: list[int], counts: list[float], grid: Grid) -> NDArray[np.float64]:
    values = np.zeros(grid.count)
    values[numbers] = counts
    return values
