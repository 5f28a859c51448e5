"""The embedded engine behind the HTTP interface, with one connection for each query."""

import threading
import time
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Any
from urllib.parse import urlencode

import chdb

from tests.clickhouse_front.errors import NOTHING_TO_KILL, SESSION_IS_LOCKED, QueryError
from tests.support.engine_settings import NO_COMPILATION
from tests.support.polling import MAX_SECONDS

DEFAULT_MEMORY = 1_000_000_000
# The engine generates its own query ids, so the client's id is stored in a setting of the unused query cache.
QUERY_ID = "query_cache_tag"


def quote_string(text: str) -> str:
    """Return `text` as an SQL string literal."""
    return "'" + text.replace("\\", "\\\\").replace("'", "\\'") + "'"


class Engine:
    """The engine on one data directory. It runs as long as `_main_connection` is open. config: an XML file."""

    def __init__(self, path: Path, memory: int = DEFAULT_MEMORY, config: Path | None = None) -> None:
        self.spool = path / "spool"
        self.spool.mkdir(parents=True, exist_ok=True)
        # Without this directory, 26.3 does not start the task that removes dropped tables, for which `SYNC` waits.
        (path / "engine" / "metadata").mkdir(parents=True, exist_ok=True)
        options = {"max_server_memory_usage": memory} | ({"config-file": config} if config else NO_COMPILATION)
        self._target = f"{path.resolve() / 'engine'}?{urlencode(options, safe='/')}"
        self._main_connection = chdb.connect(self._target)
        self._lock = threading.Lock()
        self._running_queries = 0
        self._sessions: set[str] = set()
        version, self.timezone = self._one_row("SELECT version(), timezone()")
        self.version = f"(version {version} (official build))"

    def _one_row(self, sql: str) -> list[str]:
        row: bytes = self._main_connection.query(sql, "TabSeparated").bytes()
        return row.decode().rstrip("\n").split("\t")

    @contextmanager
    def connection(self) -> Iterator[Any]:
        """Open a connection for one query and count it as running."""
        with self._lock:
            self._running_queries += 1
        try:
            with closing(chdb.connect(self._target)) as connection:
                yield connection
        finally:
            with self._lock:
                self._running_queries -= 1

    @contextmanager
    def session(self, session_id: str) -> Iterator[None]:
        """Lock a session for one query, like a server. The state of the session is not stored."""
        if not session_id:
            yield
            return
        with self._lock:
            if session_id in self._sessions:
                raise QueryError.create(SESSION_IS_LOCKED, "SESSION_IS_LOCKED", f"Session {session_id} is locked")
            self._sessions.add(session_id)
        try:
            yield
        finally:
            with self._lock:
                self._sessions.discard(session_id)

    def kill(self, condition: str) -> None:
        """Kill the running queries that meet a condition on `system.processes`."""
        with closing(chdb.connect(self._target)) as connection:
            try:
                connection.query(f"KILL QUERY WHERE {condition}", "TabSeparated")
            except RuntimeError as error:
                if QueryError.from_engine(error).code != NOTHING_TO_KILL:
                    raise

    def kill_query(self, query_id: str) -> None:
        """Kill the query with the id that its client chose."""
        self.kill(f"Settings['{QUERY_ID}'] = {quote_string(query_id)}")

    def stop(self, seconds: float = MAX_SECONDS) -> None:
        """Kill queries until none is running. Raises TimeoutError after `seconds`."""
        deadline = time.monotonic() + seconds
        while self._running_queries:
            if time.monotonic() > deadline:
                raise TimeoutError(f"{self._running_queries} queries still run after {seconds} s")
            self.kill(f"Settings['{QUERY_ID}'] != ''")
            time.sleep(0.02)

    def close(self) -> None:
        """Close the engine; every query must have ended."""
        self._main_connection.close()
