"""The volume of a ClickHouse server, such as a bucket of S3, to which old spans and logs move.

The indexes of traces and words stay local, so that a lookup reads only the cold parts that have its result.
"""

from dataclasses import replace

from spanhouse_storage.config import ColdStorage
from spanhouse_storage.errors import StoreError, is_denied
from spanhouse_storage.retention.ttl_rules import TtlRules
from spanhouse_storage.sql import literal
from spanhouse_storage.store import Store
from spanhouse_storage.tables import TTLS

COLD_TABLES = ("spans_v2", "logs")

# Each server returns one row, also if it lacks the policy.
_VOLUMES = """
SELECT hostName() AS server, groupArray((volume_name, volume_priority, disks, perform_ttl_move_on_insert)) AS volumes
FROM system.storage_policies WHERE policy_name = {policy}
"""


def check_cold_storage(store: Store, cold: ColdStorage) -> None:
    """Raise StoreError unless each server has a suitable volume. Record its disks in the store."""
    sql = store.layout.on_each_server(_VOLUMES.format(policy=literal(cold.policy)))
    try:
        servers = store.rows(sql)
    except StoreError as error:
        if not is_denied(error):
            raise
        raise StoreError("cold_storage_policy needs GRANT SELECT ON system.storage_policies for store_user") from error
    cold_disks = set()
    for server in servers:
        volumes = {name: details for name, *details in server["volumes"]}
        policy = f"the storage policy {cold.policy!r} of the ClickHouse server {server['server']}"
        if not volumes:
            raise StoreError(f"{policy} does not exist (cold_storage_policy)")
        if cold.volume not in volumes:
            raise StoreError(f"{policy} has no volume {cold.volume!r} (cold_volume), only {', '.join(volumes)}")
        priority, disks, moves_on_insert = volumes[cold.volume]
        if priority == min(details[0] for details in volumes.values()):
            raise StoreError(f"{cold.volume!r} is the first volume of {policy}, so it would get all new data")
        if moves_on_insert:
            raise StoreError(
                f"set perform_ttl_move_on_insert to false for the volume {cold.volume!r} in {policy}; otherwise one "
                "old span stops all inserts while that volume is down"
            )
        cold_disks.update(disks)
    store.cold_disks = tuple(sorted(cold_disks))


def with_move_rule(table: str, rules: TtlRules, cold: ColdStorage) -> TtlRules:
    """Return the rules of a table with the move to the cold volume, in place of an earlier move to that volume."""
    destination = f" TO VOLUME {literal(cold.volume)}"
    move = f"{TTLS[table].time} + toIntervalSecond({cold.after}){destination}"
    return replace(rules, others=(*(rule for rule in rules.others if not rule.endswith(destination)), move))
