"""Translation of a filter's text to an SQL condition, after a look at which attributes exist in the database."""

from contextlib import suppress
from dataclasses import replace
from functools import partial
from itertools import compress, islice, pairwise

from spanhouse_storage import QueryCancelled, QueryTimeout, StoreError, StoreUnavailable
from spanhouse_storage.engine.write_counts import facts_of
from spanhouse_storage.semantics.conventions import URL_PATH

from spanhouse_query.filter_error import FilterError
from spanhouse_query.filters.ast import (
    IS_REQUEST,
    Attribute,
    Compare,
    Contains,
    Field,
    HasRelative,
    In,
    InTrace,
    Node,
    leaves,
    names_in,
    walk,
)
from spanhouse_query.filters.comparisons import TRACE_FIELDS
from spanhouse_query.filters.compile import ATTRIBUTE_MAPS, SERVICE_NAME, Condition, StoredAttributes, compile_filter
from spanhouse_query.filters.exception_events import asks_for_exception, find_exception_events
from spanhouse_query.filters.grammar import parse
from spanhouse_query.filters.lexer import FILTER, tokenize
from spanhouse_query.filters.literals import PATTERNS, parse_literal
from spanhouse_query.filters.log_lists import in_matching_minutes, may_have_lists, needs_whole_words
from spanhouse_query.filters.nested_values import NESTED_TYPES, parent_keys
from spanhouse_query.filters.search import Search
from spanhouse_query.filters.subject import LOG, SPAN, Subject
from spanhouse_query.filters.text_search import in_resource_sql, resource_pattern
from spanhouse_query.filters.trace_reach import find_index_rows, find_reach
from spanhouse_query.filters.values import Bindings
from spanhouse_query.filters.word_index import find_requirements, has_rare_token, narrow_search
from spanhouse_query.http_api.problems import invalid_parameter, query_too_large
from spanhouse_query.store_access.reader import FilterHint, Reader
from spanhouse_query.store_access.request_definition import RequestDefinition
from spanhouse_query.store_access.roles import read_roles
from spanhouse_query.store_access.time_range import TimeRange

_PATH_KEYS = ("http.route", *URL_PATH)
_SPAN_KEYS_SQL = """
SELECT groupUniqArray((scope, key, is_nested)) AS span_keys FROM attribute_keys
WHERE tenant = {tenant:String} AND key IN {keys:Array(String)}
"""
# The same, and names and types of attributes of resources.
_ALL_KEYS_SQL = f"""
SELECT
    groupUniqArrayArray(arrayFilter(pair -> has({{keys:Array(String)}}, pair.1),
        arrayZip(mapKeys(attributes), splitByString('', attribute_types)))) AS resource_keys,
    ({_SPAN_KEYS_SQL}) AS span_keys
FROM %s
WHERE tenant = {{tenant:String}}
"""
# The engine takes seconds to analyse more conditions, and fails in the end.
_MAX_CONDITIONS = 300
# The engine takes half a second for these: as many as four relations with & in a row stand for.
_MAX_RELATIVES = 32
# Each word reads all attributes again.
_MAX_WORDS = 32


async def filter_condition(reader: Reader, text: str, subject: Subject = SPAN) -> Condition:
    """Translate the filter in a parameter `q` to an SQL condition. Raises FilterError or Problem if it is invalid."""
    return await node_condition(reader, parse(text, subject), text, subject)


def report_readings(reader: Reader, search: Search, parameter: str = "q") -> Node:
    """Let the metadata of the response say how a search was read, and return its syntax tree."""
    for reading in search.readings:
        suggestions = [reading.alternative] if reading.alternative else []
        reader.add_hint(
            FilterHint(type="reading", parameter=parameter, message=reading.message, suggestions=suggestions)
        )
    return search.node


