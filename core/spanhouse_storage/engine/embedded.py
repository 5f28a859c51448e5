"""ClickHouse engine that runs inside this process (chDB)."""

import os
import shutil
import tempfile
import threading
from contextlib import nullcontext, suppress
from importlib.metadata import version
from importlib.util import find_spec
from pathlib import Path
from typing import IO, Any

import clickhouse_connect
from clickhouse_connect.driver.client import Client
from clickhouse_connect.driver.exceptions import ClickHouseError

from spanhouse_storage.cluster.layout import SINGLE_SERVER
from spanhouse_storage.config import EmbeddedConfig
from spanhouse_storage.engine.chdb_import import CONFIG_FILE, TEMPORARY_FILES, import_chdb, neutral_directory, variable
from spanhouse_storage.engine.client_settings import (
    EMBEDDED_SETTINGS,
    LOAD_SETTINGS,
    MEMORY_SAVING_SETTINGS,
    PREFERRED_SETTINGS,
    REQUIRED_SETTINGS,
)
from spanhouse_storage.engine.deduplication import forget_missing_parts, sync_logs
from spanhouse_storage.engine.interface import OTLP_PROTO, Settings
from spanhouse_storage.engine.kill import ignore_idle_kills
from spanhouse_storage.engine.spare_space import SpareSpace
from spanhouse_storage.engine.start_errors import explaining_failure
from spanhouse_storage.engine.write_counts import WRITE_COUNTS
from spanhouse_storage.errors import StoreError, StoreUnavailable
from spanhouse_storage.sql import literal, settings_clause
lazy from spanhouse_storage.engine.block_contents import describe_block  # commands start faster without numpy

SNAPSHOT = Path("shadow/backup")
"""The directory of the engine in which a running backup has its hard links."""

# `FROM INFILE` takes a glob pattern without escapes, and chDB treats the text after a question mark as options.
_RESERVED_IN_PATHS = "{}*?"

_SETTINGS: Settings = {**REQUIRED_SETTINGS, **PREFERRED_SETTINGS, **EMBEDDED_SETTINGS}
_MEMORY_SAVING_OPTIONS = {"config-file": str(CONFIG_FILE.with_stem("config-small")), "memory_worker_period_ms": "100"}


