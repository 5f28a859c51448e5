"""Translation of one filter to conditions on spans, log records, and the rows that repeat their text."""

import json
from collections.abc import Callable, Mapping, Set
from contextlib import suppress
from dataclasses import replace
from functools import partial

from spanhouse_calls.qualified_names import BROKER_MARK, NAMESPACE_MARK
from spanhouse_query.filters import LOG, SPAN, FilterError, Subject, parse, parse_search
from spanhouse_query.filters.ast import (
    IS_REQUEST,
    And,
    Attribute,
    Compare,
    Contains,
    Exists,
    Field,
    In,
    Node,
    Not,
    Or,
    leaves,
    names_in,
    walk,
)
from spanhouse_query.filters.comparisons import operation
from spanhouse_query.filters.compile import ATTRIBUTE_MAPS, StoredAttributes, compile_filter
from spanhouse_query.filters.fields import TEXT_COLUMNS
from spanhouse_query.filters.log_lines import sent_line_sql
from spanhouse_query.filters.nested_values import encodings, has_value_equal
from spanhouse_query.filters.operation_names import compare_operation
from spanhouse_query.filters.text_search import (
    contains_text,
    encoded_text_pattern,
    find_ids,
    in_attributes_sql,
    log_contains_text,
)
from spanhouse_query.filters.trace_names import split_owner
from spanhouse_query.filters.values import Bindings
from spanhouse_query.http_api.problems import invalid_body
from spanhouse_storage.deletion.selection import NOTHING, Selection
from spanhouse_storage.semantics.client_addresses import ADDRESS_KEYS

type Filters = Mapping[str, Node]
"""The reading of a filter for each signal to which it applies."""
SUBJECTS = {"traces": SPAN, "logs": LOG}

# SQL for all texts of a span or log record besides attributes, and for its maps of attributes with their types.
_SPAN_TEXTS = f"arrayConcat([{', '.join(TEXT_COLUMNS)}], events.name, links.trace_state)"
_LINE = sent_line_sql(otherwise="''")
_LOG_TEXTS = f"[body, {_LINE}, service, event_name, severity_text, scope_name, scope_version]"
_SPAN_MAPS = [", ".join(columns) for columns in ATTRIBUTE_MAPS.values()]
_LOG_MAPS = [", ".join(ATTRIBUTE_MAPS["instrumentation"])]
# The value of an exemplar's attribute `a` is protobuf. A text follows a tag and up to three bytes of length.
_EXEMPLAR_TEXT = "substring(a.2, 3 + (length(a.2) > 129) + (length(a.2) > 16386))"
_EXEMPLAR_VALUE_AS_LIST = "base64Encode(concat(char(length(a.2)), a.2))"


def parse_filters(text: str) -> Filters:
    """Parse a filter for spans and for log records. Raises Problem if it is valid for neither."""
    filters = _parse_all(partial(parse, is_exact=True), text) or _parse_all(partial(parse_search, is_exact=True), text)
    try:
        filters = filters or {"traces": parse_search(text, is_exact=True)}
    except FilterError as error:
        raise invalid_body(f"invalid filter: {error}", "where") from None
    if any(isinstance(leaf, Contains) and not leaf.text.strip() for node in filters.values() for leaf in leaves(node)):
        raise invalid_body("the filter searches for an empty text, which is in everything", "where")
    for node in filters.values():
        _refuse_negated_trace_names(node)
    # Which spans are requests depends on the roles of services, which a deletion does not read.
    filters = {signal: node for signal, node in filters.items() if IS_REQUEST not in leaves(node)}
    if not filters:
        raise invalid_body("a deletion cannot select by kind = request; name a kind such as server", "where")
    # As a missing attribute, the field of the other signal would make `not status = ok` select all log records.
    foreign = {Attribute("any", name) for name in {*SPAN.fields} ^ {*LOG.fields}}
    return {signal: node for signal, node in filters.items() if foreign.isdisjoint(names_in(node))} or filters


