"""Parser of the filter language, which selects spans, log records or series of metrics.

filter      = conjunction { "or" conjunction }
conjunction = negation { "and" negation }
negation    = "not" negation | [ "innermost" ] "(" filter ")" | condition
condition   = name ( operator value | ":" value | "in" "(" value { "," value } ")" | "exists" ) | plain text

`scanner` translates other spellings to these tokens, and inserts `and` between terms that only a space separates.
`FilterGrammar` parses them by recursive descent, with `name_grammar` and `comparison_grammar` for the two parts of a
condition. The subject says which fields exist; other names are attributes.

People type filters with the habits of other tools, so a condition can have several meanings. In logs, `level = error`
can be about an attribute `level` or about the field `severity`. The parser then rewinds the tokens, parses the
comparison once for each meaning, and joins the valid ones with `or`.

Besides returning the syntax tree, it takes notes in a `Search`. Hints about mistyped filters use its `terms`, `names`,
`words` and `readings`. Its `guesses` are tokens that may be meant otherwise, such as a value without quotes. Deletions
must not guess, so they set `is_exact`, which makes these errors, and turns off loose matching such as that of words.
"""

import re
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace

from spanhouse_query.filter_error import FilterError
from spanhouse_query.filters.ast import (
    IS_ROOT,
    And,
    Attribute,
    Contains,
    Exists,
    Field,
    HasRelative,
    InTrace,
    Node,
    Not,
    Or,
)
from spanhouse_query.filters.comparison_grammar import ComparisonGrammar
from spanhouse_query.filters.lexer import QUOTES, Token, straighten
from spanhouse_query.filters.literals import BOOLEANS, parse_string
from spanhouse_query.filters.name_grammar import parse_name, parse_unquoted_name
from spanhouse_query.filters.parser import Tokens
from spanhouse_query.filters.pasted_text import parse_with_pasted_text
from spanhouse_query.filters.plain_text import text_condition
from spanhouse_query.filters.scanner import INNERMOST, scan
from spanhouse_query.filters.search import Reading, Search, Term
from spanhouse_query.filters.subject import LOG, SPAN, Subject
from spanhouse_query.filters.text_search import WILDCARD
from spanhouse_query.filters.trace_names import Owner, split_owner

_SEVERITY = Field("severity")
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


