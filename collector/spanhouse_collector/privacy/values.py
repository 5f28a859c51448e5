"""Application of privacy rules to values, also to the members of JSON and logfmt in log lines.

Ingest turns these members into attributes (native/src/logs/). This module finds all that it does, and also pairs within
quotes, on later lines and in JSON that is cut off.
"""

from __future__ import annotations

import json
import re
from collections import Counter
from contextlib import suppress
from typing import Any, Literal

from spanhouse_collector.privacy.actions import MASK
from spanhouse_collector.privacy.rules import Hits, Rules, Steps, inherit, is_dropping

Place = Literal["attribute", "body", "line"]

MAX_DEPTH = 32  # of nested values; deeper ones are masked
_LINE_DEPTH = 4  # what a line within a line counts, because each is read again
_MAX_PREFIX = 256  # characters of a map's key that are repeated in those of its members
_COLOR = re.compile(r"(?:\x1b|(?<!\\)\\++u001[bB])(?:\[[0-9;:?]*+[A-Za-z]|\(B)|\x1b\]8;[^\x1b\x07]*+(?:\x07|\x1b\\)")
# Container runtimes write a time, the stream and a letter before the line.
_JSON_PREFIX = re.compile(r"(?:[0-9][0-9T:.Z+-]*+ std(?:out|err) [FP] ){0,2}\ufeff?[ \t\r\n]*+(?=\{)")
_KEY = re.compile(r'(?<![\w.@-])([\w.@-]++)=|"([\w.@-]++)": ?', re.ASCII)
_VALUE = re.compile(
    r'"(?:[^"\\\n]|\\.)*+"?|\\".*?(?:\\"|$)|'
    r"""'[^'\n]*+'?|(?:\[[^\]\n]*+|\{[^}\n]*+|(?i:bearer|basic) (?=[\w.~+/-]++=*+(?!\S)))?[^ \t\r\n"]*+""",
    re.MULTILINE,
)
_PARAMETER_VALUE = re.compile(r"""[^\s"'&]*+(?=&[\w.%-]++=)""")
_NUMBER = re.compile(r"-?(?:0|[1-9][0-9]{0,18})(?:\.[0-9]{1,18})?")


class Members(tuple[tuple[str, Any], ...]):
    """The keys and values of a map, in which a key may be repeated."""

    __slots__ = ()


class Censor:
    """Applies rules to values, which are scalars, None, lists and `Members`. hits: what they have changed so far."""

    def __init__(self, rules: Rules) -> None:
        self.rules = rules
        self.hits: Hits = Counter()

    def drops(self, steps: Steps) -> bool:
        """Return whether the rules remove a value, and count that."""
        if is_dropping(steps):
            self.hits[steps[-1].origin, "drop"] += 1
        return is_dropping(steps)

    def scalar(self, value: Any, steps: Steps) -> Any:
        for rule in steps if value is not None else ():
            result = rule.change(value)
            if result is not value and result != value:
                self.hits[rule.origin, rule.action] += 1
                value = result
        return value

    def value(self, key: str | None, value: Any, steps: Steps, place: Place, depth: int = MAX_DEPTH) -> Any:
        """Return a value after rules that do not drop it. key: None for a whole body or line."""
        if not isinstance(value, (list, Members)):
            if place != "attribute" and all(rule.action not in ("mask", "hash") for rule in steps):
                value = self._line(value, depth)
            if place == "body" and depth == MAX_DEPTH and isinstance(value, str):
                value = self.scalar(value, self.rules.scrubbing)
            # A line is scrubbed as a whole, which keeps its format.
            return value if place == "line" and not _changes(steps) else self.scalar(value, steps)
        if depth <= 0:
            return MASK
        if isinstance(value, list):
            return [self.value(key, item, steps, place, depth - 1) for item in value]
        members = []
        for name, member in value:
            member_key = name if key is None else f"{key[:_MAX_PREFIX]}.{name}"
            member_steps = inherit(self.rules.for_attribute(member_key, place != "attribute"), steps)
            if not self.drops(member_steps):
                new_name = name if place == "line" else self.scalar(name, self.rules.scrubbing)
                members.append((new_name, self.value(member_key, member, member_steps, place, depth - 1)))
        return Members(members)

    def _line(self, text: Any, depth: int) -> Any:
        if isinstance(text, bytes):
            with suppress(UnicodeDecodeError):
                return self._line(text.decode(), depth).encode()
        if not isinstance(text, str):
            return text
        text = _COLOR.sub("", text)  # as ingest does later
        if not self.rules.has_member_rules:
            return text
        if prefix := _JSON_PREFIX.match(text):
            try:
                members = json.loads(text[prefix.end() :], object_pairs_hook=Members)
            except json.JSONDecodeError:
                return self._pairs(text, depth)
            except (ValueError, RecursionError):  # valid JSON, but with thousands of digits or levels
                return MASK
            result = self.value(None, members, (), "line", depth - _LINE_DEPTH)
            return text if result == members else prefix[0] + _to_json(result) + text[len(text.rstrip("\r\n")) :]
        return self._pairs(text, depth)

    def _pairs(self, text: str, depth: int) -> str:
        parts = []
        copy_start = position = 0
        while pair := _KEY.search(text, position):
            key, position = pair[1] or pair[2], pair.end()
            steps = self.rules.for_attribute(key, True)
            is_in_url = bool(pair[1]) and text.endswith(("?", "&"), 0, pair.start())
            if not _changes(steps) or not (raw := _read_value(text, position, is_in_url=is_in_url)):
                continue
            position += len(raw)
            if self.drops(steps):
                parts.append(text[copy_start : pair.start()])
                copy_start = position + text.startswith("&" if is_in_url else " ", position)
                continue
            value = _parse_value(raw)
            result = self.value(key, value, steps, "line", depth - _LINE_DEPTH) if depth > 0 else MASK
            if result != value:
                is_plain = pair[1] and raw[0] != '"' and not re.search(r"[\s\"']", str(result))
                parts += text[copy_start : pair.end()], str(result) if is_plain else _to_json(result)
                copy_start = position
        return "".join(parts) + text[copy_start:]


def _changes(steps: Steps) -> bool:
    return any(rule.action not in ("scrub", "keep") for rule in steps)


def _read_value(text: str, start: int, *, is_in_url: bool) -> str:
    """Return the value of a pair, without the punctuation of the sentence around it."""
    match = (is_in_url and _PARAMETER_VALUE.match(text, start)) or _VALUE.match(text, start)
    raw = match[0] if match else ""
    return raw.rstrip(",;" if any(bracket in raw for bracket in "[({") else ",;)]}") or raw


def _parse_value(raw: str) -> Any:
    if raw[0] == '"' or _NUMBER.fullmatch(raw):
        with suppress(ValueError):
            return json.loads(raw)
    return raw.strip("\\\"'")


def _to_json(value: Any) -> str:
    if isinstance(value, Members):
        return "{" + ",".join(f"{_to_json(name)}:{_to_json(member)}" for name, member in value) + "}"
    if isinstance(value, list):
        return "[" + ",".join(map(_to_json, value)) + "]"
    return json.dumps(value, ensure_ascii=False).encode(errors="backslashreplace").decode()  # for lone surrogates
