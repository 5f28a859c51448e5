"""The service map ends up exact, in whatever order a replica gets the blocks of segments, and whoever leads.

A block is written to a hidden table first, which fixes its time. It becomes visible when the replica fetches it.
"""

import random
import secrets
import time

import anyio
import pytest
from hypothesis import HealthCheck, Phase, given, settings
from hypothesis import strategies as st
from spanhouse_collector.edges.tiers import EdgeTiers
from spanhouse_storage import TRACES, QueryLimits, StoreError
from spanhouse_storage.ingest import native

from tests.collector.minute_rollups import (
    MINUTE,
    assert_complete,
    create_rollup,
    edges_with_calls,
    internal_parent_and_child,
    minutes_ago,
    roll_up,
    serialized,
)
from tests.support.call_graphs import call_graph, segments
from tests.support.effort import examples
from tests.support.spans import CLIENT, SERVER, segment, span
from tests.support.stores import truncate_tables

pytestmark = [pytest.mark.anyio, pytest.mark.slow]

LAGGING_TABLES = ("spans_v2", "arrivals")


class LaggingReplica:
    """missing: the table and segment of each block that was written but not fetched."""

    def __init__(self, store):
        self.store = store
        self.tenant = secrets.token_hex(6)
        self.missing = []

    def write(self, *bodies):
        """Insert a segment into another replica, and return its two missing blocks."""
        arrived = time.time_ns()
        data = segment(bodies, tenant=self.tenant)
        for table, block in native.convert(TRACES, data)[0]:
            self.store.insert_block(f"hidden_{table}" if table in LAGGING_TABLES else table, block, str(arrived))
        (row,) = self.store.rows("SELECT toUnixTimestamp64Nano(max(arrived)) AS arrived FROM hidden_arrivals")
        blocks = [(table, row["arrived"]) for table in LAGGING_TABLES]
        self.missing += blocks
        time.sleep(0.002)  # the next step has a later millisecond
        return blocks

    def fetch(self, *blocks):
        for table, arrived in blocks:
            self.missing.remove((table, arrived))
            rows = f"SELECT * FROM hidden_{table} WHERE toUnixTimestamp64Nano(arrived) = {arrived}"
            self.store.command(f"INSERT INTO {table} {rows}")


@pytest.fixture(scope="module")
def store(store):
    for table in LAGGING_TABLES:
        store.command(f"CREATE TABLE hidden_{table} AS {table}")
    store._backend.is_embedded = False
    return store


@pytest.fixture
def replica(store):
    # A recent span of another test holds back the saved watermark, so a new leader would repeat this test's minutes.
    truncate_tables(store)
    return LaggingReplica(store)


def call_across_minutes():
    client = span(kind=CLIENT, start=minutes_ago(10))
    return client, span(kind=SERVER, parent=client, start=minutes_ago(10) + 2 * MINUTE)


@settings(max_examples=examples(6), phases=[Phase.generate], suppress_health_check=[HealthCheck.too_slow])
@given(seed=st.integers(0, 2**32))
def test_edges_are_exact_after_any_order_of_fetches_and_leaders(store, seed):
    rnd, replica = random.Random(seed), LaggingReplica(store)

    async def run():
        leader = create_rollup(store)
        replica.fetch(*replica.write(serialized("web", span(kind=SERVER, start=minutes_ago(5)))))
        unwritten = list(segments(rnd, [*call_graph(rnd, minutes=10, skew=3), *call_graph(rnd, minutes=10, skew=3)]))
        while unwritten or replica.missing:
            if unwritten and rnd.random() < 0.7:
                replica.write(*unwritten.pop())
            replica.fetch(*(block for block in replica.missing if rnd.random() < 0.4))
            if rnd.random() < 0.25:
                leader = create_rollup(store)
            await leader.step()
        # Parents without a role in calls are not announced. Their minutes are checked again after `recheck`.
        await create_rollup(store, recheck=0).step()
        await assert_complete(store, replica.tenant)

    anyio.run(run)


@pytest.mark.parametrize("has_new_leader", [False, True], ids=["same leader", "new leader"])
async def test_segment_that_becomes_visible_late_is_found(store, replica, has_new_leader):
    rollup, minute = create_rollup(store), minutes_ago(10)
    await rollup.step()
    blocks = replica.write(serialized("web", span(kind=SERVER, start=minute)))
    assert await roll_up(rollup, replica.tenant) == await roll_up(rollup, replica.tenant) == []

    replica.fetch(*blocks)
    rollup = create_rollup(store) if has_new_leader else rollup
    assert await roll_up(rollup, replica.tenant) == [minute // 10**9]
    assert await roll_up(rollup, replica.tenant) == await roll_up(create_rollup(store), replica.tenant) == []


async def test_watermark_alone_misses_that_segment(store, replica, monkeypatch):
    monkeypatch.setattr(store._backend, "is_embedded", True)
    rollup = create_rollup(store)
    blocks = replica.write(serialized("web", span(kind=SERVER, start=minutes_ago(10))))
    await rollup.step()
    replica.fetch(*blocks)
    assert await roll_up(rollup, replica.tenant) == []


async def test_spans_that_follow_their_announcement_change_other_minutes(store, replica):
    rollup, (parent, child) = create_rollup(store), internal_parent_and_child(minutes_ago(10))
    client, server = call_across_minutes()
    replica.fetch(*replica.write(serialized("web", client), serialized("cart", child)))
    await rollup.step()
    spans, arrivals = replica.write(serialized("cart", server), serialized("web", parent))
    replica.fetch(arrivals)
    await rollup.step()

    replica.fetch(spans)
    await rollup.step()
    assert {(row["client"], row["server"]) for row in edges_with_calls(store, replica.tenant)} >= {("web", "cart")}
    await assert_complete(store, replica.tenant)


async def test_hour_is_not_computed_from_fewer_minutes_than_its_stamp_covers(store, replica, monkeypatch):
    replica.fetch(*replica.write(serialized("web", span(kind=SERVER, start=minutes_ago(130)))))
    rows = EdgeTiers._rows

    async def rows_of_a_newer_replica(self, sql, **parameters):
        return [row | {"stamp": row["stamp"] + 1} for row in await rows(self, sql, **parameters)]

    with monkeypatch.context() as patch, pytest.raises(StoreError, match="lacks the latest edges"):  # noqa: PT012
        patch.setattr(EdgeTiers, "_rows", rows_of_a_newer_replica)
        await create_rollup(store).step()
    assert not store.rows("SELECT 1 FROM service_edges_1h WHERE tenant = {tenant:String}", {"tenant": replica.tenant})
    assert await EdgeTiers(store, QueryLimits()).step(time.time_ns() // 1000, settled_until=int(time.time()), since=0)


async def test_later_version_wins_although_the_clock_went_back(store, replica):
    minute = minutes_ago(10)
    ahead = create_rollup(store)
    ahead._clock.version_time = time.time_ns() // 10**6 + 60_000
    replica.fetch(*replica.write(serialized("web", span(kind=SERVER, start=minute))))
    await ahead.step()

    replica.fetch(*replica.write(serialized("cart", span(kind=SERVER, start=minute))))
    await create_rollup(store).step()
    assert {row["server"] for row in edges_with_calls(store, replica.tenant)} == {"web", "cart"}
