"""A collector stores each row once on its shard, while shards fail and it restarts."""

import random
import signal
import time
from dataclasses import replace

import anyio
import pytest
from prometheus_client import CollectorRegistry
from spanhouse_collector import Collector, CollectorConfig, pipeline
from spanhouse_collector.exporter import partial_inserts, shard_inserts
from spanhouse_collector.write_ahead_log import Segment
from spanhouse_collector.write_ahead_log.segment import SegmentShards, create_token
from spanhouse_storage import DataRefused, RequestTooLarge, Store, StoreUnavailable

from tests.collector.conftest import wait_until
from tests.collector.traces import write_segment
from tests.support.effort import IS_RELEASE
from tests.support.logs import logs_request, record
from tests.support.metrics import gauge, metrics_request, number
from tests.support.spans import SERVER, request, segment, span

pytestmark = [pytest.mark.anyio, pytest.mark.slow]

SPANS = 40  # of a request; the chance that a shard gets none is negligible
COUNTS = """
SELECT (SELECT count() FROM spans_v2) AS stored, (SELECT uniqExact(span_id) FROM spans_v2) AS different,
    (SELECT sum(spans) FROM trace_index) AS indexed, (SELECT sum(spans) FROM red_1m) AS minutes,
    (SELECT sum(spans) FROM red_1d) AS days, (SELECT sum(spans) FROM arrivals) AS announced
"""
LOG_COUNTS = """
SELECT (SELECT count() FROM logs) AS stored, (SELECT uniqExact(ts, arrived, position) FROM logs) AS different,
    (SELECT sum(records) FROM log_counts_1m) AS minutes, (SELECT sum(records) FROM log_arrivals) AS announced
"""


@pytest.fixture(autouse=True)
def _short_delays(monkeypatch):
    monkeypatch.setattr(shard_inserts, "_INITIAL_DELAY", 0.02)
    monkeypatch.setattr(shard_inserts, "_MAX_DELAY", 0.2)
    monkeypatch.setattr("spanhouse_collector.exporter.exporter._INITIAL_DELAY", 0.02)
    monkeypatch.setattr(partial_inserts, "_SAFE_SECONDS", 0.01)


def body():
    return request({"web": [span(kind=SERVER) for _ in range(SPANS)]}).SerializeToString()


def logs_body():
    return logs_request({"web": [record(span=span()) for _ in range(SPANS)]}).SerializeToString()


def assert_stored_once(store, requests):
    (counts,) = store.rows(COUNTS)
    assert counts == dict.fromkeys(counts, requests * SPANS)


def segments_on(shards, number):
    return int(shards.query(number, "SELECT uniqExact(arrived) FROM spanhouse_shard.arrivals")[0][0])


def marks(data, signal="traces"):
    return sorted(path.stem.rpartition("-")[2] for path in (data.log / signal).glob("*-s*"))


def record_other_segments(shards, count, tenants=1, shard=0):
    """Make it look as if other collectors had just stored segments on a shard."""
    shards.query(
        shard,
        f"INSERT INTO spanhouse_shard.arrivals (tenant, minute, arrived) SELECT toString(number % {tenants}), now(), "
        f"fromUnixTimestamp64Nano(toInt64(intDiv(number, {tenants}))) FROM numbers({count * tenants})",
    )


async def export(start):
    async with start() as running:
        await running.wait_for_empty_log()
        return running.status


async def test_traces_logs_and_series_go_to_their_shards(start, store):
    points = [number(1, {"disk": index}) for index in range(SPANS)]
    async with start(metrics_segment_age=0.2) as running:
        await running.post(body())
        await running.post(metrics_request({"web": [gauge("free", *points)]}).SerializeToString(), path="/v1/metrics")
        await running.post(logs_body(), path="/v1/logs")
        await running.wait_for_empty_log()

    assert_stored_once(store, 1)
    keys = dict.fromkeys(("spans_v2", "logs"), "cityHash64(trace_id)")
    for table, key in (keys | dict.fromkeys(("metric_numbers", "metric_series"), "series")).items():
        rows = store.rows(f"SELECT _shard_num AS shard, jumpConsistentHash({key}, 2) + 1 AS expected FROM {table}")
        assert len(rows) == SPANS
        assert {(row["shard"], row["expected"]) for row in rows} == {(1, 1), (2, 2)}
    assert store.rows("SELECT uniqExact(_shard_num) AS shards FROM resources") == [{"shards": 2}]