class EmbeddedEngine:
    """ClickHouse engine (chDB) in this process, on a directory that no other may open. Raises StoreError."""

    def __init__(self, config: EmbeddedConfig) -> None:
        if find_spec("chdb") is None:
            raise StoreError(
                "the embedded engine is not installed: run `pip install 'chdb>=4.4,<5'`, or name a ClickHouse server "
                "with --store"
            )
        _require_literal_path(config.path)
        with _anonymous_file() as output, explaining_failure(config.path, output):
            import_chdb()
        WRITE_COUNTS.record_unknown()
        self.layout = SINGLE_SERVER
        self._path = config.path.absolute()
        self._has_synced_logs = False
        self._clients: list[Client] = []
        self._lock = threading.Lock()
        self._is_closed = False
        # By default, the engine uses 90 % of the machine's memory, and caches of 5 GB.
        self._options = {
            "config-file": str(CONFIG_FILE),
            "max_server_memory_usage": str(config.memory),
            "mark_cache_size": str(config.memory // 16),
            "index_mark_cache_size": str(config.memory // 32),
            "primary_index_cache_size": str(config.memory // 16),
            "uncompressed_cache_size": "0",
            "mmap_cache_size": "0",
            # Each table would look for streaming queries, which Spanhouse does not use, about once a second at first.
            "background_streaming_processing_pool_thread_sleep_seconds_if_nothing_to_do": "600",
            # Inserts and merges wake their table. Otherwise its pauses between looks for merges grow by only a tenth.
            "background_processing_pool_thread_sleep_seconds_if_nothing_to_do": "0.5",
            "background_processing_pool_task_sleep_seconds_when_no_work_multiplier": "1.5",
            # A mutation has a task for each part of its table, and pauses whenever the queue is full. A longer queue
            # needs no more memory as long as the tasks run one after the other instead of in turns.
            "background_merges_mutations_concurrency_ratio": "64",
            "background_merges_mutations_scheduling_policy": "shortest_task_first",
            # The engine counts its own allocations at once. By default, it measures the process 20 times a second, and
            # reserves the growth of a whole period for the next one.
            "memory_worker_period_ms": "1000",
            "memory_worker_rss_speculative_reserve_ratio": "0.05",
        }
        self._options |= _MEMORY_SAVING_OPTIONS if config.saves_memory else {}
        self._saves_memory = config.saves_memory
        shutil.rmtree(self._path / SNAPSHOT, ignore_errors=True)  # of a killed backup; it would keep deleted data
        SpareSpace(self._path).release_if_full()
        try:
            forget_missing_parts(self._path)
        except OSError as error:
            raise StoreError(f"cannot open the embedded engine in {self._path}: {error}") from error

    def client(self, settings: Settings | None = None) -> Client:
        with self._lock:
            if self._is_closed:
                raise StoreUnavailable("the store is closed")
            # The blocks of a segment must not depend on the memory, or a repeated insert would store them twice.
            if self._saves_memory and not LOAD_SETTINGS.keys() <= (settings or {}).keys():
                settings = {**MEMORY_SAVING_SETTINGS, **(settings or {})}
            client = self._connect(settings) if self._clients else self._start(settings)
            self._clients.append(client)
        return client

    def _start(self, settings: Settings | None) -> Client:
        temporary_files = self._path / TEMPORARY_FILES
        with suppress(OSError):  # the engine explains it better
            self._path.mkdir(mode=0o700, parents=True, exist_ok=True)
            temporary_files.mkdir(parents=True, exist_ok=True)
        with (
            _anonymous_file() as output,
            explaining_failure(self._path, output),
            neutral_directory(),
            # The engine ignores its setting `tmp_path`, and the system's directory is often in memory.
            variable("TMPDIR", str(temporary_files)) if temporary_files.is_dir() else nullcontext(),
        ):
            return self._connect(settings)

    def _connect(self, settings: Settings | None) -> Client:
        self._path.mkdir(mode=0o700, parents=True, exist_ok=True)
        try:
            client = clickhouse_connect.get_client(
                interface="chdb",
                path=str(self._path),
                chdb_options=self._options,
            )
            for name, value in {**_SETTINGS, **(settings or {})}.items():
                if (default := client.server_settings.get(name)) is None or default.value != str(value):
                    client.set_client_setting(name, value)  # takes a statement
        except (ClickHouseError, RuntimeError) as error:
            raise StoreError(f"cannot open the embedded engine in {self._path}: {error}") from error

        fix_row_counts(client)
        fix_failed_queries(client)
        _count_writes(client)
        ignore_idle_kills(client)
        return client

    def fit(self, settings: Settings) -> Settings:
        return settings

    def require(self, settings: Settings) -> None:
        """Do nothing, because the embedded engine has no constraints."""

    def protobuf(self, message: str) -> Settings:
        # With the schema as text, the engine would leave a copy in the working directory.
        return {"format_schema_source": "file", "format_schema": f"{OTLP_PROTO}:{message}"}

    def insert_block(self, client: Client, table: str, block: bytes, token: str) -> None:
        with WRITE_COUNTS.inserting(table, describe_block(table, block)), _anonymous_file() as file:
            file.write(block)
            file.seek(0)
            self._insert_file(client, table, f"/dev/fd/{file.fileno()}", token)

    def close(self) -> None:
        """Close all clients, which ends the engine. The thread of a cancelled query may still be opening one."""
        with self._lock:
            self._is_closed = True
        for client in self._clients:
            client.close()

    def _insert_file(self, client: Client, table: str, path: str, token: str) -> None:
        if not self._has_synced_logs:
            sync_logs(self._path)
            self._has_synced_logs = True
        # Because of the comment at the end, the driver returns a summary instead of a result in this format.
        result = client.command(
            f"INSERT INTO {table} FROM INFILE {literal(path)} COMPRESSION 'none' "
            f"{settings_clause({'insert_deduplication_token': token})} FORMAT Native -- rows"
        )
        if not int(getattr(result, "summary", {}).get("written_rows", 0)):  # such as for a path that matches no file
            raise StoreError(f"the embedded engine stored nothing of {path} in {table}")


def _anonymous_file() -> IO[bytes]:
    """Create a file that disappears with the process. It is in memory where the system supports this."""
    if hasattr(os, "memfd_create"):
        return os.fdopen(os.memfd_create("spanhouse-block"), "w+b")
    return tempfile.TemporaryFile()


def _require_literal_path(path: Path) -> None:
    if characters := sorted(set(_RESERVED_IN_PATHS) & set(str(path))):
        raise StoreError(
            f"the embedded engine cannot use {path}, because it contains {' and '.join(characters)}; choose another "
            "directory with --data-dir"
        )


def fix_row_counts(client: Client) -> None:
    """Make the chDB driver report how many rows a query read from tables, and how many it wrote.

    clickhouse-connect 1.12 uses `rows_read` of chDB, which counts the rows of the result. `storage_rows_read` is what
    servers call `read_rows`. The numbers include duplicates and materialized views.
    """

    def summary(result: Any) -> dict[str, str]:
        return {
            "read_rows": str(result.storage_rows_read()),
            "written_rows": str(result.rows_written()),
            "elapsed_ns": str(int(result.elapsed() * 1e9)),
        }

    _require_backend(client, "_summary")._summary = summary


def fix_failed_queries(client: Client) -> None:
    """Prevent the partial output of a failed chDB query from appearing in the next result.

    chDB 4.4 keeps the output in its connection and adds it to the next result. So after each failure, a query without a
    result runs first.
    """
    backend = _require_backend(client, "_query_locked")
    run_query = backend._query_locked
    has_partial_output = False

    def query_locked(sql: str | bytes, fmt: str, params: dict[str, Any] | None = None) -> Any:
        nonlocal has_partial_output
        if has_partial_output:
            run_query("SELECT 1", "Null")
            has_partial_output = False
        try:
            return run_query(sql, fmt, params)
        except Exception:
            has_partial_output = True
            raise

    backend._query_locked = query_locked


def _count_writes(client: Client) -> None:
    backend = _require_backend(client, "_query_locked")
    run_query = backend._query_locked

    def query_locked(sql: str | bytes, fmt: str, params: dict[str, Any] | None = None) -> Any:
        try:
            return run_query(sql, fmt, params)
        finally:
            WRITE_COUNTS.record(sql)

    backend._query_locked = query_locked


def _require_backend(client: Client, member: str) -> Any:
    """Return the driver's internal object for chDB. Raises StoreError if it lacks `member`, which is to be replaced."""
    backend = getattr(client, "_backend", None)
    if not hasattr(backend, member):
        driver = version("clickhouse-connect")
        raise StoreError(f"clickhouse-connect {driver} is not supported with the embedded engine; install version 1.12")
    return backend
