"""Edges by hour and day are computed from settled minutes, and again after late spans."""

import time

import pytest
from prometheus_client import CollectorRegistry
from spanhouse_calls.rollup_tables import DAYS, HOURS
from spanhouse_collector.edges.sweep import EdgeSweep
from spanhouse_storage import QueryLimits, Retention

from tests.collector.tier_rollups import create_rollup, start_of
from tests.support.edge_rollup_rows import COARSE_TIERS, DAY_TIER, HOUR_TIER, MINUTE_ROWS
from tests.support.spans import SECOND, SERVER, request, segment, span

pytestmark = pytest.mark.anyio

MINUTE, HOUR, DAY = 60, 3600, 86_400

OUTDATED_HOURS = """
SELECT hour FROM
(
    SELECT toStartOfHour(minute) AS hour, sum(version) AS stamp
    FROM (SELECT minute, max(version) AS version FROM edge_versions_1m WHERE tenant = {tenant:String} GROUP BY minute)
    GROUP BY hour
) AS minutes
LEFT JOIN (SELECT hour, max(stamp) AS stamp FROM edge_versions_1h WHERE tenant = {tenant:String} GROUP BY hour)
    AS hours USING hour
WHERE minutes.stamp > hours.stamp
"""


@pytest.fixture
def insert(store, tmp_path):
    """Return a function that inserts a server span for each start time (Unix seconds)."""

    def insert_spans(tenant, *starts, parent=b""):
        spans = [span(kind=SERVER, parent=parent, start=start * SECOND) for start in starts]
        path = tmp_path / f"{tenant}-{time.monotonic_ns()}.frames"
        path.write_bytes(segment([request({"web": spans}).SerializeToString()], tenant=tenant))
        store.insert_segment(path, path.stem)

    return insert_spans


def calls_by_start(store, tier, tenant):
    return {row["at"]: row["sum(calls)"] for row in store.rows(tier.stored_rows, {"tenant": tenant})}


def current_versions(store, tenant):
    """Return the version that readers use of each hour and day."""
    versions = {}
    for tier in COARSE_TIERS:
        sql = f"""
SELECT toUnixTimestamp({tier.name}) AS start, argMax(version, (stamp, version)) AS version FROM {tier.versions}
WHERE tenant = {{tenant:String}} GROUP BY start"""
        versions |= {(tier.name, row["start"]): row["version"] for row in store.rows(sql, {"tenant": tenant})}
    return versions


def stored_versions(store, tenant):
    """Return all versions of hours and days that have edges, also superseded ones."""
    versions = set()
    for tier in COARSE_TIERS:
        sql = f"""
SELECT DISTINCT toUnixTimestamp({tier.name}) AS start, version FROM {tier.edges}
WHERE tenant = {{tenant:String}}"""
        versions |= {((tier.name, row["start"]), row["version"]) for row in store.rows(sql, {"tenant": tenant})}
    return versions


@pytest.mark.slow
@pytest.mark.parametrize("tier", COARSE_TIERS, ids=lambda tier: tier.name)
async def test_hour_or_day_is_computed_after_its_last_minute_settles(store, insert, tier):
    tenant = f"settled-{tier.name}"
    start = start_of(tier, 2)
    end = start + tier.seconds
    insert(tenant, start + 5 * MINUTE, end - 2 * MINUTE, end - MINUTE)

    await create_rollup(store, settle=time.time() - end + MINUTE).step()
    assert len(store.rows(MINUTE_ROWS, {"tenant": tenant})) == 2
    assert calls_by_start(store, tier, tenant) == {}

    await create_rollup(store, settle=time.time() - end).step()
    assert calls_by_start(store, tier, tenant) == {start: 3}


