"""Migrations of the database schema: numbered `.sql` files, which are applied in order and recorded in the database.

They remove no tables or columns, so that processes of the previous version can continue while the new version starts.
"""

import hashlib
import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from importlib.resources import files
from itertools import dropwhile

from spanhouse_storage.cluster.ddl import translate
from spanhouse_storage.cluster.placement import is_sharded
from spanhouse_storage.cluster_admin.growth import count_used_shards
from spanhouse_storage.config import Retention
from spanhouse_storage.damage.table_files import require_definitions
from spanhouse_storage.errors import SchemaError
from spanhouse_storage.retention import ttl_clauses
from spanhouse_storage.schema_changes import change_schema, wait_for_table
from spanhouse_storage.span_key import with_stable_key
from spanhouse_storage.sql import statements
from spanhouse_storage.store import Store
from spanhouse_storage.table_creation import merge_table_changes
from spanhouse_storage.tables import TABLES
from spanhouse_storage.views.connections import find_disconnected, read_connections, with_reload
from spanhouse_storage.views.definitions import CHANGED_VIEW, ViewCreation, view_names
from spanhouse_storage.views.repair import connect_views, repair_views, skip_comparison

_TABLE = """
CREATE TABLE IF NOT EXISTS schema_migrations
(version UInt32, name String, checksum String, applied_at DateTime('UTC') DEFAULT now())
ENGINE = ReplacingMergeTree(applied_at) ORDER BY version
"""
_DISCONNECTING_SCHEMA = 18  # see views/repair.py
_FIRST_UPGRADE_UNDER_TRAFFIC = 36  # of a cluster; earlier ones stop its collectors
_TABLE_EXISTS = "SELECT 1 FROM system.tables WHERE database = currentDatabase() AND name = 'schema_migrations'"
_OTHER_TABLES = "SELECT 1 FROM system.tables WHERE database = currentDatabase() AND name != 'schema_migrations'"
_APPLIED = "SELECT version, any(checksum) AS checksum FROM schema_migrations GROUP BY version ORDER BY version"
_KEY_CHANGE = re.compile(r"^ALTER TABLE (\w+).*MODIFY ORDER BY \((.*)\)", re.DOTALL | re.MULTILINE)
_LONGER_KEY = """
SELECT 1 FROM system.tables
WHERE database = coalesce(nullIf({database:String}, ''), currentDatabase()) AND name = {table:String}
    AND startsWith(sorting_key, concat({key:String}, ', '))
"""
_RECORD = """
INSERT INTO schema_migrations (version, name, checksum)
SELECT version, name, checksum FROM system.one
ARRAY JOIN {versions:Array(UInt32)} AS version, {names:Array(String)} AS name, {checksums:Array(String)} AS checksum
"""


@dataclass(frozen=True, slots=True)
class Migration:
    """A file that changes the database schema. `0001_traces.sql` has the version 1 and the name `traces`."""

    version: int
    name: str
    script: str

    @property
    def checksum(self) -> str:
        """SHA-256 of the SQL script, to detect changes of migrations that were already applied."""
        return hashlib.sha256(self.script.encode()).hexdigest()

    @property
    def statements(self) -> list[str]:
        """The statements to run. Released scripts cannot change, so the key of `spans_v2` is corrected here."""
        return statements(with_stable_key(self.script))


def known_migrations() -> list[Migration]:
    scripts = [file for file in (files("spanhouse_storage") / "schema").iterdir() if file.name.endswith(".sql")]
    return [
        Migration(int(file.name[:4]), file.name[5:].removesuffix(".sql"), file.read_text("utf-8"))
        for file in sorted(scripts, key=lambda file: file.name)
    ]


def migrate(
    store: Store, migrations: Sequence[Migration] | None = None, *, retention: Retention | None = None
) -> list[Migration]:
    """Apply all migrations that the database lacks, and return them. Also repair disconnected views.

    Statements are idempotent, so an interrupted migration can be repeated, and two processes can migrate a single
    server concurrently. Raises SchemaError if the database is newer, or was created with different scripts.

    retention: new embedded tables get it at once, which leaves less to do for `apply_retention`.
    """
    shards = count_used_shards(store) if store.layout.is_cluster else None

    def run(statement: str) -> None:
        if _would_shorten_key(store, statement):
            return
        translations = translate(statement, store.layout, shards) if shards else [statement]
        # Until a changed view is loaded again, ClickHouse derives other deduplication tokens for it than after a
        # restart. Inserts during the reload would miss the view, so a database that others may use is left out.
        if (view := CHANGED_VIEW.search(statement)) and (
            store.is_embedded or (shards and pending[0].version < _FIRST_UPGRADE_UNDER_TRAFFIC)
        ):
            translations = with_reload(store.layout, view[1], translations)
        for translated in translations:
            change_schema(store, translated)

    run(_TABLE)
    wait_for_table(store, "schema_migrations")
    selected = list(known_migrations() if migrations is None else migrations)
    pending = _pending(store, selected)
    if migrations is None and pending:
        if pending[0].version <= _DISCONNECTING_SCHEMA:
            skip_comparison(store)
        else:  # while the views have the queries that fit the stored rows
            repair_views(store, _existing_views(store, selected))
    if migrations is None and store.is_embedded and pending == selected and not read_connections(store):
        _create_schema(store, pending, ttl_clauses(retention) if retention else {})
    else:
        creation = None if store.is_embedded or shards or not pending else _plan_views(store, selected, pending)
        for migration in pending:
            for statement in migration.statements:
                if rewritten := creation.rewrite(statement) if creation else statement:
                    run(rewritten)
            connect_views(store, _existing_views(store, selected))
            _record(store, [migration])
    wait_for_table(store, "schema_migrations")
    if migrations is None:
        views = view_names(migration.script for migration in selected)
        if store.damage.engine:
            require_definitions(store.damage.engine, {*TABLES, *views} - {"shards"})
        repair_views(store, views, checks_series=not pending)
    return pending


