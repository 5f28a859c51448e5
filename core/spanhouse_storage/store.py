"""The database that the collector writes to and the query service reads from."""

import threading
import time
import uuid
from collections.abc import AsyncIterator, Iterator, Mapping
from contextlib import asynccontextmanager, contextmanager, nullcontext, suppress
from pathlib import Path
from typing import Any

import anyio
from clickhouse_connect.driver.client import Client
from clickhouse_connect.driver.exceptions import ClickHouseError
from spanhouse_runtime.units import DAY_S

from spanhouse_storage.cluster.layout import Layout
from spanhouse_storage.cluster.shards import Shard, ShardMap
from spanhouse_storage.config import EmbeddedConfig, QueryLimits, ServerConfig, StoreConfig
from spanhouse_storage.damage.inspection import Inspection
from spanhouse_storage.damage.register import DamageRegister
from spanhouse_storage.engine.client_settings import (
    COLLECTOR_STATEMENT_SETTINGS,
    LOAD_SETTINGS,
    OWN_POOL_SETTINGS,
    SPAN_LOAD_SETTINGS,
)
from spanhouse_storage.engine.embedded import EmbeddedEngine
from spanhouse_storage.engine.expiry_hold import ExpiryHold
from spanhouse_storage.engine.gate import POLL_SECONDS, Gate
from spanhouse_storage.engine.interface import METRICS, TRACES, Engine, Settings, Signal
from spanhouse_storage.engine.server import ServerEngine, receive_timeout
from spanhouse_storage.engine.spare_space import SpareSpace
from spanhouse_storage.engine.write_counts import WRITE_COUNTS
from spanhouse_storage.errors import StoreUnavailable, insert_error, query_error
from spanhouse_storage.ingest import native
from spanhouse_storage.ingest.frame import encode_frame
from spanhouse_storage.ingest.series_limits import RECORD_REFUSALS, bind_refusals, read_series_limits
from spanhouse_storage.ingest.stored_blocks import was_upgraded_within, without_stored_blocks
from spanhouse_storage.pool import QueryPool
from spanhouse_storage.versions import LOG_COMMENT

_RECORDER = "recorder"
"""Inserter of the metrics that Spanhouse computes."""
_FIRST_SHARD = Shard()
_TOKEN = "insert_deduplication_token"  # noqa: S105 - the name of a setting


class _Backend:
    """An engine with all that `swap_engines` exchanges. `Store` describes the fields that it passes on.

    control: the client for statements without limits. loaders: those for inserts, by signal, inserter and shard.
    """

    def __init__(self, engine: Engine, config: EmbeddedConfig | ServerConfig, inspection: Inspection | None) -> None:
        path, quorum = (config.path, None) if isinstance(config, EmbeddedConfig) else (None, config.quorum)
        self.engine = engine
        self.inspection = inspection
        self.is_embedded = path is not None
        self.inserter = uuid.uuid4().hex
        self.expiry_hold = ExpiryHold(path) if path else None
        self.control = self.expiry_hold.open_engine(engine.client) if self.expiry_hold else engine.client()
        self.loaders: dict[tuple[Signal, str, Shard], Client] = {}
        self.spare_space = SpareSpace(path) if path else None
        self.damage = DamageRegister(path)
        self.shards = ShardMap(engine.client, engine.layout, quorum)

    def close(self) -> None:
        for client in (*self.loaders.values(), self.control):
            with suppress(ClickHouseError):
                client.close()
        self.shards.close()
        self.engine.close()


