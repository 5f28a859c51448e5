"""Shards in processes of the embedded engine, with the tables of a cluster, but without replicas.

Distributed tables, inserts and subqueries work over the network as on a cluster. Clients connect to the first server.
It has the tables that all servers share, and the others read them from there. A statement that changes a table, such as
DELETE, only reaches the first shard.
"""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
from collections.abc import Iterator
from contextlib import closing, contextmanager, suppress
from pathlib import Path

import httpx2
from spanhouse_storage import ServerConfig, Store, StoreConfig, migrate, open_store
from spanhouse_storage.migrations.former_tables import ALL_PLACEMENTS
from spanhouse_storage.tables import Placement

from tests.support.engine_settings import NO_COMPILATION, SERVER_ZONE
from tests.support.polling import eventually
from tests.support.ports import free_ports
from tests.support.replicating import replicating
from tests.support.schema import cached_schema

DATABASE, SHARD_DATABASE = "spanhouse", "spanhouse_shard"

_REPOSITORY = Path(__file__).parents[2]
_CONFIG = """<clickhouse>
<listen_host>127.0.0.1</listen_host><tcp_port>{tcp}</tcp_port><http_port>{http}</http_port>
<max_server_memory_usage>2147483648</max_server_memory_usage>
<users_config>users.xml</users_config>
<macros><shard>{name}</shard><replica>127.0.0.1</replica></macros>
<remote_servers>
<spanhouse><shard>{replicas}</shard></spanhouse><spanhouse_shard>{all}</spanhouse_shard><first>{first}</first>
</remote_servers>
</clickhouse>"""
_SETTINGS = "".join(f"<{name}>{value}</{name}>" for name, value in NO_COMPILATION.items())
_USERS = f"""<clickhouse><profiles><default>{_SETTINGS}</default></profiles>
<users><default><password/><networks><ip>::/0</ip></networks><profile>default</profile>
<access_management>1</access_management></default></users>
</clickhouse>"""
_REPLICA = "<replica><host>127.0.0.1</host><port>{}</port></replica>"
_SHARD = "<shard><name>{:02}</name>{}</shard>"
_COLUMNS = f"""
SELECT concat('`', name, '` ', type, if(default_kind = '', '', concat(' ', default_kind, ' ', default_expression)))
FROM system.columns WHERE database = '{DATABASE}' AND table = '{{}}' ORDER BY position FORMAT TSVRaw
"""
_TABLES_WITH_ROWS = f"SELECT DISTINCT database, table FROM system.parts WHERE active AND database LIKE '{DATABASE}%'"
_TABLES_WITH_TTL = f"""
SELECT database || '.' || name FROM system.tables WHERE database LIKE '{DATABASE}%' AND engine_full LIKE '% TTL %'
"""


