"""The rules of a tenant, prepared once for all evaluations."""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from functools import lru_cache

import xxhash
from spanhouse_query.interface.promql import BadExpression, parse, selectors_in
from spanhouse_query.interface.series import Selector

from spanhouse_alerting.evaluation.expression import Expression
from spanhouse_alerting.evaluation.promql import describe_error
from spanhouse_alerting.evaluation.read import Read
from spanhouse_alerting.files.rule_file import Rule, RuleGroup
from spanhouse_alerting.records.alert import BUILTIN, Alert, Labels, fingerprint

ALERTS = "ALERTS"
DEFAULT_LIMIT = 10_000
_PASSES = 10
"""Longest chain of references to rules that are defined later. More passes would only lengthen cycles."""


@dataclass(slots=True, eq=False)
class PreparedRule:
    """A rule of a group.

    id: `GROUP-DEFINITION`, two hashes. labels: with those of the group. expression: or why it is invalid. stage: the
    rule is evaluated after all rules of lower stages, whose results it may read. plan: a time of the data, and what
    the rule reads for it.
    """

    id: str
    group: str
    definition: Rule
    labels: Labels
    limit: int
    expression: Expression | str
    stage: int = 0
    plan: tuple[int, list[Read]] | None = None

    @property
    def names(self) -> tuple[str, ...] | None:
        return () if isinstance(self.expression, str) else self.expression.names

    @property
    def reads_own_series(self) -> bool:
        """Whether it is a recording rule whose result at one instant is an input at the next."""
        return self.definition.record in (self.names or ())

    @property
    def reads_own_alerts(self) -> bool:
        """Whether it is an alerting rule that may select its own alerts in `ALERTS`."""
        reads_alerts = bool(self.definition.alert) and ALERTS in (self.names or ())
        return reads_alerts and not {"", self.definition.alert}.isdisjoint(_read_alerts(self.definition.expr))

    @property
    def is_builtin(self) -> bool:
        return self.group.startswith(f"{BUILTIN};")

    def continues(self, alert: Alert) -> bool:
        """Return whether this may be the alert's former rule, after it was either edited or moved."""
        return self.group == alert.group or self.id.partition("-")[2] == alert.rule.partition("-")[2]


@dataclass(frozen=True, slots=True)
class PreparedGroup:
    """A rule group. id: what the alert about its failing rules has as `rule`. digest: changes with its definition."""

    key: str
    id: str
    definition: RuleGroup
    digest: str
    rules: tuple[PreparedRule, ...]


class RuleSet:
    """All groups of a tenant. previous: the set before a reload, from which unchanged parts are taken."""

    def __init__(self, groups: Mapping[str, RuleGroup], previous: RuleSet | None = None) -> None:
        known = previous.groups if previous else {}
        expressions = {rule.definition.expr: rule.expression for group in known.values() for rule in group.rules}
        self.groups: dict[str, PreparedGroup] = {
            key: known[key] if key in known and known[key].definition == group else _prepare(key, group, expressions)
            for key, group in groups.items()
        }
        rules = [rule for group in self.groups.values() for rule in group.rules]
        self.ids = {rule.id for rule in rules} | {group.id for group in self.groups.values()}
        self._by_name: defaultdict[str, list[PreparedRule]] = defaultdict(list)
        self._by_output: defaultdict[str, list[PreparedRule]] = defaultdict(list)
        for rule in rules:
            self._by_name[rule.definition.alert].append(rule)
            self._by_output[rule.definition.record or ALERTS].append(rule)
        self._by_output[""] = [rule for rule in rules if rule.definition.record]
        _assign_stages(rules)

    def writers_of(self, name: str) -> Sequence[PreparedRule]:
        """Return the rules that produce a metric, or all recording rules for an empty name."""
        return self._by_output.get(name, ())

    def named_inputs(self, rule: PreparedRule) -> list[PreparedRule]:
        """Return the rules of earlier stages whose series or alerts a rule selects by their name."""
        names = rule.names or ()
        writers = [writer for name in names if name != ALERTS for writer in self.writers_of(name)]
        for alert in filter(None, _read_alerts(rule.definition.expr)) if ALERTS in names else ():
            writers += self._by_name.get(alert, ())
        return [writer for writer in writers if writer.stage < rule.stage]

    def with_dependencies(self, rules: Iterable[PreparedRule]) -> list[PreparedRule]:
        """Return some rules, followed by those whose series they may read, directly or indirectly."""
        result, visited = list(rules), set()
        for rule in result:
            for name in ("",) if rule.names is None else rule.names:
                for alert in _read_alerts(rule.definition.expr) if name == ALERTS else ("",):
                    if (name, alert) not in visited:
                        visited.add((name, alert))
                        result.extend(self._by_name.get(alert, ()) if alert else self.writers_of(name))
        return list(dict.fromkeys(result))

    def has_definitions(self, groups: Mapping[str, RuleGroup]) -> bool:
        return len(groups) == len(self.groups) and all(
            (own := self.groups.get(key)) and (own.definition is group or own.definition == group)
            for key, group in groups.items()
        )

    def find_successor(self, alert: Alert) -> PreparedRule | None:
        """Return a rule that could produce an alert whose own rule was edited, moved or deleted."""
        successor = None
        for rule in self._by_name.get(alert.name, ()):
            if all("{{" in text or alert.labels.get(name, "") == text for name, text in rule.labels.items()):
                if rule.continues(alert):
                    return rule
                successor = successor or rule
        return successor


