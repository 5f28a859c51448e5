"""The endpoints /api/v1/metrics/attributes and …/{key}/values, which list attributes of metric series."""

from typing import Any, Literal

from pydantic import BaseModel, Field
from spanhouse_runtime.units import MILLISECOND_NS

from spanhouse_query.filters import FilterError
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.parameters import RangeParameters
from spanhouse_query.http_api.problems import filter_problem
from spanhouse_query.metrics.identity.services import series_table
from spanhouse_query.metrics.queries.grouping import format_attribute, parse_attribute
from spanhouse_query.metrics.queries.series_selection import series_condition
from spanhouse_query.store_access.reader import Meta

_MAX_EXAMPLES = 10
_VALUE = "if(mapContains(attributes, {key:String}), attributes[{key:String}], NULL)"


class AttributesParameters(RangeParameters):
    metric: str | None = Field(None, description="Only series of metrics with this name.", examples=["queue.size"])
    service: str | None = Field(None, description="Only series of this service.")
    q: str | None = Field(None, description="Only series that satisfy this filter.")
    limit: int = Field(100, ge=1, le=1000, description="Maximum number of results, those with the most series.")


class ValuesParameters(AttributesParameters):
    key: str = Field(description="The attribute: KEY, point.KEY or resource.KEY, as in group_by.")


class MetricAttribute(BaseModel):
    """An attribute of data points or of resources."""

    name: str = Field(description='Name for group_by and q, where it is written as point."…" or resource."…".')
    scope: Literal["point", "resource"]
    key: str
    series: int = Field(description="Number of series that have it.")
    values: list[str] = Field(description=f"The values with the most series, at most {_MAX_EXAMPLES}.")
    values_total: int = Field(description="Number of distinct values.")


class MetricAttributesAnswer(BaseModel):
    """Attributes, those with the most series first."""

    attributes: list[MetricAttribute]
    total: int = Field(description="Number of attributes without the limit.")
    meta: Meta


class MetricAttributeValue(BaseModel):
    """A value of an attribute."""

    value: str
    series: int = Field(description="Number of series that have it.")


class MetricAttributeValuesAnswer(BaseModel):
    """Values, those with the most series first."""

    values: list[MetricAttributeValue]
    total: int = Field(description="Number of values without the limit.")
    series: int = Field(description="Number of series that have the attribute.")
    meta: Meta


def _found_sql(table: str, condition: str) -> str:
    """Return an SQL WITH clause with the table `found` of metric series.

    condition: an SQL condition on the series, which is empty or begins with AND.
    """
    return f"""WITH found AS
(
    SELECT attributes, resource_id
    FROM {table}
    WHERE tenant = {{tenant:String}}
        AND last_seen >= fromUnixTimestamp64Milli({{from:Int64}}, 'UTC')
        AND first_seen < fromUnixTimestamp64Milli({{to:Int64}}, 'UTC')
        AND ({{metric:String}} = '' OR metric = {{metric:String}})
        AND ({{service:String}} = '' OR service = {{service:String}}){condition}
    LIMIT 1 BY metric, series
)"""


def attributes_sql(table: str, condition: str) -> str:
    """Return an SQL query for all attributes of the metric series that satisfy a condition."""
    return f"""
{_found_sql(table, condition)},
owners AS
(
    SELECT 'point' AS scope, attributes, 1::UInt64 AS series_count FROM found
    UNION ALL
    SELECT 'resource' AS scope, attributes, series_count
    FROM (SELECT id, attributes FROM resources WHERE tenant = {{tenant:String}} LIMIT 1 BY id) AS r
    INNER JOIN (SELECT resource_id AS id, count() AS series_count FROM found GROUP BY id) AS counts USING id
)
SELECT scope, key, sum(n) AS series_total, count() AS values_total,
    arraySlice(arraySort(x -> (-x.1, x.2), groupArray((n::Int64, value))), 1, {_MAX_EXAMPLES}).2 AS shown,
    count() OVER () AS total
FROM
(
    SELECT scope, pair.1 AS key, pair.2 AS value, sum(series_count) AS n
    FROM owners
    ARRAY JOIN attributes::Array(Tuple(String, String)) AS pair
    GROUP BY scope, key, value
)
GROUP BY scope, key
ORDER BY series_total DESC, key, scope
LIMIT {{limit:UInt32}}
"""


def values_sql(table: str, condition: str, scope: str) -> str:
    """Return an SQL query for the values of one attribute of metric series.

    If a data point and its resource both have the attribute, the value of the data point is used.
    """
    own_value = "NULL::Nullable(String)" if scope == "resource" else _VALUE
    resource_condition = "false" if scope == "point" else "tenant = {tenant:String}"
    return f"""
{_found_sql(table, condition)}
SELECT ifNull(own_value, resource_value) AS value, sum(series_count) AS n, count() OVER () AS total,
    sum(n) OVER () AS series_total
FROM (SELECT resource_id AS id, {own_value} AS own_value, count() AS series_count FROM found GROUP BY ALL) AS counts
ANY LEFT JOIN (SELECT id, {_VALUE} AS resource_value FROM resources WHERE {resource_condition}) AS r USING id
WHERE value IS NOT NULL
GROUP BY value
ORDER BY n DESC, value
LIMIT {{limit:UInt32}}
"""


async def metrics_attributes(context: RequestContext, parameters: AttributesParameters) -> MetricAttributesAnswer:
    condition, sql_parameters = await _series_condition(context, parameters)
    sql = attributes_sql(await series_table(context.reader), condition)
    rows = await context.reader.rows(sql, sql_parameters, limit=parameters.limit)
    total = rows[0]["total"] if rows else 0
    return MetricAttributesAnswer(
        attributes=[
            MetricAttribute(
                name=format_attribute(row["scope"], row["key"]),
                scope=row["scope"],
                key=row["key"],
                series=row["series_total"],
                values=row["shown"],
                values_total=row["values_total"],
            )
            for row in rows
        ],
        total=total,
        meta=await context.reader.meta(truncated=total > len(rows)),
    )


async def metrics_attribute_values(
    context: RequestContext, parameters: ValuesParameters
) -> MetricAttributeValuesAnswer:
    try:
        attribute = parse_attribute(parameters.key)
    except FilterError as error:
        raise filter_problem("key", error) from error
    condition, sql_parameters = await _series_condition(context, parameters)
    sql = values_sql(await series_table(context.reader), condition, attribute.scope)
    rows = await context.reader.rows(sql, sql_parameters, key=attribute.key, limit=parameters.limit)
    total = rows[0]["total"] if rows else 0
    return MetricAttributeValuesAnswer(
        values=[MetricAttributeValue(value=row["value"], series=row["n"]) for row in rows],
        total=total,
        series=rows[0]["series_total"] if rows else 0,
        meta=await context.reader.meta(truncated=total > len(rows)),
    )


async def _series_condition(context: RequestContext, parameters: AttributesParameters) -> tuple[str, dict[str, Any]]:
    condition, sql_parameters = await series_condition(context.reader, parameters.q)
    return condition, {
        **sql_parameters,
        "from": parameters.range.start // MILLISECOND_NS,
        "to": parameters.range.end // MILLISECOND_NS,
        "metric": parameters.metric or "",
        "service": parameters.service or "",
    }
