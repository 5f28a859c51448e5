"""Conditions of the rules that drop spans, log records and metric points."""

from collections.abc import Iterator
from typing import Any

from spanhouse_collector.privacy.rules import Rule, Rules
from spanhouse_collector.privacy.schema import SEVERITIES

_SEVERITY_KEYS = ("level", "severity")  # log shippers such as Promtail send the severity as one of these labels
_MAX_EXACT_DOUBLE = 2**53


class ItemFilter:
    """Finds the rule that drops an item. It must see the resource and the metric first, before rules change them."""

    def __init__(self, rules: Rules) -> None:
        self._rules = [rule for rule in rules.rules if rule.conditions]
        self._resource_matches: set[tuple[Rule, str]] = set()
        self._metric_matches: set[tuple[Rule, str]] = set()

    def enter_resource(self, resource: Any) -> None:
        conditions = ((rule, key) for rule in self._rules for key in rule.conditions)
        self._resource_matches = {(rule, key) for rule, key in conditions if _matches(rule, key, resource)}

    def enter_metric(self, metric: Any) -> None:
        rules = (rule for rule in self._rules if "metric:name" in rule.conditions)
        self._metric_matches = {(rule, "metric:name") for rule in rules if _matches(rule, "metric:name", metric)}

    def find_rule(self, action: str, item: Any) -> Rule | None:
        for rule in self._rules:
            if rule.action == action and all(self._is_met(rule, key, item) for key in rule.conditions):
                return rule
        return None

    def _is_met(self, rule: Rule, key: str, item: Any) -> bool:
        return (rule, key) in self._resource_matches or (rule, key) in self._metric_matches or _matches(rule, key, item)


def _matches(rule: Rule, key: str, message: Any) -> bool:
    return any(map(rule.condition_expressions[key].match, _find_texts(rule, key, message)))


def _find_texts(rule: Rule, key: str, message: Any) -> Iterator[str]:
    """Yield what a condition compares: a field of a message, or the values of its attribute."""
    type_name = message.DESCRIPTOR.name
    if key in ("span:name", "metric:name"):
        yield from [message.name] if type_name in ("Span", "Metric") else []
    elif rule.action != "drop_logs" or key not in ("body", "severity"):
        for attribute in message.attributes:
            if attribute.key == key:
                yield from _to_texts(attribute.value)
    elif type_name == "LogRecord" and key == "body":
        yield from _to_texts(message.body)
    elif type_name == "LogRecord":
        yield _find_severity(message).lower()


def _find_severity(record: Any) -> str:
    if 1 <= record.severity_number <= 4 * len(SEVERITIES):
        return str(SEVERITIES[(record.severity_number - 1) // 4])
    levels = (item.value.string_value for key in _SEVERITY_KEYS for item in record.attributes if item.key == key)
    return record.severity_text or next(filter(None, levels), "")


def _to_texts(value: Any) -> Iterator[str]:
    for item in value.array_value.values or [value]:
        kind = item.WhichOneof("value")
        if kind in ("string_value", "int_value", "bool_value"):
            yield item.string_value if kind == "string_value" else str(getattr(item, kind)).lower()
        elif kind == "double_value" and item.double_value.is_integer() and abs(item.double_value) <= _MAX_EXACT_DOUBLE:
            yield str(int(item.double_value))  # parsers of JSON turn every number into a double
