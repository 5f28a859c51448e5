from concurrent.futures import ThreadPoolExecutor

import pytest
from spanhouse_storage import Retention, apply_retention

from tests.cluster.cluster import SHARD_DATABASE, Cluster
from tests.cluster.services import running_collector
from tests.cluster.traces import SPANS, count_on_shard, minutes_ago, store_calls
from tests.support.polling import eventually

DAY = 86_400
DEFINITION = f"SELECT engine_full FROM system.tables WHERE database = '{SHARD_DATABASE}' AND name = 'spans_v2'"


@pytest.fixture(scope="module")
def session_cluster(tmp_path_factory):
    """Return a cluster of its own, because a change of the retention can block the next one for minutes."""
    with Cluster(tmp_path_factory.mktemp("retention")) as cluster:
        cluster.migrate()
        yield cluster


def count_spans(cluster, tenant, table="all_spans"):
    """Return the spans on all replicas, of which each shard has two."""
    return sum(count_on_shard(server, tenant, table) for server in cluster.servers.values()) / 2


def test_shorter_retention_deletes_spans_on_all_servers_including_one_that_was_down(cluster, tenant, tmp_path):
    with running_collector(tmp_path / "collector", *cluster.flags()) as collector:
        store_calls(collector, tenant, minutes_ago(6 * 24 * 60))
        store_calls(collector, tenant)
    cluster.sync()
    assert count_spans(cluster, tenant) == 2 * SPANS

    cluster.servers["s2r2"].kill()
    with running_collector(tmp_path / "collector", *cluster.flags(), "--retention-spans=4d"):
        cluster.start()
        eventually(lambda: count_spans(cluster, tenant) == count_spans(cluster, tenant, "trace_index") == SPANS)
    assert count_spans(cluster, tenant, "red_1m") == 2 * SPANS


def test_collectors_may_change_the_retention_at_the_same_time(cluster):
    def apply(server):
        with cluster.open(server) as store:
            apply_retention(store, Retention(spans=9 * DAY))

    with ThreadPoolExecutor() as threads:
        list(threads.map(apply, cluster.servers.values()))
    eventually(lambda: all(str(9 * DAY) in server.query(DEFINITION)[0][0] for server in cluster.servers.values()))
