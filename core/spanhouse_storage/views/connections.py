"""Whether materialized views are connected: ClickHouse only passes inserts to the dependencies of a table."""

import time
from collections.abc import Collection

from spanhouse_storage.cluster.layout import Layout
from spanhouse_storage.errors import SchemaError, StoreError, StoreUnavailable
from spanhouse_storage.schema_changes import change_schema
from spanhouse_storage.store import Store

_CHANGE_SECONDS = 0.5  # a view that another process creates or changes is disconnected for a moment
_TABLES = """
SELECT name, engine = 'MaterializedView' AS is_view, dependencies_table AS dependencies FROM system.tables
WHERE database IN (currentDatabase(), {shard_database:String})
"""


def read_connections(store: Store) -> dict[str, bool]:
    """Return the materialized views of the database, and whether each is connected."""
    tables = store.rows(_TABLES, {"shard_database": store.layout.shard_database})
    dependencies = {view for table in tables for view in table["dependencies"]}
    return {table["name"]: table["name"] in dependencies for table in tables if table["is_view"]}


def find_disconnected(store: Store, views: Collection[str], *, must_exist: bool = True) -> list[str]:
    """Return those of some views that receive no inserts. must_exist: whether to include detached and missing ones."""
    for pause in (0, _CHANGE_SECONDS):
        if views:
            time.sleep(pause)
            connections = read_connections(store)
            views = [view for view in views if not connections.get(view, not must_exist)]
    return sorted(views)


def _reload_statements(layout: Layout, view: str) -> list[str]:
    """Return the statements that load a view again. The first one repairs an interrupted attempt."""
    name = layout.local_table(view)
    attach, mode = f"ATTACH TABLE IF NOT EXISTS {name}", "PERMANENTLY SYNC" if layout.is_cluster else "SYNC"
    return [attach, f"DETACH TABLE {name} {mode}", attach]


def connect(store: Store, views: Collection[str]) -> None:
    """Connect views that are disconnected. Raises SchemaError if that fails."""
    reason = ""
    for view in views:
        try:
            for statement in _reload_statements(store.layout, view):
                change_schema(store, statement)
        except StoreUnavailable:
            raise
        except StoreError as error:
            reason = f" ({error})"
    if remaining := find_disconnected(store, views):
        raise SchemaError(
            f"the materialized views {', '.join(remaining)} are missing or receive no inserts, so data would be lost; "
            f"restart ClickHouse, or create them again if they were dropped{reason}"
        )
