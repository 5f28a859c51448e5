"""Application of privacy rules to values, also to the members of JSON and logfmt in texts.

Ingest turns members of lines into attributes (native/src/logs/). This module finds all that it does, and also pairs
within quotes, on later lines and in JSON that is cut off.
"""

import json
import re
from collections import Counter
from contextlib import suppress
from functools import partial
from typing import Any, Literal

from spanhouse_collector.privacy.actions import MASK
from spanhouse_collector.privacy.geo import MAX_ADDRESS_BYTES
from spanhouse_collector.privacy.pairs import Change, change_pairs, mask_arguments, mask_queries
from spanhouse_collector.privacy.repeats import MESSAGE_KEYS, mask_repeats, select_texts
from spanhouse_collector.privacy.rules import (
    Hits,
    Rules,
    Steps,
    inherit,
    is_dropped_by_preset,
    is_dropping,
    is_locating,
    masks_repeats,
)

type Place = Literal["attribute", "body", "line"]

MAX_DEPTH = 32  # of nested values; deeper ones are masked
_LINE_DEPTH = 4  # what a line within a line counts, because each is read again
_MAX_PREFIX = 256  # characters of a map's key that are repeated in those of its members
COLOR = re.compile(r"(?:\x1b|(?<!\\)\\++u001[bB])(?:\[[0-9;:?]*+[A-Za-z]|\(B)|\x1b\]8;[^\x1b\x07]*+(?:\x07|\x1b\\)")
# Container runtimes write a time, the stream and a letter before the line.
_JSON_PREFIX = re.compile(r"(?:[0-9][0-9T:.Z+-]*+ std(?:out|err) [FP] ){0,2}\ufeff?[ \t\r\n]*+(?=\{)")


class Members(tuple[tuple[str, Any], ...]):
    """The keys and values of a map, in which a key may be repeated."""

    __slots__ = ()


