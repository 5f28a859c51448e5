"""Privacy rules, and the selection of those that apply to an attribute or to another text.

This module changes no data. For a name, it returns the steps: the rules to apply to the value, in order. Of all rules
that match the name, up to three take part:

1. `scrub`, which replaces emails, tokens and the like within a text. It applies wherever it is in the list, but only
   if the user's rule is `truncate` or `url`, or if there is none.
2. The user's first other rule.
3. The first other rule of the preset, a built-in list. A user makes an exception from it with a rule that has the
   attribute's full name, such as `keep: user.id`.

If one of them drops the value, as `geo` does too, that is the only step.

For example, with the rules `hash: user.id`, `truncate: db.*` and `scrub: '*'`, the attribute `user.id` is only hashed,
`db.query.text` is scrubbed and then truncated, and `note` is only scrubbed.
"""

import re
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property

from spanhouse_collector.privacy import actions
from spanhouse_collector.privacy.names import URL_SECRET, translate_name
from spanhouse_collector.privacy.repeats import MESSAGE_KEYS

_MATCH_NOTHING = "(?!)"
# Senders choose the names of attributes, so the cache needs limits.
_MAX_CACHED_KEYS = 10_000
_MAX_CACHED_LENGTH = 512
_HIDING = ("drop", "geo", "mask", "hash")
# A template equals its message if it has no parameters.
_MESSAGE_COPIES = MESSAGE_KEYS.union(
    ("log.record.original", "{OriginalFormat}", "message_template.text", "MessageTemplate", "@mt")
)
# Results are matched with the definitions of checks by these attributes, so `scrub` leaves them.
CHECK_KEYS = frozenset(
    {"check.name", "check.step", "check.location", "check.fingerprint", "check.digest", "spanhouse.agent.location"}
)


@dataclass(frozen=True, eq=False)
class Rule:
    """An action for the attributes whose names match a pattern, or for the items that meet all conditions."""

    action: str
    origin: str  # source and line, for the metric of hits
    patterns: tuple[str, ...] = ()
    change: actions.Action = actions.keep
    length: int = 0  # of `truncate`
    rank: int = 0  # of `geo`: among the addresses of an item, that with the lowest gives the location
    key: bytes = field(default=b"", repr=False)  # of `hash`
    conditions: Mapping[str, tuple[str, ...]] = field(default_factory=dict)  # values with `*`, by attribute
    is_preset: bool = False  # whether it adds to the first matching rule, unless that has the attribute's full name

    @cached_property
    def expression(self) -> re.Pattern[str]:
        is_exact = self.action in ("keep", "truncate")  # more names would escape the later rules
        parts = (translate_name(text, is_exact=is_exact, is_preset=self.is_preset) for text in self.patterns)
        return re.compile("|".join(parts) or _MATCH_NOTHING)


type Steps = tuple[Rule, ...]
Hits = Counter[tuple[str, str]]
"""How many values or items were changed or removed, by the origin and the action of the rule."""


class Rules:
    """An ordered list of rules. The first that matches decides, and `scrub` adds to it if the value stays readable."""

    def __init__(self, rules: Sequence[Rule]) -> None:
        self.rules = tuple(rules)
        # As in `spanhouse-run`, any such rule covers all texts that are no attributes.
        self.scrubbing: Steps = tuple(rule for rule in rules if rule.action == "scrub")[:1]
        # Without such rules, texts need not be searched for members of JSON or for pairs such as `name=value`.
        self.has_member_rules = any(rule.patterns and rule.action not in ("scrub", "keep") for rule in rules)
        geo_rules = [rule for rule in rules if rule.action == "geo"]
        self._geo_names = [replace(rule, patterns=(pattern,)) for rule in geo_rules for pattern in rule.patterns]
        self.has_geo_rules = bool(geo_rules)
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
            matching = [rule for rule in self.rules if any(map(rule.expression.match, names))]
            steps = _select_steps(matching, names)
            if is_locating(steps):
                matches = [any(map(rule.expression.match, names)) for rule in self._geo_names]
                steps = (replace(steps[-1], rank=matches.index(True)),)
            if key in CHECK_KEYS and not in_body:
                steps = _without_scrubbing(steps) or (Rule(action="keep", origin="checks"),)
            if len(self._steps) >= _MAX_CACHED_KEYS:
                self._steps.clear()
            if len(key) <= _MAX_CACHED_LENGTH:
                self._steps[key, in_body] = steps
        return steps

    def for_text(self, name: str) -> Steps:
        """Return the rules for a text such as `span:name`. Only patterns with a colon match it, so `*` does not."""
        if name not in self._text_steps:
            matching = list(self.scrubbing)
            for rule in self.rules:
                text_rule = replace(rule, patterns=tuple(pattern for pattern in rule.patterns if ":" in pattern))
                if text_rule.expression.match(name):
                    matching.append(text_rule)
            steps = _select_steps(matching, (name,))
            if name == "metric:name" and is_dropping(steps):  # a metric without a name is invalid
                steps = (replace(steps[-1], action="mask", change=actions.mask),)
            self._text_steps[name] = steps
        return self._text_steps[name]


