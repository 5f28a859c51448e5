"""The collectors of a cluster share the matching of its shards, and publish the edges of one store."""

import random
import secrets
import subprocess
import sys
import time
from contextlib import asynccontextmanager

import anyio
import pytest
from anyio import CapacityLimiter
from prometheus_client import CollectorRegistry
from spanhouse_calls.edges import MAX_PEERS
from spanhouse_collector.config import RollupConfig
from spanhouse_collector.edges import sharing, tasks
from spanhouse_collector.edges.rollup import EdgeRollup
from spanhouse_collector.edges.sharing import Presence, TaskWorker
from spanhouse_collector.internal_telemetry.metrics import CollectorMetrics
from spanhouse_storage import StoreUnavailable

from tests.collector.minute_rollups import minutes_ago, serialized
from tests.support.call_graphs import call_graph, segments
from tests.support.command import invoke_command
from tests.support.edge_rollup_rows import MINUTE_ROWS, match_rows
from tests.support.shard_servers import DATABASE, ShardServers
from tests.support.spans import CLIENT, CONSUMER, PRODUCER, SERVER, link_to, segment, span

pytestmark = [pytest.mark.slow, pytest.mark.anyio]

TENANT = "shop"
QUEUE = {"messaging.system": "kafka", "messaging.destination.name": "orders"}


@pytest.fixture(autouse=True)
def small_tasks(monkeypatch):
    monkeypatch.setattr(tasks, "MIN_SHARD_SPANS", 0)
    # A collector of a test is present until it is stopped, however slow the machine is.
    monkeypatch.setattr(sharing, "TAKEOVER_SECONDS", 600)


class Collector:
    """The parts of a collector that roll up the service map."""

    def __init__(self, store):
        self._registry = CollectorRegistry()
        metrics = CollectorMetrics(self._registry)
        self.presence = Presence(store)
        self.worker = TaskWorker(store, RollupConfig(), metrics, self.presence.name)
        self.rollup = EdgeRollup(store, RollupConfig(), CapacityLimiter(1), metrics, self.presence.name)

    @property
    def matched_spans(self):
        return self._registry.get_sample_value("spanhouse_edge_spans_matched_total")


@asynccontextmanager
async def two_collectors(store):
    leader, other = Collector(store), Collector(store)
    await other.presence.step()
    async with anyio.create_task_group() as group:
        group.start_soon(other.worker.run)
        yield leader, other
        group.cancel_scope.cancel()


@pytest.fixture
def insert(tmp_path):
    def insert_segment(store, *bodies):
        path = tmp_path / secrets.token_hex(6)
        path.write_bytes(segment(bodies, tenant=TENANT))
        store.insert_segment(path, path.name)

    return insert_segment


def traffic(start, count=500):
    """Return the callers and the called spans of calls, and of messages that links connect with other traces."""
    clients = [span(kind=CLIENT, start=start, attributes={"server.address": "cart"}) for _ in range(count)]
    producers = [span(kind=PRODUCER, start=start, attributes=QUEUE) for _ in range(count)]
    servers = [span(kind=SERVER, parent=client, start=start) for client in clients]
    consumers = [link_to(span(kind=CONSUMER, start=start, attributes=QUEUE), producer) for producer in producers]
    return serialized("web", *clients, *producers), serialized("cart", *servers, *consumers)


def count_calls(store):
    """Return the calls of each edge, and how many of them have the time between their two spans."""
    rows = store.rows(MINUTE_ROWS, {"tenant": TENANT})
    return {(row["client"], row["server"].partition("@")[0]): (row["calls"], row["gap_ns"]["n"]) for row in rows}


async def assert_equal_to_one_store(store):
    def comparable(rows):  # the median of two shards is one of their medians
        return [{name: value for name, value in row.items() if name != "typical.duration"} for row in rows]

    now = int(time.time()) // 60 * 60
    expected = await match_rows(store, TENANT, range(now - 3 * 3600, now + 3600, 60))
    assert any(row["calls"] for row in expected)
    assert comparable(store.rows(MINUTE_ROWS, {"tenant": TENANT})) == comparable(expected)


async def test_each_collector_matches_half_also_with_late_spans_and_links(store, insert):
    callers, callees = traffic(minutes_ago(2))
    async with two_collectors(store) as (leader, other):
        insert(store, callers)
        await leader.rollup.step()
        insert(store, callees)
        await leader.rollup.step()

    assert sorted(count_calls(store).values()) == [(500, 0), (500, 500), (500, 500)]
    assert leader.matched_spans + other.matched_spans == 1000 + 2000
    assert max(leader.matched_spans, other.matched_spans) <= 0.6 * 3000
    await assert_equal_to_one_store(store)


async def test_random_calls_in_any_order_equal_those_of_one_store(store, insert):
    rnd = random.Random(3)
    async with two_collectors(store) as (leader, other):
        for bodies in segments(rnd, call_graph(rnd, traces=20, minutes=5, skew=2, at_least=15)):
            insert(store, *bodies)
            if rnd.random() < 0.3:
                await leader.rollup.step()
        await leader.rollup.step()

    assert other.matched_spans > 0
    await assert_equal_to_one_store(store)


