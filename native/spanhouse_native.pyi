"""Validation of OTLP requests, and their conversion to ClickHouse's format `Native`.

All functions accept any bytes. They raise ValueError for input that is not protobuf, and for some encodings that
protobuf allows but no library writes, such as groups.
"""

from collections.abc import Callable, Sequence
from typing import final

VERSION: str
SCHEMA: int

@final
class TraceCounts:
    spans: int
    invalid_ids: int
    too_old: int
    earliest: int
    """The earliest start or end, in unix nanoseconds."""
    trace_ids: bytes
    """One after the other, without direct repetitions."""
    messages: int
    """Protobuf messages of all types except attribute values."""
    values: int
    """Attribute values, and the messages in them."""
    shortened: int
    """Values and lists that are stored in part."""
    repeated_bytes: int
    """The size of the text that is stored for each item, although the request has it once, such as a scope."""

def check_traces(body: bytes, too_old_start: int, too_old_end: int) -> TraceCounts:
    """Validate an ExportTraceServiceRequest. Spans that start between the two unix nanoseconds count as too old."""

@final
class NameBudgets:
    """The span names and environments that have rows in the rollups. Any thread may use it."""

def convert_traces(
    segment: bytes,
    shards: int = 1,
    budgets: NameBudgets | None = None,
    roles: Sequence[tuple[str, str]] = (),
    weight_attribute: str | None = None,
    retention: int | None = None,
) -> list[list[tuple[str, bytes]]]:
    """Return for each shard the tables and blocks of a WAL segment, in the order in which they must be inserted.

    A trace belongs to the shard `jumpConsistentHash(cityHash64(trace_id), shards)`. Raises MemoryError if the
    scopes and the names of services, which are stored for each span, take more than 64 MiB, or 256 MiB in one request.

    budgets: those of the earlier segments. They change the names in the block of `red_1m`, but not its totals.
    roles, weight_attribute: see `spanhouse_storage.config.SpanOverrides`.
    retention: in seconds, by default 30 days. Older spans get only rows in `important_spans` and `trace_index`.
    """

_Verdict = tuple[int, int, int, int, int, int, int, int, bytes]

def correct_traces(
    tenant: str, rows: bytes, environments: dict[int, bytes], budgets: NameBudgets
) -> tuple[list[tuple[int, int, _Verdict, _Verdict | None]], list[list[tuple[str, bytes]]]]:
    """Judge the stored spans of whole traces again. Return the rows that change, and the blocks for each shard.

    A row has its key, its `ts`, its old verdict, and the new one or None if it is a copy. A verdict has the columns
    `marks`, `sides`, `class`, `entry_type`, `counting`, `seeks`, `span_id` and `parent_span_id` as numbers, and
    `request`. The blocks correct the other tables.

    rows: as `spanhouse_collector.corrections.reading` selects them. environments: by the id of a resource.
    """

_Attributes = tuple[list[tuple[str, str]], str]

@final
class SpanRow:
    """A row of `spans_v2`, with hexadecimal ids. `spanhouse_query.traces.stored_spans` describes its tuples."""

    size: int
    """Of the span as protobuf, in bytes."""
    trace_id: str
    start: int
    ts: int
    marks: int
    span_id: str
    parent_span_id: str
    service: str
    name: str
    kind: int
    duration: int
    status: int
    status_message: str
    resource_id: int
    scope: tuple[str, str, _Attributes, str]
    attributes: _Attributes
    events: list[tuple[int, str, _Attributes, int]]
    links: list[tuple[str, str, str, _Attributes, int, int]]
    trace_state: str
    flags: int
    dropped_attributes: int
    dropped_events: int
    dropped_links: int
    peer: str
    request: str
    is_request: bool
    """False for a call outside other work, which counts only if its service has no other requests."""

def read_spans(segment: bytes) -> tuple[list[tuple[int, str, _Attributes, int, str]], list[SpanRow]]:
    """Return the resources and spans that `convert_traces` would store, in the order in which they were sent.

    A resource has its id, service, attributes, the number of dropped attributes, and its schema URL.
    """

def derive_server_id(shared_id: bytes, service: str, start: int) -> bytes:
    """Return the id of the server side of a span that shares its id with its client. start: in microseconds."""

def has_request_failed(attributes: dict[str, str]) -> bool:
    """Return whether a SERVER span without a status has failed if it has these attributes."""