def is_dropping(steps: Steps) -> bool:
    return bool(steps) and steps[-1].action in ("drop", "geo")


def is_locating(steps: Steps) -> bool:
    return bool(steps) and steps[-1].action == "geo"


def is_dropped_by_preset(steps: Steps) -> bool:
    return is_dropping(steps) and steps[-1].is_preset


def masks_repeats(key: str, steps: Steps) -> bool:
    """Return whether a value is also masked in the message of its log record.

    A rule for `*` does not say that a value is personal, and a copy of the message would mask all of it.
    """
    return key not in _MESSAGE_COPIES and any(rule.action in _HIDING and "*" not in rule.patterns for rule in steps)


def inherit(steps: Steps, outer_steps: Steps) -> Steps:
    """Return the rules for a member of a map, which are those of the map unless it has a rule of its own.

    Neither `scrub` nor a rule of the preset counts as its own. The latter is applied after the rules of the map.
    """
    if not outer_steps:
        return steps
    deciding = _without_scrubbing(steps)
    has_own_rule = any(not rule.is_preset for rule in deciding)
    if has_own_rule:
        return steps
    return outer_steps + deciding


def _without_scrubbing(rules: Sequence[Rule]) -> Steps:
    return tuple(rule for rule in rules if rule.action != "scrub")


def _select_steps(matching: Sequence[Rule], names: Sequence[str]) -> Steps:
    """Choose the steps among the rules that match a value. names: its key, and then any other name for it."""
    scrub_rule: Rule | None = None
    preset_rule: Rule | None = None
    user_rule: Rule | None = None
    for rule in matching:  # The first of each kind counts.
        if rule.action == "scrub":
            scrub_rule = scrub_rule or rule
        elif rule.is_preset:
            preset_rule = preset_rule or rule
        else:
            user_rule = user_rule or rule
    if user_rule and _overrides_preset(user_rule, names):
        preset_rule = None
    deciding = tuple(rule for rule in (user_rule, preset_rule) if rule)

    for rule in deciding:
        if rule.action == "geo":
            return (rule,)
        if _removes_value(rule, key=names[0]):
            # The preset spares some values, such as booleans. They must not escape a rule such as `mask: '*'`.
            allows_exceptions = user_rule is None or user_rule.action in ("keep", "truncate")
            return (replace(rule, action="drop", change=actions.keep, is_preset=allows_exceptions),)

    needs_scrubbing = user_rule is None or user_rule.action in ("truncate", "url")
    if scrub_rule and needs_scrubbing:
        return (scrub_rule, *deciding)
    return deciding


def _overrides_preset(rule: Rule, names: Sequence[str]) -> bool:
    """Return whether a user's rule has the full name of an attribute, and does more than limit its length."""
    return rule.action != "truncate" and any(name in rule.patterns for name in names)


def _removes_value(rule: Rule, key: str) -> bool:
    if rule.action == "url":  # Attributes such as `url.query` have only what this action cuts from a URL.
        return URL_SECRET.search(key) is not None
    return rule.action == "drop"
