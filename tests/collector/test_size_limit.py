"""`max_data_size` deletes the oldest spans and logs, and nothing else."""

import random
import re
import time
from contextlib import AsyncExitStack
from types import SimpleNamespace

import pytest
from anyio import CapacityLimiter
from prometheus_client import CollectorRegistry
from spanhouse_cli.commands.status import _format_status
from spanhouse_collector.config import RollupConfig
from spanhouse_collector.internal_telemetry.metrics import CollectorMetrics
from spanhouse_collector.metric_rollup.rollup import MetricRollup
from spanhouse_collector.size_limit import SizeLimit
from spanhouse_query import QueryConfig, create_app
from spanhouse_runtime.background import BackgroundTasks
from spanhouse_server.configuration.settings import Settings
from spanhouse_server.important_traces import ArchiverJob
from spanhouse_server.store_setup import follow_size_limit
from spanhouse_storage import Retention, StoreUnavailable
from spanhouse_storage.size_limit.cutoffs import load_cutoff, record_cutoff
from spanhouse_storage.size_limit.oldest_rows import LIMITED_TABLES
from spanhouse_storage.tables import TTLS
from starlette.testclient import TestClient

from tests.collector.minute_rollups import MINUTE, create_rollup, edges_with_calls, minutes_ago
from tests.query.metrics.ingest import feed, numbers
from tests.query.metrics.rollup import age_arrivals
from tests.query.service import Service
from tests.support.logs import logs_request, record, store_logs
from tests.support.metrics import gauge, number
from tests.support.spans import CLIENT, SECOND, SERVER, request, span

pytestmark = [pytest.mark.anyio, pytest.mark.not_on_cluster(reason="a DELETE reaches only the first test shard")]

LIMIT = 2_000_000
DAY = 1440
TABLE_SETTINGS = "SELECT name, engine_full FROM system.tables WHERE engine LIKE '%MergeTree' ORDER BY name"


