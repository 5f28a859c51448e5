"""Edges are stored with the row that activates them, and only once all announced spans can be read."""

import time

import pytest
from prometheus_client import CollectorRegistry
from spanhouse_calls.matching import BYTES_PER_SPAN
from spanhouse_calls.rollup_tables import DAYS, HOURS, MINUTES

from tests.collector.tier_rollups import create_rollup, start_of
from tests.support.edge_rollup_rows import DAY_TIER, HOUR_TIER, MINUTE_ROWS
from tests.support.spans import CLIENT, SECOND, SERVER, request, segment, span

pytestmark = [pytest.mark.anyio, pytest.mark.slow]

SPANS_OF_TENANT = "spans_v2 WHERE tenant = {tenant:String}"


@pytest.fixture
def insert(store, tmp_path):
    """Return a function that inserts a span for each service, at a time in unix seconds."""

    def insert_spans(tenant, start, *services, kind=SERVER):
        spans = {service: [span(kind=kind, start=start * SECOND)] for service in services}
        path = tmp_path / f"{tenant}-{time.monotonic_ns()}.frames"
        path.write_bytes(segment([request(spans).SerializeToString()], tenant=tenant))
        store.insert_segment(path, path.stem)

    return insert_spans


def servers(store, tenant):
    return [row["server"] for row in store.rows(MINUTE_ROWS, {"tenant": tenant})]


async def test_each_version_announces_its_edges(store, insert):
    day = start_of(DAY_TIER, 2)
    insert("announces", day, "web", "cart", "mail")
    insert("announces", day + 3600, "web", kind=CLIENT)

    await create_rollup(store, matching=2 * BYTES_PER_SPAN).step()

    for tier, expected in ((MINUTES, [3, 0]), (HOURS, [3, 0]), (DAYS, [3])):
        where = f"WHERE tenant = 'announces' GROUP BY {tier.column}, version ORDER BY {tier.column}"
        counts = "countIf(stamp = 0) AS edges, groupArrayIf(announced, stamp > 0) AS counts, uniqExact(_part) AS parts"
        rows = store.rows(f"SELECT {counts} FROM {tier.edges} {where}")
        assert rows == [{"edges": edges, "counts": [edges], "parts": 1} for edges in expected], tier.column
        assert len(store.rows(f"SELECT version FROM {tier.versions} {where}")) == len(expected)


async def test_minute_waits_for_announced_spans(store, insert):
    rollup, minute, tenant = create_rollup(store), start_of(HOUR_TIER, 1), {"tenant": "lagging"}
    insert("lagging", minute, "web", "cart")
    insert("lagging", minute + 60, "mail")
    store.command(f"CREATE TABLE lagging ENGINE = Log AS SELECT * FROM {SPANS_OF_TENANT} AND service = 'cart'", tenant)
    store.command(f"DELETE FROM {SPANS_OF_TENANT} AND service = 'cart'", tenant)

    await rollup.step()
    assert servers(store, "lagging") == ["mail"]

    store.command("INSERT INTO spans_v2 SELECT * FROM lagging")
    store.command("DROP TABLE lagging")
    await rollup.step()
    assert servers(store, "lagging") == ["cart", "web", "mail"]


async def test_minute_is_published_with_a_warning_after_the_wait(store, insert, monkeypatch, caplog):
    registry, minute = CollectorRegistry(), start_of(HOUR_TIER, 1)
    rollup = create_rollup(store, registry)
    insert("lost", minute, "web", "cart")
    store.command(f"DELETE FROM {SPANS_OF_TENANT} AND service = 'cart'", {"tenant": "lost"})
    assert ("lost", minute) not in await rollup.step()

    monkeypatch.setattr("spanhouse_collector.edges.announced_spans._MAX_WAIT_MS", 1)
    assert ("lost", minute) in await rollup.step()

    assert servers(store, "lost") == ["web"]
    assert registry.get_sample_value("spanhouse_edge_minutes_incomplete_total") == 1
    assert "1 stored spans of tenant 'lost'" in caplog.text


@pytest.mark.parametrize("offset", [0, 1 << 48], ids=["first release", "later releases"])
async def test_new_version_replaces_that_of_an_earlier_release(store, insert, offset):
    tenant, hour = f"upgrade-{offset}", start_of(HOUR_TIER, 3)
    store.command(
        "INSERT INTO service_edges_1m (tenant, minute, version, stamp, announced, server, server_type, stored, calls)"
        " SELECT {tenant:String}, {hour:UInt32}, {version:UInt64}, {version:UInt64} * number, number,"
        " ['old', ''][number + 1], ['service', 'none'][number + 1], 1 - number, 1 - number FROM numbers(2)",
        {"tenant": tenant, "hour": hour, "version": time.time_ns() // 1000 - 1_000_000 + offset},
    )
    assert servers(store, tenant) == ["old"]
    insert(tenant, hour, "web")

    await create_rollup(store).step()

    assert servers(store, tenant) == ["web"]
    assert [row["server"] for row in store.rows(HOUR_TIER.stored_rows, {"tenant": tenant})] == ["web"]


@pytest.mark.parametrize("stored_id", [1, 2])
async def test_rollup_continues_from_the_progress_of_an_earlier_release(store, insert, stored_id):
    tenant, hour = f"progress-{stored_id}", start_of(HOUR_TIER, 1)
    insert(tenant, hour, "web")
    await create_rollup(store).step()
    store.command(f"INSERT INTO edge_progress SELECT * REPLACE ({stored_id} AS id) FROM edge_progress")
    store.command("DELETE FROM edge_progress WHERE id = 0")

    for minute in (hour + 60, hour + 120):
        insert(tenant, minute, "web")
        assert [start for owner, start in await create_rollup(store).step() if owner == tenant] == [minute]
