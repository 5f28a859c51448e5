import pytest
from spanhouse_storage import StoreUnavailable

from tests.alerting.commits.processes import TENANT, Item
from tests.support.replicas import lose_response

pytestmark = [pytest.mark.slow, pytest.mark.anyio]


async def test_later_act_wins_although_its_clock_is_behind(cluster):
    ahead, behind = cluster.process(now=1_000_000_004_000), cluster.process(now=1_000_000_000_000)
    await ahead.write(TENANT, [Item("a", 1)])
    await behind.write(TENANT, [Item("a", 2)])
    assert behind.values == await ahead.refreshed_values() == await cluster.loaded_values() == {"a": 2}


async def test_act_that_arrives_late_is_seen_and_replaces_no_later_one(cluster):
    writer, reader = cluster.process(), cluster.process()
    await writer.write(TENANT, [Item("a", 1), Item("b", 1)])
    await writer.write(TENANT, [Item("a", 2)])
    reader.replica.missing["alert_acts"] = "body LIKE '%\"value\":1%'"
    assert await reader.refreshed_values() == {"a": 2}

    reader.replica.missing.clear()

    assert await reader.refresh() == {TENANT}
    assert reader.values == {"a": 2, "b": 1}


async def test_acts_and_commits_replace_each_other(cluster):
    leader, writer = await cluster.leader(), cluster.process()
    await writer.write(TENANT, [Item("a", 1)])
    await leader.refresh()
    await leader.commit_values(a=2, b=2)
    await writer.write(TENANT, [Item("b", 3)])
    await leader.clean_up()
    await cluster.age_epochs(1)
    assert await leader.refreshed_values() == await cluster.loaded_values() == {"a": 2, "b": 3}


async def test_only_process_finds_an_act_whose_insert_seemed_to_fail(cluster):
    process = cluster.process(is_only_process=True)
    process.replica.on_write["alert_acts"] = lose_response
    with pytest.raises(StoreUnavailable):
        await process.write(TENANT, [Item("a")])
    assert await process.refreshed_values() == {"a": 0}


async def test_refresh_removes_expired_records(cluster):
    process = cluster.process(now=1000, is_only_process=True)
    await process.write(TENANT, [Item("ends", until=2000), Item("extended", until=2000)])
    await process.write(TENANT, [Item("extended", until=3000)])
    process.now = 2000
    assert await process.refreshed_values() == await cluster.loaded_values(now=2000) == {"extended": 0}


async def test_commit_with_a_kind_of_a_newer_version_is_complete(cluster):
    class Future(Item):
        kind = "future"

    await (await cluster.leader()).commit({TENANT: [Future("a"), Item("b")]})
    assert await cluster.loaded_values() == {"b": 0}


async def test_keys_with_any_characters_stay_distinct(cluster):
    values = {"\ud800": 1, "\\ud800": 2, "'\0\n{x:String}": 3}
    leader = await cluster.leader()
    await leader.commit_values(**values)
    assert await cluster.loaded_values() == values
    for name, value in values.items():
        ((_, item),) = await leader.history(TENANT, Item, 0, 2**50, keys=[name], limit=9)
        assert item == Item(name, value)
