"""Checks and preparation of the database that gets the data. All functions block, and raise StoreError."""

# ruff: noqa: S608 - only names are inserted into statements

from collections.abc import Callable, Sequence
from contextlib import closing
from itertools import product

from spanhouse_storage.cluster.layout import without_views
from spanhouse_storage.cluster_admin.servers import join_servers, require_shared_tables
from spanhouse_storage.config import ServerConfig, StoreConfig
from spanhouse_storage.errors import StoreError
from spanhouse_storage.migrations import migrate
from spanhouse_storage.schema_changes import change_schema, wait_for_table
from spanhouse_storage.sql import settings_clause
from spanhouse_storage.store import Store, open_store
from spanhouse_storage.tables import HISTORY, STATE

_TABLES = "SELECT name FROM system.tables WHERE database = currentDatabase() AND name IN {names:Array(String)}"
# No tenant has an empty name. So nobody reads this row, but a view would pass it on to `red_1h`.
_PROBE = "INSERT INTO red_1m (tenant, minute) {} VALUES ('', now())"


def create_target(config: ServerConfig, urls: Sequence[str], report: Callable[[str], None]) -> None:
    """Create the schema, unless the database cannot take the data. urls: of all servers of a cluster."""
    if config.is_replicated:
        join_servers(config, urls, report)
    with closing(open_store(StoreConfig(engine=config), create_database=True)) as target:
        require_empty(target)
        migrate(target)
        if target.layout.is_cluster:
            require_shared_tables(target)
        _require_privileges(target)
        _require_silent_views(target)


def require_empty(target: Store) -> None:
    for table in [row["name"] for row in target.rows(_TABLES, {"names": [*STATE, *HISTORY]})]:
        condition = "tenant != ''" if table == "red_1m" else "true"  # see `_PROBE`
        if target.rows(f"SELECT 1 FROM {table} WHERE {condition} LIMIT 1"):
            raise StoreError(
                f"the database {target.layout.database!r} has data of another Spanhouse, such as in its table {table}; "
                "choose an empty one with --store-database"
            )


def delete_state(target: Store) -> None:
    """Delete what an interrupted switch has copied. The embedded engine may have changed it since."""
    for table in STATE:
        change_schema(target, f"TRUNCATE TABLE {table}")


def _require_privileges(target: Store) -> None:
    """Try the kinds of statements that migrations do not use."""
    change_schema(target, "TRUNCATE TABLE edge_progress")
    change_schema(target, "ALTER TABLE edge_progress DELETE WHERE id = 0")


def _require_silent_views(target: Store) -> None:
    """Try each shard, also over the network: ClickHouse does not pass all settings on to other servers."""
    for shard, is_local in product(target.shards.current(), (0, 1)):
        route = {**shard.insert_settings, "prefer_localhost_replica": is_local} if target.layout.is_cluster else {}
        target.command(_PROBE.format(settings_clause({**without_views(target.layout, "red_1m"), **route})))
    wait_for_table(target, "red_1h")
    if target.rows("SELECT 1 FROM red_1h LIMIT 1"):
        raise StoreError(
            "this ClickHouse runs materialized views in spite of `additional_table_filters`, so copied spans would be "
            "counted twice; update it, and drop the database"
        )
