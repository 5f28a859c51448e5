"""Stores on a cluster, for tests that were written for the embedded engine. TEST_CLUSTER selects them."""

from __future__ import annotations

import re
from collections.abc import Iterator
from contextlib import closing, contextmanager
from dataclasses import replace
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit, urlunsplit

from spanhouse_storage import QueryLimits, ServerConfig, Store, StoreConfig
from spanhouse_storage.cluster.placement import is_sharded
from spanhouse_storage.engine.server import ServerEngine, receive_timeout
from spanhouse_storage.sql import identifier
from spanhouse_storage.tables import PLACEMENTS

from tests.support.clickhouse import ClickHouse
from tests.support.shard_servers import ShardServers
from tests.support.stores import LIMITS

_CHANGE = re.compile(
    r"\s*(?:DELETE FROM|(?:ALTER|OPTIMIZE|TRUNCATE) TABLE|SYSTEM (?:STOP|START) MERGES) "
    r"(?P<database>\S+\.)?(?P<table>\w+)"
)
_TABLES_WITH_ROWS = """
SELECT DISTINCT table FROM {parts}
WHERE active AND database IN {{databases:Array(String)}} AND table NOT IN ('schema_migrations', 'shards')
"""
# The next statement may reach any replica, and must see the effect of the last one.
_WAIT_FOR_REPLICAS = {"insert_quorum": 2, "lightweight_deletes_sync": 2, "mutations_sync": 2}
# No server fails in these tests, but on a busy machine one may respond late.
_LONG_TIMEOUTS = {"handshake_timeout_ms": 60_000, "connect_timeout_with_failover_ms": 60_000}


class ClusterStores:
    """Has the interface of EmbeddedStores. Statements that change a sharded table are passed on to all shards.

    servers: those of `config`, unless it is a cluster with replicas.
    """

    def __init__(self, config: ServerConfig, servers: ShardServers | None = None) -> None:
        self._config = config
        self._servers = servers

    @classmethod
    def parse(cls, url: str) -> ClusterStores:
        """Use the migrated cluster at `http://user:password@host:8123/database`, with two replicas of each shard."""
        parts = urlsplit(url)
        server = ClickHouse.parse(urlunsplit(parts._replace(path="")))
        if not parts.path.strip("/"):
            raise ValueError("TEST_CLUSTER must be `shards`, or a URL with a database whose data may be deleted")
        return cls(replace(server.config(parts.path.strip("/")), is_replicated=True, quorum=2))

    @contextmanager
    def open(self, _: Path, limits: QueryLimits = LIMITS, **config: Any) -> Iterator[Store]:
        """Delete all data, and open a store. config: more values of StoreConfig."""
        if self._servers is not None:
            self._servers.reset()
        store_config = StoreConfig(engine=self._config, limits=limits, **config)
        engine = _Engine(self._config, receive_timeout(store_config.limits), self._servers)
        engine.require_database(create=False)
        with closing(Store(engine, store_config)) as store:
            if self._servers is None:
                truncate_cluster_tables(store)
            try:
                yield store
            finally:
                store.command("SYSTEM START MERGES")


class _Engine(ServerEngine):
    def __init__(self, config: ServerConfig, timeout: int, servers: ShardServers | None) -> None:
        super().__init__(config, timeout)
        self._servers = servers

    def client(self, settings=None):
        client = super().client({**(settings or {}), **_LONG_TIMEOUTS, **({} if self._servers else _WAIT_FOR_REPLICAS)})
        command = client.command

        def command_on_shards(sql, parameters=None, **options):
            if re.match(r"\s*ALTER TABLE {table:", sql):
                sql = sql.replace("{table:Identifier}", parameters["table"])
            change = _CHANGE.match(sql)
            is_for_shards = change is not None and change["table"] in PLACEMENTS and is_sharded(change["table"])
            if is_for_shards and not change["database"]:
                start = change.start("table")
                sql = f"{sql[:start]}{identifier(self.layout.shard_database)}.{sql[start:]}"
            if self._servers is None:
                sql = sql.replace("mutations_sync = 1", "mutations_sync = 2")
            elif is_for_shards or sql.endswith(" MERGES"):
                for number in self._servers.numbers[1:]:
                    other = ServerEngine(self._servers.config_of(number))
                    with closing(other), closing(other.client()) as other_client:
                        other_client.command(sql, parameters, **options)
            return command(sql, parameters, **options)

        client.command = command_on_shards
        return client


def truncate_cluster_tables(store: Store) -> None:
    layout = store.layout
    sql = _TABLES_WITH_ROWS.format(parts=layout.system_table("parts"))
    for row in store.rows(sql, {"databases": [layout.database, layout.shard_database]}):
        store.command(f"TRUNCATE TABLE {row['table']}")