def identify_rule(key: str, group: RuleGroup, rule: Rule) -> str:
    """Return the id of a rule in the group with a key."""
    definition = {**group.labels, **rule.labels, "": f"{rule.name} {rule.expr}"}
    return f"{fingerprint({'group': key})}-{fingerprint(definition)}"


def _prepare(key: str, group: RuleGroup, expressions: dict[str, Expression | str]) -> PreparedGroup:
    group_id = fingerprint({"group": key})
    rules = []
    for rule in group.rules:
        if rule.expr not in expressions:
            try:
                expressions[rule.expr] = Expression.parse(rule.expr)
            except BadExpression as error:
                expressions[rule.expr] = describe_error(error)
        labels = {**group.labels, **rule.labels} if group.labels else rule.labels
        rule_id = identify_rule(key, group, rule)
        rules.append(PreparedRule(rule_id, key, rule, labels, group.limit or DEFAULT_LIMIT, expressions[rule.expr]))
    digest = xxhash.xxh3_64_hexdigest(group.model_dump_json().encode())
    return PreparedGroup(key, group_id, group, digest, tuple(rules))


def selected_alert_name(selector: Selector) -> str:
    """Return the only name of alerts that a selector of ALERTS accepts, or an empty text."""
    matchers = selector.alternatives[0] if len(selector.alternatives) == 1 else ()
    return next((matcher.value for matcher in matchers if (matcher.name, matcher.operator) == ("alertname", "=")), "")


@lru_cache(maxsize=1024)
def _read_alerts(expr: str) -> tuple[str, ...]:
    return tuple(selected_alert_name(item) for item in selectors_in(parse(expr)) if item.metric_name == ALERTS)


def _assign_stages(rules: list[PreparedRule]) -> None:
    """Put each rule after those whose series it reads.

    This includes later rules and other groups. Otherwise a rule would miss their series while it catches up.
    """
    available_from: dict[str, int] = {}
    # For rules that read the metric that they write: they do not wait for themselves or for each other.
    available_to_writers: dict[str, int] = {}
    for _ in range(_PASSES):
        before = (dict(available_from), dict(available_to_writers))
        after_earlier_rules: dict[str, int] = {}
        for rule in rules:
            output = rule.definition.record or ALERTS
            if rule.names is None:
                rule.stage = after_earlier_rules.get(rule.group, 0)
            else:
                stages = (
                    (available_to_writers if name == output else available_from).get(name, 0) for name in rule.names
                )
                rule.stage = max(stages, default=0)
            if rule.definition.record:
                after_earlier_rules[rule.group] = max(after_earlier_rules.get(rule.group, 0), rule.stage + 1)
            available_from[output] = max(available_from.get(output, 0), rule.stage + 1)
            if output not in (rule.names or ()):
                available_to_writers[output] = max(available_to_writers.get(output, 0), rule.stage + 1)
        if before == (available_from, available_to_writers):
            return
