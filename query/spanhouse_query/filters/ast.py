"""Syntax tree for conditions on spans, which the filter language and TraceQL have in common."""

from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Literal

from spanhouse_query.filters.fields import FieldName

type Scope = Literal["span", "point", "log", "resource", "any", "event", "link", "instrumentation"]
type Relative = Literal["parent", "child", "ancestor", "descendant", "sibling", "inner"]
type Function = Literal["count", "sum", "avg", "min", "max"]
type Operator = Literal["=", "!=", "<", "<=", ">", ">=", "=~", "!~"]
type Sign = Literal["+", "-", "*", "/", "%", "^"]
Value = str | float | bool


@dataclass(frozen=True, slots=True)
class Field:
    """A field in a filter, such as `duration`. Every span has it. Other subjects have their own fields.

    Durations, and the offset of an event from the start of its span, are in nanoseconds. `children` is the number of
    spans that have the span as their parent, `library` the name of the instrumentation scope. `status` is also `error`
    for a span that fails by its attributes, unlike `sent_status`, which the APIs of Tempo and Jaeger use.
    """

    name: FieldName


@dataclass(frozen=True, slots=True)
class Attribute:
    """An attribute in a filter, such as `http.route`.

    It can belong to a span, to its resource or instrumentation scope, to its events or links, or to a series of a
    metric.
    The scope `any` stands for the attribute of the span or, if the span does not have it, of the resource.
    """

    scope: Scope
    key: str


@dataclass(frozen=True, slots=True)
class Compare:
    """Condition that compares a field or attribute of a span with a value.

    It is false if the span does not have the attribute, whatever the operator.
    A span can have several events and links. A condition on them is true if one event or link satisfies it.
    written_pattern: the regular expression as it is in a TraceQL query, without the anchors that `value` has.
    is_generated: whether the regular expression stands for a wildcard or a word, so that the user has not written it.
    """

    left: Field | Attribute
    operator: Operator
    value: Value
    written_pattern: str | None = field(default=None, compare=False)
    is_generated: bool = field(default=False, compare=False)


@dataclass(frozen=True, slots=True)
class Calculation:
    """Arithmetic with two numbers in a TraceQL query. It has no result if an operand is missing or is not a number."""

    sign: Sign
    left: Term
    right: Term


type Term = Field | Attribute | Calculation | float


@dataclass(frozen=True, slots=True)
class CompareTerms:
    """Condition that compares two fields, attributes or calculations with each other.

    It is false if a span lacks one of them. They are compared as numbers if both are numbers, otherwise as text.
    """

    left: Term
    operator: Operator
    right: Term


@dataclass(frozen=True, slots=True)
class In:
    left: Field | Attribute
    values: tuple[Value, ...]


@dataclass(frozen=True, slots=True)
class Exists:
    attribute: Attribute


@dataclass(frozen=True, slots=True)
class Contains:
    """Condition that a string occurs in any name, attribute or id of a span, of its events or of its resource.

    form: in a `wildcard`, * stands for any part of a word. A `pair` is a whole `key=value` in the line of a log record.
    """

    text: str
    form: Literal["text", "wildcard", "pair"] = "text"


@dataclass(frozen=True, slots=True)
class Everything:
    """Condition that every span satisfies."""


@dataclass(frozen=True, slots=True)
class InTrace:
    """Condition that at least one span of the same trace satisfies `operand`.

    For this condition, and all others that concern several spans, only spans that start in the time range count.
    owner: set for `root.` and `trace.`, for which the spans outside the time range count too.
    """

    operand: Node
    owner: str | None = None


@dataclass(frozen=True, slots=True)
class HasRelative:
    """Condition that a relative of the span, such as its parent or one of its children, satisfies `operand`.

    An `inner` span is a descendant in the same service. The span itself must then satisfy `operand` too.
    """

    relative: Relative
    operand: Node


@dataclass(frozen=True, slots=True)
class Aggregate:
    """Number that is computed from several spans. of: the field or attribute to aggregate, None for `count`."""

    function: Function
    of: Field | Attribute | None = None


@dataclass(frozen=True, slots=True)
class InGroup:
    """Condition that selects groups of spans by a number, such as "more than three failed spans in a trace".

    A group consists of the spans of a trace that satisfy `operand` and have the same values of `by`. Its spans satisfy
    the condition if the comparison between `aggregate` of the group and `value` is true.
    """

    operand: Node
    by: tuple[Field | Attribute, ...]
    aggregate: Aggregate
    operator: Operator
    value: float


@dataclass(frozen=True, slots=True)
class Not:
    operand: Node


@dataclass(frozen=True, slots=True)
class And:
    operands: tuple[Node, ...]


@dataclass(frozen=True, slots=True)
class Or:
    operands: tuple[Node, ...]


type Node = (
    Compare | CompareTerms | In | Exists | Contains | Everything | InTrace | HasRelative | InGroup | Not | And | Or
)

IS_ROOT = Compare(Field("parent_id"), "=", "0" * 16)
"""Condition that the span names no parent."""
IS_REQUEST = Compare(Field("kind"), "=", "request")


def walk(node: Node) -> Iterator[Node]:
    """Yield a condition and all conditions inside it, from left to right."""
    nodes = [node]
    while nodes:
        node = nodes.pop()
        yield node
        match node:
            case And(operands) | Or(operands):
                nodes += reversed(operands)
            case Not(operand) | InTrace(operand) | HasRelative(_, operand) | InGroup(operand):
                nodes.append(operand)


def leaves(node: Node) -> Iterator[Node]:
    """Yield the parts of a condition that contain no other condition."""
    return (
        leaf for leaf in walk(node) if isinstance(leaf, Compare | CompareTerms | In | Exists | Contains | Everything)
    )


def names_in(node: Node) -> list[Field | Attribute]:
    """Return all fields and attributes that a condition compares, from left to right."""
    names: list[Field | Attribute] = []
    for leaf in leaves(node):
        match leaf:
            case CompareTerms(left, _, right):
                names += [*_operands(left), *_operands(right)]
            case Compare(name) | In(name) | Exists(name):
                names.append(name)
    return names


def _operands(term: Term) -> Iterator[Field | Attribute]:
    match term:
        case Calculation(_, left, right):
            yield from _operands(left)
            yield from _operands(right)
        case Field() | Attribute():
            yield term


def depends_on_others(node: Node) -> bool:
    """Return whether other spans of the trace decide if a span satisfies the condition."""
    return any(
        isinstance(part, InTrace | HasRelative | InGroup)
        or (isinstance(part, Compare) and part.left == Field("children"))
        for part in walk(node)
    )
