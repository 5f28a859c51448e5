"""SQL conditions that a string occurs in a span or log record. Only whole words in logs have an index."""

from __future__ import annotations

import json
import re
from urllib.parse import quote, quote_plus

from spanhouse_query.filters.log_lines import sent_line_sql
from spanhouse_query.filters.nested_values import any_value_satisfies, encodings, has_value_equal
from spanhouse_query.filters.values import Bindings
from spanhouse_query.trace_ids import parse_trace_id, shorten_trace_id

WILDCARD = "*"
_NUMBER = re.compile(r"[0-9]+(?:\.[0-9]+)*")
_SHORTEST_NUMBER = re.compile(r"-?(?:0|[1-9][0-9]*)(?:\.[0-9]*[1-9])?")
# Only the line of a record has the end of a key, or the last zero of a fraction.
_JSON_SPELLING = re.compile(r'"\s*:|^-?[0-9]+\.[0-9]*0$')
_ID_PREFIX = re.compile(r"[0-9a-fA-F]{8,32}")
_SHORT_ID_DIGITS, _TRACE_ID_DIGITS = 16, 32
# Besides those that JSON requires, Go, .NET and Gson escape the signs of HTML.
_ESCAPED_SIGNS = "\"\\<>&'+=`"
_SHORT_ESCAPES = {'"': '"', "'": "'", "\\": r"\\", "\n": "n", "\r": "r", "\t": "t", "\b": "b", "\f": "f"}
# With more, the alternatives for each character take seconds to compile, so only one spelling is added.
_MAX_ESCAPES = 200
# The sharp s and the two forms of sigma, which `upper` and `lower` do not return.
_OTHER_CASES = {"\u00df": "\u1e9e", "\u03c3": "\u03c2", "\u03c2": "\u03c3"}
# The expression of the index `words` of the table `logs`.
_WORDS = (
    "tokens(replaceRegexpAll(lower(concat(body, ' ', arrayStringConcat(mapValues(attributes), ' '))), '[^ -~]+', ' '))"
)
# Signs that end a word in every spelling. In an escape such as \u003c, the word would begin earlier.
_SEPARATOR = r"[ !#$%()*,./:;?@\[\]^_{|}~-]"
_ENCLOSED_WORD = re.compile(rf"(?<={_SEPARATOR})[0-9A-Za-z]+(?={_SEPARATOR})")
_ASCII_WORD = re.compile("[0-9A-Za-z]+")
_WORD_START, _WORD_END = "(?:^|[^0-9A-Za-z])", "(?:$|[^0-9A-Za-z])"
_PAIR = r"""(?:^|[^\w.-])%s\s*=\s*["']?%s(?:$|[\s"',;&)\]}]|[.:](?:\s|$))"""
# `error.*timeout` is meant as in grep.
_ANY_TEXT = re.compile(r"(?<=[A-Za-z])\.\*(?=[A-Za-z0-9])")
_VALUE = "if(letter IN ('a', 'k'), tryBase64Decode(value), value)"
# Before each string, protobuf has tags and lengths, which can look like digits or letters.
_HEADERS = r"(?s)[\\n\\x12].(?:[*2].\\n.)*\\n."
_VALUE_WITHOUT_HEADERS = f"if(letter IN ('a', 'k'), replaceRegexpAll(tryBase64Decode(value), '{_HEADERS}', ' '), value)"
_LETTERS = "splitByString('', attribute_types::String)"
_PERCENT = "%(?:25)*"  # a URL in a URL is encoded again
_BACKSLASH = rf"(?:\\|{_PERCENT}5c)"
# These end with a letter or digit that is no part of the next word: escapes of URLs and of JSON, and colour codes.
_ESCAPE = rf"{_PERCENT}[0-9a-f]{{2}}|{_BACKSLASH}(?-i:[nrtbf]|u[0-9a-fA-F]{{4}})|(?:\x1b|u001b)\[[0-9;]*m"


def contains_text(text: str, bind: Bindings, *, is_wildcard: bool = False) -> str:
    """Return the condition for the names, attributes, events, resource and ids of a span."""
    pattern = bind(wildcard_pattern(text) if is_wildcard else text_pattern(text))
    in_attributes = in_attributes_sql(text, pattern, bind)
    conditions = [
        *(f"match({column}, {pattern})" for column in ("name", "service", "status_message")),
        f"resource_id IN (SELECT id FROM resources WHERE tenant = {{tenant:String}} AND ({in_attributes}))",
        in_attributes,
        f"arrayExists((name, attributes, attribute_types) -> match(name, {pattern}) OR {in_attributes}, "
        "events.name, events.attributes, events.attribute_types)",
    ]
    return f"({' OR '.join([*conditions, *_id_conditions(text.rstrip(WILDCARD), bind)])})"


