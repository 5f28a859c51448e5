"""Deletion of the parts whose rows have all expired, which works on a full disk.

ClickHouse applies a new TTL by a mutation, which needs as much free space as each part has. Dropping needs only 1 MiB.
With a period of three days, at noon on January 10, the partitions up to January 6 are dropped as a whole. Of January 7,
only the parts that end before noon go, by their names, because a late insert may add newer rows to that partition.
"""

import logging
from collections.abc import Mapping

from spanhouse_storage.errors import DiskFull, StoreError, is_unknown_part
from spanhouse_storage.retention.ttl_rules import TtlRules
from spanhouse_storage.sql import literal
from spanhouse_storage.store import Store

logger = logging.getLogger(__name__)

# A part has a `max_time` or `max_date` if its table is partitioned by a time, which is then that of the TTL.
# Parts that a TTL has moved to another disk are left to ClickHouse, because that disk may be down.
_EXPIRED = """
WITH
    {periods:Array(Int64)}[indexOf({tables:Array(String)}, table)] AS seconds,
    least(toUnixTimestamp(now()), {now:Int64}) - seconds AS cutoff,
    greatest(toUnixTimestamp(max_time), if(toUInt16(max_date) > 0, toUInt16(max_date) * 86400 + 86399, 0)) AS newest,
    formatDateTime(toDateTime(greatest(cutoff, 0), 'UTC'), '%Y%m%d') AS cutoff_day
SELECT table, partition_id, groupArray(name) AS parts,
    partition_id < left(cutoff_day, length(partition_id)) AND NOT has({moving:Array(String)}, table) AS is_whole
FROM system.parts
WHERE database = currentDatabase() AND active AND rows > 0 AND seconds > 0 AND newest > 0 AND newest < cutoff
    AND (disk_name = 'default' OR NOT has({moving:Array(String)}, table))
GROUP BY table, partition_id ORDER BY partition_id
"""


def drop_expired_parts(store: Store, ttls: Mapping[str, TtlRules], now: int) -> None:
    """Drop what has expired by `now`, in unix seconds, and by the clock of ClickHouse. Errors are logged."""
    if store.layout.is_cluster:  # a statement would reach only one shard
        return
    parameters = {
        "tables": list(ttls),
        "periods": [0 if rules.exempts_rows else rules.seconds for rules in ttls.values()],
        "moving": [table for table, rules in ttls.items() if rules.moves],
        "now": now,
    }
    try:
        for row in store.rows(_EXPIRED, parameters):
            partition = f"PARTITION ID {literal(row['partition_id'])}"
            for target in [partition] if row["is_whole"] else [f"PART {literal(name)}" for name in row["parts"]]:
                _drop(store, f"ALTER TABLE {row['table']} DROP {target} SETTINGS max_partition_size_to_drop = 0")
    except StoreError as error:
        logger.warning("cannot drop the expired data at once, leaving it to ClickHouse: %s", error)


def _drop(store: Store, statement: str) -> None:
    try:
        store.command(statement)
    except DiskFull:  # ClickHouse first writes an empty part in place of the dropped ones
        if store.spare_space is None:
            raise
        store.spare_space.release_if_full()
        store.command(statement)
    except StoreError as error:
        if not is_unknown_part(error):  # a merge has replaced it
            raise
