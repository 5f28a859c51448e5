"""Parser of the groups and measures of an analysis.

`group_by=service,root.tenant.id` becomes two `Name`s, and `measure=p99(duration)` becomes a `Measure` with the function
`quantile`, the quantile 0.99 and the argument `duration`. Names are those of the filter language: a field, which every
row has, or an attribute. The subject says whether the rows are spans or log records.

`Name.condition` goes the other way. It writes the filter that finds the rows of one group, such as `service = "cart"`.
"""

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
ATTRIBUTE_KEY = "attribute_key"
COUNTS = ("count", "rate", "bytes", "distinct")
"""The functions whose value is 0, and not unknown, if there are no rows."""

_DURATION = Field("duration")
_EMPTY_TEXT = '""'
# The text up to the next comma outside of quotes.
# An open quote takes the rest of the text. Otherwise each later quote would search for its end again.
_LIST_ITEM = re.compile(r'(?:"(?:[^"\\]|\\.)*"?|[^,])+')
# A function with an optional argument: count, avg(bytes), p99.9(duration).
_CALL = re.compile(r"(?P<function>[A-Za-z_]+|[pP][0-9]{1,3}(?:\.[0-9]{1,12})?)\s*(?:\((?P<argument>.*)\))?", re.DOTALL)
_SYNONYMS = {
    "mean": "avg",
    "average": "avg",
    "median": "p50",
    "count_distinct": "distinct",
    "error_rate": "error_ratio",
}
_WITHOUT_ARGUMENT = ("count", "rate", "error_ratio", "bytes")
_NUMERIC_FUNCTIONS = ("sum", "avg", "min", "max")
_EXPECTED = (
    "count, rate, error_ratio, bytes, distinct(NAME), or sum, avg, min, max or a percentile, such as p99(duration)"
)


@dataclass(frozen=True, slots=True)
class Name:
    """A field or attribute by which rows are grouped, or which is measured.

    text: the name as it was written.
    owner: the prefix `root` or `trace`, which takes the value from the root or from any span of the row's trace.
    fallbacks: what the name stands for in rows without the target, as `level` does for the severity.
    is_key: whether this is `attribute_key`, by which a row counts in a group for each of its attributes.
    """

    text: str
    target: Field | Attribute
    owner: Owner | None = None
    fallbacks: tuple[Field | Attribute, ...] = ()
    is_key: bool = False

    def condition(self, literal: str | None, subject: Subject) -> str:
        """Return the filter for a value, which is in the syntax of filters. None stands for a missing value."""
        if self.is_key:
            return f"{subject.scopes[0]}.{literal} exists"
        if isinstance(self.target, Field):
            return self._field_condition(self.target, literal)
        names = self._spell_attribute(self.target, subject)
        test = f"= {literal}" if literal else "exists"
        condition = " or ".join(f"{name} {test}" for name in names)
        if len(names) > 1:
            condition = f"({condition})"
        return condition if literal else f"not {condition}"

    def _field_condition(self, field: Field, literal: str | None) -> str:
        if not self.owner:
            return f"{field.name} = {literal or _EMPTY_TEXT}"
        if literal:
            return f"{self.owner}.{field.name} = {literal}"
        return f'not {self.owner}.service =~ ".*"'  # each span has all fields, so the span itself is missing

    def _spell_attribute(self, attribute: Attribute, subject: Subject) -> list[str]:
        """Return the names that together stand for the attribute in a filter."""
        key = attribute.key
        if self.owner:
            return [format_name(self.owner, key)]
        if self.fallbacks:  # a filter applies them to this spelling too
            return [self.text]
        if attribute.scope != "any":
            return [format_name(attribute.scope, key, is_quoted=True)]
        needs_quotes = format_name("span", key) != key or split_owner(key) is not None
        if not needs_quotes:
            return [key]
        # A key in quotes needs a scope, so both that of the row and that of its resource are named.
        return [format_name(scope, key, is_quoted=True) for scope in subject.scopes[:2]]


_KEY = Name(ATTRIBUTE_KEY, Attribute("any", ATTRIBUTE_KEY), is_key=True)


@dataclass(frozen=True, slots=True)
class Measure:
    """A number that is computed for each group.

    function: its name without synonyms; `quantile` for all percentiles.
    argument: None if the function takes none. Also None for `own_time`, which is no stored field, but the duration of
    a span without its children.
    """

    text: str
    function: str
    argument: Name | None = None
    quantile: float = 0
    reads_durations: bool = False
    """Whether the argument is an attribute with values such as `15ms`."""

    @property
    def is_own_time(self) -> bool:
        return self.argument is None and self.function not in _WITHOUT_ARGUMENT

    @property
    def unit(self) -> Literal["ns", "/s", "ratio", "By", ""]:
        if self.function == "bytes":
            return "By"
        if self.function == "rate":
            return "/s"
        if self.function == "error_ratio":
            return "ratio"
        if self.function in ("count", "distinct"):
            return ""
        is_duration = self.argument is not None and self.argument.target == _DURATION
        if is_duration or self.is_own_time or self.reads_durations:
            return "ns"
        return ""


