"""Templates of notifications, with the functions of Alertmanager."""

import base64
import json
import re
import time
from collections.abc import Callable, Iterator, Sequence
from contextvars import ContextVar
from functools import cache, lru_cache
from graphlib import CycleError, TopologicalSorter
from importlib.resources import files
from urllib.parse import unquote_plus

from spanhouse_runtime.durations import parse_duration_ns
from spanhouse_runtime.templates.errors import MismatchError, TemplateError, spend
from spanhouse_runtime.templates.execution import expand
from spanhouse_runtime.templates.formatting import format_value, join
from spanhouse_runtime.templates.functions import COMMON_FUNCTIONS, string_function
from spanhouse_runtime.templates.markup import keeping_markup, substring
from spanhouse_runtime.templates.output import HtmlOutput, JsonOutput, MarkupOutput, Output, SafeUrl
from spanhouse_runtime.templates.parser import parse
from spanhouse_runtime.templates.syntax import Definitions, Template
from spanhouse_runtime.templates.time_parsing import parse_time, parse_time_or_zero
from spanhouse_runtime.templates.times import RFC_3339, Duration, Location, Time, in_zone
from spanhouse_runtime.templates.values import Functions, Struct
from spanhouse_runtime.units import MILLISECOND_NS

from spanhouse_alerting.records.alert import Labels
from spanhouse_alerting.templates.inspection import find_problems
from spanhouse_alerting.templates.notification_data import example_data, replace_route_labels, size_of

# The limits for a notification without alerts. They grow in proportion to the size of the alerts.
_BASE_CHARACTERS = 1_048_576
_BASE_STEPS = 500_000
_JSON_NAMES = {"NotificationReason": "notification_reason", "Name": "Name", "Value": "Value"}
_ESCAPED_IN_JSON = re.compile("[<>&\u2028\u2029]")

_route_label: ContextVar[Callable[[str], str]] = ContextVar("route_label")


class NotificationTemplates:
    """The definitions in `defaults.tmpl`, which have the names that Alertmanager uses, and those of the user.

    definitions: contents of template files. A definition replaces an earlier one with its name. Raises TemplateError.
    """

    def __init__(self, definitions: Sequence[str] = ()) -> None:
        self._definitions = dict(_default_definitions())
        for text in definitions:
            self._definitions |= _parse(text)[1]

    def check(self, text: str) -> None:
        """Raise TemplateError if a template cannot be parsed, or leads to a template that is not defined."""
        template, own_definitions = _parse(text)
        definitions = {**self._definitions, **own_definitions}
        pending, seen = [template], set()
        while pending:
            template = pending.pop()
            for include in template.includes:
                if include.name not in definitions:
                    problem = f'the template "{include.name}" is not defined'
                    raise TemplateError.at(template.source, include.offset, problem)
                if include.name not in seen:
                    seen.add(include.name)
                    pending.append(definitions[include.name])

    def find_problems(self, text: str) -> list[str]:
        """Return the mistakes that would make a template fail, in all its branches and included definitions."""
        return self._inspect(text)[0]

    def find_route_label_problems(self, labels: Labels) -> Iterator[tuple[str, str]]:
        """Yield the mistakes in the labels of a route, each after the name of a label."""
        references: dict[str, list[str]] = {}
        for name, text in labels.items():
            problems, references[name] = self._inspect(text)
            yield from ((name, problem) for problem in problems)
        try:
            TopologicalSorter(references).prepare()
        except CycleError as error:
            cycle = error.args[1][::-1]
            yield from ((name, f"the route labels form a cycle: {' -> '.join(cycle)}") for name in cycle[:-1])

    def _inspect(self, text: str) -> tuple[list[str], list[str]]:
        """Return the problems of a template, and the route labels that it refers to."""
        try:
            template, own_definitions = _parse(text)
        except TemplateError as error:
            return [str(error)], []
        references: list[str] = []

        def route_label(name: str) -> str:
            references.append(name)
            return ""

        definitions, functions = {**self._definitions, **own_definitions}, {**_FUNCTIONS, "routeLabels": route_label}
        return find_problems(template, definitions, functions, example_data(), {}), references

    def render(
        self,
        text: str,
        data: Struct,
        *,
        html: bool = False,
        json: bool = False,
        escape: Callable[[str], str] | None = None,
    ) -> str:
        """Expand a template. Raises TemplateError.

        html, json: escape values for this format. escape: applied to the values that it writes, except for
        the parts that come from string constants, `safeHtml` or `safeUrl`.
        """
        output = (HtmlOutput if html else JsonOutput if json else Output)(_max_characters(data), escape)
        return self._expand(text, data, output, lambda name: data.fields["RouteLabels"][name])

    def with_route_labels(self, data: Struct, labels: Labels) -> Struct:
        """Return the data with the expanded labels of a route as `RouteLabels`. Raises TemplateError."""
        unexpanded = replace_route_labels(data, labels)
        pending: list[str] = []

        @cache
        def resolve(name: str) -> str:
            if name in pending:
                raise TemplateError(f"the route labels form a cycle: {' -> '.join([*pending, name])}")
            pending.append(name)
            text = self._expand(labels.get(name, ""), unexpanded, MarkupOutput(_max_characters(data)), resolve)
            pending.pop()
            return text

        return replace_route_labels(data, {name: resolve(name) for name in labels})

    def _expand(self, text: str, data: Struct, output: Output, route_label: Callable[[str], str]) -> str:
        template, own_definitions = _parse(text)
        definitions = {**self._definitions, **own_definitions}
        token = _route_label.set(route_label)
        try:
            return expand(template, definitions, _FUNCTIONS, data, output, _BASE_STEPS + size_of(data))
        finally:
            _route_label.reset(token)


