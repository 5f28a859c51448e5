"""Parser of the filter language, which selects spans, log records or series of metrics.

filter      = conjunction { "or" conjunction }
conjunction = negation { "and" negation }
negation    = "not" negation | "(" filter ")" | condition
condition   = name ( operator value | "in" "(" value { "," value } ")" | "exists" ) | plain text
"""

from __future__ import annotations

from contextlib import suppress

from spanhouse_query.filter_error import FilterError
from spanhouse_query.filters.ast import (
    IS_ROOT,
    And,
    Attribute,
    Compare,
    Exists,
    Field,
    In,
    Node,
    Not,
    Operator,
    Or,
    Value,
)
from spanhouse_query.filters.lexer import FILTER, Token
from spanhouse_query.filters.literals import FILTER_TYPES, ROOT, Literal, parse_literal
from spanhouse_query.filters.parser import Tokens
from spanhouse_query.filters.pasted_text import parse_with_pasted_text
from spanhouse_query.filters.plain_text import parse_plain_text, search_dialect
from spanhouse_query.filters.subject import SPAN, Subject, synonym_hint

KEYWORDS = ("and", "or", "not", "in", "exists", "true", "false")
_KIND = Field("kind")


def parse(text: str, subject: Subject = SPAN) -> Node:
    """Parse a filter without plain text. Raises FilterError for invalid syntax."""
    return _parse(Tokens(text, FILTER), subject)


def parse_search(text: str, subject: Subject = SPAN) -> Node:
    """Parse a filter that can contain plain text. Raises FilterError for invalid syntax."""
    return parse_with_pasted_text(text, lambda search: _parse(Tokens(search, search_dialect(subject)), subject))


def _parse(tokens: Tokens, subject: Subject) -> Node:
    node = FilterGrammar(tokens, subject).filter()
    tokens.expect_end("and", "or")
    return node


def parse_names(text: str, subject: Subject = SPAN) -> list[Field | Attribute]:
    """Parse names that are separated by commas. Here, a key with dots needs no quotes: `resource.host.name`."""
    tokens = Tokens(text, FILTER)
    names = list(tokens.parse_list(FilterGrammar(tokens, subject).unquoted_name))
    tokens.expect_end(",")
    return names


class FilterGrammar:
    def __init__(self, tokens: Tokens, subject: Subject) -> None:
        self._tokens = tokens
        self._subject = subject

    def filter(self) -> Node:
        return self._tokens.parse_connectives(("or", "OR"), self._conjunction, lambda _, operands: Or(operands))

    def _conjunction(self) -> Node:
        return self._tokens.parse_connectives(("and", "AND"), self._negation, lambda _, operands: And(operands))

    def value(self, name: Field | Attribute, operator: Operator = "=") -> Value:
        """Parse the value with which a filter compares a field or attribute."""
        token, value_type = self._tokens.take(), FILTER_TYPES.of(name, operator)
        value = value_type.read(parse_literal(token) or Literal("word", token.text))
        if value is None:
            raise token.error(*value_type.choices)
        return value

    def _negation(self) -> Node:
        with self._tokens.nesting():
            if self._tokens.accept("not", "NOT"):
                return Not(self._negation())
            is_group = self._tokens.next.text == "("
            return self._tokens.parse_parentheses(self.filter) if is_group else self._condition()

    def _condition(self) -> Node:
        if self._tokens.next.kind == "plain":
            return parse_plain_text(self._tokens.take(), self._subject)
        field = self._subject.find_field(self._tokens.next.text)
        name = self._name()
        if isinstance(name, Attribute) and field:
            return self._field_or_attribute(Field(field), name)
        return self._comparison(name)

    def _field_or_attribute(self, field: Field, attribute: Attribute) -> Node:
        """Parse a condition such as `Status = "error"`.

        It compares the attribute `Status` of spans that have it, and the field `status` of other spans.
        """
        start, readings = self._tokens.index, []
        for name in (attribute, field):
            self._tokens.index = start
            with suppress(FilterError):
                readings.append((self._comparison(name), self._tokens.index))
        if not readings:
            self._tokens.index = start
            return self._comparison(field)
        node, self._tokens.index = readings[-1]
        return Or((readings[0][0], And((Not(Exists(attribute)), node)))) if len(readings) == 2 else node

    def _comparison(self, name: Field | Attribute) -> Node:
        token = self._tokens.take()
        operators = FILTER_TYPES.of(name).operators
        if token.text in operators:
            operator = token.text
            value = self.value(name, operator)
            if name == _KIND and value == ROOT:
                return IS_ROOT if operator == "=" else Not(IS_ROOT)
            return Compare(name, operator, value)
        if token.text in ("in", "IN"):
            return self._membership(name)
        if token.text in ("exists", "EXISTS") and isinstance(name, Attribute):
            return Exists(name)
        raise token.error(*operators, "in", *(["exists"] if isinstance(name, Attribute) else []))

    def _membership(self, name: Field | Attribute) -> Node:
        values = self._tokens.parse_parentheses(lambda: self._tokens.parse_list(lambda: self.value(name)))
        if name != _KIND or ROOT not in values:
            return In(name, values)
        kinds = tuple(value for value in values if value != ROOT)
        return Or((In(name, kinds), IS_ROOT)) if kinds else IS_ROOT

    def _name(self) -> Field | Attribute:
        token = self._tokens.take()
        if token.kind == "attribute":
            return self._attribute(token)
        if token.kind != "name" or token.text.lower() in KEYWORDS:
            hint = "write this filter without braces" if token.text == "{" else ""
            raise token.error("a field", "an attribute", self._subject.scoped_name, "(", "not", hint=hint)
        if token.text in self._subject.fields:
            return Field(token.text)
        if hint := synonym_hint(token.text, self._subject):
            raise token.error("a field", "an attribute with its key in quotes", hint=hint)
        return Attribute("any", token.text)

    def _attribute(self, token: Token) -> Attribute:
        scope, _, quoted_key = token.text.partition(".")
        if scope not in self._subject.scopes:
            raise token.error(self._subject.scoped_name)
        key = parse_literal(Token("string", quoted_key, token.position + len(scope) + 1))
        return Attribute(scope, str(key.value if key else ""))

    def unquoted_name(self) -> Field | Attribute:
        """Parse the name of a field or attribute, in which a key with dots needs no quotes: `resource.host.name`."""
        token = self._tokens.next
        scope, _, key = token.text.partition(".")
        if token.kind != "name" or scope not in self._subject.prefixes or not key:
            return self._name()
        self._tokens.take()
        return Attribute(scope, key)
