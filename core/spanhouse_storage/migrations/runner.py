"""Brings a database to the schema of this version: creates it, or applies the migrations that it lacks.

A migration is a numbered script in `scripts/`, such as `0036_request_classes.sql`, and may have steps in Python that
run before its script. Both are idempotent, so a migration that was interrupted runs again. They change only tables:
the materialized views are dropped first, and all views are created anew at the end.
"""

import asyncio
import logging
import re
from collections.abc import Awaitable, Callable, Sequence
from contextlib import AsyncExitStack, closing
from dataclasses import dataclass
from importlib.resources import files

from spanhouse_storage.cluster.placement import is_sharded
from spanhouse_storage.config import Retention
from spanhouse_storage.damage.table_files import require_definitions
from spanhouse_storage.errors import SchemaError
from spanhouse_storage.leases.keepers import LEASE_LIMITS, holding
from spanhouse_storage.migrations import exclusion, history, one_layout
from spanhouse_storage.migrations.former_tables import ALL_PLACEMENTS, INGEST_INPUTS, INGEST_VIEWS
from spanhouse_storage.migrations.preconditions import require_privileges
from spanhouse_storage.migrations.upgrade import Report, Upgrade, change_tables
from spanhouse_storage.retention.periods import ttl_clauses
from spanhouse_storage.schema.definitions import materialized_views, table_statements, view_statements
from spanhouse_storage.schema_changes import wait_for_table
from spanhouse_storage.sql import statements
from spanhouse_storage.store import Store
from spanhouse_storage.tables import TABLES
from spanhouse_storage.versions import SCHEMA_VERSION
from spanhouse_storage.views.repair import connect_views, repair_views, skip_comparison

logger = logging.getLogger(__name__)

type Step = Callable[[Upgrade], Awaitable[None]]

_FIRST_RELEASED_VERSION = 5
_CHECKS: dict[int, Step] = {43: one_layout.check}
"""These run before any migration changes the database."""
_STEPS: dict[int, Sequence[Step]] = {43: one_layout.STEPS}

_KEY_CHANGE = re.compile(r"^ALTER TABLE (\w+).*MODIFY ORDER BY \((.*)\)", re.DOTALL | re.MULTILINE)
_LONGER_KEY = """
SELECT 1 FROM system.tables
WHERE database = {database:String} AND name = {table:String} AND startsWith(sorting_key, concat({key:String}, ', '))
"""


@dataclass(frozen=True, slots=True)
class Migration:
    version: int
    name: str
    script: str


def list_migrations() -> list[Migration]:
    scripts = sorted((files(__package__) / "scripts").iterdir(), key=lambda file: file.name)
    return [Migration(int(file.name[:4]), file.name[5:-4], file.read_text("utf-8")) for file in scripts]


def migrate(store: Store, *, retention: Retention | None = None, report: Report = logger.info) -> int:
    """Give a database the current schema, and return its former version: 0 for a new one. Also repair its views.

    Blocks, and raises StoreError. Several processes may call this at the same time, except on a new cluster.
    retention: new embedded tables get it at once, which leaves less to do for `apply_retention`.
    """
    version = _find_version(store)
    if not version:
        _create_schema(store, retention if store.is_embedded else None)
    elif version < SCHEMA_VERSION:
        asyncio.run(_upgrade(store, version, report))
    wait_for_table(store, "schema_migrations")
    if store.damage.engine:
        require_definitions(store.damage.engine, {*TABLES, *materialized_views()} - {"shards"})
    repair_views(store)
    return version


def _find_version(store: Store) -> int:
    """Return the version of the schema. If its records were lost, return one from which migrations can run again."""
    wait_for_table(store, "schema_migrations")
    version = history.read_version(store)
    if 0 < version < _FIRST_RELEASED_VERSION:
        raise SchemaError(f"the database schema has version {version}, which no release of Spanhouse has used")
    if history.has_table(store, "spans"):  # until the end of migration 43
        return max(version, _FIRST_RELEASED_VERSION)
    return max(version, 42) if version else 0


