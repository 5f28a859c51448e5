"""Write docs/internals/schema.sql from a new database. `make schema-file` runs this."""

import re
from pathlib import Path
from tempfile import TemporaryDirectory

from spanhouse_storage import known_migrations
from spanhouse_storage.tables import TABLES

from tests.support.stores import EmbeddedStores

SCHEMA_FILE = Path(__file__).parents[2] / "docs/internals/schema.sql"

_HEADER = """\
-- The schema of version {version}, as a new database on one server has it. `make schema-file` generates this file.
-- It is for reading: the migrations in core/spanhouse_storage/schema/ create the schema, and explain the columns.
-- The settings of tables are left out. architecture.md says what the tables contain.
--
-- Shards:    which shard of a cluster has a row.
-- Retention: the period of `Retention` after which a row expires, and the time from which it counts.
-- View:      a materialized view that fills the table, with the last migration that defines its query."""
_OBJECTS_SQL = """
SELECT name, engine, target_table, arraySort(dependencies_table) AS views, formatQuery(create_table_query) AS definition
FROM system.tables
WHERE database = currentDatabase()
ORDER BY name
"""
_WITHOUT_ROWS = {"Merge": "table over several others", "Null": "input of materialized views", "View": "view"}


def describe_schema(store):
    objects = store.rows(_OBJECTS_SQL)
    sources = {view: table["name"] for table in objects for view in table["views"]}

    def list_views(table):
        names = [view["name"] for view in objects if view["target_table"] == table["name"]]
        return [f"-- View: {name} from {sources[name]} ({_find_last_migration(name)})" for name in names]

    sections = [_HEADER.format(version=len(known_migrations()))]
    for table in (each for each in objects if each["engine"].endswith("MergeTree")):
        comments = [*_describe_rules(table["name"]), *list_views(table)]
        sections.append("\n".join([*comments, _simplify(table)]))
    sections.append("-- The following store no rows.")
    for table in objects:
        if kind := _WITHOUT_ROWS.get(table["engine"]):
            title = f"-- {table['name']}: {kind} ({_find_last_migration(table['name'])})"
            sections.append("\n".join([title, *list_views(table)]))
    return "\n\n".join(sections) + "\n"


def _describe_rules(name):
    entry = TABLES[name]
    yield f"-- Shards: {entry.placement.value}"
    if entry.ttl:
        yield f"-- Retention: {entry.ttl.period}, from {entry.ttl.time}"


def _simplify(table):
    definition = table["definition"].partition("\nSETTINGS ")[0]
    return re.sub(r"^CREATE TABLE \w+\.", "CREATE TABLE ", definition).replace("`", "") + ";"


def _find_last_migration(name):
    statement = re.compile(rf"^(CREATE|ALTER)[A-Z ]* {name}\b", re.MULTILINE)
    last = [migration for migration in known_migrations() if statement.search(migration.script)][-1]
    return f"{last.version:04}_{last.name}.sql"


if __name__ == "__main__":
    with TemporaryDirectory() as directory, EmbeddedStores().open(Path(directory, "engine")) as new_store:
        SCHEMA_FILE.write_text(describe_schema(new_store))
