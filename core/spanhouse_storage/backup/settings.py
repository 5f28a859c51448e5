"""The rows that users have configured. They travel as JSON, so that they fit every engine and later schemas."""

# ruff: noqa: S608 - only constants are inserted into statements

from collections.abc import Mapping, Sequence
from typing import Any

from spanhouse_storage.backup.archive import BackupError, SettingRows
from spanhouse_storage.pool import QueryPool
from spanhouse_storage.promotion.tables import read_tables
from spanhouse_storage.rows import ColumnTypes, insert_rows, select_rows
from spanhouse_storage.secret_keys import SECRET_COLUMNS, SecretKeys
from spanhouse_storage.tables import SETTINGS

KEY_DOCUMENT = "privacy key"
"""The kind of a document that each store creates for itself, and which is therefore no setting."""

# The table also has alerts, acknowledgements and earlier versions, which include replaced secrets.
_ALERTING = """
SELECT * EXCEPT retired FROM alert_acts
WHERE kind IN ('receiver', 'report_schedule', 'rule_group', 'rule_override', 'silence', 'slo')
    AND retired = toDateTime(3900000000, 'UTC')
ORDER BY version DESC, batch DESC LIMIT 1 BY tenant, kind, key
"""
_CHANGES_WITH_USE = {"last_used"}


async def read_settings(pool: QueryPool) -> SettingRows:
    """Return the current rows by table. An earlier schema may lack tables."""
    tables = await read_tables(pool)
    queries = {name: f"SELECT * FROM {table.merged}" for name, table in tables.items()} | {"alert_acts": _ALERTING}
    if "documents" in queries:
        queries["documents"] += f" WHERE kind != '{KEY_DOCUMENT}'"
    return {name: await select_rows(pool, queries[name], may_be_large=True) for name in SETTINGS if name in tables}


def encrypt_settings(settings: SettingRows, keys: SecretKeys) -> SettingRows:
    """Return the rows of a backup with the current key, whichever the backup had. Raises UnreadableSecret."""
    columns = (column for column in SECRET_COLUMNS if column.table in settings)
    encrypted = {column.table: [keys.encrypt(column, row) for row in settings[column.table]] for column in columns}
    return {**settings, **encrypted}


async def restore_settings(pool: QueryPool, settings: SettingRows) -> None:
    """Insert the rows that the store lacks. It may only have rows of the same backup, from an interrupted restore."""
    missing = {}
    for table, stored_rows in (await read_settings(pool)).items():
        rows = settings.get(table, ())
        columns = list(rows[0].keys() - _CHANGES_WITH_USE) if rows else []
        by_values = {tuple(map(row.get, columns)): row for row in rows}
        stored = {tuple(map(row.get, columns)) for row in stored_rows}
        if not stored <= by_values.keys():
            raise BackupError(f"the target has settings of its own, in its table {table}; restore into a new one")
        missing[table] = [row for values, row in by_values.items() if values not in stored]
    for table, rows in missing.items():
        if rows:
            await insert_rows(pool, table, rows, _unsigned_columns(rows))


def _unsigned_columns(rows: Sequence[Mapping[str, Any]]) -> ColumnTypes:
    """Return the columns that Int64 cannot hold. ClickHouse converts all numbers to the types of the table."""
    return {name: "UInt64" for row in rows for name, value in row.items() if isinstance(value, int) and value >= 2**63}
