"""The shards that receive new data. The table `shards` has a row for each time at which their number grew."""

import logging
import threading
import time
from collections.abc import Callable, Sequence
from typing import NamedTuple

from clickhouse_connect.driver.client import Client
from clickhouse_connect.driver.exceptions import ClickHouseError

from spanhouse_storage.cluster.layout import Layout
from spanhouse_storage.errors import SchemaError, StoreUnavailable, query_error

logger = logging.getLogger(__name__)

REFRESH_SECONDS = 10.0
_INSERT_TIMEOUT = 40  # seconds after which a replica that hangs is given up, and the retry takes another
_MIN_REPLICAS_FOR_QUORUM = 3  # with two, a quorum would stop inserts at each restart of a server

HISTORY = "SELECT toUnixTimestamp(min(since)) AS start, names FROM shards GROUP BY names ORDER BY length(names)"
PRESENT = """
SELECT any(if(database_shard_name = '', shard_name, database_shard_name)) AS name, count() AS replicas
FROM system.clusters WHERE cluster = {cluster:String} GROUP BY shard_num ORDER BY shard_num
"""


class Shard(NamedTuple):
    """A shard of a cluster. number: counted from 0. quorum: replicas that must have an insert before it counts."""

    number: int = 0
    name: str = ""
    quorum: int = 1

    @property
    def insert_settings(self) -> dict[str, int]:
        return {
            "insert_shard_id": self.number + 1,
            "insert_quorum": self.quorum if self.quorum > 1 else 0,
            "send_timeout": _INSERT_TIMEOUT,
            "receive_timeout": _INSERT_TIMEOUT,
        }


class ShardMap:
    """Follows the shards that are in use, for any thread. quorum: None to choose it by the number of replicas."""

    def __init__(self, open_client: Callable[[], Client], layout: Layout, quorum: int | None) -> None:
        self._open_client = open_client
        self._layout = layout
        self._quorum = quorum
        self._client: Client | None = None
        self._lock = threading.Lock()
        self._shards: list[Shard] = []
        self._expiry = 0.0

    def current(self, at_least: int = 1) -> list[Shard]:
        """Return the shards, or the last known ones if ClickHouse is unavailable. Raises StoreError.

        at_least: number of shards that is known to be in use. A lagging replica may not show them all.
        """
        if not self._layout.is_cluster:
            return [Shard()]
        with self._lock:
            if time.monotonic() >= self._expiry or len(self._shards) < at_least:
                try:
                    self._shards = max(self._read(), self._shards, key=len)
                except StoreUnavailable as error:
                    if len(self._shards) < at_least:
                        raise
                    logger.debug("cannot read the shards, using the last known ones: %s", error)
                self._expiry = time.monotonic() + REFRESH_SECONDS
            if len(self._shards) < at_least:
                raise StoreUnavailable(f"data is for {at_least} shards, but the cluster uses {len(self._shards)}")
            return self._shards

    def close(self) -> None:
        if self._client is not None:
            self._client.close()

    def _read(self) -> list[Shard]:
        try:
            self._client = self._client or self._open_client()
            history = self._client.query(HISTORY).result_rows
            present = self._client.query(PRESENT, {"cluster": self._layout.shard_database}).result_rows
        except ClickHouseError as error:
            raise query_error(error) from error
        if not history or not present:
            raise StoreUnavailable("the server does not know the shards yet; run `spanhouse migrate` with its address")
        used = history[-1][1]
        require_order(used, [name for name, _ in present])
        return [
            Shard(number, name, self._quorum or (2 if replicas >= _MIN_REPLICAS_FOR_QUORUM else 1))
            for number, (name, replicas) in enumerate(present[: len(used)])
        ]


def require_order(used: Sequence[str], present: Sequence[str]) -> None:
    """Raise SchemaError unless the used shards come first. Inserts name a shard by its position."""
    if list(present[: len(used)]) != list(used):
        raise SchemaError(
            f"the shards {', '.join(used)} have data, but the cluster has the shards {', '.join(present)}: restore the "
            "missing ones, and give new ones names that sort last"
        )
