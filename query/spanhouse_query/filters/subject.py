"""Names of the fields and attributes that filters on spans, log records and series of metrics can use."""

from collections.abc import Mapping
from dataclasses import dataclass, field

from spanhouse_query.filters.ast import Attribute, Field, Scope
from spanhouse_query.filters.fields import SPAN_FIELDS, FieldName


@dataclass(frozen=True, slots=True)
class Subject:
    """What a filter selects, such as spans, and the names that the filter can use.

    scopes: allowed scopes of attributes; the first is its own, the second that of its resource.
    columns: database columns that repeat an attribute, by the key of the attribute. A column is empty if the attribute
    is absent.
    table, resources: the tables of its rows and of their resources.
    aliases: other names of fields, in lower case. They stand for an attribute in rows that have one with this name.
    """

    fields: tuple[FieldName, ...]
    scopes: tuple[Scope, ...]
    columns: Mapping[str, str] = field(default_factory=dict)
    table: str = "spans_v2"
    resources: str = "resources"
    aliases: Mapping[str, FieldName] = field(default_factory=dict)

    def find_field(self, name: str) -> FieldName | None:
        """Return the field that a name stands for in any case, or None."""
        return next((known for known in self.fields if known == name.lower()), self.aliases.get(name.lower()))

    def other_meanings(self, name: str, *, has_colon: bool) -> list[Field | Attribute]:
        """Return what an unquoted name can stand for besides the attribute with this key. A field is the last."""
        key = name.removeprefix("@")  # as in Datadog
        names: list[Field | Attribute] = [Attribute("any", key)] if key != name else []
        if self is LOG and key.startswith("log.") and self.find_field(member := key.removeprefix("log.")):
            names.append(Attribute("log", member))
        if self is LOG and key in ("message", "msg"):  # a line in logfmt has its message in such an attribute
            names.append(Attribute("any", "msg" if key == "message" else "message"))
        is_severity = self is LOG and has_colon and name == "status"  # as in Datadog
        field = "severity" if is_severity else self.find_field(key)
        return [*names, Field(field)] if field else names

    @property
    def prefixes(self) -> tuple[Scope, ...]:
        """Scopes that a key without quotes can follow. `log` is none, as keys such as `log.file.path` begin with it."""
        return tuple(scope for scope in self.scopes[:2] if scope != "log")

    @property
    def scoped_name(self) -> str:
        """Examples of attribute names with a scope, for error messages."""
        return f'{self.scopes[0]}."…" or resource."…"'


SPAN = Subject(
    SPAN_FIELDS,
    ("span", "resource", "event", "link", "instrumentation"),
    {"http.response.status_code": "http_status"},
)
SERIES = Subject(("service",), ("point", "resource"), table="metric_series")
LOG = Subject(
    ("service", "severity", "body", "event", "pattern", "trace_id", "span_id"),
    ("log", "resource", "instrumentation"),
    table="logs",
    resources="log_resources",
    aliases={
        **dict.fromkeys(("level", "log.level"), "severity"),
        **dict.fromkeys(("message", "msg", "_msg"), "body"),
        "traceid": "trace_id",
        "spanid": "span_id",
    },
)

# Names of TraceQL and other tools for fields. As attributes they would find nothing, without an explanation.
_SYNONYMS = {
    "name": "operation",
    "span:name": "operation",
    "span:kind": "kind",
    "span:status": "status",
    "span:duration": "duration",
    "trace:id": "trace_id",
    "traceID": "trace_id",
    "resource.service.name": "service",
}
_ROOT_FIELDS = ("root_service", "root_operation", "rootServiceName", "rootName", "trace:rootService", "trace:rootName")
_TRACE_FIELDS = ("traceDuration", "trace:duration", "min_duration", "max_duration")


def synonym_hint(name: str, subject: Subject) -> str:
    """Return advice for users who write a field as in another tool, such as `traceID`, or an empty text."""
    scope, _, key = name.partition(".")
    is_scoped = bool(key) and scope in ("span", "point", "resource")
    attribute = f'{scope}."{key}"' if is_scoped else f'span."{name}"'
    if subject is not SPAN:
        if name == "resource.service.name":
            return f"write service for the field, or {attribute} for the attribute"
        if is_scoped and scope == "span" and subject is SERIES:
            return f'metrics have no span attributes; write point."{key}"'
    elif name in _SYNONYMS:
        return f"write {_SYNONYMS[name]} for the field, or {attribute} for the attribute"
    elif name in _ROOT_FIELDS:
        return f"to match root spans, write kind = root with service or operation; write {attribute} for the attribute"
    elif name in _TRACE_FIELDS:
        return "write duration for spans; for whole traces, use the request parameters min_duration and max_duration"
    return f"write {attribute}" if is_scoped and (scope == "resource" or scope == subject.scopes[0]) else ""
