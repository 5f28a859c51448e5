"""Conditions on labels, in the syntax of Alertmanager."""

import re
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Annotated, Literal, cast

from pydantic import BeforeValidator, PlainSerializer
from spanhouse_runtime.regex import compile_regex, encode, matches_whole
lazy from spanhouse_native import simplify_route

from spanhouse_alerting.records.alert import Labels, RenamedLabels

type Operator = Literal["=", "!=", "=~", "!~"]

_NAME = re.compile(r"""[^\s{}!=~,\\"'`]+""")
_QUOTED = re.compile(r'"(?:[^"\\]|\\.)*+"', re.DOTALL)
_UNQUOTED = re.compile(r'(?:[^"\\]|\\.?)*+', re.DOTALL)
_MATCHER = re.compile(rf"({_NAME.pattern}|{_QUOTED.pattern})\s*(=~|=|!=|!~)(.*)", re.DOTALL)
_UP_TO_COMMA = re.compile(rf'(?:{_QUOTED.pattern}?|\\[^,]?|[^",\\])*+', re.DOTALL)
_ESCAPE = re.compile(r'\\([n"\\])')


@dataclass(frozen=True, slots=True)
class Matcher:
    """A condition on one label. A missing label counts as empty. Raises ValueError if it is not valid."""

    name: str
    operator: Operator
    value: str

    def __post_init__(self) -> None:
        if not self.name:
            raise ValueError("a matcher needs the name of a label")
        if self.is_regex:
            compile_regex(self.value)

    @property
    def is_regex(self) -> bool:
        return self.operator in ("=~", "!~")

    @property
    def is_equal(self) -> bool:
        return self.operator in ("=", "=~")

    def accepts(self, value: str) -> bool:
        if self.is_regex:
            return matches_whole(self.value, value) == self.is_equal
        # The regular expression of a route also names its request.
        is_same = value == self.value or (self.name == "request" and value == _name_request(self.value))
        return is_same == self.is_equal

    def __str__(self) -> str:
        return f"{self.name if _NAME.fullmatch(self.name) else quote(self.name)}{self.operator}{quote(self.value)}"


def _name_request(span_name: str) -> str:
    """Return the name of the request that a span with a method and a route, such as `GET ^orders/$`, begins."""
    method, _, route = span_name.partition(" ")
    template = simplify_route(encode(route)) if method.isupper() else None
    return span_name if template is None else f"{method} {template.decode(errors='replace')}"


def matches(matchers: Iterable[Matcher], labels: Labels) -> bool:
    """Return whether labels satisfy all matchers."""
    if isinstance(labels, RenamedLabels):
        return all(_accepts_renamed(matcher, labels) for matcher in matchers)
    return all(matcher.accepts(labels.get(matcher.name, "")) for matcher in matchers)


def _accepts_renamed(matcher: Matcher, labels: RenamedLabels) -> bool:
    """Apply a matcher as PromQL does: a negative one leaves out only the parts of the node that it names."""
    value = labels.get(matcher.name, "")
    former_names = [former for former in labels.former_names if former.label == matcher.name]
    if matcher.is_equal:
        return matcher.accepts(value) or any(matcher.accepts(former.name) for former in former_names)
    return matcher.accepts(value) and all(matcher.accepts(former.name) for former in former_names if former.is_split)


def parse_matchers(text: str) -> tuple[Matcher, ...]:
    """Parse a list such as `{team="shop", severity=~"error|critical"}`. Braces and quotes are optional.

    Raises ValueError.
    """
    text = text.strip()
    if text.startswith("{"):
        text = text[1:].removesuffix("}").strip()
    matchers = []
    position = 0
    while position < len(text) and (item := _UP_TO_COMMA.match(text, position)):
        matchers.append(_parse_matcher(item[0].strip()))
        position = item.end() + 1
    return tuple(matchers)


def format_matchers(matchers: Iterable[Matcher]) -> str:
    return "{" + ",".join(map(str, matchers)) + "}"


def _parse_matcher(text: str) -> Matcher:
    parts = _MATCHER.fullmatch(text)
    if parts is None:
        raise ValueError(f'{text!r} is not a matcher such as severity="critical"')
    return Matcher(_unquote(parts[1]), cast("Operator", parts[2]), _unquote(parts[3].strip()))


def quote(text: str) -> str:
    return '"' + text.replace("\\", "\\\\").replace('"', '\\"').replace("\n", "\\n") + '"'


def _unquote(text: str) -> str:
    """Remove quotes and escapes. Other backslashes stay, so regular expressions need not double them."""
    if _QUOTED.fullmatch(text):
        text = text[1:-1]
    elif not _UNQUOTED.fullmatch(text):
        raise ValueError(f"{text!r} contains a double quote that is not escaped")
    return _ESCAPE.sub(lambda escape: "\n" if escape[1] == "n" else escape[1], text)


def _parse_list(items: object) -> object:
    if not isinstance(items, list | tuple) or not all(isinstance(item, str | Matcher) for item in items):
        raise ValueError("""matchers are a list of strings, such as ['severity="critical"']""")
    return tuple(matcher for item in items for matcher in (parse_matchers(item) if isinstance(item, str) else [item]))


Matchers = Annotated[
    tuple[Matcher, ...],
    BeforeValidator(_parse_list),
    PlainSerializer(lambda matchers: [str(matcher) for matcher in matchers]),
]
"""Matchers, which files write as a list of strings."""
