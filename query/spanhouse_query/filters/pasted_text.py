"""Error messages and headers that users paste into a search, although they are not valid in the filter language.

Parts of an invalid filter that read as a sentence or a trace id are put in quotes. Parts that read as a mistyped
condition are not, so that they keep their error.
"""

import json
import re
from collections.abc import Callable, Iterator
from contextlib import suppress

from spanhouse_query.filter_error import FilterError, FilterTooLarge
from spanhouse_query.filters.ast import Contains, Node, Or
from spanhouse_query.filters.lexer import MAX_LENGTH, SINGLE_QUOTES, STRING, straighten
from spanhouse_query.filters.plain_text import PREDICATE
from spanhouse_query.filters.search import Reading, Search
from spanhouse_query.filters.subject import LOG, SPAN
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
      | service\s+(?:(?:is\s+)?not\s+(?!(?:{PREDICATE}|{_OUTCOME})\W*$)\S+$|in\s+\S+,)
      | \S+\s+between\s+\d+$
      | (?:kind|status)\s+(?:is\s+)?(?:not\s+)?"?(?:unset|ok|error|server|client|internal|producer|consumer|root)"?$
      | (?:duration|trace_id|trace\.\w+)\s+["\d]
      | -?{_FIELD}:\S
      | \S+\s+(?:not\s+|is\s+)?(?:in|has|like|contains|equals|eq|matches)\s*(?:[("'\[]|\d+$)
      | \S+\s+(?:not\s+)?(?:like|contains|equals|eq)\s+\S+$
      | (?:{_FIELD}|[^\s._]+[._]\S+)\s+(?:not\s+)?(?:in\s+\S+$|exists?$)
    )""",
    re.IGNORECASE | re.VERBOSE,
)
_OTHER_LANGUAGE = re.compile(
    r"""(?<!\S)(?:_time|_stream):\S
      | :\([^()]*\s(?:OR|AND)\s | :[\[{]\S{1,100}+\sTO\b
      | \|[=~] | \w~\d?(?!\S)
      | \|\s*(?:stats|count|sort|limit|head|tail|top|uniq|fields|table|where|filter|grep|json|logfmt|unpack_json)\b""",
    re.VERBOSE,
)
_KEY = re.compile(rf"(?:{'|'.join({*SPAN.fields, *LOG.fields, *LOG.aliases})}|[a-z_]+(?:\.[a-z_]+){{2,}}):")
_SYNTAX = re.compile(r"[=<>*]|\w:[\w(]|\s-[A-Za-z]|\sNOT\s")
_NAME_BEFORE_OPERATOR = re.compile(r"(?<=\s)[\w.]++\s*[=<>!]")
_EXISTS = re.compile(r"(?:[A-Z][a-z]+|file) exists")
_NEGATED_WORD = re.compile(r"\sand not\s", re.IGNORECASE)
_OPERATOR = re.compile(r"[=<>~]|&&|\|\|")
# Signs in these are no operators: strings, `Pool(port=80): timeout`, `token < in JSON` and `token '<'`.
_WITHOUT_OPERATORS = re.compile(rf"{STRING}?|(?<=\w)\([^()]*\):\s|\s[<>]\s(?:in|at)\s|(?<=\w\s)'[<>]'")
_ALTERNATIVES = re.compile(rf'(?<![^\s(])(?:{STRING}|[^\s|()"]++)(?:\s*\|\s*(?:{STRING}|[^\s|()"]++))+')
_QUOTED_NAME = re.compile(rf"(?<![^\s(])({STRING})\s*(?:[=<>]|![=~]|exists\b)")
_MIN_WORDS_BEFORE_OPERATOR = 4
_PUNCTUATION = f'()[]{{}}<>"`:,;.!?={SINGLE_QUOTES}'


def parse_with_pasted_text(text: str, create: Callable[[str], Search], parse: Callable[[Search], Node]) -> Search:
    """Parse a search. If it is invalid, try again with its messages and ids in quotes. Raises FilterError."""

    def read(filter_text: str) -> Search:
        search = create(filter_text)
        search.node = parse(search)
        return search

    text = straighten(text)
    try:
        search = read(text)
    except FilterError as error:
        if len(text) <= MAX_LENGTH:
            alternatives = _pipe_readings(text, read)
            with suppress(FilterError):
                search = read(_quote_messages(text))
                search.other_readings += alternatives
                search.readings += _message_readings(text, read)
                return search
            if isinstance(error, FilterTooLarge):
                raise
            if alternatives:
                error.args = FilterError(error.position, "|", ["or"], hint=f"write {alternatives[0].alternative}").args
            elif name := _QUOTED_NAME.search(text):
                error.args = (f"{error}; for the attribute, write {create(text).subject.scopes[0]}.{name[1]}",)
            error.args = (f"{error}; {_ADVICE}",)
        raise
    if _is_ambiguous(text.strip()):
        search.node = Or((search.node, Contains(text.strip())))
    return search


def _pipe_readings(text: str, read: Callable[[str], Search]) -> list[Reading]:
    """Offer `a or b` for `a|b`, if that is valid."""
    group = "({})" if re.search("[:=<>]", text) else "{}"  # other conditions apply to all alternatives
    alternative = _ALTERNATIVES.sub(lambda match: group.format(" or ".join(map(str.strip, match[0].split("|")))), text)
    with suppress(FilterError):
        if alternative != text and not _OTHER_LANGUAGE.search(text):
            read(alternative)
            return [Reading("| was searched as text; alternatives need or", alternative)]
    return []


def _message_readings(text: str, read: Callable[[str], Search]) -> list[Reading]:
    """Tell that the signs in a message had no meaning, and offer its comparison as a condition if that is valid."""
    if not _SYNTAX.search(text) or parse_trace_id(text):
        return []
    message, alternative = "the words were searched as text, without a meaning for their signs", None
    if name := _NAME_BEFORE_OPERATOR.search(text):
        with suppress(FilterError):
            alternative = read(f"{text[: name.start()]}and {text[name.start() :]}").text
    return [Reading(message, alternative)]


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
    if len(part.split()) < 2 or _CONDITION.match(part) or _OTHER_LANGUAGE.search(part):
        return False
    operator = _OPERATOR.search(_WITHOUT_OPERATORS.sub(lambda match: "_" * len(match[0]), part))
    return operator is None or is_sentence(part[: operator.start()])


def is_sentence(text: str) -> bool:
    """Return whether the text before an operator is the start of a message or statement, and not of a filter."""
    words = text.split()
    if any(word.endswith(":") and not _KEY.fullmatch(word) for word in words[:-1]):
        return True
    return len(words) >= _MIN_WORDS_BEFORE_OPERATOR and (
        all(word.isalpha() for word in words) or words[0] in ("SELECT", "UPDATE", "DELETE", "INSERT")
    )