def parse_groups(text: str, subject: Subject) -> list[Name]:
    """Parse the parameter `group_by`. Raises Problem."""
    _check_length(text, "group_by")
    items = dict.fromkeys(item.strip() for item in _LIST_ITEM.findall(text) if item.strip())
    if len(items) > MAX_GROUP_NAMES:
        raise invalid_parameter("group_by", f"expected at most {MAX_GROUP_NAMES} names, separated by commas")
    return [_KEY if item == ATTRIBUTE_KEY else _parse_name(item, subject, "group_by") for item in items]


def parse_person(text: str, subject: Subject) -> Name:
    """Parse the parameter `person`. Raises Problem."""
    _check_length(text, "person")
    name = _parse_name(text.strip(), subject, "person")
    if isinstance(name.target, Field):
        raise invalid_parameter("person", f"{name.text} identifies no person; expected an attribute, such as user.id")
    return name


def parse_measure(text: str, subject: Subject, parameter: str = "measure") -> Measure:
    """Parse a measure such as `count` or `p99(duration)`. Raises Problem."""
    _check_length(text, parameter)
    text = text.strip()
    function, argument = _split_call(text)
    if function in _WITHOUT_ARGUMENT and argument in ("", "*"):
        return Measure(text, function)
    if function == "distinct" and argument:
        return Measure(text, function, _parse_name(argument, subject, parameter))
    quantile = _parse_percentile(function)
    if quantile is None and function not in _NUMERIC_FUNCTIONS:
        raise invalid_parameter(parameter, f"{text} is no measure; expected {_EXPECTED}")
    if subject is LOG and argument in ("", OWN_TIME):
        raise invalid_parameter(parameter, f"{text} needs a numeric attribute of log records, as in {function}(bytes)")
    name = _parse_numeric_argument(argument or "duration", subject, parameter)
    if quantile is None:
        return Measure(text, function, name)
    return Measure(text, "quantile", name, quantile)


def _split_call(text: str) -> tuple[str, str]:
    """Return the function and the argument, such as `avg` and `bytes` for `Mean(bytes)`. A missing part is empty."""
    call = _CALL.fullmatch(text)
    if not call:
        return "", ""
    function = call["function"].lower()
    argument = call["argument"] or ""
    return _SYNONYMS.get(function, function), argument.strip()


def _parse_percentile(function: str) -> float | None:
    """Return 0.99 for `p99`, or None if the function is no percentile."""
    if not re.match("p[0-9]", function):
        return None
    percent = float(function.removeprefix("p"))
    return percent / 100 if percent <= 100 else None


def _parse_numeric_argument(argument: str, subject: Subject, parameter: str) -> Name | None:
    if argument == OWN_TIME:
        return None
    name = _parse_name(argument, subject, parameter)
    if isinstance(name.target, Field) and name.target != _DURATION:
        raise invalid_parameter(parameter, f"{name.text} is not a number; expected an attribute, duration or own_time")
    return name


def _check_length(text: str, parameter: str) -> None:
    if len(text) > MAX_LENGTH:
        raise invalid_parameter(parameter, f"expected at most {MAX_LENGTH:,} characters")


def _parse_name(text: str, subject: Subject, parameter: str) -> Name:
    if parts := split_owner(text):
        owner, rest = parts
        return Name(text, _parse_after_owner(rest, parameter), owner)
    # Names such as `trace.duration` describe a whole trace. `trace.id` is an ordinary attribute.
    if text.startswith("trace.") and text != "trace.id":
        raise invalid_parameter(parameter, f"{text} can only be used in a filter; try root.duration")
    target = parse_name(text, subject, parameter)
    return Name(text, target, fallbacks=fallbacks_of(text, target, subject))


def _parse_after_owner(text: str, parameter: str) -> Field | Attribute:
    """Parse what follows `root.` or `trace.`. It belongs to a span, also in an analysis of log records."""
    if not text.startswith('"'):
        return parse_name(text, SPAN, parameter)
    # The parser accepts a key in quotes only after a scope, so one is added and then removed.
    target = parse_name(f"span.{text}", SPAN, parameter)
    if isinstance(target, Attribute):
        return Attribute("any", target.key)
    return target
