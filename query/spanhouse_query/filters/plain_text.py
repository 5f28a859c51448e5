"""Plain text in a search, such as `4711`, `conn*` or `"card declined"`, which can stand in place of a condition."""

import re

from spanhouse_query.filters.ast import Contains, Everything, Node
from spanhouse_query.filters.lexer import QUOTED, QUOTES, Token
from spanhouse_query.filters.literals import parse_string
from spanhouse_query.filters.text_search import WILDCARD

BOUNDARY = r"(?=[\s)}]|&&|\|\||\Z)"
"""Regular expression for the end of a word or value."""
_LETTER = r'[^\s"(){}=<>~!&|]'
# Paths and URLs can contain the signs of operators, and a frame of a stack trace has parentheses.
WORD = re.compile(
    rf"""(?:{QUOTED}
      | (?:/|\w+://)(?:[^\s"(){{}}]|\{{[^\s"{{}}]*\}})*+
      | (?![.{QUOTES}]){_LETTER}(?:{_LETTER}|\({_LETTER}*\))*+){BOUNDARY}""",
    re.VERBOSE,
)
_REGULAR_EXPRESSION = re.compile(r"/(?=.*(?:\.[*+]|\\[dsw]|\[[^\[\]]+\]|\|)).+/")
_AUXILIARY = re.compile(
    r"am|is|are|was|were|be|do|does|did|has|have|had|can|could|will|would|shall|should|may|might|must|but|.*,",
    re.IGNORECASE,
)
# After `not`, these are far more often a part of a message than something to hide.
PREDICATE = (
    r"a|an|the|be|to|in|on|yet|enough|found|set|null|valid|ready|open|empty|present|exists?|running|responding|known"
    r"|(?!failed)[a-z]{2,}[a-df-z]ed|[a-z]{3,}[ai]ble"
)


def text_condition(word: Token) -> Node:
    """Return the condition that a row contains a word or quoted string. Raises FilterError for an invalid one."""
    if word.text[0] in QUOTES:
        return Contains(parse_string(word))
    reject_regular_expression(word)
    text = word.text.rstrip(":,;") or word.text
    if text == WILDCARD:
        return Everything()
    return Contains(text, "wildcard" if WILDCARD in text and text.strip(WILDCARD) else "text")


def reject_regular_expression(word: Token) -> None:
    """Raise FilterError for a regular expression between slashes, as in Lucene."""
    if _REGULAR_EXPRESSION.fullmatch(word.text):
        raise word.error("a word", hint='write a regular expression as name =~ "…"')


def continues_sentence(word: str) -> bool:
    """Return whether `not` after this word belongs to a sentence, as in `could not connect`."""
    return _AUXILIARY.fullmatch(word) is not None


def is_negative_phrase(keyword: str, word: str) -> bool:
    """Return whether a spelling of `not` and the next word are usual in messages, as `not found` and `NOT NULL` are."""
    return bool(re.fullmatch(PREDICATE, word.rstrip(":,;."), re.IGNORECASE)) and (
        word.isupper() or not keyword.isupper()
    )