def _max_characters(data: Struct) -> int:
    return _BASE_CHARACTERS + 10 * size_of(data)


@lru_cache(maxsize=1024)
def _parse(text: str) -> tuple[Template, Definitions]:
    return parse(text, _FUNCTIONS)


@cache
def _default_definitions() -> Definitions:
    return _parse(files(__package__).joinpath("defaults.tmpl").read_text(encoding="utf-8"))[1]


def _title(text: str) -> str:
    """Capitalize the first letter of each word, and write the others in lower case."""
    return re.sub(r"[^\W\d_](?:['\u2019.:]?\w)*", lambda word: word[0].capitalize(), text)


def _trim_space(text: str) -> str:
    return substring(text, len(text) - len(text.lstrip()), len(text.rstrip()))


def _string_slice(*texts: str) -> list[str]:
    return list(texts)


def _append(items: list[object], *others: object) -> list[object]:
    spend(0, characters=len(items))
    return [*items, *others]


def _dictionary(*keys_and_values: object) -> dict[str, object]:
    if len(keys_and_values) % 2:
        raise MismatchError("each key needs a value")
    return dict(zip(map(format_value, keys_and_values[::2]), keys_and_values[1::2], strict=True))


def _encode_base64(text: str) -> str:
    return base64.urlsafe_b64encode(text.encode(errors="replace")).decode()


def _decode_base64(text: str) -> str:
    return base64.b64decode(re.sub("[\r\n]", "", text), altchars="-_", validate=True).decode(errors="replace")


def _date(layout: str, instant: Time) -> str:
    return instant.format(layout)


def _add_duration(duration: str, instant: Time) -> int:
    """Return a time that is moved by a duration such as `-30m`, in unix milliseconds."""
    sign = -1 if duration.startswith("-") else 1
    nanoseconds = sign * parse_duration_ns(re.sub("^[-+]", "", duration))
    return instant.add(nanoseconds).nanoseconds // MILLISECOND_NS


def _since(instant: Time) -> Duration:
    return Time(time.time_ns()).subtract(instant)


def _to_json(value: object) -> str:
    text = json.dumps(_json_value(value), ensure_ascii=False, separators=(",", ":"))
    return _ESCAPED_IN_JSON.sub(lambda match: f"\\u{ord(match[0]):04x}", text)


@cache
def _json_name(field: str) -> str:
    return _JSON_NAMES.get(field, field[0].lower() + field[1:])


def _json_value(value: object) -> object:
    spend(characters=len(value) if isinstance(value, str) else 0)
    match value:
        case Struct():
            return {_json_name(name): _json_value(item) for name, item in value.fields.items()}
        case dict():
            return {_json_value(name): _json_value(item) for name, item in sorted(value.items())}
        case list():
            return list(map(_json_value, value))
        case float() if value.is_integer() and abs(value) < 1e21:
            return int(value)
        case Time():
            return value.format(RFC_3339)
        case Location():
            return {}
    return value


_FUNCTIONS: Functions = {
    **COMMON_FUNCTIONS,
    "title": keeping_markup(_title),
    "trimSpace": _trim_space,
    "join": join,
    "safeUrl": string_function(SafeUrl),
    "urlUnescape": keeping_markup(unquote_plus),
    "stringSlice": _string_slice,
    "list": lambda *items: list(items),
    "append": _append,
    "dict": _dictionary,
    "toJson": _to_json,
    "routeLabels": string_function(lambda name: _route_label.get()(name)),
    "base64encode": _encode_base64,
    "base64decode": _decode_base64,
    "toDate": parse_time_or_zero,
    "mustToDate": parse_time,
    "date": _date,
    "tz": in_zone,
    "since": _since,
    "addDuration": _add_duration,
    "now": lambda: Time(time.time_ns()),
}