def name_code(http: str, rpc: str) -> str:
    """Return an HTTP status from 400 on, or the name of an RPC's code other than `OK`, or else an empty text."""

def is_rejection(code: str) -> bool:
    """Return whether the code of HTTP or an RPC says that the request was wrong or not allowed."""

def simplify_route(route: bytes) -> bytes | None:
    """Return the template for a regular expression or a route of Django, such as `/orders/{id}`, or else None."""

def list_conventions() -> list[tuple[str, list[str]]]:
    """Return the lists of native/src/conventions.rs with their names."""

@final
class ItemCounts:
    items: int
    """Points or log records."""
    verdicts: bytes
    """A number for each item, up to the last one that is not 0. Only those with 0 can be stored as they are."""
    messages: int
    """Protobuf messages of all types except attribute values."""
    values: int
    """Bodies and attribute values, and the messages in them."""
    shortened: int
    """Values, lists and log records that are stored in part."""
    repeated_bytes: int
    """As in `TraceCounts`."""

def check_metrics(body: bytes, valid_start: int, valid_end: int) -> ItemCounts:
    """Validate an ExportMetricsServiceRequest. Points are invalid unless they are between the two unix nanoseconds.

    The verdicts are 1 for a metric without a name, 2 for the time, 3 for a missing value, 4 for the bounds of a
    histogram, and 5 for its count.
    """

@final
class SeriesLimits:
    """The metrics that have reached `max_series`. Any thread may use it.

    full_metrics: tenant, name and services of metrics that only accept `known_series` from these services, or from all
    if none is listed. These are little-endian ids of eight bytes each.
    """

    def __new__(cls, full_metrics: Sequence[tuple[str, str, list[str]]], known_series: bytes) -> SeriesLimits: ...
    def apply(self, tenant: str, body: bytes) -> tuple[bytes, dict[str, int]] | None:
        """Return a request without the points of refused series, and their number by metric. None if it has none."""

def convert_metrics(segment: bytes, shards: int = 1) -> list[list[tuple[str, bytes]]]:
    """Return for each shard the tables and blocks of a WAL segment, in the order in which they must be inserted.

    A series belongs to the shard `jumpConsistentHash(series, shards)`. Raises MemoryError as `convert_traces` does, for
    strings that are stored for each series or point, such as descriptions.
    """

def check_logs(body: bytes, too_old_start: int, too_old_end: int) -> ItemCounts:
    """Validate an ExportLogsServiceRequest. The time of a record is its own, or else the observed one.

    The verdict is 1 for a record between the two unix nanoseconds, and 2 for one without a time.
    """

def convert_logs(segment: bytes, shards: int = 1, retention: int | None = None) -> list[list[tuple[str, bytes]]]:
    """Return for each shard the tables and blocks of a WAL segment, in the order in which they must be inserted.

    A record belongs to the shard of its trace, or without one to `jumpConsistentHash(unix seconds, shards)`. Raises
    MemoryError as `convert_traces` does.

    retention: in seconds. Records that are older than this and than 30 days get the time of their arrival.
    """

_Step = tuple[str, int, int, bool, bool]
_Field = tuple[int, int, bool, str, int, str, list[_Step]]

@final
class PrivacyRewriter:
    """Applies privacy rules to requests, in one thread at a time. `spanhouse_collector.privacy.rewriting` uses it."""

    def __new__(
        cls,
        types: list[tuple[str, list[_Field]]],
        item_rules: list[tuple[str, int, list[tuple[str, tuple[str, ...]]]]],
        key: bytes,
        scrubs: bool,
        has_member_rules: bool,
    ) -> PrivacyRewriter: ...
    def rewrite(
        self, request_type: int, body: bytes, censor: object, suffix_key: bytes, has_series: bool, locate: object
    ) -> tuple[bytes, list[int]]:
        """Return a valid request after the rules, the same object if they change nothing, and the hits by counter."""

@final
class SuspectFinder:
    """Finds the fields of requests that match a keyword and `suspect` in lower case. Thread-safe.

    children: for each type of message, the indexes of the types in it by the number of their field.
    """

    def __new__(cls, children: list[dict[int, int]], keywords: list[str], suspect: str) -> SuspectFinder: ...
    def replace(self, request_type: int, request: bytes, replace: Callable[[int, int, bytes], bytes]) -> bytes:
        """Return a request with `replace(type, number, content)` in these fields; the same object if none changes."""
