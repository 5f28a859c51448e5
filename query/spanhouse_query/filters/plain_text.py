"""Plain text in a search, such as `4711`, `order 4711` or `order.id:4711`, which can stand in place of a condition.

Text with an operator, and text that begins with the name of a field, is left to the grammar of filters. So a mistyped
filter gets an error instead of an empty result. `pasted_text` then recognizes messages among them.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial

from spanhouse_query.filter_error import FilterError
from spanhouse_query.filters.ast import IS_ROOT, And, Attribute, Compare, Contains, Field, Node, Or
from spanhouse_query.filters.lexer import FILTER, SINGLE_QUOTES, STRING, Dialect, Token
from spanhouse_query.filters.literals import FILTER_TYPES, ROOT, Literal, parse_string
from spanhouse_query.filters.subject import Subject
from spanhouse_query.trace_ids import parse_trace_id, shorten_trace_id

# Paths and URLs can contain the signs of operators.
_WORD = re.compile(
    rf"""\s*(?P<word>{STRING}
      | (?:/|\w+://)(?:[^\s"(){{}}]|\{{[^\s"{{}}]*\}})*
      | (?![.{SINGLE_QUOTES}])(?:[^\s"(){{}}=<>~!&|]|\(\))+(?:(?<=:){STRING})?)""",
    re.VERBOSE,
)
_END = re.compile(r"\s*(?:$|[)}])|\s+(?:and|or)(?![^\s(])", re.IGNORECASE)
_PAIR = re.compile(r"(?P<key>[A-Za-z_][\w.-]*):(?!//)(?P<value>.+)", re.DOTALL)
_PAIR_WITH_COLON_IN_KEY = re.compile(r"(?P<key>[A-Za-z_][\w.-]*:[A-Za-z_][\w.-]*):(?P<value>.+)", re.DOTALL)
_MAX_PARENTHESES = 50
_RESERVED = {"trace.duration", "trace.spans", "trace.errors", "trace.services", "and", "or", "not"}
# Includes operators of other languages, whose users need the list of ours.
_OPERATORS = {"in", "exists", "has", "like", "contains", "equals", "eq"}


def _plain_text_at(subject: Subject, text: str, start: int, tokens: Sequence[Token]) -> str:
    """Return the plain text that begins at a position, or an empty text. tokens: those before the position."""
    previous = next((token.text.lower() for token in reversed(tokens[-_MAX_PARENTHESES:]) if token.text != "("), "and")
    if previous not in ("and", "or", "not", "{") or text[start].isspace():
        return ""
    words, position = [], start
    while word := _WORD.match(text, position):
        words.append(word["word"].lower())
        if _END.match(text, word.end()):
            return (
                text[start : word.end()]
                if _is_plain(words, subject, is_first=all(token.text == "(" for token in tokens))
                else ""
            )
        position = word.end()
        if not text[position].isspace():  # as in span."order id"
            break
    return ""


def _is_plain(words: list[str], subject: Subject, *, is_first: bool) -> bool:
    if is_first and words[0] == "not" and len(words) > 1 and not re.search('[":]', words[1]):
        words = words[1:]  # as in `not found`
    return words[0] not in (*subject.fields, *_RESERVED) and not _OPERATORS.intersection(words[1:2])


def search_dialect(subject: Subject) -> Dialect:
    """Return the filter language with plain text."""
    return replace(FILTER, plain_text_at=partial(_plain_text_at, subject))


def parse_plain_text(token: Token, subject: Subject) -> Node:
    """Return the condition that a row matches all words and quoted strings. Raises FilterError for an invalid one."""
    words = [Token("plain", word["word"], token.position + word.start("word")) for word in _WORD.finditer(token.text)]
    conditions = tuple(_word_condition(word, subject) for word in words)
    node = conditions[0] if len(conditions) == 1 else And(conditions)
    # An id with a name, such as `traceparent: 00-…`. Spans do not contain the name.
    if isinstance(node, And) and (trace_id := parse_trace_id(token.text)):
        return Or((node, Contains(shorten_trace_id(trace_id))))
    return node


def _word_condition(word: Token, subject: Subject) -> Node:
    pair = _PAIR.fullmatch(word.text)
    if pair is None:
        return Contains(parse_string(word) if word.text.startswith('"') else word.text.rstrip(":,;") or word.text)
    token = Token("plain", pair["value"], word.position + pair.start("value"))
    is_quoted = token.text.startswith('"')
    value = parse_string(token) if is_quoted else token.text
    if pair["key"].lower() in subject.fields and (field := subject.find_field(pair["key"])):
        return _field_condition(Field(field), value, token)
    comparison = Compare(_attribute(pair["key"], subject), "=", value)
    if alias := subject.find_field(pair["key"]):
        with suppress(FilterError):
            return Or((comparison, _field_condition(Field(alias), value, token)))
    # The whole word can be a value too, such as `localhost:8080`.
    return comparison if is_quoted else Or((comparison, *_other_readings(word, subject), Contains(word.text)))


def _other_readings(word: Token, subject: Subject) -> list[Node]:
    """Return the comparison for a key with a colon, such as Envoy's `guid:x-request-id`, if the word can have one."""
    pair = _PAIR_WITH_COLON_IN_KEY.fullmatch(word.text)
    if pair is None:
        return []
    token = Token("plain", pair["value"], word.position + pair.start("value"))
    return [
        Compare(
            _attribute(pair["key"], subject), "=", parse_string(token) if token.text.startswith('"') else token.text
        )
    ]


def _field_condition(field: Field, text: str, token: Token) -> Node:
    if field == Field("duration"):
        raise token.error("a comparison such as duration > 250ms")
    value_type = FILTER_TYPES.of(field)
    value = value_type.read(Literal("string", text))
    if value is None:
        raise token.error(*value_type.choices)
    return IS_ROOT if (field.name, value) == ("kind", ROOT) else Compare(field, "=", value)


def _attribute(name: str, subject: Subject) -> Attribute:
    prefix, _, key = name.partition(".")
    return next(
        (Attribute(scope, key) for scope in subject.prefixes if scope == prefix and key), Attribute("any", name)
    )
