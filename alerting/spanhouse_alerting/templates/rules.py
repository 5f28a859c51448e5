"""Templates in the labels and annotations of rules, with the functions of Prometheus."""

import ipaddress
import re
import time
from collections.abc import Callable, Sequence
from contextvars import ContextVar
from functools import lru_cache
from types import MappingProxyType
from typing import NamedTuple
from urllib.parse import urlsplit

from spanhouse_query.interface.promql import QueryError
from spanhouse_runtime.durations import parse_duration_ms
from spanhouse_runtime.templates import humanize
from spanhouse_runtime.templates.errors import MismatchError, spend
from spanhouse_runtime.templates.execution import expand
from spanhouse_runtime.templates.functions import COMMON_FUNCTIONS, escape_query, string_function
from spanhouse_runtime.templates.output import Output
from spanhouse_runtime.templates.parser import parse
from spanhouse_runtime.templates.syntax import Definitions, Template
from spanhouse_runtime.templates.times import Duration
from spanhouse_runtime.templates.values import Functions, StringMap, Struct, field_of
from spanhouse_runtime.units import SECOND_NS

from spanhouse_alerting.records.alert import Labels
from spanhouse_alerting.templates.inspection import find_problems

type Query = Callable[[str], Sequence[tuple[Labels, float]]]

_MAX_CHARACTERS = 65_536
_MAX_STEPS = 50_000
_MAX_QUERIES = 100
_VARIABLES = {
    "$labels": "Labels",
    "$externalLabels": "ExternalLabels",
    "$externalURL": "ExternalURL",
    "$value": "Value",
}
_HOST_AND_PORT = re.compile(r"(?:\[([^\[\]]*)\]|([^\[\]:]*)):([^\[\]:]*)")


class _Environment(NamedTuple):
    external_url: str
    query: Query | None
    now: int | None


_environment: ContextVar[_Environment] = ContextVar("environment")


def check_rule_template(text: str) -> None:
    """Raise TemplateError if a template cannot be parsed."""
    if "{{" in text:
        _parse(text)


def find_rule_template_problems(text: str, check_query: Callable[[str], Sequence[str]]) -> list[str]:
    """Return the mistakes that would make a template fail, in all its branches. Raises TemplateError for its syntax.

    check_query: returns the problems of a PromQL expression, and raises QueryError if it cannot be parsed.
    """
    labels = StringMap(example="1")

    def query(expression: str) -> list[tuple[Labels, float]]:
        if problems := check_query(expression):
            raise MismatchError("; ".join(problems))
        return [(labels, 1.0)]

    data = Struct(Labels=labels, ExternalLabels=labels, ExternalURL="", Value=1.0)
    variables = {variable: data.fields[name] for variable, name in _VARIABLES.items()}
    token = _environment.set(_Environment("", query, 0))
    try:
        return find_problems(*_parse(text), _FUNCTIONS, data, variables)
    finally:
        _environment.reset(token)


def expand_rule_template(
    text: str,
    labels: Labels,
    value: float,
    *,
    external_labels: Labels = MappingProxyType({}),
    external_url: str = "",
    query: Query | None = None,
    now: int | None = None,
) -> str:
    """Expand a label or annotation for one series. Raises TemplateError.

    query: returns the series of a PromQL expression; without it, the function `query` fails. now: the instant of the
    evaluation, by default the current time.
    """
    if "{{" not in text:
        return text
    data = Struct(
        Labels=StringMap(labels),
        ExternalLabels=StringMap(external_labels),
        ExternalURL=external_url,
        Value=float(value),
    )
    variables = {variable: data.fields[name] for variable, name in _VARIABLES.items()}
    token = _environment.set(_Environment(external_url, query, now))
    try:
        return expand(*_parse(text), _FUNCTIONS, data, Output(_MAX_CHARACTERS), _MAX_STEPS, variables)
    finally:
        _environment.reset(token)


@lru_cache(maxsize=32_768)
def _parse(text: str) -> tuple[Template, Definitions]:
    return parse(text, _FUNCTIONS, _VARIABLES)


def _query(expression: str) -> list[Struct]:
    spend(_MAX_STEPS // _MAX_QUERIES)
    if (query := _environment.get().query) is None:
        raise ValueError("queries are not available here")
    try:
        return [Struct(Labels=StringMap(labels), Value=float(value)) for labels, value in query(expression)]
    except QueryError as error:
        raise ValueError(error) from error


def _first(samples: list[object]) -> object:
    if not samples:
        raise ValueError("the query has no result")
    return samples[0]


def _label(name: str, sample: object) -> object:
    return field_of(field_of(sample, "Labels"), name)


def _sort_by_label(name: str, samples: list[object]) -> list[object]:
    spend(len(samples))
    return sorted(samples, key=lambda sample: str(_label(name, sample)))


def _title(text: str) -> str:
    """Capitalize the first letter of each word, and leave the others as they are."""
    return re.sub(r"(?:^|(?<=\s)|(?<=[^\w\x80-\U0010ffff]))\w", lambda letter: letter[0].title(), text)


def _strip_port(address: str) -> str:
    match = _HOST_AND_PORT.fullmatch(address)
    return (match[1] or match[2] or "") if match else address


def _strip_domain(address: str) -> str:
    match = _HOST_AND_PORT.fullmatch(address)
    host = _strip_port(address)
    try:
        ipaddress.ip_address(host)
    except ValueError:
        return host.partition(".")[0] + (f":{match[3]}" if match and match[3] else "")
    return address


def _parse_duration(text: str) -> float:
    return (-parse_duration_ms(text[1:]) if text.startswith("-") else parse_duration_ms(text)) / 1000


def _now() -> float:
    now = _environment.get().now
    return time.time() if now is None else now / 1000


_FUNCTIONS: Functions = {
    **COMMON_FUNCTIONS,
    "query": _query,
    "first": _first,
    "label": _label,
    "value": lambda sample: field_of(sample, "Value"),
    "strvalue": lambda sample: _label("__value__", sample),
    "sortByLabel": _sort_by_label,
    "args": lambda *values: {f"arg{index}": value for index, value in enumerate(values)},
    "title": _title,
    "stripPort": _strip_port,
    "stripDomain": _strip_domain,
    "humanize": humanize.humanize,
    "humanize1024": humanize.humanize_1024,
    "humanizePercentage": humanize.humanize_percentage,
    "humanizeTimestamp": humanize.humanize_timestamp,
    "toTime": humanize.to_time,
    "toDuration": lambda value: Duration(humanize.to_float(value) * SECOND_NS),
    "parseDuration": _parse_duration,
    "now": _now,
    "graphLink": string_function(lambda expression: f"/graph?g0.expr={escape_query(expression)}&g0.tab=0"),
    "tableLink": string_function(lambda expression: f"/graph?g0.expr={escape_query(expression)}&g0.tab=1"),
    "urlQueryEscape": string_function(escape_query),
    "externalURL": lambda: _environment.get().external_url,
    "pathPrefix": lambda: urlsplit(_environment.get().external_url).path,
}
