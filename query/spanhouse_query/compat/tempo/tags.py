"""Endpoints of Tempo's API that list names and values of attributes, so that Grafana can complete queries."""

from __future__ import annotations

from collections.abc import Sequence

from spanhouse_query.compat.tempo.answers import TagNames, TagScope, TagScopes, TagValues, TypedValue, TypedValues
from spanhouse_query.compat.tempo.parameters import TagsParameters, ValuesParameters
from spanhouse_query.filters import FilterError
from spanhouse_query.filters.ast import IS_ROOT, And, Attribute, Everything, Field, Node
from spanhouse_query.filters.lexer import TRACEQL, tokenize
from spanhouse_query.filters.literals import KINDS, STATUSES
from spanhouse_query.filters.span_filter import build_span_filter
from spanhouse_query.filters.traceql import SearchQuery, parse
from spanhouse_query.filters.traceql.names import INTRINSICS, parse_name
from spanhouse_query.filters.values import has_value
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.problems import invalid_parameter
from spanhouse_query.store_access.time_range import SPANS_IN_RANGE, range_parameters
from spanhouse_query.traces.attribute_sample import SAMPLE_SIZE, query_sample, sample_values

_TYPES = {"i": "int", "b": "bool", "d": "float"}
# Fields of the trace, and those of its root that they come from.
_ROOT_FIELDS = {Field("root_service"): Field("service"), Field("root_operation"): Field("operation")}
_WORDS = {Field("kind"): KINDS, Field("status"): STATUSES}

_SCOPES = ("span", "event", "link", "instrumentation", "resource")
NAMES_SQL = f"""
SELECT
    count() AS looked_at,
    groupUniqArrayArray(mapKeys(attributes)) AS span,
    groupUniqArrayArray(arrayFlatten(arrayMap(e -> mapKeys(e.attributes), events))) AS event,
    groupUniqArrayArray(arrayFlatten(arrayMap(l -> mapKeys(l.attributes), links))) AS link,
    groupUniqArrayArray(mapKeys(scope_attributes)) AS instrumentation,
    (
        SELECT groupUniqArrayArray(mapKeys(attributes)) FROM resources
        WHERE tenant = {{tenant:String}} AND last_seen >= fromUnixTimestamp64Nano({{since:Int64}}, 'UTC')
    ) AS resource
FROM (SELECT attributes, events, links, scope_attributes FROM all_spans WHERE {SPANS_IN_RANGE} LIMIT {SAMPLE_SIZE})
"""


async def tempo_tags(context: RequestContext, parameters: TagsParameters) -> TagNames:
    scopes = (await tempo_tags_v2(context, parameters)).scopes
    return TagNames(tagNames=sorted({tag for scope in scopes for tag in scope.tags}))


async def tempo_tags_v2(context: RequestContext, parameters: TagsParameters) -> TagScopes:
    """Answer with the attributes of a sample of spans, and of all resources that were active in the time range."""
    tags: dict[str, Sequence[str]] = {"intrinsic": [*INTRINSICS]}
    if parameters.scope != "intrinsic":
        bound = {**range_parameters(parameters.range), "since": parameters.range.start}
        (names,) = await query_sample(context.reader, parameters.range, NAMES_SQL, bound)
        tags |= {scope: names[scope] for scope in _SCOPES}
    return TagScopes(
        scopes=[
            TagScope(name=scope, tags=sorted(names)[: parameters.limit])
            for scope, names in sorted(tags.items())
            if names and parameters.scope in (scope, "none")
        ]
    )


async def tempo_tag_values(context: RequestContext, parameters: ValuesParameters) -> TagValues:
    """Answer for a field, or an attribute of any scope, whose name has no leading dot here."""
    name = Field(INTRINSICS[parameters.tag]) if parameters.tag in INTRINSICS else Attribute("any", parameters.tag)
    return TagValues(tagValues=[value[1:] for value in await _values(context, parameters, name)])


async def tempo_tag_values_v2(context: RequestContext, parameters: ValuesParameters) -> TypedValues:
    try:
        name = parse_name(tokenize(parameters.tag, TRACEQL)[0])
    except FilterError as error:
        raise invalid_parameter("tag", str(error)) from error
    if name is None:
        detail = f"tag {parameters.tag!r} is not a name in TraceQL, such as resource.service.name or status"
        raise invalid_parameter("tag", detail)
    default = "keyword" if name in _WORDS else "string"
    values = await _values(context, parameters, name)
    return TypedValues(tagValues=[TypedValue(type=_TYPES.get(value[0], default), value=value[1:]) for value in values])


async def _values(context: RequestContext, parameters: ValuesParameters, name: Field | Attribute) -> list[str]:
    """Return the values of a field or attribute. Each is a string that begins with a letter for its type."""
    if name in _WORDS:
        return [f"s{word}" for word in _WORDS[name]]
    node = _selected_spans(parameters.q)
    if name in _ROOT_FIELDS:
        name, node = _ROOT_FIELDS[name], And((node, IS_ROOT))
    if isinstance(name, Field) and not has_value(name):
        return []
    where = await build_span_filter(context.reader, parameters.range, node, q=parameters.q)
    rows = await sample_values(context.reader, parameters.range, where, name, limit=parameters.limit)
    return [row["letter"] + row["value"] for row in rows if not row["is_cut"]]


def _selected_spans(text: str | None) -> Node:
    """Return the condition on spans in a query, or one for all spans while users have not finished the query."""
    try:
        query = parse(text or "{}")
    except FilterError:
        return Everything()
    return query.spans if isinstance(query, SearchQuery) else Everything()
