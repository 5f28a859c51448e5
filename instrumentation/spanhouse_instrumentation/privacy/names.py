"""The spellings of an attribute's name that a rule matches."""

from __future__ import annotations

import re
from fnmatch import translate

_NAME = re.compile(r"[A-Za-z0-9]+(?:[._-][A-Za-z0-9]+)*")
_WORD_BOUNDARY = "[._-]|(?<=[a-z])(?=[A-Z])"
# These end the names of OpenTelemetry's attributes: a rule for `name` must not remove `service.name`.
_GENERIC_WORD = re.compile(
    "name|namespace|u?id|type|kind|version|body|key|value|text|message|code|status|state|address|ip|port|host|url|path"
    "|route|target|query|statement|method|operation|service|system|environment|location|step|fingerprint|size|count"
    "|number|model|mode|device|direction|region|group|destination",
    re.IGNORECASE,
)
# These attributes lack the `?` or `#` by which the action `url` recognizes a query or fragment.
URL_SECRET = re.compile(r"url[._-]?(?:query|fragment)\Z", re.IGNORECASE)


def translate_name(pattern: str, *, is_exact: bool = False, is_preset: bool = False) -> str:
    """Return a regular expression by which `user.id` also matches `user_id`, `userId` and `request.user.id`."""
    words = re.split(_WORD_BOUNDARY, pattern)
    spellings = rf"(?i:{'[._-]?'.join(words)})\Z"
    if is_preset and _NAME.fullmatch(pattern):
        return rf"(?s:.*(?:{_WORD_BOUNDARY}|(?<=[A-Z0-9])(?=[A-Z][a-z])))?{spellings}"
    if is_preset:
        return f"(?i:{translate(pattern)})"
    if is_exact or _GENERIC_WORD.fullmatch(pattern) or not _NAME.fullmatch(pattern):
        return translate(pattern)
    return rf"(?s:.*\.)?{spellings}"
