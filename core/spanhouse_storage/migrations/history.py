"""The table `schema_migrations`, which records the version of the schema. Functions raise StoreError."""

from spanhouse_storage.errors import SchemaError
from spanhouse_storage.schema.definitions import SYNC_SETTINGS, materialized_views
from spanhouse_storage.store import Store
from spanhouse_storage.versions import SCHEMA_VERSION
from spanhouse_storage.views.connections import find_disconnected

# Earlier releases read this table too, and refuse to start if it has a version that they do not know.
CREATE_TABLE = f"""CREATE TABLE IF NOT EXISTS schema_migrations
(version UInt32, name String, checksum String, applied_at DateTime('UTC') DEFAULT now())
ENGINE = ReplacingMergeTree(applied_at) ORDER BY version
SETTINGS {SYNC_SETTINGS}
"""
_HAS_TABLE = "SELECT 1 FROM system.tables WHERE database = currentDatabase() AND name = {table:String}"
# The checksum is empty while an upgrade has only begun. Releases up to 0.6.0 have recorded that of their script.
_VERSIONS = "SELECT maxIf(version, checksum != '') AS complete, max(version) AS begun FROM schema_migrations"
_RECORD = """
INSERT INTO schema_migrations (version, name, checksum) SELECT {version:UInt32}, {name:String}, {checksum:String}
"""


def has_table(store: Store, table: str) -> bool:
    return bool(store.rows(_HAS_TABLE, {"table": table}))


def read_version(store: Store) -> int:
    """Return the last complete version of the schema, or 0. Raises SchemaError if a newer Spanhouse has used it."""
    if not has_table(store, "schema_migrations"):
        return 0
    (versions,) = store.rows(_VERSIONS)
    if versions["begun"] > SCHEMA_VERSION:
        raise SchemaError(
            f"the database schema has version {versions['begun']}, but this Spanhouse supports versions up to "
            f"{SCHEMA_VERSION}: use a newer Spanhouse, or restore a backup from before the upgrade"
        )
    return int(versions["complete"])


def record_version(store: Store, version: int, name: str, *, is_complete: bool = True) -> None:
    store.command(_RECORD, {"version": version, "name": name, "checksum": "complete" if is_complete else ""})


def check_schema(store: Store, *, checks_views: bool = True) -> None:
    """Raise SchemaError unless the database has the schema of this version of Spanhouse.

    checks_views: whether its materialized views must be connected too. A user who only reads may not see them.
    """
    if not (version := read_version(store)):
        or_collector = "" if store.layout.is_cluster else " or start a collector on it"
        raise SchemaError(f"the database has no Spanhouse schema yet; run `spanhouse migrate`{or_collector}")
    if version < SCHEMA_VERSION:
        raise SchemaError(
            f"the database schema is older than this Spanhouse: it has version {version} instead of {SCHEMA_VERSION}; "
            "stop the processes of the earlier version, and run `spanhouse migrate`"
        )
    if checks_views and (disconnected := find_disconnected(store, materialized_views(), must_exist=False)):
        raise SchemaError(
            f"the materialized views {', '.join(disconnected)} receive no inserts, so data is lost; run `spanhouse "
            "migrate`"
        )
