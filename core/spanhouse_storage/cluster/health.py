"""The state of the servers of a cluster."""

import re
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import Any

from clickhouse_connect.driver.client import Client
from clickhouse_connect.driver.exceptions import ClickHouseError

from spanhouse_storage.cluster.layout import RESPONDING_SERVERS, Layout
from spanhouse_storage.errors import ShardUnavailable, StoreError
from spanhouse_storage.sql import settings_clause

type Read = Callable[[str, dict[str, str]], Awaitable[list[dict[str, Any]]]]
"""Runs a query with bound values, and returns its rows."""

_MEMBERS = """
SELECT if(database_shard_name = '', shard_name, database_shard_name) AS shard,
    if(database_replica_name = '', host_name, database_replica_name) AS replica, host_name, host_address, port
FROM system.clusters WHERE cluster = {shards:String} ORDER BY shard, replica
"""
# A read-only table does not know its lag. These columns need no request to Keeper.
_STATES = f"""
SELECT * FROM clusterAllReplicas({{database:String}}, view(
    SELECT getMacro('shard') AS shard, getMacro('replica') AS replica,
        maxIf(absolute_delay, NOT is_readonly) AS lag_seconds, countIf(is_readonly) AS readonly_tables
    FROM system.replicas WHERE database IN ({{database:String}}, {{shards:String}})))
{settings_clause(RESPONDING_SERVERS)}
"""  # noqa: S608 - a constant


@dataclass(frozen=True, slots=True)
class Replica:
    """A server of a cluster. The numbers are None if it is down.

    lag_seconds: age of the oldest insert that it lacks. readonly_tables: tables without a connection to Keeper.
    """

    shard: str
    replica: str
    lag_seconds: int | None = None
    readonly_tables: int | None = None

    @property
    def is_up(self) -> bool:
        return self.lag_seconds is not None


async def read_replicas(read: Read, layout: Layout) -> list[Replica]:
    """Return all servers of a cluster in the order of their names. Raises StoreError."""
    names = {"database": layout.database, "shards": layout.shard_database}
    members = [(row["shard"], row["replica"]) for row in await read(_MEMBERS, names)]
    states = {(row["shard"], row["replica"]): Replica(**row) for row in await read(_STATES, names)}
    return [states.get(member, Replica(*member)) for member in members]


def find_shard_error(replicas: Sequence[Replica]) -> ShardUnavailable | None:
    """Return the error of queries if no replica of a shard is up."""
    shards = {replica.shard for replica in replicas} - {replica.shard for replica in replicas if replica.is_up}
    if not shards:
        return None
    return _shard_down(min(shards), [replica.replica for replica in replicas if replica.shard == min(shards)])


def shard_error(client: Client, layout: Layout, error: ClickHouseError) -> ShardUnavailable:
    """Return an error with the name of the shard. ClickHouse only gives the addresses that it has tried."""
    with suppress(ClickHouseError, StoreError):
        members = client.query(_MEMBERS, {"shards": layout.shard_database}).named_results()
        failed = [member for member in members if _is_mentioned(member, str(error))]
        if len({member["shard"] for member in failed}) == 1:
            return _shard_down(failed[0]["shard"], [member["replica"] for member in failed])
    return ShardUnavailable(str(error))


def _shard_down(shard: str, replicas: Sequence[str]) -> ShardUnavailable:
    return ShardUnavailable(f"the shard {shard} is down: no replica responds ({', '.join(replicas)})")


def _is_mentioned(member: dict[str, Any], message: str) -> bool:
    hosts = "|".join(re.escape(host) for host in (member["host_name"], member["host_address"]) if host)
    return re.search(rf"(?<![\w.-])({hosts})\]?:{member['port']}\b", message) is not None