class LimitedService(Service):
    def start(self, limit):
        self.registry, self.rollup = CollectorRegistry(), create_rollup(self.store)
        return SizeLimit(self.store, limit, Retention(), self.rollup, CollectorMetrics(self.registry))

    def send(self, *starts, size=100_000):
        """Store a call and a log record at each time, which together need about `size` bytes."""
        texts = [{f"text{n}": random.randbytes(500).hex() for n in range(size // 1000)} for _ in starts]
        clients = [span(kind=CLIENT, start=at, attributes=text) for at, text in zip(starts, texts, strict=True)]
        servers = [span(kind=SERVER, start=client.start_time_unix_nano, parent=client) for client in clients]
        self.feed([request({"web": clients, "cart": servers})], tenant="default")
        records = [record(at=at, attributes=text) for at, text in zip(starts, texts, strict=True)]
        store_logs(self.store, logs_request({"web": records}))
        return clients

    def times(self, table="all_spans"):
        sql = f"SELECT DISTINCT toUnixTimestamp64Nano(ts) AS at FROM {table} ORDER BY at"
        return [row["at"] for row in self.store.rows(sql)]

    def calls(self):
        return sum(edge["calls"] for edge in edges_with_calls(self.store, "default"))

    def status(self):
        return self.get("/api/v1/status")["store"]

    def metric(self, name):
        return self.registry.get_sample_value(f"spanhouse_size_limit_{name}")


@pytest.fixture
def service(open_shared_store, tmp_path):
    with open_shared_store() as store, TestClient(create_app(store, registry=CollectorRegistry())) as client:
        yield LimitedService(store, client, tmp_path)


@pytest.mark.slow
async def test_five_times_the_limit_leaves_the_newest_data_and_all_rollups(service, caplog):
    caplog.set_level("INFO")
    job, now = service.start(LIMIT), minutes_ago(0)
    starts = [now - minutes * MINUTE for minutes in (2 * DAY, DAY, *range(102, 4, -1))]
    for first in range(0, 100, 20):
        service.send(*starts[first : first + 20])
        await job.step()
        assert 0.6 * LIMIT < service.status()["bytes_on_disk"] <= LIMIT

    cutoff = int(service.status()["deleted_before"])
    assert service.times() == service.times("logs") == [start for start in starts if start >= cutoff]
    for table in LIMITED_TABLES:
        assert not service.store.rows(f"SELECT 1 FROM {table} WHERE {TTLS[table].time} < {cutoff // SECOND}"), table
    logs = service.get("/api/v1/logs", {"q": "message", "from": starts[0], "sort": "oldest"})["logs"]
    assert [int(log["time"]) for log in logs] == service.times("logs")
    assert service.calls() == 100
    assert service.store.rows("SELECT sum(spans) AS spans FROM red_1m") == [{"spans": 200}]
    for path in ("traces", "logs"):
        assert service.get(f"/api/v1/{path}", {"from": starts[0]})["meta"]["kept_from"] == str(cutoff)
    assert service.metric("deletions_total") == caplog.text.count("deleted the spans and logs before") == 5
    assert (now - cutoff) / SECOND < service.metric("retention_seconds") <= time.time() - cutoff / SECOND
    assert service.metric("excess_bytes") == 0

    await job.step()
    assert service.metric("deletions_total") == 5
    assert not job.is_due()


@pytest.mark.slow
async def test_spans_stay_until_the_rollup_has_processed_them(service, monkeypatch, caplog):
    async def fail(*_):
        raise StoreUnavailable("no rollup")

    job, old, future = service.start(50_000), minutes_ago(30), minutes_ago(-30)
    await service.rollup.step()
    service.send(old, future)
    with monkeypatch.context() as patch:
        patch.setattr(service.rollup, "_roll_up", fail)
        await job.step()
    assert service.times() == [old, future]
    assert "stays larger than max_data_size" in caplog.text

    async def insert_and_roll_up():
        service.send(old - DAY * MINUTE, size=0)
        await service.rollup.step()

    monkeypatch.setattr(service.rollup, "attempt", insert_and_roll_up)
    await job.step()
    assert (service.times(), service.calls()) == ([future], 2)
    assert service.metric("excess_bytes") > 0


@pytest.mark.slow
@pytest.mark.parametrize("can_copy", [True, False])
async def test_important_traces_are_copied_first_but_cannot_block_a_deletion(service, can_copy):
    job, start = service.start(50_000), minutes_ago(30)
    job.readers.append(ArchiverJob(service.store, QueryConfig()))
    (slowest,) = service.send(start)
    if not can_copy:
        service.store.command("ALTER TABLE important_spans ADD CONSTRAINT refuses CHECK tenant = ''")

    await job.step()

    assert service.times() == []
    assert service.response(f"/api/v1/traces/{slowest.trace_id.hex()}").status_code == (200 if can_copy else 404)


@pytest.mark.slow
async def test_spans_keep_a_share_if_other_data_exceeds_the_limit(service, caplog):
    service.store.command(
        "INSERT INTO metric_numbers (tenant, ts, value) SELECT 'a', now(), rand64() FROM numbers(400000)"
    )
    starts = [minutes_ago(minutes) for minutes in range(30, 10, -2)]
    service.send(*starts, size=80_000)

    await service.start(LIMIT).step()

    assert service.times() == starts[-2:]
    assert service.status()["data"]["metrics"]["bytes"] > LIMIT
    assert "metrics, rollups and other data" in caplog.text
    assert service.metric("excess_bytes") > 0


@pytest.mark.slow
async def test_next_process_finishes_a_deletion_and_keeps_its_edges(service, tmp_path):
    store, cutoff = service.store, minutes_ago(20)
    deleted, split = service.send(cutoff - 2 * SECOND, cutoff - SECOND, size=0)
    service.feed([request({"web": [span(parent=split, start=cutoff)]})], tenant="default")
    service.get(f"/api/v1/traces/{deleted.trace_id.hex()}")  # into the cache
    await create_rollup(store).step()
    await record_cutoff(store, cutoff // SECOND, is_finished=False)
    settings = store.rows(TABLE_SETTINGS)

    await service.start(LIMIT).step()

    assert (service.times(), await load_cutoff(store)) == ([cutoff], 0)
    assert service.response(f"/api/v1/traces/{deleted.trace_id.hex()}").status_code == 404
    assert service.response(f"/api/v1/traces/{split.trace_id.hex()}").text.count('"spanId"') == 1
    assert store.rows(TABLE_SETTINGS) != settings

    store.size_cutoff = 0  # as after a start without the limit
    tasks = BackgroundTasks(AsyncExitStack(), lambda: 1)
    await follow_size_limit(store, Settings(data_dir=tmp_path), tasks, collects=True)
    service.send(cutoff - SECOND, size=0)
    await create_rollup(store).step()

    assert service.calls() == 2
    assert store.rows(TABLE_SETTINGS) == settings


@pytest.mark.slow
async def test_late_calls_count_if_the_limit_leaves_only_minutes(service):
    rollup, start = create_rollup(service.store), minutes_ago(3)
    service.store.size_cutoff = (start - MINUTE) // SECOND
    for calls in (1, 2):
        service.send(start, size=0)
        await rollup.step()
        assert service.calls() == calls


@pytest.mark.slow
async def test_whole_days_are_deleted_without_space_for_a_rewrite(service, monkeypatch):
    monkeypatch.setattr("spanhouse_storage.size_limit.oldest_rows._SPACE_FACTOR", 1e15)
    midnight = minutes_ago(DAY) // (DAY * MINUTE) * DAY * MINUTE
    service.send(midnight - MINUTE, midnight)

    with pytest.raises(StoreUnavailable, match="bytes of free disk space"):
        await service.start(50_000).step()

    assert service.times() == service.times("logs") == [midnight]


@pytest.mark.slow
@pytest.mark.enumerates
def test_limited_tables_have_a_partition_for_each_day(service):
    rows = service.store.rows("SELECT name FROM system.tables WHERE match(partition_key, '^(day$|toDate[(])')")
    assert set(LIMITED_TABLES) <= {row["name"] for row in rows if not row["name"].startswith("important_")}


def test_status_has_size_growth_and_oldest_data(service):
    oldest = minutes_ago(DAY // 2)
    service.send(oldest, minutes_ago(1))

    status = service.status()

    assert sum(usage["bytes"] for usage in status["data"].values()) == status["bytes_on_disk"]
    for usage in (status["data"]["spans"], status["data"]["logs"]):
        assert usage["oldest"] == str(oldest)
        assert usage["bytes"] == pytest.approx(110_000, rel=0.2)
        assert usage["bytes_per_day"] == pytest.approx(2 * usage["bytes"], rel=0.05)
    assert status["data"]["metrics"] == {"bytes": 0, "cold_bytes": 0, "bytes_per_day": None, "oldest": None}
    assert status["deleted_before"] is None
    text = _format_status(SimpleNamespace(url=""), True, {"store": status})
    assert re.search(r"store.data.logs +[\d.]+ KiB, [\d.]+ KiB per day, since \d", text)


@pytest.mark.slow
async def test_points_go_only_with_the_switch_and_after_their_rollup(service):
    def send_point(value, at):
        feed(service, "default", {"web": [gauge("level", number(value, at=at))]}, received_at=time.time_ns())

    def total():
        parameters = {"metric": "level", "over_time": "sum", "from": old - MINUTE, "to": old + 2 * MINUTE}
        answer = service.get("/api/v1/metrics/query", parameters)
        return numbers(answer)[()], answer["meta"]["tiers"]

    store, old, recent = service.store, minutes_ago(3 * DAY) + 30 * SECOND, minutes_ago(DAY - 60)
    rollup = MetricRollup(store, RollupConfig(), CapacityLimiter(1), CollectorMetrics(CollectorRegistry()))
    job = service.start(1000)
    send_point(5, old)
    send_point(7, recent)
    age_arrivals(service, "default")
    try:
        job.metric_rollup = rollup
        await job.step()
        await rollup.step()
        job.metric_rollup = None
        await job.step()
        assert (service.times("metric_numbers"), total()) == ([old, recent], (5, None))

        job.metric_rollup = rollup
        await job.step()
        assert (service.times("metric_numbers"), total()) == ([recent], (5, ["five_minutes"]))

        store.points_cutoff = 0
        await load_cutoff(store)
        assert rollup.earliest_point(time.time_ns() // 10**6) == (old // SECOND // 86_400 + 1) * 86_400
        send_point(100, old + 1_000_000)  # from the WAL; a new rollup of its hour would lack the first point
        await rollup.step()
        assert total()[0] == 5
    finally:
        store.points_cutoff = 0
