"""The pairs of a name and a value in any text: logfmt, SQL, queries, and JSON that may be escaped or cut off.

native/src/privacy/pairs.rs must visit the same names.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable
from contextlib import suppress
from itertools import pairwise
from typing import Any

from .recognition import is_placeholder

MASK = "***"
_MAX_PARENT_LENGTH = 128
_KEY_OR_BRACE = re.compile(
    r"""[{}]|(?<![\w.@-])(?P<key>[\w.@-]+)(?P<quote>\\*["'`\]])?"""
    r"""(?P<sign> *:(?=[^:]) *| +=(?=[^=])>? *|=(?=[^=])>?(?: (?=["']))?)""",
    re.ASCII,
)
_OPENING_QUOTE = re.compile(r"""\\*["']""")
_DELIMITER = re.compile(r"""(?<!\\)(\\*)(''|["'\n\[\]{}])""")
_JSON_WORD = re.compile(r'[^\s,"\\\]}]*')
# A separator ends a value only before the next pair, because passwords and lists of addresses contain it too.
_WORD = re.compile(
    r"(?:(?i:bearer|basic) (?=[\w.~+/-]+=*(?!\S)))?"
    r'(?:[^ \t\r\n",;&]|, (?=\d+\.\d+\.\d|[0-9a-f]{4}:[0-9a-f:])|[,;&](?![\w.%-]+=|User I[Dd]=))*',
)
_PORT = re.compile(r":\d+")
_PEM = re.compile(r'-----BEGIN [^"]*?(?:-----END [A-Z ]+-----|(?![^"]))')
_COOKIES = re.compile(r'(?:; (?=[\w.-]+=)|[^ \t\r\n"])*')
_COMMA = re.compile(r"\s*,\s*")
_CLOSING_BRACE = re.compile(r"\s*\}")
_NUMBER = re.compile(r"-?(?:0|[1-9][0-9]{0,18})(?:\.[0-9]{1,18})?")
_QUERY = re.compile(r"""(?<=[\w/}])\?[\w.@-][^\s"'<>]*(?<![.,:;)\\])""", re.ASCII)
_QUERY_VALUE = re.compile(r"(?<==)[^&#]+")
_OPTION = re.compile(r"--[\w.-]+")

Change = Callable[[Any], Any]
"""Returns the new value of a pair, or None to drop it."""
FindChange = Callable[[str], "tuple[Change, bool] | None"]
"""Returns the change for a name, and whether it leaves placeholders."""


def change_pairs(
    text: str, find_change: FindChange, *, removes: bool = False, skips: Callable[[re.Match[str]], bool] | None = None
) -> str:
    """Change the values of pairs. removes: whether dropped pairs of JSON and logfmt vanish, or are only masked.

    skips: gets the match of a name and its sign, and returns whether the search goes on within the value instead.
    """
    if "=" not in text and "{" not in text and '"' not in text:
        return text
    parts: list[str] = []
    parents: list[str] = []
    name, copy_start, position = "", 0, 0
    while pair := _KEY_OR_BRACE.search(text, position):
        start = position = pair.end()
        if pair[0] == "{":
            parents.append(name if len(name) <= _MAX_PARENT_LENGTH else "")
        elif pair[0] == "}":
            name = parents.pop() if parents else ""
        if (key := _read_key(pair, in_braces=bool(parents))) is None:
            continue
        name = f"{parents[-1]}.{key}" if parents and parents[-1] else key
        change, keeps_placeholders = find_change(name) or find_change(key) or (None, False)
        if change is None or (skips and skips(pair)):
            continue
        if keeps_placeholders and is_placeholder(text, pair.start(), start):
            continue
        position = _find_end(pair)
        raw = text[start:position]
        value = _parse(raw)
        # Ingest would take what follows the separator for the value.
        has_value = raw or (removes and text.startswith(tuple("&,;"), start))
        if not has_value or (result := change(value)) == value:
            continue
        if result is None and removes and pair[0] == f"{key}=":
            parts.append(text[copy_start : pair.start()])
            copy_start = _skip_separator(text, pair.start(), position)
        elif result is None and removes and _is_json(pair):
            if before := text[copy_start : pair.start() - len(pair["quote"])]:
                parts.append(before)
            if parts and _CLOSING_BRACE.match(text, position):
                parts[-1] = parts[-1].rstrip().removesuffix(",")
            copy_start = _skip(_COMMA, text, position)
        else:
            parts += text[copy_start:start], _format(MASK if result is None else result, raw, pair)
            copy_start = position
    return "".join(parts) + text[copy_start:]


def mask_queries(text: str) -> str:
    """Mask the values in the queries of all URLs in a text."""

    def mask_value(value: re.Match[str]) -> str:
        return value[0] if is_placeholder(value[0], 0, 0) else MASK

    return _QUERY.sub(lambda query: _QUERY_VALUE.sub(mask_value, query[0]), text)


def mask_arguments(items: list[Any], censor: Callable[[str], Any]) -> list[Any]:
    """Mask the item after `--name` in a list, if the function `censor` would change the value in `--name=value`."""
    result = list(items)
    for index, (option, item) in enumerate(pairwise(items)):
        if isinstance(option, str) and _OPTION.fullmatch(option) and isinstance(item, str) and item[:2] != "--":
            pair = f"{option}=1234"
            if not pair.startswith(censor(pair)):  # `truncate` leaves a beginning
                result[index + 1] = MASK
    return result


def _is_json(pair: re.Match[str]) -> bool:
    is_quoted = pair.string.endswith('"', 0, pair.start()) and (pair["quote"] or "").endswith('"')
    return is_quoted and ":" in pair["sign"]


def _read_key(pair: re.Match[str], *, in_braces: bool) -> str | None:
    if not (key := pair["key"]):
        return None
    # Other colons belong to prose, times and addresses.
    is_field = in_braces and not any(map(str.isdigit, key))
    if not ("=" in pair["sign"] or is_field or _is_json(pair)):
        return None
    if pair.string.endswith("\\", 0, pair.start()) and key[0] in "nrt":
        key = key[1:]
    return key.removeprefix("--")


def _skip(pattern: re.Pattern[str], text: str, start: int) -> int:
    match = pattern.match(text, start)
    return match.end() if match else start


def _skip_separator(text: str, start: int, end: int) -> int:
    """Return where a text goes on after a removed pair, so that one separator remains."""
    if text.startswith(", ", end):
        return end + 2
    is_in_list = text.endswith(("?", "&", ",", ";"), 0, start)
    return end + text.startswith(tuple("&,;" if is_in_list else "&,; "), end)


def _find_end(pair: re.Match[str]) -> int:
    """Return where the value of a pair ends, without the punctuation of the sentence around it."""
    text, start = pair.string, pair.end()
    if quote := _OPENING_QUOTE.match(text, start):
        return _find_end_of_string(text, quote.end(), quote[0], is_multiline=not _is_json(pair))
    if text.startswith(("[", "{"), start):
        return _skip(_PORT, text, _find_closing_bracket(text, start))
    if pem := _PEM.match(text, start):
        return pem.end()
    if ":" in pair["sign"]:
        return _skip(_JSON_WORD, text, start)
    raw = text[start : _skip(_COOKIES if "cookie" in pair["key"].lower() else _WORD, text, start)]
    has_brackets = any(bracket in raw for bracket in "[({")
    return start + len(raw.rstrip(",;'\\" if has_brackets else ",;'\\)]}") or raw)


def _find_end_of_string(text: str, start: int, quote: str, *, is_multiline: bool = False) -> int:
    for delimiter in _DELIMITER.finditer(text, start):
        backslashes, character = delimiter.groups()
        if character == "\n" and not is_multiline:
            return delimiter.start(2)
        # Each level of escaping doubles the backslashes, and adds one before a quote.
        if character == quote[-1] and len(backslashes) % (2 * len(quote)) == len(quote) - 1:
            return delimiter.end()
    return len(text)


def _find_closing_bracket(text: str, position: int) -> int:
    depth = 0
    while delimiter := _DELIMITER.search(text, position):
        position = delimiter.end()
        if delimiter[2] == '"':
            position = _find_end_of_string(text, position, delimiter[0])
        elif delimiter[2] in "[{":
            depth += 1
        elif delimiter[2] in "]}":
            depth -= 1
        if not depth:
            return position
    return len(text)


def _parse(raw: str) -> Any:
    if raw.startswith('"') or _NUMBER.fullmatch(raw):
        with suppress(ValueError):
            return json.loads(raw)
    return raw.strip("\\\"'")


def _format(value: Any, raw: str, pair: re.Match[str]) -> str:
    """Return a new value in the quotes of the old one, or in those that it needs."""
    quote = raw[: _skip(_OPENING_QUOTE, raw, 0)]
    if not quote and isinstance(value, str) and (_is_json(pair) or re.search(r"[\s\"']", value)):
        quote = pair["quote"] or '"'
    escaped = json.dumps(str(value), ensure_ascii=False)[1:-1]
    return quote + escaped.encode(errors="backslashreplace").decode() + quote  # for lone surrogates
