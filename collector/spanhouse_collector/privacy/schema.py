"""The places in OTLP's messages that can hold text. They are read from protobuf's descriptors, so none is missed."""

from functools import cache
from typing import Any, NamedTuple

from spanhouse_collector.signals import SIGNALS

SEVERITIES = ("trace", "debug", "info", "warn", "error", "fatal")
# Other messages are named after the first word of their type.
_PREFIXES = {"InstrumentationScope": "scope"}
_FIRST_WORDS = ("resource", "scope", "log", "entity")


class Field(NamedTuple):
    """A field of a message. kind: attributes, body, message, text or other. target: the type or the name of a text."""

    name: str
    number: int
    wire_type: int
    is_repeated: bool
    kind: str
    target: str


@cache
def list_fields() -> dict[str, list[Field]]:
    """Return the fields of all messages in requests by the name of their type, except those within attributes."""
    fields: dict[str, list[Field]] = {}
    messages: list[Any] = [signal.request_type.DESCRIPTOR for signal in SIGNALS.values()]
    while messages:
        message = messages.pop()
        fields[message.name] = [_describe(field) for field in message.fields]
        nested_names = [field.name for field in fields[message.name] if field.kind == "message"]
        messages += [message.fields_by_name[name].message_type for name in nested_names]
    return fields


def _describe(field: Any) -> Field:
    kind, target, wire_type = "other", "", 0
    if field.message_type is not None:
        target = field.message_type.name
        kind = {"KeyValue": "attributes", "AnyValue": "body"}.get(target, "message")
    elif field.type == field.TYPE_STRING:
        owner = _PREFIXES.get(field.containing_type.name, field.containing_type.name.lower())
        kind, target = "text", f"{next(filter(owner.startswith, _FIRST_WORDS), owner)}:{field.name}"
    if kind != "other" or field.is_repeated or field.type == field.TYPE_BYTES:
        wire_type = 2
    elif field.type in (field.TYPE_DOUBLE, field.TYPE_FIXED64, field.TYPE_SFIXED64):
        wire_type = 1
    elif field.type in (field.TYPE_FLOAT, field.TYPE_FIXED32, field.TYPE_SFIXED32):
        wire_type = 5
    return Field(field.name, field.number, wire_type, field.is_repeated, kind, target)


TEXT_NAMES = sorted({field.target for fields in list_fields().values() for field in fields if field.kind == "text"})
