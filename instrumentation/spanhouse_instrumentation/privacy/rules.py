"""Privacy rules, which change or drop attributes before they are sent.

The first rule that matches an attribute decides. Secrets are also removed from values that remain readable.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property, partial
from typing import Any

from spanhouse_instrumentation.errors import suppress_errors
from spanhouse_instrumentation.privacy.credentials import is_credential
from spanhouse_instrumentation.privacy.names import URL_SECRET, translate_name
from spanhouse_instrumentation.privacy.pairs import MASK, Change, change_pairs, mask_arguments, mask_queries

# Returns the value to send instead of a string, bytes, a number or a boolean. Equal values have equal results.
Action = Callable[[Any], Any]

MASK_SECRETS = "mask_secrets"  # the name of the default rules for credentials and SQL

_MAX_CACHED_KEYS = 10_000  # programs have some hundred
_MATCH_NOTHING = "(?!)"
_MAX_INTEGER_BITS = 4096  # `str` refuses much larger ones
_MAX_DEPTH = 32  # of nested values; deeper ones are masked


@dataclass(slots=True, eq=False)
class Rule:
    """A privacy rule: an action for all attributes whose names match a pattern with `*`, `?` or `[abc]`."""

    name: str  # of the action in a rules file
    patterns: tuple[str, ...]
    action: Action | None = None  # returns the value to send; None drops the attribute
    is_readable: bool = False  # whether the result can still contain a secret
    is_default: bool = False  # whether only a rule with the attribute's full name takes precedence
    hits: int = 0  # values that the rule has changed, or decided about; repeated ones count once, because of caches
    _pattern: re.Pattern[str] = field(init=False, repr=False)

    def __post_init__(self) -> None:
        is_exact = self.is_default or self.name in ("keep", "truncate")
        parts = (translate_name(pattern, is_exact=is_exact) for pattern in self.patterns)
        self._pattern = re.compile("|".join(parts) or _MATCH_NOTHING)

    @property
    def is_scrubbing(self) -> bool:
        """Whether the rule only replaces secrets within values, so that another rule decides about the attribute."""
        return self.name in ("scrub", MASK_SECRETS)

    def matches(self, key: str) -> bool:
        return self._pattern.match(key) is not None

    def apply(self, value: Any) -> Any:
        result = None if self.action is None else self.action(value)
        self.hits += not self.is_scrubbing or result != value
        return result


class Rules:
    """An ordered list of privacy rules, which implements `Censor`.

    The rules apply separately to each item of a list. The members of a mapping `user` are treated as the
    attributes `user.id` and so on; members without a rule of their own follow the rules for `user`.
    """

    def __init__(self, rules: Sequence[Rule]) -> None:
        self.rules = tuple(rules)
        general_rules = [rule for rule in self.rules if "*" in rule.patterns]
        self._text_rules = (*_first(general_rules, MASK_SECRETS), *_first(self.rules, "scrub"))
        self._rules_by_key: dict[str, tuple[Rule, ...]] = {}

    @suppress_errors(default=None)
    def attribute(self, key: str, value: Any) -> Any:
        return self._censor(key, value, (), _MAX_DEPTH)

    @suppress_errors(default=MASK)
    def text(self, value: str) -> str:
        """Replace secrets within a string, such as the name of a span or the message of its status."""
        return str(_apply_all(self._text_rules, self._censor_pairs(value)))

    def current(self) -> Rules:
        return self

    def _censor(self, key: str, value: Any, inherited_rules: tuple[Rule, ...], depth: int) -> Any:
        rules = self._rules_by_key.get(key)
        if rules is None:
            rules = self._select_rules(key)
        if inherited_rules and (not rules or rules[-1].is_scrubbing):
            # The name of a member, such as `password`, can reveal a secret that the name of its mapping does not.
            own_rules = _first(rules, MASK_SECRETS) if _is_readable(inherited_rules) else []
            rules = tuple(dict.fromkeys((*own_rules, *inherited_rules)))
        if rules and rules[-1].action is None:
            return rules[-1].apply(value)
        if rules and rules[0].name == MASK_SECRETS and _is_secret(key, value):
            rules[0].hits += 1
            return MASK
        if isinstance(value, str) and self._pair_rules and _is_readable(rules):
            value = self._censor_pairs(value)
        if isinstance(value, (str, bytes, int, float)) or value is None:
            return _apply_all(rules, value)
        if not depth:
            return MASK
        if isinstance(value, Mapping):
            return self._censor_members(key, value, rules, depth)
        if isinstance(value, Sequence):
            if _is_readable(rules):
                value = mask_arguments(list(value), lambda text: self._censor(key, text, rules, 0))
            return tuple(self._censor(key, item, rules, depth - 1) for item in value)
        return _apply_all(rules, value)

    @cached_property
    def _pair_rules(self) -> Rules | None:
        """The rules for pairs within texts. Without rules of its own, a program does not pay for the search."""
        rules = [rule for rule in self.rules if not rule.is_default and rule.name != "truncate"]
        for index, rule in enumerate(rules):
            if "*" in rule.patterns and rule.name not in ("keep", "scrub"):
                rules[index] = replace(rule, patterns=tuple(set(rule.patterns) - {"*"}))
        return Rules(rules) if rules else None

    def _censor_pairs(self, text: str) -> str:
        if not (rules := self._pair_rules):
            return text
        text = change_pairs(text, rules._find_change)
        if "?" in text and rules._find_change("url.query"):
            return mask_queries(text)
        return text

    def _find_change(self, name: str) -> tuple[Change, bool] | None:
        rules = self._rules_by_key.get(name)
        if rules is None:
            rules = self._select_rules(name)
        if all(rule.name in ("keep", "scrub") for rule in rules):
            return None
        return partial(_apply_all, rules), True

    def _censor_members(
        self, key: str, value: Mapping[Any, Any], rules: tuple[Rule, ...], depth: int
    ) -> dict[Any, Any]:
        members = {name: self._censor(f"{key}.{name}", member, rules, depth - 1) for name, member in value.items()}
        return {name: member for name, member in members.items() if member is not None or value[name] is None}

    def _select_rules(self, key: str) -> tuple[Rule, ...]:
        """Return the rules for an attribute: those that replace secrets if it stays readable, and one that decides."""
        matching = [rule for rule in self.rules if rule.matches(key)]
        deciding = [rule for rule in matching if not rule.is_scrubbing]
        if any(rule.is_default for rule in deciding):
            deciding = [rule for rule in deciding if rule.is_default or key in rule.patterns]
        if deciding and deciding[0].name == "url" and URL_SECRET.search(key):
            deciding = [Rule("drop", (key,))]
        rules = tuple(deciding[:1])
        if not deciding or deciding[0].is_readable:
            rules = (*_first(matching, MASK_SECRETS), *_first(matching, "scrub"), *rules)
        elif deciding[0].name == "keep" and key not in deciding[0].patterns:  # only the full name overrides a default
            rules = (*_first(matching, MASK_SECRETS), *rules)
        if len(self._rules_by_key) >= _MAX_CACHED_KEYS:
            self._rules_by_key.clear()
        self._rules_by_key[key] = rules
        return rules


def _is_secret(key: str, value: Any) -> bool:
    if type(value) is int:
        return value.bit_length() <= _MAX_INTEGER_BITS and is_credential(key, str(value))
    text = value.decode("latin-1") if isinstance(value, bytes) else value
    return isinstance(text, str) and is_credential(key, text)


def _is_readable(rules: tuple[Rule, ...]) -> bool:
    return all(rule.is_scrubbing or rule.name == "truncate" for rule in rules)


def _first(rules: Sequence[Rule], name: str) -> list[Rule]:
    return [rule for rule in rules if rule.name == name][:1]


def _apply_all(rules: tuple[Rule, ...], value: Any) -> Any:
    if value is not None:
        for rule in rules:
            value = rule.apply(value)
    return value
