"""Rewriting of migrations, so that new tables have their settings and time limits at once. Each ALTER takes 5 ms."""

import re
from collections.abc import Iterable, Mapping

_CREATION = re.compile(r"^CREATE TABLE IF NOT EXISTS (\w+)\s(?s:.*)\s(SETTINGS .*)\Z", re.MULTILINE)
_CHANGE = re.compile(r"^ALTER TABLE (\w+) MODIFY SETTING (.*)\Z", re.MULTILINE)
_BACKFILL = re.compile(r"^INSERT INTO ", re.MULTILINE)


def merge_table_changes(statements: Iterable[str], ttls: Mapping[str, str]) -> list[str]:
    """Move added settings and TTL clauses into the statements that create their tables, which must not exist yet.

    Inserts are left out, because they derive rows from those of other tables.
    """
    merged: list[str] = []
    positions: dict[str, int] = {}
    for statement in statements:
        if creation := _CREATION.search(statement):
            positions[creation[1]] = len(merged)
            ttl = f"TTL {clause}\n" if (clause := ttls.get(creation[1])) and "\nTTL " not in statement else ""
            merged.append(statement[: creation.start(2)] + ttl + creation[2])
        elif (change := _CHANGE.search(statement)) and change[1] in positions:
            merged[positions[change[1]]] += f", {change[2]}"
        elif not _BACKFILL.search(statement):
            merged.append(statement)
    return merged
