import asyncio
import time
from contextlib import suppress
from pathlib import Path

import pytest
from prometheus_client import CollectorRegistry
from spanhouse_collector import CollectorConfig
from spanhouse_collector.internal_telemetry.metrics import CollectorMetrics, SignalMetrics
from spanhouse_collector.quarantine import Quarantine
from spanhouse_collector.signals import TRACES
from spanhouse_collector.write_ahead_log import LogCapacity, WriteAheadLog
from spanhouse_collector.write_ahead_log.contents import Content


async def open_log(directory, *, signal=TRACES, capacity=None, on_written=lambda keys: None, is_unread=False, **config):
    """Open a log in `directory`, with the given options of CollectorConfig."""
    config = CollectorConfig(**{"segment_age": 3600, **config})
    log = WriteAheadLog(
        directory / signal.name,
        Quarantine(directory / "quarantine" / signal.name),
        config,
        on_written,
        capacity=capacity or LogCapacity(directory, config),
        segment_age=lambda: config.segment_age,
        is_unread=lambda: is_unread,
        metrics=SignalMetrics(CollectorMetrics(CollectorRegistry()), signal),
    )
    await log.open(lambda _: None)
    return log


def append(log, data, tenant="default"):
    return log.append(b"", data, 1, data[:16], tenant, Content(len(data), time.time_ns()))


async def write(log, *frames, tenant="default"):
    writes = [append(log, data, tenant) for data in frames]
    await asyncio.gather(*writes)


async def close_and_read(log):
    """Return all remaining segments."""
    await log.close()
    segments = []
    while entry := await log.queue.take():
        segments.append(entry[0])
    return segments


def open_files_in(directory):
    """Return the files that this process has open in a directory, including removed ones."""
    if not Path("/proc/self/fd").exists():
        pytest.skip("needs /proc")
    paths = []
    for descriptor in Path("/proc/self/fd").iterdir():
        with suppress(FileNotFoundError):  # closed by another thread meanwhile
            paths.append(descriptor.readlink())
    return [path for path in paths if path.is_relative_to(directory)]
