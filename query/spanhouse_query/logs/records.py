"""Log records as the API returns them, and the statement that reads them."""

import math
from collections.abc import Sequence
from typing import Annotated, Any, Literal, NamedTuple, cast

import orjson
from anyio import to_thread
from pydantic import Field

from spanhouse_query.filters import LOG
from spanhouse_query.filters.compile import Condition
from spanhouse_query.filters.literals import SEVERITIES
from spanhouse_query.filters.log_lines import restore_line
from spanhouse_query.filters.nested_values import NESTED_TYPES, nested_message, plain_value
from spanhouse_query.http_api.answers import Answer
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.store_access.reader import SMALL_READ, Reader
from spanhouse_query.traces.copies import LOGS
from spanhouse_query.traces.resources import StoredResource, read_resources
from spanhouse_query.traces.stored_spans import TypedAttributes

RecordLimit = Annotated[int, Field(ge=1, le=5000, description="Maximum number of records.")]
type Severity = Literal["unspecified", "trace", "debug", "info", "warn", "error", "fatal"]

_TRUNCATED = 8
# A result is in memory several times on its way to the client, and a record can have many texts of 2 MiB.
_RESULT_COPIES = 8
_MAX_EXACT_INTEGER = 1 << 53


class LogPosition(NamedTuple):
    """What identifies and orders records. arrived: the time of their segment. position: their number in it."""

    ts: int
    arrived: int = 0
    position: int = 0

    @property
    def id(self) -> str:
        return f"{self.ts:016x}{self.arrived:016x}{self.position:08x}"

    @classmethod
    def from_id(cls, text: str) -> LogPosition:
        return cls(int(text[:16], 16), int(text[16:32], 16), int(text[32:], 16))


class StoredLog(NamedTuple):
    """A row of `records_sql`, with the line instead of its layout."""

    ts: int
    arrived: int
    position: int
    trace_id: str
    span_id: str
    service: str
    resource_id: int
    scope_name: str
    severity: int
    severity_text: str
    event_name: str
    body: str
    attributes: list[tuple[str, str]]
    attribute_types: str
    marks: int
    clock_offset: int
    first_member: int
    line: str

    @property
    def key(self) -> LogPosition:
        return LogPosition(self.ts, self.arrived, self.position)


RECORD_COLUMNS = f"""toUnixTimestamp64Nano(ts), toUnixTimestamp64Nano(arrived), position, hex(trace_id), hex(span_id),
    {", ".join(StoredLog._fields[5:-1])}, layout"""


class LogRecord(Answer):
    """A log record."""

    id: str = Field(description="Sorted as text, ids are in the order of time, and then of sending.")
    time: str = Field(description="Nanoseconds since 1970.")
    reported_time: str | None = Field(
        description="The record's own time, if that comes from a wrong clock. `time` is then the arrival."
    )
    service: str
    severity: Severity
    severity_number: int = Field(description="From 1 to 24 as in OTLP, or 0.")
    severity_text: str = Field(description="The sender's name of the severity.")
    body: str
    line: str | None = Field(
        description="The line of JSON as it was sent, if it is stored and `body` is only its message."
    )
    event: str = Field(description="Name of the event; empty for ordinary records.")
    trace_id: str | None
    span_id: str | None
    scope: str = Field(description="Name of the instrumentation scope, which is usually that of the logger.")
    attributes: dict[str, Any] = Field(description="Bytes are in base64. Numbers that a double cannot hold are text.")
    resource: dict[str, Any] = Field(description="Attributes of the sender.")
    truncated: bool = Field(description="Whether a value had more than 2 MiB, or the record over 1,024 attributes.")


def severity_name(number: int) -> Severity:
    return cast(Severity, SEVERITIES[(number + 3) // 4])


def records_sql(condition: str, *, is_descending: bool) -> str:
    """Build the query for the first {limit} records that match a condition."""
    order = ", ".join(f"{column} DESC" if is_descending else column for column in LogPosition._fields)
    return f"""
SELECT {RECORD_COLUMNS}
FROM logs
WHERE {condition}
ORDER BY {order}
LIMIT {{limit:UInt32}}
"""


async def read_records(
    reader: Reader,
    where: Condition,
    limit: int,
    *,
    is_descending: bool,
    is_small: bool = False,
    has_copies: bool = False,
) -> list[StoredLog]:
    """Read the first records that match a condition. is_small: whether few granules can match.

    has_copies: whether to read the copies of important traces too.
    Raises QueryTooLarge if they are too large for `query_memory`.
    """
    sql = records_sql("true" if has_copies else where.sql, is_descending=is_descending)
    if has_copies:
        sql = LOGS.include_copies(sql, where.sql)
    settings = {**(SMALL_READ if is_small else {}), "max_result_bytes": reader.pool.limits.memory // _RESULT_COPIES}
    lines = await reader.json_lines(sql, settings=settings, **where.parameters, limit=limit)
    return await to_thread.run_sync(lambda: [parse_record(orjson.loads(line)) for line in lines])


def parse_record(row: Sequence[Any]) -> StoredLog:
    """Convert the values of RECORD_COLUMNS."""
    *columns, layout = row
    log = StoredLog._make([*columns, ""])
    if not layout:
        return log
    members = (value for _, value in log.attributes[log.first_member :])
    trace_id, span_id = log.trace_id.lower(), log.span_id.lower()
    line = restore_line(layout, members, body=log.body, level=log.severity_text, trace_id=trace_id, span_id=span_id)
    return log._replace(line=line)


async def describe_records(context: RequestContext, logs: Sequence[StoredLog]) -> list[LogRecord]:
    """Return stored records in the form of the API, with the attributes of their resources."""
    stored = await read_resources(context, {log.resource_id for log in logs}, LOG.resources)
    return await to_thread.run_sync(_describe, logs, stored)


def _describe(logs: Sequence[StoredLog], stored: dict[int, StoredResource]) -> list[LogRecord]:
    resources = {resource_id: _plain_attributes(resource.attributes) for resource_id, resource in stored.items()}
    return [
        LogRecord.model_construct(
            id=log.key.id,
            time=str(log.ts),
            reported_time=str((log.ts + log.clock_offset) % (1 << 64)) if log.clock_offset else None,
            service=log.service,
            severity=severity_name(log.severity),
            severity_number=log.severity,
            severity_text=log.severity_text,
            body=log.body,
            line=log.line or None,
            event=log.event_name,
            trace_id=log.trace_id.lower() if log.trace_id.strip("0") else None,
            span_id=log.span_id.lower() if log.span_id.strip("0") else None,
            scope=log.scope_name,
            attributes=_plain_attributes(TypedAttributes(log.attributes, log.attribute_types)),
            resource=resources[log.resource_id],
            truncated=bool(log.marks & _TRUNCATED),
        )
        for log in logs
    ]


def _plain_attributes(attributes: TypedAttributes) -> dict[str, Any]:
    """Convert attributes to JSON values. Of a key that occurs twice, the first value counts, as in filters."""
    values: dict[str, Any] = {}
    for (key, text), letter in zip(attributes.pairs, attributes.types, strict=True):
        values.setdefault(key, text if letter == "s" else _plain_value(letter, text))
    return values


def _plain_value(letter: str, text: str) -> Any:
    if letter in NESTED_TYPES:
        return plain_value(nested_message(letter, text))
    if letter == "i" and abs(int(text)) <= _MAX_EXACT_INTEGER:
        return int(text)
    if letter == "d" and math.isfinite(float(text)):
        return float(text)
    return {"b": text == "true", "n": None}.get(letter, text)
