"""Other readings of a filter that finds nothing, such as a regular expression in place of plain text."""

import re
from collections.abc import Iterator
from itertools import combinations

from spanhouse_query.filters.ast import Attribute
from spanhouse_query.filters.lexer import Token
from spanhouse_query.filters.literals import token_text
from spanhouse_query.filters.search import Reading, Search
from spanhouse_query.filters.subject import LOG

_REGEX_SIGN = re.compile(r"[\^$\[\\?+|]")
_WILDCARD = re.compile(r"\?|(?:(?<=\b\d)|(?<=\b\d[\dxX]))[xX](?=[xX]?\b)")
_ENDS_WITH_TERM = re.compile(r"(?<!\S)(?!(?:and|or|not|&&|\|\|)\s)\S*[^\s({]\s+\Z", re.IGNORECASE)


def find_rewrites(search: Search) -> Iterator[Reading]:
    """Yield what the author may have meant, the most likely first. The filters can be invalid or find nothing."""
    yield from search.other_readings
    equalities = [term for term in search.terms if term.operator in (":", "=") and len(term.values) == 1]
    for first, second in combinations((term for term in equalities if not term.is_optional), 2):
        if first.token.text == second.token.text and first.token != second.token:
            before = re.sub(r"(?i)\s(?:and|&&)$", "", search.text[: second.token.position].rstrip())
            shorter = Search(before + search.text[second.values[0].end :], search.subject)
            condition = f"{first.token.text} in ({first.values[0].text}, {second.values[0].text})"
            message = f"both conditions on {first.token.text} must be true; for either value, write in"
            yield Reading(message, replace_condition(shorter, first.token, first.values[0], condition))
    for first_word, last_word, text in _phrases(search):
        for pattern in _patterns(text, first_word):
            condition = f"{'body' if search.subject is LOG else 'operation'} =~ {pattern}"
            message = f"{text} was searched as text; a pattern needs =~"
            yield Reading(message, replace_condition(search, first_word, last_word, condition))
    for term in equalities:
        name, value, text = term.token.text, term.values[0], token_text(term.values[0])
        conditions = {f"{name} =~ {pattern}": "a pattern needs =~" for pattern in _patterns(text, value)}
        if value.kind == "word" and re.search("[,|]", text):
            conditions = {f"{name} in ({', '.join(re.split('[,|]', text))})": "several values need in"}
        elif isinstance(term.name, Attribute) and term.operator == ":" and re.fullmatch(r"[\w./-]*[^\W\d]\S*", text):
            conditions[f"{name}:*{text.strip('*')}*"] = "a part of it needs *"
        for condition, advice in conditions.items():
            message = f"{value.text} was compared as one whole value or word; {advice}"
            yield Reading(message, replace_condition(search, term.token, value, condition))


def replace_condition(search: Search, first: Token, last: Token, condition: str) -> str:
    """Return the filter with a condition in place of some tokens. After a word, `name in` would be read as text."""
    connective = "and " if _ENDS_WITH_TERM.search(search.text[: first.position]) else ""
    return search.replace(first.position, last.end, connective + condition)


def _phrases(search: Search) -> Iterator[tuple[Token, Token, str]]:
    """Yield the first token, the last token and the text of adjacent words, and then of single ones."""
    names = {term.token.position for term in search.terms}
    words = [word for word in search.words if word.position not in names]
    phrases: list[list[Token]] = []
    for word in words:
        if not phrases or not search.text[phrases[-1][-1].end : word.position].isspace():
            phrases.append([])
        phrases[-1].append(word)
    for phrase in [*(phrase for phrase in phrases if len(phrase) > 1), *([word] for word in words)]:
        yield phrase[0], phrase[-1], " ".join(map(token_text, phrase))


def _patterns(text: str, token: Token) -> Iterator[str]:
    """Yield the quoted regular expressions for a text, as a wildcard such as `40?` or `5xx`, and as it is."""
    patterns = []
    if _WILDCARD.search(text) or ("*" in text and token_text(token) != token.text):
        parts = (re.escape(part).replace(r"\*", ".*").replace(r"\ ", " ") for part in _WILDCARD.split(text))
        wildcard = (r"\w" if "?" in text else r"\d").join(parts)
        start, end = (r"\b" if re.match(r"[\w?]", character) else "" for character in (text[0], text[-1]))
        patterns.append(f"{'(?i)' * any(map(str.isalpha, _WILDCARD.sub('', text)))}{start}{wildcard}{end}")
    if _REGEX_SIGN.search(text) or ".*" in text:
        patterns += [text, f"(?i){text}"]
    return ("'" + re.sub(r"'|\\(?=[\\']|\Z)", r"\\\g<0>", pattern) + "'" for pattern in patterns)
