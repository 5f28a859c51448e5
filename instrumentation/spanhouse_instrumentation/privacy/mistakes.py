"""Names in privacy rules that are valid, but do not match what their author meant."""

from __future__ import annotations

import re
import unicodedata

_MISTAKES = (
    (r"[\"'`\u00ab\u00bb\u2018-\u201f]", "its quotes count as a part of the name"),
    (r"^/.*/$|[\\^$|()]|[.\]]\+|^\.\*", "names are not regular expressions; use * for any text"),
    (r"[{}]", "braces have no meaning; list each name"),
    (r"[=%]|^[!.-]|\.$", "a rule takes only names of attributes, with * for any text"),
    (r"[ ;\uff0c]", "separate names with commas"),
    (r"[\u2010-\u2015\u2212]", "it has a dash that is not the hyphen -"),
)


def describe_mistake(pattern: str) -> str:
    """Return a warning about a name in a rule, or an empty string. An unusual character in brackets is intended."""
    text = re.sub(r"\[.\]", "_", pattern)
    reasons = [reason for expression, reason in _MISTAKES if re.search(expression, text)]
    if not unicodedata.is_normalized("NFKC", text) or not text.isprintable():
        reasons.append("it has an invisible or unusual character")
    if text.count("[") > text.count("]"):
        reasons.append("a bracket is not closed")
    return f"{pattern!a:.100} probably matches nothing: {reasons[0]}" if reasons else ""
