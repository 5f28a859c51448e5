"""Error messages and headers that users paste into a search, although they are not valid in the filter language.

Parts of an invalid filter that read as a sentence or a trace id are put in quotes. Parts that read as a mistyped
condition are not, so that they keep their error.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Iterator
from contextlib import suppress

from spanhouse_query.filter_error import FilterError
from spanhouse_query.filters.ast import Contains, Node, Or
from spanhouse_query.filters.lexer import MAX_LENGTH, SINGLE_QUOTES, STRING, straighten
from spanhouse_query.filters.subject import SPAN
from spanhouse_query.trace_ids import parse_trace_id

_ADVICE = 'to search for this as text, put it in double quotes, and write \\" and \\\\ for " and \\ in it'
_MAX_DEPTH = 5
# A string without an end is accepted: to search on from each quote would take quadratic time.
_STRUCTURE = re.compile(rf"{STRING}?|(?P<open>[({{])|(?P<close>[)}}])|(?<!\S)(?P<connective>(?i:and|or))(?!\S)")
_NEGATION = re.compile(r"\s*(?:(?:not|NOT)\s*(?=\())?")
_FIELD = rf"(?:{'|'.join(SPAN.fields)}|trace\.\w+)"
# Such words follow `service` or `operation` in a message, and are rarely their name.
_OUTCOME = r"(?:\w+ed|\w+able|error|failure|timeout|busy|down|unknown|unhealthy|invalid)"
_CONDITION = re.compile(
    rf"""(?:not\s+)*(?:
        \{{(?!\s*["'])
      | (?:service|operation)\s+(?:is\s+)?(?!{_OUTCOME}\W*$)(?:{STRING}|\S+)$
      | (?:kind|status)\s+(?:is\s+)?(?:not\s+)?"?(?:unset|ok|error|server|client|internal|producer|consumer|root)"?$
      | (?:duration|trace_id|trace\.\w+)\s+["\d]
      | {_FIELD}:\S
      | \S+\s+(?:not\s+|is\s+)?(?:in|has|like|contains|equals|eq|matches)\s*(?:[("'\[]|\d+$)
      | \S+\s+(?:not\s+)?(?:like|contains|equals|eq)\s+\S+$
      | (?:{_FIELD}|[^\s._]+[._]\S+)\s+(?:not\s+)?(?:in\s+\S+$|exists?$)
    )""",
    re.IGNORECASE | re.VERBOSE,
)
_EXISTS = re.compile(r"(?:[A-Z][a-z]+|file) exists")
_NEGATED_WORD = re.compile(r"\sand not\s", re.IGNORECASE)
_OPERATOR = re.compile(r"[=<>~]|&&|\|\|")
# Signs in these are no operators: strings, `Pool(port=80): timeout`, `token < in JSON` and `token '<'`.
_WITHOUT_OPERATORS = re.compile(rf"{STRING}?|(?<=\w)\([^()]*\):\s|\s[<>]\s(?:in|at)\s|(?<=\w\s)'[<>]'")
_MIN_WORDS_BEFORE_OPERATOR = 4
_PUNCTUATION = f'()[]{{}}<>"`:,;.!?={SINGLE_QUOTES}'


def parse_with_pasted_text(text: str, parse: Callable[[str], Node]) -> Node:
    """Parse a search. If it is invalid, try again with its messages and ids in quotes. Raises FilterError."""
    try:
        node = parse(text)
    except FilterError as error:
        if len(text) <= MAX_LENGTH:
            with suppress(FilterError):
                return parse(_quote_messages(straighten(text)))
            error.args = (f"{error}; {_ADVICE}",)
        raise
    return Or((node, Contains(text.strip()))) if _is_ambiguous(text.strip()) else node


def _is_ambiguous(text: str) -> bool:
    """Return whether a valid filter can also be a message, which the filter would not find."""
    if _EXISTS.fullmatch(text):
        return True
    return bool(_NEGATED_WORD.search(text)) and not re.search(r'[=<>~"(){}]|\w:\w|\sexists\b', text, re.IGNORECASE)


def _quote_messages(text: str, depth: int = 0) -> str:
    return " ".join(_quote_part(part.strip(), depth) for part in _split(text))


def _split(text: str) -> Iterator[str]:
    """Yield the outer `and` and `or` of a filter, and the parts between them."""
    start = 0
    for match, depth in _structure(text):
        if match["connective"] and depth == 0:
            yield from (text[start : match.start()], match[0].lower())
            start = match.end()
    yield text[start:]


def _structure(text: str) -> Iterator[tuple[re.Match[str], int]]:
    """Yield strings, brackets and connectives, each with the number of brackets that are open after it."""
    depth = 0
    for match in _STRUCTURE.finditer(text):
        depth = max(0, depth + bool(match["open"]) - bool(match["close"]))
        yield match, depth


def _quote_part(part: str, depth: int) -> str:
    prefix = match[0] if (match := _NEGATION.match(part)) else ""
    group = part[len(prefix) :]
    first_end = next((match.end() for match, level in _structure(group) if level == 0), 0)
    if group.startswith("(") and first_end == len(group):
        return f"{prefix}({_quote_messages(group[1:-1], depth + 1)})" if depth < _MAX_DEPTH else part
    if parse_trace_id(part):
        return json.dumps(part, ensure_ascii=False)
    if not _is_message(part):
        return part
    words = dict.fromkeys(filter(None, (word.strip(_PUNCTUATION) for word in part.split())))
    return " ".join(json.dumps(word, ensure_ascii=False) for word in words) or part


def _is_message(part: str) -> bool:
    if len(part.split()) < 2 or _CONDITION.match(part):
        return False
    if operator := _OPERATOR.search(_WITHOUT_OPERATORS.sub(lambda match: "_" * len(match[0]), part)):
        words = part[: operator.start()].split()
        return any(word.endswith(":") for word in words[:-1]) or (
            len(words) >= _MIN_WORDS_BEFORE_OPERATOR and all(word.isalpha() for word in words)
        )
    return True