class Censor:
    """Applies rules to values, which are scalars, None, lists and `Members`. hits: what they have changed so far."""

    def __init__(self, rules: Rules) -> None:
        self.rules = rules
        self.hits: Hits = Counter()
        self._removed: list[Any] = []  # the members that a message must not repeat
        self._addresses: list[tuple[int, bytes]] = []

    def take_addresses(self) -> list[tuple[int, bytes]]:
        """Return the texts that `geo` has dropped since the last call, each after its rank."""
        addresses, self._addresses = self._addresses, []
        return addresses

    def drops(self, steps: Steps, value: Any = None) -> bool:
        """Return whether the rules remove a value, and count that."""
        if is_dropped_by_preset(steps) and is_impersonal(value):
            return False
        if is_dropping(steps):
            self.hits[steps[-1].origin, steps[-1].action] += 1
            if is_locating(steps):
                items = value if isinstance(value, list) else [value]
                texts = [item.encode(errors="replace") for item in items if isinstance(item, str)]
                self._addresses += [(steps[-1].rank, text[:MAX_ADDRESS_BYTES]) for text in texts]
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
            elif place == "attribute" and isinstance(value, str) and _is_readable(steps):
                value = self._pairs(value, depth, in_body=False)
            if place == "body" and depth == MAX_DEPTH and isinstance(value, str):
                value = self.scalar(value, self.rules.scrubbing)
            # A line is scrubbed as a whole, which keeps its format.
            return value if place == "line" and not _changes(steps) else self.scalar(value, steps)
        if depth <= 0:
            return MASK
        if isinstance(value, list):
            if place == "attribute" and _is_readable(steps):
                value = mask_arguments(value, lambda text: self.value(key, text, steps, place))
            return [self.value(key, item, steps, place, depth - 1) for item in value]
        members = []
        earlier_removals = len(self._removed)
        for name, member in value:
            member_key = name if key is None else f"{key[:_MAX_PREFIX]}.{name}"
            member_steps = inherit(self.rules.for_attribute(member_key, place != "attribute"), steps)
            if not self.drops(member_steps, member):
                new_name = name if place == "line" else self.scalar(name, self.rules.scrubbing)
                members.append((new_name, self.value(member_key, member, member_steps, place, depth - 1)))
            if masks_repeats(member_key, member_steps) and not is_impersonal(member):
                self._removed.append(member)
        if key is None and (removed := self._removed[earlier_removals:]):
            texts = select_texts(removed)
            for index, (name, member) in enumerate(members):
                if name in MESSAGE_KEYS and isinstance(member, str):
                    members[index] = name, self._without_repeats(member, texts)
        return Members(members)

    def _without_repeats(self, message: str, texts: list[str]) -> str:
        if mask_repeats(message, texts) == message:
            return message
        # `scrub` comes first, because it would not recognize an address with a mask in it.
        return mask_repeats(self.scalar(message, self.rules.scrubbing), texts)

    def _line(self, text: Any, depth: int) -> Any:
        if isinstance(text, bytes):
            with suppress(UnicodeDecodeError):
                return self._line(text.decode(), depth).encode()
        if not isinstance(text, str):
            return text
        text = COLOR.sub("", text)  # as ingest does later
        if not self.rules.has_member_rules:
            return text
        if prefix := _JSON_PREFIX.match(text):
            try:
                members = json.loads(text[prefix.end() :], object_pairs_hook=Members)
            except json.JSONDecodeError:
                return self._pairs(text, depth, in_body=True)
            except ValueError, RecursionError:  # valid JSON, but with thousands of digits or levels
                return MASK
            result = self.value(None, members, (), "line", depth - _LINE_DEPTH)
            return text if result == members else prefix[0] + _to_json(result) + text[len(text.rstrip("\r\n")) :]
        return self._pairs(text, depth, in_body=True)

    def _pairs(self, text: str, depth: int, *, in_body: bool) -> str:
        if not self.rules.has_member_rules:
            return text
        earlier_removals = len(self._removed)
        text = change_pairs(text, partial(self._find_change, depth, in_body), removes=in_body)
        if in_body:
            text = self._without_repeats(text, select_texts(self._removed[earlier_removals:]))
        # The queries in the lines of an access log are what it is read for. `scrub` finds the secrets among them.
        if "?" not in text or (in_body and (" " in text or not text.startswith(("/", "http")))):
            return text
        steps = self.rules.within_texts.for_attribute("url.query", in_body)
        if _changes(steps) and (result := mask_queries(text)) != text:
            self.hits[steps[-1].origin, steps[-1].action] += 1
            return result
        return text

    def _find_change(self, depth: int, in_body: bool, name: str) -> tuple[Change, bool] | None:
        rules = self.rules if in_body else self.rules.within_texts
        steps = rules.for_attribute(name, in_body)
        if not _changes(steps):
            return None

        def change(value: Any) -> Any:
            if in_body and masks_repeats(name, steps) and not is_impersonal(value):
                self._removed.append(value)
            if self.drops(steps, value):
                return None
            if not in_body:
                return self.scalar(value, steps)
            return self.value(name, value, steps, "line", depth - _LINE_DEPTH) if depth > 0 else MASK

        # Ingest makes an attribute of each pair in a line, which a user's rule must reach whatever its value is.
        return change, not in_body or steps[-1].is_preset


def is_impersonal(value: Any) -> bool:
    """Return whether a value is a flag or a measurement. Parsers of JSON can turn an id into a whole float."""
    if isinstance(value, float):
        return value == 0 or not value.is_integer()
    return isinstance(value, bool) or value in ("true", "false")


def _is_readable(steps: Steps) -> bool:
    return all(rule.action in ("scrub", "truncate") for rule in steps)


def _changes(steps: Steps) -> bool:
    return any(rule.action not in ("scrub", "keep") for rule in steps)


def _to_json(value: Any) -> str:
    if isinstance(value, Members):
        return "{" + ",".join(f"{_to_json(name)}:{_to_json(member)}" for name, member in value) + "}"
    if isinstance(value, list):
        return "[" + ",".join(map(_to_json, value)) + "]"
    return json.dumps(value, ensure_ascii=False).encode(errors="backslashreplace").decode()  # for lone surrogates
