"""Restoration of a data directory from a full backup. The schema stays that of the backup, so its version can start."""

import asyncio
import os
import re
import shutil
from collections.abc import Iterator, Mapping
from contextlib import closing, contextmanager
from pathlib import Path

from spanhouse_runtime.durable_files import sync_directory, sync_file, write_durably

from spanhouse_storage.backup.archive import DIRECTORIES, Archive, BackupError, Report, require_space
from spanhouse_storage.backup.snapshot import list_files
from spanhouse_storage.config import StoreConfig
from spanhouse_storage.damage import checks
from spanhouse_storage.damage.links import METADATA_LINK
from spanhouse_storage.damage.repair import set_aside
from spanhouse_storage.data_dir import DataDirectory
from spanhouse_storage.migrations.former_tables import ALL_TTLS
from spanhouse_storage.retention.periods import cancel_changes
from spanhouse_storage.retention.ttl_rules import LONGEST_PLAIN_PERIOD, POSTPONEMENT, TtlRules
from spanhouse_storage.store import Store, open_store
from spanhouse_storage.tables import Period

_TTL_CLAUSE = re.compile(rb"^TTL (.*)\n", re.MULTILINE)
_UNPINNED_ROWS = {
    "important_traces": "important_traces WHERE reason != 'pinned'",
    # Archived spans have no marks.
    "important_spans": "important_spans WHERE trace_id NOT IN (SELECT trace_id FROM important_traces)",
}
_WITH_ROWS = "SELECT DISTINCT table FROM system.parts WHERE database = currentDatabase() AND active AND rows > 0"


def is_restored(archive: Archive, data: DataDirectory) -> bool:
    """Return whether a restore of this backup is the last thing that happened to a data directory."""
    return data.engine.exists() and data.restored.exists() and data.restored.read_bytes() == _identify(archive)


def require_empty(data: DataDirectory) -> None:
    """Raise BackupError if a data directory has data, except that of an interrupted restore."""
    if not data.restoring.exists() and any(list_files(data.path / name) for name in (*DIRECTORIES, "promotion")):
        raise BackupError(
            f"{data.path} has data already; stop Spanhouse and move that directory away, or choose another --data-dir"
        )


@contextmanager
def restoring(
    archive: Archive, data: DataDirectory, config: StoreConfig, report: Report, *, skips_damaged: bool = False
) -> Iterator[Store]:
    """Fill a locked data directory from a verified backup, and provide its store. Raises StoreError or OSError.

    Until the block has ended without an error, only another restore can use the directory.
    skips_damaged: whether to set damaged parts aside instead of failing. The store reports them.
    """
    require_empty(data)
    for name in DIRECTORIES:
        shutil.rmtree((data.path / name).resolve(), ignore_errors=True)  # a mount point stays
    require_space(data.path, archive.size)
    write_durably(data.restoring, [_identify(archive)])
    for name in DIRECTORIES:
        (data.path / name).resolve().mkdir(mode=0o700, exist_ok=True)
    archive.extract(data.path, report)
    link = data.engine / METADATA_LINK
    link.parent.mkdir(exist_ok=True)
    link.symlink_to(f"../{archive.manifest.metadata}")
    ttls = _remove_ttls(link)
    report("Opening the database.")
    with closing(open_store(config, for_repair=True)) as store:
        asyncio.run(_check_parts(store, report, skips_damaged=skips_damaged))
        _postpone_expiry(store, dict.fromkeys(_expiring_tables(store), TtlRules()) | ttls)
        yield store
    for name in DIRECTORIES:
        _sync_tree(data.path / name)
    data.restoring.replace(data.restored)
    sync_directory(data.path)


def find_oldest_rows(store: Store) -> dict[Period, int]:
    """Return the unix seconds from which each retention period counts for its oldest row."""
    times: dict[Period, int] = {}
    for table in _expiring_tables(store):
        ttl = ALL_TTLS[table]
        rows = _UNPINNED_ROWS.get(table, table)
        if ttl.is_pinned and rows == table:  # the marks stand for the copies of traces
            continue
        for row in store.rows(f"SELECT toUInt32(min({ttl.time})) AS time FROM {rows} HAVING count() > 0"):  # noqa: S608
            time = row["time"] + ttl.margin
            times[ttl.period] = min(time, times.get(ttl.period, time))
    return times


async def _check_parts(store: Store, report: Report, *, skips_damaged: bool) -> None:
    pool = store.open_pool(1, checks.LIMITS)
    await checks.check_parts(store, pool, await checks.read_parts(pool), report)
    # The backup itself says which parts were missing when it was written.
    if not skips_damaged and (damaged := [each for each in store.damage.entries if each.has_files]):
        raise BackupError(f"in the backup, {'; '.join(map(str, damaged))}; add --skip-damaged to restore the rest")
    await set_aside(store, pool)


def _identify(archive: Archive) -> bytes:
    return b"%d\n" % archive.manifest.created_at


def _expiring_tables(store: Store) -> list[str]:
    return [row["table"] for row in store.rows(_WITH_ROWS) if row["table"] in ALL_TTLS]


def _remove_ttls(metadata: Path) -> dict[str, TtlRules]:
    """Edit the definitions of the tables, because the engine begins to delete expired rows as soon as it opens.

    Return the removed rules, by table.
    """
    ttls = {}
    for path in metadata.glob("*.sql"):
        if path.stem in ALL_TTLS and (clause := _TTL_CLAUSE.search(path.read_bytes())):
            ttls[path.stem] = TtlRules.parse(clause[1].decode())
            path.write_bytes(_TTL_CLAUSE.sub(b"", path.read_bytes()))
    return ttls


def _postpone_expiry(store: Store, ttls: Mapping[str, TtlRules]) -> None:
    """Replace the expiry that each part has recorded. ClickHouse would act on it before it applies a longer one."""
    store.command("SYSTEM STOP TTL MERGES")
    cancel_changes(store, ALL_TTLS)
    for table, rules in ttls.items():
        time = ALL_TTLS[table].time
        # The period stays in the clause for a start that sets none. The sum overflows for rows that never expire.
        seconds = min(rules.seconds, LONGEST_PLAIN_PERIOD)
        expiry = f"greatest({time}, {time} + toIntervalSecond({seconds}) + {POSTPONEMENT})"
        clause = TtlRules(expiry, rules.others).clause
        store.command(f"ALTER TABLE {table} MODIFY TTL {clause} SETTINGS mutations_sync = 1")


def _sync_tree(directory: Path) -> None:
    for parent, _, names in os.walk(directory):
        for name in names:
            with Path(parent, name).open("rb") as file:
                sync_file(file.fileno())
        sync_directory(Path(parent))
