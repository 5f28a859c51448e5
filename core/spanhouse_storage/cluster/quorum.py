"""The default number of replicas that must have an insert before it counts.

Three replicas always need two. A shard with the replicas A and B needs both, but a restart of B must not stop inserts.
So while B is down or catches up, A alone is enough.

Suppose that B dies with a part that A has not fetched yet. The insert is repeated on A, which knows the token and would
ignore it. Once B is inactive in Keeper, A gives the part up and forgets the token. Only then is A alone enough.
"""

from collections.abc import Sequence
from typing import NamedTuple

from spanhouse_storage.cluster.layout import RESPONDING_SERVERS
from spanhouse_storage.sql import settings_clause

_MAX_LAG_SECONDS = 15  # so short that an insert which timed out waiting for a replica does not wait for it again

WRITABLE_REPLICAS = f"""
SELECT * FROM clusterAllReplicas({{database:String}}, view(
    SELECT getMacro('shard') AS shard, max(delay) AS lag_seconds, sum(is_awaited) AS awaited_parts FROM
    (
        SELECT absolute_delay AS delay, is_readonly, 0 AS is_awaited
        FROM system.replicas WHERE database = {{shards:String}}
        UNION ALL
        SELECT 0, 0, required_quorum > 0 FROM system.replication_queue WHERE database = {{shards:String}}
    )
    HAVING max(is_readonly) = 0))
{settings_clause(RESPONDING_SERVERS)}
"""  # noqa: S608 - a constant


class WritableReplica(NamedTuple):
    """A server that responds and takes inserts. awaited_parts: those of inserts with a quorum that it has to fetch."""

    shard: str
    lag_seconds: int
    awaited_parts: int


def choose_quorum_of_pair(replicas: Sequence[WritableReplica]) -> int:
    """Return the quorum of a shard with two replicas, given those that are writable."""
    match replicas:
        case [first, second] if max(first.lag_seconds, second.lag_seconds) > _MAX_LAG_SECONDS:
            return 1
        case [survivor] if not survivor.awaited_parts:
            return 1
    return 2
