"""Sending new data to more shards. Stored data stays where it is, because no query relies on its place."""

from spanhouse_storage.cluster import shards
from spanhouse_storage.cluster.ddl import distributed_table
from spanhouse_storage.cluster.placement import sharding_key
from spanhouse_storage.cluster_admin.overview import describe_servers
from spanhouse_storage.errors import SchemaError, StoreError
from spanhouse_storage.schema_changes import change_schema, wait_for_table
from spanhouse_storage.store import Store
from spanhouse_storage.tables import HISTORY, PLACEMENTS, Placement

_KEYED = (Placement.TRACE, Placement.LOG, Placement.SERIES, Placement.WINDOW)
# Rollups compute a window five minutes after its end, at the earliest. So all servers have a new key before it applies.
_KEY_DELAY_SECONDS = 60

_ADD = "INSERT INTO shards SELECT now(), {names:Array(String)}"
_HAS_TABLE = "SELECT 1 FROM system.tables WHERE database = currentDatabase() AND name = 'shards'"
_KEY = r"""
SELECT extract(engine_full, '^Distributed\\(.*\', (.*)\\)$') AS key, toUnixTimestamp(now()) AS now
FROM system.tables WHERE database = currentDatabase() AND name = {table:String}
"""


def count_used_shards(store: Store) -> int:
    """Return how many shards get new data. Raises SchemaError if the cluster was not set up completely."""
    if store.rows(_HAS_TABLE):
        wait_for_table(store, "shards")
        if rows := store.rows(shards.HISTORY):
            return len(rows[-1]["names"])
    raise SchemaError("the cluster has no shards yet; run `spanhouse migrate --store-replicated` with all its servers")


def use_shards(store: Store, count: int) -> None:
    """Let collectors spread new data over the first `count` shards. It is safe to repeat this. Raises StoreError."""
    used = count_used_shards(store)
    store.shards.current(used)  # checks their order
    servers = describe_servers(store)
    names = list(dict.fromkeys(server.shard for server in servers))
    if count < used:
        raise StoreError(f"{used} shards are in use, and their number cannot shrink")
    if count > len(names):
        raise StoreError(f"the cluster has no shard number {count}; add its servers with `spanhouse migrate` first")
    ready = {server.shard for server in servers if server.responds and not server.missing_tables}
    for name in names[used:count]:
        if name not in ready:
            raise StoreError(f"no server of the shard {name} responds and has all tables; see `spanhouse shards`")
    if count > used:
        store.command(_ADD, {"names": names[:count]})
        wait_for_table(store, "shards")
    for table, placement in PLACEMENTS.items():
        if placement in _KEYED:
            _change_key(store, table, sharding_key(table, count))


def _change_key(store: Store, table: str, key: str) -> None:
    """Give a Distributed table a new sharding key. Earlier windows of metrics keep the one that it has now."""
    (current,) = store.rows(_KEY, {"table": table})
    if key in current["key"]:
        return
    if PLACEMENTS[table] is Placement.WINDOW:
        time = HISTORY[table].time
        key = f"if(toUnixTimestamp({time}) < {current['now'] + _KEY_DELAY_SECONDS}, {current['key']}, {key})"
    change_schema(store, f"CREATE OR REPLACE TABLE {distributed_table(table, store.layout, key)}")
