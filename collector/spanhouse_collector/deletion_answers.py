"""The answers of a collector to the deletions of a server (`spanhouse_storage.deletion.collectors`)."""

import secrets
import socket
from collections.abc import Awaitable, Callable
from contextlib import suppress

import anyio
from anyio import to_thread
from spanhouse_runtime.durable_files import write_durably
from spanhouse_storage import DataDirectory, Store, StoreError
from spanhouse_storage.deletion.collectors import (
    CollectorState,
    read_collector_name,
    read_question,
    write_state,
)
from spanhouse_storage.leases.keepers import LEASE_LIMITS

from spanhouse_collector.background_job import BackgroundJob
from spanhouse_collector.quarantine.entries import QuarantineDirectory
from spanhouse_collector.write_ahead_log.segment import list_tokens

_INTERVAL = 2.0
_LEAVE_SECONDS = 2.0


class DeletionAnswers(BackgroundJob):
    """Stores the WAL when a deletion asks for it, and then says so. seal: closes the open segments."""

    def __init__(self, store: Store, data: DataDirectory, seal: Callable[[], Awaitable[None]]) -> None:
        super().__init__("answer deletions", _INTERVAL, store, LEASE_LIMITS)
        self._pool = store.open_pool(1, LEASE_LIMITS)
        self._data = data
        self._seal = seal
        self._name = ""  # empty until the store knows this collector
        self._question = 0
        self._tokens: tuple[str, ...] | None = None  # of the segments at the time of the question, until it is answered

    def is_due(self) -> bool:
        return not self._store.is_embedded

    async def step(self) -> None:
        if not self._name:
            name = await to_thread.run_sync(self._provide_name)
            await self._write(name)
            self._name = name
        if self._tokens is None and (question := await read_question(self._pool)) > self._question:
            await self._seal()
            self._tokens = tuple(await to_thread.run_sync(list_tokens, self._data.log))
            self._question = question
        if self._tokens is not None and not await to_thread.run_sync(list_tokens, self._data.log, self._tokens):
            await self._write(self._name, answer=self._question)
            self._tokens = None

    async def leave(self) -> None:
        """Tell deletions not to wait for this collector, if its WAL is empty. Call this after the WAL is closed."""
        with anyio.move_on_after(_LEAVE_SECONDS), suppress(StoreError, OSError):
            if self._name and not await to_thread.run_sync(list_tokens, self._data.log):
                await self._write(self._name, has_left=True)

    def _provide_name(self) -> str:
        """Return the name of the data directory. A container gets another host name each time that it is created."""
        if not (name := read_collector_name(self._data)):
            name = f"{socket.gethostname()}-{secrets.token_hex(3)}"
            write_durably(self._data.collector_name, [f"{name}\n".encode()])
        return name

    async def _write(self, name: str, *, answer: int = 0, has_left: bool = False) -> None:
        entries = await to_thread.run_sync(QuarantineDirectory(self._data.quarantine).entries)
        await write_state(self._pool, CollectorState(name, answer, len(entries), has_left))
