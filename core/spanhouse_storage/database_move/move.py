"""The order in which the tables are moved, while collectors may already write to the new database."""

# ruff: noqa: S608 - only quoted names are inserted into statements

import time
from collections.abc import Callable, Iterable

import anyio

from spanhouse_storage.cluster_admin.growth import count_used_shards
from spanhouse_storage.database_move import checks
from spanhouse_storage.database_move.leadership import Leadership
from spanhouse_storage.database_move.partitions import TableMove, create_records
from spanhouse_storage.errors import StoreError
from spanhouse_storage.leases.keepers import BlockingLeaseKeeper
from spanhouse_storage.migrations import check_schema
from spanhouse_storage.store import Store
from spanhouse_storage.tables import HISTORY, PLACEMENTS, STATE, Placement, State

_JOURNALS = [name for name, state in STATE.items() if state is State.JOURNAL]
_USER_DATA = [name for name, state in STATE.items() if state is State.USER_DATA]
_ANNOUNCEMENTS = [name for name, history in HISTORY.items() if history.announces]
_POLL_SECONDS, _WAIT_SECONDS = 1.0, 4.0

_TABLES = "SELECT name FROM system.tables WHERE database = {old:String} AND engine LIKE '%MergeTree' ORDER BY name"
_IS_FIRST_SHARD = "SELECT 1 FROM shards WHERE names[1] = getMacro('shard') LIMIT 1"
_OTHER_LEADERS = """
SELECT holder FROM leases
WHERE name IN ('alerting', 'monitors') AND claim NOT IN (SELECT claim FROM {old:Identifier}.leases) LIMIT 1
"""
_COPY_LEASES = """
INSERT INTO leases SELECT * FROM {old:Identifier}.leases
WHERE name = 'alerting' AND epoch NOT IN (SELECT epoch FROM leases WHERE name = 'alerting')
"""
_LINKS_TO_FETCH = """
SELECT 1 FROM {queue} WHERE database IN {{databases:Array(String)}} AND type = 'REPLACE_RANGE' LIMIT 1
SETTINGS skip_unavailable_shards = 1, connections_with_failover_max_tries = 1
"""
# The next leader computes all minutes again whose spans were stored since the old one's last step, or shortly before.
_REWIND_EDGES = """
INSERT INTO edge_progress (watermark, settled, version)
SELECT greatest(min(watermark), toDateTime64(3600, 3, 'UTC')) - INTERVAL 1 HOUR, min(settled),
    greatest(toUInt64(toUnixTimestamp64Milli(now64(3))), max(version), (SELECT max(version) + 1 FROM edge_progress))
FROM (SELECT * FROM {old:Identifier}.edge_progress ORDER BY version DESC LIMIT 1)
"""
_REWIND_METRICS = """
INSERT INTO metric_arrivals (tenant, until, arrived)
SELECT DISTINCT tenant, until, now64(3, 'UTC') FROM metric_rolled
WHERE seconds = 3600 AND published > (SELECT max(published) FROM {old:Identifier}.metric_rolled)
"""


def move_database(store: Store, old: str, report: Callable[[str], None] = lambda _: None) -> None:
    """Add the rows of a plain database to the cluster. It is safe to repeat this at any time. Raises StoreError.

    store: the cluster, opened through the server that has the database `old`, which keeps its rows.
    """
    check_schema(store)
    checks.require_source(store, old)
    checks.require_no_writers(store, old)
    with BlockingLeaseKeeper(store, "promote") as move, BlockingLeaseKeeper(store, "rollup") as rollup:
        leadership = Leadership(move, rollup)
        leadership.acquire(report)
        checks.wait_for_earlier_statements(store, old, leadership.renew)
        create_records(store, old)
        _Move(store, old, leadership, report).run()


class _Move:
    def __init__(self, store: Store, old: str, leadership: Leadership, report: Callable[[str], None]) -> None:
        self._store = store
        self._old = {"old": old}
        self._leadership = leadership
        self._report = report
        names = [row["name"] for row in store.rows(_TABLES, self._old) if row["name"] in PLACEMENTS]
        self._tables = {name: TableMove(store, old, name, leadership.renew) for name in names}
        # A window that is computed again only replaces its row on the shard of its sharding key.
        self._can_link_windows = count_used_shards(store) == 1 and bool(store.rows(_IS_FIRST_SHARD))

    def run(self) -> None:
        self._move_journals()
        self._move((*_USER_DATA, "size_cutoffs", "retention_cutoffs"))
        self._report("Users, tokens, dashboards and alerts are in the new database. All processes may start on it now.")
        self._move(name for name in self._tables if name in HISTORY and name not in _ANNOUNCEMENTS)
        self._move(_ANNOUNCEMENTS)
        self._rewind_rollups()
        if changed := [table.source for table in self._tables.values() if table.has_newer_rows()]:
            raise StoreError(
                f"a process wrote to {', '.join(changed)} after the move began; these rows are only in the old database"
            )

    def _move_journals(self) -> None:
        """Copy the journals and their lease in one step, so that an interrupted one starts again."""
        leases, journals = self._tables["leases"], [self._tables[name] for name in _JOURNALS]
        if leases.is_done:
            return
        if any(journal.rows for journal in journals):
            for row in self._store.rows(_OTHER_LEADERS, self._old):
                database = self._store.layout.database
                raise StoreError(
                    f"{row['holder']} has run alerting on the new database before the old alerts were moved; stop all "
                    f"query services, discard their alerts with `TRUNCATE TABLE {database}.leases`, and repeat this"
                )
            for journal in journals:
                self._leadership.renew()
                self._store.command(f"TRUNCATE TABLE {journal.table}")
                self._store.command(f"INSERT INTO {journal.table} SELECT * FROM {journal.source}")
            self._store.command(_COPY_LEASES, self._old)
            self._wait_for_replicas((*_JOURNALS, "leases"))
        for table in (*journals, leases):
            table.mark_done()

    def _move(self, names: Iterable[str]) -> None:
        tables = [self._tables[name] for name in names if self._tables[name].rows]
        for table in tables:
            if not table.is_done:
                if PLACEMENTS[table.table] is Placement.WINDOW and not self._can_link_windows:
                    table.copy()
                else:
                    table.link()
                table.mark_done()
                self._report(f"Moved {table.table} (rows: {table.rows:,}).")
        self._wait_for_replicas(table.table for table in tables)

    def _wait_for_replicas(self, names: Iterable[str]) -> None:
        layout = self._store.layout
        for name in names:
            while not anyio.run(self._store.queries.wait_for_replicas, name, _WAIT_SECONDS):
                self._leadership.renew()
            self._leadership.renew()
        links = _LINKS_TO_FETCH.format(queue=layout.system_table("replication_queue"))
        while self._store.rows(links, {"databases": [layout.database, layout.shard_database]}):
            self._leadership.renew()
            time.sleep(_POLL_SECONDS)

    def _rewind_rollups(self) -> None:
        """Let rollups compute again what they have published without the history."""
        progress = self._tables["edge_progress"]
        if not progress.is_done:
            self._leadership.wait_for_rollups()
            self._store.command(_REWIND_EDGES, self._old)
            self._store.command(_REWIND_METRICS, self._old)
            self._wait_for_replicas(("edge_progress", "metric_arrivals"))
            progress.mark_done()
