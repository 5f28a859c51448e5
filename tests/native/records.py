"""Records of the rows that the tests of this directory expect, in `records/`.

They come from an independent implementation: the materialized views with which release 0.6.0 could convert OTLP in SQL.
After a deliberate change of the module, run the tests with UPDATE_RECORDS=1, and review the difference.

For each table, a record has the values that all rows share, and then the first rows with their other columns. Long
values and further rows are represented by digests.
"""

import hashlib
import os
from collections import Counter
from datetime import UTC, datetime
from pathlib import Path

from tests.support.spans import SECOND

NOW = int(datetime(2090, 3, 4, 12, 34, 10, tzinfo=UTC).timestamp()) * SECOND + 123_456_789
"""A fixed time whose rows do not expire. A frame names its arrival, so the module reads no clock."""

DIRECTORY = Path(__file__).with_name("records")
_MAX_VALUE_LENGTH = 100
_SHOWN_BYTES_OF_ITEMS, _SHOWN_BYTES_OF_SUMMARIES = 12_000, 600


def read_rows(store, source, tenant):
    """Return the rows that a query has for a tenant, as readable texts by column. source: has `{tenant:String}`."""
    rows = store.rows(f"SELECT hex(formatRow('TSKV', *)) AS row FROM ({source})", {"tenant": tenant})
    fields = (bytes.fromhex(row["row"]).removesuffix(b"\n").split(b"\t") for row in rows)
    return [dict(_escape(field).split("=", 1) for field in row) for row in fields]


def assert_same_rows(tables, other_tables):
    for table, rows in tables.items():
        counts, other_counts = (Counter(tuple(row.items()) for row in each) for each in (rows, other_tables[table]))
        assert list(counts - other_counts)[:2] == list(other_counts - counts)[:2], table


def assert_recorded(name, tables, item_tables):
    """Compare the rows of some tables with a record. item_tables: those that show more of their rows."""
    lines = []
    for table, rows in tables.items():
        if rows:
            shown_bytes = _SHOWN_BYTES_OF_ITEMS if table in item_tables else _SHOWN_BYTES_OF_SUMMARIES
            lines += [f"== {table}: {len(rows)} rows", *_describe(rows, shown_bytes)]
    path = DIRECTORY / f"{name}.txt"
    if os.environ.get("UPDATE_RECORDS"):
        path.write_text("".join(f"{line}\n" for line in lines))
    assert lines == path.read_text().splitlines()


def _describe(rows, shown_bytes):
    columns = [column for column in rows[0] if any(row[column] != rows[0][column] for row in rows)]
    yield "all rows: " + " | ".join(f"{key}={_shorten(value)}" for key, value in rows[0].items() if key not in columns)
    if not columns:
        return
    yield " | ".join(columns)
    remaining = sorted(([row[column] for column in columns] for row in rows), reverse=True)
    while remaining and shown_bytes > 0:
        line = " | ".join(map(_shorten, remaining.pop()))
        shown_bytes -= len(line)
        yield line
    if remaining:
        digests = (_digest("\n".join(values)) for values in zip(*remaining, strict=True))
        yield f"{len(remaining)} more: " + " | ".join(map("{}#{}".format, columns, digests))


def _escape(field):
    text = field.replace(b"\\'", b"'").decode(errors="backslashreplace")
    return text if text.isprintable() else "".join(char if char.isprintable() else ascii(char)[1:-1] for char in text)


def _shorten(value):
    if len(value) > _MAX_VALUE_LENGTH:
        return f"{value[:60]}…{value[-20:]}#{_digest(value)}"
    return value or '""'


def _digest(text):
    return hashlib.sha256(text.encode()).hexdigest()[:8]
