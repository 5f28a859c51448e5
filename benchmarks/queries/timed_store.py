"""An embedded store that records the duration and CPU time of all statements of its query pool."""

from __future__ import annotations

import re
import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any, NamedTuple

from spanhouse_storage import EmbeddedConfig, QueryPool, Rows, Store, StoreConfig
from spanhouse_storage.engine.embedded import EmbeddedEngine

_TABLE = re.compile(r"\b(?:FROM|INTO) ([a-z]\w+_\w+|resources)\b")


class Instant(NamedTuple):
    """Seconds of the wall clock, and of the CPU time of this process with the engine's threads."""

    wall: float
    cpu: float

    @classmethod
    def now(cls) -> Instant:
        return cls(time.perf_counter(), time.process_time())


@dataclass(frozen=True, slots=True)
class Statement:
    """A statement that has been executed."""

    sql: str
    start: Instant
    end: Instant

    @property
    def wall_ms(self) -> float:
        return (self.end.wall - self.start.wall) * 1000

    @property
    def cpu_ms(self) -> float:
        return (self.end.cpu - self.start.cpu) * 1000

    @property
    def target(self) -> str:
        """The table of an INSERT, otherwise empty."""
        match = re.match(r"\s*INSERT INTO (\w+)", self.sql)
        return match[1] if match else ""

    @property
    def tables(self) -> str:
        return " ".join(sorted(set(_TABLE.findall(self.sql))))


class TimedPool(QueryPool):
    """A query pool that records its statements. CPU times are only valid if statements run one after another."""

    def __init__(self, engine: EmbeddedEngine, config: StoreConfig) -> None:
        super().__init__(engine.client, config.query_clients, config.limits)
        self.statements: list[Statement] = []

    async def rows(self, sql: str, *arguments: Any, **options: Any) -> Rows:
        with self._record(sql):
            return await super().rows(sql, *arguments, **options)

    async def raw(self, sql: str, *arguments: Any, **options: Any) -> bytes:
        with self._record(sql):
            return await super().raw(sql, *arguments, **options)

    async def execute(self, sql: str, *arguments: Any, **options: Any) -> None:
        with self._record(sql):
            await super().execute(sql, *arguments, **options)

    async def insert(self, table: str, *arguments: Any, **options: Any) -> None:
        with self._record(f"INSERT INTO {table}"):
            await super().insert(table, *arguments, **options)

    @contextmanager
    def _record(self, sql: str) -> Iterator[None]:
        start = Instant.now()
        yield
        self.statements.append(Statement(sql, start, Instant.now()))


def open_timed_store(path: Path) -> tuple[Store, TimedPool]:
    """Open an embedded store like the product does, but with a TimedPool."""
    embedded = EmbeddedConfig(path=path)
    config = StoreConfig(engine=embedded)
    engine = EmbeddedEngine(embedded)
    store = Store(engine, config)
    pool = store.queries = TimedPool(engine, config)
    return store, pool


def clear_caches(store: Store) -> None:
    """Clear the caches of the engine, but not the page cache of the system."""
    for cache in ("MARK", "INDEX MARK", "PRIMARY INDEX"):
        store.command(f"SYSTEM DROP {cache} CACHE")


def wait_for_merges(store: Store, timeout: float = 1200) -> None:
    """Wait until no parts have been merged for five seconds."""
    deadline, idle_seconds = time.monotonic() + timeout, 0
    while idle_seconds < 5:
        if time.monotonic() > deadline:
            raise SystemExit(f"parts are still being merged after {timeout:g} s")
        time.sleep(1)
        idle_seconds = 0 if store.rows("SELECT count() AS n FROM system.merges")[0]["n"] else idle_seconds + 1