class ShardServers:
    """A context manager that runs the servers, and creates the schema. used: shards that get data, by default all.

    source: the PYTHONPATH of an earlier release, which then creates the schema.
    """

    def __init__(self, directory: Path, count: int = 2, used: int | None = None, source: str = "") -> None:
        self._source = source
        ports = free_ports(2 * count)
        self.numbers = range(count)
        self._directories = [directory / f"shard-{number + 1}" for number in self.numbers]
        self._tcp_ports, self._http_ports = ports[:count], ports[count:]
        self._used = used or count
        self._processes: dict[int, subprocess.Popen[bytes]] = {}
        self._http = httpx2.Client(timeout=None, trust_env=False)
        self.config = self.config_of(0)
        self.url = self.config.url
        self.flags = [f"--store={self.url}", f"--store-database={DATABASE}"]

    def __enter__(self) -> ShardServers:
        try:
            if self._source:
                self._create_schema(schema := self._directories[0].with_name("schema"))
            else:
                schema = cached_schema(f"{self._used}-of-{len(self.numbers)}-shards", self._create_schema)
            for number in self.numbers:
                shutil.copytree(schema, self._directories[number] / "data", symlinks=True)
                self.start(number)
            for number in self.numbers[1:]:
                self._read_shared_tables_from_first(number)
            self._tables_with_ttl = self.query(0, _TABLES_WITH_TTL)
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        for number in list(self._processes):
            self.kill(number)
        self._http.close()

    def config_of(self, number: int) -> ServerConfig:
        return ServerConfig(url=f"http://127.0.0.1:{self._http_ports[number]}", database=DATABASE)

    def open(self, **config: object) -> closing[Store]:
        """Open a store. config: more values of StoreConfig."""
        return closing(open_store(StoreConfig(engine=self.config, **config)))

    def start(self, number: int, tcp_ports: list[int] | None = None) -> None:
        """Start the server of a shard, counted from 0. tcp_ports: those under which it knows the shards."""
        directory = self._directories[number]
        directory.mkdir(parents=True, exist_ok=True)
        replicas = [_REPLICA.format(port) for port in tcp_ports or self._tcp_ports]
        shards = [_SHARD.format(index + 1, replica) for index, replica in enumerate(replicas)]
        clusters = {"replicas": "".join(replicas), "all": "".join(shards), "first": shards[0]}
        ports = {"tcp": self._tcp_ports[number], "http": self._http_ports[number]}
        config = _CONFIG.format(**ports, name=f"{number + 1:02}", **clusters)
        (directory / "config.xml").write_text(config)
        (directory / "users.xml").write_text(_USERS)
        command = [sys.executable, str(_REPOSITORY / "tests/support/listening_engine.py")]
        environment = {**os.environ, "TZ": SERVER_ZONE}
        process = subprocess.Popen(command, cwd=directory, env=environment, stdin=subprocess.PIPE)
        self._processes[number] = process

        def responds() -> bool:
            assert process.poll() is None, "the server has ended"
            with suppress(httpx2.TransportError):
                return bool(self.query(number, "SELECT 1"))
            return False

        eventually(responds)

    def kill(self, number: int) -> None:
        with self._processes.pop(number) as process:
            process.kill()

    def send_signal(self, number: int, signal: int) -> None:
        self._processes[number].send_signal(signal)

    def query(self, number: int, sql: str) -> list[list[str]]:
        """Run a statement on one server, and return the rows as texts."""
        response = self._http.post(f"http://127.0.0.1:{self._http_ports[number]}", content=sql)
        assert response.is_success, response.text
        return [line.split("\t") for line in response.text.splitlines()]

    @contextmanager
    def replicating_schema(self) -> Iterator[None]:
        """Let the changes of tables in this process reach all servers, as in a `Replicated` database."""
        with replicating([self.config_of(number).url for number in self.numbers[1:]]):
            yield
        for number in self.numbers[1:]:
            self._read_shared_tables_from_first(number)

    def reset(self) -> None:
        """Start the servers that were killed, and delete all data and any retention, but not the schema."""
        for number in self.numbers:
            if number not in self._processes:
                self.start(number)
            for database, table in self.query(number, _TABLES_WITH_ROWS):
                if table not in ("schema_migrations", "shards"):
                    self.query(number, f"TRUNCATE TABLE {database}.{table}")
            for row in self.query(number, _TABLES_WITH_TTL):
                if row not in self._tables_with_ttl:
                    self.query(number, f"ALTER TABLE {row[0]} REMOVE TTL")

    def _create_schema(self, target: Path) -> None:
        """Migrate the first server while it stands for all shards, and move its files to `target`."""
        self.start(0, [self._tcp_ports[0]] * len(self.numbers))
        names = [f"{number + 1:02}" for number in range(self._used)]
        self.query(0, f"CREATE DATABASE {DATABASE}")
        self.query(0, f"CREATE DATABASE {SHARD_DATABASE}")
        self.query(0, f"CREATE TABLE {DATABASE}.shards (since DateTime('UTC'), names Array(String)) ORDER BY since")
        self.query(0, f"INSERT INTO {DATABASE}.shards SELECT 0, {names}")
        if self._source:
            command = [sys.executable, "-m", "tests.support.replicating", "migrate", *self.flags]
            environment = os.environ | {"PYTHONPATH": self._source}
            subprocess.run(command, cwd=_REPOSITORY, env=environment, check=True, capture_output=True)
        else:
            with replicating([]), self.open() as store:
                migrate(store)
        self.kill(0)
        shutil.move(self._directories[0] / "data", target)

    def _read_shared_tables_from_first(self, number: int) -> None:
        tables = f"SELECT name FROM system.tables WHERE database = '{DATABASE}' AND engine LIKE '%MergeTree'"
        for (table,) in self.query(0, tables):
            assert ALL_PLACEMENTS[table] is Placement.EVERYWHERE
            columns = ", ".join(row[0] for row in self.query(0, _COLUMNS.format(table)))
            engine = f"Distributed(first, {DATABASE}, {table})"
            self.query(number, f"CREATE OR REPLACE TABLE {DATABASE}.{table} ({columns}) ENGINE = {engine}")
