"""Privacy rules, and the selection of those that apply to an attribute or to another text."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from fnmatch import translate
from functools import cached_property

from spanhouse_collector.privacy import actions
from spanhouse_collector.privacy.names import URL_SECRET, translate_name

_MAX_CACHED_KEYS = 10_000
_MAX_CACHED_LENGTH = 512
# Results are matched with the definitions of checks by these attributes, so `scrub` leaves them.
_CHECK_KEYS = frozenset({"check.name", "check.step", "check.location", "check.fingerprint", "spanhouse.agent.location"})


@dataclass(frozen=True, eq=False)
class Rule:
    """An action for the attributes whose names match a pattern, or for the items that meet all conditions."""

    action: str
    origin: str  # source and line, for the metric of hits
    patterns: tuple[str, ...] = ()
    change: actions.Action = actions.keep
    length: int = 0  # of `truncate`
    key: bytes = field(default=b"", repr=False)  # of `hash`
    conditions: Mapping[str, tuple[str, ...]] = field(default_factory=dict)  # values with `*`, by attribute
    is_preset: bool = False  # whether it adds to the first matching rule, unless that has the attribute's full name

    @cached_property
    def expression(self) -> re.Pattern[str]:
        is_exact = self.action in ("keep", "truncate")  # more names would escape the later rules
        parts = (translate_name(text, is_exact=is_exact, is_preset=self.is_preset) for text in self.patterns)
        return re.compile("|".join(parts) or "(?!)")

    @cached_property
    def condition_expressions(self) -> dict[str, re.Pattern[str]]:
        return {
            key: re.compile("|".join(translate(re.sub(r"[?[]", r"[\g<0>]", value)) for value in values))
            for key, values in self.conditions.items()
        }


Steps = tuple[Rule, ...]
Hits = Counter[tuple[str, str]]
"""How many values or items were changed or removed, by the origin and the action of the rule."""


class Rules:
    """An ordered list of rules. The first that matches decides, and `scrub` adds to it if the value stays readable."""

    def __init__(self, rules: Sequence[Rule]) -> None:
        self.rules = tuple(rules)
        # As in `spanhouse-run`, any such rule covers all texts that are no attributes.
        self.scrubbing: Steps = tuple(rule for rule in rules if rule.action == "scrub")[:1]
        self.has_member_rules = any(rule.patterns and rule.action not in ("scrub", "keep") for rule in rules)
        self._steps: dict[tuple[str, bool], Steps] = {}
        self._text_steps: dict[str, Steps] = {}

    @cached_property
    def within_texts(self) -> Rules:
        """The rules for pairs in texts other than log bodies. `truncate` and `*` are meant for whole attributes."""
        rules = [rule for rule in self.rules if rule.action != "truncate"]
        for index, rule in enumerate(rules):
            if "*" in rule.patterns and rule.action not in ("keep", "scrub"):
                rules[index] = replace(rule, patterns=tuple(set(rule.patterns) - {"*"}))
        return Rules(rules)

    def for_attribute(self, key: str, in_body: bool = False) -> Steps:
        """Return the rules to apply in order. in_body: it is a member of a log body, so `body.KEY` names it too."""
        steps = self._steps.get((key, in_body))
        if steps is None:
            names = (key, f"body.{key}") if in_body else (key,)
            steps = _select([rule for rule in self.rules if any(map(rule.expression.match, names))], names)
            if key in _CHECK_KEYS and not in_body:
                steps = tuple(rule for rule in steps if rule.action != "scrub") or (Rule("keep", "checks"),)
            if len(self._steps) >= _MAX_CACHED_KEYS:
                self._steps.clear()
            if len(key) <= _MAX_CACHED_LENGTH:
                self._steps[key, in_body] = steps
        return steps

    def for_text(self, name: str) -> Steps:
        """Return the rules for a text such as `span:name`. Only patterns with a colon match it, so `*` does not."""
        if name not in self._text_steps:
            rules = (
                replace(rule, patterns=tuple(text for text in rule.patterns if ":" in text)) for rule in self.rules
            )
            steps = _select([*self.scrubbing, *(rule for rule in rules if rule.expression.match(name))], (name,))
            if name == "metric:name" and is_dropping(steps):  # a metric without a name is invalid
                steps = (replace(steps[-1], action="mask", change=actions.mask),)
            self._text_steps[name] = steps
        return self._text_steps[name]


def is_dropping(steps: Steps) -> bool:
    return bool(steps) and steps[-1].action == "drop"


def is_dropped_by_preset(steps: Steps) -> bool:
    return is_dropping(steps) and steps[-1].is_preset


def inherit(steps: Steps, outer_steps: Steps) -> Steps:
    """Return the rules for a member of a map, which are those of the map unless it has a rule of its own."""
    deciding = tuple(rule for rule in steps if rule.action != "scrub")
    return outer_steps + deciding if outer_steps and all(rule.is_preset for rule in deciding) else steps


def _select(matching: Sequence[Rule], names: Sequence[str]) -> Steps:
    scrubbing = [rule for rule in matching if rule.action == "scrub"][:1]
    deciding = [rule for rule in matching if rule.action != "scrub" and not rule.is_preset][:1]
    is_readable = all(rule.action in ("truncate", "url") for rule in deciding)
    if not any(rule.action != "truncate" and name in rule.patterns for rule in deciding for name in names):
        deciding += [rule for rule in matching if rule.is_preset and rule.action != "scrub"][:1]
    for rule in deciding:
        if rule.action == "drop" or (rule.action == "url" and URL_SECRET.search(names[0])):
            # The preset makes exceptions for some values, which must not escape a rule such as `mask: '*'`.
            is_preset = all(other.is_preset or other.action in ("keep", "truncate") for other in deciding)
            return (replace(rule, action="drop", change=actions.keep, is_preset=is_preset),)
    return (*(scrubbing if is_readable else ()), *deciding)
