"""Endpoints of Tempo's API that list names and values of attributes, so that Grafana can complete queries."""

import re
from collections.abc import Sequence

from spanhouse_query.compat.tempo.answers import TagNames, TagScope, TagScopes, TagValues, TypedValue, TypedValues
from spanhouse_query.compat.tempo.parameters import TagsParameters, ValuesParameters
from spanhouse_query.filters import FilterError
from spanhouse_query.filters.ast import IS_ROOT, And, Attribute, Everything, Field, InTrace, Node, Or
from spanhouse_query.filters.lexer import TRACEQL, tokenize
from spanhouse_query.filters.literals import KINDS, STATUSES
from spanhouse_query.filters.span_filter import build_span_filter
from spanhouse_query.filters.traceql import MetricsCalculation, MetricsQuery, SearchQuery, parse
from spanhouse_query.filters.traceql.names import INTRINSICS, parse_name
from spanhouse_query.filters.values import has_value
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.problems import filter_problem, invalid_parameter
from spanhouse_query.traces.attribute_sample import SAMPLE_SIZE, query_sample, sample_values

_TYPES = {"i": "int", "b": "bool", "d": "float"}
# Fields of the trace, and those of its root that they come from.
_ROOT_FIELDS = {Field("root_service"): Field("service"), Field("root_operation"): Field("operation")}
_WORDS = {Field("kind"): KINDS, Field("sent_status"): STATUSES}

# Closing quotes are optional. Otherwise, each quote within an unfinished string would start a search to its end.
_CONDITION = re.compile(r"""(?:"(?:[^"\\]|\\.)*"?|`[^`]*`?|[^&{}])+""")
_ALTERNATIVE_OR_NEGATED_GROUP = re.compile(r"\|\||!\s*\(")
_COMPARISON = re.compile("[=<>~]")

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
        WHERE tenant = {{tenant:String}} AND last_seen >= fromUnixTimestamp64Nano({{since:Int64}}, 'UTC') AND %s
    ) AS resource
FROM (SELECT attributes, events, links, scope_attributes FROM spans_v2 WHERE %s LIMIT {SAMPLE_SIZE})
"""


async def tempo_tags(context: RequestContext, parameters: TagsParameters) -> TagNames:
    scopes = (await tempo_tags_v2(context, parameters)).scopes
    return TagNames(tagNames=sorted({tag for scope in scopes for tag in scope.tags}))


async def tempo_tags_v2(context: RequestContext, parameters: TagsParameters) -> TagScopes:
    """Answer with the attributes of a sample of spans, and of their resources, or of all active ones without `q`."""
    tags: dict[str, Sequence[str]] = {"intrinsic": [*INTRINSICS]}
    if parameters.scope != "intrinsic":
        node = _selected_spans(parameters.q)
        where = await build_span_filter(context.reader, parameters.range, node, q=parameters.q)
        resources = "true"
        if node != Everything():
            resources = f"id IN (SELECT resource_id FROM spans_v2 PREWHERE {where.sql} LIMIT {SAMPLE_SIZE})"
        bound = {**where.parameters, "since": parameters.range.start}
        (names,) = await query_sample(context.reader, parameters.range, NAMES_SQL % (resources, where.sql), bound)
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
        raise filter_problem("tag", error) from error
    if name is None:
        detail = f"tag {parameters.tag!r} is not a name in TraceQL, such as resource.service.name or status"
        raise invalid_parameter("tag", detail)
    default = "keyword" if name in _WORDS else "string"
    values = await _values(context, parameters, name)
    return TypedValues(tagValues=[TypedValue(type=_TYPES.get(value[0], default), value=value[1:]) for value in values])


async def _values(context: RequestContext, parameters: ValuesParameters, name: Field | Attribute) -> list[str]:
    """Return the values of a field or attribute. Each is a string that begins with a letter for its type."""
    node = _selected_spans(parameters.q)
    if name in _WORDS and node == Everything():
        return [f"s{word}" for word in _WORDS[name]]
    if name in _ROOT_FIELDS:
        name = _ROOT_FIELDS[name]
        node = IS_ROOT if node == Everything() else And((IS_ROOT, InTrace(node)))
    if isinstance(name, Field) and not has_value(name):
        return []
    where = await build_span_filter(context.reader, parameters.range, node, q=parameters.q)
    rows = await sample_values(context.reader, parameters.range, where, name, limit=parameters.limit)
    return [row["letter"] + row["value"] for row in rows if not row["is_cut"]]


def _selected_spans(text: str | None) -> Node:
    """Return the condition on spans in a query. Editors send unfinished ones, whose complete conditions count."""
    text = text or "{}"
    if node := _parse_spans(text):
        return node
    # Each condition is only known to be required in a single spanset without alternatives and negated groups.
    if text.count("{") > 1 or _ALTERNATIVE_OR_NEGATED_GROUP.search(text):
        return Everything()
    # A name alone is valid as a test for true, but here it is a condition that the user has only begun.
    comparisons = filter(_COMPARISON.search, _CONDITION.findall(text))
    conditions = [node for part in comparisons if (node := _parse_spans(f"{{{part}}}"))]
    return And(tuple(conditions)) if conditions else Everything()


def _parse_spans(text: str) -> Node | None:
    try:
        return _spans_of(parse(text))
    except FilterError:
        return None


def _spans_of(query: SearchQuery | MetricsQuery | MetricsCalculation) -> Node:
    if not isinstance(query, MetricsCalculation):
        return query.spans
    metrics = [operand for operand in (query.left, query.right) if not isinstance(operand, int | float)]
    return Or(tuple(map(_spans_of, metrics)))