def _would_shorten_key(store: Store, statement: str) -> bool:
    """Return whether a later migration has extended the key that a statement sets. Rows with different keys must
    not merge when the statement runs again.
    """
    if not (change := _KEY_CHANGE.search(statement)):
        return False
    table, layout = change[1], store.layout
    database = layout.shard_database if layout.is_cluster and is_sharded(table) else ""
    return bool(store.rows(_LONGER_KEY, {"database": database, "table": table, "key": change[2]}))


def _create_schema(store: Store, migrations: Sequence[Migration], ttls: Mapping[str, str]) -> None:
    """Apply all migrations as one, which creates each view only once. After an interruption, all are pending again."""
    creation = _plan_views(store, migrations, migrations)
    steps = [statement for migration in migrations for statement in migration.statements]
    if not store.rows(_OTHER_TABLES):
        steps = merge_table_changes(steps, ttls)
    for statement in steps:
        if rewritten := creation.rewrite(statement):
            change_schema(store, rewritten)
    _record(store, migrations)


def _record(store: Store, migrations: Sequence[Migration]) -> None:
    columns = {
        "versions": [migration.version for migration in migrations],
        "names": [migration.name for migration in migrations],
        "checksums": [migration.checksum for migration in migrations],
    }
    store.command(_RECORD, columns)


def _plan_views(store: Store, migrations: Sequence[Migration], pending: Sequence[Migration]) -> ViewCreation:
    """Postpone all views of a new database, and otherwise those that an interrupted first migration has left out."""
    scripts, pending_scripts = [each.script for each in migrations], [each.script for each in pending]
    if pending[0].version == 1:
        return ViewCreation(view_names(scripts), scripts, pending_scripts)
    applied = view_names(each.script for each in migrations if each not in pending)
    return ViewCreation(applied - _existing_views(store, migrations), scripts, pending_scripts)


def _existing_views(store: Store, migrations: Sequence[Migration]) -> set[str]:
    """Return the materialized views of the database that belong to Spanhouse."""
    return view_names(migration.script for migration in migrations) & read_connections(store).keys()


def check_schema(store: Store, *, or_newer: bool = False) -> None:
    """Raise SchemaError unless the database has the schema of this version of Spanhouse, with connected views.

    or_newer: also accept newer schemas, which a process can meet after its start.
    """
    if not store.rows(_TABLE_EXISTS):
        or_collector = "" if store.layout.is_cluster else " or start a collector on it"
        raise SchemaError(f"the database has no Spanhouse schema yet; run `spanhouse migrate`{or_collector}")
    pending = _pending(store, known_migrations(), or_newer=or_newer)
    if pending:
        raise SchemaError(
            f"the database schema is older than this Spanhouse: migration {pending[0].version} ({pending[0].name}) is "
            "missing; run `spanhouse migrate`"
        )
    # A user who only reads may not see all views.
    if not or_newer and (disconnected := find_disconnected(store, _existing_views(store, known_migrations()))):
        raise SchemaError(
            f"the materialized views {', '.join(disconnected)} receive no inserts, so data is lost; run `spanhouse "
            "migrate`"
        )


def _pending(store: Store, migrations: Sequence[Migration], *, or_newer: bool = False) -> list[Migration]:
    applied = {row["version"]: row["checksum"] for row in store.rows(_APPLIED)}
    latest = max((migration.version for migration in migrations), default=0)
    newer = [version for version in applied if version > latest]
    if newer and not or_newer:
        raise SchemaError(
            f"the database schema has version {max(newer)}, but this Spanhouse supports versions up to {latest}: use a "
            "newer Spanhouse, or another database or data directory"
        )
    for migration in migrations:
        if applied.get(migration.version, migration.checksum) != migration.checksum:
            raise SchemaError(
                f"migration {migration.version} ({migration.name}) was applied to this database with different content "
                "by another build of Spanhouse; use that build, or an empty data directory (--data-dir) or database "
                "(--store-database)"
            )
    # If records were lost, the later migrations run again too, because they replace the views of earlier ones.
    return list(dropwhile(lambda migration: migration.version in applied, migrations))
