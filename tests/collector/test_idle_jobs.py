"""Background jobs on the embedded engine sleep until data arrives or its time has come."""

import time

import pytest
from anyio import CapacityLimiter
from prometheus_client import CollectorRegistry
from spanhouse_collector.admission.series_limits import SeriesLimits
from spanhouse_collector.config import RollupConfig
from spanhouse_collector.edges import rollup as edge_rollup
from spanhouse_collector.internal_telemetry.metrics import CollectorMetrics
from spanhouse_collector.metric_rollup import rollup as metric_rollup

from tests.collector.minute_rollups import create_rollup, minutes_ago, serialized
from tests.collector.own_metrics import GaugeReader
from tests.support.metrics import gauge, metrics_request, number
from tests.support.spans import SECOND, SERVER, segment, span

pytestmark = [pytest.mark.slow, pytest.mark.anyio]


@pytest.fixture
def insert_span(store, tmp_path):
    def insert(start):
        path = tmp_path / f"{time.monotonic_ns()}.frames"
        path.write_bytes(segment([serialized("web", span("GET /", kind=SERVER, start=start))], tenant="idle"))
        store.insert_segment(path, path.stem)

    return insert


def insert_point(store, at=None):
    store.insert_metrics("idle", metrics_request({"web": [gauge("level", number(1, at=at))]}).SerializeToString())


def is_due_at(rollup, seconds):
    with pytest.MonkeyPatch.context() as patch:
        for module in (edge_rollup, metric_rollup):
            patch.setattr(module, "unix_milliseconds", lambda: seconds * 1000)
        return rollup.is_due()


async def test_edge_rollup_waits_for_spans_or_the_end_of_their_minute(store, insert_span):
    rollup, minute = create_rollup(store, settle=0), minutes_ago(-2)
    await rollup.step()
    (settled,) = store.rows("SELECT toUnixTimestamp(max(settled)) AS at FROM edge_progress")[0].values()
    assert (is_due_at(rollup, settled + 59), is_due_at(rollup, settled + 600)) == (False, True)

    insert_span(minute)
    assert is_due_at(rollup, settled)
    await rollup.step()
    assert (is_due_at(rollup, settled), is_due_at(rollup, minute // SECOND + 60)) == (False, True)


async def test_metric_rollup_waits_for_late_points_or_the_next_hour(store):
    rollup = metric_rollup.MetricRollup(
        store, RollupConfig(), CapacityLimiter(1), CollectorMetrics(CollectorRegistry())
    )
    now = int(time.time())
    await rollup.attempt()
    assert is_due_at(rollup, now + 7200)
    assert not (is_due_at(rollup, now) and rollup.is_due())  # an hour may have settled between both

    insert_point(store, at=(now - 7200) * SECOND)
    assert rollup.is_due()
    await rollup.attempt()
    assert store.rows("SELECT 1 FROM metric_rolled WHERE tenant = 'idle'")


async def test_series_are_counted_again_after_new_points(store):
    limits = SeriesLimits(store, 10)
    await limits.attempt()
    assert not limits.is_due()

    insert_point(store)
    assert limits.is_due()


async def test_gauges_are_read_after_inserts_and_otherwise_rarely(store, insert_span, tmp_path):
    reader = GaugeReader(store, tmp_path)

    async def is_read(after=60):
        reader.metrics.table_rows.clear()
        reader.clock.now += after
        await reader.gauges.attempt()
        return reader.value("table_rows", table="schema_migrations") is not None

    assert [await is_read() for _ in range(3)] == [True, True, False]
    insert_span(minutes_ago(1))
    assert await is_read()
    insert_span(minutes_ago(1))
    assert not await is_read(after=10)
    assert [await is_read() for _ in range(3)] == [True, True, False]
    assert await is_read(after=300)
