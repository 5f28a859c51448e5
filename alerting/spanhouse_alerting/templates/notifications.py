"""Templates of notifications, with the functions of Alertmanager."""

from __future__ import annotations

import json
import re
import time
from collections.abc import Sequence
from functools import cache, lru_cache
from importlib.resources import files
from urllib.parse import unquote_plus

from spanhouse_alerting.templates.errors import TemplateError, spend
from spanhouse_alerting.templates.execution import expand
from spanhouse_alerting.templates.formatting import format_value
from spanhouse_alerting.templates.functions import COMMON_FUNCTIONS, string_function
from spanhouse_alerting.templates.output import HtmlOutput, Output, SafeUrl
from spanhouse_alerting.templates.parser import parse
from spanhouse_alerting.templates.syntax import Definitions, Template
from spanhouse_alerting.templates.times import Duration, Time, in_zone
from spanhouse_alerting.templates.values import Functions, Struct

_MAX_CHARACTERS = 1_048_576
_MAX_STEPS = 500_000


class NotificationTemplates:
    """The definitions in `defaults.tmpl`, which have the names that Alertmanager uses, and those of the user.

    definitions: contents of template files. A definition replaces an earlier one with its name. Raises TemplateError.
    """

    def __init__(self, definitions: Sequence[str] = ()) -> None:
        self._definitions = dict(_default_definitions())
        for text in definitions:
            self._definitions |= _parse(text)[1]

    def check(self, text: str) -> None:
        """Raise TemplateError if a text cannot be parsed, or leads to a template that is not defined."""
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

    def render(self, text: str, data: Struct, *, html: bool = False) -> str:
        """Expand a text. html: escape the values that it writes. Raises TemplateError."""
        template, own_definitions = _parse(text)
        output = (HtmlOutput if html else Output)(_MAX_CHARACTERS)
        return expand(template, {**self._definitions, **own_definitions}, _FUNCTIONS, data, output, _MAX_STEPS)


@lru_cache(maxsize=1024)
def _parse(text: str) -> tuple[Template, Definitions]:
    return parse(text, _FUNCTIONS)


@cache
def _default_definitions() -> Definitions:
    return _parse(files(__package__).joinpath("defaults.tmpl").read_text(encoding="utf-8"))[1]


def _title(text: str) -> str:
    """Capitalize the first letter of each word, and write the others in lower case."""
    return re.sub(r"[^\W\d_](?:['\u2019.:]?\w)*", lambda word: word[0].capitalize(), text)


def _join(separator: str, items: list[object]) -> str:
    texts = [format_value(item) for item in items]
    spend(len(texts), characters=sum(len(separator) + len(text) for text in texts))
    return separator.join(texts)


def _string_slice(*texts: str) -> list[str]:
    return list(texts)


def _append(items: list[object], *others: object) -> list[object]:
    return [*items, *others]


def _dictionary(*keys_and_values: object) -> dict[str, object]:
    if len(keys_and_values) % 2:
        raise ValueError("each key needs a value")
    return dict(zip(map(format_value, keys_and_values[::2]), keys_and_values[1::2], strict=True))


def _date(layout: str, instant: Time) -> str:
    return instant.format(layout)


def _since(instant: Time) -> Duration:
    return Time(time.time_ns()).subtract(instant)


def _json_value(value: object) -> object:
    spend(characters=len(value) if isinstance(value, str) else 0)
    match value:
        case Struct():
            return {name[0].lower() + name[1:]: _json_value(item) for name, item in value.fields.items()}
        case dict():
            return {_json_value(name): _json_value(item) for name, item in sorted(value.items())}
        case list():
            return list(map(_json_value, value))
        case Time():
            return value.format("2006-01-02T15:04:05.999999999Z07:00")
    return value


_FUNCTIONS: Functions = {
    **COMMON_FUNCTIONS,
    "title": _title,
    "trimSpace": string_function(str.strip),
    "join": _join,
    "safeUrl": string_function(SafeUrl),
    "urlUnescape": string_function(unquote_plus),
    "stringSlice": _string_slice,
    "list": lambda *items: list(items),
    "append": _append,
    "dict": _dictionary,
    "toJson": lambda value: json.dumps(_json_value(value), ensure_ascii=False, separators=(",", ":")),
    "date": _date,
    "tz": in_zone,
    "since": _since,
    "now": lambda: Time(time.time_ns()),
}
