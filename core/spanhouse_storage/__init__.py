"""The ClickHouse database of Spanhouse: schema, migrations, and one interface for an embedded engine and a server."""

from spanhouse_storage.config import EmbeddedConfig, QueryLimits, Retention, ServerConfig, StoreConfig
from spanhouse_storage.data_dir import DataDirectory
from spanhouse_storage.engine.interface import LOGS, METRICS, TRACES, Signal
from spanhouse_storage.errors import (
    DataDirectoryBusy,
    DataRefused,
    QueryCancelled,
    QueryTimeout,
    QueryTooLarge,
    RequestTooLarge,
    SchemaError,
    ShardUnavailable,
    StoreError,
    StoreUnavailable,
)
from spanhouse_storage.migrations import check_schema, migrate
from spanhouse_storage.pool import QueryPool, Rows
from spanhouse_storage.retention.periods import apply_retention
from spanhouse_storage.store import Store, open_store

__all__ = [
    "LOGS",
    "METRICS",
    "TRACES",
    "DataDirectory",
    "DataDirectoryBusy",
    "DataRefused",
    "EmbeddedConfig",
    "QueryCancelled",
    "QueryLimits",
    "QueryPool",
    "QueryTimeout",
    "QueryTooLarge",
    "RequestTooLarge",
    "Retention",
    "Rows",
    "SchemaError",
    "ServerConfig",
    "ShardUnavailable",
    "Signal",
    "Store",
    "StoreConfig",
    "StoreError",
    "StoreUnavailable",
    "apply_retention",
    "check_schema",
    "migrate",
    "open_store",
]
