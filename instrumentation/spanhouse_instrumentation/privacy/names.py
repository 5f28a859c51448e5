"""The spellings of an attribute's name that a rule matches."""

from __future__ import annotations

import re
from fnmatch import translate

_NAME = re.compile(r"[A-Za-z0-9]+(?:[._-][A-Za-z0-9]+)*")
_WORD_BOUNDARY = "[._-]|(?<=[a-z])(?=[A-Z])"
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
    # One word says too little: a rule for `name` must not remove `service.name`.
    if is_exact or len(words) == 1 or not _NAME.fullmatch(pattern):
        return translate(pattern)
    return rf"(?s:.*\.)?{spellings}"
