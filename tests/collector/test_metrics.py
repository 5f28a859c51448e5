"""The metrics at /metrics of a running collector."""

import asyncio
import errno
import gc
import os
import threading

import grpc
import pytest
from spanhouse_collector.edges.rollup import EdgeRollup
from spanhouse_collector.internal_telemetry.metrics import TenantLabels
from spanhouse_storage import Store, StoreUnavailable

from tests.collector.conftest import wait_until
from tests.collector.fault_injection import fail_calls
from tests.collector.own_metrics import scrape, scrape_until
from tests.collector.traces import request_body
from tests.support.polling import MAX_SECONDS
from tests.support.spans import frame, request, span

pytestmark = pytest.mark.anyio

BODY = request({"web": [span(), span()]}).SerializeToString()
LOAD_FAILING = 'spanhouse_segment_load_failing{signal="traces"}'


@pytest.mark.slow
async def test_stages_of_a_request_are_measured(start):
    async with start(segment_age=0.05) as running:
        await running.export(BODY)
        await running.post(b"nonsense")
        await running.wait_for_empty_log()

        samples = await scrape(running)

    assert samples['spanhouse_otlp_requests_total{outcome="accepted",signal="traces",transport="grpc"}'] == 1
    assert samples['spanhouse_otlp_requests_total{outcome="malformed",signal="traces",transport="http"}'] == 1
    assert samples['spanhouse_otlp_request_size_bytes_sum{transport="grpc"}'] == len(BODY)
    assert samples["spanhouse_spans_stored_total"] == samples['spanhouse_spans_accepted_total{tenant="default"}'] == 2
    assert samples["spanhouse_log_group_requests_sum"] == 1
    for name in ("log_write_seconds", "log_fsync_seconds"):
        assert samples[f"spanhouse_{name}_count"] == 1, name
    for name in ("segment_size_bytes", "segment_load_seconds"):
        assert samples[f'spanhouse_{name}_count{{signal="traces"}}'] == 1, name
    sealed_age, load_age = (
        samples[f'spanhouse_segment_age_seconds_sum{{signal="traces",step="{step}"}}'] for step in ("sealed", "load")
    )
    assert 0.05 <= sealed_age <= load_age <= samples['spanhouse_ingest_lag_seconds_sum{signal="traces"}']


async def cancel_during_fsync(running, fsync_started):
    """Send a request, and disconnect while it is written."""
    call = asyncio.create_task(running.export(BODY))
    await asyncio.to_thread(fsync_started.wait, MAX_SECONDS)
    call.cancel()
    await scrape_until(running, lambda samples: not samples["spanhouse_otlp_requests_running"])


@pytest.mark.slow
async def test_request_is_counted_although_its_client_disconnected(start, monkeypatch):
    original_fsync, fsync_started, may_finish = os.fsync, threading.Event(), threading.Event()

    def fsync(descriptor):
        fsync_started.set()
        may_finish.wait(MAX_SECONDS)
        original_fsync(descriptor)

    async with start() as running:
        with monkeypatch.context() as patch:
            patch.setattr(os, "fsync", fsync)
            await cancel_during_fsync(running, fsync_started)
            may_finish.set()
            await running.wait_for_spans(2)
        await running.wait_for_empty_log()
        await running.export(BODY)
        samples = await scrape(running)

    assert samples["spanhouse_spans_stored_total"] == samples['spanhouse_spans_accepted_total{tenant="default"}'] == 2
    assert samples['spanhouse_otlp_requests_total{outcome="duplicate",signal="traces",transport="grpc"}'] == 1


@pytest.mark.slow
async def test_failed_request_of_a_disconnected_client_logs_no_traceback(start, monkeypatch, caplog):
    fsync_started, may_fail = threading.Event(), threading.Event()

    def fsync(_):
        fsync_started.set()
        may_fail.wait(MAX_SECONDS)
        raise OSError(errno.ENOSPC, "No space left on device")

    async with start() as running:
        with monkeypatch.context() as patch:
            patch.setattr(os, "fsync", fsync)
            await cancel_during_fsync(running, fsync_started)
            may_fail.set()
            await wait_until(lambda: "No space left" in str(running.status["log"]))
    gc.collect()

    assert "never retrieved" not in caplog.text


@pytest.mark.slow
async def test_message_that_grpc_refuses_counts_as_too_large(start):
    too_large = 'spanhouse_otlp_requests_total{outcome="too_large",signal="traces",transport="grpc"}'
    async with start(max_body=1 << 20) as running:
        with pytest.raises(grpc.RpcError, match="larger than max"):
            await running.export(bytes(2 << 20))
        await scrape_until(running, lambda samples: samples[too_large] == 1)
        assert running.status["requests"] == {"too_large": 1}


@pytest.mark.slow
async def test_counters_start_at_zero(start):
    async with start() as running:
        samples = await scrape(running)

    assert samples['spanhouse_otlp_requests_total{outcome="overloaded",signal="traces",transport="http"}'] == 0
    assert samples['spanhouse_segments_total{outcome="isolated",signal="traces"}'] == 0


