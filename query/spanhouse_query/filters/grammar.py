"""Parser of the filter language, which selects spans, log records or series of metrics.

filter      = conjunction { "or" conjunction }
conjunction = negation { "and" negation }
negation    = "not" negation | "(" filter ")" | condition
condition   = name ( operator value | ":" value | "in" "(" value { "," value } ")" | "exists" ) | plain text

`scanner` translates other spellings to these tokens.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from typing import TypeGuard

from spanhouse_runtime.durations import parse_duration_ns

from spanhouse_query.filter_error import FilterError
from spanhouse_query.filters.ast import (
    IS_ROOT,
    And,
    Attribute,
    Compare,
    Contains,
    Exists,
    Field,
    In,
    InTrace,
    Node,
    Not,
    Operator,
    Or,
    Value,
)
from spanhouse_query.filters.durations import Duration
from spanhouse_query.filters.lexer import FILTER, QUOTES, Token, straighten
from spanhouse_query.filters.literals import (
    BOOLEANS,
    EQUALITY,
    FILTER_TYPES,
    ORDER,
    ROOT,
    parse_string,
    read_value,
    token_text,
)
from spanhouse_query.filters.parser import Tokens
from spanhouse_query.filters.pasted_text import parse_with_pasted_text
from spanhouse_query.filters.plain_text import text_condition
from spanhouse_query.filters.scanner import scan
from spanhouse_query.filters.search import Reading, Search, Term
from spanhouse_query.filters.subject import LOG, SPAN, Subject, synonym_hint
from spanhouse_query.filters.text_search import WILDCARD
from spanhouse_query.filters.trace_names import Owner, split_owner
from spanhouse_query.filters.value_matching import has_wildcard, match_wildcard, match_word

KEYWORDS = ("and", "or", "not", "in", "exists", "true", "false")
_KIND, _SEVERITY = Field("kind"), Field("severity")
_ENUMERATIONS = (_KIND, _SEVERITY, Field("status"))
_OR = re.compile(r"or\b|\|\|", re.IGNORECASE)


def parse(text: str, subject: Subject = SPAN, *, is_exact: bool = False) -> Node:
    """Parse a filter without plain text. Raises FilterError for invalid syntax. is_exact: see `Search`."""
    search = Search(straighten(text), subject, has_plain_text=False, is_exact=is_exact)
    return _without_guesses(replace(search, node=_parse(search))).node


def parse_search(text: str, subject: Subject = SPAN, *, is_exact: bool = False) -> Node:
    """Parse a filter that can contain plain text. Raises FilterError for invalid syntax. is_exact: see `Search`."""
    return read_search(text, subject, is_exact=is_exact).node


def read_search(text: str, subject: Subject = SPAN, *, is_exact: bool = False) -> Search:
    """Parse like `parse_search`, and also return how the text was read."""
    return _without_guesses(parse_with_pasted_text(text, lambda part: Search(part, subject, is_exact=is_exact), _parse))


def _parse(search: Search) -> Node:
    tokens = scan(search)
    node = FilterGrammar(tokens, search).filter()
    tokens.expect_end("and", "or")
    return node


def _without_guesses(search: Search) -> Search:
    if search.is_exact and search.guesses:
        hint = 'write name = "value", name =~ "pattern" or not "text"'
        raise search.guesses[0].error("a string in double quotes", hint=hint)
    return search


def parse_names(text: str, subject: Subject = SPAN) -> list[Field | Attribute]:
    """Parse names that are separated by commas. Here, a key with dots needs no quotes: `resource.host.name`."""
    tokens = Tokens(text, FILTER)
    names = list(tokens.parse_list(FilterGrammar(tokens, Search(text, subject)).unquoted_name))
    tokens.expect_end(",")
    return names


class FilterGrammar:
    def __init__(self, tokens: Tokens, search: Search) -> None:
        self._tokens = tokens
        self._search = search
        self._subject = search.subject

    def filter(self) -> Node:
        return self.alternatives(self._conjunction)

    def alternatives(self, operand: Callable[[], Node]) -> Node:
        """Parse operands that are connected by `or`."""
        first = len(self._search.terms)

        def combine(connective: Token, operands: tuple[Node, ...]) -> Node:
            if _OR.match(self._search.text, connective.position):  # the scanner also joins the readings of a term
                self._make_optional(first)
            return Or(operands)

        return self._tokens.parse_connectives(("or",), operand, combine)

    def negate(self, operand: Callable[[], Node]) -> Node:
        """Parse what follows `not`."""
        first, node = len(self._search.terms), operand()
        self._make_optional(first)
        return Not(node)

    def _make_optional(self, first: int) -> None:
        for term in self._search.terms[first:]:
            term.is_optional = True

    def _conjunction(self) -> Node:
        return self._tokens.parse_connectives(("and",), self._negation, lambda _, operands: And(operands))

    def value(self, name: Field | Attribute, operator: Operator = "=") -> Value:
        """Parse the value with which a filter compares a field or attribute."""
        token = self._tokens.take()
        is_duration = token.kind == "duration" and operator in EQUALITY
        is_duration |= token.kind in ("duration", "string") and operator in ORDER
        if is_duration and isinstance(name, Attribute) and not self._search.is_exact:
            with suppress(ValueError):
                if parse_duration_ns(text := token_text(token)) or text != "0":
                    return Duration(text)
        value = read_value(token, name, operator)
        if token.kind != "string" and isinstance(value, str) and name not in _ENUMERATIONS:
            self._search.guesses.append(token)
        return value

    def _negation(self) -> Node:
        with self._tokens.nesting():
            if self._tokens.next.kind == "name" and self._tokens.accept("not"):
                return self.negate(self._negation)
            is_group = self._tokens.next.text == "("
            return self._tokens.parse_parentheses(self.filter) if is_group else self._condition()

    def _condition(self) -> Node:
        token, start = self._tokens.next, self._tokens.index
        if token.kind == "plain":
            if WILDCARD in token.text and token.text[0] not in QUOTES:
                self._search.guesses.append(token)
            if self._search.text.startswith(token.text, token.position):
                self._search.words.append(token)
            return text_condition(self._tokens.take())
        may_name_trace = self._subject is SPAN and token.kind in ("name", "attribute") and not self._search.is_exact
        if may_name_trace and (parts := split_owner(token.text)):
            try:
                return self._trace_condition(*parts)
            except FilterError:
                if not SPAN.find_field(parts[1]):
                    raise
            self._tokens.index = start
            message = f"{token.text} was read as an attribute, because the condition does not fit the field {parts[1]}"
            self._search.readings.append(Reading(message))
        has_colon = self._tokens.after_next.text == ":"
        name = self.unquoted_name(has_synonyms=True) if has_colon else self._name()
        operator = self._tokens.next
        others = self._subject.other_meanings(token.text, has_colon=has_colon) if isinstance(name, Attribute) else []
        meanings = self._meanings([name, *others])
        if name in meanings and all(isinstance(other, Attribute) for other in list(meanings)[1:]):
            self._search.names[token] = list(meanings)[-1]
        values = [value for value in self._tokens.since(start)[2:] if value.kind != "sign"]
        self._search.terms.append(Term(token, list(meanings)[-1], operator.text, values))
        return self._with_pair(self._combine(meanings, operator), start, next(iter(meanings)))

    def _trace_condition(self, owner: Owner, key: str) -> Node:
        """Parse a condition on the root or on any span. Without quotes, the name may also be a whole attribute key."""
        token = self._tokens.take()
        inner = Token("string" if token.kind == "attribute" else "name", key, token.end - len(key))
        name: Field | Attribute = Attribute("any", parse_string(inner) if inner.kind == "string" else key)
        if inner.kind == "name":
            name = Field(field) if (field := SPAN.find_field(key)) else Attribute("any", key.removeprefix("resource."))
        start, operator = self._tokens.index, self._tokens.next
        condition = self._comparison(name)
        node = InTrace(And((IS_ROOT, condition)) if owner == "root" else condition, is_near=True)
        if inner.kind == "string":
            return node
        whole_key = Attribute("any", token.text)
        if isinstance(name, Attribute):
            self._search.names[inner] = name
            self._search.terms.append(Term(inner, name, operator.text, [], whole_key=whole_key))
        self._tokens.index = start
        return Or((node, self._comparison(whole_key)))

    def _meanings(self, names: list[Field | Attribute]) -> dict[Field | Attribute, Node]:
        """Parse the rest of a condition for each name with which it is valid."""
        start, end, meanings = self._tokens.index, 0, {}
        for name in names:
            self._tokens.index = start
            with suppress(FilterError):
                meanings[name], end = self._comparison(name), self._tokens.index
        self._tokens.index = end or start
        meanings = meanings or {names[-1]: self._comparison(names[-1])}
        operator, *values = self._tokens.since(start)
        is_text = operator.text == ":" or (operator.text in ("=", "in") and any(v.kind == "string" for v in values))
        return {_SEVERITY: meanings[_SEVERITY]} if _SEVERITY in meanings and not is_text else meanings

    def _combine(self, meanings: dict[Field | Attribute, Node], operator: Token) -> Node:
        """Combine the meanings of a condition. `Status = "error"` compares the field only without such an attribute."""
        first, *others = meanings
        nodes = [meanings[first]]
        for name in others:
            is_fallback = isinstance(name, Field) and name != _SEVERITY and operator.text != ":"
            rivals = meanings if operator.text in ("!=", "!~") else [first]
            is_missing = [Not(Exists(rival)) for rival in rivals if is_fallback and isinstance(rival, Attribute)]
            nodes.append(And((*is_missing, meanings[name])) if is_missing else meanings[name])
        return Or(tuple(nodes)) if others else nodes[0]

    def _with_pair(self, node: Node, start: int, name: Field | Attribute) -> Node:
        """Let `status=502` also find log records that have no such attribute, but this text. start: its first token."""
        search, (token, operator, *values) = self._search, self._tokens.since(start)
        if self._subject is not LOG or not search.has_plain_text or search.is_exact:
            return node
        if operator.text != "=" or token.kind != "name" or (isinstance(name, Field) and name.name != "event"):
            return node
        (value,) = values
        is_spaced = token.end < operator.position and operator.end < value.position
        is_literal = value.kind != "word" or value.text in BOOLEANS
        follows_word = start > 0 and self._tokens.since(start - 1)[0] == Token("name", "and", token.position)
        text = parse_string(value) if value.kind == "string" else value.text
        if (is_spaced and is_literal and not follows_word) or (value.kind == "string" and WILDCARD in text):
            return node
        pair = Contains(f"{token.text}={text}", "pair")
        return Or((node, And((Not(Exists(Attribute("log", token.text))), pair))))

    def _comparison(self, name: Field | Attribute) -> Node:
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
        raise token.error(*operators, "in", *(["exists"] if isinstance(name, Attribute) else []))

    def compare(self, name: Field | Attribute, operator: Operator = "=") -> Node:
        """Parse a value, and return the comparison with it."""
        token = self._tokens.next
        if token.text.lower() == "null" and self._search.text[token.position - 1].isspace():
            raise token.error("a value", hint='write not name exists, or "null" for this text')
        value = self.value(name, operator)
        if name == _KIND and value == ROOT:
            return IS_ROOT if operator == "=" else Not(IS_ROOT)
        if operator in EQUALITY and has_wildcard(name, token):
            return match_wildcard(name, operator, token.text)
        is_printed = self._subject is LOG and isinstance(value, bool) and not self._search.is_exact
        if (
            operator in EQUALITY
            and token.kind == "word"
            and (is_printed or value in ("True", "TRUE", "False", "FALSE"))
        ):
            texts = (token.text.lower(), token.text.title(), token.text.upper())
            spellings = tuple(Compare(name, operator, text) for text in texts)
            return Or(spellings) if operator == "=" else And(spellings)
        return Compare(name, operator, value)

    def _match(self, name: Field | Attribute) -> Node:
        """Parse the value after a colon."""
        token = self._tokens.take()
        if name == Field("duration"):
            raise token.error("a comparison such as duration > 250ms")
        if has_wildcard(name, token):
            self._search.guesses.append(token)
        if not self._search.is_exact and (node := match_word(name, token)):
            return node
        value = read_value(token, name, "=")
        text = token.text if isinstance(value, bool) else value
        return IS_ROOT if (name, value) == (_KIND, ROOT) else Compare(name, "=", text)

    def membership(self, name: Field | Attribute) -> Node:
        """Parse the list after `in`."""
        nodes = self._tokens.parse_parentheses(lambda: self._tokens.parse_list(lambda: self.compare(name)))
        values = tuple(node.value for node in nodes if _is_equality(node, name))
        conditions = [
            *([In(name, values)] if values else []),
            *(node for node in nodes if not _is_equality(node, name)),
        ]
        return conditions[0] if len(conditions) == 1 else Or(tuple(conditions))

    def _name(self, *, has_synonyms: bool = False) -> Field | Attribute:
        token = self._tokens.take()
        if token.kind == "attribute":
            return self._attribute(token)
        if token.kind != "name" or (token.text.lower() in KEYWORDS and not has_synonyms):
            hint = "write this filter without braces" if token.text == "{" else ""
            raise token.error("a field", "an attribute", self._subject.scoped_name, "(", "not", hint=hint)
        if token.text in self._subject.fields:
            return Field(token.text)
        if not has_synonyms and (hint := synonym_hint(token.text, self._subject)):
            raise token.error("a field", "an attribute with its key in quotes", hint=hint)
        return Attribute("any", token.text)

    def _attribute(self, token: Token) -> Attribute:
        scope, _, quoted_key = token.text.partition(".")
        if scope not in self._subject.scopes:
            raise token.error(self._subject.scoped_name)
        return Attribute(scope, parse_string(Token("string", quoted_key, token.position + len(scope) + 1)))

    def unquoted_name(self, *, has_synonyms: bool = False) -> Field | Attribute:
        """Parse the name of a field or attribute, in which a key with dots needs no quotes: `resource.host.name`.

        has_synonyms: whether keywords, and the names that other tools have for fields, are names of attributes.
        """
        token = self._tokens.next
        scope, _, key = token.text.partition(".")
        if token.kind != "name" or scope not in self._subject.prefixes or not key:
            return self._name(has_synonyms=has_synonyms)
        self._tokens.take()
        return Attribute(scope, key)


def _is_equality(node: Node, name: Field | Attribute) -> TypeGuard[Compare]:
    return (
        isinstance(node, Compare) and (node.left, node.operator) == (name, "=") and not isinstance(node.value, Duration)
    )
