"""Application of privacy rules to OTLP messages. native/src/privacy/ does the same to their bytes."""

from operator import itemgetter
from typing import Any

from opentelemetry.proto.common.v1.common_pb2 import KeyValueList

from spanhouse_collector.privacy.actions import MASK, create_hash
from spanhouse_collector.privacy.conditions import ItemFilter
from spanhouse_collector.privacy.geo import GEO_KEYS, Locate
from spanhouse_collector.privacy.repeats import mask_repeats, select_texts
from spanhouse_collector.privacy.rules import Rules, is_dropped_by_preset, masks_repeats
from spanhouse_collector.privacy.schema import list_fields
from spanhouse_collector.privacy.series import merge_points
from spanhouse_collector.privacy.values import Censor, Members, is_impersonal

ITEM_ACTIONS = {"spans": "drop_spans", "log_records": "drop_logs", "data_points": "drop_metrics"}
_FIELDS = {name: [field for field in fields if field.kind != "other"] for name, fields in list_fields().items()}
_VALUE_FIELDS = {str: "string_value", bool: "bool_value", int: "int_value", float: "double_value", bytes: "bytes_value"}
# The attributes that name services, instances and other nodes of the map.
_NODE_KEYS = frozenset(
    {"service.name", "service.namespace", "service.instance.id", "host.name", "host.id", "peer.id", "peer.service"}
    | {"server.address", "db.namespace", "db.name", "messaging.destination.name", "messaging.consumer.group.name"}
)
_PEER_KEYS = frozenset({"network.peer.address", "net.sock.peer.addr", "net.peer.ip", "peer.ipv4", "peer.ipv6"})
_CALL_KINDS = (3, 4)  # client and producer


class MessageCensor(Censor):
    """Changes OTLP messages in place. has_fewer_items: whether spans, records or points were dropped or merged."""

    def __init__(self, rules: Rules, suffix_key: bytes, locate: Locate | None = None) -> None:
        super().__init__(rules)
        self._locate = locate
        self._hash = create_hash(suffix_key)
        self._has_series = False
        self.has_fewer_items = False
        self._filter = ItemFilter(rules)

    def request(self, request: Any) -> None:
        """Apply the rules to an export request of any signal."""
        request.DiscardUnknownFields()
        self._has_series = hasattr(request, "resource_metrics")
        self._message(request)

    def attribute(self, attribute: Any, is_label: bool = False, is_of_call: bool = False) -> bool:
        """Apply the rules to a `KeyValue`, and return whether it stays.

        is_label: it identifies a series. is_of_call: the peer of its span is a server, which the map must name.
        """
        key, value = attribute.key, _read(attribute.value)
        steps = self.rules.for_attribute(key)
        if is_of_call and key in _PEER_KEYS and isinstance(value, str) and is_dropped_by_preset(steps):
            return True
        # With other rules, a user asks for equal values.
        stays_distinct = (is_label or key in _NODE_KEYS) and all(
            rule.is_preset or rule.action in ("keep", "scrub") for rule in steps
        )
        if not self.drops(steps, value):
            result = self.value(key, value, steps, "attribute")
        elif stays_distinct and value not in ("", None):
            result = MASK
        else:
            return False
        if result is not value and result != value:
            if stays_distinct and isinstance(result, str):
                result = f"{result}~{self._hash(value)}"
            _write(attribute.value, result)
        if self.rules.scrubbing and (new_key := self.scalar(key, self.rules.scrubbing)) != key:
            attribute.key = new_key
        return True

    def body(self, body: Any) -> bool:
        """Apply the rules to the `AnyValue` of a log record, and return whether it stays."""
        steps = self.rules.for_attribute("body")
        if self.drops(steps):
            return False
        value = _read(body)
        result = self.value(None, value, steps, "body")
        if result is not value and result != value:
            _write(body, result)
        return True

    def text(self, name: str, text: str) -> str:
        """Return a text that is no attribute after the rules. name: such as `span:name`."""
        steps = self.rules.for_text(name)
        result = "" if not text or self.drops(steps) else self.value(name, text, steps, "attribute")
        self._addresses.clear()  # only attributes and bodies give a location
        return result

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

    def _list_personal_texts(self, record: Any) -> list[str]:
        """Return the values of the attributes that the preset or `geo` will drop from a log record."""
        attributes = (item for item in record.attributes if masks_repeats(self.rules.for_attribute(item.key)))
        values = (_read(attribute.value) for attribute in attributes)
        return select_texts(value for value in values if not is_impersonal(value))

    def _mask_repeats(self, record: Any, texts: list[str]) -> None:
        # In a line of JSON, a mask could take the place of a number or a key.
        if texts and (message := record.body.string_value) and not message.rstrip().endswith("}"):
            record.body.string_value = mask_repeats(message, texts)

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
