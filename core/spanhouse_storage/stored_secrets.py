"""The stored versions of receivers and checks: their check, their encryption, and the removal of replaced ones."""

# ruff: noqa: S608 - only constants, numbers and encrypted values are inserted into statements

import logging
from typing import Any

from anyio import to_thread

from spanhouse_storage.config import QueryLimits
from spanhouse_storage.deletion.files import remove_replaced_parts
from spanhouse_storage.rows import select_rows
from spanhouse_storage.secret_keys import SECRET_COLUMNS, SecretColumn, UnreadableSecret
from spanhouse_storage.sql import literal
from spanhouse_storage.store import Store
from spanhouse_storage.table_watch import TableWatch

logger = logging.getLogger("spanhouse")

_LIMITS = QueryLimits(seconds=120, threads=1)
_STATEMENT_BYTES = 500_000  # a node of Keeper holds 1 MiB


class StoredSecrets:
    """The rows with secrets. Methods raise StoreError. Several processes may call them at the same time."""

    def __init__(self, store: Store) -> None:
        self._store = store
        self._pool = store.open_pool(1, _LIMITS)
        self._watch = TableWatch(store, *(column.table for column in SECRET_COLUMNS))

    async def require_readable(self, lost_key: str | None = None) -> None:
        """Raise UnreadableSecret unless all rows can be decrypted. lost_key: id of a key whose rows are deleted."""
        for column in SECRET_COLUMNS:
            lost_rows = []
            for row in await self._read(column):
                try:
                    self._store.secret_keys.decrypt(column, row)
                except UnreadableSecret as error:
                    if error.key_id != lost_key:
                        raise
                    lost_rows.append(row)
            if lost_rows:
                await self._alter(column, "DELETE", [row["id"] for row in lost_rows])
            for description in sorted(set(map(column.describe, lost_rows))):
                logger.warning("deleted %s because of secrets_lost_key; create it again", description)

    async def remove_replaced(self) -> None:
        """Delete the versions that a change or a deletion has replaced, also from the embedded engine's files."""
        if not self._watch.has_changed():
            return
        self._watch.begin()
        for column in SECRET_COLUMNS:
            if rows := await select_rows(self._pool, _replaced_sql(column)):
                await self._alter(column, "DELETE", [row["id"] for row in rows])
        if self._store.is_embedded:  # also without such rows, because a merge may have replaced them
            await remove_replaced_parts(self._pool, [column.table for column in SECRET_COLUMNS])
        self._watch.confirm()

    async def encrypt(self) -> None:
        """Encrypt all rows with the current key, and remove their earlier values from the embedded engine's files."""
        for column in SECRET_COLUMNS:
            values = await to_thread.run_sync(self._new_values, column, await self._read(column))
            for batch in _split(values):
                # ClickHouse stores the text of a mutation, so this must have no plain text, and no hash of it.
                texts = ", ".join(map(literal, batch.values()))
                value = f"transform({_row_id(column)}, {_array(list(batch))}, [{texts}], {column.column})"
                await self._alter(column, f"UPDATE {column.column} = {value}", list(batch))
            if values:
                logger.info("encrypted stored %ss with secrets_key_file", column.noun, extra={"versions": len(values)})
        if self._store.is_embedded:  # also without new values, because the previous process may have been killed
            tables = [column.table for column in SECRET_COLUMNS]
            await remove_replaced_parts(self._pool, tables)
            # The files of finished mutations have values that a previous key decrypts, and backups copy them.
            of_tables = f"database = currentDatabase() AND table IN {tuple(tables)}"
            await self._pool.command(f"KILL MUTATION WHERE {of_tables} AND is_done")

    def _new_values(self, column: SecretColumn, rows: list[dict[str, Any]]) -> dict[int, str]:
        pairs = ((row, self._store.secret_keys.encrypt(column, row)[column.column]) for row in rows)
        return {row["id"]: value for row, value in pairs if value != row[column.column]}

    async def _read(self, column: SecretColumn) -> list[dict[str, Any]]:
        names = f"tenant, {column.name}, version, {column.column}{', kind' if column.kind else ''}"
        sql = f"SELECT {names}, {_row_id(column)} AS id FROM {column.table} WHERE {_has_secrets(column)}"
        return await select_rows(self._pool, sql, may_be_large=True)

    async def _alter(self, column: SecretColumn, change: str, ids: list[int]) -> None:
        condition = f"{_has_secrets(column)} AND {_row_id(column)} IN {_array(ids)}"
        await self._pool.execute(f"ALTER TABLE {column.table} {change} WHERE {condition}")


def _replaced_sql(column: SecretColumn) -> str:
    kind = f"kind = '{column.kind}'" if column.kind else "true"
    return f"""
SELECT {_row_id(column)} AS id FROM {column.table} WHERE {kind}
QUALIFY {column.column} != '' AND version < max(version) OVER (PARTITION BY tenant, {column.name})
"""


def _has_secrets(column: SecretColumn) -> str:
    return f"{column.column} != ''" + (f" AND kind = '{column.kind}'" if column.kind else "")


def _row_id(column: SecretColumn) -> str:
    return f"sipHash64({column.identity})"


def _array(ids: list[int]) -> str:
    return f"CAST('{ids}', 'Array(UInt64)')"


def _split(values: dict[int, str]) -> list[dict[int, str]]:
    batches: list[dict[int, str]] = []
    size = _STATEMENT_BYTES
    for row_id, value in values.items():
        row_size = len(value) + 2 * len(f"{row_id}, ")
        if size + row_size > _STATEMENT_BYTES:
            batches.append({})
            size = 0
        batches[-1][row_id] = value
        size += row_size
    return batches
