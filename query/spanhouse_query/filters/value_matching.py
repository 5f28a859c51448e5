"""Conditions for values that stand for more than their text: wildcards, and the words after a colon."""

import re

from spanhouse_query.filters.ast import Attribute, Compare, Exists, Field, Node, Operator, Or
from spanhouse_query.filters.lexer import Token
from spanhouse_query.filters.literals import FILTER_TYPES, parse_string
from spanhouse_query.filters.plain_text import reject_regular_expression
from spanhouse_query.filters.text_search import WILDCARD, text_pattern, wildcard_pattern

_LUCENE_ESCAPE = re.compile(r"\\(?=[-/:])")
_NUMBER = re.compile(r"[-+\d.]*")
_STATUS_CLASS = re.compile("[1-5](?:xx|XX)")
_WORD_START = r"(?i)(?:^|\s[[:punct:]]*)"
_WORD_END = r"""[.,:;!?)'"\]]*(?:\s|$)"""


def has_wildcard(name: Field | Attribute, value: Token) -> bool:
    is_open = WILDCARD in value.text or _STATUS_CLASS.fullmatch(value.text) is not None
    return value.kind == "word" and is_open and "=~" in FILTER_TYPES.of(name).operators


def match_wildcard(name: Field | Attribute, operator: Operator, text: str) -> Node:
    """Return the condition for `name = web-*`, or for its opposite."""
    return Compare(name, "=~" if operator == "=" else "!~", f"^{_any_text(text)}$", is_generated=True)


def match_word(name: Field | Attribute, value: Token) -> Node | None:
    """Return the condition for `name:word`, or None if it only means equality. Raises FilterError."""
    if value.kind == "word":
        reject_regular_expression(value)
    text = _LUCENE_ESCAPE.sub("", value.text) if value.kind == "word" else parse_string(value)
    is_wildcard = has_wildcard(name, value)
    if is_wildcard and text == WILDCARD:
        return Exists(name) if isinstance(name, Attribute) else Compare(name, "!=", "")
    if name == Field("body") and text:
        return Compare(
            name,
            "=~",
            wildcard_pattern(text) if is_wildcard and WILDCARD in text else text_pattern(text),
            is_generated=True,
        )
    if isinstance(name, Field) and name.name != "operation":
        return match_wildcard(name, "=", text) if is_wildcard else None
    if _NUMBER.fullmatch(text):
        return None
    word = _any_text(text) if is_wildcard else re.escape(text)
    in_sentence = Compare(name, "=~", f"{_WORD_START}{word}{_WORD_END}", is_generated=True)
    # Of a list, only equality checks all values.
    return in_sentence if is_wildcard else Or((Compare(name, "=", text), in_sentence))


def _any_text(text: str) -> str:
    if _STATUS_CLASS.fullmatch(text):
        return rf"{text[0]}(?:\d\d|xx|XX)"
    return ".*".join(map(re.escape, text.split(WILDCARD)))
