"""Changes that users make to built-in rules."""

from collections.abc import Collection, Mapping
from dataclasses import dataclass
from typing import ClassVar

from spanhouse_alerting.files.rule_file import Rule, RuleGroup
from spanhouse_alerting.files.simple_rule import receiver_label
from spanhouse_alerting.records.alert import BUILTIN
from spanhouse_alerting.records.record import Record
from spanhouse_alerting.rules.threshold import find_threshold, replace_threshold


@dataclass(frozen=True, slots=True, kw_only=True)
class RuleOverride(Record):
    """How a built-in rule differs from its file. It expires once nothing differs."""

    kind: ClassVar[str] = "rule_override"

    name: str
    updated_at: int
    is_paused: bool = False
    threshold: float | None = None
    receivers: tuple[str, ...] = ()

    @property
    def key(self) -> str:
        return self.name

    @property
    def expires_at(self) -> int | None:
        return None if self.is_paused or self.receivers or self.threshold is not None else self.updated_at

    def deleted(self, now: int) -> RuleOverride:
        return RuleOverride(name=self.name, updated_at=now)

    def apply(self, rule: Rule) -> Rule:
        expr, default = rule.expr, find_threshold(rule.expr)
        if default and self.threshold is not None:
            expr = replace_threshold(expr, default.value, self.threshold)
        return rule.model_copy(update={"expr": expr, "labels": rule.labels | receiver_label(self.receivers)})


def apply_overrides(
    groups: Mapping[str, RuleGroup], overrides: Collection[RuleOverride], *, keeps_paused: bool = False
) -> Mapping[str, RuleGroup]:
    """Return the groups with changed built-in rules. A group whose rules are all left out is left out too."""
    if not overrides:
        return groups
    by_name, result = {override.name: override for override in overrides}, {}
    paused = {override.name for override in overrides if override.is_paused and not keeps_paused}
    for key, group in groups.items():
        if key != f"{BUILTIN};{group.name}":
            result[key] = group
        elif active := [rule for rule in group.rules if rule.name not in paused]:
            rules = tuple(by_name[rule.name].apply(rule) if rule.name in by_name else rule for rule in active)
            result[key] = group.model_copy(update={"rules": rules})
    return result
