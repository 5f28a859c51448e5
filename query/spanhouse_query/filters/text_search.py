r"""SQL conditions for the plain text in a filter, such as `timeout`, `4711` or `conn*`.

A text first becomes a regular expression (the functions `*_pattern`). It ignores case, and accepts the escapes of JSON,
so `Größe` also finds `Gr\u00f6\u00dfe`. A number must stand alone: `4711` finds `order-4711`, but not `147110`. The
other functions apply the expression to the columns of a span or log record, and compare a text that looks like an id
with the ids. `bind` makes a value a parameter of the statement, and returns its placeholder.

Two facts about the storage shape the SQL:

- The map `attributes` has only strings. `attribute_types` has a letter for the type of each: `s` for a string, `i` for
  an integer, `x` for bytes, `a` for a list and `k` for a map. The last three are in base64, lists and maps as protobuf.
  Protobuf keeps strings as they are, so its bytes can be searched without parsing them.
- Logs have a Bloom filter of their words. If a text has whole words, a redundant condition on them lets ClickHouse
  skip data. This filter lacks the words in lists and maps, which it only sees in base64.

That filter does not help if a resource has the text. It covers only the parts that ClickHouse has merged, so the newest
records may be read without it.
"""

import json
import re
from collections.abc import Callable
from urllib.parse import quote, quote_plus

from spanhouse_query.filters.log_lines import sent_line_sql
from spanhouse_query.filters.nested_values import any_value_satisfies, encodings, has_value_equal
from spanhouse_query.filters.values import Bindings
from spanhouse_query.trace_ids import parse_trace_id, shorten_trace_id

WILDCARD = "*"

# Kinds of searched text. Numbers include versions and IPv4 addresses.
_NUMBER = re.compile(r"[0-9]+(?:\.[0-9]+)*")
_NUMBER_WITHOUT_PADDING = re.compile(r"-?(?:0|[1-9][0-9]*)(?:\.[0-9]*[1-9])?")
# Parsing a line of JSON loses the `":` after a key and the last zero of 19.90. Only the line as it was sent has them.
_JSON_SPELLING = re.compile(r'"\s*:|^-?[0-9]+\.[0-9]*0$')
_ID_PREFIX = re.compile(r"[0-9a-fA-F]{8,32}")
_SHORT_ID_DIGITS, _TRACE_ID_DIGITS = 16, 32
_HYPHENS_IN_UUID = 4
# `error.*timeout` is meant as in grep.
_ANY_TEXT = re.compile(r"(?<=[A-Za-z])\.\*(?=[A-Za-z0-9])")

# Besides those that JSON requires, Go, .NET and Gson escape the signs of HTML.
_ESCAPED_SIGNS = "\"\\<>&'+=`"
_SHORT_ESCAPES = {'"': '"', "'": "'", "\\": r"\\", "\n": "n", "\r": "r", "\t": "t", "\b": "b", "\f": "f"}
# With more, the alternatives for each character take seconds to compile, so only one spelling is added.
_MAX_ESCAPES = 200
# The sharp s and the two forms of sigma, which `upper` and `lower` do not return.
_OTHER_CASES = {"\u00df": "\u1e9e", "\u03c3": "\u03c2", "\u03c2": "\u03c3"}
_PERCENT = "%(?:25)*"  # a URL in a URL is encoded again
_BACKSLASH = rf"(?:\\|{_PERCENT}5c)"
_URL_ESCAPE = f"{_PERCENT}[0-9a-f]{{2}}"
_JSON_ESCAPE = f"{_BACKSLASH}(?-i:[nrtbf]|u[0-9a-fA-F]{{4}})"
_COLOR_CODE = r"(?:\x1b|u001b)\[[0-9;]*m"
# These end with a letter or digit that is no part of the next word.
_ESCAPE = f"{_URL_ESCAPE}|{_JSON_ESCAPE}|{_COLOR_CODE}"