async def node_condition(
    reader: Reader,
    node: Node,
    text: str,
    subject: Subject = SPAN,
    *,
    prefix: str = "q",
    indexed_records: Condition | None = None,
    span_range: TimeRange | None = None,
) -> Condition:
    """Translate the syntax tree of a filter or TraceQL query to an SQL condition.

    text: the text of the query, to find the position of an error.
    prefix: start of the names of placeholders. Several conditions in an SQL statement need different ones.
    indexed_records: the time range and service in which indexes may narrow a search of the table `logs`.
    span_range: the time range of a search of spans, which then also finds their exceptions in log records.
    Raises Problem for an invalid regular expression or a query that is too large.
    """
    if len(list(islice(leaves(node), _MAX_CONDITIONS + 1))) > _MAX_CONDITIONS:
        raise query_too_large(f"a query can have at most {_MAX_CONDITIONS} conditions", parameter="q")
    if sum(isinstance(part, HasRelative) for part in walk(node)) > _MAX_RELATIVES:
        detail = f"a query can have at most {_MAX_RELATIVES} relations between spans, such as > or parent.x"
        raise query_too_large(f"{detail}; a relation with & counts the relations in its operands twice", parameter="q")
    if sum(isinstance(leaf, Contains) and leaf.form != "pair" for leaf in leaves(node)) > _MAX_WORDS:
        raise query_too_large(
            f"a search can have at most {_MAX_WORDS} words; put a longer text in double quotes", parameter="q"
        )
    for leaf in leaves(node):
        if isinstance(leaf, Compare) and leaf.operator in PATTERNS and not leaf.is_generated:
            # The group between the anchors can balance the parentheses of an invalid pattern, such as `a)|(b`.
            if leaf.written_pattern is not None:
                await _check_pattern(reader, text, leaf.written_pattern)
            await _check_pattern(reader, text, str(leaf.value))
    stored = replace(await read_stored_attributes(reader, node, subject), is_cluster=reader.store.layout.is_cluster)
    if subject is LOG:
        stored = replace(stored, resource_texts=await _resource_texts(reader, node))
    if span_range and any(map(asks_for_exception, leaves(node))):
        stored = replace(stored, exception_events=await find_exception_events(reader, span_range))
    if span_range and (owners := {part.owner for part in walk(node) if isinstance(part, InTrace) and part.owner}):
        reach = await find_reach(reader, span_range, only_roots=owners == {"root"})
        stored = replace(stored, spans_of_traces=reach)
    if span_range and any(Field(name) in names_in(node) for name in TRACE_FIELDS):
        stored = replace(stored, index_rows=await find_index_rows(reader, span_range))
    if subject is SPAN:
        return await _span_condition(reader, node, stored, span_range or reader.time_range, prefix)
    if indexed_records is None:
        return compile_filter(node, stored, subject, prefix=prefix)
    return await _indexed_condition(reader, node, stored, indexed_records, prefix)


async def _span_condition(
    reader: Reader, node: Node, stored: StoredAttributes, time_range: TimeRange, prefix: str
) -> Condition:
    """Return the condition of a filter on spans. Requests and workloads depend on the roles of services."""
    services, needs_requests = _list_services(node), IS_REQUEST in leaves(node)
    if not (services or needs_requests):
        return compile_filter(node, stored, prefix=prefix)
    roles = await read_roles(reader, time_range, may_be_old=not needs_requests)
    stored = replace(stored, stand_ins={name: names for name in services if (names := roles.stand_ins(name))})
    shows_sidecars, names_spans = any(map(roles.is_sidecar, services)), any(map(_names_spans, leaves(node)))
    definition = RequestDefinition(
        roles, shows_sidecars=shows_sidecars, counts_repeated=names_spans, namespace=f"{prefix}_"
    )
    if needs_requests:
        stored = replace(stored, is_request=definition.is_request_span)
    condition = compile_filter(node, stored, prefix=prefix)
    return Condition(condition.sql, {**condition.parameters, **definition.parameters})


def _names_spans(leaf: Node) -> bool:
    """Return whether a condition selects spans by name or path. These count even if they repeat another request."""
    match leaf:
        case Compare(left, "=", _) | In(left, _):
            return left == Field("operation") or (isinstance(left, Attribute) and left.key in _PATH_KEYS)
    return False


def _list_services(node: Node) -> set[str]:
    """Return the services that a filter selects by their names."""
    services: set[str] = set()
    for leaf in leaves(node):
        match leaf:
            case Compare(Field("service"), "=" | "!=", value):
                services.add(str(value))
            case In(Field("service"), values):
                services.update(map(str, values))
    return services


