"""What a collector does while `spanhouse promote` switches its store, and while the history is incomplete."""

import asyncio
import threading
import time

import pytest
from anyio import CapacityLimiter
from prometheus_client import CollectorRegistry
from spanhouse_collector.config import RollupConfig
from spanhouse_collector.internal_telemetry.metrics import CollectorMetrics
from spanhouse_collector.metric_rollup.rollup import MetricRollup
from spanhouse_storage import METRICS, StoreUnavailable

from tests.collector.conftest import wait_until
from tests.collector.minute_rollups import create_rollup, edges_with_calls, minutes_ago, roll_up, serialized
from tests.support.metrics import gauge, metrics_request, metrics_segment, number
from tests.support.spans import CLIENT, SECOND, SERVER, segment, span

pytestmark = pytest.mark.anyio


@pytest.mark.slow
async def test_edges_wait_for_the_history_of_their_minute(store, tmp_path, monkeypatch):
    def insert_call(start):
        client_span = span(kind=CLIENT, start=start)
        bodies = (
            serialized("shop", client_span),
            serialized("stock", span(kind=SERVER, parent=client_span, start=start)),
        )
        path = tmp_path / client_span.span_id.hex()
        path.write_bytes(segment(bodies))
        store.insert_segment(path, path.name)

    old, recent, rollup = minutes_ago(300), minutes_ago(5), create_rollup(store)
    await rollup.step()
    insert_call(old)
    insert_call(recent)

    monkeypatch.setattr(store, "history_since", int(time.time()))
    assert await roll_up(rollup, "default") == []
    store.history_since -= 3600
    assert await roll_up(rollup, "default") == [recent // SECOND]
    assert await roll_up(rollup, "default") == []
    store.history_since = 0
    assert await roll_up(rollup, "default") == [old // SECOND, recent // SECOND]
    assert [edge["calls"] for edge in edges_with_calls(store, "default")] == [1, 1]


async def test_edges_do_not_hold_the_lock_of_inserts_while_queries_wait_for_the_history(store, monkeypatch):
    monkeypatch.setattr(store.telemetry_gate, "is_open", False)
    monkeypatch.setattr("spanhouse_storage.engine.gate._MAX_WAIT_SECONDS", 0)  # waiting raises an error
    assert await create_rollup(store).step() == []


async def test_metrics_wait_for_the_whole_history(store, tmp_path, monkeypatch):
    path = tmp_path / "points"
    path.write_bytes(metrics_segment([metrics_request({"shop": [gauge("queue", number(1, at=minutes_ago(180)))]})]))
    store.insert_segment(path, path.name, METRICS)
    rollup = MetricRollup(store, RollupConfig(), CapacityLimiter(1), CollectorMetrics(CollectorRegistry()))

    monkeypatch.setattr(store, "history_since", 1)
    assert await rollup.step() == 0
    store.history_since = 0
    assert await rollup.step() > 0


@pytest.mark.slow
async def test_pause_begins_after_a_begun_segment_and_leaves_others_in_the_log(start, store, monkeypatch):
    insert_segment, has_failed = store.insert_segment, threading.Event()

    def lose_first_response(*arguments, **options):
        insert_segment(*arguments, **options)
        if not has_failed.is_set():
            has_failed.set()
            raise StoreUnavailable("lost the response")

    monkeypatch.setattr(store, "insert_segment", lose_first_response)
    async with start() as running:
        await running.post(serialized("shop", span()))
        await asyncio.to_thread(has_failed.wait)
        async with running.collector.pause():
            assert running.status["log"]["segments"] == 0
            assert (await running.post(serialized("shop", span()))).status_code == 200
            await wait_until(lambda: running.status["log"]["segments"] == 1)
            assert await asyncio.to_thread(running.count_new_spans) == 1
        await running.wait_for_spans(2)
