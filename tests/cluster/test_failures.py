"""Collectors and query services while parts of the cluster are down."""

import time
from types import SimpleNamespace

import anyio
import pytest
from spanhouse_collector.exporter.partial_inserts import is_partly_stored, may_have_forgotten
from spanhouse_collector.signals import TRACES
from spanhouse_storage.errors import ShardUnavailable

from tests.cluster.cluster import SHARD_DATABASE
from tests.cluster.faults import failing_inserts, lagging
from tests.cluster.services import log_status, running_collector, running_query_service, wait_until_stored
from tests.cluster.traces import CALLS, SPANS, assert_stored_once, calls, count_on_shard, count_requests, store_calls
from tests.support.polling import eventually


@pytest.fixture
def collector(cluster, tmp_path):
    with running_collector(tmp_path / "collector", *cluster.flags()) as collector:
        yield collector


@pytest.fixture
def query_service(cluster, tmp_path):
    with running_query_service(tmp_path, *cluster.flags()) as service:
        yield service


def test_inserts_and_queries_use_another_replica(cluster, collector, query_service, tenant):
    for number, names in enumerate((("s1r1", "s2r2"), ("s1r2", "s2r1")), 1):
        for name in names:
            cluster.servers[name].kill()
        store_calls(collector, tenant)
        assert count_requests(query_service, tenant) == number * CALLS
        cluster.start()
        assert_stored_once(cluster, tenant, number * SPANS)


def test_services_start_while_a_replica_is_down(cluster, tenant, tmp_path):
    cluster.servers["s1r1"].kill()
    with (
        running_collector(tmp_path / "collector", *cluster.flags()) as collector,
        running_query_service(tmp_path, *cluster.flags()) as query_service,
    ):
        store_calls(collector, tenant)
        assert count_requests(query_service, tenant) == CALLS


def test_frozen_replica_is_passed_over(cluster, tenant, tmp_path):
    flags = cluster.flags(cluster.servers["s1r1"])  # the balancer has no health checks
    with (
        running_collector(tmp_path / "collector", *flags) as collector,
        running_query_service(tmp_path, *flags) as query_service,
    ):
        store_calls(collector, tenant)
        cluster.sync()
        with cluster.servers["s2r1"].paused():
            store_calls(collector, tenant)
            eventually(lambda: query_service.get("/api/v1/services")[0] == 200)
            assert count_requests(query_service, tenant) == 2 * CALLS
    cluster.start()
    assert_stored_once(cluster, tenant, 2 * SPANS)


def test_searches_avoid_replicas_that_lag(cluster, tenant, tmp_path):
    async def count_spans(store):
        settings = {"max_replica_delay_for_distributed_queries": 1}
        result = await store.queries.rows("SELECT count() AS spans FROM spans_v2", tenant=tenant, settings=settings)
        return result.rows[0]["spans"]

    servers = cluster.servers
    with lagging(servers["s1r1"]), lagging(servers["s2r1"]):
        flags = cluster.flags(servers["s1r2"])
        with running_collector(tmp_path / "collector", *flags) as collector, servers["s2r1"].paused():
            store_calls(collector, tenant)
        assert [count_on_shard(servers[name], tenant) for name in ("s1r1", "s2r1")] == [0, 0]
        for name in ("s1r1", "s2r1"):
            with cluster.open(servers[name]) as store:
                eventually(lambda store=store: all(anyio.run(count_spans, store) == SPANS for _ in range(5)))


@pytest.mark.parametrize("down", [1, 2])
def test_blocks_of_a_shard_that_is_down_wait_in_the_log(cluster, query_service, tenant, tmp_path, down):
    def count_on_other_shard():
        return max(count_on_shard(server, tenant, "red_1d") for server in cluster.shard(3 - down))

    def export_to_other_shard(collector):
        before = count_on_other_shard()
        collector.export(calls(), tenant)
        eventually(lambda: count_on_other_shard() > before)
        eventually(lambda: f"shard {down:02}" in (log_status(collector)["trouble"] or ""))

    with running_collector(tmp_path / "collector", *cluster.flags()) as collector:
        for server in cluster.shard(down):
            server.kill()
        for _ in range(3):
            export_to_other_shard(collector)
        status, body = query_service.get("/api/v1/services")
        assert (status, f"shard {down:02}" in body.decode()) == (503, True), body
    with running_collector(tmp_path / "collector", *cluster.flags()) as collector:
        export_to_other_shard(collector)
        cluster.start()
        wait_until_stored(collector)
    assert_stored_once(cluster, tenant, 4 * SPANS)
    assert count_requests(query_service, tenant) == 4 * CALLS


def test_without_keeper_ingest_waits_and_queries_work(cluster, query_service, tenant, tmp_path):
    with running_collector(tmp_path / "collector", *cluster.flags()) as collector:
        store_calls(collector, tenant)
        cluster.sync()
        cluster.keepers[0].kill()
        collector.export(calls(), tenant)
        eventually(lambda: log_status(collector)["trouble"])
        assert count_requests(query_service, tenant) == CALLS
    with running_collector(tmp_path / "collector", *cluster.flags()) as collector:
        collector.export(calls(), tenant)
        cluster.start()
        wait_until_stored(collector)
    assert_stored_once(cluster, tenant, 3 * SPANS)


def test_collector_that_dies_between_two_tables_continues_the_segment(cluster, tenant, tmp_path):
    with (
        failing_inserts(cluster, "red_1m", tenant),
        running_collector(tmp_path / "collector", *cluster.flags()) as collector,
    ):
        collector.export(calls(), tenant)
        eventually(lambda: log_status(collector)["trouble"])
        assert any(count_on_shard(server, tenant) for server in cluster.servers.values())
    with running_collector(tmp_path / "collector", *cluster.flags()) as collector:
        wait_until_stored(collector)
    assert_stored_once(cluster, tenant, SPANS)


def test_checks_before_a_repeated_insert_ask_all_replicas(cluster, tenant):
    first, second = cluster.shard(1)
    frames = [SimpleNamespace(received_at=time.time_ns())]
    arrived = f"fromUnixTimestamp64Nano({frames[0].received_at})"
    with lagging(first), cluster.open(first) as store:
        second.query(f"INSERT INTO {SHARD_DATABASE}.spans_v2 (tenant, ts, arrived) SELECT '{tenant}', now(), {arrived}")
        assert [is_partly_stored(TRACES, store, b"", frames, [shard]) for shard in (0, 1)] == [True, False]
        assert not may_have_forgotten(TRACES, store, 3600, [0, 1])

        for server in cluster.shard(2):
            server.kill()
        assert not may_have_forgotten(TRACES, store, 3600, [0])
        with pytest.raises(ShardUnavailable):
            may_have_forgotten(TRACES, store, 3600, [0, 1])
