"""Connection to a ClickHouse server over HTTP."""

import logging
import math
import socket
import threading
import warnings
import zlib
from contextlib import closing
from urllib.parse import urlsplit

import clickhouse_connect
from clickhouse_connect.driver.client import Client
from clickhouse_connect.driver.exceptions import ClickHouseError
from clickhouse_connect.driver.httputil import get_pool_manager_options
from urllib3 import PoolManager

from spanhouse_storage.cluster.layout import RESPONDING_SERVERS, Layout, read_layout
from spanhouse_storage.cluster.watchdog import Watchdog
from spanhouse_storage.config import QueryLimits, ServerConfig
from spanhouse_storage.engine.client_settings import STATEMENT_SETTINGS, workarounds
from spanhouse_storage.engine.interface import OTLP_PROTO, Settings
from spanhouse_storage.engine.kill import ignore_idle_kills
from spanhouse_storage.engine.transport import Transport
from spanhouse_storage.engine.user_profile import WHOLE_RESULTS, UserProfile
from spanhouse_storage.errors import SchemaError, StoreError, is_unknown_database, is_unsupported, open_error
from spanhouse_storage.sql import identifier
from spanhouse_storage.versions import parse_version, warning_for_version

logger = logging.getLogger(__name__)

MIN_VERSION = (25, 10)  # has the features of the schema and of inserts; the oldest tested version is 26.1
MIN_CLUSTER_VERSION = (26, 3)  # has `internal_replication` for databases, and the final form of deduplication
_RECEIVE_TIMEOUT = 300
_CHUNK_BYTES = 1 << 20
# Servers check the time limit of a query only now and then.
_TIME_LIMIT_MARGIN = 60
# Detects a vanished server much earlier than the timeout of a slow one.
_TCP_TIMEOUT_MS = 30_000
_VERSIONS = "SELECT * FROM clusterAllReplicas({cluster:String}, view(SELECT getMacro('replica'), version()))"


def receive_timeout(limits: QueryLimits) -> int:
    """Return how many seconds to wait for a response, which is longer than any query with these limits takes."""
    return max(_RECEIVE_TIMEOUT, math.ceil(limits.seconds) + _TIME_LIMIT_MARGIN)


def require_version(version: str, server: str, minimum: tuple[int, int]) -> None:
    if parse_version(version) < minimum:
        needed = ".".join(map(str, minimum))
        raise StoreError(f"ClickHouse {version} at {server} is too old: Spanhouse needs {needed} or later")


