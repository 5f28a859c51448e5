"""Conditions for headers, and the sources of the values that steps pass on."""

import re
from typing import Any

from spanhouse_monitors.checks.json_condition import parse_json_path

HEADER_NAME = re.compile(r"[A-Za-z0-9!#$%&'*+.^_`|~-]{1,200}")
_CONDITION = re.compile(
    r"([\w.-]+)(?:\s+(exists|absent)|(\s*[=!]=|\s+(?:contains|excludes|matches)(?=\s))\s*(.+))", re.ASCII
)


def check_regex(text: str) -> str:
    if re.search(r"\[:[a-z]{4,6}:\]", text):  # Python would read it as a set of these characters
        raise ValueError("classes such as [:digit:] are not supported; write \\d or [0-9]")
    try:
        re.compile(text)
    except (re.error, OverflowError, RecursionError) as error:
        raise ValueError(f"invalid regular expression: {error}") from None
    return text


def parse_header_condition(text: str) -> dict[str, str]:
    """Return a condition as agents get it. The value is the rest of the text, with its quotes, as in an ETag."""
    if not (match := _CONDITION.fullmatch(text.strip())):
        raise ValueError(
            "expected a header and a condition, such as `content-type contains json`: "
            "==, !=, contains, excludes or matches with a value, or exists or absent"
        )
    name, presence, comparison, value = match.groups("")
    if comparison.strip() == "matches":
        check_regex(value)
    return {"text": match[0], "name": name.lower(), "operator": presence or comparison.strip(), "value": value}


def parse_source(text: str) -> dict[str, Any]:
    """Return the source of a value as agents get it."""
    kind, _, argument = text.strip().partition(" ")
    source, argument = {"text": text.strip(), "kind": kind}, argument.strip()
    if kind == "json":
        return source | {"argument": parse_json_path(argument)}
    if kind == "header" and HEADER_NAME.fullmatch(argument):
        return source | {"argument": argument.lower()}
    if kind == "regex" and argument:
        return source | {"argument": check_regex(argument)}
    raise ValueError("expected `json PATH`, `header NAME` or `regex EXPRESSION`")
