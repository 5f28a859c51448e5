"""Removal of secrets from strings, and of user ids from URLs.

native/src/privacy/ passes a text to `scrub_text` only if it may match one of these patterns.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Iterable

from .recognition import is_card, is_mail, is_placeholder

# Before punctuation, a quote ends a string of JSON.
_URL_PASSWORD = re.compile(r'(?<=://)[^/\s:"]{0,256}:(?:[^/\s"]|"(?![,:}\]])){1,256}@')
_DSN_PASSWORD = re.compile(r'(?<![\w.-])[\w.-]+:[^\s:"]+@(?=(?:tcp|unix)\()')  # of Go's driver for MySQL
_KEYWORD = r"(?:token|secret|passw(?:or)?d|signature|api[_-]?key)"
# A separator ends a value only before the next pair, because a password can contain it too.
_VALUE = r"""(?P<value>(?:[^\s&#'"<>\\,;]|[,;](?![\w.-]+=))+)"""
_SECRET_PAIR = re.compile(rf"""{_KEYWORD}=(?:['"](?![,:}}\]]))?{_VALUE}""", re.IGNORECASE | re.ASCII)
# These names mean a secret only in a URL, and not with a short value such as `code=DE`.
_SECRET_PARAMETER = re.compile(
    r"(?:[?&#]|&amp;|;(?=jsessionid))"
    r"(?:(?:[\w-]{1,30}[_-])?(?:key|sig|auth|jwt|otp|pass|pwd|ticket|session|sid|credential)"
    rf"|code|appid|j?sessionid|phpsessid|samlresponse)=(?=[\w%+/.~-]{{4}}){_VALUE}",
    re.IGNORECASE | re.ASCII,
)
# Messages and texts of help name an option without a value.
_AFTER_OPTION = "is|or|and|to|for|with|was|must|can|cannot|requires|needs|instead|option|flag|argument|parameter"
_SECRET_OPTION = re.compile(
    rf"""(?<![\w-])--(?!no-)[\w-]{{0,30}}{_KEYWORD}(?: ['"]?|['"], ?['"])(?!-|(?:{_AFTER_OPTION}) ){_VALUE}""",
    re.IGNORECASE | re.ASCII,
)
# In a connection string, a value ends at the next semicolon.
_SPACED_PASSWORD = re.compile(
    r"""; ?(?:password|pwd)=(?P<value>[^\s;"'=]{1,128} [^\n;"=]{1,128})(?=;)""", re.IGNORECASE
)
# ODBC and JDBC enclose a password with a semicolon in braces, and double a closing brace within it.
_BRACED_PASSWORD = re.compile(
    r"""; ?(?:password|pwd)=(?P<value>\{(?:[^\n"}]|\}\}){1,128}\})(?![^\s;'"\\,)])""", re.IGNORECASE
)
_TEMPLATE = re.compile(r"\{(?:\d|[A-Za-z_.]+)\}")
_SQL_PASSWORD = re.compile(
    r"(?:password(?: =)?|identified(?: with \w+)? by) '(?P<value>(?:[^'\"\n]|'')+)", re.IGNORECASE | re.ASCII
)
_HEADER = re.compile(
    r"(?:cookie: (?=[\w.-]+=)|authorization: (?:token|apikey|negotiate|ntlm) )(?P<value>(?:; |[^\s'\"\\])+)",
    re.IGNORECASE | re.ASCII,
)
# As Python prints forms and headers.
_SECRET_TUPLE = re.compile(
    rf"""\(b?'[\w-]{{0,30}}{_KEYWORD}', b?'(?P<value>[^'"\n]+)(?='\))""", re.IGNORECASE | re.ASCII
)
_ODBC_PASSWORD = re.compile(r""";pwd=(?P<value>[^\s;'"\\/][^\s;'"\\]*)""", re.IGNORECASE | re.ASCII)
_PRIVATE_KEY = re.compile(r"PRIVATE KEY-----(?:\s|\\[nr])+(?P<value>[\w+/]{40}(?:[\w+/=\s]|\\[nr])*)", re.ASCII)
# A whole command of Redis. Messages and names of spans begin with "auth" too.
_REDIS_AUTH = re.compile(
    r'(?<![^"\n])(?:(?i:hello) \d )?(?:AUTH|auth(?= (?:[^\s"]+ )?(?=[^\s"]{7})[^\s\d"]*\d)) '
    r"(?!(?i:failed|failure|error|ok|success|successful|required|login|plain|tls)\b)"
    r'(?P<value>[^\s"\\]+(?: [^\s"\\]+)?)(?![^"\r\n])',
    re.ASCII,
)
# Each pattern with a text that all its matches contain, in lower case.
UNPAIRED_SECRETS = (
    ("={", _BRACED_PASSWORD),
    (";", _SPACED_PASSWORD),
    ("--", _SECRET_OPTION),
    (" '", _SQL_PASSWORD),
    ("')", _SECRET_TUPLE),
    (";pwd=", _ODBC_PASSWORD),
    ("private key-", _PRIVATE_KEY),
    (": ", _HEADER),
    ("auth ", _REDIS_AUTH),
)
_NAMED_SECRETS = (("=", _SECRET_PAIR), ("=", _SECRET_PARAMETER), *UNPAIRED_SECRETS)
_FLAG_OR_MEASUREMENT = re.compile(r"(?i:true|false)|\d{1,6}\.\d+(?:m?s)?")
_BEARER = re.compile(r"\b(authorization\W{1,4})?(bearer|basic)\s+([A-Za-z0-9._~+/=-]{8,})", re.IGNORECASE)
_PROSE = re.compile(r"[A-Za-z][a-z]{1,15}(?:[/-][a-z]{2,16})?\.*|error_description=")
# The lookarounds at the start keep both searches linear in strings without spaces. Characters attached to a token or an
# address are replaced with it.
_JWT = re.compile(r"(?<![\w-])(?=[\w-]+\.[\w-])[\w-]*\beyJ[\w-]{8,}\.[\w-]+(?:\.[\w-]*)?", re.ASCII)
_MAIL = re.compile(r"(?<![\w.+-])[\w.+-]+(?:@|%40)[\w-]+(?:\.[\w-]+)+(?:[\w.+@-]*[\w+@-])?")
# Without separators or in the groups printed on cards. Numbers that begin with 0, 1, 7, 8 or 9 are mostly timestamps
# and counters.
_CARD = re.compile(
    r"(?<!\w)[2-6](?:\d{12,18}|\d{3}([ -])\d{4}\1\d{4}\1\d{4}(?:\1\d{3})?|\d{3}([ -])\d{6}\2\d{4,5})(?!\w)", re.ASCII
)
_CARD_CONTEXT = 32
_JSON_OPENING = re.compile(r'[\[{]\s*"')
_JSON_START = re.compile(r'[\s\[{]*[\[{]\s*"')
_BETWEEN_QUOTES = re.compile(r'(?:[^"\\]+|\\.)+', re.DOTALL)
_STRING_OR_BARE_CARD = re.compile(r'("(?:[^"\\]+|\\.)*"?)|(?<=[:,\[\s])-?\[card\](?:\.\d+)?(?=[,\]}\s])', re.DOTALL)
_MAX_JSON_DEPTH = 3  # JSON within a string of JSON, such as the result of a tool in a conversation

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
    return change_strings(text, _replace_secrets)


def change_strings(text: str, change: Callable[[str], str], depth: int = 0) -> str:
    """Apply a function to a text, or to each of its strings if it is JSON with escapes.

    A line such as `INFO called {"url":"…"}` gets both. The whole comes first, since what follows may not be JSON.
    """
    may_decode = "\\" in text and depth < _MAX_JSON_DEPTH
    result = text if may_decode and _JSON_START.match(text) else change(text)
    if may_decode and (opening := _JSON_OPENING.search(result)):
        prefix, document = result[: opening.start()], result[opening.start() :]
        result = prefix + _BETWEEN_QUOTES.sub(lambda match: _change_json_string(match[0], change, depth), document)
    if result != text and _JSON_START.match(text):  # in place of a number, [card] needs quotes
        return _STRING_OR_BARE_CARD.sub(lambda match: match[1] or '"[card]"', result)
    return result


def _change_json_string(escaped: str, change: Callable[[str], str], depth: int) -> str:
    """Decode a string first, because the letters and digits of an escape would count as a part of the next word."""
    if "\\" not in escaped:
        return change(escaped)
    # A limit on the length of attributes can cut the last escape.
    for end in (len(escaped), escaped.rindex("\\")):
        try:
            text = json.loads(f'"{escaped[:end]}"')
        except ValueError:
            continue
        if len(escaped) - end < len(r"\u0000"):
            scrubbed = change_strings(text, change, depth + 1)
            if scrubbed == text:
                return escaped
            return json.dumps(scrubbed, ensure_ascii=escaped.isascii() or r"\u" in escaped)[1:-1] + escaped[end:]
    return change(escaped)


def _replace_secrets(text: str) -> str:
    text = _replace_cards(text)
    if "://" in text:
        text = _URL_PASSWORD.sub("[password]@", text)
    text = replace_tokens(text, _NAMED_SECRETS, lambda word: not _PROSE.fullmatch(word))
    if "@" in text or "%40" in text:
        text = _DSN_PASSWORD.sub("[password]@", text)
        text = _MAIL.sub(lambda match: "[mail]" if is_mail(match) else match[0], text)
    return text


def replace_tokens(text: str, secrets: Iterable[tuple[str, re.Pattern[str]]], is_token: Callable[[str], bool]) -> str:
    """Replace JSON web tokens and the values of patterns. is_token: judges the word after `Bearer` or `Basic`."""
    text = _BEARER.sub(lambda match: _replace_bearer(match, is_token), text)
    lower_text = text.lower()
    for marker, pattern in secrets:
        if marker in lower_text:
            text = pattern.sub(_replace_value, text)
    return _JWT.sub("[token]", text) if "eyJ" in text else text


def _replace_bearer(match: re.Match[str], is_token: Callable[[str], bool]) -> str:
    header, scheme, token = match.groups()
    is_header = header or (scheme == "Bearer" and match[0] == match.string)
    if not is_header and not is_token(token):
        return match[0]
    return match[0].removesuffix(token) + "[token]"


def _replace_value(match: re.Match[str]) -> str:
    text, start = match.string, match.start("value")
    if match.re is _BRACED_PASSWORD and not _TEMPLATE.fullmatch(match["value"]):
        return text[match.start() : start] + "[token]"
    is_quoted = text[start - 1] in "'\""
    value = match["value"] if is_quoted else match["value"].rstrip(",;)]}")
    if not value or _FLAG_OR_MEASUREMENT.fullmatch(value) or is_placeholder(text, match.start(), start - is_quoted):
        return match[0]
    return text[match.start() : start] + "[token]" + match["value"].removeprefix(value)


def _replace_cards(text: str) -> str:
    parts: list[str] = []
    copy_start = position = 0
    while match := _CARD.search(text, position):
        before = text[max(copy_start, match.start() - _CARD_CONTEXT) : match.start()]
        # A fifth group is the end of a long number, or a security code.
        numbers = (match[0], match[0][: len("4111 1111 1111 1111")])
        if card := next((number for number in numbers if is_card(number, before)), None):
            parts += text[copy_start : match.start()], "[card]"
            copy_start = position = match.start() + len(card)
        else:  # a card number may begin with the next group of digits
            position = match.start() + 1
    return "".join(parts) + text[copy_start:] if parts else text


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
