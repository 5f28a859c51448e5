"""Pool of ClickHouse clients that run queries for asynchronous code. Queries can be cancelled."""

import threading
import uuid
from collections import deque
from collections.abc import AsyncIterator, Callable, Mapping, Sequence
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass
from typing import Any

import anyio
import anyio.lowlevel
from anyio import to_thread
from clickhouse_connect.driver.client import Client
from clickhouse_connect.driver.exceptions import ClickHouseError
from spanhouse_runtime.turns import Turns

from spanhouse_storage.cluster.current_reads import from_current_replica
from spanhouse_storage.cluster.health import Replica, read_replicas, shard_error
from spanhouse_storage.cluster.layout import SINGLE_SERVER, Layout
from spanhouse_storage.cluster.placement import reads_shards
from spanhouse_storage.cluster.replicas import wait_for_replicas
from spanhouse_storage.config import QueryLimits
from spanhouse_storage.engine.gate import Gate
from spanhouse_storage.engine.interface import Settings
from spanhouse_storage.engine.spare_space import SpareSpace
from spanhouse_storage.engine.tenant_filter import TenantFilter
from spanhouse_storage.errors import (
    ColdQueryTimeout,
    PartUnreadable,
    ShardUnavailable,
    StoreError,
    StoreUnavailable,
    is_shard_down,
    query_error,
)
from spanhouse_storage.hangup import Hangup
from spanhouse_storage.sql import settings_clause, split_long_arrays
from spanhouse_storage.versions import LOG_COMMENT

_KILL = "KILL QUERY WHERE Settings['log_comment'] = {query:String} ASYNC"
_KILL_PREFIX = "KILL QUERY WHERE startsWith(Settings['log_comment'], {prefix:String}) SYNC"
_INSERT_WAIT_SECONDS = 2.0
_TIMEOUT_MARGIN_SECONDS = 1.0
_REMEMBERED_TOKENS = 1000


@dataclass(frozen=True, slots=True)
class Rows:
    """Rows of a query as dictionaries, how many rows the database read for them, and how long it took."""

    rows: list[dict[str, Any]]
    rows_read: int
    elapsed_ms: float


class _CancellableCall:
    """A function call for a worker thread, which can be cancelled before it starts."""

    def __init__(self, function: Callable[[], None]) -> None:
        self._function = function
        self._lock = threading.Lock()
        self._is_cancelled = False
        self.hangup = Hangup()

    def __call__(self) -> None:
        with self._lock, self.hangup:
            if not self._is_cancelled:
                self._function()

    def cancel(self) -> None:
        """Prevent the function from starting. If it is already running, wait until it ends."""
        self._is_cancelled = True
        with self._lock:
            return


