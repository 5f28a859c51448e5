"""Loki's labels for the fields and attributes of log records. As in Loki, `k8s.pod.name` becomes `k8s_pod_name`.

The attributes of a resource are the labels of a stream. They have priority over the metadata of a record, which has
priority over the members and pairs of its line.
"""

import re
from collections.abc import Mapping, Sequence

import orjson

from spanhouse_query.compat.loki.metadata import (
    IDS,
)
from spanhouse_query.filters.literals import SEVERITIES
from spanhouse_query.filters.nested_values import NESTED_TYPES, nested_message, plain_value
from spanhouse_query.filters.values import SEVERITY_LEVEL
from spanhouse_query.logs.records import StoredLog
from spanhouse_query.traces.resources import StoredResource
from spanhouse_query.traces.stored_spans import TypedAttributes

SERVICE = "service_name"
LEVEL_LABELS = ("level", "detected_level")
_LEVELS = ["unknown", *SEVERITIES[1:]]
LEVEL = f"{_LEVELS}[{SEVERITY_LEVEL} + 1]"
# A label cannot begin with a digit.
_SEPARATORS = "[^a-zA-Z0-9_]|^([0-9])"


def label_of(key: str) -> str:
    return re.sub(_SEPARATORS, r"_\1", key)


def label_sql(key: str) -> str:
    return rf"replaceRegexpAll({key}, '{_SEPARATORS}', '_\\1')"


def stream_labels(resource: StoredResource) -> dict[str, str]:
    return _labels(resource.attributes) | {SERVICE: resource.service}


def record_labels(log: StoredLog, *, has_members: bool) -> dict[str, str]:
    """Return the labels that a list shows for a record. has_members: also for the members and pairs of its line."""
    fields = {"scope_name": log.scope_name, "event_name": log.event_name, "severity_text": log.severity_text}
    fields |= {name: text.lower() for name in IDS if (text := getattr(log, name)).strip("0")}
    fields["detected_level"] = _LEVELS[(log.severity + 3) // 4]
    if log.severity:
        fields["level"] = fields["detected_level"]
    attributes = _labels(TypedAttributes(log.attributes, log.attribute_types))
    metadata = _labels(TypedAttributes(log.attributes[: log.first_member], log.attribute_types[: log.first_member]))
    if not has_members:
        for name in member_labels(log):
            attributes.pop(name, None)
    sent_levels = {name: metadata[name] for name in LEVEL_LABELS if name in metadata}
    return attributes | metadata | without_empty(fields) | sent_levels


def member_labels(log: StoredLog) -> set[str]:
    """Return the labels that are known to come from the line. See `is_from_line`."""
    keys = (key for key, _ in log.attributes[log.first_member :])
    return {label_of(key) for key in keys if log.line or key.partition(".")[0] in log.body}


def _labels(attributes: TypedAttributes) -> dict[str, str]:
    labels: dict[str, str] = {}
    for (key, text), letter in zip(attributes.pairs, attributes.types, strict=True):
        if text:
            labels.setdefault(label_of(key), label_text([letter + text]))
    return labels


def label_text(inputs: Sequence[str]) -> str:
    """Return the label for a stored value that begins with the letter of its type."""
    letter, text = inputs[0][:1], inputs[0][1:]
    if letter in NESTED_TYPES:
        return orjson.dumps(plain_value(nested_message(letter, text))).decode()
    return f"{text}.0" if letter == "d" and text.removeprefix("-").isdecimal() else text


def without_empty(labels: Mapping[str, str]) -> dict[str, str]:
    return {name: value for name, value in sorted(labels.items()) if value}
