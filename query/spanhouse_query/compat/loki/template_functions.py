"""The functions of LogQL's templates. Their annotations are checked in each call."""

import base64
import math
import operator
import re
import time
from collections.abc import Callable
from functools import reduce
from typing import Any
from urllib.parse import quote_plus, unquote_plus

import orjson
from spanhouse_runtime.durations import parse_duration_s
from spanhouse_runtime.templates.errors import spend
from spanhouse_runtime.templates.functions import COMMON_FUNCTIONS, string_function
from spanhouse_runtime.templates.regex import replace_all
from spanhouse_runtime.templates.time_parsing import parse_time_or_zero
from spanhouse_runtime.templates.times import Time, in_zone
from spanhouse_runtime.templates.values import Functions

BYTE_UNITS: dict[str, int] = {"": 1, "b": 1} | {
    f"{prefix}{infix}{suffix}": base**power
    for power, prefix in enumerate("kmgtp", 1)
    for infix, base in (("", 1000), ("i", 1024))
    for suffix in ("", "b")
}


def _on_texts(function: Callable[[str, str], object]) -> Callable[[str, str], object]:
    """Declare a function of an argument and the piped text, from a method of that text."""

    def typed(argument: str, text: str) -> object:
        return function(text, argument)

    return typed


def _trimming(strip: Callable[[str, str], str]) -> Callable[[str, str], str]:
    """Declare a function of a text and the characters to remove, all of which are searched for each one of the text."""

    def trim(text: str, characters: str) -> str:
        spend(characters=len(text) * (len(characters) // 64))
        return strip(text, characters)

    return trim


def _float(value: Any) -> float:
    try:
        return float(value)
    except TypeError, ValueError:
        return 0.0


def _integer(value: object) -> int:
    """Convert a value to 64 bits, which also keeps products small."""
    text = str(value) if isinstance(value, str | int) else ""
    number = int(text) if text.removeprefix("-").isdecimal() else int(_float(value))
    return (number + 2**63) % 2**64 - 2**63


def _arithmetic(function: Callable[[Any, Any], object], convert: Callable[[object], object]) -> Callable[..., object]:
    def calculate(first: object, *others: object) -> object:
        try:
            return reduce(lambda left, right: convert(function(left, convert(right))), others, convert(first))
        except ZeroDivisionError:
            raise ValueError("division by zero") from None

    return calculate


def _divide(left: int, right: int) -> int:
    return abs(left) // abs(right) * (1 if (left < 0) == (right < 0) else -1)


def _round(value: object, digits: int, *threshold: object) -> float:
    scale = 10.0 ** min(abs(digits), 15)
    fraction, whole = math.modf(_float(value) * scale)
    return (whole + math.copysign(abs(fraction) >= _float((*threshold, 0.5)[0]), fraction)) / scale


def _replace_some(text: str, old: str, new: str, count: int) -> str:
    spend(characters=text.count(old) * len(new))
    return text.replace(old, new, count)


def _replace(old: str, new: str, text: str) -> str:
    return _replace_some(text, old, new, -1)


def _repeat(count: int, text: str) -> str:
    spend(characters=max(count, 0) * len(text))
    return text * count


def _indent(count: int, text: str) -> str:
    return _repeat(count, " ") + _replace("\n", "\n" + _repeat(count, " "), text)


def _new_line_indent(count: int, text: str) -> str:
    return "\n" + _indent(count, text)


def _align_left(count: int, text: str) -> str:
    return text if count < 0 else text[:count] + _repeat(count - len(text), " ")


def _align_right(count: int, text: str) -> str:
    return _align_left(count, text[::-1])[::-1]


def _truncate(count: int, text: str) -> str:
    return text[count:] if count < 0 else text[:count]


def _substring(start: int, end: int, text: str) -> str:
    return text[max(start, 0) : None if end < 0 else end]


def _replace_regex(regex: str, text: str, replacement: str) -> str:
    return replace_all(regex, replacement, text)


def _replace_regex_literally(regex: str, text: str, replacement: str) -> str:
    return replace_all(regex, replacement.replace("$", "$$"), text)


def _count(regex: str, text: str) -> int:
    return len(replace_all(regex, "x", text)) - len(replace_all(regex, "", text))


def _bytes(text: str) -> float:
    match = re.fullmatch(r"([\d.]+) *([a-z]*)", text.lower())
    if not match or match[2] not in BYTE_UNITS:
        raise ValueError(f"{text!r} is not a size")
    return float(match[1]) * BYTE_UNITS[match[2]]


def _date(layout: str, instant: object) -> str:
    return (instant if isinstance(instant, Time) else Time(_integer(instant) * 10**9)).format(layout)


def _date_in_zone(layout: str, zone: str, text: str) -> Time:
    parsed = parse_time_or_zero(layout, text)
    has_offset = any(element in layout for element in ("Z07", "-07"))
    return in_zone(zone, parsed if has_offset else parsed.add(-in_zone(zone, parsed).offset() * 10**9))


def _epoch(unit: int) -> Callable[[Time], str]:
    def epoch(instant: Time) -> str:
        return str(instant.nanoseconds // unit)

    return epoch


def _unix_to_time(text: str) -> Time:
    """Read days, seconds, or a fraction of seconds, depending on the number of digits."""
    if not (unit := {5: 86_400 * 10**9, 10: 10**9, 13: 10**6, 16: 10**3, 19: 1}.get(len(text))):
        raise ValueError(f"{text!r} is not a unix time")
    return Time(int(text) * unit)


_OPERATIONS: Functions = {"add": operator.add, "sub": operator.sub, "mul": operator.mul, "min": min, "max": max}
FUNCTIONS: Functions = {
    **COMMON_FUNCTIONS,
    **{name: _arithmetic(function, _integer) for name, function in _OPERATIONS.items()},
    **{f"{name}f": _arithmetic(function, _float) for name, function in _OPERATIONS.items()},
    "div": _arithmetic(_divide, _integer),
    "divf": _arithmetic(operator.truediv, _float),
    "mod": _arithmetic(lambda left, right: left - right * _divide(left, right), _integer),
    "int": _integer,
    "float64": _float,
    "ceil": lambda value: float(math.ceil(_float(value))),
    "floor": lambda value: float(math.floor(_float(value))),
    "round": _round,
    **dict.fromkeys(("lower", "ToLower"), string_function(str.lower)),
    **dict.fromkeys(("upper", "ToUpper"), string_function(str.upper)),
    **dict.fromkeys(("trim", "TrimSpace"), string_function(str.strip)),
    "title": string_function(lambda text: re.sub(r"\b\w", lambda letter: letter[0].upper(), text)),
    "trimAll": _on_texts(_trimming(str.strip)),
    "trimPrefix": _on_texts(str.removeprefix),
    "trimSuffix": _on_texts(str.removesuffix),
    "contains": _on_texts(operator.contains),
    "hasPrefix": _on_texts(str.startswith),
    "hasSuffix": _on_texts(str.endswith),
    # These older functions take the text first.
    "Trim": _trimming(str.strip),
    "TrimLeft": _trimming(str.lstrip),
    "TrimRight": _trimming(str.rstrip),
    "TrimPrefix": _on_texts(lambda prefix, text: text.removeprefix(prefix)),
    "TrimSuffix": _on_texts(lambda suffix, text: text.removesuffix(suffix)),
    "Replace": _replace_some,
    "replace": _replace,
    "repeat": _repeat,
    "indent": _indent,
    "nindent": _new_line_indent,
    "alignLeft": _align_left,
    "alignRight": _align_right,
    "trunc": _truncate,
    "substr": _substring,
    "default": lambda default, value: value or default,
    "regexReplaceAll": _replace_regex,
    "regexReplaceAllLiteral": _replace_regex_literally,
    "count": _count,
    "b64enc": string_function(lambda text: base64.b64encode(text.encode(errors="replace")).decode()),
    "b64dec": string_function(lambda text: base64.b64decode(f"{text}==").decode(errors="replace")),
    "urlencode": string_function(quote_plus),
    "urldecode": string_function(unquote_plus),
    "fromJson": string_function(orjson.loads),
    "bytes": _bytes,
    **dict.fromkeys(("duration", "duration_seconds"), string_function(parse_duration_s)),
    "now": lambda: Time(time.time_ns()),
    "date": _date,
    "toDate": parse_time_or_zero,
    "toDateInZone": _date_in_zone,
    "unixEpoch": _epoch(10**9),
    "unixEpochMillis": _epoch(10**6),
    "unixEpochNanos": _epoch(1),
    "unixToTime": _unix_to_time,
}
