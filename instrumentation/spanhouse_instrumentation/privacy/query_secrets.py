"""Masking of well-known secrets in the query strings of URLs, and in the messages of `spanhouse-run`."""

from __future__ import annotations

import re

from spanhouse_instrumentation.privacy.scrubbing import scrub_text

_SUFFIXES = (
    r"token|secret|passw(?:or)?d|signature|credentials?|(?:api|access|app|auth|private|secret|subscription)[_-]?key"
)
_NAMES = r"_?[cx]srf|auth|authorization|awsaccesskeyid|jwt|otp|pass|pwd|sig|j?sessionid|phpsessid|samlresponse"
# These are secrets only if they are long: `code=DE` is a country, but OAuth sends its grant as `code`.
_AMBIGUOUS_NAMES = r"appid|code|key|session|ticket"


def _compile(start: str, equals: str, character: str) -> re.Pattern[str]:
    secret = rf"(?:(?:[\w.\[-]|%5B){{0,40}}(?:{_SUFFIXES})(?:\]|%5D)?|{_NAMES}){equals}"
    long_value = rf"(?:{_AMBIGUOUS_NAMES}){equals}(?={character}{{20}})"
    return re.compile(rf"({start}(?:{secret}|{long_value})){character}+", re.IGNORECASE | re.ASCII)


# A quote before a space or a bracket ends a URL within a message.
_CHARACTER = r"""(?:[^\s&#'"]|['"](?![\s,)\]}]|$))"""
_PARAMETER = _compile("(?:^|[?&;#])", "=", _CHARACTER)
# A URL can be the value of a parameter, as in `/login?next=%2F%3Ftoken%3D…`.
_NESTED_PARAMETER = _compile("(?:%3F|%26)", "%3D", f"(?:(?!%26){_CHARACTER})")
_CREDENTIALS = re.compile(r"[^\s/:@'\"]+:(?!//)[^\s@'\"]+@")
_QUOTED_CREDENTIALS = re.compile(r"(?<=')[^\s/:']+:(?!\d+')[^\s']+(?=')")  # in `requests`' errors about invalid proxies
_QUERY = re.compile(r"\?[^\s'\"()=]+=[^\s'\"()]*")


def mask_query_secrets(value: str) -> str:
    """Replace the values of parameters such as `token` by REDACTED, as OpenTelemetry does for signatures."""
    if "=" not in value:
        return value
    value = _PARAMETER.sub(r"\1REDACTED", value)
    return _NESTED_PARAMETER.sub(r"\1REDACTED", value)


def remove_secrets(message: str) -> str:
    """Replace secrets in a log message, including credentials without a URL scheme and the queries of URLs."""
    message = _CREDENTIALS.sub("[password]@", scrub_text(message))
    return _QUERY.sub("?...", _QUOTED_CREDENTIALS.sub("[password]", message))