async def test_other_shards_get_data_while_one_is_down(start, store, data, shards, caplog):
    async with start() as running:
        shards.kill(1)
        for count in range(1, 4):
            assert (await running.post(body())).status_code == 200
            await running.post(logs_body(), path="/v1/logs")
            await wait_until(lambda count=count: marks(data) == marks(data, "logs") == ["s2of2"] * count)
        assert segments_on(shards, 0) == 3
        assert running.status["log"]["trouble"].startswith("shard 02: ")

        await anyio.to_thread.run_sync(shards.start, 1)
        await running.wait_for_empty_log()
        assert running.status["log"]["trouble"] is None
        assert running.status["spans"]["stored"] == 3 * SPANS
    assert_stored_once(store, 3)
    assert store.rows(LOG_COUNTS) == [dict.fromkeys(("stored", "different", "minutes", "announced"), 3 * SPANS)]
    assert caplog.text.count("shard 02: cannot store data") == 2  # for each signal


async def test_segments_grow_while_many_wait_for_a_shard(start, store, data, shards, monkeypatch):
    monkeypatch.setattr(pipeline, "_BACKLOG_SEGMENTS", 2)
    monkeypatch.setattr(pipeline, "_BACKLOG_SEGMENT_AGE", 600)
    async with start() as running:
        shards.kill(1)
        for count in (1, 2):
            await running.post(body())
            await wait_until(lambda count=count: marks(data) == ["s2of2"] * count)
        for _ in range(3):
            await running.post(body())
            await anyio.sleep(0.3)  # longer than the configured age
        assert len(list((data.log / "traces").iterdir())) == 3

        await anyio.to_thread.run_sync(shards.start, 1)
        await wait_until(lambda: not marks(data))
        await running.post(body())
        await running.wait_for_empty_log()
    assert_stored_once(store, 6)


async def test_shard_that_hangs_does_not_stop_the_others(start, store, data, shards, monkeypatch):
    monkeypatch.setattr(shard_inserts, "_MAX_LEAD_SECONDS", 0.1)
    async with start() as running:
        shards.send_signal(1, signal.SIGSTOP)
        try:
            for count in range(1, 3):
                await running.post(body())
                await wait_until(lambda count=count: marks(data) == ["s2of2"] * count)
        finally:
            shards.send_signal(1, signal.SIGCONT)
        await running.wait_for_empty_log()
    assert_stored_once(store, 2)


async def test_next_process_sends_only_what_is_missing(start, store, data, shards):
    async with start() as running:
        shards.kill(1)
        await running.post(body())
        await wait_until(lambda: marks(data) == ["s2of2"])
    shards.start(1)
    for table in ("spans_v2", "arrivals"):  # the first shard no longer knows the token
        shards.query(0, f"ALTER TABLE spanhouse_shard.{table} MODIFY SETTING non_replicated_deduplication_window = 0")
    try:
        await export(start)
    finally:
        for table in ("spans_v2", "arrivals"):
            window = "non_replicated_deduplication_window = 10000"
            shards.query(0, f"ALTER TABLE spanhouse_shard.{table} MODIFY SETTING {window}")
    assert_stored_once(store, 1)


