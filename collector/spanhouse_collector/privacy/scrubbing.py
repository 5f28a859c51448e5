"""Removal of secrets from strings, and of user ids from URLs.

`spanhouse-run` has the same code, which the server must not import. tests/collector/privacy compares both.
native/src/privacy/ passes a text to `scrub_text` only if it may match one of these patterns.
"""

from __future__ import annotations

import json
import re

# Before punctuation, a quote ends a string of JSON.
_URL_PASSWORD = re.compile(r'(?<=://)[^/\s:"]{0,256}:(?:[^/\s"]|"(?![,:}\]])){1,256}@')
# In URLs, forms and connection strings.
_SECRET_PAIR = re.compile(
    r"((?:token|secret|passw(?:or)?d|signature|api[_-]?key)=(?:['\"](?![,:}\]]))?)[^\s&#'\"<>\\]+",
    re.IGNORECASE | re.ASCII,
)
# A word in lower case after "basic" is prose, not base64.
_BEARER = re.compile(r"\b(bearer|basic(?! (?-i:[a-z]+)\.?(?![\w.~+/=-])))(\s+)[A-Za-z0-9._~+/=-]{8,}", re.IGNORECASE)
# The lookarounds at the start keep both searches linear in strings without spaces. Characters attached to a token or an
# address are replaced with it.
_JWT = re.compile(r"(?<![\w-])(?=[\w-]+\.[\w-])[\w-]*\beyJ[\w-]{8,}\.[\w-]+(?:\.[\w-]*)?", re.ASCII)
_MAIL = re.compile(
    r"(?<![\w.+-])[\w.+-]+(?:@|%40)(?!\d+\.\d+\.\d+(?![\w.]))"  # not a version, as in express@4.18.2
    r"[\w-]+(?:\.[\w-]+)+(?:[\w.+@-]*[\w+@-])?"
)
# Without separators or in the groups printed on cards. Numbers that begin with 0, 1, 7, 8 or 9 are mostly timestamps
# and counters.
_CARD = re.compile(
    r"(?<!\w)[2-6](?:\d{12,18}|\d{3}([ -])\d{4}\1\d{4}\1\d{4}|\d{3}([ -])\d{6}\2\d{4,5})(?!\w)", re.ASCII
)
_INTEGER_PART = re.compile(r"(?<![\w.-])-?\d{1,10}\.\Z")
_JSON_START = re.compile(r'[\s\[{]*[\[{]\s*"')
_BETWEEN_QUOTES = re.compile(r'(?:[^"\\]+|\\.)+', re.DOTALL)
_STRING_OR_BARE_CARD = re.compile(r'("(?:[^"\\]+|\\.)*"?)|(?<=[:,\[\s])-?\[card\](?:\.\d+)?(?=[,\]}\s])', re.DOTALL)
_MAX_JSON_DEPTH = 3  # JSON within a string of JSON, such as the result of a tool in a conversation
_DOUBLE_DIGIT_SUMS = {digit: sum(divmod(2 * int(digit), 10)) for digit in "0123456789"}

_NUMBER = re.compile(r"\d+")
_HEXADECIMAL = re.compile(r"[0-9A-Fa-f-]{8,}")  # includes UUIDs
_MIN_TOKEN_LENGTH = 20
_SCHEME = re.compile(r"[A-Za-z][A-Za-z0-9+.-]*")
_HOST = re.compile(r"(?:[^\s:@\[\]]*|\[[0-9A-Fa-f:.]+\])(?::\d+)?")
_END_OF_PATH = re.compile(r"[?#]")


def scrub_text(text: str) -> str:
    """Replace mail addresses by [mail], card numbers by [card], passwords in URLs by [password], and tokens by [token].

    Tokens are JSON web tokens, what follows `Bearer` or `Basic`, and the values of pairs such as `password=…`.
    Further calls do not change the text.
    """
    return _scrub(text, 0)


