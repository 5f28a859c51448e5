"""Each string in a record is either removed by a deletion, or declared here as safe.

tests/server/deletion/test_tables.py tests the removal itself.
"""

from dataclasses import dataclass, is_dataclass
from typing import Any, ClassVar, Literal, get_args, get_origin, get_type_hints

import pytest
from pydantic import BaseModel
from spanhouse_alerting.commits.quotes import DETAILS, FILTERS, LISTS, QUOTING_KINDS, SENTENCES
from spanhouse_alerting.service import RECORD_TYPES
from spanhouse_runtime.type_aliases import resolve

# The fields that stay, by class. docs/operate/delete.md tells users what remains.
IDS = {
    "AcceptedLevel": "name",
    "Acknowledgement": "target",
    "Alert": "incident first_incident merged_from",
    "Announcement": "fingerprint announced left",
    "Attempt": "integration integration_id",
    "BaselineModel": "digest expected margins",
    "Cause": "traces",
    "Change": "subject alert",
    "Evidence": "examples baseline_examples",
    "GroupIdentity": "id",
    "GroupStatus": "digest",
    "Incident": "id alerts merged_into origin_errors",
    "IncidentRequest": "id incident alerts other",
    "Notification": "id omitted_incidents",
    "NotificationGroup": "notification_id",
    "NotificationPart": "id",
    "Progress": "digest",
    "ReportEntry": "incident",
    "RuleStatus": "id",
    "Silence": "id",
    "Thread": "channel message",
}
FIXED_WORDS = {
    "AcceptedLevel": "family",
    "Change": "phase",
    "Evidence": "metric",
    "ExternalAlert": "source",
    "Insight": "type category values",
    "Notification": "skip_reason alertmanager_reason",
    "Report": "path",
}
FROM_USERS_AND_THEIR_PROGRAMS = {
    "Acknowledgement": "by comment",
    "Alert": "group rule generator_url",
    "Announcement": "missed_by",
    "Attempt": "response accepted_recipients",
    "BaselineModel": "analysis",
    "CountTotals": "analysis group_by",
    "ExternalAlert": "labels annotations generator_url",
    "GroupIdentity": "receiver route",
    "GroupStatus": "group",
    "IncidentRequest": "by",
    "Insight": "analysis",
    "Matcher": "name value",
    "Notification": "receiver omitted_names",
    "Progress": "analysis",
    "ReportSchedule": "name receiver time_zone",
    "RuleOverride": "name receivers",
    "RuleStatus": "name",
    "Silence": "created_by comment annotations",
    "StoredGroup": "name document simple_document",
    "StoredReceiver": "name settings",
    "StoredSlo": "name document",
}
# Labels stay, and so does text that is made from them. Only the annotations that are in SENTENCES are removed.
FROM_LABELS = {
    "AcceptedLevel": "series",
    "Alert": "labels annotations service_labels",
    "Coverage": "series",
    "FormerName": "label name",
    "GroupIdentity": "labels",
    "GroupTotal": "labels",
    "Insight": "labels summary",
    "Notification": "group_key group_labels route_labels",
    "RuleStatus": "error",
}
NAMES_OF_NODES_AND_VERSIONS = {
    "Candidate": "node",
    "Cause": "node callers",
    "Comparison": "services",
    "Evidence": "caller callee",
    "Incident": "services environments origins suspects shared_alerts",
    "NewEdge": "client server",
    "NewVersion": "service version environment",
    "NotificationGroup": "cause_node",
    "ReportEntry": "path",
}
SAFE_FIELDS = {
    f"{class_name}.{name}"
    for classes in (IDS, FIXED_WORDS, FROM_USERS_AND_THEIR_PROGRAMS, FROM_LABELS, NAMES_OF_NODES_AND_VERSIONS)
    for class_name, names in classes.items()
    for name in names.split()
}


def leaf_types(annotation):
    """Yield the types in an annotation, without containers. A literal has no text that could be a quote."""
    annotation = resolve(annotation)
    if get_origin(annotation) is None:
        yield annotation
    elif get_origin(annotation) not in (Literal, ClassVar):
        for argument in get_args(annotation):
            yield from leaf_types(argument)


def field_types(cls):
    if issubclass(cls, BaseModel):
        return {name: field.annotation for name, field in cls.model_fields.items()}
    return get_type_hints(cls)


def is_removed(kind, name, annotation):
    is_string = annotation in (str, str | None)
    if kind != "incident":
        return kind in QUOTING_KINDS and is_string and name in SENTENCES
    if is_string:
        return name in SENTENCES + DETAILS + FILTERS
    return annotation in (list[str], list[str] | None, tuple[str, ...]) and name in LISTS


def remaining_strings(kind, cls):
    """Yield the fields of a class, and of the classes in it, whose strings a deletion leaves in a kind of record."""
    has_names = not issubclass(cls, tuple)  # a named tuple is stored as a list
    for name, annotation in field_types(cls).items():
        for leaf in leaf_types(annotation):
            if leaf in (str, Any, object, dict, list, tuple):
                if not (has_names and is_removed(kind, name, annotation)):
                    yield f"{cls.__name__}.{name}"
            elif is_dataclass(leaf) or (isinstance(leaf, type) and issubclass(leaf, BaseModel | tuple)):
                yield from remaining_strings(kind, leaf)


def test_exactly_the_safe_strings_remain_after_a_deletion():
    remaining = {field for record in RECORD_TYPES for field in remaining_strings(record.kind, record)}

    assert remaining - SAFE_FIELDS == set(), "add these to commits/quotes.py, or declare them as safe"
    assert SAFE_FIELDS - remaining == set(), "remove these declarations"


def test_quoting_kinds_exist():
    assert set(QUOTING_KINDS) <= {record.kind for record in RECORD_TYPES}


@dataclass
class Detail:
    statement: str | None
    operation: str


@dataclass
class Example:
    kind: ClassVar[str] = "example"

    title: str
    description: list[str]
    details: dict[int, tuple[Detail, ...]]
    state: Literal["open", "closed"]


@pytest.mark.parametrize(
    ("kind", "expected"),
    [
        ("incident", {"Example.description", "Detail.statement"}),
        ("alert", {"Example.description", "Detail.statement", "Detail.operation"}),
        ("insight", {"Example.description", "Detail.statement", "Detail.operation", "Example.title"}),
    ],
)
def test_new_string_fields_are_noticed(kind, expected):
    assert set(remaining_strings(kind, Example)) == expected
