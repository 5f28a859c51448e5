"""The statements that create the tables and views of a new database, from the `.sql` files beside this one.

The files are written for one server; `cluster.ddl` translates them. These settings recur in them:

- `…_deduplication_window`: the table remembers the tokens of its last inserts, so that a repeated insert adds nothing.
  An insert makes a part for each partition. Replicated tables have their own settings, and would forget after an hour.
- `min_level_for_wide_part`: a new part is merged soon, so it has one file for all columns.
- `auto_statistics_types`: no query needs the statistics of columns, which cost as much as an index.
- `merge_selector_base`: by default, the engine would rewrite a small table with every five inserts.
- `lightweight_mutation_projection_mode`: if a deletion rebuilt a projection, that would keep the deleted rows.
"""

import re
from collections.abc import Mapping
from functools import cache
from importlib.resources import files

from spanhouse_storage.sql import statements

# A segment leaves the WAL once it is inserted. And the embedded engine deletes the sources of a merge at once, so a
# power failure would take all rows of a merged part that is not on the disk yet.
SYNC_SETTINGS = "fsync_after_insert = 1, fsync_part_directory = 1, min_compressed_bytes_to_fsync_after_merge = 1"

_COMMENT = re.compile(r"^ *--.*\n", re.MULTILINE)
_HEAD = re.compile(r"CREATE (TABLE|VIEW|MATERIALIZED VIEW) (\w+)")


@cache
def _read_definitions(kind: str) -> dict[str, str]:
    """Return the text after the name in each statement that creates a kind of object, by that name."""
    scripts = sorted((file for file in files(__package__).iterdir() if file.name.endswith(".sql")), key=str)
    texts = [statement for file in scripts for statement in statements(_COMMENT.sub("", file.read_text("utf-8")))]
    return {head[2]: text[head.end() :] for text in texts if (head := _HEAD.match(text)) and head[1] == kind}


def table_statements(ttls: Mapping[str, str]) -> dict[str, str]:
    """Return the statement that creates each table. ttls: clauses by table, which save an ALTER for each one."""
    return {
        name: f"CREATE TABLE IF NOT EXISTS {name}{_complete(definition, ttls.get(name, ''))}"
        for name, definition in _read_definitions("TABLE").items()
    }


def _complete(definition: str, ttl: str) -> str:
    if "ENGINE" not in definition:  # it has all properties of another table
        return definition
    structure, _, settings = definition.partition("\nSETTINGS ")
    ttl_clause = f"\nTTL {ttl}" if ttl else ""
    return f"{structure}{ttl_clause}\nSETTINGS {', '.join(filter(None, (SYNC_SETTINGS, settings)))}"


def view_statements() -> list[str]:
    plain, materialized = _read_definitions("VIEW"), _read_definitions("MATERIALIZED VIEW")
    return [
        *(f"CREATE OR REPLACE VIEW {name}{query}" for name, query in plain.items()),
        *(f"CREATE MATERIALIZED VIEW IF NOT EXISTS {name}{query}" for name, query in materialized.items()),
    ]


def materialized_views() -> list[str]:
    return list(_read_definitions("MATERIALIZED VIEW"))
