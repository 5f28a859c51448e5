"""The label that the regular expression of a variable takes from strings such as `up{job="api"} 1`."""

import re
from collections.abc import Iterator
from typing import NamedTuple

_PART = re.compile(r"\\.|\[(?:\\.|[^\]\\])*\]|\(\?P?<\w+>|\(\?<?[:=!]|\{\d*,?\d*\}|.", re.DOTALL)
_MAX_LENGTH = 1_000
# `job\s*=` and `\bjob\b=` are `job=`.
_OPTIONAL = re.compile(r"\\b|(?:\\s| )[*?]|(\\.)")
_QUOTE = re.compile(r'\\?"|\[(?!\^)[^\]]*"[^\]]*\]')
_NAME_PART = re.compile(r"\w|\\?\.|\[[._]+\]")
_WILDCARD = re.compile(r'(?:\.|\[\^\\?"\])[*+]\??')


class CapturedLabel(NamedTuple):
    """The label that the regular expression of a Grafana variable extracts.

    pattern: selects values of the label, and a part of them. Empty for all values.
    """

    label: str
    pattern: str


def find_captured_label(expression: str) -> CapturedLabel | None:
    """Return the label whose value is in the group `value`, or otherwise in the first group, as in Grafana."""
    parts = _PART.findall(_OPTIONAL.sub(r"\1", expression[:_MAX_LENGTH]))
    comparisons = list(_comparisons(parts))
    with_groups = [(label, value) for label, value in comparisons if any(map(_captures, value))]
    named = [(label, value) for label, value in with_groups if any(part.endswith("<value>") for part in value)]
    # Without a group, the whole match counts, as in `(?<=job=")[^"]+`.
    candidates = named or with_groups or (comparisons if "(?<=" in parts else [])
    return CapturedLabel(candidates[0][0], _value_pattern(candidates[0][1])) if candidates else None


def _comparisons(parts: list[str]) -> Iterator[tuple[str, list[str]]]:
    """Yield each label with the parts between the quotes of its value."""
    signs = [index for index, part in enumerate(parts) if part in ("=", "\\=")]
    for sign, limit in zip(signs, [*signs[1:], len(parts)], strict=False):
        end = sign - (sign > 0 and parts[sign - 1] == ")")
        start = end
        while start and _NAME_PART.fullmatch(parts[start - 1]):
            start -= 1
        label = "".join(part if part.isalnum() or part == "_" else "." for part in parts[start:end])
        value = parts[sign + 1 : limit]
        if value and (_QUOTE.fullmatch(value[0]) or value[0] == "."):
            value = value[2:] if value[1:2] == ["?"] else value[1:]
        closing = next((index for index, part in enumerate(value) if _QUOTE.fullmatch(part)), len(value))
        if label := label.strip(".").replace(".", "_"):
            yield label, value[:closing]


def _captures(part: str) -> bool:
    return part.startswith("(") and part.endswith(("(", ">"))


def _value_pattern(parts: list[str]) -> str:
    """Return the pattern for the value alone. It is empty if it accepts all values or cannot stand alone."""
    depth = 0
    for part in parts:
        depth += part.startswith("(") - (part == ")")
        if depth < 0:
            return ""
    # What follows the last group can belong to the next label.
    end = max((index + 1 for index, part in enumerate(parts) if part == ")"), default=0)
    plain = "".join(part for part in parts[:end] if not part.startswith("(") and part != ")")
    suffix = re.match(r"(?:[\w:-]|\\[.:-])*(?![*+?{])", "".join(parts[end:]))
    if depth or not end or (_WILDCARD.fullmatch(plain) and not (suffix and suffix[0])):
        return ""
    return f"^{''.join(parts[:end]).replace('(?P<', '(?<')}{suffix[0] if suffix else ''}"