class Store:
    """An open ClickHouse database, either embedded in this process or on a server.

    queries: pool that runs the queries of users for asynchronous code. All other methods block.
    shards: those that receive data; a single server is one. is_embedded: whether no other process can use the store.
    inserter: unique id of this object.
    retentions: seconds for which inserts expect spans and log records to stay. The collector sets them.
    spare_space: for writes that must work on a full disk; None on a server.
    expiry_hold: whether the clock allows deleting data by its age; None on a server.
    history_since: while `spanhouse promote` copies the history, the unix seconds from which it is complete; else 0.
    size_cutoff: the unix seconds before which `max_data_size` has deleted spans and logs, or 0.
    points_cutoff: the same for metric points; see `points_deleted_before`.
    cold_disks: those of the cold volume, once `check_cold_storage` has read them.
    deletions: grows when `spanhouse delete` has removed data. What was read before must not be used again.
    damage: the parts that are damaged or missing. secret_keys: for the stored receivers and checks.
    telemetry_gate: where queries for spans and metrics wait until the newest history is copied.
    """

    def __init__(self, engine: Engine, config: StoreConfig, inspection: Inspection | None = None) -> None:
        self._backend = _Backend(engine, config.engine, inspection)
        self._recorder_lock = threading.Lock()
        self._is_closed = False
        self.secret_keys = config.secret_keys
        self.span_overrides = config.span_overrides
        self.retentions: dict[Signal, int] = {}
        self.history_since = 0
        self.deletions = 0
        self.telemetry_gate, self._gate, self._write_gate = Gate(), Gate(), Gate()
        self.size_cutoff = self.points_cutoff = 0
        self.cold_disks: tuple[str, ...] = ()
        self._pools: list[QueryPool] = []
        self.queries = self._add_pool(config.query_clients, config.limits, None, self.telemetry_gate)

    @property
    def layout(self) -> Layout:
        return self._backend.engine.layout

    @property
    def is_embedded(self) -> bool:
        return self._backend.is_embedded

    @property
    def inserter(self) -> str:
        return self._backend.inserter

    @property
    def shards(self) -> ShardMap:
        return self._backend.shards

    @property
    def damage(self) -> DamageRegister:
        return self._backend.damage

    @property
    def spare_space(self) -> SpareSpace | None:
        return self._backend.spare_space

    @property
    def expiry_hold(self) -> ExpiryHold | None:
        return self._backend.expiry_hold

    def points_deleted_before(self, now: int) -> int:
        """Return `points_cutoff`. It never includes the last day, even if the clock was ahead. now: unix seconds."""
        return min(self.points_cutoff, now - DAY_S)

    def write_count(self, *tables: str) -> int | None:
        """Return a number that grows with each write to the tables, or None if other processes can write too.

        Call this before the query whose result is to be kept. It takes the tables behind a view, not the view.
        With `facts_of` a table, it grows less often.
        """
        return WRITE_COUNTS.count(tables) if self.is_embedded else None

    def newest_arrival(self, resources: str, tenant: str) -> int:
        """Return a lower bound of `max(last_seen)`, which has all that is newer than a read of the table's facts."""
        return WRITE_COUNTS.newest_arrival(resources, tenant) if self.is_embedded else 0

    def red_write_count(self, start: int, end: int) -> int | None:
        """Return the `write_count` of the rollups of requests, for a range of whole minutes in unix nanoseconds."""
        return WRITE_COUNTS.count_red(start, end) if self.is_embedded else None

    def open_pool(self, size: int, limits: QueryLimits, *, reads_telemetry: bool = False) -> QueryPool:
        """Return another pool, for statements that must not wait for `queries`. The store closes it."""
        return self._add_pool(size, limits, OWN_POOL_SETTINGS, self.telemetry_gate if reads_telemetry else self._gate)

    @asynccontextmanager
    async def hold_writes(self) -> AsyncIterator[None]:
        """Make the writes of pools and `insert_metrics` wait, after the running ones. Segments are not affected."""
        while not self._recorder_lock.acquire(blocking=False):  # noqa: ASYNC110 - a lock of threads
            await anyio.sleep(POLL_SECONDS)
        try:
            await self._write_gate.close()
            yield
        finally:
            self._write_gate.is_open = True
            self._recorder_lock.release()

    @asynccontextmanager
    async def hold_queries(self) -> AsyncIterator[None]:
        """Make all statements of pools wait, after the running ones."""
        try:
            await self.telemetry_gate.close()  # first, so that signing in does not wait for a slow query
            await self._gate.close()
            yield
        finally:
            self.telemetry_gate.is_open = self._gate.is_open = True

    def swap_engines(self, other: Store) -> None:
        """Continue on the engine of another store, which gets this one. Neither may be running a statement."""
        self._backend, other._backend = other._backend, self._backend
        for store in (self, other):
            for pool in store._pools:
                pool.reconnect(store.layout)

    def insert_segment(self, segment: Path, token: str, signal: Signal = TRACES, *, age: float = 0.0) -> None:
        """Insert a file of received OTLP data. A repetition with the same token only adds the rows that are missing.

        ClickHouse only recognizes a repetition for the same number of shards.
        age: seconds since the first attempt with this token.

        Only one call for each signal may run at a time. Raises StoreUnavailable if a retry may succeed, otherwise
        DataRefused.
        """
        shards = self.shards.current()
        for shard, blocks in zip(shards, self.convert(segment, signal, len(shards)), strict=True):
            for table, block in self.blocks_to_insert(blocks, age, shard):
                self.insert_block(table, block, token, signal, shard)

    def blocks_to_insert(self, blocks: native.Blocks, age: float, shard: Shard = _FIRST_SHARD) -> native.Blocks:
        """Return the blocks, except those that are stored although ClickHouse may not know. See `insert_segment`."""
        if not was_upgraded_within(self.rows, age):
            return blocks
        return without_stored_blocks(self.rows, blocks, shard if self.layout.is_cluster else None)

    def convert(self, segment: Path, signal: Signal, shards: int) -> list[native.Blocks]:
        """Return the blocks of a file of received OTLP data for each shard. See `insert_segment`."""
        return native.convert(signal, segment.read_bytes(), shards, self.span_overrides, self.retentions.get(signal))

    def insert_metrics(self, tenant: str, request: bytes) -> None:
        """Insert an OTLP request with metrics that Spanhouse computed, in the same way as received ones.

        Any thread may call this at any time, also during `insert_segment`, whose errors it raises.
        """
        token = uuid.uuid4().hex
        with self._recorder_lock, self._loader(METRICS, _RECORDER, (shards := self.shards.current())[0]) as client:
            if refusal := read_series_limits(client).apply(tenant, request):
                request, refused_points = refusal
                client.command(RECORD_REFUSALS, bind_refusals(tenant, refused_points), settings={_TOKEN: token})
            frame = encode_frame(tenant, time.time_ns(), request)
            for shard, blocks in zip(shards, native.convert(METRICS, frame, len(shards)), strict=True):
                with self._loader(METRICS, _RECORDER, shard) as shard_client:
                    for table, block in blocks:
                        self._backend.engine.insert_block(shard_client, table, block, token)

    def insert_block(
        self,
        table: str,
        block: bytes,
        token: str,
        signal: Signal = TRACES,
        shard: Shard = _FIRST_SHARD,
        inserter: str = "",
    ) -> None:
        """Insert a block in the format `Native`, at most once for each table, shard and token. See `insert_segment`.

        Calls for different shards may run at the same time, and so may those that name another inserter.
        """
        with self._loader(signal, inserter or self.inserter, shard) as client:
            self._backend.engine.insert_block(client, table, block, token)

    def protobuf(self, message: str) -> Settings:
        """Return the settings with which `queries.raw` returns `message` of otlp.proto in the format `Protobuf`."""
        return self._backend.engine.protobuf(message)

    def fit_settings(self, settings: Settings) -> Settings:
        """Return the settings for a SETTINGS clause, with limits and hints that the engine allows its user."""
        return self._backend.engine.fit(settings)

    def require_collector_settings(self) -> None:
        """Raise StoreError if the engine forbids a setting that the inserts of segments or the rollups need."""
        self._backend.engine.require({**LOAD_SETTINGS, **COLLECTOR_STATEMENT_SETTINGS})

    def command(self, sql: str, parameters: Mapping[str, Any] | None = None) -> None:
        """Run an SQL statement that returns no rows, such as CREATE TABLE."""
        try:
            self._backend.control.command(sql, dict(parameters or {}))
        except ClickHouseError as error:
            raise query_error(error) from error

    def rows(self, sql: str, parameters: Mapping[str, Any] | None = None) -> list[dict[str, Any]]:
        """Run an SQL query without limits, and return its rows. This is for use at startup and in commands."""
        try:
            result = self._backend.control.query(sql, dict(parameters or {}))
        except ClickHouseError as error:
            raise query_error(error) from error
        return list(result.named_results())

    def close(self) -> None:
        """Stop all database queries, and close the connection to the database."""
        for pool in self._pools:
            pool.close()
        with self._recorder_lock:  # the thread of a cancelled task may still insert
            self._is_closed = True
        inspection = self._backend.inspection
        with inspection.closing(self.rows) if inspection else nullcontext():
            self._backend.close()

    def _add_pool(self, size: int, limits: QueryLimits, settings: Settings | None, gate: Gate) -> QueryPool:
        pool = QueryPool(
            lambda: self._backend.engine.client(settings),
            size,
            limits,
            self.layout,
            gate=gate,
            write_gate=self._write_gate,
            spare_space=lambda: self.spare_space,
            on_damage=lambda parts: self.damage.suspects.update(parts),
            has_cold_storage=lambda: bool(self.cold_disks),
            fit_settings=self.fit_settings,
        )
        self._pools.append(pool)
        return pool

    @contextmanager
    def _loader(self, signal: Signal, inserter: str, shard: Shard) -> Iterator[Client]:
        """Provide the client with which an inserter stores a signal on a shard, and convert its errors."""
        if self._is_closed:
            raise StoreUnavailable("the store is closed")
        try:
            if (signal, inserter, shard) not in self._backend.loaders:
                settings = {
                    **LOAD_SETTINGS,
                    **(SPAN_LOAD_SETTINGS if signal is TRACES else {}),
                    "log_comment": LOG_COMMENT + inserter,
                }
                settings |= shard.insert_settings if self.layout.is_cluster else {}
                self._backend.loaders[signal, inserter, shard] = self._backend.engine.client(settings)
            with self.spare_space.ordinary_write() if self.spare_space else nullcontext():
                yield self._backend.loaders[signal, inserter, shard]
        except ClickHouseError as error:
            raise insert_error(error) from error


def open_store(config: StoreConfig, *, create_database: bool = False, for_repair: bool = False) -> Store:
    """Connect to the database. Raises StoreUnavailable if a retry may succeed, otherwise StoreError.

    create_database: whether to create a missing database on a server. Query services may lack the privilege to do so.
    for_repair: whether to open an embedded engine whose users or tokens are damaged.
    """
    if isinstance(config.engine, EmbeddedConfig):
        inspection = Inspection(config.engine.path)
        embedded = EmbeddedEngine(config.engine)
        store = Store(embedded, config, inspection)
        try:
            inspection.find_damage(store.damage, store.rows, store.command)
            if not for_repair:
                store.damage.require_intact_access()
        except BaseException:
            store.close()
            raise
        return store
    engine = ServerEngine(config.engine, receive_timeout(config.limits))
    try:
        engine.require_database(create=create_database)
        return Store(engine, config)
    except BaseException:
        engine.close()
        raise