def log_contains_text(text: str, bind: Bindings, *, is_wildcard: bool = False, has_lists: bool = True) -> str:
    """Return the condition for the body, the attribute values, the level as it was sent and the ids of a log record.

    has_lists: if false, the condition uses the Bloom filter, which lacks the words in lists and maps.
    """
    pattern = wildcard_pattern(text) if is_wildcard else text_pattern(text)
    # Text that has only one spelling is found in two thirds of the time without a regular expression.
    is_simple = pattern == f"(?i){re.escape(text)}" and text.isascii()
    occurs = f"positionCaseInsensitive(%s, {bind(text)}) > 0" if is_simple else f"match(%s, {bind(pattern)})"
    is_number = _NUMBER.fullmatch(text)
    value = _VALUE_WITHOUT_HEADERS if is_number and has_lists else _VALUE
    in_value = occurs % value + (_or_number_in_list(text, bind) if has_lists else "")
    if is_number and has_lists:
        # A line of one character looks like a header. Parsing is slow, so it only decides where that hid a match.
        is_hidden = f"letter IN ('a', 'k') AND {occurs % _VALUE} AND NOT {occurs % value}"
        in_value += " OR " + any_value_satisfies(f"if({is_hidden}, value, '')", lambda inner: occurs % inner)
    in_values = (
        f"if(match(attribute_types, '[ak]'), "
        f"arrayExists((value, letter) -> {in_value}, mapValues(attributes), {_LETTERS}), "
        f"arrayExists(value -> {occurs % 'value'}, mapValues(attributes)))"
    )
    condition = f"({occurs % 'body'} OR {in_values})"
    if _JSON_SPELLING.search(text):
        return f"({condition} OR {occurs % sent_line_sql()})"
    # An alternative would make the index useless. Numbers and UUIDs are rarely ids of traces.
    may_be_id = len(text) in (_SHORT_ID_DIGITS, _TRACE_ID_DIGITS) if is_number else text.count("-") != 4
    if may_be_id and (ids := _id_conditions(text.rstrip(WILDCARD), bind)):
        return f"({' OR '.join([condition, *ids])})"
    if not (words := whole_words(text, is_wildcard=is_wildcard)):
        return f"({condition} OR {occurs % 'severity_text'})"
    return condition if has_lists else f"({condition} AND {_has_words(words, bind)})"


def whole_words(text: str, *, is_wildcard: bool) -> list[str]:
    """Return the parts of a text that are whole words wherever it occurs, so that the Bloom filter finds them."""
    if _NUMBER.fullmatch(text):
        return text.split(".")
    return [word for part in (text.split(WILDCARD) if is_wildcard else [text]) for word in _ENCLOSED_WORD.findall(part)]


def log_contains_pair(text: str, bind: Bindings) -> str:
    """Return the condition that the body has `key=value` as a whole, with or without quotes around the value."""
    key, _, value = text.partition("=")
    pattern = _PAIR % (re.escape(key), r"\S*".join(map(re.escape, value.split(WILDCARD))))
    words = _ASCII_WORD.findall(key if WILDCARD in value else text)
    return f"(match(body, {bind(pattern)}) AND {_has_words(words, bind)})"


def log_has_id(text: str, bind: Bindings) -> str:
    """Return a condition that a Bloom filter answers, and that most records with a hexadecimal id in them meet."""
    return f"trace_id = unhex({bind(text)})" if len(text) == _TRACE_ID_DIGITS else _has_words([text], bind)


def resource_pattern(text: str, *, is_wildcard: bool) -> str:
    """Return the regular expression for the values of resources in which a search of logs finds a text.

    A match selects all records of a program. So a number within its address does not count, nor its command line.
    """
    if _NUMBER.fullmatch(text):
        return f"^{re.escape(text)}$"
    return wildcard_pattern(text) if is_wildcard else f"(?i){_WORD_START}{re.escape(text)}"


def in_resource_sql(pattern: str) -> str:
    """Return the condition that a row of `log_resources` has a value that matches a `resource_pattern`."""
    is_name = "letter IN ('s', 'i') AND NOT match(key, '^(process[.](command|runtime)|telemetry[.]|os[.]description)')"
    return (
        f"arrayExists((key, value, letter) -> {is_name} AND match(value, {pattern}), "
        f"mapKeys(attributes), mapValues(attributes), {_LETTERS})"
    )


def _has_words(words: list[str], bind: Bindings) -> str:
    return f"hasAll({_WORDS}, {bind([word.lower() for word in words], 'Array(String)')})"


def _id_conditions(text: str, bind: Bindings) -> list[str]:
    conditions = []
    for identifier in find_ids(text):
        digits = bind(identifier.upper())
        conditions.append(f"startsWith(hex(trace_id), {digits})")
        if len(identifier) == _SHORT_ID_DIGITS:
            conditions.append(f"hex(span_id) = {digits} OR endsWith(hex(trace_id), {digits})")
    return conditions


