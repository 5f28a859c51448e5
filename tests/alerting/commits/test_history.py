import pytest
from spanhouse_alerting.records.record import PastVersion
from spanhouse_runtime.units import unix_milliseconds

from tests.alerting.commits.processes import TENANT, Item

pytestmark = [pytest.mark.slow, pytest.mark.anyio]

HOUR, DAY = 3_600_000, 86_400_000
START = 1_700_000_000_000


async def test_history_has_the_versions_that_were_current_in_the_range(cluster):
    leader = await cluster.leader(now=START, is_only_process=True)
    await leader.commit({TENANT: [Item("a", 0), Item("b", 0, START + 2 * HOUR)], "other": [Item("c")]})
    leader.now = START + HOUR
    await leader.write(TENANT, [Item("a", 1)])
    leader.now = START + 3 * HOUR
    await leader.commit({TENANT: [Item("a", 3, until=leader.now)]})

    async def history(since, until, limit=9, **options):
        versions = await leader.history(
            TENANT, Item, START + since * HOUR, START + until * HOUR, limit=limit, **options
        )
        assert all(at == START + item.value * HOUR for at, item in versions)
        return [f"{item.name}{item.value}" for _, item in versions]

    assert await history(-1, 9) == ["a0", "b0", "a1", "a3"]
    await leader.clean_up()
    assert await history(0, 0) == ["a0", "b0"]
    assert await history(1, 1) == ["b0", "a1"]
    assert await history(2, 3) == ["a1", "a3"]
    assert await history(4, 9) == await history(0, 9, keys=[]) == []
    assert await history(0, 9, keys=["a"], limit=2) == ["a1", "a3"]


async def test_past_versions_are_in_the_history_and_never_current(cluster):
    leader = await cluster.leader(now=START, is_only_process=True)
    follower = cluster.process()
    await leader.commit_values(a=0)
    await follower.refresh()
    leader.now = START + 3 * HOUR
    await leader.commit({TENANT: [Item("a", 3), *(PastVersion(START + n * HOUR, Item("a", n)) for n in (2, 1))]})
    assert leader.values == await follower.refreshed_values() == {"a": 3}

    await leader.clean_up()
    assert cluster.count("alert_changes WHERE retired > now()") == 1
    assert await cluster.loaded_values() == {"a": 3}
    versions = [(START + n * HOUR, Item("a", n)) for n in range(4)]
    assert await leader.history(TENANT, Item, START, leader.now, limit=9) == versions
    assert await leader.history(TENANT, Item, START + HOUR + 1, START + HOUR + 1, limit=9) == [versions[1]]


async def test_current_records_outlive_the_retention_and_their_epochs(cluster):
    long_ago = unix_milliseconds() - 200 * DAY
    leader = await cluster.leader(now=long_ago, is_only_process=True)
    paused = cluster.process()
    await leader.commit_values(firing=1, resolved=1)
    await leader.write(TENANT, [Item("group", 1), Item("deleted", 1)])
    await paused.refresh()
    await leader.commit({TENANT: [Item("firing", 2), Item("resolved", 2, until=long_ago)]})
    await leader.write(TENANT, [Item("deleted", 2, until=long_ago)])
    await leader.commit({}, "last")
    await cluster.age_epochs(200)
    expected = {"firing": 2, "group": 1}

    leader.now += HOUR
    await leader.clean_up()
    assert cluster.count("merge('^alert_') WHERE retired > now()") == 4, "the ends of records are retired later"
    assert await cluster.loaded_values() == expected
    await leader.clean_up()
    for table in ("alert_changes", "alert_acts"):
        await cluster.pool.execute(f"ALTER TABLE {table} MODIFY TTL retired + INTERVAL 90 DAY")
        cluster.store.command(f"OPTIMIZE TABLE {table} FINAL")
        cluster.store.command(f"ALTER TABLE {table} REMOVE TTL")

    assert [cluster.count(table) for table in ("leases", "alert_changes", "alert_acts")] == [1, 1, 1]
    assert await cluster.loaded_values() == await paused.refreshed_values() == expected


async def test_loading_does_not_read_the_history(cluster, monkeypatch):
    leader = await cluster.leader(now=START, is_only_process=True)
    for table in ("alert_changes", "alert_acts"):
        cluster.store.command(
            f"INSERT INTO {table} (tenant, kind, key, body, at, version, batch, is_confirmed) "
            f"SELECT '{TENANT}', 'item', 'a', '', {START} - number - 1, {START} - number - 1, number, true "
            "FROM numbers(10000)"
        )
    await leader.commit_values(a=1)
    await leader.clean_up()
    await cluster.age_epochs(1)
    rows_read, read = [], cluster.pool.rows

    async def read_and_count(*arguments):
        result = await read(*arguments)
        rows_read.append(result.rows_read)
        return result

    monkeypatch.setattr(cluster.pool, "rows", read_and_count)
    assert await cluster.loaded_values() == {"a": 1}
    assert 0 < sum(rows_read) < 5000


async def test_clean_up_on_a_lagging_replica_deletes_no_valid_change(cluster):
    leader = await cluster.leader()
    await leader.commit_values(a=1)
    await leader.commit_values(b=1)
    leader.replica.missing["leases"] = "epoch < 3"
    await leader.clean_up()
    assert await cluster.loaded_values() == {"a": 1, "b": 1}
