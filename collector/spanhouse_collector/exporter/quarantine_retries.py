"""Retries of quarantined data. Files that an operator selected go back into the write-ahead log."""

import asyncio
import logging
from collections.abc import Sequence
from pathlib import Path

import anyio
from anyio import to_thread
from spanhouse_runtime.durable_files import sync_directory
from spanhouse_runtime.periodic import Job
from spanhouse_storage.ingest.frame import SEGMENT_SUFFIX, read_segment

from spanhouse_collector.quarantine import Quarantine, QuarantineKind
from spanhouse_collector.write_ahead_log import Segment, WriteAheadLog
from spanhouse_collector.write_ahead_log.contents import Content, summarize_frames

logger = logging.getLogger(__name__)

_INTERVAL = 1.0


async def run_retries(signals: Sequence[QuarantineRetries], stopping: asyncio.Event) -> None:
    """Check the quarantine of all signals every second. They share a timer, so that an idle process wakes up once."""
    while not stopping.is_set():
        for retries in signals:
            await retries.job.attempt()
        with anyio.move_on_after(_INTERVAL):
            await stopping.wait()


class QuarantineRetries:
    """Checks for files that an operator selected with `spanhouse quarantine retry`, and stores them again.

    A file becomes a WAL segment under its former name, so that ClickHouse recognizes data that it has already.
    """

    def __init__(self, quarantine: Quarantine, wal: WriteAheadLog) -> None:
        self._quarantine = quarantine
        self._wal = wal
        self.job = Job("queue quarantined data", self._queue_files)

    async def _queue_files(self) -> None:
        if not self._quarantine.has_retry_directory():  # costs much less than a worker thread
            return
        for path in await to_thread.run_sync(self._quarantine.retry_paths):
            if moved := await to_thread.run_sync(self._move_to_wal, path):
                segment, contents = moved
                self._wal.add_quarantined(segment, contents)
                logger.info("segment %s: taken out of quarantine, storing it again", segment.path.name)

    def _move_to_wal(self, path: Path) -> tuple[Segment, dict[str, Content]] | None:
        """Move a quarantined file into the WAL. If it is damaged, put it back and return None."""
        data, frames, damage = read_segment(path)
        if damage or not frames:
            reason = "damaged while in quarantine"
            self._quarantine.add(f"{path.stem}.torn", data, kind=QuarantineKind.DAMAGED, reason=reason)
            path.unlink()
            return None
        segment_path = self._wal.directory / f"{path.stem}{SEGMENT_SUFFIX}"
        path.rename(segment_path)
        sync_directory(self._wal.directory)
        self._quarantine.remove_metadata(path)
        segment = Segment(segment_path, len(data), sum(frame.items for frame in frames), was_quarantined=True)
        return segment, summarize_frames(frames)