def _create_schema(store: Store, retention: Retention | None) -> None:
    tables = table_statements(ttl_clauses(retention) if retention else {})
    for statement in (history.CREATE_TABLE, *tables.values(), *view_statements()):
        change_tables(store, statement)
    skip_comparison(store)
    history.record_version(store, SCHEMA_VERSION, "created")


async def _upgrade(store: Store, version: int, report: Report) -> None:
    upgrade = Upgrade(store, version, report)
    async with AsyncExitStack() as stack:
        stack.enter_context(closing(upgrade.pool))
        if not store.is_embedded:
            await require_privileges(upgrade)
            await _become_only_process(upgrade, stack)
        pending = [migration for migration in list_migrations() if migration.version > upgrade.version]
        if not pending:  # another process has applied them meanwhile
            return
        for migration in pending:
            if check := _CHECKS.get(migration.version):
                await check(upgrade)
        report(f"migrating the database schema from version {upgrade.version} to {SCHEMA_VERSION}")
        await _stop_inserts(upgrade)
        for migration in pending:
            await _apply(upgrade, migration)
        if not store.is_embedded:  # for the tables that the migrations have created
            await exclusion.shut_out_older_processes(upgrade)
        for statement in view_statements():
            await upgrade.change(statement)
        history.record_version(store, SCHEMA_VERSION, pending[-1].name)


async def _become_only_process(upgrade: Upgrade, stack: AsyncExitStack) -> None:
    """Wait until no other process migrates, and read the version again."""
    store = upgrade.store
    await upgrade.change(table_statements({})["leases"])  # the first release has none
    pool = stack.enter_context(closing(store.open_pool(2, LEASE_LIMITS)))
    lease = await stack.enter_async_context(
        holding(pool, exclusion.LEASE, lambda: upgrade.report("waiting for the migration by another process"))
    )
    upgrade.is_exclusive = lambda: lease.is_leading
    upgrade.version = await asyncio.to_thread(_find_version, store)
    if upgrade.version < SCHEMA_VERSION:
        await exclusion.require_no_other_process(upgrade)


async def _stop_inserts(upgrade: Upgrade) -> None:
    """Keep earlier versions from starting and from writing, and drop the materialized views."""
    store = upgrade.store
    await upgrade.change(history.CREATE_TABLE)
    history.record_version(store, SCHEMA_VERSION, "begun", is_complete=False)
    # This records the views that were disconnected, whose gaps are filled after the migration.
    await asyncio.to_thread(connect_views, store, must_exist=False)
    for table in INGEST_INPUTS:
        await upgrade.change(f"DROP TABLE IF EXISTS {table}")
    if not store.is_embedded:
        await exclusion.shut_out_older_processes(upgrade)
    for view in (*INGEST_VIEWS, *materialized_views()):
        await upgrade.change(f"DROP VIEW IF EXISTS {view}")


async def _apply(upgrade: Upgrade, migration: Migration) -> None:
    for step in _STEPS.get(migration.version, ()):
        await step(upgrade)
    for statement in statements(migration.script):
        if not await _would_shorten_key(upgrade, statement):
            await upgrade.change(statement)
    if migration.version < SCHEMA_VERSION:  # the last one is complete with the views
        history.record_version(upgrade.store, migration.version, migration.name)


async def _would_shorten_key(upgrade: Upgrade, statement: str) -> bool:
    """Return whether a later migration has extended the key that a statement sets, before its record was lost.

    Rows with different keys must not merge when the statement runs again.
    """
    if not (change := _KEY_CHANGE.search(statement)):
        return False
    layout = upgrade.layout
    database = layout.shard_database if is_sharded(change[1], ALL_PLACEMENTS) else layout.database
    return bool(await upgrade.rows(_LONGER_KEY, database=database, table=change[1], key=change[2]))
