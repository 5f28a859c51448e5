"""Names of fields and attributes in TraceQL. Names without a dot, such as `duration`, are fields."""

import re

from spanhouse_query.filter_error import FilterError
from spanhouse_query.filters.ast import Attribute, Field, Scope
from spanhouse_query.filters.fields import FieldName
from spanhouse_query.filters.lexer import Token
from spanhouse_query.filters.traceql.strings import parse_go_string

# The first name of each field is the one in answers.
INTRINSICS: dict[str, FieldName] = {
    "name": "operation",
    "span:name": "operation",
    "status": "sent_status",
    "span:status": "sent_status",
    "statusMessage": "status_message",
    "span:statusMessage": "status_message",
    "kind": "kind",
    "span:kind": "kind",
    "duration": "duration",
    "span:duration": "duration",
    "span:id": "span_id",
    "span:parentID": "parent_id",
    "span:childCount": "children",
    "childCount": "children",
    "trace:id": "trace_id",
    "traceDuration": "trace_duration",
    "trace:duration": "trace_duration",
    "rootName": "root_operation",
    "trace:rootName": "root_operation",
    "rootServiceName": "root_service",
    "rootService": "root_service",
    "trace:rootService": "root_service",
    "event:name": "event",
    "event:timeSinceStart": "event_offset",
    "link:traceID": "linked_trace_id",
    "link:spanID": "linked_span_id",
    "instrumentation:name": "library",
    "instrumentation:version": "library_version",
}
NESTED_PARENT = "nestedSetParent"
"""Tempo's number of the parent. Conditions can only use it to tell roots from other spans."""

_CANONICAL = {field: name for name, field in reversed(INTRINSICS.items())}
_SCOPES: tuple[Scope, ...] = ("span", "resource", "event", "link", "instrumentation")
_QUOTED_PART = re.compile(r'"(?:[^"\\]|\\.)*"')


def parse_name(token: Token) -> Field | Attribute | None:
    """Convert a token to a field or attribute, or None if it is no name. Raises FilterError for unsupported names."""
    if token.text in INTRINSICS:
        return Field(INTRINSICS[token.text])
    if token.kind == "name" and token.text.startswith("nestedSet") and token.text != NESTED_PARENT:
        raise unsupported_error(token, token.text, "a field such as name or duration")
    if token.kind != "attribute":
        return None
    scope, _, key = token.text.partition(".")
    if scope in ("parent", "trace"):
        raise unsupported_error(
            token,
            f"{token.text} here",
            "an attribute of the span, or an attribute of the parent on the left of a comparison",
        )
    return _attribute(token, scope, key)


def parse_parent_attribute(token: Token) -> Attribute | None:
    """Convert a name such as `parent.x` or `parent.span.x` to the parent's attribute. Returns None for other tokens."""
    if token.kind != "attribute" or not token.text.startswith("parent."):
        return None
    name = token.text.removeprefix("parent.")
    scope, _, key = name.partition(".")
    return _attribute(token, scope, key) if scope in _SCOPES and key else _attribute(token, "", name)


def _attribute(token: Token, scope: str, key: str) -> Attribute:
    """Return the attribute of a name, whose key can have quoted parts. An unknown scope stands for `any`."""
    start = token.position + len(token.text) - len(key)
    key = _QUOTED_PART.sub(lambda part: parse_go_string(Token("string", part[0], start + part.start())), key)
    return Attribute(scope if scope in _SCOPES else "any", key)


def format_name(name: Field | Attribute) -> str:
    """Return the name of a field or attribute in TraceQL, but without quotes."""
    if isinstance(name, Field):
        return _CANONICAL.get(name.name, name.name)
    return f"{'' if name.scope == 'any' else name.scope}.{name.key}"


def unsupported_error(token: Token, construct: str, instead: str) -> FilterError:
    """Return the error for a part of TraceQL that is not supported. instead: what the user can write instead."""
    return FilterError(token.position, construct, [instead], hint="this part of TraceQL is not supported")
