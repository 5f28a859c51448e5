"""Interface that the embedded ClickHouse engine and a ClickHouse server have in common."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Protocol

from clickhouse_connect.driver.client import Client

from spanhouse_storage.cluster.layout import Layout

Settings = Mapping[str, str | int | float]

OTLP_PROTO = Path(__file__).parent / "schema" / "otlp.proto"


@dataclass(frozen=True, slots=True)
class Signal:
    """A kind of OTLP data, traces, metrics or logs.

    name: spanhouse-native converts the data with its function `convert_NAME`.
    message: protobuf message in otlp.proto, of which files with this data consist.
    table: ClickHouse table for inserts.
    has_series_limits: whether inserts drop the new series of a metric beyond `max_series`.
    has_two_span_tables: whether the views write to `spans`, while blocks go to `spans_v2`.
    """

    name: str
    message: str
    table: str
    has_series_limits: bool = False
    has_two_span_tables: bool = False


TRACES = Signal("traces", "Frame", "otlp_traces_in", has_two_span_tables=True)
METRICS = Signal("metrics", "MetricsFrame", "otlp_metrics_in", has_series_limits=True)
LOGS = Signal("logs", "LogsFrame", "otlp_logs_in")

CLIENT_SETTINGS: Settings = {
    # Statements can contain megabytes of matched calls.
    "max_query_size": 1 << 28,
    # After a query with two filters, the cache can make other queries skip granules that match the first filter.
    "use_query_condition_cache": 0,
    # Otherwise `toStartOfDay(hour) >= …` becomes a condition on `hour`, for which the primary key is not used.
    "optimize_time_filter_with_preimage": 0,
}
# Clients turn this off if their engine has it (25.12 and newer). For some conditions with OR, it skips matching rows.
COMBINED_INDEXES = "use_skip_indexes_for_disjunctions"

# For clients that insert segments. Do not change them: deduplication compares inserts block by block (docs/adr/0001),
# so a repeated insert must create the same blocks, and a segment must always be a single block.
LOAD_SETTINGS: Settings = {
    "async_insert": 0,
    "insert_deduplicate": 1,
    "deduplicate_blocks_in_dependent_materialized_views": 1,
    "input_format_protobuf_oneof_presence": 1,
    # Otherwise values of a resource are computed again for each of its spans: 7.6 instead of 2.9 µs of CPU per span.
    "query_plan_merge_expressions": 0,
    # Does not improve the views, but takes an eighth of the fixed cost of an insert.
    "optimize_and_compare_chain": 0,
    # Blocks have few rows with equal keys, which are left to merges.
    "optimize_on_insert": 0,
    # Merges create these indexes. Until then, searches read the new parts completely.
    "exclude_materialize_skip_indexes_on_insert": "attribute_keys,attribute_values,trace_ids,words",
    "max_insert_block_size": 1_048_576,
    "min_insert_block_size_rows": 1_048_576,
    "min_insert_block_size_bytes": 1 << 30,
    "max_insert_threads": 1,
    "max_threads": 1,
}
# The index `attribute_values` adds 0.14 µs to the insert of a span, and halves the cost of a search without a match.
SPAN_LOAD_SETTINGS: Settings = {"exclude_materialize_skip_indexes_on_insert": "attribute_keys"}


class Engine(Protocol):
    """Interface of a ClickHouse engine, either embedded in this process or on a server."""

    layout: Layout

    def client(self, settings: Settings | None = None) -> Client:
        """Open a ClickHouse client, which can run one statement at a time. settings: apply to all its statements."""

    def protobuf(self, message: str) -> Settings:
        """Return the settings for the format `Protobuf`. message: name of the protobuf message in otlp.proto."""

    def insert(self, client: Client, signal: Signal, segment: Path, token: str) -> None:
        """Insert a file of received OTLP data in one statement. Repetitions with the same token have no effect."""

    def insert_block(self, client: Client, table: str, block: bytes, token: str) -> None:
        """Insert one block in the format `Native`. Repetitions with the same table and token have no effect."""

    def close(self) -> None:
        """Release the resources of the engine. All clients must be closed before."""