@pytest.mark.parametrize("seed", range(3 if IS_RELEASE else 1))
async def test_lost_requests_and_responses_restarts_and_a_new_shard(start, store, data, monkeypatch, seed):
    rnd, insert_block, (first, second) = random.Random(seed), Store.insert_block, store.shards.current()
    used = [first]

    def unreliable(*arguments):
        if rnd.random() < 0.15:
            raise StoreUnavailable("the request was lost")
        insert_block(*arguments)
        if rnd.random() < 0.15:
            raise StoreUnavailable("the response was lost")

    def fail_after_spans(store, table, *arguments):
        insert_block(store, table, *arguments)
        raise StoreUnavailable("the response was lost")

    monkeypatch.setattr(store.shards, "current", lambda at_least=1: used)
    monkeypatch.setattr(Store, "insert_block", fail_after_spans)
    write_segment(data, segment([body()]))
    async with start() as running:
        await wait_until(lambda: running.status["log"]["trouble"])
    assert marks(data) == ["s1of1"]

    used.append(second)
    monkeypatch.setattr(Store, "insert_block", unreliable)
    for _ in range(3):
        write_segment(data, segment([body()]))
        async with start():
            await anyio.sleep(rnd.uniform(0, 0.3))
    await export(start)
    assert_stored_once(store, 4)


@pytest.mark.parametrize(("later_segments", "tenants", "quarantined"), [(10, 1000, 0), (10_000, 1, 1)])
async def test_interrupted_insert_is_checked_after_many_of_other_collectors(
    start, store, data, shards, monkeypatch, later_segments, tenants, quarantined
):
    insert_block = Store.insert_block

    def fail_after_spans(*arguments):
        insert_block(*arguments)
        raise StoreUnavailable("the response was lost")

    write_segment(data, segment([body()]))
    with monkeypatch.context() as patch:
        patch.setattr(Store, "insert_block", fail_after_spans)
        async with start() as running:
            await running.wait_for_spans(SPANS - running.initial_spans)
    record_other_segments(shards, later_segments, tenants)

    assert (await export(start))["quarantined"] == quarantined
    assert store.rows("SELECT count() AS spans FROM spans_v2") == [{"spans": SPANS}]


@pytest.mark.parametrize("has_arrived", [True, False], ids=["response lost", "request lost"])
async def test_insert_that_was_cut_off_is_checked_after_many_of_other_collectors(
    start, store, data, shards, monkeypatch, has_arrived
):
    insert_block, is_cut_off = Store.insert_block, True

    def insert_unless_cut_off(store, table, block, token, signal, shard):
        if not is_cut_off or shard.number == 1:  # the first shard has forgotten the token
            return insert_block(store, table, block, f"{token}-later", signal, shard)
        if has_arrived:
            insert_block(store, table, block, token, signal, shard)
        raise StoreUnavailable("no response")

    monkeypatch.setattr(Store, "insert_block", insert_unless_cut_off)
    write_segment(data, segment([body()]))
    async with start() as running:
        await wait_until(lambda: marks(data) == ["s1of2"])
        record_other_segments(shards, 10_000)
        await anyio.sleep(2 * shard_inserts._MAX_DELAY)  # an attempt may be between its check and its insert
        is_cut_off = False
        await running.wait_for_empty_log()
        assert running.status["quarantined"] == has_arrived
    assert store.rows("SELECT count() AS spans FROM spans_v2") == [{"spans": SPANS}]


async def test_interrupted_insert_is_checked_when_its_shard_returns(start, store, data, shards, monkeypatch):
    insert_block = Store.insert_block

    def lose_response_of_second_shard(store, table, block, token, signal, shard):
        insert_block(store, table, block, token, signal, shard)
        if shard.number == 1:
            raise StoreUnavailable("the response was lost")

    write_segment(data, segment([body()]))
    with monkeypatch.context() as patch:
        patch.setattr(Store, "insert_block", lose_response_of_second_shard)
        async with start():
            await wait_until(lambda: marks(data) == ["s2of2"])
    record_other_segments(shards, 10_000, shard=1)
    await anyio.sleep(2)  # the check counts whole seconds
    shards.kill(1)
    monkeypatch.setattr("tests.collector.conftest.count_spans", lambda _: 0)  # would need both shards
    async with start() as running:
        await wait_until(lambda: running.status["log"]["trouble"] == "shard 02: no replica responds")
        await anyio.to_thread.run_sync(shards.start, 1)
        await running.wait_for_empty_log()
        assert running.status["quarantined"] == 1


