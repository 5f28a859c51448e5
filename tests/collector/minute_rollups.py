import time

from anyio import CapacityLimiter
from prometheus_client import CollectorRegistry
from spanhouse_collector.config import RollupConfig
from spanhouse_collector.edges.rollup import EdgeRollup
from spanhouse_collector.internal_telemetry.metrics import CollectorMetrics

from tests.support.edge_rollup_rows import COARSE_TIERS, MINUTE_ROWS, match_rows
from tests.support.spans import (
    INTERNAL,
    MILLISECOND,
    SECOND,
    SERVER,
    request,
    span,
)

MINUTE = 60 * SECOND


def create_rollup(store, **config):
    return EdgeRollup(store, RollupConfig(**config), CapacityLimiter(1), CollectorMetrics(CollectorRegistry()))


def minutes_ago(minutes):
    """Return the start of an earlier minute in nanoseconds."""
    return (time.time_ns() // MINUTE - minutes) * MINUTE


def serialized(service, *spans):
    return request({service: spans}).SerializeToString()


def internal_parent_and_child(start):
    """Return an internal span, and its child in another service: an edge needs both."""
    parent = span("render", kind=INTERNAL, start=start, duration=90 * MILLISECOND)
    return parent, span("check", kind=SERVER, parent=parent, start=start + MILLISECOND)


async def roll_up(rollup, tenant):
    """Return the tenant's minutes that one step computes."""
    return [start for owner, start in await rollup.step() if owner == tenant]


def edges_with_calls(store, tenant):
    return [row for row in store.rows(MINUTE_ROWS, {"tenant": tenant}) if row["calls"]]


async def assert_complete(store, tenant):
    """Compare the minutes with one query of all spans, then the hours and days with the minutes."""
    now = int(time.time()) // 60 * 60
    edges = store.rows(MINUTE_ROWS, {"tenant": tenant})
    assert edges == await match_rows(store, tenant, range(now - 3 * 3600, now + 3600, 60))
    assert any(edge["calls"] for edge in edges)
    await create_rollup(store).step()
    for tier in COARSE_TIERS:
        assert store.rows(tier.stored_rows, {"tenant": tenant}) == store.rows(tier.expected_rows, {"tenant": tenant}), (
            tier.name
        )