def _refuse_negated_trace_names(node: Node) -> None:
    """As a missing attribute, `not root.tenant.id = "acme"` would also select what a search for it leaves out."""
    negated_names = (name for part in walk(node) if isinstance(part, Not) for name in names_in(part))
    for name in negated_names:
        if isinstance(name, Attribute) and name.scope == "any" and split_owner(name.key):
            advice = f'for an attribute with this key, write span."{name.key}" or log."{name.key}"'
            raise invalid_body(f"a deletion cannot refer to other spans of a trace; {advice}", "where")


def select_filtered(tenant: str, filters: Filters, paths: Set[Attribute]) -> Selection:
    """Translate filters to SQL. paths: see `StoredAttributes`; for all keys, the SQL would be three times as long."""
    bind = Bindings("d")
    item_filters = dict(filters)
    if "logs" in filters:
        item_filters["logs"] = _include_renamed_members(filters["logs"])
    items = {signal: _compile(node, SUBJECTS[signal], bind, paths) for signal, node in item_filters.items()}
    spans, any_node = filters.get("traces"), next(iter(filters.values()))
    quotes = " OR ".join(
        " AND ".join(f"match(quotes, {bind(encoded_text_pattern(text))})" for text in texts)
        for texts in find_texts(filters)
    )
    return Selection(
        tenant=tenant,
        spans=items.get("traces", NOTHING),
        logs=items.get("logs", NOTHING),
        names=_implied(spans, partial(_in_names, bind)) if spans else NOTHING,
        resources=_implied(any_node, partial(_in_resource, bind, paths)),
        quotes=quotes or NOTHING,
        alert_labels=_implied(any_node, partial(_in_alert_labels, bind)),
        series=_select_series(any_node, bind),
        exemplars=_implied(any_node, partial(_in_exemplar, bind)),
        addresses=_implied(spans, partial(_in_flood, bind)) if spans else NOTHING,
        parameters=bind.parameters,
    )


def _include_renamed_members(node: Node) -> Node:
    """Let `user = "ann"` also select a line whose member is stored as `user_extracted`. Negations stay as they are."""
    match node:
        case And(operands) | Or(operands):
            return replace(node, operands=tuple(map(_include_renamed_members, operands)))
        case Compare(Attribute("any" | "log", key), "=" | "=~") | In(Attribute("any" | "log", key)):
            return Or((node, replace(node, left=Attribute("log", f"{key}_extracted"))))
    return node


def find_texts(filters: Filters) -> list[tuple[str, ...]]:
    """Return the words and values that a filter looks for: alternatives, each with the texts that it requires."""
    return list(dict.fromkeys(texts for node in filters.values() for texts in _texts(node)))


def _texts(node: Node) -> list[tuple[str, ...]]:
    match node:
        case Contains(value) | Compare(Attribute() | Field("body"), "=", value) if value and value is not True:
            return [(_as_text(value),)]
        case In(left, values):
            return [texts for value in values for texts in _texts(Compare(left, "=", value))]
        case Or(operands):
            return [texts for operand in operands for texts in _texts(operand)]
        case And(operands):
            parts = [alternatives for operand in operands if (alternatives := _texts(operand))]
            required = tuple(text for alternatives in parts if len(alternatives) == 1 for text in alternatives[0])
            choices = [(*required, *texts) for alternatives in parts if len(alternatives) > 1 for texts in alternatives]
            return choices or ([required] if required else [])
    return []


def _parse_all(parse_for: Callable[[str, Subject], Node], text: str) -> dict[str, Node]:
    filters = {}
    for signal, subject in SUBJECTS.items():
        with suppress(FilterError):
            filters[signal] = parse_for(text, subject)
    return filters


def _compile(node: Node, subject: Subject, bind: Bindings, paths: Set[Attribute]) -> str:
    """Compile without the shortcuts from `attribute_keys`, whose rows expire before the copies of important traces."""
    keys = {name.key for name in names_in(node) if isinstance(name, Attribute)}
    nested = {Attribute(scope, key) for scope in subject.scopes for key in keys}
    attributes = StoredAttributes(keys, nested, paths=paths)
    search = partial(contains_anywhere, subject)
    condition = compile_filter(node, attributes, subject, prefix=f"f{len(bind.parameters)}_", search=search)
    bind.parameters |= condition.parameters
    return condition.sql