class FilterGrammar:
    """The rules of the grammar. The methods that parse consume their tokens, and raise FilterError for wrong ones."""

    def __init__(self, tokens: Tokens, search: Search) -> None:
        self._tokens = tokens
        self._search = search
        self._subject = search.subject
        self._comparisons = ComparisonGrammar(tokens, search)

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
        first = len(self._search.terms)
        node = operand()
        self._make_optional(first)
        return Not(node)

    def _make_optional(self, first: int) -> None:
        """Note that the terms from an index on need not match, so that a result does not prove them right."""
        for term in self._search.terms[first:]:
            term.is_optional = True

    def _conjunction(self) -> Node:
        return self._tokens.parse_connectives(("and",), self._negation, lambda _, operands: And(operands))

    def _negation(self) -> Node:
        with self._tokens.nesting():
            if self._tokens.next.kind == "name" and self._tokens.accept("not"):
                return self.negate(self._negation)
            if self._tokens.next.kind == "sign" and self._tokens.accept(INNERMOST):
                node = self._tokens.parse_parentheses(self.filter)
                return And((node, Not(HasRelative("inner", node))))
            if self._tokens.next.text == "(":
                return self._tokens.parse_parentheses(self.filter)
            return self._condition()

    def _condition(self) -> Node:
        if self._tokens.next.kind == "plain":
            return self._plain_text()
        if (node := self._try_trace_condition()) is not None:
            return node
        return self._row_condition()

    def _plain_text(self) -> Node:
        token = self._tokens.take()
        if WILDCARD in token.text and token.text[0] not in QUOTES:
            self._search.guesses.append(token)
        is_as_typed = self._search.text.startswith(token.text, token.position)  # the scanner also creates tokens
        if is_as_typed:
            self._search.words.append(token)
        return text_condition(token)

    def _try_trace_condition(self) -> Node | None:
        """Parse a condition that begins with `root.` or `trace.`. For any other, consume nothing and return None."""
        token, start = self._tokens.next, self._tokens.index
        if self._subject is not SPAN or self._search.is_exact or token.kind not in ("name", "attribute"):
            return None
        parts = split_owner(token.text)
        if parts is None:
            return None
        owner, key = parts
        try:
            return self._trace_condition(owner, key)
        except FilterError:
            if not SPAN.find_field(key):
                raise
        # `trace.status = sampled` is invalid for the field `status`, but spans can have an attribute with this key.
        self._tokens.index = start
        message = f"{token.text} was read as an attribute, because the condition does not fit the field {key}"
        self._search.readings.append(Reading(message))
        return None

    def _trace_condition(self, owner: Owner, key: str) -> Node:
        """Parse a condition on the root or on any span. Without quotes, the name may also be a whole attribute key."""
        token = self._tokens.take()
        key_position = token.end - len(key)
        if token.kind == "attribute":  # the key is in quotes
            attribute = Attribute("any", parse_string(Token("string", key, key_position)))
            return _in_trace(owner, self._comparisons.parse(attribute))

        field = SPAN.find_field(key)
        name = Field(field) if field else Attribute("any", key.removeprefix("resource."))
        operator, start = self._tokens.next, self._tokens.index
        in_trace = _in_trace(owner, self._comparisons.parse(name))
        whole_key = Attribute("any", token.text)
        if isinstance(name, Attribute):
            key_token = Token("name", key, key_position)
            self._search.names[key_token] = name
            self._search.terms.append(Term(key_token, name, operator.text, [], whole_key=whole_key))
        self._tokens.index = start
        return Or((in_trace, self._comparisons.parse(whole_key)))

    def _row_condition(self) -> Node:
        """Parse a condition on a field or attribute of the row itself, with all meanings of its name."""
        token, start = self._tokens.next, self._tokens.index
        has_colon = self._tokens.after_next.text == ":"
        if has_colon:
            name = parse_unquoted_name(self._tokens, self._subject, has_synonyms=True)
        else:
            name = parse_name(self._tokens, self._subject)
        candidates = [name]  # a field, if there is one, comes last
        if isinstance(name, Attribute):
            candidates += self._subject.other_meanings(token.text, has_colon=has_colon)
        meanings = self._meanings(candidates)
        valid_names = list(meanings)
        _, operator, *operands = self._tokens.since(start)

        # Hints must not report an attribute as missing if its name also stands for a field.
        is_also_field = any(isinstance(other, Field) for other in valid_names[1:])
        if name in meanings and not is_also_field:
            self._search.names[token] = valid_names[-1]
        values = [operand for operand in operands if operand.kind != "sign"]
        self._search.terms.append(Term(token, valid_names[-1], operator.text, values))

        node = _combine_meanings(meanings, operator.text)
        return self._with_pair(node, start, valid_names[0])

    def _meanings(self, names: list[Field | Attribute]) -> dict[Field | Attribute, Node]:
        """Parse the rest of a condition for each name with which it is valid."""
        start = end = self._tokens.index
        meanings = {}
        for name in names:
            self._tokens.index = start
            with suppress(FilterError):
                meanings[name] = self._comparisons.parse(name)
                end = self._tokens.index
        self._tokens.index = end
        if not meanings:
            self._comparisons.parse(names[-1])  # raises the error that was suppressed

        # `level >= warn` is only about the severity. `level:warn` and `level = "warn"` can be about an attribute too.
        operator, *values = self._tokens.since(start)
        has_quotes = any(value.kind == "string" for value in values)
        compares_text = operator.text == ":" or (operator.text in ("=", "in") and has_quotes)
        if _SEVERITY in meanings and not compares_text:
            return {_SEVERITY: meanings[_SEVERITY]}
        return meanings

    def _with_pair(self, node: Node, start: int, name: Field | Attribute) -> Node:
        """Let `status=502` also find log records that have no such attribute, but this text. start: its first token."""
        if self._subject is not LOG or not self._search.has_plain_text or self._search.is_exact:
            return node
        if isinstance(name, Field) and name.name != "event":
            return node
        key, operator, *values = self._tokens.since(start)
        if operator.text != "=" or key.kind != "name":
            return node
        (value,) = values
        text = parse_string(value) if value.kind == "string" else value.text
        if value.kind == "string" and WILDCARD in text:  # in a pair, the * would become a wildcard
            return node

        # `status = 502` is only a comparison, unless it continues other text, as in `failed with status = 502`.
        is_spaced = key.end < operator.position and operator.end < value.position
        is_literal = value.kind != "word" or value.text in BOOLEANS
        inserted_and = Token("name", "and", key.position)
        continues_text = start > 0 and self._tokens.since(start - 1)[0] == inserted_and
        if is_spaced and is_literal and not continues_text:
            return node
        lacks_attribute = Not(Exists(Attribute("log", key.text)))
        has_pair = Contains(f"{key.text}={text}", "pair")
        return Or((node, And((lacks_attribute, has_pair))))


def _in_trace(owner: Owner, condition: Node) -> Node:
    if owner == "root":
        condition = And((IS_ROOT, condition))
    return InTrace(condition, owner)


def _combine_meanings(meanings: dict[Field | Attribute, Node], operator: str) -> Node:
    """Join the meanings of a condition with `or`.

    A field under another name is mostly a fallback: `Status = "error"` compares the field `status` only in rows without
    an attribute `Status`. The severity, and any field before a colon, are compared in all rows.
    """
    first, *others = meanings
    if not others:
        return meanings[first]
    # A negative comparison with the field would let a row pass although another of the attributes has the value.
    preferred = list(meanings) if operator in ("!=", "!~") else [first]
    lacks_preferred = [Not(Exists(name)) for name in preferred if isinstance(name, Attribute)]
    alternatives = [meanings[first]]
    for name in others:
        is_fallback = isinstance(name, Field) and name != _SEVERITY and operator != ":"
        if is_fallback and lacks_preferred:
            alternatives.append(And((*lacks_preferred, meanings[name])))
        else:
            alternatives.append(meanings[name])
    return Or(tuple(alternatives))