async def test_restart_during_a_long_outage_of_a_shard_does_not_stop_the_others(
    start, store, data, shards, monkeypatch
):
    monkeypatch.setattr("tests.collector.conftest.count_spans", lambda _: 0)  # would need both shards
    async with start() as running:
        shards.kill(1)
        await running.post(body())
        await wait_until(lambda: marks(data) == ["s2of2"])
    record_other_segments(shards, 10_000)
    async with start() as running:
        await wait_until(lambda: running.status["log"]["trouble"])
        await running.post(body())
        await wait_until(lambda: marks(data) == ["s2of2"] * 2)

        await anyio.to_thread.run_sync(shards.start, 1)
        await running.wait_for_empty_log()
    assert store.rows("SELECT count() AS spans FROM spans_v2") == [{"spans": 2 * SPANS}]


async def test_halves_of_a_segment_skip_the_shards_that_have_it(start, store, data, monkeypatch):
    insert_block = Store.insert_block

    def reject_whole_segment(store, table, block, token, signal, shard):
        if shard.number == 1 and not token.endswith(("-a", "-b")):
            raise RequestTooLarge("too large")
        insert_block(store, table, block, token, signal, shard)

    monkeypatch.setattr(Store, "insert_block", reject_whole_segment)
    write_segment(data, segment([body()]) + segment([body()]))
    assert (await export(start))["quarantined"] == 0
    assert_stored_once(store, 2)


async def test_quarantine_remembers_the_shard_that_refused(start, store, data, monkeypatch):
    insert_block = Store.insert_block

    def refuse(store, table, block, token, signal, shard):
        if shard.number == 0:
            raise DataRefused("invalid")
        insert_block(store, table, block, token, signal, shard)

    write_segment(data, segment([body()]))
    with monkeypatch.context() as patch:
        patch.setattr(Store, "insert_block", refuse)
        assert (await export(start))["quarantined"] == 1

    (path,) = (data.quarantine / "traces").glob("*-s1of2.frame")
    write_segment(data, path.read_bytes(), path.stem)
    await export(start)
    assert_stored_once(store, 1)


async def test_one_collector_leads_and_rolls_up_the_spans_of_all(store, tmp_path, data):
    config = CollectorConfig(otlp_grpc="127.0.0.1:0")
    config = replace(config, rollup=replace(config.rollup, every=0.2))
    registries = [CollectorRegistry(), CollectorRegistry()]
    first, second = (
        Collector(config, store, type(data)(tmp_path / str(index)), registry)
        for index, registry in enumerate(registries)
    )

    def leaders():
        return [registry.get_sample_value("spanhouse_rollup_leader") for registry in registries]

    async def store_and_roll_up(service):
        path = tmp_path / service
        spans = [span(kind=SERVER, start=time.time_ns() - 600 * 10**9) for _ in range(SPANS)]
        path.write_bytes(segment([request({service: spans}).SerializeToString()]))
        await anyio.to_thread.run_sync(store.insert_segment, path, service)
        sql = f"SELECT max(calls) AS calls FROM service_edges_1m WHERE server = '{service}'"
        await wait_until(lambda: store.rows(sql) == [{"calls": SPANS}])

    await first.start()
    await wait_until(lambda: leaders() == [1, 0])
    await second.start()
    try:
        try:
            await store_and_roll_up("web")
            assert leaders() == [1, 0]
            assert registries[1].get_sample_value("spanhouse_edge_rollup_step_seconds_count") == 0
        finally:
            await first.stop(5)
        await store_and_roll_up("cart")
        assert leaders() == [0, 1]
    finally:
        await second.stop(5)


def test_name_of_a_segment_records_its_shards_but_keeps_its_token(tmp_path):
    token, shards = create_token(), SegmentShards(70, frozenset({0, 5, 69}))
    half = Segment(tmp_path / f"{token}{shards.mark}-a.frames", 0, 0)
    assert (half.token, half.shards) == (f"{token}-a", shards)
