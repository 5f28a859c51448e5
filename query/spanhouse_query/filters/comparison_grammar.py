"""Parser of what follows the name in a condition of a filter: `= value`, `:word`, `in (…)` or `exists`.

The name decides which operators and values are valid. `grammar` has the whole language, and explains guesses.
"""

from typing import TypeGuard

from spanhouse_runtime.durations import parse_duration_ns

from spanhouse_query.filters.ast import (
    IS_REQUEST,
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
from spanhouse_query.filters.durations import Duration
from spanhouse_query.filters.lexer import Token
from spanhouse_query.filters.literals import EQUALITY, FILTER_TYPES, ORDER, REQUEST, ROOT, read_value, token_text
from spanhouse_query.filters.parser import Tokens
from spanhouse_query.filters.search import Search
from spanhouse_query.filters.subject import LOG
from spanhouse_query.filters.value_matching import has_wildcard, match_wildcard, match_word

_PSEUDO_KINDS: dict[object, Node] = {ROOT: IS_ROOT, REQUEST: IS_REQUEST}
_KIND = Field("kind")
_ENUMERATIONS = (_KIND, Field("severity"), Field("status"))
_CAPITALIZED_BOOLEANS = ("True", "TRUE", "False", "FALSE")


class ComparisonGrammar:
    """The methods that parse consume their tokens, and raise FilterError for wrong ones."""

    def __init__(self, tokens: Tokens, search: Search) -> None:
        self._tokens = tokens
        self._search = search

    def parse(self, name: Field | Attribute) -> Node:
        """Parse what follows the name in a condition."""
        token = self._tokens.take()
        operators = FILTER_TYPES.of(name).operators
        if token.text in operators:
            return self.compare(name, token.text)
        if token.text == ":":
            return self._match(name)
        if token.text == "in":
            return self.membership(name)
        if token.text == "exists" and isinstance(name, Attribute):
            return Exists(name)
        expected = [*operators, "in"]
        if isinstance(name, Attribute):
            expected.append("exists")
        raise token.error(*expected)

    def compare(self, name: Field | Attribute, operator: Operator = "=") -> Node:
        """Parse a value, and return the comparison with it."""
        token = self._tokens.next
        if token.text.lower() == "null" and self._search.text[token.position - 1].isspace():
            raise token.error("a value", hint='write not name exists, or "null" for this text')
        value = self.value(name, operator)
        if name == _KIND and value in _PSEUDO_KINDS:
            return _PSEUDO_KINDS[value] if operator == "=" else Not(_PSEUDO_KINDS[value])
        if operator in EQUALITY and has_wildcard(name, token):
            return match_wildcard(name, operator, token.text)
        if operator in EQUALITY and token.kind == "word" and self._is_boolean_in_any_case(value):
            texts = (token.text.lower(), token.text.title(), token.text.upper())
            spellings = tuple(Compare(name, operator, text) for text in texts)
            return Or(spellings) if operator == "=" else And(spellings)
        return Compare(name, operator, value)

    def membership(self, name: Field | Attribute) -> Node:
        """Parse the list after `in`. Plain values become one `In`, and others, such as wildcards, alternatives."""
        nodes = self._tokens.parse_parentheses(lambda: self._tokens.parse_list(lambda: self.compare(name)))
        values = tuple(node.value for node in nodes if _is_equality(node, name))
        conditions = [node for node in nodes if not _is_equality(node, name)]
        if values:
            conditions.insert(0, In(name, values))
        return conditions[0] if len(conditions) == 1 else Or(tuple(conditions))

    def value(self, name: Field | Attribute, operator: Operator = "=") -> Value:
        """Parse the value with which a filter compares a field or attribute."""
        token = self._tokens.take()
        if isinstance(name, Attribute) and not self._search.is_exact and _is_duration(token, operator):
            return Duration(token_text(token))
        value = read_value(token, name, operator)
        if token.kind != "string" and isinstance(value, str) and name not in _ENUMERATIONS:
            self._search.guesses.append(token)
        return value

    def _is_boolean_in_any_case(self, value: Value) -> bool:
        """Return whether a value stands for all of `true`, `True` and `TRUE`, or the same for false."""
        if isinstance(value, bool):  # log lines have booleans as their program prints them
            return self._search.subject is LOG and not self._search.is_exact
        return value in _CAPITALIZED_BOOLEANS

    def _match(self, name: Field | Attribute) -> Node:
        """Parse the value after a colon. It matches a word where possible, or else the whole stored value."""
        token = self._tokens.take()
        if name == Field("duration"):
            raise token.error("a comparison such as duration > 250ms")
        if has_wildcard(name, token):
            self._search.guesses.append(token)
        if not self._search.is_exact and (node := match_word(name, token)):
            return node
        value = read_value(token, name, "=")
        if name == _KIND and value in _PSEUDO_KINDS:
            return _PSEUDO_KINDS[value]
        if isinstance(value, bool):
            value = token.text
        return Compare(name, "=", value)


def _is_duration(token: Token, operator: Operator) -> bool:
    """Return whether an attribute is compared with a duration, as in `took = 1s`, `took > 1s` and `took > "1s"`."""
    is_unquoted = token.kind == "duration" and (operator in EQUALITY or operator in ORDER)
    is_quoted = token.kind == "string" and operator in ORDER
    if not is_unquoted and not is_quoted:
        return False
    try:
        text = token_text(token)
        parse_duration_ns(text)
    except ValueError:
        return False
    return text != "0"  # it parses as a duration, but has no unit


def _is_equality(node: Node, name: Field | Attribute) -> TypeGuard[Compare]:
    """Return whether a node is a plain `name = value`, which `In` can replace."""
    if not isinstance(node, Compare) or isinstance(node.value, Duration) or node == IS_REQUEST:
        return False
    return node.left == name and node.operator == "="
