"""The exporter stores each segment once, whatever fails, and reports the failure."""

import os
import secrets
import socket
import threading
import time
from pathlib import Path

import pytest
from prometheus_client import CollectorRegistry
from spanhouse_collector import Collector, CollectorConfig
from spanhouse_collector.receiver import Request
from spanhouse_collector.signals import TRACES
from spanhouse_collector.write_ahead_log import Segment
from spanhouse_storage import ServerConfig, StoreConfig, open_store

from tests.clickhouse_front.process import running_front
from tests.collector.conftest import wait_until
from tests.collector.fault_injection import fail_calls
from tests.collector.traces import request_body
from tests.support.ports import free_port
from tests.support.schema import copy_schema
from tests.support.spans import SECOND, request, span

pytestmark = [pytest.mark.slow, pytest.mark.anyio]


def current_error(running):
    return running.status["log"]["trouble"]


async def test_segment_that_cannot_be_removed_is_stored_once(start, monkeypatch):
    async with start(segment_age=0.05) as running:
        with monkeypatch.context() as patch:
            fail_calls(patch, Path, "unlink")
            await running.export(request_body())
            await wait_until(lambda: current_error(running))
        assert "No space left" in current_error(running)
        await running.export(request_body())
        await running.wait_for_empty_log()
        assert (running.count_new_spans(), current_error(running)) == (2, None)


async def test_unexpected_exception_is_logged_and_the_segment_retried(start, monkeypatch, caplog):
    async with start(segment_age=0.05) as running:
        with monkeypatch.context() as patch:
            fail_calls(patch, Segment, "truncate_to_size", error=RuntimeError("a surprise"))
            await running.export(request_body())
            await wait_until(lambda: current_error(running))
        assert "Traceback" in caplog.text
        await running.wait_for_empty_log()
        assert (running.count_new_spans(), current_error(running)) == (1, None)


async def test_refused_request_is_truncated_before_export(start, data, monkeypatch):
    async with start(segment_age=3600) as running:
        await running.export(request_body("accepted"))
        with monkeypatch.context() as patch:
            fail_calls(patch, os, "fsync", "ftruncate")
            response = await running.post(request_body("refused"))
        assert response.status_code == 503
        await running.wait_for_spans(1)
        await running.wait_for_empty_log()
    assert list((data.log / "traces").iterdir()) == []


async def test_impossible_duration_counts_as_thirty_days(start, store):
    tenant = secrets.token_hex(8)
    spans = [span(start=begin, duration=time.time_ns()) for begin in (0, 0, 1)]
    async with start() as running:
        body = request({"web": spans}).SerializeToString()
        await running.export(body, metadata=(("x-scope-orgid", tenant),))
        await running.wait_for_spans(3)
    (row,) = store.rows(
        "SELECT sum(duration_sum) AS total, max(duration_max) AS longest FROM red_1m WHERE tenant = {tenant:String}",
        {"tenant": tenant},
    )
    month = 30 * 86_400 * SECOND
    assert row == {"total": 3 * month, "longest": month}


async def test_stop_waits_for_the_current_insert(start, store, data, caplog):
    caplog.set_level("INFO", "spanhouse_collector")
    store.command("CREATE TABLE IF NOT EXISTS waits (waited UInt8) ENGINE = Null")
    store.command("CREATE MATERIALIZED VIEW waits_mv TO waits AS SELECT sleep(1) AS waited FROM spans_v2")
    try:
        async with start(segment_bytes=1, segment_age=3600) as running:
            for index in range(12):
                await running.export(request_body(str(index)))
            await running.collector.stop(16)
            remaining = len(list((data.log / "traces").iterdir()))
            assert remaining > 0
            assert running.count_new_spans() + remaining == 12
            assert running.status["log"]["segments"] == remaining
            assert [record.segments for record in caplog.records if "next start" in record.message] == [remaining]
    finally:
        store.command("DROP TABLE waits_mv")
    async with start() as running:
        await running.wait_for_empty_log()
        assert running.count_new_spans() == remaining


async def test_failed_startup_leaves_no_thread(store, data):
    with socket.create_server(("127.0.0.1", 0)) as server:
        config = CollectorConfig(otlp_grpc=f"127.0.0.1:{server.getsockname()[1]}")
        collector = Collector(config, store, data, CollectorRegistry())
        with pytest.raises(OSError, match="cannot listen"):
            await collector.start()
    assert [thread.name for thread in threading.enumerate() if thread.name == "segment-writer"] == []


async def test_data_waits_in_the_log_while_clickhouse_is_down(tmp_path, data):
    directory, port = tmp_path / "clickhouse", free_port()
    copy_schema(directory / "engine")
    with running_front(directory, port=port) as url:
        store = open_store(StoreConfig(engine=ServerConfig(url=url)))
        collector = Collector(CollectorConfig(otlp_grpc="127.0.0.1:0"), store, data, CollectorRegistry())
        await collector.start()
    try:
        for index in range(3):
            await collector._receiver.accept(Request(TRACES, "default", "test", request_body(str(index))))
        await wait_until(lambda: collector.status()["log"]["trouble"])
        with running_front(directory, port=port):
            await wait_until(lambda: not collector.status()["log"]["bytes"])
            assert store.rows("SELECT count() AS n FROM all_spans") == [{"n": 3}]
            assert collector.status()["log"]["trouble"] is None
            await collector.stop(5)
            store.close()
    except BaseException:
        await collector.stop(1)
        raise
