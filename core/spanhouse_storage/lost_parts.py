"""Repetition of an insert during which a single ClickHouse server may have been killed.

The server adds a part to its deduplication log before it gives the part its final name. If it dies in between, it later
ignores the repeated insert although the part is missing. `deduplication` repairs the log of the embedded engine, but
that of a server is out of reach. So each repeated block is compared with its table, one partition at a time.

A row of `spans_v2` names its segment, so it can be looked up. A row of `red_1m` is a sum. Suppose that a segment has 10
spans of a minute, and that `arrivals` lists 90 of other segments. If `red_1m` has 90 for this minute, the part is lost.
With 100 it is stored. Any other number includes the unfinished insert of another collector, which the same crash has
probably interrupted. So both collectors store their remaining blocks, and compare again in their next attempt.
"""

# ruff: noqa: S608 - only constants, and names and expressions of the schema are inserted into statements

import hashlib
import logging
import time
import uuid
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path

from spanhouse_storage.cluster.layout import without_views
from spanhouse_storage.engine.client_settings import LOAD_SETTINGS
from spanhouse_storage.engine.interface import Settings, Signal
from spanhouse_storage.errors import StoreError, StoreUnavailable
from spanhouse_storage.sql import settings_clause
from spanhouse_storage.store import Store

logger = logging.getLogger(__name__)

_UPTIME_MARGIN_SECONDS = 2  # the uptime has whole seconds
_SETTLE_SECONDS = 60  # after the start of the server; by then, running collectors have repeated their inserts
_TABLE = """
SELECT partition_key, (
    SELECT groupArray(name) FROM system.columns
    WHERE database = currentDatabase() AND table = {table:String} AND default_kind IN ('', 'DEFAULT')) AS columns
FROM system.tables WHERE database = currentDatabase() AND name = {table:String}
"""
_ARRIVED = "fromUnixTimestamp64Nano({arrived:Int64}, 'UTC')"
# Other segments count once they have their rows in `arrivals`, which follow those that are compared here.
_OTHER_SPANS = f"""(
    SELECT tenant, toDate(ts) AS day, trace_id, 1 AS spans FROM spans_v2
    WHERE tenant IN (SELECT tenant FROM block)
        AND ts >= (SELECT min(first) - INTERVAL 1 HOUR FROM block)
        AND ts <= (SELECT max(last) + INTERVAL 1 HOUR FROM block)
        AND arrived IN (SELECT arrived FROM arrivals WHERE toDate(minute) IN (SELECT day FROM block))
        AND arrived != {_ARRIVED})"""
_PERIODS = "toStartOfHour(minute) AS hour, toStartOfDay(minute) AS day"
_OTHER_ARRIVALS = f"(SELECT *, {_PERIODS} FROM arrivals WHERE arrived != {_ARRIVED})"
_OTHER_LOG_ARRIVALS = f"(SELECT * FROM log_arrivals WHERE arrived != {_ARRIVED})"
_MAX_KEYS = 1000


@dataclass(frozen=True, slots=True)
class _Rows:
    """A table whose rows can be looked up by `identity`. time: the column that limits the search."""

    table: str
    identity: str
    time: str


@dataclass(frozen=True, slots=True)
class _Sums:
    """A table that adds up `measure` for each `key`. others: a query with the same columns, for other segments."""

    table: str
    key: str
    measure: str
    others: str


_POINTS = ("metric_numbers", "metric_histograms", "metric_exponential_histograms", "metric_summaries")
COMPARISONS: dict[str, list[_Rows | _Sums]] = {
    "spans_v2": [_Rows("spans_v2", "arrived", "ts")],
    "important_spans": [_Rows("important_spans", "arrived", "ts")],
    "arrivals": [_Rows("arrivals", "arrived", "minute")],
    "rejects": [_Rows("rejects", "received_at", "received_at")],
    "trace_index": [_Sums("trace_index", "tenant, day, trace_id", "spans", _OTHER_SPANS)],
    "red_1m": [
        _Sums("red_1m", "tenant, minute", "spans", _OTHER_ARRIVALS),
        _Sums("red_1h", "tenant, hour", "spans", _OTHER_ARRIVALS),
        _Sums("red_1d", "tenant, day", "spans", _OTHER_ARRIVALS),
    ],
    "logs": [_Rows("logs", "arrived", "ts")],
    "log_arrivals": [_Rows("log_arrivals", "arrived", "minute")],
    "log_counts_1m": [_Sums("log_counts_1m", "tenant, minute", "records", _OTHER_LOG_ARRIVALS)],
    "log_words": [],  # searches read the minutes completely whose records this index lacks
    **{table: [_Rows(table, "(series, ts)", "ts")] for table in _POINTS},
}
"""For the table of each block, how it and the targets of its views are compared."""
IDEMPOTENT_TABLES = ("resources", "log_resources", "attribute_keys", "long_spans", "metric_series", "metric_arrivals")
"""The other tables of blocks. Their merges remove a row that was inserted twice."""


def may_have_lost_parts(store: Store, seconds: float) -> bool:
    """Return whether the store is a single server that has started within the last seconds. Raises StoreError."""
    if store.is_embedded or store.layout.is_cluster:
        return False
    return _read_uptime(store) <= seconds + _UPTIME_MARGIN_SECONDS