class QueryPool:
    """Pool of ClickHouse clients. Tenants take turns at them.

    Cancelling the task of a query, with anyio or asyncio, stops the query in the database and waits for its thread, so
    that a client never runs two queries. The database identifies a query by the setting `log_comment`. On a
    cluster, the connection is closed instead, and a statement that writes runs until it ends or reaches its limit.
    size: greatest number of clients, which are opened when they are needed. limits: default limits of queries.
    gate: where all statements may have to wait. write_gate: where those that write wait before.
    spare_space: returns that of the current engine.
    fit_settings: keeps the settings of a statement within what the engine allows its user.
    on_damage: gets the names of the parts that a statement could not read.
    """

    def __init__(
        self,
        open_client: Callable[[], Client],
        size: int,
        limits: QueryLimits,
        layout: Layout = SINGLE_SERVER,
        *,
        gate: Gate | None = None,
        write_gate: Gate | None = None,
        spare_space: Callable[[], SpareSpace | None] = lambda: None,
        on_damage: Callable[[list[str]], None] = lambda _: None,
        has_cold_storage: Callable[[], bool] = lambda: False,
        fit_settings: Callable[[Settings], Settings] = lambda settings: settings,
    ) -> None:
        self._fit_settings = fit_settings
        self._has_cold_storage = has_cold_storage
        self._on_damage = on_damage
        self._spare_space = spare_space
        self._gate, self._write_gate = gate or Gate(), write_gate or Gate()
        self._open_client = open_client
        self.layout = layout
        self.limits = limits
        self.size = size
        self._turns = Turns(size)
        self._threads = anyio.CapacityLimiter(size)
        self._idle: list[Client] = []
        self._clients: list[Client] = []
        self._kill_client: Client | None = None
        self._kill_lock = threading.Lock()
        self._query_prefix = LOG_COMMENT + uuid.uuid4().hex
        self._tenant_filter = TenantFilter(layout)
        self._calls: set[_CancellableCall] = set()
        self._shard_failure: ShardUnavailable | None = None
        self._tokens: deque[tuple[str, str]] = deque(maxlen=_REMEMBERED_TOKENS)
        self._earlier_tokens = frozenset[tuple[str, str]]()
        self._is_closed = False

    @property
    def busy(self) -> int:
        """Number of database queries that are running."""
        return self._turns.busy

    @property
    def waiting(self) -> int:
        """Number of database queries that wait for a free client."""
        return self._turns.count_waiting()

    async def rows(
        self,
        sql: str,
        parameters: Mapping[str, Any] | None = None,
        tenant: str | None = None,
        *,
        environment: str | None = None,
        settings: Mapping[str, str | int | float] | None = None,
        limits: QueryLimits | None = None,
    ) -> Rows:
        """Run a SELECT statement. Raises StoreError.

        parameters: values of its placeholders `{name:Type}`.
        tenant, environment: if given, the rows of all others are hidden. See `TenantFilter`.
        """

        def run(client: Client, limit_settings: dict[str, Any]) -> Rows:
            tenant_filter = self._tenant_filter.settings(client, sql, tenant, environment)
            current_sql, replica_settings = from_current_replica(sql, self.layout)
            all_settings = self._combine(limit_settings, settings) | tenant_filter
            all_settings |= {**replica_settings, **self.layout.read_settings}
            sql_text, sql_parameters = split_long_arrays(current_sql, parameters or {})
            result = client.query(sql_text, parameters=sql_parameters, settings=all_settings)
            summary = result.summary
            elapsed_ms = int(summary.get("elapsed_ns", 0)) / 1e6
            return Rows(list(result.named_results()), int(summary.get("read_rows", 0)), elapsed_ms)

        return await self._run(self._share_shard_failure(run, sql), limits, is_read=True)

    async def raw(
        self,
        sql: str,
        parameters: Mapping[str, Any] | None = None,
        tenant: str | None = None,
        *,
        output: str,
        environment: str | None = None,
        settings: Mapping[str, str | int | float] | None = None,
        limits: QueryLimits | None = None,
    ) -> bytes:
        """Run a SELECT statement, and return its result as bytes in the ClickHouse format `output`. See `rows`."""

        def run(client: Client, limit_settings: dict[str, Any]) -> bytes:
            tenant_filter = self._tenant_filter.settings(client, sql, tenant, environment)
            all_settings = self._combine(limit_settings, settings) | tenant_filter
            sql_text, sql_parameters = split_long_arrays(sql, parameters or {})
            if self.layout.is_cluster:  # a clause could not change `readonly` after the request has set it
                return client.raw_query(sql_text, sql_parameters, {**self.layout.read_settings, **all_settings}, output)
            return client.raw_query(f"{sql_text}\n{settings_clause(all_settings)}", sql_parameters, fmt=output)

        return await self._run(self._share_shard_failure(run, sql), limits, is_read=True)

    async def execute(
        self,
        sql: str,
        parameters: Mapping[str, Any] | None = None,
        *,
        settings: Mapping[str, str | int | float] | None = None,
        limits: QueryLimits | None = None,
    ) -> None:
        """Run an INSERT ... SELECT or DELETE statement without a SETTINGS clause, within the limits for queries."""

        def run(client: Client, limit_settings: dict[str, Any]) -> None:
            # As an argument of `command`, each setting would need two more statements, which take 11 ms.
            clause = settings_clause(self._combine(limit_settings, settings))
            sql_text, sql_parameters = split_long_arrays(sql, parameters or {})
            client.command(f"{sql_text}\n{clause}", parameters=sql_parameters)

        async with self._write_gate.enter():
            await self._write(run, limits)

    async def command(self, sql: str) -> object:
        """Run a statement that takes neither parameters nor settings, such as SYSTEM, and return its value if any."""
        return await self._run(lambda client, _: client.command(sql), None)

    async def insert(
        self,
        table: str,
        columns: Sequence[str],
        rows: bytes,
        *,
        limits: QueryLimits | None = None,
        token: str = "",
        settings: Mapping[str, str | int | float] | None = None,
        is_essential: bool = False,
    ) -> None:
        """Insert rows in ClickHouse's format `Native`: all of them, or none if there is an error.

        columns: empty for those of the rows.
        token: if given, a table that deduplicates ignores all further inserts with the same token.
        is_essential: whether to use the spare space if the disk is full.

        On a cluster, this waits briefly for the other replicas. Queries of state tables avoid those that still lag.
        """

        def run(client: Client, limit_settings: dict[str, Any]) -> None:
            all_settings = self._combine(limit_settings, settings)
            if token:
                all_settings["insert_deduplication_token"] = token
            client.raw_insert(table, columns or None, rows, all_settings, fmt="Native")

        async with self._write_gate.enter():
            if (table, token) in self._earlier_tokens:
                return
            await self._write(run, limits, is_essential=is_essential)
            if token:
                self._tokens.append((table, token))
        with suppress(StoreError), anyio.move_on_after(_INSERT_WAIT_SECONDS):
            await self.wait_for_replicas(table, _INSERT_WAIT_SECONDS)

    async def wait_for_replicas(self, table: str, seconds: float) -> bool:
        """Return whether all replicas that respond have what was written to a table, after at most `seconds`."""
        return not self.layout.is_cluster or await wait_for_replicas(self._read, self.layout, table, seconds)

    async def replicas(self) -> list[Replica]:
        """Return the state of each server of a cluster, or nothing for a single server."""
        return await read_replicas(self._read, self.layout) if self.layout.is_cluster else []

    def reconnect(self, layout: Layout) -> None:
        """Open new clients from now on, because `open_client` leads to another engine. No statement may be running.

        That engine has the rows of the old one, but not its tokens. So the pool itself ignores inserts with these.
        """
        self.layout, self._tenant_filter = layout, TenantFilter(layout)
        self._idle, self._clients, self._kill_client = [], [], None  # the old engine closes its clients
        self._earlier_tokens = frozenset(self._tokens)

    def close(self) -> None:
        """Stop all running queries, and close the ClickHouse clients. No query may start afterwards."""
        self._is_closed = True
        if self.layout.is_cluster:
            for call in self._calls.copy():
                call.hangup.trigger()
        elif len(self._idle) < len(self._clients):
            self._kill(_KILL_PREFIX, {"prefix": self._query_prefix})
        for client in (*self._clients, *([self._kill_client] if self._kill_client else [])):
            with suppress(ClickHouseError):
                client.close()

    def _combine(self, limit_settings: Settings, settings: Settings | None) -> dict[str, Any]:
        return dict(self._fit_settings({**limit_settings, **(settings or {})}))

    async def _read(self, sql: str, parameters: Mapping[str, Any]) -> list[dict[str, Any]]:
        return (await self.rows(sql, parameters)).rows

    async def _write(
        self, run: Callable[[Client, dict[str, Any]], None], limits: QueryLimits | None, *, is_essential: bool = False
    ) -> None:
        def write(client: Client, settings: dict[str, Any]) -> None:
            if (spare_space := self._spare_space()) is None:
                run(client, settings)
            elif is_essential:
                spare_space.essential_write(client, lambda: run(client, settings))
            else:
                with spare_space.ordinary_write():
                    run(client, settings)

        await self._run(write, limits)

    async def _run[T](
        self, run: Callable[[Client, dict[str, Any]], T], limits: QueryLimits | None, *, is_read: bool = False
    ) -> T:
        query_id = f"{self._query_prefix}-{uuid.uuid4().hex}"
        settings = {**(limits or self.limits).settings(), "log_comment": query_id}
        # A server cannot stop a query that waits for S3, so the client has to leave it.
        may_hang = is_read and self._has_cold_storage()
        wait_seconds = (limits or self.limits).seconds + _TIMEOUT_MARGIN_SECONDS if may_hang else None
        results: list[T] = []
        query_failure: Exception | None = None
        async with self._client() as client, anyio.create_task_group() as tasks:
            call = _CancellableCall(lambda: results.append(self._name_failed_shard(run, client, settings)))
            has_ended = anyio.Event()
            tasks.start_soon(self._stop_if_cancelled, query_id, call, has_ended, wait_seconds)
            try:
                await to_thread.run_sync(call, limiter=self._threads)
            except Exception as error:
                query_failure = error  # raised below, because the task group would wrap it in an ExceptionGroup
            has_ended.set()
        await anyio.lowlevel.checkpoint_if_cancelled()
        if query_failure is not None and may_hang and call.hangup.is_triggered and not self._is_closed:
            raise ColdQueryTimeout("the query exceeded its time limit; the cold storage may be down")
        if isinstance(query_failure, ClickHouseError):
            if isinstance(store_error := query_error(query_failure), PartUnreadable):
                self._on_damage(store_error.parts)
            raise store_error from query_failure
        if query_failure is not None:
            raise query_failure
        return results[0]

    def _share_shard_failure[T](
        self, run: Callable[[Client, dict[str, Any]], T], sql: str
    ) -> Callable[[Client, dict[str, Any]], T]:
        """Let a query fail at once if another one finds a shard down while it waits, because that can take seconds."""
        earlier_failure = self._shard_failure

        def run_unless_failed(client: Client, settings: dict[str, Any]) -> T:
            if self._shard_failure is not earlier_failure and reads_shards(sql):
                raise ShardUnavailable(str(self._shard_failure))
            return run(client, settings)

        return run_unless_failed

    def _name_failed_shard[T](
        self, run: Callable[[Client, dict[str, Any]], T], client: Client, settings: dict[str, Any]
    ) -> T:
        try:
            return run(client, settings)
        except ClickHouseError as error:
            if not is_shard_down(error):
                raise
            self._shard_failure = shard_error(client, self.layout, error)
            raise self._shard_failure from error

    async def _stop_if_cancelled(
        self, query_id: str, call: _CancellableCall, has_ended: anyio.Event, wait_seconds: float | None
    ) -> None:
        """Stop a query if its task is cancelled, and wait for its thread, because threads cannot be cancelled.

        wait_seconds: if set, the query is also stopped after this time, and its connection is closed in both cases.
        """
        self._calls.add(call)
        try:
            with anyio.move_on_after(wait_seconds):
                await has_ended.wait()
        finally:
            if not has_ended.is_set():
                with anyio.CancelScope(shield=True):
                    if not self.layout.is_cluster:
                        await to_thread.run_sync(self._kill, _KILL, {"query": query_id})
                    if self.layout.is_cluster or wait_seconds:
                        call.hangup.trigger()
                    await to_thread.run_sync(call.cancel)
            self._calls.remove(call)

    @asynccontextmanager
    async def _client(self) -> AsyncIterator[Client]:
        if self._is_closed:
            raise StoreUnavailable("the store is closing")
        async with self._turns.take(), self._gate.enter():
            client = self._idle.pop() if self._idle else await to_thread.run_sync(self._open)
            try:
                yield client
            finally:
                self._idle.append(client)

    def _open(self) -> Client:
        client = self._open_client()
        self._clients.append(client)
        return client

    def _kill(self, sql: str, parameters: dict[str, str]) -> None:
        """Stop database queries. Errors are ignored, because the queries end at their time limit anyway."""
        with self._kill_lock, suppress(ClickHouseError, StoreError):
            if self._kill_client is None:
                self._kill_client = self._open_client()
            self._kill_client.command(sql, parameters=parameters)
