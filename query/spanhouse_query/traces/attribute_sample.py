"""Search for frequent attributes and values in a sample of the latest spans or log records.

There is no index of attributes. So a query reads spans from the end of the time range, and only from as much of it as
the sample needs.
"""

from collections.abc import Mapping, Sequence
from typing import Any

from spanhouse_runtime.units import MINUTE_NS

from spanhouse_query.filters.ast import Attribute, Field
from spanhouse_query.filters.compile import Condition
from spanhouse_query.filters.nested_values import NESTED_TYPES, inner_values, nested_message
from spanhouse_query.filters.span_filter import SpanFilter
from spanhouse_query.filters.subject import SPAN, Subject
from spanhouse_query.filters.values import Bindings, value_of
from spanhouse_query.store_access.reader import Reader
from spanhouse_query.store_access.time_range import TimeRange

SAMPLE_SIZE = 50_000
MIN_SAMPLE = 5_000
_FIRST_WINDOW = 5 * MINUTE_NS
_GROWTH = 8
MAX_VALUE_LENGTH = 256
_MAX_NESTED = 1000


def values_sql(where: SpanFilter | Condition, value: str, subject: Subject = SPAN) -> str:
    """Build the SQL query for the most frequent values of a span field or attribute.

    value: SQL expression for a span's value with a letter for its type as prefix, or '' if the span has no value.

    The column `is_cut` tells whether a value was truncated. A string that also occurs with other types has the type
    string. Lists and maps are complete, and the parameter {prefix} does not apply to them.
    """
    return f"""
SELECT
    if(is_nested, substring(typed, 2), substringUTF8(typed, 2, {MAX_VALUE_LENGTH})) AS value,
    max(substring(typed, 1, 1)) AS letter, count() AS seen,
    max(NOT is_nested AND lengthUTF8(typed) > {MAX_VALUE_LENGTH} + 1) AS is_cut,
    count() OVER () AS total, sum(seen) OVER () AS looked_at
FROM
(
    SELECT {value} AS typed, substring(typed, 1, 1) IN ('a', 'k') AS is_nested
    FROM {subject.table}
    WHERE {where.sql} AND typed != '' AND (is_nested OR startsWith(substring(typed, 2), {{prefix:String}}))
    LIMIT {SAMPLE_SIZE}
)
GROUP BY value
ORDER BY seen DESC, value
LIMIT {{limit:UInt32}}
"""


async def sample_values(
    reader: Reader,
    time_range: TimeRange,
    where: SpanFilter | Condition,
    name: Field | Attribute,
    *,
    prefix: str = "",
    limit: int,
    subject: Subject = SPAN,
) -> list[dict[str, Any]]:
    """Return the most frequent values of a span field or attribute in a sample of the latest spans.

    The rows have the columns of `values_sql`. Lists and maps are replaced by the values inside them, because filters
    compare with those.

    prefix: text with which the values must begin.
    """
    bindings = Bindings()
    sql = values_sql(where, value_of(name, bindings, subject), subject)
    parameters = {**where.parameters, **bindings.parameters, "prefix": prefix}
    rows = await query_sample(reader, time_range, sql, {**parameters, "limit": limit})
    if any(row["letter"] in NESTED_TYPES for row in rows):
        rows = await query_sample(reader, time_range, sql, {**parameters, "limit": _MAX_NESTED})
        rows = _expand_nested(rows, prefix)
    return rows[:limit]


def _expand_nested(rows: Sequence[Mapping[str, Any]], prefix: str) -> list[dict[str, Any]]:
    by_value: dict[str, dict[str, Any]] = {}
    for row in rows:
        letter, value = row["letter"], row["value"]
        inner = inner_values(nested_message(letter, value)) if letter in NESTED_TYPES else [letter + value]
        for typed_value in {typed_value for typed_value in inner if typed_value[1:].startswith(prefix)}:
            text = typed_value[1 : MAX_VALUE_LENGTH + 1]
            total = by_value.setdefault(text, {**row, "value": text, "letter": "", "seen": 0, "is_cut": False})
            total["letter"] = max(total["letter"], typed_value[0])
            total["seen"] += row["seen"]
            total["is_cut"] |= bool(row["is_cut"]) or len(typed_value) > MAX_VALUE_LENGTH + 1
    number = max([len(by_value), *(row["total"] for row in rows)])
    by_frequency = sorted(by_value.values(), key=lambda row: (-row["seen"], row["value"]))
    return [{**row, "total": number} for row in by_frequency]


async def query_sample(
    reader: Reader, time_range: TimeRange, sql: str, parameters: Mapping[str, Any], *, min_size: int = MIN_SAMPLE
) -> list[dict[str, Any]]:
    """Run a query on growing time windows at the end of a range, until the sample of spans is large enough.

    The first row of the result must have the size of the sample in the column `looked_at`.
    """
    length = _FIRST_WINDOW
    while True:
        start = max(time_range.start, time_range.end - length)
        rows = await reader.rows(sql, {**parameters, "from": start})
        if start == time_range.start or (rows and rows[0]["looked_at"] >= min_size):
            return rows
        length *= _GROWTH
        if 2 * length >= time_range.end - time_range.start:  # a further statement costs more than the rest
            length = time_range.end - time_range.start
