"""Reading and inserting rows: all of them, or none."""

from __future__ import annotations

import struct
from collections.abc import Mapping, Sequence
from typing import Any

from spanhouse_storage import QueryPool, StoreUnavailable
from spanhouse_storage.columns import native, native_text

_AS_ONE_ROW = "SELECT groupArray(tuple(*)) AS rows FROM ({sql}) SETTINGS enable_named_columns_in_function_tuple = 1"


async def select_rows(pool: QueryPool, sql: str, parameters: Mapping[str, Any] | None = None) -> list[dict[str, Any]]:
    """Return the complete result of a query. Raises StoreError.

    A server that is stopping can end a result early and report success. That must not look as if tokens, users or
    records did not exist, so the result travels as one row, which is there even if the query finds nothing.
    """
    if not (result := await pool.rows(_AS_ONE_ROW.format(sql=sql), parameters)).rows:
        raise StoreUnavailable("the store has sent an incomplete result")
    return list(result.rows[0]["rows"])


async def insert_rows(
    pool: QueryPool, table: str, rows: Sequence[Mapping[str, str | int]], *, is_essential: bool = True
) -> None:
    """Insert rows with the same columns of the types String and Int64, all or none. Raises StoreError.

    The values travel in the body of the request, so no log of a proxy or of queries has them.
    is_essential: false for writes in the background, which can wait while the disk is full.
    """
    columns = {}
    for name, first in rows[0].items():
        values = [row[name] for row in rows]
        if isinstance(first, int):
            columns[name] = "Int64", struct.pack(f"<{len(values)}q", *values)
        else:
            columns[name] = "String", b"".join(native_text(str(value)) for value in values)
    await pool.insert(table, list(columns), native(len(rows), columns), is_essential=is_essential)
