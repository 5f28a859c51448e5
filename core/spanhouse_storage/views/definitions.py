"""What the statements of migrations do with materialized views."""

import re
from collections.abc import Collection, Iterable, Sequence

from spanhouse_storage.errors import SchemaError

VIEW_QUERY = "SELECT as_select FROM system.tables WHERE database = {database:String} AND name = {view:String}"
_SOURCE = re.compile(r"\bFROM (?:`(?:[^`\\]|\\.)*`|\w+)\.(?:spans|logs_in)\b")
CHANGED_VIEW = re.compile(r"^ALTER TABLE (\w+) MODIFY QUERY", re.MULTILINE)
_CREATED_VIEW = re.compile(r"^CREATE MATERIALIZED VIEW IF NOT EXISTS (\w+) TO \w+ AS\b", re.MULTILINE)
_CREATED_OR_DROPPED = re.compile(
    r"^(?:(CREATE) MATERIALIZED VIEW IF NOT EXISTS|DROP (?:VIEW|TABLE) IF EXISTS) (\w+)", re.MULTILINE
)


def view_names(scripts: Iterable[str]) -> set[str]:
    """Return the materialized views that exist after some migrations."""
    exists = {name: bool(create) for script in scripts for create, name in _CREATED_OR_DROPPED.findall(script)}
    return {name for name in exists if exists[name]}


def with_source(query: str, source: str) -> str:
    """Return a result of VIEW_QUERY with another FROM clause instead of `spans` or `logs_in`. Raises SchemaError."""
    sql, count = _SOURCE.subn(lambda _: source, query)
    if not count:  # the query would read other rows, or all stored ones
        raise SchemaError("a materialized view does not read the converted spans or log records")
    return sql


class ViewCreation:
    """Rewrites the statements of migrations, so that some views are created once, with their last query.

    After `MODIFY QUERY`, ClickHouse derives other deduplication tokens for a view than after a restart, so a repeated
    insert could double its rows. Reloading the view would hide it from other processes that migrate at the same time.

    views: those that do not exist yet. scripts: of all migrations. pending: the scripts that will run.
    """

    def __init__(self, views: Collection[str], scripts: Sequence[str], pending: Sequence[str]) -> None:
        self._heads = {head[1]: head[0] for script in scripts for head in _CREATED_VIEW.finditer(script)}
        self._changes = [view for script in pending for view in CHANGED_VIEW.findall(script) if view in views]

    def rewrite(self, statement: str) -> str | None:
        """Return the statement to run instead, or None. Call this for all pending statements in order."""
        if (creation := _CREATED_VIEW.search(statement)) and creation[1] in self._changes:
            return None
        change = CHANGED_VIEW.search(statement)
        if change is None or (view := change[1]) not in self._changes:
            return statement
        self._changes.remove(view)
        return None if view in self._changes else self._heads[view] + statement[change.end() :]