class ServerEngine:
    """ClickHouse server that is used over HTTP. Raises ValueError for an invalid URL.

    receive_timeout: seconds without data after which a request fails.
    """

    def __init__(self, config: ServerConfig, receive_timeout: int = _RECEIVE_TIMEOUT) -> None:
        url = urlsplit(config.url)
        if url.scheme not in ("http", "https") or not url.hostname:
            raise ValueError(f"store URL {config.url!r}: expected http://host:8123 or https://host:8443")
        if url.username is not None or url.password is not None:
            raise ValueError(f"store URL for {url.hostname}: user and password must be set separately")
        self.layout = Layout(config.database)
        self._config = config
        self._secure = url.scheme == "https"
        self._host = url.hostname
        self._port = url.port or (8443 if self._secure else 8123)
        if not config.verify:  # selected by the operator, so no warning for each connection
            warnings.filterwarnings("ignore", message="Unverified HTTPS request")
        self._receive_timeout = receive_timeout
        self._pool_options = get_pool_manager_options(
            ca_cert=str(config.ca_cert) if config.ca_cert else None,
            verify=config.verify,
            maxsize=16,
            socket_options=_socket_options(),
        )
        self._pool = Transport(**self._pool_options)
        self._profile: UserProfile | None = None
        self._profile_lock = threading.Lock()

    def require_database(self, *, create: bool) -> None:
        """Check that the ClickHouse server is recent enough, and that it has the database, or create it.

        Raises SchemaError for a missing database, StoreUnavailable if the server does not respond, and StoreError if it
        denies access, forbids a needed setting or is too old.
        """
        try:
            self._read_layout()
            try:
                self._open(None).close()
            except ClickHouseError as error:
                if not is_unknown_database(error):
                    raise
                self._create_database(create)
        except ClickHouseError as error:
            raise open_error(error, self._config.url) from error
        self.require(STATEMENT_SETTINGS)
        if self._config.is_replicated and not self.layout.is_cluster:
            raise StoreError(
                f"`store_replicated` is set, but the database {self._config.database!r} at {self._config.url} is not "
                "replicated; `spanhouse promote --from-database` moves its data to one that is"
            )

    def client(self, settings: Settings | None = None) -> Client:
        try:
            client = self._open(settings)
        except ClickHouseError as error:
            raise open_error(error, self._config.url) from error
        ignore_idle_kills(client)
        return client

    def fit(self, settings: Settings) -> Settings:
        return self._profile.fit(settings) if self._profile else settings

    def require(self, settings: Settings) -> None:
        try:
            with closing(self._open(None, database="")) as client:
                self._follow_profile().require(client, settings)
        except ClickHouseError as error:
            raise open_error(error, self._config.url) from error

    def protobuf(self, message: str) -> Settings:
        # A server keeps the messages of all schemas in one namespace, so each version needs a package of its own.
        schema = OTLP_PROTO.read_text("utf-8")
        return {  # with the whole schema, so that the server needs no files
            "format_schema_source": "string",
            "format_schema": f"{schema}package otlp_{zlib.crc32(schema.encode()):08x};\n",
            "format_schema_message_name": message,
        }

    def insert_block(self, client: Client, table: str, block: bytes, token: str) -> None:
        client.raw_insert(table, insert_block=block, settings={"insert_deduplication_token": token}, fmt="Native")

    def close(self) -> None:
        if self._pool.watchdog:
            self._pool.watchdog.close()
        self._pool.clear()

    def _follow_profile(self) -> UserProfile:
        """Read the user's profile once, and let all later requests override it. Raises ClickHouseError, StoreError."""
        with self._profile_lock:
            if self._profile is None:
                with closing(self._connect_without_profile()) as client:
                    profile = UserProfile(client, self._config)
                    version = parse_version(str(client.server_version))
                    self._pool.use_settings(profile.choose_overrides(client, workarounds(version)))
                self._profile = profile
            return self._profile

    def _connect_without_profile(self) -> Client:
        """Connect before the profile is known, which may limit the results that the driver needs for this."""
        self._pool.use_settings(WHOLE_RESULTS)
        try:
            return self._connect({}, database="")
        except ClickHouseError as error:
            if not is_unsupported(error):
                raise
        finally:
            self._pool.use_settings({})
        return self._connect({}, database="")

    def _watch_servers(self) -> None:
        self._pool.watchdog = self._pool.watchdog or Watchdog(PoolManager(**self._pool_options), self._config.database)

    def _read_layout(self) -> None:
        """Find out whether the database is that of a cluster, and check the versions of its servers."""
        if self._config.is_replicated:
            self._watch_servers()
        with closing(self._open(None, database="")) as client:
            minimum = MIN_CLUSTER_VERSION if self._config.is_replicated else MIN_VERSION
            require_version(str(client.server_version), self._config.url, minimum)
            if warning := warning_for_version(str(client.server_version)):
                logger.warning("%s", warning)
            self.layout = read_layout(client, self._config.database)
            if self.layout.is_cluster:
                self._watch_servers()
                servers = client.query(_VERSIONS, {"cluster": self.layout.database}, dict(RESPONDING_SERVERS))
                for replica, version in servers.result_rows:
                    require_version(version, f"the replica {replica}", MIN_CLUSTER_VERSION)

    def _create_database(self, create: bool) -> None:
        name = self._config.database
        if self._config.is_replicated:
            raise SchemaError(
                f"the server at {self._config.url} has no database {name!r}; run `spanhouse migrate "
                "--store-replicated` with a --store for each server of the cluster"
            )
        if not create:
            raise SchemaError(
                f"the server at {self._config.url} has no database {name!r}, so there is no Spanhouse schema yet; run "
                "`spanhouse migrate` or start a collector on it"
            )
        with closing(self._open(None, database="")) as client:
            client.command(f"CREATE DATABASE IF NOT EXISTS {identifier(name)}")

    def _open(self, settings: Settings | None, database: str | None = None) -> Client:
        allowed_settings = self._follow_profile().fit({**self.layout.client_settings, **(settings or {})})
        return self._connect(allowed_settings, self._config.database if database is None else database)

    def _connect(self, settings: Settings, database: str) -> Client:
        return clickhouse_connect.get_client(
            interface="https" if self._secure else "http",
            host=self._host,
            port=self._port,
            username=self._config.user,
            password=self._config.password,
            database=database,
            settings=dict(settings),
            pool_mgr=self._pool,
            connect_timeout=self._config.connect_timeout,
            send_receive_timeout=self._receive_timeout,
            autogenerate_session_id=False,
        )


def _socket_options() -> list[tuple[int, int, int]]:
    """Return socket options with a timeout for unacknowledged data, if the system supports it.

    It also applies to keep-alive probes, several of which must fit into it.
    """
    options: list[tuple[int, int, int]] = get_pool_manager_options(keep_idle=10, keep_interval=5)["socket_options"]
    if hasattr(socket, "TCP_USER_TIMEOUT"):
        options.append((socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT, _TCP_TIMEOUT_MS))
    return options
