"""Endpoints that suggest attributes and values for filters."""

from collections.abc import Mapping
from typing import Any, Literal

from pydantic import BaseModel, Field

from spanhouse_query.filters import LOG, SPAN, FilterError, Subject, parse_names
from spanhouse_query.filters.ast import Attribute
from spanhouse_query.filters.ast import Field as SpanField
from spanhouse_query.filters.compile import Condition
from spanhouse_query.filters.formatting import ValueType, format_value, value_type
from spanhouse_query.filters.log_filter import build_log_filter
from spanhouse_query.filters.span_filter import SpanFilter, build_span_filter
from spanhouse_query.filters.values import has_value
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.parameters import RangeParameters
from spanhouse_query.http_api.problems import filter_problem, invalid_parameter
from spanhouse_query.store_access.reader import Meta
from spanhouse_query.traces.attribute_sample import SAMPLE_SIZE, query_sample, sample_values


class AttributesParameters(RangeParameters):
    signal: Literal["spans", "logs"] = Field("spans", description="With logs, the sample consists of log records.")
    service: str | None = Field(None, description="Only attributes of this service.")
    prefix: str = Field("", description="Only suggestions that begin with this text.", examples=["http."])
    limit: int = Field(100, ge=1, le=1000, description="Maximum number of suggestions. The most frequent are returned.")

    @property
    def subject(self) -> Subject:
        return LOG if self.signal == "logs" else SPAN


class ValuesParameters(AttributesParameters):
    key: str = Field(description='Attribute or field as in a filter, such as http.route or resource."host.name".')


class SpanAttribute(BaseModel):
    """An attribute with its frequency in the sample."""

    name: str
    scope: Literal["span", "log", "resource"]
    seen: int = Field(description="Number of spans in the sample that have it, or of resources.")
    values: int = Field(description="Approximate number of different values.")


class AttributesAnswer(BaseModel):
    """Attributes, sorted by frequency."""

    attributes: list[SpanAttribute]
    looked_at: int = Field(description="Size of the sample, taken from the end of the range: at most 50,000 spans.")
    meta: Meta


class AttributeValue(BaseModel):
    """A value with its frequency in the sample."""

    value: str = Field(description="The first 256 characters.")
    type: ValueType = Field(description="Type in filters. A word is a value of `kind`, `status` or `severity`.")
    literal: str | None = Field(
        description="The value as written in a filter, with quotes if needed; null if the value is longer than 256 "
        "characters.",
        examples=['"/items"', "200"],
    )
    seen: int = Field(description="Number of spans of the sample that have it.")


class ValuesAnswer(BaseModel):
    """Values, sorted by frequency."""

    values: list[AttributeValue]
    total: int = Field(description="Number of values in the sample, including those beyond the limit.")
    looked_at: int = Field(description="Size of the sample, which only has spans with the attribute: at most 50,000.")
    meta: Meta


def names_sql(where: SpanFilter | Condition, subject: Subject = SPAN) -> str:
    """Build the query that counts the spans with each attribute, and all spans in a row with an empty name."""
    scope = subject.scopes[0]
    return f"""
SELECT *, sumIf(seen, scope = '{scope}' AND name = '') OVER () AS looked_at
FROM
(
SELECT '{scope}' AS scope, pair.1 AS name, count() AS seen, uniq(pair.2)::Int64 AS values
FROM
(
    SELECT arrayConcat([('', '')], arrayZip(mapKeys(attributes)::Array(String), mapValues(attributes))) AS pairs
    FROM {subject.table}
    WHERE {where.sql}
    LIMIT {SAMPLE_SIZE}
)
ARRAY JOIN pairs AS pair
WHERE startsWith(name, {{prefix:String}}) OR name = ''
GROUP BY name
UNION ALL
SELECT 'resource' AS scope, pair.1 AS name, uniqExact(id) AS seen, uniq(pair.2)::Int64 AS values
FROM {subject.resources}
ARRAY JOIN arrayZip(mapKeys(attributes)::Array(String), mapValues(attributes)) AS pair
WHERE tenant = {{tenant:String}} AND last_seen >= fromUnixTimestamp64Nano({{since:Int64}}, 'UTC')
    AND startsWith(name, {{prefix:String}}) AND {{sender:String}} IN ('', service)
GROUP BY name
)
ORDER BY scope = 'resource', seen DESC, name
"""


async def span_attributes(context: RequestContext, parameters: AttributesParameters) -> AttributesAnswer:
    """List attributes of a sample of spans, and of all resources that were active in the time range."""
    bound = {"prefix": parameters.prefix, "sender": parameters.service or "", "since": parameters.range.start}
    where, subject = await _select(context, parameters), parameters.subject
    rows = await query_sample(
        context.reader, parameters.range, names_sql(where, subject), {**where.parameters, **bound}
    )
    attributes = [row for row in rows if row["name"]]
    return AttributesAnswer(
        attributes=[SpanAttribute(**row) for row in attributes[: parameters.limit]],
        looked_at=rows[0]["looked_at"] if rows else 0,
        meta=await context.reader.meta(truncated=len(attributes) > parameters.limit, resources=subject.resources),
    )


async def attribute_values(context: RequestContext, parameters: ValuesParameters) -> ValuesAnswer:
    subject = parameters.subject
    name, where = parse_name(parameters.key, subject, "key"), await _select(context, parameters)
    rows = await sample_values(
        context.reader, parameters.range, where, name, prefix=parameters.prefix, limit=parameters.limit, subject=subject
    )
    total, looked_at = (rows[0]["total"], rows[0]["looked_at"]) if rows else (0, 0)
    return ValuesAnswer(
        values=[_attribute_value(name, row) for row in rows],
        total=total,
        looked_at=looked_at,
        meta=await context.reader.meta(truncated=total > len(rows), resources=subject.resources),
    )


async def _select(context: RequestContext, parameters: AttributesParameters) -> SpanFilter | Condition:
    context.reader.note_expiry(parameters.signal, parameters.range.start)
    build = build_log_filter if parameters.signal == "logs" else build_span_filter
    return await build(context.reader, parameters.range, service=parameters.service)


def _attribute_value(name: SpanField | Attribute, row: Mapping[str, Any]) -> AttributeValue:
    value = row["value"]
    kind = value_type(name, row["letter"] + value)
    literal = None if row["is_cut"] else format_value(value, kind)
    return AttributeValue(value=value, type=kind, literal=literal, seen=row["seen"])


def parse_name(text: str, subject: Subject, parameter: str) -> SpanField | Attribute:
    """Parse a request parameter that names one field or attribute with values. Raises Problem."""
    try:
        names = parse_names(text, subject)
    except FilterError as error:
        raise filter_problem(parameter, error) from error
    if len(names) != 1 or (isinstance(names[0], SpanField) and not has_value(names[0])):
        raise invalid_parameter(parameter, "expected one attribute or field")
    return names[0]