# The expression of the Bloom filter, which is the index `words` of the table `logs`.
_WORDS = (
    "tokens(replaceRegexpAll(lower(concat(body, ' ', arrayStringConcat(mapValues(attributes), ' '))), '[^ -~]+', ' '))"
)
# Signs that end a word in every spelling. In an escape such as \u003c, the word would begin earlier.
_SEPARATOR = r"[ !#$%()*,./:;?@\[\]^_{|}~-]"
_ENCLOSED_WORD = re.compile(rf"(?<={_SEPARATOR})[0-9A-Za-z]+(?={_SEPARATOR})")
_ASCII_WORD = re.compile("[0-9A-Za-z]+")
_WORD_START, _WORD_END = "(?:^|[^0-9A-Za-z])", "(?:$|[^0-9A-Za-z])"

# The parts of `key=value`. A dot or colon ends the value only at the end of a word, so `v=1` does not find `v=1.5`.
_KEY_START = r"(?:^|[^\w.-])"
_EQUALS = r"""\s*=\s*["']?"""
_VALUE_END = r"""(?:$|[\s"',;&)\]}]|[.:](?:\s|$))"""

# SQL for lambdas that get the `value` of each attribute and the `letter` of its type.
_LETTERS = "splitByString('', attribute_types::String)"
_IS_NESTED = "letter IN ('a', 'k')"
_VALUE = f"if({_IS_NESTED}, tryBase64Decode(value), value)"
# Before each string, protobuf has headers: pairs of a tag and a length, which can look like digits or letters.
_HEADERS = r"(?s)[\\n\\x12].(?:[*2].\\n.)*\\n."
_VALUE_WITHOUT_HEADERS = f"if({_IS_NESTED}, replaceRegexpAll(tryBase64Decode(value), '{_HEADERS}', ' '), value)"


def contains_text(text: str, bind: Bindings, *, is_wildcard: bool = False) -> str:
    """Return the condition for the names, attributes, events, resource and ids of a span."""
    pattern = bind(wildcard_pattern(text) if is_wildcard else text_pattern(text))
    in_attributes = in_attributes_sql(text, pattern, bind)
    conditions = [
        *(f"match({column}, {pattern})" for column in ("name", "request", "service", "status_message")),
        f"resource_id IN (SELECT id FROM resources WHERE tenant = {{tenant:String}} AND ({in_attributes}))",
        in_attributes,
        f"arrayExists((name, attributes, attribute_types) -> match(name, {pattern}) OR {in_attributes}, "
        "events.name, events.attributes, events.attribute_types)",
        *_id_conditions(text, bind),
    ]
    return _any_of(*conditions)


def log_contains_text(text: str, bind: Bindings, *, is_wildcard: bool = False, has_lists: bool = True) -> str:
    """Return the condition for the body, the attribute values and the ids of a log record.

    The level as it was sent is searched too, unless the text has `whole_words`, as all numbers do, or looks like an id
    or JSON.

    has_lists: whether the records may have lists or maps. Only if not, the condition can use the Bloom filter.
    """
    occurs_in = _build_matcher(text, bind, is_wildcard=is_wildcard)
    in_record = _any_of(occurs_in("body"), _in_log_values(text, occurs_in, bind, has_lists=has_lists))
    # Any further alternative makes the Bloom filter useless, so each is only added for certain texts.
    if _JSON_SPELLING.search(text):
        return _any_of(in_record, occurs_in(sent_line_sql()))
    if _may_be_id(text) and (in_ids := _id_conditions(text, bind)):
        return _any_of(in_record, *in_ids)
    words = whole_words(text, is_wildcard=is_wildcard)
    if not words:
        return _any_of(in_record, occurs_in("severity_text"))
    if has_lists:
        return in_record
    return f"({in_record} AND {_has_words(words, bind)})"


def _build_matcher(text: str, bind: Bindings, *, is_wildcard: bool) -> Callable[[str], str]:
    """Return a function that writes the condition that an SQL expression contains the text."""
    pattern = wildcard_pattern(text) if is_wildcard else text_pattern(text)
    has_one_spelling = text.isascii() and pattern == f"(?i){re.escape(text)}"
    if has_one_spelling:  # it is found in two thirds of the time without a regular expression
        placeholder = bind(text)
        return lambda expression: f"positionCaseInsensitive({expression}, {placeholder}) > 0"
    placeholder = bind(pattern)
    return lambda expression: f"match({expression}, {placeholder})"


