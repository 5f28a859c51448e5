"""Data in write-ahead logs. It is stored before a deletion, because a segment must never change."""

import asyncio
import time

from spanhouse_collector import Collector
from spanhouse_collector.write_ahead_log.segment import SHARDS_MARK
from spanhouse_query.http_api.problems import conflict
from spanhouse_storage import DataDirectory
from spanhouse_storage.ingest.frame import SEGMENT_SUFFIX

from spanhouse_server.maintenance.maintenance import Maintenance, Report

_STALL_SECONDS = 90.0  # longer than any `segment_age`
_POLL_SECONDS = 0.05
_INSERT_SECONDS = 1.0


def find_data_directory(maintenance: Maintenance) -> DataDirectory | None:
    """Return the directory of this process, or else the configured one, unless that has a database of its own."""
    directory = DataDirectory(maintenance.settings.data_dir)
    has_other_store = directory.engine.is_dir() and not directory.promotion.is_dir()
    return maintenance.data or (None if has_other_store else directory)


async def store_waiting_data(maintenance: Maintenance, collector: Collector | None, report: Report) -> None:
    """Wait until the data that is acknowledged by now has left the WAL. Raises Problem if that makes no progress."""
    if not maintenance.store.is_embedded:
        report("Giving other collectors the time to store their data.")
        settings = maintenance.settings
        await asyncio.sleep(max(settings.segment_age, settings.metrics_segment_age) + _INSERT_SECONDS)
    if (directory := find_data_directory(maintenance)) is None or not (waiting := _list_segments(directory)):
        return
    report("Storing the data of the write-ahead log.")
    if collector is not None:
        await collector.seal()
    tokens, changed_at = tuple(waiting), time.monotonic()
    # The tokens of replacements start with that of the original.
    while remaining := {token for token in _list_segments(directory) if token.startswith(tokens)}:
        if remaining != waiting:
            waiting, changed_at = remaining, time.monotonic()
        if time.monotonic() - changed_at > _STALL_SECONDS or not (collector or directory.runtime.exists()):
            advice = "see `spanhouse status`" if collector else "start its collector"
            raise conflict(f"{directory.log} has data that is not being stored: {advice}, and repeat the deletion")
        await asyncio.sleep(_POLL_SECONDS)


def _list_segments(directory: DataDirectory) -> set[str]:
    return {SHARDS_MARK.sub("", path.stem) for path in directory.log.glob(f"*/*{SEGMENT_SUFFIX}")}
