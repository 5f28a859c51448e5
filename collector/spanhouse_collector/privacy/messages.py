"""Application of privacy rules to the single values of OTLP requests that native/src/privacy/ leaves to Python."""

from typing import Any

from spanhouse_storage.semantics.conventions import CLIENT_SERVICE, DB_NAMESPACE, PEER_ADDRESS, SERVER_SERVICE

from spanhouse_collector.privacy.actions import MASK, create_hash
from spanhouse_collector.privacy.repeats import mask_repeats, select_texts
from spanhouse_collector.privacy.rules import Rules, is_dropped_by_preset, masks_repeats
from spanhouse_collector.privacy.values import Censor, Members, is_impersonal

_VALUE_FIELDS = {str: "string_value", bool: "bool_value", int: "int_value", float: "double_value", bytes: "bytes_value"}
# The attributes that name services, instances and other nodes of the map.
NODE_KEYS = frozenset(
    {"service.name", "service.namespace", "service.instance.id", "host.name", "host.id", "peer.id", "server.address"}
    | {*SERVER_SERVICE, *CLIENT_SERVICE, *DB_NAMESPACE, "messaging.destination.name", "messaging.consumer.group.name"}
)
_PEER_KEYS = frozenset((*PEER_ADDRESS, "peer.ipv4", "peer.ipv6"))


class MessageCensor(Censor):
    """Changes OTLP messages in place."""

    def __init__(self, rules: Rules, suffix_key: bytes) -> None:
        super().__init__(rules)
        self._hash = create_hash(suffix_key)

    def attribute(self, attribute: Any, is_label: bool = False, is_of_call: bool = False) -> bool:
        """Apply the rules to a `KeyValue`, and return whether it stays.

        is_label: it identifies a series. is_of_call: the peer of its span is a server, which the map must name.
        """
        key, value = attribute.key, read_value(attribute.value)
        steps = self.rules.for_attribute(key)
        if is_of_call and key in _PEER_KEYS and isinstance(value, str) and is_dropped_by_preset(steps):
            return True
        # With other rules, a user asks for equal values.
        stays_distinct = (is_label or key in NODE_KEYS) and all(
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
            write_value(attribute.value, result)
        if self.rules.scrubbing and (new_key := self.scalar(key, self.rules.scrubbing)) != key:
            attribute.key = new_key
        return True

    def body(self, body: Any) -> bool:
        """Apply the rules to the `AnyValue` of a log record, and return whether it stays."""
        steps = self.rules.for_attribute("body")
        if self.drops(steps):
            return False
        value = read_value(body)
        result = self.value(None, value, steps, "body")
        if result is not value and result != value:
            write_value(body, result)
        return True

    def text(self, name: str, text: str) -> str:
        """Return a text that is no attribute after the rules. name: such as `span:name`."""
        steps = self.rules.for_text(name)
        result = "" if not text or self.drops(steps) else self.value(name, text, steps, "attribute")
        self._addresses.clear()  # only attributes and bodies give a location
        return result

    def _list_personal_texts(self, record: Any) -> list[str]:
        """Return the values of the attributes that the rules will hide in a log record."""
        attributes = (item for item in record.attributes if masks_repeats(item.key, self.rules.for_attribute(item.key)))
        values = (read_value(attribute.value) for attribute in attributes)
        return select_texts(value for value in values if not is_impersonal(value))

    def _mask_repeats(self, record: Any, texts: list[str]) -> None:
        # In a line of JSON, a mask could take the place of a number or a key.
        if texts and (message := record.body.string_value) and not message.rstrip().endswith("}"):
            record.body.string_value = mask_repeats(message, texts)


def read_value(message: Any) -> Any:
    kind = message.WhichOneof("value")
    if kind == "array_value":
        return [read_value(item) for item in message.array_value.values]
    if kind == "kvlist_value":
        return Members((member.key, read_value(member.value)) for member in message.kvlist_value.values)
    return getattr(message, kind) if kind in _VALUE_FIELDS.values() else None


def write_value(message: Any, value: Any) -> None:
    message.Clear()
    if isinstance(value, Members):
        message.kvlist_value.SetInParent()
        for key, member in value:
            write_value(message.kvlist_value.values.add(key=key).value, member)
    elif isinstance(value, list):
        message.array_value.SetInParent()
        for item in value:
            write_value(message.array_value.values.add(), item)
    elif value is not None:
        setattr(message, _VALUE_FIELDS[type(value)], value)
