"""Settings of tables that keep merges and deletions from using much more disk space than the limit."""

from spanhouse_storage.damage.table_files import read_definitions
from spanhouse_storage.size_limit.oldest_rows import LIMITED_TABLES
from spanhouse_storage.store import Store
from spanhouse_storage.tables import TABLES

_TABLES = """
SELECT name, splitByString(', ', extract(engine_full, ' SETTINGS (.*)')) AS settings FROM system.tables
WHERE database IN (currentDatabase(), {shard_database:String}) AND engine LIKE '%MergeTree'
"""
# By default, replaced parts stay for eight minutes, in case their replacement is lost in a power failure.
_SYNCS_MERGES = "min_compressed_bytes_to_fsync_after_merge = 1"
_LIFETIME = "old_parts_lifetime"
_CLEAN_UP = {"cleanup_delay_period": 3, "max_cleanup_delay_period": 6, "cleanup_delay_period_random_add": 1}
_MARKER = "max_cleanup_delay_period"
_MAX_PART = "max_bytes_to_merge_at_max_space_in_pool"
_DEFAULT_MAX_PART = 150 << 30


async def limit_parts(store: Store, part_bytes: int) -> None:
    """Limit the size of merged parts of spans and logs, and let ClickHouse remove replaced parts within seconds."""
    for table, current in (await _read_settings(store)).items():
        settings = dict(_CLEAN_UP)
        if not store.layout.is_cluster:  # replicas fetch replaced parts from each other
            settings[_LIFETIME] = 1
        if table in LIMITED_TABLES:
            settings[_MAX_PART] = min(part_bytes, _DEFAULT_MAX_PART)
        if _SYNCS_MERGES in current and (missing := _format(settings) - current):
            await _alter(store, table, f"MODIFY SETTING {', '.join(sorted(missing))}")


async def reset_parts(store: Store) -> None:
    """Undo `limit_parts`. Tables that it has not changed keep the settings of their operator."""
    # ClickHouse would parse all definitions again, which takes ten times as long as this at each start.
    if (engine := store.damage.engine) and not any(_MARKER in sql for sql in read_definitions(engine).values()):
        return
    for table, current in (await _read_settings(store)).items():
        if _format(_CLEAN_UP) <= current:
            await _alter(store, table, f"RESET SETTING {', '.join((*_CLEAN_UP, _LIFETIME, _MAX_PART))}")


async def _read_settings(store: Store) -> dict[str, set[str]]:
    rows = (await store.queries.rows(_TABLES, {"shard_database": store.layout.shard_database})).rows
    return {row["name"]: set(row["settings"]) for row in rows if row["name"] in TABLES}


async def _alter(store: Store, table: str, change: str) -> None:
    await store.queries.execute(f"ALTER TABLE {store.layout.local_table(table)} {change}")


def _format(settings: dict[str, int]) -> set[str]:
    return {f"{name} = {value}" for name, value in settings.items()}