async def test_minute_is_not_published_until_the_task_of_a_killed_collector_is_done(shards, store, insert, monkeypatch):
    insert(store, *traffic(minutes_ago(2)))
    leader = Collector(store)
    command = [sys.executable, "-m", "tests.shards.matching_process", shards.url, DATABASE]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        try:
            assert await anyio.to_thread.run_sync(process.stdout.readline) == "present\n"
            async with anyio.create_task_group() as group:
                group.start_soon(leader.rollup.step)
                assert await anyio.to_thread.run_sync(process.stdout.readline) == "matching\n"
                while not leader.matched_spans:
                    await anyio.sleep(0.05)
                assert store.rows("SELECT 1 FROM service_edges_1m") == []
                process.kill()
                monkeypatch.setattr(sharing, "TAKEOVER_SECONDS", 1)
        finally:
            process.kill()

    assert leader.matched_spans == 2000
    await assert_equal_to_one_store(store)


async def test_next_leader_ignores_the_results_of_one_that_has_ended(store, insert, monkeypatch):
    async def fail(*_, **__):
        raise StoreUnavailable("ended")

    callers, callees = traffic(minutes_ago(2))
    async with two_collectors(store) as (leader, other):
        insert(store, callers)
        monkeypatch.setattr(leader.rollup._publisher, "publish", fail)
        with pytest.raises(StoreUnavailable):
            await leader.rollup.step()
        insert(store, callees)
        await other.rollup.step()

    assert sorted(count_calls(store).values()) == [(500, 0), (500, 500), (500, 500)]


async def test_leader_does_the_task_at_which_another_collector_fails(store, insert, monkeypatch):
    async def fail(*_):
        raise StoreUnavailable("too busy")

    insert(store, *traffic(minutes_ago(2)))
    monkeypatch.setattr(sharing, "_MAX_WAIT_SECONDS", 3600)
    async with two_collectors(store) as (leader, other):
        monkeypatch.setattr(other.worker._matcher, "match", fail)
        await leader.rollup.step()

    assert leader.matched_spans == 2000
    await assert_equal_to_one_store(store)


async def test_collector_that_hangs_gets_no_more_tasks(store, insert, monkeypatch):
    leader, hanging = Collector(store), Collector(store)
    await hanging.presence.step()
    monkeypatch.setattr(sharing, "_MAX_WAIT_SECONDS", 0)
    for minutes in (3, 2):
        insert(store, *traffic(minutes_ago(minutes)))
        await leader.rollup.step()
    await hanging.worker.step()

    assert (leader.matched_spans, hanging.matched_spans) == (4000, 0)
    assert store.rows("SELECT count() AS tasks FROM edge_tasks WHERE kind = 'task'") == [{"tasks": 1}]


@pytest.fixture
def growing(tmp_path):
    with ShardServers(tmp_path, count=2, used=1) as servers:
        yield servers


@pytest.mark.parametrize("is_known", [True, False], ids=["growth", "spans on the wrong shard"])
async def test_calls_whose_spans_were_stored_before_and_after_a_shard_was_added(growing, insert, is_known):
    callers, callees = traffic(minutes_ago(2))
    with growing.open() as store:
        insert(store, callers)
    if is_known:
        assert (await anyio.to_thread.run_sync(invoke_command, "shards", *growing.flags, "--use=2")).returncode == 0
    else:
        growing.query(0, f"INSERT INTO {DATABASE}.shards SELECT 1, ['01', '02']")

    with growing.open() as store:
        insert(store, callees)
        async with two_collectors(store) as (leader, other):
            assert bool(await leader.rollup.step()) == is_known
            await leader.rollup.step()

        assert growing.query(1, "SELECT count() > 0 FROM spanhouse_shard.spans_v2") == [["1"]]
        assert other.matched_spans > 0
        assert sorted(count_calls(store).values()) == [(500, 0), (500, 500), (500, 500)]


async def test_addresses_and_rare_peers_follow_from_the_counts_of_all_shards(store, insert):
    start = minutes_ago(2)

    def call(host):
        return span(kind=CLIENT, start=start, attributes={"server.address": host})

    # A shard alone has at most about 7 of these calls without an answer, and would take the address for the service.
    proxied, direct = [call("proxy.example") for _ in range(11)], call("cart.internal")
    answers = [span(kind=SERVER, parent=parent, start=start) for parent in (proxied[0], direct)]
    frequent = [call(f"frequent-{number}.example") for number in range(MAX_PEERS) for _ in range(2)]
    rare = [call(f"rare-{number}.example") for number in range(300)]
    insert(store, serialized("web", *proxied, direct), serialized("cart", *answers))
    insert(store, serialized("crawler", *frequent, *rare))
    async with two_collectors(store) as (leader, _):
        await leader.rollup.step()

    assert store.rows("SELECT DISTINCT address FROM service_addresses") == [{"address": "cart.internal"}]
    peers = {server: calls for (client, server), (calls, _) in count_calls(store).items() if client == "crawler"}
    assert peers == {"(other)": 300, **{f"frequent-{number}.example": 2 for number in range(MAX_PEERS)}}