async def _indexed_condition(
    reader: Reader, node: Node, stored: StoredAttributes, records: Condition, prefix: str
) -> Condition:
    """Return the condition of a filter on logs, with those that let ClickHouse skip records by their words."""
    time_range = TimeRange(records.parameters["from"], records.parameters["to"])
    requirements = find_requirements(node, stored.resource_texts)
    narrow = partial(
        narrow_search, reader, time_range=time_range, requirements=requirements, has_rare_token=has_rare_token(node)
    )
    complete = compile_filter(node, stored, LOG, prefix=prefix)
    if not needs_whole_words(node):
        return await narrow(complete)
    indexed = compile_filter(node, replace(stored, has_lists=False), LOG, prefix=f"{prefix}i")
    if not await may_have_lists(reader, time_range):
        return await narrow(indexed)
    candidates = await narrow(records)
    sql = f"{in_matching_minutes(candidates.sql, indexed.sql, complete.sql)} AND {complete.sql}"
    return Condition(sql, candidates.parameters | indexed.parameters | complete.parameters)


async def _resource_texts(reader: Reader, node: Node) -> set[Contains]:
    texts = list({leaf for leaf in leaves(node) if isinstance(leaf, Contains) and leaf.form != "pair" and leaf.text})
    if not texts:
        return set()
    bind = Bindings()
    patterns = (bind(resource_pattern(leaf.text, is_wildcard=leaf.form == "wildcard")) for leaf in texts)
    matches = ", ".join(f"max({in_resource_sql(pattern)})" for pattern in patterns)
    sql = f"SELECT [{matches}] AS matches FROM {LOG.resources} WHERE tenant = {{tenant:String}}"
    (row,) = await reader.few_rows(sql, bind.parameters)
    return set(compress(texts, row["matches"]))


async def read_stored_attributes(reader: Reader, node: Node, subject: Subject) -> StoredAttributes:
    attributes = {name for name in names_in(node) if isinstance(name, Attribute)}
    if not attributes:
        return StoredAttributes()
    keys = sorted({key for attribute in attributes for key in (attribute.key, *parent_keys(attribute.key))})
    has_resources = any(attribute.scope in ("any", "resource") for attribute in attributes)
    sql = _ALL_KEYS_SQL % subject.resources if has_resources else _SPAN_KEYS_SQL
    (row,) = await reader.cached_rows([facts_of("attribute_keys"), facts_of(subject.resources)], sql, keys=keys)
    attribute_types = {(Attribute(scope, key), bool(is_nested)) for scope, key, is_nested in row["span_keys"]}
    attribute_types |= {
        (Attribute("resource", key), letter in NESTED_TYPES) for key, letter in row.get("resource_keys", [])
    }
    nested = {attribute for attribute, is_nested in attribute_types if is_nested}
    paths = {Attribute(parent.scope, key) for parent in nested for key in keys if key.startswith(f"{parent.key}.")}
    names = {attribute for attribute, _ in attribute_types} | paths
    service_types = {letter for key, letter in row.get("resource_keys", []) if key == SERVICE_NAME.key}
    return StoredAttributes(
        resource_keys={attribute.key for attribute in names if attribute.scope == "resource"},
        nested_attributes=nested | paths,
        paths=paths,
        absent_attributes={attribute for attribute in attributes - names if attribute.scope in ATTRIBUTE_MAPS},
        is_service_copied=subject is SPAN and service_types == {"s"},
    )


async def _check_pattern(reader: Reader, text: str, pattern: str) -> None:
    """Raise Problem (400) for an invalid regular expression. Only ClickHouse can check it, as its syntax is RE2."""
    try:
        # `match` does not compile patterns that it takes for plain text, and so accepts a stray `)`.
        await reader.rows("SELECT replaceRegexpOne('', {pattern:String}, '')", pattern=pattern)
    except StoreUnavailable, QueryTimeout, QueryCancelled:
        raise
    except StoreError as error:
        detail = f"{pattern!r} is not a regular expression in the syntax of RE2"
        raise invalid_parameter("q", detail, position=_position(text, pattern)) from error


def _position(text: str, pattern: str) -> int | None:
    """Return the position of a regular expression in a filter. Returns None for other languages, such as TraceQL."""
    with suppress(FilterError):
        for operator, token in pairwise(tokenize(text, FILTER)):
            literal = parse_literal(token) if operator.text in PATTERNS else None
            if literal and literal.value == pattern:
                return token.position
    return None
