"""The functions that all templates have: those of Go, and those that Prometheus and Alertmanager share."""

import operator
import re
from collections.abc import Callable
from typing import Any
from urllib.parse import quote_plus

from spanhouse_runtime.templates.errors import MismatchError, spend
from spanhouse_runtime.templates.formatting import format_value, join, sprint, sprintf
from spanhouse_runtime.templates.humanize import humanize_duration
from spanhouse_runtime.templates.markup import Markup, concatenate, keeping_markup, mask_of, substitute
from spanhouse_runtime.templates.output import SafeHtml, SafeUrl, escape_html
from spanhouse_runtime.templates.regex import matches, replace_all
from spanhouse_runtime.templates.values import Functions, NamedNumber, field_of, type_name

_QUERY_ESCAPE = re.compile("[%+]")  # as markup, these are not encoded again in the URL of a webhook
_SPECIAL_IN_JAVASCRIPT = re.compile("[\\\\'\"<>&=\0-\x1f\u2028\u2029]")


def _sequence(value: object) -> list[object] | bytes:
    """Return the items of a slice, or the bytes of a string, which Go counts instead of its characters."""
    value = value.text() if isinstance(value, NamedNumber) else value
    if isinstance(value, str | list):
        return value.encode(errors="replace") if isinstance(value, str) else value
    raise MismatchError(f"a value of type {type_name(type(value))} has no items")


def _length(value: object) -> int:
    return len(value if isinstance(value, dict) else _sequence(value))


def _index(value: object, *keys: object) -> object:
    for key in keys:
        if isinstance(value, dict) and isinstance(key, str):
            value = field_of(value, key)
        elif isinstance(value, dict) or not isinstance(key, int):
            raise MismatchError(f"a value of type {type_name(type(value))} has no index of type {type_name(type(key))}")
        elif 0 <= key < _length(value):
            value = _sequence(value)[key]
        else:
            raise ValueError(f"there is no item {format_value(key)}")
    return value


def _slice(value: object, *bounds: int) -> object:
    items = _sequence(value)
    start, end = (*bounds, *(0, len(items))[len(bounds) :])[:2]
    if not 0 <= start <= end <= len(items):
        raise ValueError(f"the range {start}:{end} is not within the length {len(items)}")
    spend(0, characters=end - start)
    if isinstance(items, list):
        return type(items)(items[start:end])
    text, offset = items[start:end].decode(errors="replace"), len(items[:start].decode(errors="ignore"))
    if isinstance(value, Markup) and value.startswith(text.removesuffix("\ufffd"), offset):
        return Markup(text, value.mask[offset : offset + len(text)])
    return text


def _compare(compare: Callable[[Any, Any], bool], left: object, right: object) -> bool:
    """Compare two values of one kind. Unlike Go, this compares integers with floats, as in `gt $value 1`."""
    if isinstance(left, str) != isinstance(right, str):
        left, right = (value.text() if isinstance(value, NamedNumber) else value for value in (left, right))
    kinds = {type_name(type(value)) for value in (left, right)}
    if compare is operator.eq and ("nil" in kinds or kinds in ({"bool"}, {"Time"}, {"Location"})):
        return left == right
    if kinds != {"string"} and not kinds <= {"int", "float64", "Duration", "Month", "Weekday"}:
        raise MismatchError(f"cannot compare {type_name(type(left))} with {type_name(type(right))}")
    return compare(left, right)


def _equals(value: object, first: object, *others: object) -> bool:
    return any(_compare(operator.eq, value, other) for other in (first, *others))


def _escape_javascript(*values: object) -> str:
    def escape(match: re.Match[str]) -> str:
        return "\\" + match[0] if match[0] in "\\'\"" else f"\\u{ord(match[0]):04X}"

    return _SPECIAL_IN_JAVASCRIPT.sub(escape, sprint(*values))


def escape_query(*values: object) -> SafeUrl:
    text = substitute(_QUERY_ESCAPE, lambda match: Markup(match[0]), quote_plus(sprint(*values), errors="replace"))
    return SafeUrl(text, mask_of(text))


def string_function(function: Callable[[str], object]) -> Callable[[str], object]:
    """Declare that a function takes one string."""

    def typed(text: str) -> object:
        return function(text)

    return typed


COMMON_FUNCTIONS: Functions = {
    "not": lambda value: not value,
    "eq": _equals,
    "ne": lambda left, right: not _equals(left, right),
    "lt": lambda left, right: _compare(operator.lt, left, right),
    "le": lambda left, right: _compare(operator.le, left, right),
    # Go negates the opposite comparison, so NaN is greater than every number.
    "gt": lambda left, right: not _compare(operator.le, left, right),
    "ge": lambda left, right: not _compare(operator.lt, left, right),
    "len": _length,
    "index": _index,
    "slice": _slice,
    "print": sprint,
    "printf": sprintf,
    "println": lambda *values: concatenate([join(" ", list(values)), "\n"]),
    "html": lambda *values: escape_html(sprint(*values)),
    "js": _escape_javascript,
    "urlquery": escape_query,
    "toUpper": keeping_markup(str.upper),
    "toLower": keeping_markup(str.lower),
    "safeHtml": string_function(SafeHtml),
    "match": matches,
    "reReplaceAll": replace_all,
    "humanizeDuration": humanize_duration,
}
