"""The minutes of the service map become exact, although replicas lag and leaders change."""

import signal
from contextlib import ExitStack

import pytest

from tests.cluster.cluster import SHARD_DATABASE
from tests.cluster.faults import lagging
from tests.cluster.services import is_leader, running_collector, running_query_service
from tests.cluster.traces import CALLS, calls, minutes_ago, published_calls, store_calls
from tests.collector.tier_rollups import create_rollup
from tests.support.polling import eventually
from tests.support.spans import segment


def wait_for_calls(cluster, tenant, count):
    eventually(lambda: all(published_calls(server, tenant)[-1:] == [count] for server in cluster.servers.values()))


@pytest.mark.anyio
async def test_minute_waits_for_announced_spans(cluster, tenant, tmp_path):
    reader, writer = cluster.shard(1)  # rollups read the first replica, and a server inserts into its own tables
    path = tmp_path / "spans"
    path.write_bytes(segment([calls(minutes_ago(5)).SerializeToString()], tenant=tenant))
    with cluster.open(writer) as store:
        rollup = create_rollup(store)
        with lagging(reader, f"{SHARD_DATABASE}.spans_v2"):
            store.insert_segment(path, tenant)
            for server in cluster.servers.values():
                server.query(f"SYSTEM SYNC REPLICA {SHARD_DATABASE}.arrivals LIGHTWEIGHT")
            await rollup.step()
        cluster.sync()
        await rollup.step()
    assert set(published_calls(writer, tenant)) == {CALLS}


def test_minute_is_published_again_when_a_replica_catches_up(cluster, tenant, tmp_path):
    reader, writer = cluster.shard(1)
    with (
        running_collector(tmp_path / "collector", *cluster.flags(writer)) as collector,
        running_query_service(tmp_path, *cluster.flags()) as query_service,
    ):
        eventually(lambda: is_leader(collector))
        with lagging(reader):
            store_calls(collector, tenant, minutes_ago(5))
            eventually(lambda: published_calls(writer, tenant))
        wait_for_calls(cluster, tenant, CALLS)
        cluster.sync()
        edges = query_service.get_json("/api/v1/service-map", tenant, from_="now-1h")["edges"]
    assert [(edge["client"], edge["server"], edge["calls"]) for edge in edges] == [("web", "cart", CALLS)]


@pytest.mark.parametrize("fault", [signal.SIGKILL, signal.SIGSTOP], ids=["killed", "frozen"])
def test_another_collector_takes_over_from_the_leader(cluster, tenant, tmp_path, fault):
    minute = minutes_ago(5)
    with ExitStack() as stack:
        collectors = [stack.enter_context(running_collector(tmp_path / name, *cluster.flags())) for name in "abc"]
        (leader,) = eventually(lambda: list(filter(is_leader, collectors)))
        others = [collector for collector in collectors if collector is not leader]
        store_calls(others[0], tenant, minute)
        wait_for_calls(cluster, tenant, CALLS)

        leader.process.send_signal(fault)
        store_calls(others[1], tenant, minute)
        wait_for_calls(cluster, tenant, 2 * CALLS)
        assert sum(map(is_leader, others)) == 1

        if fault is signal.SIGSTOP:
            leader.process.send_signal(signal.SIGCONT)
            store_calls(leader, tenant, minute)
            wait_for_calls(cluster, tenant, 3 * CALLS)
            assert not is_leader(leader)