def contains_anywhere(subject: Subject, text: str, bind: Bindings) -> str:
    """Return the condition for a text in any stored place and spelling. A search leaves some out, to be faster."""
    pattern = bind(encoded_text_pattern(text))
    texts, maps = (_LOG_TEXTS, _LOG_MAPS) if subject is LOG else (_SPAN_TEXTS, _SPAN_MAPS)
    in_attributes = in_attributes_sql(text, pattern, bind, with_bytes=True)
    in_resource = _text_in_resource(text, pattern, bind)
    resources = f"SELECT id FROM {subject.resources} WHERE tenant = {{tenant:String}} AND {in_resource}"
    conditions = [
        f"resource_id IN ({resources})",
        f"arrayExists(x -> match(x, {pattern}), {texts})",
        in_attributes,
        *(f"arrayExists((attributes, attribute_types) -> {in_attributes}, {columns})" for columns in maps),
    ]
    if find_ids(text):
        conditions.append((log_contains_text if subject is LOG else contains_text)(text, bind))
    return f"({' OR '.join(conditions)})"


def _text_in_resource(text: str, pattern: str, bind: Bindings) -> str:
    return f"({in_attributes_sql(text, pattern, bind, with_bytes=True)} OR match(schema_url, {pattern}))"


def _implied(node: Node, translate: Callable[[Node], str]) -> str:
    """Return the condition that a filter is true, whatever the values are that `translate` does not know."""
    if not isinstance(node, And | Or):
        return translate(node)
    parts = [_implied(operand, translate) for operand in node.operands]
    if (any if isinstance(node, And) else all)(part == NOTHING for part in parts):
        return NOTHING
    return f"({(' AND ' if isinstance(node, And) else ' OR ').join(parts)})"


def _in_names(bind: Bindings, node: Node) -> str:
    match node:
        case Contains(text):
            names = "arrayPushBack(other_names, ifNull(operation_name, ''))"
            marks = bind(f"{BROKER_MARK}|{NAMESPACE_MARK}")  # their words come from Spanhouse, not from the data
            unmarked = f"replaceRegexpAll(x, {marks}, char(31))"
            return f"arrayExists(x -> match({unmarked}, {bind(encoded_text_pattern(text))}), {names})"
        case Compare(Field("service"), operator, value):
            return f"ifNull({operation('service_name', operator, bind(value))}, false)"
        case Compare(Field("operation"), operator, value):
            return f"ifNull({compare_operation(operator, bind(value), 'operation_name', 'request_name')}, false)"
        case In(Field("service"), values):
            return f"has({bind(list(values), 'Array(String)')}, service_name)"
        case In(Field("operation"), values):
            names = bind(list(values), "Array(String)")
            return f"(has({names}, operation_name) OR request_name != '' AND has({names}, request_name))"
    return NOTHING


def _in_resource(bind: Bindings, paths: Set[Attribute], node: Node) -> str:
    # A resource has the columns `attributes` and `attribute_types`, as a log record does.
    paths = {Attribute("log", path.key) for path in paths if path.scope == "resource"}
    match node:
        case Contains(text):
            return _text_in_resource(text, bind(encoded_text_pattern(text)), bind)
        case Compare(Attribute("any" | "resource", key)) | In(Attribute("any" | "resource", key)):
            return _compile(replace(node, left=Attribute("log", key)), LOG, bind, paths)
        case Exists(Attribute("any" | "resource", key)):
            return _compile(Exists(Attribute("log", key)), LOG, bind, paths)
    return NOTHING


def _select_series(node: Node, bind: Bindings) -> str:
    """Select the series whose labels satisfy a filter. A service alone selects none; `--service` does that."""

    def in_series(leaf: Node) -> str:
        if isinstance(leaf, Compare | In) and leaf.left == Field("service"):
            return _compile(leaf, LOG, bind, paths=set())
        return _in_labels(bind, leaf)

    condition = _implied(node, in_series)
    labels = " OR ".join(_in_labels(bind, leaf) for leaf in leaves(node)) if condition != NOTHING else NOTHING
    return f"({condition} AND ({labels}))"


