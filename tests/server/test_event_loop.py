import asyncio
import gc

import pytest
from prometheus_client import CollectorRegistry
from spanhouse_server.garbage_collection import FullCollections
from spanhouse_server.internal_telemetry import process_metrics


def test_metric_has_the_greatest_delay_of_the_last_minute(monkeypatch):
    registry, now, values = CollectorRegistry(), 0.0, []
    metrics = process_metrics.ProcessMetrics(registry, service="spanhouse", version="1")
    delays = [0, 0.5, 0.125, *[0] * 240]

    async def sleep(seconds):
        nonlocal now
        values.append(registry.get_sample_value("spanhouse_event_loop_delay_seconds"))
        now += seconds + delays.pop(0)

    monkeypatch.setattr(asyncio, "sleep", sleep)
    with pytest.raises(IndexError):
        asyncio.run(metrics.measure_loop_delay(lambda: now))

    assert values == [0, 0, *[0.5] * 240, 0.125, 0]


class Heap:
    """The schedule of collections with a given time and number of allocations."""

    def __init__(self):
        self.blocks, self.now = 1_000_000, 0
        self.schedule = FullCollections(lambda: self.blocks, lambda: self.now)

    def allows_collection(self, blocks, at, after_generation=1):
        self.blocks, self.now = blocks, at
        self.schedule.after_collection("stop", {"generation": after_generation})
        return gc.get_threshold()[2] < 1000


@pytest.fixture
def heap():
    thresholds, callbacks = gc.get_threshold(), list(gc.callbacks)
    yield Heap()
    gc.callbacks[:] = callbacks
    gc.set_threshold(*thresholds)


def test_full_collections_wait_until_a_peak_has_ended(heap):
    assert heap.allows_collection(1_100_000, at=1, after_generation=2)
    assert not heap.allows_collection(4_000_000, at=2)
    assert heap.allows_collection(1_100_000, at=30)
    assert not heap.allows_collection(4_000_000, at=70)


def test_objects_that_stay_are_collected_after_a_minute_and_then_rarely(heap):
    assert not heap.allows_collection(2_000_000, at=0)
    assert heap.allows_collection(2_000_000, at=60)
    assert not heap.allows_collection(2_000_000, at=61, after_generation=2)
    assert not heap.allows_collection(2_100_000, at=660)
    assert heap.allows_collection(2_100_000, at=661)


def test_garbage_that_grows_in_a_large_heap_is_collected_after_a_minute(heap):
    for at in (0, 60):
        heap.allows_collection(2_000_000, at)
    heap.allows_collection(2_000_000, at=61, after_generation=2)

    assert not heap.allows_collection(2_300_000, at=100)
    assert heap.allows_collection(2_400_000, at=160)


def test_python_starts_no_full_collection_during_a_peak(heap):
    generations = []
    gc.collect()
    FullCollections(clock=lambda: 0).install()
    peak = [[] for _ in range(300_000)]
    gc.callbacks.append(lambda phase, info: generations.append(info["generation"]))

    peak += [[] for _ in range(1_000_000)]

    assert set(generations) == {0, 1}
