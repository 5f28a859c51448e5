"""What shorter periods of retention have deleted, so that queries do not expect it after the periods were raised.

On March 31, `retention_minutes` is raised from 30 to 90 days. The cutoff of this period is then March 1. Queries about
February keep reading the rollups by hour, although February is now within the period. Functions raise StoreError.
"""

import time
from collections.abc import Mapping

from spanhouse_storage.backup.restoration import find_oldest_rows
from spanhouse_storage.config import Retention
from spanhouse_storage.retention.expiry import expiry_time
from spanhouse_storage.retention.periods import read_ttls
from spanhouse_storage.store import Store
from spanhouse_storage.tables import TTLS

_TABLES = "SELECT name FROM system.tables WHERE database = currentDatabase() AND name = 'retention_cutoffs'"
_CUTOFFS = "SELECT period, toUnixTimestamp(max(cutoff)) AS time FROM retention_cutoffs GROUP BY period"
_RECORD = """
INSERT INTO retention_cutoffs (period, cutoff) SELECT period, toDateTime(time, 'UTC') FROM system.one
ARRAY JOIN {periods:Array(String)} AS period, {times:Array(UInt32)} AS time
"""
# These outlive the other tables of their signal, so they show whether there was anything to delete.
_HISTORY = {"red_1d": "day", "metric_rolled": "until", "log_counts_1m": "minute"}


def find_new_cutoffs(store: Store, retention: Retention) -> dict[str, int]:
    """Return the unix seconds for each period that the tables have shorter than `retention`."""
    now, cutoffs = expiry_time(store, int(time.time())), dict[str, int]()
    ttls = read_ttls(store)
    for table, rules in ttls.items():
        period, seconds = TTLS[table].period, rules.seconds - TTLS[table].margin
        if rules.seconds and seconds < (getattr(retention, period) or now):
            cutoffs[period] = max(now - seconds, cutoffs.get(period, 0))
    if not cutoffs:
        return {}
    if any(rules.is_postponed for rules in ttls.values()):  # nothing has expired since the backup
        oldest_rows = find_oldest_rows(store)
        cutoffs = {period: min(cutoffs[period], oldest) for period, oldest in oldest_rows.items() if period in cutoffs}
    oldest_times = [
        row["time"]
        for table, column in _HISTORY.items()
        if table in ttls
        for row in store.rows(f"SELECT toUnixTimestamp(min({column})) AS time FROM {table} HAVING count() > 0")  # noqa: S608
    ]
    return {period: cutoff for period, cutoff in cutoffs.items() if cutoff > min(oldest_times, default=now)}


def read_cutoffs(store: Store) -> dict[str, int]:
    return {row["period"]: row["time"] for row in store.rows(_CUTOFFS)} if store.rows(_TABLES) else {}


def record_cutoffs(store: Store, cutoffs: Mapping[str, int]) -> None:
    if new := dict(cutoffs.items() - read_cutoffs(store).items()):
        store.command(_RECORD, {"periods": list(new), "times": list(new.values())})
