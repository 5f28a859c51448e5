"""A connection to one ClickHouse server that is, or will be, part of a cluster."""

from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager
from dataclasses import replace
from typing import Any

from clickhouse_connect.driver.exceptions import ClickHouseError

from spanhouse_storage.cluster.layout import Layout
from spanhouse_storage.config import ServerConfig
from spanhouse_storage.engine.interface import Settings
from spanhouse_storage.engine.server import MIN_CLUSTER_VERSION, ServerEngine, require_version
from spanhouse_storage.errors import StoreError, open_error

_MACROS = ("cluster", "shard", "replica")
_SAMPLES = 12  # connections that show whether an address leads to several servers
_IDENTITY = """
SELECT toString(serverUUID()),
    (SELECT mapFromArrays(groupArray(macro), groupArray(substitution)) FROM system.macros),
    (SELECT mapFromArrays(groupArray(name), groupArray(engine)) FROM system.databases
        WHERE name IN {names:Array(String)})
"""


class Node:
    """A server and its macros. Raises StoreError, which names the URL, if it cannot be part of a cluster.

    databases: those of the cluster that it has. stack: closes the connection.
    """

    def __init__(self, config: ServerConfig, stack: ExitStack) -> None:
        self.url = config.url
        self.layout = Layout(config.database, is_cluster=True)
        engine = stack.enter_context(closing(ServerEngine(replace(config, database=""))))
        with closing(engine.client()) as client:  # without settings that an old server would refuse
            require_version(str(client.server_version), self.url, MIN_CLUSTER_VERSION)
        self._client = stack.enter_context(closing(engine.client(self.layout.client_settings)))
        self.id, macros, engines = self._identify()
        self.databases = set(engines)
        if plain := [name for name, kind in engines.items() if kind != "Replicated"]:
            raise StoreError(
                f"{self.url} has a database {plain[0]!r} that is not replicated; choose another `store_database`, and "
                f"move its data with `spanhouse promote --from-database {plain[0]}`"
            )
        if missing := [name for name in _MACROS if not macros.get(name)]:
            raise StoreError(f"the configuration of {self.url} lacks these macros: {', '.join(missing)}")
        self.cluster, self.shard, self.replica = (str(macros[name]) for name in _MACROS)

    @property
    def is_member(self) -> bool:
        return len(self.databases) == 2

    def rows(self, sql: str, **parameters: Any) -> list[tuple[Any, ...]]:
        with self._errors():
            return [tuple(row) for row in self._client.query(sql, parameters).result_rows]

    def command(self, sql: str, settings: Settings | None = None) -> None:
        with self._errors():
            self._client.command(sql, settings=dict(settings or {}))

    def _identify(self) -> tuple[str, dict[str, str], dict[str, str]]:
        """Return the id, macros and database engines. A load balancer is accepted if all behind it have joined."""
        names, headers = {"names": [self.layout.database, self.layout.shard_database]}, {"Connection": "close"}
        with self._errors():
            results = [self._client.query(_IDENTITY, names, transport_settings=headers) for _ in range(_SAMPLES)]
            rows = [result.result_rows[0] for result in results]
        if any(row != rows[0] for row in rows) and any(len(engines) < 2 for _, _, engines in rows):
            raise StoreError(f"{self.url} leads to several servers; give each new server with its own address")
        server_id, macros, engines = rows[0]
        return server_id, macros, engines

    @contextmanager
    def _errors(self) -> Iterator[None]:
        try:
            yield
        except ClickHouseError as error:
            raise open_error(error, self.url) from error
