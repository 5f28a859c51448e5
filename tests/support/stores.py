"""Embedded stores in the test process."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Any
from unittest.mock import patch

from spanhouse_storage import EmbeddedConfig, QueryLimits, Store, StoreConfig, open_store
from spanhouse_storage.engine.embedded import EmbeddedEngine

from tests.support.schema import copy_schema

# On a busy machine, a query may need longer than the default of ten seconds.
LIMITS = QueryLimits(seconds=120)
_TABLES_WITH_ROWS = "SELECT DISTINCT table FROM system.parts WHERE database = currentDatabase() AND active AND rows > 0"


class EmbeddedStores:
    """Opens stores in this process, one at a time."""

    @contextmanager
    def open(self, path: Path, **config: Any) -> Iterator[Store]:
        """Open a store with an empty database in `path`. config: more values of StoreConfig."""
        copy_schema(path)
        with closing(_open(path, **config)) as store:
            yield store

    @contextmanager
    def reopen(self, path: Path, **config: Any) -> Iterator[Store]:
        """Open an existing store in `path`."""
        with closing(_open(path, **config)) as store:
            yield store


class SharedEngine:
    """Keeps one engine running between test modules, because a start takes half a second of CPU time."""

    def __init__(self, create_directory: Callable[[], Path]) -> None:
        self._create_directory = create_directory
        self._store: Store | None = None

    @contextmanager
    def installed(self) -> Iterator[SharedEngine]:
        """End this engine before another directory is opened, because a process can have only one."""
        initialize = EmbeddedEngine.__init__

        def release_and_initialize(engine: EmbeddedEngine, config: EmbeddedConfig) -> None:
            if self._store and config.path != self._path:
                self.close()
            initialize(engine, config)

        with patch.object(EmbeddedEngine, "__init__", release_and_initialize), closing(self):
            yield self

    @contextmanager
    def open(self, **config: Any) -> Iterator[Store]:
        """Open a store with empty tables. config: more values of StoreConfig."""
        if self._store and self._read_schema() == self._schema:
            truncate_tables(self._store)
            self._store.command("SYSTEM START MERGES")
        else:
            self.close()
            self._path = self._create_directory()
            copy_schema(self._path)
            self._store = _open(self._path)
            self._schema = self._read_schema()
        with closing(_open(self._path, **config)) as store:
            yield store

    def _read_schema(self) -> dict[str, bytes]:
        return {path.name: path.read_bytes() for path in (self._path / "metadata/default").iterdir()}

    def close(self) -> None:
        if self._store:
            self._store.close()
        self._store = None


def truncate_tables(store: Store) -> None:
    for table in {row["table"] for row in store.rows(_TABLES_WITH_ROWS)} - {"schema_migrations"}:
        store.command(f"TRUNCATE TABLE {table}")


def _open(path: Path, limits: QueryLimits = LIMITS, **config: Any) -> Store:
    return open_store(StoreConfig(engine=EmbeddedConfig(path=path), limits=limits, **config))
