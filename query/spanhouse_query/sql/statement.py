"""The steps from the text of a user to the rows of a result.

1. ClickHouse formats the text, which it gets as a bound value. This leaves one statement, without comments.
2. ClickHouse parses the statement as a subquery, where only a SELECT fits, and `syntax.py` checks that tree.
3. The same subquery runs with `readonly = 1`, after definitions that bind its tables to the tenant and the range:

    WITH spans AS (SELECT … FROM default.spans_v2 WHERE tenant = 'shop' AND … LIMIT 2⁶³) SELECT * FROM (statement)

Without the LIMIT, ClickHouse could move a condition of the statement before that on the tenant, or try it on the index.
It would then see the values of other tenants, and an error such as "cannot parse 'secret' as Int32" would show them.
The price is that only the range limits what is read.
"""

import re
from collections.abc import Collection, Iterator
from contextlib import contextmanager
from dataclasses import dataclass

from spanhouse_storage import QueryPool, QueryTooLarge, StoreError
from spanhouse_storage.engine.interface import Settings
from spanhouse_storage.errors import statement_fault
from spanhouse_storage.sql import identifier, literal

from spanhouse_query.sql.syntax import Uses, check_text, check_tree, invalid_statement
from spanhouse_query.sql.tables import COSTLY_COLUMNS, TABLES
from spanhouse_query.store_access.time_range import TimeRange, range_parameters

_READ_ONLY: Settings = {"readonly": 1}
_RESULT: Settings = {
    "join_use_nulls": 1,  # as in standard SQL, instead of zeros and empty texts
    "date_time_output_format": "iso",
    "output_format_json_quote_64bit_integers": 0,
    "output_format_json_quote_decimals": 1,
    "output_format_json_quote_denormals": 1,
    "output_format_json_validate_utf8": 1,
}
_ALL_ROWS = 1 << 63
_RESULT_COPIES = 8
# This is a name, but people who know the filter language write text in this way.
_DOUBLE_QUOTED = re.compile(r'"(?:[^"\\]|\\.)*"')
_PLACEHOLDER = re.compile(r"\{(tenant|from|to):\w+\}")


@dataclass(frozen=True, slots=True)
class Statement:
    """A statement that is allowed. query: the text that was checked."""

    query: str
    uses: Uses


async def remove_literals(pool: QueryPool, text: str) -> str:
    """Return a text with `?` in place of its literals. It need not be valid SQL."""
    (row,) = (await pool.rows("SELECT normalizeQuery({text:String}) AS shape", {"text": text})).rows
    return _DOUBLE_QUOTED.sub("?", row["shape"])


async def check_statement(pool: QueryPool, text: str) -> Statement:
    """Parse and check the text of a user. Raises Problem and StoreError."""
    with _explain_faults():
        (row,) = (await pool.rows("SELECT formatQuerySingleLine({text:String}) AS text", {"text": text})).rows
    formatted = row["text"]
    check_text(formatted)
    with _explain_faults(
        f"only a SELECT is allowed, without FORMAT, INTO OUTFILE and {{parameters}}. {_list_columns(TABLES)}"
    ):
        tree = await pool.raw(f"EXPLAIN AST SELECT 1 FROM ({formatted})", output="TabSeparated", settings=_READ_ONLY)
    # The outermost nodes include the settings and the format that the pool has added. Those of the user lie deeper.
    explanation = re.sub(r"\n {1,3}(Set|Identifier TabSeparated)(?=\n)", "", tree.decode(errors="replace"))
    return Statement(f"SELECT * FROM ({formatted})", check_tree(explanation, formatted))


async def run_statement(pool: QueryPool, statement: Statement, tenant: str, time_range: TimeRange) -> list[bytes]:
    """Return the names of the columns, their types and then each row, as JSON arrays. Raises Problem, StoreError."""
    values = {"tenant": literal(tenant), **{name: str(time) for name, time in range_parameters(time_range).items()}}
    database = f"{identifier(pool.layout.database)}."
    definitions = ", ".join(_define(name, statement.uses, database) for name in sorted(statement.uses.tables))
    # Bound values would make the driver search the user's text for placeholders.
    definitions = _PLACEHOLDER.sub(lambda match: values[match[1]], definitions)
    sql = f"WITH {definitions} {statement.query}" if definitions else statement.query
    max_bytes = pool.limits.memory // _RESULT_COPIES
    settings = {**_RESULT, "max_result_bytes": max_bytes, **_READ_ONLY}
    with _explain_faults(tables=statement.uses.tables):
        result = await pool.raw(sql, None, tenant, output="JSONCompactEachRowWithNamesAndTypes", settings=settings)
    if len(result) > max_bytes:  # ClickHouse counts a constant only once
        raise QueryTooLarge("the result is too large")
    return result.splitlines()


def _define(name: str, uses: Uses, database: str) -> str:
    """Return the definition of a name. Outside its scope, a user's own name must not lead to a stored table or file."""
    if name not in TABLES:
        return f"{identifier(name)} AS (SELECT throwIf(1, {literal(f'{name} is not defined where it is used')}))"
    table = TABLES[name]
    names = table.columns.keys() - (set() if uses.columns is None else COSTLY_COLUMNS - uses.columns)
    query = table.select(table.in_range, names, database)
    return f"{name} AS ({query} LIMIT {_ALL_ROWS})"


@contextmanager
def _explain_faults(detail: str = "", tables: Collection[str] = ()) -> Iterator[None]:
    """Raise the errors that the statement has caused as Problem. detail: replaces the message of ClickHouse."""
    try:
        yield
    except StoreError as error:
        if not (fault := statement_fault(error)):
            raise
        if "UNKNOWN_IDENTIFIER" in str(error):
            fault += f". Text takes single quotes. {_list_columns(tables)}"
        elif "no supertype for types String" in fault:
            fault += ". Attributes are text; toFloat64OrNull(…) reads a number"
        raise invalid_statement((detail or fault).strip()) from None


def _list_columns(tables: Collection[str]) -> str:
    return " ".join(f"{name} has {', '.join(table.columns)}." for name, table in TABLES.items() if name in tables)
