"""Reading and inserting the rows of small tables: all of them, or none. `columns` is for large amounts."""

import struct
from collections.abc import Mapping, Sequence
from typing import Any, Literal

from spanhouse_runtime.varint import encode_varint

from spanhouse_storage.errors import StoreError, StoreUnavailable, is_out_of_memory
from spanhouse_storage.pool import QueryPool

type Row = Mapping[str, Any]
type ColumnTypes = Mapping[str, Literal["Bool", "Date", "DateTime('UTC')", "UInt32", "UInt64"]]
"""The columns whose type is neither String nor Int64. Dates are days since 1970, and times are unix seconds."""

_STRUCT_FORMATS = {"Bool": "?", "Date": "H", "DateTime('UTC')": "I", "UInt32": "I", "UInt64": "Q", "Int64": "q"}
_AS_ONE_ROW = "SELECT groupArray(tuple(*)) AS rows FROM ({sql}) SETTINGS enable_named_columns_in_function_tuple = 1"


async def select_row(pool: QueryPool, sql: str, parameters: Mapping[str, Any] | None = None) -> dict[str, Any]:
    """Return the result of a query that always has one row, such as an aggregation. Raises StoreError."""
    if not (result := await pool.rows(sql, parameters)).rows:
        raise StoreUnavailable("the store has sent an incomplete result")
    return result.rows[0]


async def select_rows(
    pool: QueryPool, sql: str, parameters: Mapping[str, Any] | None = None, *, may_be_large: bool = False
) -> list[dict[str, Any]]:
    """Return the complete result of a query whose columns all have names. Raises StoreError.

    A server that is stopping can end a result early and report success. That must not look as if tokens, checks or
    alerts did not exist, so the result travels as one row, which is there even if the query finds nothing.

    may_be_large: whether to read the rows without this guard if one row would exceed the memory limit.
    """
    try:
        return list((await select_row(pool, _AS_ONE_ROW.format(sql=sql), parameters))["rows"])
    except StoreError as error:
        if not (may_be_large and is_out_of_memory(error)):
            raise
        return (await pool.rows(sql, parameters)).rows


async def insert_rows(
    pool: QueryPool,
    table: str,
    rows: Sequence[Row],
    types: ColumnTypes | None = None,
    *,
    token: str = "",
    is_essential: bool = False,
) -> None:
    """Insert rows. See `encode_rows` and `QueryPool.insert`. Raises StoreError.

    The values travel in the body of the request, so no log of a proxy or of queries has them.
    """
    await pool.insert(table, list(rows[0]), encode_rows(rows, types), token=token, is_essential=is_essential)


def encode_rows(rows: Sequence[Row], types: ColumnTypes | None = None) -> bytes:
    """Encode one or more rows with the same columns as a block in the format `Native`."""
    columns = {}
    for name, first in rows[0].items():
        values = [row[name] for row in rows]
        if isinstance(first, str | bytes):
            columns[name] = "String", b"".join(map(native_text, values))
        else:
            column_type = (types or {}).get(name, "Int64")
            columns[name] = column_type, struct.pack(f"<{len(values)}{_STRUCT_FORMATS[column_type]}", *values)
    return native(len(rows), columns)


def native(rows: int, columns: Mapping[str, tuple[str, bytes]]) -> bytes:
    """Encode rows as a block in ClickHouse's format `Native`. columns: type and encoded values by name."""
    encoded_columns = (native_text(name) + native_text(kind) + values for name, (kind, values) in columns.items())
    return encode_varint(len(columns)) + encode_varint(rows) + b"".join(encoded_columns)


def native_text(text: str | bytes) -> bytes:
    """Encode a ClickHouse String in the format `Native`."""
    encoded = text.encode() if isinstance(text, str) else text
    return encode_varint(len(encoded)) + encoded
