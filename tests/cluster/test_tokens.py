"""An insert that is repeated through another server or replica, as after a lost response, adds only what is missing."""

import pytest
from spanhouse_storage import METRICS, StoreUnavailable

from tests.cluster.cluster import DATABASE, SHARD_DATABASE
from tests.cluster.faults import failing_inserts, lagging
from tests.cluster.traces import SPANS, assert_stored_once, calls, count_on_shard
from tests.support.metrics import gauge, metrics_request, metrics_segment, number
from tests.support.spans import segment

MISPLACED_SPANS = f"""
SELECT countIf(jumpConsistentHash(cityHash64(trace_id), 2) + 1 != _shard_num), uniqExact(_shard_num)
FROM {DATABASE}.spans_v2 WHERE tenant = '{{}}'
"""


@pytest.fixture
def spans_file(tmp_path, tenant):
    path = tmp_path / "spans"
    path.write_bytes(segment([calls().SerializeToString()], tenant=tenant))
    return path


def insert_through_each(servers, cluster, path, token, *signal, database=DATABASE):
    for server in servers:
        with cluster.open(server, database) as store:
            store.insert_segment(path, token, *signal)


def test_spans_are_stored_once_on_the_shard_of_their_trace(cluster, tenant, spans_file):
    with lagging(cluster.servers["s1r2"]), lagging(cluster.servers["s2r2"]):
        insert_through_each(cluster.servers.values(), cluster, spans_file, tenant)
    assert_stored_once(cluster, tenant, SPANS)
    assert cluster.servers["s1r1"].query(MISPLACED_SPANS.format(tenant)) == [["0", "2"]]


def test_equal_blocks_with_different_tokens_are_both_stored(cluster, tenant, spans_file):
    for token in ("first", "second"):
        insert_through_each(cluster.shard(1)[:1], cluster, spans_file, f"{tenant}-{token}")
    assert_stored_once(cluster, tenant, 2 * SPANS)


def test_points_are_stored_once(cluster, tenant, tmp_path):
    path = tmp_path / "points"
    points = [number(1, {"host": host}) for host in range(40)]
    path.write_bytes(metrics_segment([metrics_request({"web": [gauge("load", *points)]})], tenant=tenant))
    insert_through_each(cluster.servers.values(), cluster, path, tenant, METRICS)
    cluster.sync()
    sql = f"SELECT count() FROM {SHARD_DATABASE}.metric_numbers WHERE tenant = '{tenant}'"
    counts = [cluster.shard(number)[0].number(sql, optimize_trivial_count_query=0) for number in (1, 2)]
    assert (all(counts), sum(counts)) == (True, 40)


def test_repetition_completes_the_tables_that_views_fill(cluster, tenant, spans_file):
    first, *others = cluster.servers.values()
    with failing_inserts(cluster, "red_1d", tenant), pytest.raises(StoreUnavailable, match="fault"):
        insert_through_each([first], cluster, spans_file, tenant)
    assert count_on_shard(first, tenant, "red_1d") == 0
    insert_through_each([*reversed(others), first], cluster, spans_file, tenant)
    assert_stored_once(cluster, tenant, SPANS)
