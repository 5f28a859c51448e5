"""Compiler from the syntax tree of a filter to an SQL condition on spans, log records or series of metrics."""

from collections.abc import Callable, Mapping, Sequence, Set
from dataclasses import dataclass, replace
from dataclasses import field as dataclass_field
from functools import cache
from typing import Any

from spanhouse_storage.semantics.span_columns import HAS_FAILED, IS_ERROR

from spanhouse_query.filters.ast import (
    IS_REQUEST,
    And,
    Attribute,
    Compare,
    CompareTerms,
    Contains,
    Everything,
    Exists,
    Field,
    HasRelative,
    In,
    InGroup,
    InTrace,
    Node,
    Not,
    Operator,
    Or,
    Value,
    depends_on_others,
)
from spanhouse_query.filters.comparisons import Comparisons, operation
from spanhouse_query.filters.exception_events import asks_for_exception, has_exception_event
from spanhouse_query.filters.fields import COLUMNS
from spanhouse_query.filters.log_fields import compare_log_field, moved_member
from spanhouse_query.filters.nested_values import member_at
from spanhouse_query.filters.related_spans import has_ancestor, has_relative, in_trace, isolate_subquery
from spanhouse_query.filters.span_groups import GroupStage, in_groups
from spanhouse_query.filters.subject import LOG, SPAN, Subject
from spanhouse_query.filters.text_search import (
    contains_text,
    in_resource_sql,
    log_contains_pair,
    log_contains_text,
    resource_pattern,
)
from spanhouse_query.filters.trace_reach import INDEX_NEAR_RANGE
from spanhouse_query.filters.values import EVENT_NAME, Bindings, number_of, value_of
from spanhouse_query.store_access.compute_budget import ComputationTooLarge
from spanhouse_query.store_access.time_range import SPANS_IN_RANGE

type TextSearch = Callable[[str, Bindings], str]

_FALSE = "false"
_LEVELS_PER_VIEW = 4  # a view has a cost too, which usual filters avoid
_MAX_CLUSTER_LEVELS = 8  # there, each further level doubles the time of the analysis
SERVICE_NAME = Attribute("resource", "service.name")
# Maps and their types, for attributes of something that a span has, possibly several times.
ATTRIBUTE_MAPS = {
    "event": ("events.attributes", "events.attribute_types"),
    "link": ("links.attributes", "links.attribute_types"),
    "instrumentation": ("[scope_attributes]", "[scope_attribute_types]"),
}


@dataclass(frozen=True, slots=True)
class Condition:
    """SQL condition with the values of its placeholders, except {tenant:String}, which must be bound too."""

    sql: str
    parameters: dict[str, Any]


@dataclass(frozen=True, slots=True)
class StoredAttributes:
    """Which attributes exist in the database, so that an SQL condition reads only tables that have them.

    resource_keys: keys of the attributes of resources.
    nested_attributes: attributes that have lists or maps among their values.
    absent_attributes: attributes that no event, link or instrumentation scope has.
    is_service_copied: whether the column `service` repeats SERVICE_NAME of all resources that have a name.
    resource_texts: the plain texts that resources of log records contain.
    has_lists: whether log records may have lists or maps.
    paths: those of `nested_attributes` whose key may be a path into a map.
    exception_events: SQL from `find_exception_events`. The condition then needs {from} and {to}.
    spans_of_traces: SQL for the spans that `root.` and `trace.` refer to. index_rows: for the fields of whole traces.
    is_request: SQL for `kind = request`. stand_ins: by workload, the sidecars whose spans stand for it.
    is_cluster: whether subqueries go to shards, which get them without views.
    """

    resource_keys: Set[str] = frozenset()
    nested_attributes: Set[Attribute] = frozenset()
    absent_attributes: Set[Attribute] = frozenset()
    is_service_copied: bool = False
    resource_texts: Set[Contains] = frozenset()
    has_lists: bool = True
    paths: Set[Attribute] = frozenset()
    exception_events: str | None = None
    spans_of_traces: str = SPANS_IN_RANGE
    index_rows: str = INDEX_NEAR_RANGE
    is_request: str = _FALSE
    is_cluster: bool = False
    stand_ins: Mapping[str, Sequence[str]] = dataclass_field(default_factory=dict)


