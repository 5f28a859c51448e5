"""SQL for Loki's structured metadata: the attributes and fields that were sent beside the line of a record."""

import re

ID_DIGITS = {"trace_id": 32, "span_id": 16}
IDS = {name: f"if(empty({name}), '', lower(hex({name})))" for name in ID_DIGITS}
FIELDS = {
    "scope_name": "scope_name::String",
    "scope_version": "scope_version::String",
    "event_name": "event_name::String",
    "severity_text": "severity_text::String",
    "severity_number": "if(severity = 0, '', toString(severity))",
    "flags": "if(flags = 0, '', toString(flags))",
    **IDS,
}
# The bits of `marks` which say that ingest has derived a field.
_DERIVED_BITS = {"severity_text": 2, "severity_number": 2, "trace_id": 5, "span_id": 5}
SENT_FIELDS = FIELDS | {name: f"if(bitTest(marks, {bit}), '', {FIELDS[name]})" for name, bit in _DERIVED_BITS.items()}

STREAM_ATTRIBUTES = ("level", "severity")
"""The labels of a stream that the push API stores with each record."""

WRAPPER_KEYS = re.compile("^(?:time|date|@?timestamp|logtag|log[.]offset|wrapper[.].*|_[A-Z_]+)$")
"""Members of wrappers are stored like metadata. These would give each line a series of its own."""


def is_metadata(key: str) -> str:
    """Return SQL for whether an attribute is known to have been sent beside the line."""
    return f"indexOf(mapKeys(attributes), {key}) <= first_member"


def is_from_line(key: str) -> str:
    """Return SQL for whether an attribute is known to be a member or pair of the line."""
    # Records of version 0.2 have neither `first_member` nor `message_key`.
    is_in_line = f"message_key != '' OR position(body, substringIndex({key}, '.', 1)) > 0"
    return f"(NOT {is_metadata(key)} AND ({is_in_line}))"