def _in_log_values(text: str, occurs_in: Callable[[str], str], bind: Bindings, *, has_lists: bool) -> str:
    """Return the condition that the value of any attribute of a log record contains the text."""
    if not has_lists:
        in_value = occurs_in(_VALUE)
    elif _NUMBER.fullmatch(text):
        in_value = _number_in_value(text, occurs_in, bind)
    else:
        in_value = occurs_in(_VALUE) + _or_number_in_list(text, bind)
    in_decoded_values = f"arrayExists((value, letter) -> {in_value}, mapValues(attributes), {_LETTERS})"
    in_plain_values = f"arrayExists(value -> {occurs_in('value')}, mapValues(attributes))"
    return f"if(match(attribute_types, '[ak]'), {in_decoded_values}, {in_plain_values})"


def _number_in_value(number: str, occurs_in: Callable[[str], str], bind: Bindings) -> str:
    """Return the condition that a number stands alone in a value, which may be a list or map."""
    # A header that looks like a digit could pass for the number, or keep it from standing alone.
    without_headers = occurs_in(_VALUE_WITHOUT_HEADERS)
    # But a line of one character looks like a header too. Parsing is slow, so it only decides where a match was lost.
    is_match_lost = f"{_IS_NESTED} AND {occurs_in(_VALUE)} AND NOT {without_headers}"
    in_parsed_value = any_value_satisfies(f"if({is_match_lost}, value, '')", occurs_in)
    return f"{without_headers}{_or_number_in_list(number, bind)} OR {in_parsed_value}"


def _may_be_id(text: str) -> bool:
    """Return False for UUIDs and most numbers. They are rarely ids of traces, and the Bloom filter finds them."""
    if _NUMBER.fullmatch(text):
        return len(text) in (_SHORT_ID_DIGITS, _TRACE_ID_DIGITS)
    return text.count("-") != _HYPHENS_IN_UUID


def whole_words(text: str, *, is_wildcard: bool) -> list[str]:
    """Return the parts of a text that are whole words wherever it occurs, so that the Bloom filter finds them.

    For `table 7 is missing`, these are `7` and `is`. The first and the last word may be parts of longer ones.
    """
    if _NUMBER.fullmatch(text):
        return text.split(".")
    literal_parts = text.split(WILDCARD) if is_wildcard else [text]
    return [word for part in literal_parts for word in _ENCLOSED_WORD.findall(part)]


def log_contains_pair(text: str, bind: Bindings) -> str:
    """Return the condition that the body has `key=value` as a whole, with or without quotes around the value."""
    key, _, value = text.partition("=")
    value_pattern = r"\S*".join(map(re.escape, value.split(WILDCARD)))
    pattern = f"{_KEY_START}{re.escape(key)}{_EQUALS}{value_pattern}{_VALUE_END}"
    words = _ASCII_WORD.findall(key if WILDCARD in value else text)
    return f"(match(body, {bind(pattern)}) AND {_has_words(words, bind)})"


def log_has_id(text: str, bind: Bindings) -> str:
    """Return a condition that a Bloom filter answers, and that most records with a hexadecimal id in them meet."""
    if len(text) == _TRACE_ID_DIGITS:
        return f"trace_id = unhex({bind(text)})"
    return _has_words([text], bind)


def resource_pattern(text: str, *, is_wildcard: bool) -> str:
    """Return the regular expression for the values of resources in which a search of logs finds a text.

    A match selects all records of a program. So a number must be the whole value, not a part of an address.
    """
    if _NUMBER.fullmatch(text):
        return f"^{re.escape(text)}$"
    if is_wildcard:
        return wildcard_pattern(text)
    return f"(?i){_WORD_START}{re.escape(text)}"


def in_resource_sql(pattern: str) -> str:
    """Return the condition that a row of `log_resources` has a value that matches a `resource_pattern`."""
    # A word in the command line, or in the description of the runtime, would select all records of a program.
    is_name = "letter IN ('s', 'i') AND NOT match(key, '^(process[.](command|runtime)|telemetry[.]|os[.]description)')"
    return (
        f"arrayExists((key, value, letter) -> {is_name} AND match(value, {pattern}), "
        f"mapKeys(attributes), mapValues(attributes), {_LETTERS})"
    )


def _any_of(*conditions: str) -> str:
    return f"({' OR '.join(conditions)})"


