"""The logs of all signals share one capacity, and release it however a segment ends."""

import asyncio

import pytest
from spanhouse_collector import CollectorConfig
from spanhouse_collector.errors import RetryableError
from spanhouse_collector.signals import METRICS
from spanhouse_collector.write_ahead_log import LogCapacity
from spanhouse_collector.write_ahead_log.contents import Content
from spanhouse_collector.write_ahead_log.replacement import rewrite_segment, split_segment
from spanhouse_collector.write_ahead_log.segment import OpenSegment
from spanhouse_storage.ingest.frame import Frame, scan

from tests.collector.fault_injection import fail_calls
from tests.collector.traces import request_body
from tests.collector.wal_files import append, close_and_read, open_log, write
from tests.support.spans import frame

pytestmark = pytest.mark.anyio
FRAME = frame(request_body())


async def test_signals_share_the_log_quota(tmp_path):
    capacity = LogCapacity(tmp_path, CollectorConfig(log_quota=3 * len(FRAME) - 1))
    traces = await open_log(tmp_path, capacity=capacity)
    metrics = await open_log(tmp_path, signal=METRICS, capacity=capacity)
    await write(traces, FRAME)
    await write(metrics, FRAME)
    with pytest.raises(RetryableError, match="log_quota"):
        await write(metrics, FRAME)

    (traces_segment,) = await close_and_read(traces)
    traces.replace(traces_segment, [])
    await write(metrics, FRAME)

    (metrics_segment,) = await close_and_read(metrics)
    metrics.replace(metrics_segment, [])
    assert capacity.bytes_on_disk == 0


async def test_recovered_and_replaced_segments_are_released_once(tmp_path):
    log = await open_log(tmp_path)
    await write(log, FRAME, FRAME, FRAME)
    await log.close()

    capacity = LogCapacity(tmp_path, CollectorConfig())
    log = await open_log(tmp_path, capacity=capacity)
    assert capacity.bytes_on_disk == 3 * len(FRAME)
    (original,) = await close_and_read(log)
    data = memoryview(original.path.read_bytes())
    halves = split_segment(original, data, [part for part in scan(data) if isinstance(part, Frame)])
    log.replace(original, halves)
    assert capacity.bytes_on_disk == 3 * len(FRAME)

    longer = rewrite_segment(halves[0], [FRAME, FRAME])
    log.replace(halves[0], [longer])
    assert capacity.bytes_on_disk == len(FRAME) * 2 + halves[1].size
    log.replace(halves[1], [halves[1]])
    log.replace(longer, [])
    log.replace(halves[1], [])
    assert capacity.bytes_on_disk == 0

    log.add_quarantined(longer, {"default": Content(longer.size, 0)})
    log.replace(longer, [])
    assert capacity.bytes_on_disk == 0


async def test_failed_write_uses_no_capacity(tmp_path, monkeypatch):
    capacity = LogCapacity(tmp_path, CollectorConfig())
    log = await open_log(tmp_path, signal=METRICS, capacity=capacity)
    with monkeypatch.context() as patch:
        fail_calls(patch, OpenSegment, "append")
        writes = [append(log, FRAME) for _ in range(2)]
        errors = await asyncio.gather(*writes, return_exceptions=True)
    assert [str(error) for error in errors] == ["[Errno 28] No space left on device"] * 2
    assert (capacity.bytes_in_memory, capacity.bytes_on_disk) == (0, 0)

    await write(log, FRAME)
    assert (capacity.bytes_in_memory, capacity.bytes_on_disk) == (0, len(FRAME))
    await log.close()
