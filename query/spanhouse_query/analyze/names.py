"""The names and measures of an analysis, as people write them."""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import Literal

from spanhouse_query.filters import LOG, SPAN, Subject
from spanhouse_query.filters.ast import Attribute, Field
from spanhouse_query.filters.formatting import format_name
from spanhouse_query.filters.lexer import MAX_LENGTH
from spanhouse_query.filters.trace_names import Owner, split_owner
from spanhouse_query.filters.values import fallbacks_of
from spanhouse_query.http_api.problems import invalid_parameter
from spanhouse_query.traces.attributes import parse_name

MAX_GROUP_NAMES = 3
OWN_TIME = "own_time"
COUNTS = ("count", "rate", "distinct")

_DURATION = Field("duration")
_EMPTY_TEXT = '""'
# An open quote takes the rest of the text. Otherwise each later quote would search for its end again.
_LIST_ITEM = re.compile(r'(?:"(?:[^"\\]|\\.)*"?|[^,])+')
_CALL = re.compile(r"(?P<function>[A-Za-z_]+|[pP][0-9]{1,3}(?:\.[0-9]{1,12})?)\s*(?:\((?P<argument>.*)\))?", re.DOTALL)
_SYNONYMS = {
    "mean": "avg",
    "average": "avg",
    "median": "p50",
    "count_distinct": "distinct",
    "error_rate": "error_ratio",
}
_PLAIN_FUNCTIONS = ("count", "rate", "error_ratio")
_NUMERIC_FUNCTIONS = ("sum", "avg", "min", "max")
_EXPECTED = "count, rate, error_ratio, distinct(NAME), or sum, avg, min, max or a percentile, such as p99(duration)"


@dataclass(frozen=True, slots=True)
class Name:
    """A field or attribute. text: as it was written. owner: None for the span or log record itself.

    fallbacks: what the name stands for in rows without the target, as `level` does for the severity.
    """

    text: str
    target: Field | Attribute
    owner: Owner | None = None
    fallbacks: tuple[Field | Attribute, ...] = ()

    def condition(self, literal: str | None, subject: Subject) -> str:
        """Return the filter for a value, which is in the syntax of filters. None stands for a missing value."""
        prefix = f"{self.owner}." if self.owner else ""
        if isinstance(self.target, Field) and self.owner and not literal:
            return f'not {prefix}service =~ ".*"'  # each span has all fields, so the span itself is missing
        if isinstance(self.target, Field):
            return f"{prefix}{self.target.name} = {literal or _EMPTY_TEXT}"
        scope, key = self.target.scope, self.target.key
        if self.owner:
            names = [format_name(self.owner, key)]
        elif self.fallbacks:
            names = [self.text]
        elif scope == "any" and format_name("span", key) == key and not split_owner(key):
            names = [key]
        else:
            names = [
                format_name(each, key, is_quoted=True) for each in (subject.scopes[:2] if scope == "any" else [scope])
            ]
        condition = " or ".join(f"{name} = {literal}" if literal else f"{name} exists" for name in names)
        return ("" if literal else "not ") + (f"({condition})" if names[1:] else condition)


@dataclass(frozen=True, slots=True)
class Measure:
    """A number for each group. function: `quantile` for all percentiles. argument: None for `own_time` too."""

    text: str
    function: str
    argument: Name | None = None
    quantile: float = 0
    reads_durations: bool = False
    """Whether the argument is an attribute with values such as `15ms`."""

    @property
    def is_own_time(self) -> bool:
        return self.argument is None and self.function not in _PLAIN_FUNCTIONS

    @property
    def unit(self) -> Literal["ns", "/s", "ratio", ""]:
        if self.function in _PLAIN_FUNCTIONS or self.function == "distinct":
            return "/s" if self.function == "rate" else "ratio" if self.function == "error_ratio" else ""
        return "ns" if self.reads_durations or self.argument is None or self.argument.target == _DURATION else ""


def parse_groups(text: str, subject: Subject) -> list[Name]:
    """Parse the parameter `group_by`. Raises Problem."""
    _check_length(text, "group_by")
    items = dict.fromkeys(item.strip() for item in _LIST_ITEM.findall(text) if item.strip())
    if len(items) > MAX_GROUP_NAMES:
        raise invalid_parameter("group_by", f"expected at most {MAX_GROUP_NAMES} names, separated by commas")
    return [_parse_name(item, subject, "group_by") for item in items]


def parse_measure(text: str, subject: Subject, parameter: str = "measure") -> Measure:
    """Parse a measure such as `count` or `p99(duration)`. Raises Problem."""
    _check_length(text, parameter)
    text = text.strip()
    call = _CALL.fullmatch(text)
    written, argument = (call["function"].lower(), (call["argument"] or "").strip()) if call else ("", "")
    function = _SYNONYMS.get(written, written)
    if function in _PLAIN_FUNCTIONS and argument in ("", "*"):
        return Measure(text, function)
    if function == "distinct" and argument:
        return Measure(text, function, _parse_name(argument, subject, parameter))
    is_percentile = function[:1] == "p" and function[1:2].isdigit() and float(function[1:]) <= 100
    if not is_percentile and function not in _NUMERIC_FUNCTIONS:
        raise invalid_parameter(parameter, f"{text} is no measure; expected {_EXPECTED}")
    if subject is LOG and argument in ("", OWN_TIME):
        raise invalid_parameter(parameter, f"{text} needs a numeric attribute of log records, as in {function}(bytes)")
    name = None if argument == OWN_TIME else _parse_name(argument or "duration", subject, parameter)
    if name and isinstance(name.target, Field) and name.target != _DURATION:
        raise invalid_parameter(parameter, f"{name.text} is not a number; expected an attribute, duration or own_time")
    quantile = float(function[1:]) / 100 if is_percentile else 0
    return Measure(text, "quantile" if is_percentile else function, name, quantile)


def _check_length(text: str, parameter: str) -> None:
    if len(text) > MAX_LENGTH:
        raise invalid_parameter(parameter, f"expected at most {MAX_LENGTH:,} characters")


def _parse_name(text: str, subject: Subject, parameter: str) -> Name:
    if not (parts := split_owner(text)):
        if text.startswith("trace.") and text != "trace.id":
            raise invalid_parameter(parameter, f"{text} can only be used in a filter; try root.duration")
        target = parse_name(text, subject, parameter)
        return Name(text, target, fallbacks=fallbacks_of(text, target, subject))
    owner, rest = parts
    target = parse_name(f"span.{rest}" if rest[0] == '"' else rest, SPAN, parameter)
    if isinstance(target, Attribute) and rest[0] == '"':
        target = Attribute("any", target.key)
    return Name(text, target, owner)