def _has_words(words: list[str], bind: Bindings) -> str:
    return f"hasAll({_WORDS}, {bind([word.lower() for word in words], 'Array(String)')})"


def _id_conditions(text: str, bind: Bindings) -> list[str]:
    """Return the alternatives that a text is the start of the trace id, the span id, or the trace id's second half."""
    conditions = []
    for identifier in find_ids(text.rstrip(WILDCARD)):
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
    escapes = sum(not character.isascii() or character in _ESCAPED_SIGNS for character in text)
    if escapes > _MAX_ESCAPES:
        in_json = json.dumps(text)[1:-1]
        return f"(?i){re.escape(text)}|{re.escape(in_json)}"
    # A pattern that starts with plain text is found faster, and backslashes before the match make no difference.
    return "(?i)" + _literal_pattern(text).removeprefix(r"\\*")


def wildcard_pattern(text: str) -> str:
    """Return the regular expression for a word in which * stands for any characters except spaces."""
    start = _WORD_START if text[0].isalnum() else ""
    end = _WORD_END if text[-1].isalnum() else ""
    words = []
    for word in _ANY_TEXT.split(text.strip(WILDCARD)):
        literals = map(_literal_pattern, word.split(WILDCARD))
        words.append(r"\S*".join(literals))
    return f"(?i){start}{'.*'.join(words)}{end}"


def _literal_pattern(text: str) -> str:
    return "".join(map(_spellings, text))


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
    """Return a slower form of `text_pattern` that also finds the string in URLs and in regular expressions.

    Deletions use it, so that no encoded copy of a text stays behind.
    """
    if not has_all_spellings(text):
        utf8 = text.encode(errors="replace")
        in_urls = [quote(utf8, safe=""), quote_plus(utf8, safe="")]
        return "|".join([text_pattern(text), *map(re.escape, in_urls)])
    is_long = len(text) > _MAX_ESCAPES  # hardly any program escapes letters and digits
    pattern = "".join(part if is_long and _ASCII_WORD.match(part) else _encoded_spellings(part) for part in text)
    if _NUMBER.fullmatch(text):
        return f"(?i)(?:^|[^0-9a-z]|{_ESCAPE}){pattern}(?:$|[^0-9a-z])"
    return f"(?i){pattern}"


def has_all_spellings(text: str) -> bool:
    """Return whether `encoded_text_pattern` has more for a text than the escapes of JSON and one URL encoding."""
    return len(_ASCII_WORD.sub("", text)) <= _MAX_ESCAPES


def _encoded_spellings(character: str) -> str:
    r"""Return the regular expression for a character in any encoding: `@`, `%40`, `%2540`, `\@` or `\u0040`."""
    cases = _cases(character)
    spellings = [re.escape(character), *map(_percent_escape, cases)]
    if character.isascii() and character.isalnum():
        return f"(?:{'|'.join(spellings)})"
    if character == " ":
        spellings += [r"\+", f"{_PERCENT}2b"]
    escapes = [_unicode_escape(case).replace("\\\\", _BACKSLASH) for case in cases]
    if character in _SHORT_ESCAPES:
        escapes.append(_SHORT_ESCAPES[character])
    return f"(?:{_BACKSLASH}*(?:{'|'.join(spellings)})|{_BACKSLASH}+(?:{'|'.join(escapes)}))"


def _cases(character: str) -> list[str]:
    """Return a character in upper and lower case. Each has its own escape, which `(?i)` does not derive."""
    cases = {character, character.lower(), character.upper(), *_OTHER_CASES.get(character.lower(), "")}
    return sorted(case for case in cases if len(case) == 1)


def _percent_escape(character: str) -> str:
    return "".join(f"{_PERCENT}{byte:02x}" for byte in character.encode(errors="surrogatepass"))


def _unicode_escape(character: str) -> str:
    """Return a regular expression for the escape without its first backslash. It can be a pair of surrogates."""
    code_units = character.encode("utf-16-be", "surrogatepass").hex(" ", bytes_per_sep=2).split()
    return r"\\+".join(f"u{unit}" for unit in code_units)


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
    if not _NUMBER_WITHOUT_PADDING.fullmatch(text):
        return ""
    return f" OR ({_IS_NESTED} AND {has_value_equal('value', bind(encodings(text), 'Array(String)'))})"
