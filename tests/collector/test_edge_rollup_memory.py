"""Minutes with more calls than the memory limit permits are computed in slices, with the same edges."""

import time

import pytest
from anyio import CapacityLimiter, to_thread
from prometheus_client import CollectorRegistry
from spanhouse_collector.config import RollupConfig
from spanhouse_collector.edges.rollup import EdgeRollup
from spanhouse_collector.internal_telemetry.metrics import CollectorMetrics

pytestmark = pytest.mark.anyio

CALLS = 200_000
# Of ten calls, nine have a client and a server span. The tenth has only the client span of a database query.
INSERT_CALLS = """
INSERT INTO spans_v2 (tenant, ts, trace_id, span_id, parent_span_id, service, kind, sides, duration, peer_type, peer)
WITH toFixedString('client', 8) AS client_id, is_caller AND number % 10 = 0 AS calls_database
SELECT 'busy', fromUnixTimestamp64Nano({start:Int64} + number, 'UTC'), sipHash128(number),
    if(is_caller, client_id, toFixedString('server', 8)), if(is_caller, toFixedString('', 8), client_id),
    if(is_caller, 'web', 'cart'), if(is_caller, 'client', 'server'), if(is_caller, 1, 2),
    if(is_caller, 3000, 1000) + number % 1000, if(calls_database, 'database', 'none'), if(calls_database, 'redis', '')
FROM (SELECT number, arrayJoin(if(number % 10 = 0, [true], [true, false])) AS is_caller FROM numbers({calls:UInt64}))
"""
ANNOUNCE = """
INSERT INTO arrivals (tenant, minute, spans, call_spans)
SELECT tenant, toStartOfMinute(ts), count(), count() FROM spans_v2 GROUP BY ALL
"""
EDGES = """
SELECT client, server, sum(e.calls) AS calls, sum(e.client_ns.n) AS client_spans, max(e.slowest.duration) AS slowest,
    count() AS rows
FROM service_edges_1m AS e
WHERE (tenant, minute, version) IN (SELECT tenant, minute, max(version) FROM edge_versions_1m GROUP BY tenant, minute)
    AND stamp = 0
GROUP BY client, server ORDER BY client, server
"""


@pytest.fixture
def store(open_shared_store):
    with open_shared_store() as store:
        yield store


@pytest.mark.slow
@pytest.mark.parametrize("memory", [400 << 20, 24 << 20], ids=["whole", "divided"])
async def test_memory_limit_does_not_change_the_edges(store, memory):
    start = (time.time_ns() // (60 * 10**9) - 5) * 60 * 10**9
    await to_thread.run_sync(store.command, INSERT_CALLS, {"start": start, "calls": CALLS})
    store.command(ANNOUNCE)
    config = RollupConfig(memory=memory, matching=memory)
    await EdgeRollup(store, config, CapacityLimiter(1), CollectorMetrics(CollectorRegistry())).step()

    cart, redis = store.rows(EDGES)
    assert (cart["client"], cart["server"], cart["calls"]) == ("web", "cart", CALLS * 0.9)
    assert (redis["client"], redis["server"], redis["calls"]) == ("web", "redis", CALLS * 0.1)
    assert cart["client_spans"] == CALLS * 0.9
    assert (cart["slowest"], redis["slowest"]) == (1999, 3990)
    assert cart["rows"] == 1