@pytest.mark.slow
async def test_late_spans_change_only_their_hour_and_day(store, insert):
    first_day = start_of(DAY_TIER, 3)
    second_day = first_day + DAY
    hours = [first_day + 5 * HOUR, first_day + 6 * HOUR, second_day + 5 * HOUR, second_day + 6 * HOUR]
    insert("late", *hours)
    await create_rollup(store).step()
    before = current_versions(store, "late")
    assert set(before) == {*(("hour", hour) for hour in hours), ("day", first_day), ("day", second_day)}

    insert("late", hours[2] + 20 * MINUTE, hours[2] + 50 * MINUTE)
    await create_rollup(store).step()

    changed = current_versions(store, "late").items() - before.items()
    assert {unit for unit, _ in changed} == {("hour", hours[2]), ("day", second_day)}
    assert calls_by_start(store, HOUR_TIER, "late") == {hours[0]: 1, hours[1]: 1, hours[2]: 3, hours[3]: 1}
    assert calls_by_start(store, DAY_TIER, "late") == {first_day: 2, second_day: 4}


@pytest.mark.slow
async def test_hour_is_computed_again_if_another_collector_changes_its_minutes(store, insert, monkeypatch):
    tenant = "concurrent"
    hour = start_of(HOUR_TIER, 3)
    other_rollup = create_rollup(store)
    await other_rollup.step()  # from now on it computes only minutes, as hours follow a minute later
    insert(tenant, hour)
    execute, is_interrupted = store.queries.execute, False

    async def interrupted_execute(sql, *args, **kwargs):
        nonlocal is_interrupted
        if "INSERT INTO service_edges_1h" in sql and not is_interrupted:
            is_interrupted = True
            insert(tenant, hour + 30 * MINUTE)
            await other_rollup.step()
        await execute(sql, *args, **kwargs)

    monkeypatch.setattr(store.queries, "execute", interrupted_execute)
    await create_rollup(store).step()
    assert is_interrupted
    assert len(store.rows(MINUTE_ROWS, {"tenant": tenant})) == 2
    assert len(store.rows(OUTDATED_HOURS, {"tenant": tenant})) == 1

    await create_rollup(store).step()
    assert store.rows(OUTDATED_HOURS, {"tenant": tenant}) == []
    assert calls_by_start(store, HOUR_TIER, tenant) == {hour: 2}


@pytest.mark.slow
async def test_minute_is_not_computed_again_if_its_spans_may_be_deleted(store, insert, caplog):
    minute = start_of(DAY_TIER, 3)
    insert("expired", minute)
    await create_rollup(store).step()
    registry = CollectorRegistry()
    rollup = create_rollup(store, registry, retention=Retention(spans=DAY))

    insert("expired", minute, minute + MINUTE)
    await rollup.step()
    await rollup.step()

    # The second minute is new, so it has no calls to lose.
    assert [row["calls"] for row in store.rows(MINUTE_ROWS, {"tenant": "expired"})] == [1, 1]
    assert calls_by_start(store, HOUR_TIER, "expired") == {minute: 2}
    assert registry.get_sample_value("spanhouse_edge_minutes_too_late_total") == 1
    assert [record.levelname for record in caplog.records] == ["WARNING"]
    assert "spans of 1 minutes arrived after" in caplog.text


@pytest.mark.slow
async def test_minute_does_not_wait_for_parents_if_its_spans_may_be_deleted(store, insert):
    minute = start_of(DAY_TIER, 3)
    insert("orphan", minute, parent=b"\x01" * 8)
    rollup = create_rollup(store, retention=Retention(spans=DAY), recheck=0.0)

    assert ("orphan", minute) in await rollup.step()
    assert ("orphan", minute) not in await rollup.step()


@pytest.mark.slow
async def test_only_superseded_hours_and_days_are_deleted(store, insert):
    changed_hour = start_of(DAY_TIER, 2) + HOUR
    unchanged_hour = changed_hour + HOUR
    insert("superseded", changed_hour, unchanged_hour)
    await create_rollup(store).step()
    first = current_versions(store, "superseded")
    insert("superseded", changed_hour + MINUTE)
    await create_rollup(store).step()
    current = current_versions(store, "superseded")
    all_versions = first.items() | current.items()
    assert stored_versions(store, "superseded") == all_versions

    async def sweep(version):
        for tier in (HOURS, DAYS):
            await EdgeSweep(store, QueryLimits()).delete_edges(tier, version)

    await sweep(min(first.values()))
    assert stored_versions(store, "superseded") == all_versions
    await sweep(max(current.values()) + 1)
    assert stored_versions(store, "superseded") == current.items()
    assert calls_by_start(store, HOUR_TIER, "superseded") == {changed_hour: 2, unchanged_hour: 1}
