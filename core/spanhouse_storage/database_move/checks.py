"""Conditions for moving a database. All functions raise StoreError."""

import time
from collections.abc import Callable

from spanhouse_storage.database_move.partitions import STAGING_PREFIX
from spanhouse_storage.errors import SchemaError, StoreError
from spanhouse_storage.sql import identifier
from spanhouse_storage.store import Store
from spanhouse_storage.tables import PLACEMENTS
from spanhouse_storage.versions import SCHEMA_VERSION

QUIET_SECONDS = 10
"""Time without inserts after which no process uses the old database. Running ones renew a lease more often."""

_ENGINE = """
SELECT engine FROM system.tables WHERE database = {old:String} AND name = 'schema_migrations'
"""
_VERSION = "SELECT maxIf(version, checksum != '') AS version FROM {old:Identifier}.schema_migrations"
_LAST_INSERT = """
SELECT argMax(table, modification_time) AS last_table, toUnixTimestamp(max(modification_time)) AS time,
    toUnixTimestamp(now()) AS now
FROM system.parts WHERE database = {old:String} AND table IN {tables:Array(String)} AND level = 0
"""
_STATEMENTS = """
SELECT 1 FROM system.processes WHERE query_id != queryID() AND position(query, {staging:String}) > 0
"""


def require_source(store: Store, old: str) -> None:
    """Check that the server has a plain database with the same schema as the cluster."""
    if not store.layout.is_cluster:
        raise StoreError(
            f"the database {store.layout.database!r} is not that of a cluster; create one with `spanhouse migrate "
            "--store-replicated` and another --store-database"
        )
    tables = store.rows(_ENGINE, {"old": old})
    if not tables:
        raise SchemaError(f"this server has no Spanhouse database {old!r}; --store must be the server that has it")
    if old == store.layout.database or tables[0]["engine"].startswith("Replicated"):
        raise StoreError(f"the database {old!r} is already that of a cluster")
    version = store.rows(_VERSION, {"old": old})[0]["version"]
    if version > SCHEMA_VERSION:
        raise SchemaError(f"the database {old!r} has the schema of a newer Spanhouse; move it with that version")
    if version < SCHEMA_VERSION:
        raise SchemaError(
            f"the database {old!r} has an older schema; update it first with `spanhouse migrate --no-store-replicated "
            f"--store-database {old}`"
        )


def require_no_writers(store: Store, old: str) -> None:
    """Check that nothing is inserted into the old database, which takes up to QUIET_SECONDS."""
    parameters = {"old": old, "tables": list(PLACEMENTS)}
    (before,) = store.rows(_LAST_INSERT, parameters)
    time.sleep(min(QUIET_SECONDS, max(0, before["time"] + QUIET_SECONDS - before["now"])))
    (after,) = store.rows(_LAST_INSERT, parameters)
    if after["time"] > before["time"]:
        raise StoreError(
            f"a process still writes to {old}.{after['last_table']}; stop all collectors and query services that use "
            "the old database"
        )


def wait_for_earlier_statements(store: Store, old: str, while_waiting: Callable[[], None]) -> None:
    """Block until the server has finished the statements of a run that was killed."""
    while store.rows(_STATEMENTS, {"staging": f"{identifier(old)}.{STAGING_PREFIX}"}):
        while_waiting()
        time.sleep(0.2)
