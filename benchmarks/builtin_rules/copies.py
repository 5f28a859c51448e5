"""Multiply the rollups of a few simulated systems, because simulating 1,500 services for weeks would take too long.

The environments of both versions import this module, so it needs only what all of them have.
"""

from __future__ import annotations

from spanhouse_storage import Store
from spanhouse_storage.engine.write_counts import WRITE_COUNTS, BlockContents

PREFIX = "copy"
"""The start of the name of each simulated system. Copies insert their number after it."""
_COPIES = "ARRAY JOIN range({copies:UInt32}) AS copy"
_TIME_COLUMNS = {
    "red_1m": "minute",
    "red_1h": "hour",
    "service_edges_1m": "minute",
    "service_edges_1h": "hour",
    "service_edges_1d": "day",
}


def set_originals_aside(store: Store) -> None:
    for table, key in {**_TIME_COLUMNS, "resources": "id"}.items():
        store.command(f"CREATE TABLE original_{table} ENGINE = MergeTree ORDER BY {key} AS SELECT * FROM {table}")
        store.command(f"TRUNCATE TABLE {table}")
    store.command("TRUNCATE TABLE red_1d")


def copy_resources(store: Store, copies: int) -> None:
    attributes = f"mapApply((key, value) -> (key, {_renamed('value')}), attributes) AS attributes"
    columns = f"sipHash64(id, copy) AS id, {_renamed('service')} AS service, {attributes}"
    statement = f"INSERT INTO resources SELECT * REPLACE ({columns}) FROM original_resources {_COPIES}"
    store.command(statement, {"copies": copies})


def copy_rollups(store: Store, table: str, copies: int, since: int, until: int) -> None:
    """Store copies of a table's rows from `since` until before `until`, in unix seconds. Views add up `red_…`."""
    column = _TIME_COLUMNS[table]
    in_range = f"{column} >= toDateTime({{since:Int64}}, 'UTC') AND {column} < toDateTime({{until:Int64}}, 'UTC')"

    def insert(columns: str, join: str = "", condition: str = "true") -> None:
        rows = f"SELECT * REPLACE ({columns}) FROM original_{table} {join} WHERE {in_range} AND {condition}"
        store.command(f"INSERT INTO {table} {rows}", {"copies": copies, "since": since, "until": until})

    if table.startswith("red_"):
        insert(f"{_renamed('service')} AS service", _COPIES)
    else:
        insert(f"{_renamed('client')} AS client, {_renamed('server')} AS server", _COPIES, "stamp = 0")
        insert("announced * {copies:UInt32} AS announced", condition="stamp > 0")  # the rows that activate the edges


def copy_minutes(store: Store, copies: int, since: int, until: int) -> None:
    # A collector declares its minutes too. Otherwise, the rules would take each insert for an import of history.
    with WRITE_COUNTS.inserting("red_1m", BlockContents(minutes=range(since, until, 60))):
        copy_rollups(store, "red_1m", copies, since, until)
    copy_rollups(store, "service_edges_1m", copies, since, until)


def _renamed(column: str) -> str:
    return f"replaceOne({column}, '{PREFIX}', concat('{PREFIX}', toString(copy)))"