async def test_backlog_is_shown_with_its_age_and_limits(start, monkeypatch):
    with monkeypatch.context() as patch:
        fail_calls(patch, Store, "insert_segment", error=StoreUnavailable("down"))
        async with start(segment_age=0.05, log_quota=1 << 20, max_requests=7) as running:
            await running.export(BODY)
            during = await scrape_until(running, lambda samples: samples[LOAD_FAILING] == 1)
            patch.undo()
            after = await scrape_until(running, lambda samples: samples["spanhouse_log_bytes"] == 0)

    assert during['spanhouse_log_segments{signal="traces"}'] == 1
    assert 0 < during["spanhouse_log_bytes"] <= during["spanhouse_log_quota_bytes"] == 1 << 20
    assert during['spanhouse_log_oldest_seconds{signal="traces"}'] >= 0.05
    assert during["spanhouse_log_disk_free_bytes"] > during["spanhouse_log_disk_reserve_bytes"] > 0
    assert (during["spanhouse_otlp_requests_running"], during["spanhouse_otlp_requests_limit"]) == (0, 7)
    assert (during["spanhouse_pending_bytes"], during["spanhouse_pending_limit_bytes"]) == (0, 128 << 20)
    assert during['spanhouse_segment_load_failures_total{signal="traces"}'] >= 1
    assert after["spanhouse_spans_stored_total"] == 2
    assert (after['spanhouse_log_oldest_seconds{signal="traces"}'], after[LOAD_FAILING]) == (0, 0)


@pytest.mark.slow
async def test_segments_from_quarantine_do_not_count_as_lag(start, monkeypatch):
    with monkeypatch.context() as patch:
        fail_calls(patch, Store, "insert_segment", error=StoreUnavailable("down"))
        async with start() as running:
            retry_directory = running.data.quarantine / "traces" / "retry"
            retry_directory.mkdir()
            (retry_directory / "01500000000000000000-aaaaaaaa.frame").write_bytes(frame(request_body()))
            during = await scrape_until(running, lambda samples: samples[LOAD_FAILING] == 1)
            patch.undo()
            after = await scrape_until(running, lambda samples: samples["spanhouse_spans_stored_total"] == 1)

    assert during['spanhouse_log_segments{signal="traces"}'] == 1
    assert during['spanhouse_log_oldest_seconds{signal="traces"}'] == 0
    assert after['spanhouse_segment_load_seconds_count{signal="traces"}'] == 1
    assert after['spanhouse_ingest_lag_seconds_count{signal="traces"}'] == 0
    assert after['spanhouse_segment_age_seconds_count{signal="traces",step="load"}'] == 0


@pytest.mark.slow
async def test_failed_writes_are_counted(start, monkeypatch):
    async with start() as running:
        with monkeypatch.context() as patch:
            fail_calls(patch, os, "writev")
            response = await running.post(BODY)
        samples = await scrape(running)

    assert response.status_code == 503
    assert samples["spanhouse_log_write_failures_total"] == 1
    assert samples['spanhouse_otlp_requests_overloaded_total{cause="write"}'] == 1
    assert samples['spanhouse_otlp_requests_overloaded_total{cause="log_quota"}'] == 0
    assert samples["spanhouse_log_group_requests_count"] == 0


@pytest.mark.slow
async def test_failed_syncs_are_counted_separately_from_failed_writes(start, monkeypatch):
    async with start(log_sync="interval", log_sync_interval=0.01, segment_age=60) as running:
        await running.post(request_body())
        with monkeypatch.context() as patch:
            fail_calls(patch, os, "fsync")
            response = await running.post(request_body())
            samples = await scrape_until(running, lambda samples: samples["spanhouse_log_sync_failures_total"] >= 1)

    assert response.status_code == 200
    assert samples["spanhouse_log_write_failures_total"] == 0


@pytest.mark.slow
async def test_edge_rollup_is_measured(start):
    async with start() as running:
        samples = await scrape_until(running, lambda samples: samples["spanhouse_edge_rollup_step_seconds_count"] >= 1)

    assert 0 <= samples["spanhouse_edge_rollup_lag_seconds"] < 20
    assert samples["spanhouse_edge_rollup_failures_total"] == 0
    assert samples["spanhouse_edge_minutes_waiting"] >= 0


@pytest.mark.slow
async def test_failed_edge_rollups_are_counted_and_increase_the_lag(start, monkeypatch):
    fail_calls(monkeypatch, EdgeRollup, "step", error=StoreUnavailable("down"))
    async with start() as running:
        first = await scrape_until(running, lambda samples: samples["spanhouse_edge_rollup_failures_total"] >= 1)
        second = await scrape(running)

    assert first["spanhouse_edge_rollup_step_seconds_count"] == 0
    assert second["spanhouse_edge_rollup_lag_seconds"] > first["spanhouse_edge_rollup_lag_seconds"] > 0


async def test_only_a_hundred_tenants_have_labels():
    labels = TenantLabels()

    assert len({labels.label(f"tenant-{number}") for number in range(1000)}) == 101
    assert (labels.label("tenant-5"), labels.label("tenant-99"), labels.label("tenant-100")) == (
        "tenant-5",
        "tenant-99",
        "other",
    )
