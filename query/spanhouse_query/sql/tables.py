"""The tables `spans`, `logs` and `metrics`, as statements and Parquet files show them (docs/reference/sql.md).

No column is LowCardinality. ClickHouse applies a function to the whole dictionary of such a column, which can have the
values of other tenants.
"""

from collections.abc import Collection, Mapping
from dataclasses import dataclass

from spanhouse_storage.semantics.conventions import ENVIRONMENT
from spanhouse_storage.semantics.span_columns import first_attribute, is_error, start_ns

from spanhouse_query.filters.literals import SEVERITIES
from spanhouse_query.filters.log_filter import LOGS_IN_RANGE
from spanhouse_query.filters.nested_values import readable_attributes
from spanhouse_query.filters.values import EVENT_NAME, SEVERITY_LEVEL
from spanhouse_query.store_access.time_range import SENDERS_OF_RANGE, SPANS_IN_RANGE

_SENDER_COLUMNS = {"environment": "ifNull(r.sender_environment, '')", "resource": "r.sender_attributes"}
COSTLY_COLUMNS = {"attributes", "events", "links", *_SENDER_COLUMNS}
"""Those that cost time even if a statement does not use them."""
_ATTRIBUTES = "attributes Map(String, String)"


@dataclass(frozen=True, slots=True)
class Table:
    """A table for users.

    rows: SQL for the stored rows, with `<database>` and `<condition>`. In `columns`, its name is `s`.
    in_range: the condition for the rows of {tenant} between {from} and {to}.
    resources: the stored table of their senders.
    """

    rows: str
    in_range: str
    resources: str
    columns: Mapping[str, str]

    def select(self, condition: str, names: Collection[str], database: str = "") -> str:
        """Return the query for some columns of the rows that match a condition. database: as a prefix of tables."""
        columns = ", ".join(f"{sql} AS {name}" for name, sql in self.columns.items() if name in names)
        rows = self.rows.replace("<database>", database).replace("<condition>", condition)
        if _SENDER_COLUMNS.keys().isdisjoint(names):
            return f"SELECT {columns} FROM ({rows}) AS s"
        senders = f"""
            SELECT id, {first_attribute(ENVIRONMENT)} AS sender_environment,
                {readable_attributes()} AS sender_attributes
            FROM {database}{self.resources} WHERE {SENDERS_OF_RANGE} AND id IN (SELECT resource_id FROM ({rows}))"""
        return f"SELECT {columns} FROM ({rows}) AS s LEFT ANY JOIN ({senders}) AS r ON s.resource_id = r.id"


def _hex(column: str) -> str:
    return f"lower(hex({column}))"


def _hex_or_empty(column: str) -> str:
    return f"if(empty({column}), '', {_hex(column)})"


def _time(nanoseconds: str) -> str:
    return f"fromUnixTimestamp64Nano(toInt64({nanoseconds}), 'UTC')"


SPANS = Table(
    "SELECT * FROM <database>spans_v2 WHERE <condition>",
    SPANS_IN_RANGE,
    "resources",
    {
        "start": _time(start_ns("s.")),
        "duration": f"least(s.duration, {2**63 - 1})::Int64",  # data frames subtract unsigned numbers wrongly
        "trace_id": _hex("s.trace_id"),
        "span_id": _hex("s.span_id"),
        "parent_span_id": _hex_or_empty("s.parent_span_id"),
        "service": "s.service::String",
        "name": "s.name::String",
        "kind": "s.kind::String",
        "status": f"if({is_error('s.')}, 'error', s.status::String)",
        "status_message": "s.status_message",
        "attributes": readable_attributes("s."),
        "events": f"""arrayMap(e -> ({_time("e.time")}, e.name, {readable_attributes("e.")}), s.events)
            ::Array(Tuple(time DateTime64(9, 'UTC'), name String, {_ATTRIBUTES}))""",
        "links": f"""arrayMap(l -> ({_hex("l.trace_id")}, {_hex("l.span_id")}, {readable_attributes("l.")}), s.links)
            ::Array(Tuple(trace_id String, span_id String, {_ATTRIBUTES}))""",
        "scope": "s.scope_name::String",
        "adjusted_count": "s.adjusted_count",
        **_SENDER_COLUMNS,
    },
)

LOGS = Table(
    f"SELECT *, {SEVERITY_LEVEL} AS level, {EVENT_NAME} AS any_event_name FROM <database>logs WHERE <condition>",
    LOGS_IN_RANGE,
    "log_resources",
    {
        "time": "s.ts",
        "service": "s.service::String",
        "severity": f"{list(SEVERITIES)}[s.level + 1]",
        "severity_number": "s.severity",
        "body": "s.body",
        "event": "s.any_event_name::String",
        "trace_id": _hex_or_empty("s.trace_id"),
        "span_id": _hex_or_empty("s.span_id"),
        "attributes": readable_attributes("s."),
        "scope": "s.scope_name::String",
        **_SENDER_COLUMNS,
    },
)

_MEASURES = ("value", "count", "sum", "min", "max", "bounds", "counts")
_POINTS = {
    "metric_numbers": "value, NULL, NULL, NULL, NULL, [], []",
    "metric_histograms": "NULL, count, sum, min, max, bounds, counts",
    "metric_exponential_histograms": "NULL, count, sum, min, max, [], []",
    "metric_summaries": "NULL, count, sum, NULL, NULL, [], []",
}
_SERIES_COLUMNS = ("metric", "type", "unit", "temporality", "service", "resource_id", "attributes", "attribute_types")


def _select_points(table: str) -> str:
    """Return the query for the points of a table. Those with the flag 1 only mark the end of a series."""
    measures = zip(_POINTS[table].split(", "), _MEASURES, strict=True)
    columns = ", ".join(f"{sql} AS {name}" for sql, name in measures)
    return f"SELECT ts, series, {columns} FROM <database>{table} WHERE <condition> AND NOT bitTest(flags, 0)"


METRICS = Table(
    f"""SELECT * FROM ({" UNION ALL ".join(map(_select_points, _POINTS))}) AS points
    LEFT SEMI JOIN (
        SELECT series, {", ".join(_SERIES_COLUMNS)} FROM <database>metric_series WHERE {SENDERS_OF_RANGE}
    ) AS all_series USING series""",
    SPANS_IN_RANGE,
    "resources",
    {
        "time": "s.ts",
        "name": "s.metric::String",
        "type": "s.type::String",
        "unit": "s.unit::String",
        "temporality": "s.temporality::String",
        "service": "s.service::String",
        "series": "s.series",
        **{name: f"s.{name}" for name in _MEASURES},
        "attributes": readable_attributes("s."),
        **_SENDER_COLUMNS,
    },
)

TABLES = {"spans": SPANS, "logs": LOGS, "metrics": METRICS}