def _scrub(text: str, depth: int) -> str:
    if "\\" in text and depth < _MAX_JSON_DEPTH and _JSON_START.match(text):
        result = _BETWEEN_QUOTES.sub(lambda match: _scrub_json_string(match[0], depth), text)
    else:
        result = _replace_secrets(text)
    if result != text and _JSON_START.match(text):  # in place of a number, [card] needs quotes
        return _STRING_OR_BARE_CARD.sub(lambda match: match[1] or '"[card]"', result)
    return result


def _scrub_json_string(escaped: str, depth: int) -> str:
    """Decode a string first, because the letters and digits of an escape would count as a part of the next word."""
    if "\\" not in escaped:
        return _replace_secrets(escaped)
    # A limit on the length of attributes can cut the last escape.
    for end in (len(escaped), escaped.rindex("\\")):
        try:
            text = json.loads(f'"{escaped[:end]}"')
        except ValueError:
            continue
        if len(escaped) - end < len(r"\u0000"):
            scrubbed = _scrub(text, depth + 1)
            if scrubbed == text:
                return escaped
            return json.dumps(scrubbed, ensure_ascii=escaped.isascii() or r"\u" in escaped)[1:-1] + escaped[end:]
    return _replace_secrets(escaped)


def _replace_secrets(text: str) -> str:
    text = _replace_cards(text)
    if "://" in text:
        text = _URL_PASSWORD.sub("[password]@", text)
    text = _BEARER.sub(r"\1\2[token]", text)
    if "=" in text:
        text = _SECRET_PAIR.sub(r"\1[token]", text)
    if "eyJ" in text:
        text = _JWT.sub("[token]", text)
    return _MAIL.sub("[mail]", text) if "@" in text or "%40" in text else text


def _replace_cards(text: str) -> str:
    parts: list[str] = []
    copy_start = position = 0
    while match := _CARD.search(text, position):
        if _has_valid_check_digit(match[0]) and not _is_fraction(match, copy_start):
            parts += text[copy_start : match.start()], "[card]"
            copy_start = position = match.end()
        else:  # a card number may begin with the next group of digits
            position = match.start() + 1
    return "".join(parts) + text[copy_start:] if parts else text


def _is_fraction(number: re.Match[str], earliest_start: int) -> bool:
    """Return whether digits follow the point of a decimal number. A float has as many of them as a card."""
    start = max(earliest_start, number.start() - len("-1234567890."))
    return number[0].isdigit() and bool(_INTEGER_PART.search(number.string, start, number.start()))


def _has_valid_check_digit(number: str) -> bool:
    """Return whether the last digit of a card number is right by the Luhn algorithm (ISO/IEC 7812-1, annex B)."""
    digits = number.replace(number[4], "") if number[4] in " -" else number
    return (sum(map(int, digits[-1::-2])) + sum(map(_DOUBLE_DIGIT_SUMS.__getitem__, digits[-2::-2]))) % 10 == 0


def generalize_url(url: str) -> str:
    """Remove user, password, query and fragment from a URL or path, and replace each id in the path with `{id}`."""
    scheme, separator, rest = url.partition("://")
    if not separator or not _SCHEME.fullmatch(scheme):
        return _generalize_path(url)
    host, slash, path = _END_OF_PATH.split(rest, maxsplit=1)[0].partition("/")
    host = host.rpartition("@")[2]
    # A password that contains a slash or a question mark ends up in the host.
    return f"{scheme}://{host if _HOST.fullmatch(host) else '***'}{slash}{_generalize_path(path)}"


def _generalize_path(path: str) -> str:
    segments = (segment.partition(";")[0] for segment in _END_OF_PATH.split(path, maxsplit=1)[0].split("/"))
    return "/".join("{id}" if _is_id(segment) else segment for segment in segments)


def _is_id(segment: str) -> bool:
    """Return whether a part of a URL path is a mail address, a number, or has a digit and is hexadecimal or long."""
    if "@" in segment or "%40" in segment:
        return True
    if not _NUMBER.search(segment):
        return False
    return len(segment) >= _MIN_TOKEN_LENGTH or bool(_NUMBER.fullmatch(segment) or _HEXADECIMAL.fullmatch(segment))
