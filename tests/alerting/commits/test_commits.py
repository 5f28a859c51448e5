import asyncio
import math

import pytest
from spanhouse_alerting.commits import Journal, LeaseLost
from spanhouse_storage import StoreUnavailable

from tests.alerting.commits.processes import TENANT, Item
from tests.support.replicas import lose_request, lose_response

pytestmark = [pytest.mark.slow, pytest.mark.anyio]


async def test_followers_and_the_next_leader_get_all_commits(cluster):
    leader, follower = await cluster.leader(), cluster.process()
    await leader.commit({TENANT: [Item("a", 1), Item("a", 2)], "other": [Item("b")]}, "note")
    assert leader.values == {"a": 2}
    assert await follower.refresh() == {TENANT, "other"}
    assert not await follower.try_to_lead()
    assert follower.leader == leader.leader != ""
    with pytest.raises(LeaseLost):
        await follower.commit_values(a=0)

    await leader.commit_values(a=3)
    await leader.step_down()

    assert await follower.try_to_lead()
    assert (follower.values, follower.note, leader.is_leader) == ({"a": 3}, "note", False)
    assert await follower.refresh() == {TENANT}
    follower.replica.statements.clear()
    assert await follower.refresh() == set()
    assert len(follower.replica.statements) == 1


async def test_commit_of_a_paused_leader_does_not_apply(cluster):
    paused, successor = await cluster.leader(), cluster.process()

    async def pause(claim):
        await successor.take_over()
        await successor.commit_values(b=1)
        await claim()

    paused.replica.on_write["leases"] = pause
    with pytest.raises(LeaseLost):
        await paused.commit_values(a=1)

    assert not paused.is_leader
    assert paused.values == await cluster.loaded_values() == {"b": 1}


async def test_changes_of_a_writer_that_died_before_its_claim_are_ignored_and_deleted(cluster):
    writer, successor = await cluster.leader(), cluster.process()
    await writer.commit_values(a=1)
    writer.replica.on_write["leases"] = lose_request
    with pytest.raises(StoreUnavailable):
        await writer.commit_values(a=2, b=2)
    await successor.clean_up()
    assert cluster.count("alert_changes") == 3, "the claim may still arrive"

    await successor.take_over()
    await cluster.age_epochs(1)

    assert successor.values == await cluster.loaded_values() == {"a": 1}
    assert [item for _, item in await successor.history(TENANT, Item, 0, 2**50, limit=9)] == [Item("a", 1)]
    await successor.clean_up()
    assert cluster.count("alert_changes") == 1


@pytest.mark.parametrize("is_only_process", [False, True])
async def test_next_call_settles_a_commit_with_unknown_outcome(cluster, is_only_process):
    leader = await cluster.leader(is_only_process=is_only_process)
    for table, fault, name in (("alert_changes", lose_response, "lost"), ("leases", lose_response, "stored")):
        leader.replica.on_write[table] = fault
        with pytest.raises(StoreUnavailable):
            await leader.commit_values(**{name: 1})
    assert leader.values == {}

    await leader.commit({})

    assert leader.is_leader
    assert leader.values == await cluster.loaded_values() == {"stored": 1}


async def test_claim_that_arrives_during_the_next_commit_applies_first(cluster):
    leader, delayed = await cluster.leader(), []

    async def delay(claim):
        delayed.append(claim)
        raise StoreUnavailable("no response")

    async def overtake(claim):
        await delayed[0]()
        await claim()

    leader.replica.on_write["leases"] = delay
    with pytest.raises(StoreUnavailable):
        await leader.commit_values(a=1, b=1)
    leader.replica.on_write["leases"] = overtake
    await leader.commit_values(a=2)

    assert leader.values == await cluster.loaded_values() == {"a": 2, "b": 1}


@pytest.mark.parametrize("missing", [{"alert_changes": "key = 'b'"}, {"leases": "epoch = 3"}])
async def test_reader_waits_for_rows_that_its_replica_lacks(cluster, missing):
    leader, follower = await cluster.leader(), cluster.process()
    await leader.commit_values(a=1)
    await leader.commit_values(a=2, b=2)
    await leader.commit_values(c=3)
    await leader.step_down()
    follower.replica.missing = missing

    assert not await follower.try_to_lead()
    assert follower.values == {"a": 1}

    follower.replica.missing = {}
    assert await follower.try_to_lead()
    assert follower.values == {"a": 2, "b": 2, "c": 3}


async def test_only_process_runs_no_statements_while_it_is_idle(cluster):
    await cluster.leader()
    process = await cluster.leader(is_only_process=True)
    await process.commit({TENANT: [Item("a")]}, "note")
    await process.write(TENANT, [Item("b")])
    process.replica.statements.clear()
    process.time += 1e6

    await process.refresh()
    await process.commit({TENANT: []}, "note")
    assert await process.try_to_lead()
    assert process.lease_seconds_left == math.inf
    await process.step_down()

    assert process.replica.statements == []
    restarted = await cluster.leader(is_only_process=True)
    assert (restarted.values, restarted.note) == ({"a": 0, "b": 0}, "note")


async def test_concurrent_calls_need_no_client_of_user_queries(cluster, monkeypatch):
    monkeypatch.setattr(cluster.store.queries, "_is_closed", True)
    journal = Journal(cluster.store, [Item], is_only_process=False, monotonic=lambda: 0.0)
    assert await journal.try_to_lead()

    await asyncio.gather(
        *(journal.commit({TENANT: [Item(name)]}) for name in "ab"),
        journal.write(TENANT, [Item("c")]),
        journal.refresh(),
        journal.clean_up(),
        journal.history(TENANT, Item, 0, 1, limit=1),
    )

    assert set(journal.states[TENANT][Item]) == set(await cluster.loaded_values()) == set("abc")