def find_ids(text: str) -> list[str]:
    """Return the hexadecimal ids, or starts of ids, for which a string can stand."""
    ids = [text.lower()] if _ID_PREFIX.fullmatch(text) else []
    if (trace_id := parse_trace_id(text)) and trace_id not in ids:
        ids.append(shorten_trace_id(trace_id))
    return list(dict.fromkeys(ids))


def text_pattern(text: str) -> str:
    """Return the regular expression for a string. A number must stand alone: long ids contain most short ones."""
    if _NUMBER.fullmatch(text):
        return f"{_WORD_START}{re.escape(text)}{_WORD_END}"
    if sum(not character.isascii() or character in _ESCAPED_SIGNS for character in text) > _MAX_ESCAPES:
        return f"(?i){re.escape(text)}|{re.escape(json.dumps(text)[1:-1])}"
    # A pattern that starts with plain text is found faster, and backslashes before the match make no difference.
    return "(?i)" + "".join(map(_spellings, text)).removeprefix(r"\\*")


def wildcard_pattern(text: str) -> str:
    """Return the regular expression for a word in which * stands for any characters except spaces."""
    start = "" if text.startswith(WILDCARD) or not text[0].isalnum() else _WORD_START
    end = "" if text.endswith(WILDCARD) or not text[-1].isalnum() else _WORD_END
    parts = (part.split(WILDCARD) for part in _ANY_TEXT.split(text.strip(WILDCARD)))
    middle = ".*".join(r"\S*".join("".join(map(_spellings, piece)) for piece in part) for part in parts)
    return f"(?i){start}{middle}{end}"


def _spellings(character: str) -> str:
    """Return the regular expression for a character and its escapes in JSON, also in JSON within JSON."""
    plain = re.escape(character)
    if character == "/":
        return r"\\*/"
    if character.isascii() and character.isprintable() and character not in _ESCAPED_SIGNS:
        return plain
    escapes = [_unicode_escape(case) for case in _cases(character)]
    if character in _SHORT_ESCAPES:
        escapes.append(_SHORT_ESCAPES[character])
    return rf"(?:{plain}|\\+(?:{'|'.join(escapes)}))"


def encoded_text_pattern(text: str) -> str:
    """Return a slower form of `text_pattern` that also finds the string in URLs and in regular expressions."""
    if len(text) > _MAX_ESCAPES:
        in_urls = (encode(text.encode(errors="replace"), safe="") for encode in (quote, quote_plus))
        return "|".join([text_pattern(text), *map(re.escape, in_urls)])
    pattern = "".join(map(_encoded_spellings, text))
    if _NUMBER.fullmatch(text):
        return f"(?i)(?:^|[^0-9a-z]|{_ESCAPE}){pattern}(?:$|[^0-9a-z])"
    return f"(?i){pattern}"


def _encoded_spellings(character: str) -> str:
    cases = _cases(character)
    encodings = [case.encode(errors="surrogatepass") for case in cases]
    spellings = [re.escape(character), *("".join(f"{_PERCENT}{byte:02x}" for byte in data) for data in encodings)]
    if character.isascii() and character.isalnum():
        return f"(?:{'|'.join(spellings)})"
    if character == " ":
        spellings += [r"\+", f"{_PERCENT}2b"]
    escapes = [_unicode_escape(case).replace("\\\\", _BACKSLASH) for case in cases]
    if character in _SHORT_ESCAPES:
        escapes.append(_SHORT_ESCAPES[character])
    return f"(?:{_BACKSLASH}*(?:{'|'.join(spellings)})|{_BACKSLASH}+(?:{'|'.join(escapes)}))"


def _cases(character: str) -> list[str]:
    cases = {character, character.lower(), character.upper(), *_OTHER_CASES.get(character.lower(), "")}
    return sorted(case for case in cases if len(case) == 1)


def _unicode_escape(character: str) -> str:
    """Return a regular expression for the escape without its first backslash. It can be a pair of surrogates."""
    return "u" + character.encode("utf-16-be", "surrogatepass").hex(" ", 2).replace(" ", r"\\+u")


def in_attributes_sql(text: str, pattern: str, bind: Bindings, *, with_bytes: bool = False) -> str:
    """Return the condition for the keys and values of the map `attributes`. Lists, maps and bytes are in base64.

    pattern: SQL for the regular expression of the text.
    """
    in_bytes = f" OR (letter = 'x' AND match(tryBase64Decode(value), {pattern}))" if with_bytes else ""
    return (
        f"arrayExists((key, value, letter) -> match(key, {pattern}) OR match({_VALUE}, {pattern}){in_bytes}"
        f"{_or_number_in_list(text, bind)}, mapKeys(attributes), mapValues(attributes), {_LETTERS})"
    )


def _or_number_in_list(text: str, bind: Bindings) -> str:
    """Return an alternative for the numbers in lists and maps, which protobuf stores without their digits."""
    if not _SHORTEST_NUMBER.fullmatch(text):
        return ""
    return f" OR (letter IN ('a', 'k') AND {has_value_equal('value', bind(encodings(text), 'Array(String)'))})"