def _in_labels(bind: Bindings, node: Node) -> str:
    """Return the condition for the labels of a series or of its resource. A missing label satisfies nothing."""
    match node:
        case Contains(text):
            pattern = bind(encoded_text_pattern(text))
            in_names = f"arrayExists(x -> match(x, {pattern}), [metric::String, description, scope_name])"
            own = f"{in_attributes_sql(text, pattern, bind, with_bytes=True)} OR {in_names}"
        case Compare(Attribute("any" | "resource" as scope), "=" | "=~") | In(Attribute("any" | "resource" as scope)):
            own = _in_resource(bind, set(), node) if scope == "any" else NOTHING  # a series has the same columns
        case Exists(Attribute("any" | "resource" as scope)):
            own = _in_resource(bind, set(), node) if scope == "any" else NOTHING
        case _:
            return NOTHING
    resources = f"SELECT id FROM resources WHERE tenant = {{tenant:String}} AND {_in_resource(bind, set(), node)}"
    return f"({own} OR resource_id IN ({resources}))"


def _in_alert_labels(bind: Bindings, node: Node) -> str:
    match node:
        case Contains(text):
            return f"match(alert_labels, {bind(encoded_text_pattern(text))})"
        case Compare(Attribute("any" | "resource", key), "=", value):
            names = (key, key.replace(".", "_"))  # PromQL has both
            pairs = [f"{json.dumps(name)}:{json.dumps(_as_text(value))}" for name in names]
            return f"multiSearchAny(alert_labels, {bind(pairs, 'Array(String)')})"
        case In(left, values):
            return _implied(Or(tuple(Compare(left, "=", value) for value in values)), partial(_in_alert_labels, bind))
    return NOTHING


def _in_exemplar(bind: Bindings, node: Node) -> str:
    match node:
        case Contains(text):
            return f"arrayExists(a -> match(concat(a.1, ' ', a.2), {bind(encoded_text_pattern(text))}), e.attributes)"
        case Compare(Attribute("any", key), "=", value):
            return _in_exemplar(bind, In(Attribute("any", key), (value,)))
        case In(Attribute("any", key), values):
            texts = dict.fromkeys(text for value in values for text in (_as_text(value), str(value)))  # 7 and 7.0
            encoded_values = [encoding for text in texts for encoding in encodings(text)]
            condition = has_value_equal(_EXEMPLAR_VALUE_AS_LIST, bind(encoded_values, "Array(String)"))
        case Compare(Attribute("any", key), "=~", value):
            condition = operation(_EXEMPLAR_TEXT, "=~", bind(value))
        case Exists(Attribute("any", key)):
            condition = "true"
        case _:
            return NOTHING
    return f"arrayExists(a -> a.1 = {bind(key)} AND {condition}, e.attributes)"


def _as_text(value: object) -> str:
    """Return a value as programs write it. The parser makes a float of each number."""
    if isinstance(value, float) and value.is_integer():
        return str(int(value))
    return json.dumps(value) if isinstance(value, bool) else str(value)


def _in_flood(bind: Bindings, node: Node) -> str:
    # A series has the columns `service`, `attributes` and `attribute_types`, as a log record does.
    address = Attribute("log", "address")
    match node:
        case Contains(text):
            return f"match(attributes['address'], {bind(encoded_text_pattern(text))})"
        case Compare(Attribute("any" | "span", key)) | In(Attribute("any" | "span", key)) if key in ADDRESS_KEYS:
            return _compile(replace(node, left=address), LOG, bind, paths=set())
        case Exists(Attribute("any" | "span", key)) if key in ADDRESS_KEYS:
            return _compile(Exists(address), LOG, bind, paths=set())
        case Compare(Field("service")) | In(Field("service")):
            return _compile(node, LOG, bind, paths=set())
    return NOTHING
