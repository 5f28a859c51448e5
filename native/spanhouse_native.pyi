"""Validation of OTLP requests, and their conversion to ClickHouse's format `Native`.

All functions accept any bytes. They raise ValueError for input that is not protobuf, and for some encodings that
protobuf allows but no library writes, such as groups.
"""

from collections.abc import Sequence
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
) -> list[list[tuple[str, bytes]]]:
    """Return for each shard the tables and blocks of a WAL segment, in the order in which they must be inserted.

    A trace belongs to the shard `jumpConsistentHash(cityHash64(trace_id), shards)`. Raises MemoryError if the
    scopes and the names of services, which are stored for each span, take more than 64 MiB.

    budgets: those of the earlier segments. They change the names in the block of `red_1m`, but not its totals.
    roles, weight_attribute: see `spanhouse_storage.config.SpanOverrides`.
    """

@final
class MetricCounts:
    points: int
    invalid: int
    messages: int
    """Protobuf messages of all types except attribute values."""
    values: int
    """Attribute values, and the messages in them."""

def check_metrics(body: bytes, valid_start: int, valid_end: int) -> MetricCounts:
    """Validate an ExportMetricsServiceRequest. Points are invalid unless they are between the two unix nanoseconds."""

def convert_metrics(
    segment: bytes, full_metrics: list[tuple[str, str, list[str]]], known_series: bytes, inserter: str, shards: int = 1
) -> list[list[tuple[str, bytes]]]:
    """Return for each shard the tables and blocks of a WAL segment, in the order in which they must be inserted.

    A series belongs to the shard `jumpConsistentHash(series, shards)`.
    full_metrics: tenant, name and services of metrics that only accept `known_series` from these services, or from all
    if none is listed. These are little-endian ids of eight bytes each. Other points are counted for `inserter` in
    `metric_refused`. Raises MemoryError if strings that are stored for each series or point, such as descriptions, take
    more than 64 MiB.
    """

@final
class LogCounts:
    records: int
    too_old: int
    without_time: int
    messages: int
    """Protobuf messages of all types except attribute values."""
    values: int
    """Bodies and attribute values, and the messages in them."""

def check_logs(body: bytes, too_old_start: int, too_old_end: int) -> LogCounts:
    """Validate an ExportLogsServiceRequest. Records between the two unix nanoseconds count as too old.

    The time of a record is its own, or else the observed one. A record without either is never too old.
    """

def convert_logs(segment: bytes, shards: int = 1) -> list[list[tuple[str, bytes]]]:
    """Return for each shard the tables and blocks of a WAL segment, in the order in which they must be inserted.

    A record belongs to the shard of its trace, or without one to `jumpConsistentHash(unix seconds, shards)`. Raises
    MemoryError as `convert_traces` does.
    """

_Step = tuple[str, int, int, bool]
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