def compile_filter(
    node: Node,
    attributes: StoredAttributes,
    subject: Subject = SPAN,
    *,
    prefix: str = "q",
    search: TextSearch | None = None,
) -> Condition:
    """Translate the syntax tree of a filter to an SQL condition.

    prefix: start of the names of all placeholders in the SQL condition.
    search: translates a plain text, instead of the usual search of the subject.
    """
    bind = Bindings(prefix)
    return Condition(_Compiler(bind, attributes, subject, search).compile(node), bind.parameters)


class _Compiler:
    def __init__(
        self, bind: Bindings, attributes: StoredAttributes, subject: Subject, search: TextSearch | None
    ) -> None:
        self._bind = bind
        self._attributes = attributes
        self._subject = subject
        self._search = search
        self._depth = 0
        self._compare = Comparisons(bind, attributes.index_rows)

    def compile(self, node: Node) -> str:
        sql = self._node(node)
        if (events := self._attributes.exception_events) and asks_for_exception(node):
            return f"({sql} OR {has_exception_event(events, self._exception_event(node))})"
        return sql

    def _exception_event(self, leaf: Node) -> str:
        """Translate a condition on the events of a span to one on a log record."""
        match leaf:
            case Compare(Field(), operator, value):
                return f"arrayExists(x -> {operation('x', operator, self._bind(value))}, ['exception', {EVENT_NAME}])"
            case Compare(Attribute(_, key)) | In(Attribute(_, key)):
                leaf = replace(leaf, left=Attribute("log", key))
            case Exists(Attribute(_, key)):
                leaf = Exists(Attribute("log", key))
        return _Compiler(self._bind, StoredAttributes(), LOG, None).compile(leaf)

    def _node(self, node: Node) -> str:
        match node:
            case And():
                return f"({' AND '.join(self._conjunction(conjuncts(node)))})"
            case Or(operands):
                possible = [sql for operand in operands if (sql := self.compile(operand)) != _FALSE]
                return f"({' OR '.join(possible)})" if possible else _FALSE
            case Not(operand):
                return f"NOT ({self.compile(operand)})"
            case Everything():
                return "true"
            case Contains(text):
                return self._search(text, self._bind) if self._search else self._text(node)
            case InTrace(operand, owner):
                spans = self._attributes.spans_of_traces if owner else SPANS_IN_RANGE
                return self._nested(operand, lambda condition: in_trace(condition, spans))
            case HasRelative("ancestor"):
                return self._ancestor(node, [])
            case HasRelative(relative, operand):
                return self._nested(operand, lambda condition: has_relative(relative, condition))
            case InGroup():
                return self._group(node)
            case CompareTerms():
                return self._compare.terms(node)
            case Exists(attribute):
                return self._exists(attribute)
            case In(Attribute() as attribute, values):
                return self._attribute(
                    attribute,
                    lambda key: self._compare.attribute_in(key, values),
                    lambda text: f"({' OR '.join(self._compare.list_or_map(text, '=', value) for value in values)})",
                )
            case In(Field() as field, values) if self._is_log_field(field):
                return self.compile(Or(tuple(Compare(field, "=", value) for value in values)))
            case Compare(Field(name) as field, operator, value) if self._is_log_field(field):
                return compare_log_field(name, operator, str(value), self._bind)
            case Compare() if node == IS_REQUEST:
                return self._attributes.is_request
            case Compare(Field("service") as service, "=", str(name)) if name in self._attributes.stand_ins:
                return self._node(In(service, (name,)))
            case Compare(Field("service") as service, "!=", str(name)) if name in self._attributes.stand_ins:
                return f"NOT ({self._node(In(service, (name,)))})"
            case Compare(Field("status"), "=" | "!=" as operator, "error"):
                # A request also fails with GraphQL.
                has_failed = IS_ERROR if self._attributes.is_request == _FALSE else HAS_FAILED
                return has_failed if operator == "=" else f"NOT {has_failed}"
            case Compare(Field("status"), operator, value):
                return self._compare.field("sent_status", operator, value)
            case In(Field("status") as status, values):
                return self._node(Or(tuple(Compare(status, "=", value) for value in values)))
            case In(Field("service"), values):
                sidecars = (name for value in values for name in self._attributes.stand_ins.get(str(value), ()))
                return self._compare.field_in("service", (*values, *sidecars))
            case In(Field(name), values):
                return self._compare.field_in(name, values)
            case Compare(Attribute() as attribute, "=", str(value)) if self._is_service(attribute, value):
                return self._compare.field("service", "=", value)
            case Compare(Attribute() as attribute, operator, value):
                return self._attribute(
                    attribute,
                    lambda key: self._compare.attribute(key, operator, value),
                    lambda text: self._compare.list_or_map(text, operator, value),
                    self._column(attribute, operator, value),
                    needs_key=operator not in ("=", "=~"),
                )
            case Compare(Field(name), operator, value):
                return self._compare.field(name, operator, value)
        raise AssertionError(node)

    def _text(self, node: Contains) -> str:
        is_wildcard = node.form == "wildcard"
        if self._subject is not LOG:
            return contains_text(node.text, self._bind, is_wildcard=is_wildcard)
        if node.form == "pair":
            return log_contains_pair(node.text, self._bind)
        has_lists = self._attributes.has_lists
        in_record = log_contains_text(node.text, self._bind, is_wildcard=is_wildcard, has_lists=has_lists)
        if node not in self._attributes.resource_texts:  # the alternative would make the index of words useless
            return in_record
        pattern = self._bind(resource_pattern(node.text, is_wildcard=is_wildcard))
        return f"({in_record} OR {self._in_resources(in_resource_sql(pattern))})"

    def _in_resources(self, condition: str) -> str:
        table = self._subject.resources
        return f"resource_id IN (SELECT id FROM {table} WHERE tenant = {{tenant:String}} AND {condition})"

    def _conjunction(self, operands: Sequence[Node]) -> list[str]:
        """Translate operands of `and`. Ancestors are read only for spans that satisfy conditions on the span itself."""
        own = self._own_conditions(operands)
        return [*own, *(self._other(operand, own) for operand in operands if depends_on_others(operand))]

    def _own_conditions(self, operands: Sequence[Node]) -> list[str]:
        return [self.compile(operand) for operand in operands if not depends_on_others(operand)]

    def _other(self, node: Node, own: Sequence[str]) -> str:
        match node:
            case HasRelative("ancestor"):
                return self._ancestor(node, own)
            case Not(HasRelative("ancestor") as relative):
                return f"NOT ({self._ancestor(relative, own)})"
            case _:
                return self.compile(node)

    def _ancestor(self, node: HasRelative, own: Sequence[str]) -> str:
        """Return an SQL condition that an ancestor of the span satisfies `node.operand`.

        Ancestors are read only in traces where a span satisfies those parts of the operand that concern the span
        itself. Only these parts are repeated: with all of them, each relation of a chain would double the length of the
        SQL.
        own: SQL conditions on the span whose ancestors are read.
        """
        likely = in_trace(" AND ".join(self._own_conditions(conjuncts(node.operand))) or "true")
        return self._nested(node.operand, lambda condition: has_ancestor(condition, " AND ".join([*own, likely])))

    def _nested(self, operand: Node, relate: Callable[[str], str]) -> str:
        """Translate a condition that has its operand in a subquery. relate: makes its SQL from that of the operand."""
        self._depth += 1
        if self._attributes.is_cluster and self._depth > _MAX_CLUSTER_LEVELS:
            raise ComputationTooLarge(f"on a cluster, conditions on other spans can nest {_MAX_CLUSTER_LEVELS} levels")
        sql = relate(self.compile(operand))
        is_isolated = self._depth % _LEVELS_PER_VIEW == 0 and not self._attributes.is_cluster
        self._depth -= 1
        return isolate_subquery(sql) if is_isolated else sql

    def _group(self, node: InGroup) -> str:
        """Translate an aggregate together with the stages of its pipeline before it."""
        stages: list[GroupStage] = []
        value = cache(lambda name: value_of(name, self._bind))
        number = cache(lambda name: number_of(name, self._bind))
        group: InGroup | None = node
        while group:
            conditions = conjuncts(group.operand)
            earlier = next((condition for condition in conditions if isinstance(condition, InGroup)), None)
            others = tuple(condition for condition in conditions if condition is not earlier)
            stages.append(
                GroupStage(
                    condition=self.compile(And(others)) if others else "true",
                    keys=tuple(map(value, dict.fromkeys(group.by))),
                    function=group.aggregate.function,
                    argument=number(group.aggregate.of) if group.aggregate.of else "1",
                    operator=group.operator,
                    threshold=self._bind(group.value, "Float64"),
                )
            )
            group = earlier
        return in_groups(stages[::-1])

    def _is_log_field(self, field: Field) -> bool:
        return self._subject is LOG and field.name not in COLUMNS

    def _is_service(self, attribute: Attribute, value: str) -> bool:
        """Return whether the column `service` can replace a subquery on resources. Unnamed ones have a default."""
        return self._attributes.is_service_copied and attribute == SERVICE_NAME and value not in ("", "unknown_service")

    def _exists(self, attribute: Attribute) -> str:
        in_keys = ""
        is_only_in_span = attribute.scope in ("span", "any") and attribute.key not in self._attributes.resource_keys
        if self._subject is SPAN and is_only_in_span:
            # Because of the index on values, `mapContains` reads them too, which takes five times as long.
            in_keys = f"has(attributes.keys, {self._bind(attribute.key)})"
        return self._attribute(
            attribute, lambda key: f"mapContains(attributes, {key})", lambda _: "true", in_keys, needs_key=True
        )

    def _column(self, attribute: Attribute, operator: Operator, value: Value) -> str:
        """Return an SQL condition that reads an attribute from its own column, which is faster.

        Returns an empty text if there is no such column, or if spans without the attribute could satisfy the condition.
        """
        column = self._subject.columns.get(attribute.key) if attribute.scope in ("span", "any") else None
        if column is None or isinstance(value, bool) or (isinstance(value, str) and (operator != "=" or not value)):
            return ""
        if isinstance(value, str):
            return f"{column} = {self._bind(value)}"
        return f"ifNull({self._compare.number(column, operator, value)}, 0)"

    def _attribute(
        self,
        attribute: Attribute,
        condition: Callable[[str], str],
        nested_condition: Callable[[str], str],
        column_condition: str = "",
        *,
        needs_key: bool = False,
    ) -> str:
        """Return an SQL condition on an attribute of the span, its resource, events, links or scope.

        condition: function that returns the SQL condition on the map `attributes`, for the SQL placeholder of the key.
        nested_condition: function that returns the SQL condition on the values inside a list or map, for the SQL
        expression of its stored text.
        column_condition: SQL condition on a column that repeats the attribute, if there is one.
        needs_key: see `moved_member`.
        """
        if attribute in self._attributes.absent_attributes:
            return _FALSE
        key = self._bind(attribute.key)
        in_map = condition(key)
        if maps := ATTRIBUTE_MAPS.get(attribute.scope):
            if attribute not in self._attributes.nested_attributes:
                return f"arrayExists(attributes -> {in_map}, {maps[0]})"
            inside = self._with_nested(attribute, key, in_map, nested_condition)
            return f"arrayExists((attributes, attribute_types) -> {inside}, {', '.join(maps)})"
        resource = self._with_nested(Attribute("resource", attribute.key), key, in_map, nested_condition)
        in_resource = self._in_resources(resource)
        if attribute.scope == "resource":
            return in_resource
        scope = self._subject.scopes[0]
        own = self._with_nested(Attribute(scope, attribute.key), key, column_condition or in_map, nested_condition)
        if self._subject is LOG and (member := moved_member(attribute.key, key, in_map, needs_key=needs_key)):
            own = f"({own} OR {member})"
        if attribute.scope == scope or attribute.key not in self._attributes.resource_keys:
            # The bloom filters on attributes can answer this.
            return f"({own})"
        return f"({own} OR (NOT mapContains(attributes, {key}) AND {in_resource}))"

    def _with_nested(
        self, attribute: Attribute, key: str, condition: str, nested_condition: Callable[[str], str]
    ) -> str:
        if attribute not in self._attributes.nested_attributes:
            return condition
        is_nested = f"substring(attribute_types::String, indexOf(mapKeys(attributes), {key}), 1) IN ('a', 'k', 'j')"
        has_key, text = f"mapContains(attributes, {key})", f"if({is_nested}, attributes[{key}], '')"
        if attribute not in self._attributes.paths:
            return f"({has_key} AND if({is_nested}, {nested_condition(text)}, {condition}))"
        text = f"if({has_key}, {text}, {member_at(key)})"
        inside = f"arrayExists(member -> ({has_key} OR member != '') AND {nested_condition('member')}, [{text}])"
        return f"if({has_key} AND NOT {is_nested}, {condition}, {inside})"


def conjuncts(node: Node) -> list[Node]:
    """Return all conditions that are connected by `and`, including those in nested conditions with `and`."""
    if not isinstance(node, And):
        return [node]
    return [conjunct for operand in node.operands for conjunct in conjuncts(operand)]
