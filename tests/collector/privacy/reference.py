"""A simple implementation of privacy rules for whole requests, on protobuf's objects, to compare the module with."""

import re
from collections.abc import Iterator
from fnmatch import translate
from operator import itemgetter
from typing import Any

from opentelemetry.proto.common.v1.common_pb2 import KeyValueList
from spanhouse_collector.privacy.geo import GEO_KEYS
from spanhouse_collector.privacy.messages import MessageCensor
from spanhouse_collector.privacy.rewriting import Rewritten
from spanhouse_collector.privacy.rules import Rule, Rules
from spanhouse_collector.privacy.schema import SEVERITIES, list_fields
from spanhouse_collector.privacy.series import merge_points

ITEM_ACTIONS = {"spans": "drop_spans", "log_records": "drop_logs", "data_points": "drop_metrics"}
_FIELDS = {name: [field for field in fields if field.kind != "other"] for name, fields in list_fields().items()}
_CALL_KINDS = (3, 4)  # client and producer
_SEVERITY_KEYS = ("level", "severity")  # log shippers such as Promtail send the severity as one of these labels
_MAX_EXACT_DOUBLE = 2**53


def rewrite(rewriter, signal, body):
    """Return what `rewriter.rewrite` must return."""
    locate = rewriter._geo_file.locate if rewriter._geo_file else None
    censor = _RequestCensor(rewriter.rules, rewriter._suffix_key.read(), locate)
    request = signal.request_type.FromString(body)
    censor.request(request)
    return Rewritten(request.SerializeToString(), censor.hits, censor.has_fewer_items)


class _RequestCensor(MessageCensor):
    def __init__(self, rules, suffix_key, locate):
        super().__init__(rules, suffix_key)
        self._locate = locate
        self._has_series = False
        self.has_fewer_items = False
        self._filter = ItemFilter(rules)

    def request(self, request: Any) -> None:
        """Apply the rules to an export request of any signal."""
        request.DiscardUnknownFields()
        self._has_series = hasattr(request, "resource_metrics")
        self._message(request)

    def _attributes(self, attributes: Any, is_label: bool, is_of_call: bool) -> None:
        """Apply the rules to the attributes of a message, and add the location of its addresses unless it has one."""
        has_location = self.rules.has_geo_rules and any(attribute.key in GEO_KEYS for attribute in attributes)
        _retain(attributes, [self.attribute(attribute, is_label, is_of_call) for attribute in attributes])
        # They include those of a log record's body, which is the field before its attributes.
        if self._addresses and self._locate and not has_location:
            locations = (self._locate(text) for _, text in sorted(self._addresses, key=itemgetter(0)))
            location = next(filter(None, locations), b"")
            new_attributes = KeyValueList.FromString(location).values
            attributes.extend([attribute for attribute in new_attributes if self.attribute(attribute, is_label)])
        self._addresses.clear()

    def _message(self, message: Any) -> None:
        type_name = message.DESCRIPTOR.name
        if type_name == "Metric":
            self._filter.enter_metric(message)
            series = _list_series(message)
        is_label = self._has_series and type_name != "Exemplar"
        is_call = type_name == "Span" and message.kind in _CALL_KINDS
        for field in _FIELDS[type_name]:
            value = getattr(message, field.name)
            if field.kind == "attributes":
                self._attributes(value, is_label, is_call)
            elif field.kind == "text" and field.is_repeated:
                value[:] = [self.text(field.target, text) for text in value]
            elif field.kind == "text":
                setattr(message, field.name, self.text(field.target, value))
            elif field.is_repeated:
                _retain(value, [self._child(field.name, child) for child in value])
            elif field.name == "resource":
                self._filter.enter_resource(value)
                self._message(value)
            elif message.HasField(field.name) and field.kind == "message":
                self._message(value)
            elif message.HasField(field.name) and not self.body(value):
                message.ClearField(field.name)
        if type_name == "Metric" and _list_series(message) != series:
            self.has_fewer_items |= merge_points(message)

    def _child(self, name: str, child: Any) -> bool:
        """Apply the rules to a message in the list `name`, and return whether it stays."""
        if name in ITEM_ACTIONS and (rule := self._filter.find_rule(ITEM_ACTIONS[name], child)):
            self.hits[rule.origin, rule.action] += 1
            self.has_fewer_items = True
            return False
        # Without its items, the name of a metric or the attributes of a resource must not stay either.
        had_items = name.startswith(("resource_", "scope_", "metrics")) and not _is_empty(child)
        personal_texts = self._list_personal_texts(child) if name == "log_records" else []
        self._message(child)
        self._mask_repeats(child, personal_texts)
        return not (had_items and _is_empty(child))


def _list_points(metric: Any) -> Any:
    kind = metric.WhichOneof("data")
    return getattr(metric, kind).data_points if kind else ()


def _list_series(metric: Any) -> list[bytes]:
    return [attribute.SerializeToString() for point in _list_points(metric) for attribute in point.attributes]


def _is_empty(message: Any) -> bool:
    """Return whether a metric has no points, or whether a resource or scope has nothing in its list."""
    if message.DESCRIPTOR.name == "Metric":
        return not _list_points(message)
    return not getattr(message, message.DESCRIPTOR.fields_by_number[2].name)


def _retain(messages: Any, stays: list[bool]) -> None:
    if not all(stays):  # deleting them one by one would take quadratic time
        remaining = [message for message, is_staying in zip(messages, stays, strict=True) if is_staying]
        del messages[:]
        messages.extend(remaining)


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
    # In brackets, fnmatch takes `?` and `[` literally.
    expression = "|".join(translate(re.sub(r"[?[]", r"[\g<0>]", value)) for value in rule.conditions[key])
    return any(re.match(expression, text) for text in _find_texts(rule, key, message))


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