def _read_uptime(store: Store) -> int:
    return int(store.rows("SELECT uptime() AS seconds")[0]["seconds"])


def insert_and_compare(store: Store, segment: Path, token: str, signal: Signal, arrived: int) -> None:
    """Do what `Store.insert_segment` does, and add the parts that the server has lost.

    arrived: when the first request of the segment was received, in unix nanoseconds.
    """
    (blocks,) = store.convert(segment, signal, 1)
    undecided = []
    for table, block in store.blocks_to_insert(blocks, age=time.time() - arrived / 1e9):
        store.insert_block(table, block, uuid.uuid4().hex if table in IDEMPOTENT_TABLES else token, signal)
        if comparisons := COMPARISONS.get(table):
            with _copy_of_block(store, table, block, token, signal) as copy:
                source = f"(SELECT *, {_PERIODS} FROM {copy})" if table == "red_1m" else copy
                for comparison in comparisons:
                    is_decided = _complete(store, comparison, source, arrived)
                    if not is_decided:
                        undecided.append(comparison.table)
    if undecided and _read_uptime(store) < _SETTLE_SECONDS:
        raise StoreUnavailable(f"ClickHouse has restarted; waiting for other collectors to check {undecided[0]}")
    for table in undecided:
        logger.warning("cannot tell whether ClickHouse lost a part of %s when it ended; counts may be too low", table)


@contextmanager
def _copy_of_block(store: Store, table: str, block: bytes, token: str, signal: Signal) -> Iterator[str]:
    """Provide a table in memory with the rows of a block. If it cannot be dropped, the next attempt replaces it."""
    name = f"repeated_block_{hashlib.sha256(f'{signal.name} {token}'.encode()).hexdigest()[:16]}"
    drop = f"DROP TABLE IF EXISTS {name} SYNC"
    store.command(drop)
    try:
        store.command(f"CREATE TABLE {name} AS {table} ENGINE = Memory")
        store.insert_block(name, block, token, signal)
        yield name
    except StoreError:
        with suppress(StoreError):
            store.command(drop)
        raise
    store.command(drop)


def _complete(store: Store, comparison: _Rows | _Sums, source: str, arrived: int) -> bool:
    """Insert the rows of `source` for each partition of a table that lacks them. Return whether all were decided."""
    is_decided = True
    is_lost: bool | None
    (table,) = store.rows(_TABLE, {"table": comparison.table})
    partition, columns = f"toString({table['partition_key']})", ", ".join(table["columns"])
    with_block = f"WITH block AS (SELECT * FROM {source} WHERE {partition} = {{partition:String}})"
    for row in store.rows(f"SELECT DISTINCT {partition} AS name FROM {source}"):
        parameters = {"partition": row["name"], "arrived": arrived}
        settings: Settings = {**store.fit_settings(LOAD_SETTINGS), "insert_deduplication_token": uuid.uuid4().hex}
        if isinstance(comparison, _Rows):
            lost_rows = f"FROM block WHERE {_is_missing(comparison)}"
            is_lost = bool(store.rows(f"{with_block} SELECT 1 {lost_rows} LIMIT 1", parameters))
        else:
            lost_rows = "FROM block"
            is_lost = _lacks_sums(store, comparison, with_block, parameters)
            settings = {**settings, **without_views(store.layout, comparison.table)}
            is_decided &= is_lost is not None
        if is_lost:
            insert = f"INSERT INTO {comparison.table} ({columns}) {with_block} SELECT {columns} {lost_rows}"
            store.command(f"{insert}\n{settings_clause(settings)}", parameters)
            logger.warning("ClickHouse lost a part of %s when it ended; stored its rows again", comparison.table)
    return is_decided


def _is_missing(rows: _Rows) -> str:
    first, last = f"(SELECT min({rows.time}) FROM block)", f"(SELECT max({rows.time}) FROM block)"
    in_range = f"tenant IN (SELECT tenant FROM block) AND {rows.time} BETWEEN {first} AND {last}"
    is_candidate = f"{rows.identity} IN (SELECT {rows.identity} FROM block)"
    return f"{rows.identity} NOT IN (SELECT {rows.identity} FROM {rows.table} WHERE {in_range} AND {is_candidate})"


def _lacks_sums(store: Store, sums: _Sums, with_block: str, parameters: dict[str, str | int]) -> bool | None:
    """Return whether a partition lacks the sums of the block, or None if its totals fit neither answer."""
    keys = f"SELECT DISTINCT {sums.key} FROM block ORDER BY ALL LIMIT {_MAX_KEYS}"

    def read_totals(source: str) -> dict[str, int]:
        totals = f"SELECT hex(toString(({sums.key}))) AS name, sum({sums.measure}) AS total FROM {source}"
        rows = store.rows(f"{with_block} {totals} WHERE ({sums.key}) IN ({keys}) GROUP BY name", parameters)
        return {row["name"]: row["total"] for row in rows}

    # In this order, a segment that is stored meanwhile can only raise the stored sums.
    others = read_totals(sums.others)
    stored = read_totals(sums.table)
    own = read_totals("block")
    surplus = {name: stored.get(name, 0) - others.get(name, 0) for name in own}
    if 0 in surplus.values():
        return True
    return False if any(surplus[name] == own[name] for name in own) else None
