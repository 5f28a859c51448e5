"""Trace ids in the forms in which logs, headers and other tools show them."""

import base64
import re

_DIGITS = 32
_QUOTES = "\"'`\u2018\u2019\u201c\u201d"
_AROUND = f"{_QUOTES}[]()<>,;. \t\r\n\u00a0\u200b\ufeff"
_MAX_LENGTH = 512
# The name of a header or a field of a log.
_LABEL = re.compile(
    rf"(?:[\w.-]*trace[ _.-]?(?:id|parent|context)?|b3)[{_QUOTES}]?\s*[:=]\s*[{_QUOTES}]?", re.IGNORECASE | re.ASCII
)
_ID = "([0-9a-f]{32}|[0-9a-f]{16})"
_COLON = "(?::|%3a)"
# The groups of each form are the digits of the id.
_HEXADECIMAL_FORMS = [
    re.compile(form, re.IGNORECASE | re.ASCII)
    for form in (
        _ID,
        r"([0-9a-f]{28,31}|[0-9a-f]{14,15})",  # without leading zeros, as in Tempo
        rf"(?:[\w.-]+,)?{_ID},[0-9a-f]{{16}}(?:,true|,false)?",  # log prefix of Spring
        r"0x([0-9a-f]{12,32})",
        r"\{?([0-9a-f]{8})-([0-9a-f]{4})-([0-9a-f]{4})-([0-9a-f]{4})-([0-9a-f]{12})\}?",  # UUID
        r"(?:(?:\w+=[^;\s]*;\s*)*root=)?1-([0-9a-f]{8})-([0-9a-f]{24})(?:[;@].*)?",  # AWS X-Ray
        r"[0-9a-f]{2}-([0-9a-f]{32})-[0-9a-f]{16}-[0-9a-f]{2}(?:-\S*)?",  # traceparent
        rf"{_ID}-[0-9a-f]{{16}}(?:-[01d](?:-[0-9a-f]{{16}})?)?",  # B3 and sentry-trace
        rf"([0-9a-f]{{12,32}})(?:{_COLON}[0-9a-f]{{1,16}}){{2}}{_COLON}[0-9a-f]{{1,2}}",  # uber-trace-id
        r"([0-9a-f]{32})(?:/\d+)?(?:;o=\d)?",  # X-Cloud-Trace-Context
        r"projects/[\w.:-]+/traces/([0-9a-f]{32})",  # Google Cloud Logging
    )
]
# Numbers of 64 bits as in Datadog, and of 128 bits. Those with 16 or 32 digits are taken for hexadecimal.
_DECIMAL = re.compile(r"[1-9](?:[0-9]{16,19}|[0-9]{32,38})")
_BASE64 = re.compile(r"(?![0-9a-fA-F]+$)[\w+/-]{21}[AQgw](?:==)?|[\w+/-]{10}[AEIMQUYcgkosw048]=", re.ASCII)


def parse_trace_id(text: str) -> str | None:
    """Return the 32 hexadecimal digits of a complete trace id in any common form, or None for other strings."""
    if len(text) > _MAX_LENGTH:
        return None
    text = strip_quotes(text)
    if label := _LABEL.match(text):
        text = text[label.end() :]
    if _DECIMAL.fullmatch(text):
        return f"{int(text):032x}" if int(text) < 1 << (64 if len(text) < _DIGITS else 128) else None
    for form in _HEXADECIMAL_FORMS:
        if match := form.fullmatch(text):
            return "".join(match.groups()).lower().zfill(_DIGITS)
    if _BASE64.fullmatch(text):
        return base64.b64decode(f"{text}==".replace("-", "+").replace("_", "/")).hex().zfill(_DIGITS)
    return None


def strip_quotes(text: str) -> str:
    """Remove the quotes, brackets, punctuation and spaces that are copied together with an id."""
    return text.strip(_AROUND)


def shorten_trace_id(trace_id: str) -> str:
    """Return 16 digits for an id of 64 bits. It can also be the second half of an id, which some tools show alone."""
    return trace_id.removeprefix("0" * (_DIGITS // 2))
