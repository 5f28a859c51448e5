"""Application of privacy rules to OTLP messages. native/src/privacy/ does the same to their bytes."""

from __future__ import annotations

from typing import Any

from spanhouse_collector.privacy.conditions import ItemFilter
from spanhouse_collector.privacy.rules import Rules, Steps
from spanhouse_collector.privacy.schema import list_fields
from spanhouse_collector.privacy.series import merge_points
from spanhouse_collector.privacy.values import Censor, Members, Place

ITEM_ACTIONS = {"spans": "drop_spans", "log_records": "drop_logs", "data_points": "drop_metrics"}
_FIELDS = {name: [field for field in fields if field.kind != "other"] for name, fields in list_fields().items()}
_VALUE_FIELDS = {str: "string_value", bool: "bool_value", int: "int_value", float: "double_value", bytes: "bytes_value"}


class MessageCensor(Censor):
    """Changes OTLP messages in place. has_fewer_items: whether spans, records or points were dropped or merged."""

    def __init__(self, rules: Rules) -> None:
        super().__init__(rules)
        self.has_fewer_items = False
        self._filter = ItemFilter(rules)

    def request(self, request: Any) -> None:
        """Apply the rules to an export request of any signal."""
        request.DiscardUnknownFields()
        self._message(request)

    def attribute(self, attribute: Any) -> bool:
        """Apply the rules to a `KeyValue`, and return whether it stays."""
        key = attribute.key
        steps = self.rules.for_attribute(key)
        if self.drops(steps):
            return False
        if steps or attribute.value.WhichOneof("value") != "string_value":
            self._any_value(key, attribute.value, steps, "attribute")
        if self.rules.scrubbing and (new_key := self.scalar(key, self.rules.scrubbing)) != key:
            attribute.key = new_key
        return True

    def body(self, body: Any) -> bool:
        """Apply the rules to the `AnyValue` of a log record, and return whether it stays."""
        steps = self.rules.for_attribute("body")
        if self.drops(steps):
            return False
        self._any_value(None, body, steps, "body")
        return True

    def text(self, name: str, text: str) -> str:
        """Return a text that is no attribute after the rules. name: such as `span:name`."""
        steps = self.rules.for_text(name)
        return "" if not text or self.drops(steps) else self.scalar(text, steps)

    def _any_value(self, key: str | None, message: Any, steps: Steps, place: Place) -> None:
        value = _read(message)
        result = self.value(key, value, steps, place)
        if result is not value and result != value:
            _write(message, result)

    def _message(self, message: Any) -> None:
        type_name = message.DESCRIPTOR.name
        if type_name == "Metric":
            self._filter.enter_metric(message)
            series = _list_series(message)
        for field in _FIELDS[type_name]:
            value = getattr(message, field.name)
            if field.kind == "attributes":
                _retain(value, [self.attribute(attribute) for attribute in value])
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
        self._message(child)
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


def _read(message: Any) -> Any:
    kind = message.WhichOneof("value")
    if kind == "array_value":
        return [_read(item) for item in message.array_value.values]
    if kind == "kvlist_value":
        return Members((member.key, _read(member.value)) for member in message.kvlist_value.values)
    return getattr(message, kind) if kind in _VALUE_FIELDS.values() else None


def _write(message: Any, value: Any) -> None:
    message.Clear()
    if isinstance(value, Members):
        message.kvlist_value.SetInParent()
        for key, member in value:
            _write(message.kvlist_value.values.add(key=key).value, member)
    elif isinstance(value, list):
        message.array_value.SetInParent()
        for item in value:
            _write(message.array_value.values.add(), item)
    elif value is not None:
        setattr(message, _VALUE_FIELDS[type(value)], value)
