import asyncio

import pytest
from spanhouse_runtime import turns as turns_module
from spanhouse_runtime.turns import Rank, Turns, has_room, working_for

from tests.support.clock import Clock


class Resource:
    """Turns with names such as `a1`, whose first letter is the tenant. begun: the names in the order of their turns."""

    def __init__(self, slots, **options):
        self.clock = Clock()
        self.turns = Turns(slots, clock=self.clock, **options)
        self.begun = []
        self._asked = {}

    def ask(self, names, rank=Rank.QUERY):
        for name in names.split():
            self.clock.now += 0.001
            self._asked[name] = self.turns.ask(lambda _, name=name: self.begun.append(name), name[0], rank)

    def end(self, names):
        for name in names.split():
            self.clock.now += 0.001
            self.turns.end(self._asked.pop(name))

    def finish(self):
        """End all turns in the order in which they begin, and return this order."""
        for name in self.begun:
            if name in self._asked:
                self.end(name)
        return " ".join(self.begun)


def test_tenant_alone_gets_all_slots_in_the_order_of_arrival():
    resource = Resource(3)
    resource.ask("a1 a2 a3 a4 a5")
    assert (resource.turns.busy, resource.turns.count_waiting()) == (3, 2)
    resource.end("a1")
    assert resource.turns.busy == 3
    assert resource.finish() == "a1 a2 a3 a4 a5"


def test_tenants_alternate_at_one_slot():
    resource = Resource(1)
    resource.ask("a1 a2 a3 a4 b1 b2 c1")
    assert resource.finish() == "a1 b1 c1 a2 b2 a3 a4"


def test_free_slot_goes_to_the_tenant_that_holds_the_fewest():
    resource = Resource(4)
    resource.ask("a1 a2 a3 a4 a5 b1 b2 b3")
    resource.end("a1 b1 a2")
    assert resource.begun[4:] == ["b1", "b2", "b3"]


def test_rules_come_before_queries_and_subscriptions_of_their_tenant_only():
    resource = Resource(1)
    resource.ask("a0")
    resource.ask("a-subscription b-subscription", Rank.SUBSCRIPTION)
    resource.ask("a-query")
    resource.ask("a-rule", Rank.RULE)
    assert resource.finish() == "a0 b-subscription a-rule a-query a-subscription"


def test_slot_stays_free_for_a_moment_after_another_tenant_has_used_it():
    resource = Resource(2)
    resource.ask("b1 a1 a2 a3 a4")
    resource.end("b1")
    resource.ask("b2")
    resource.end("b2 a1")
    assert resource.begun == ["b1", "a1", "b2", "a2"]
    resource.clock.now += 1
    resource.end("a2")
    assert resource.begun[4:] == ["a3", "a4"]


def test_subscriptions_get_all_slots_only_while_no_other_tenant_is_active():
    resource = Resource(4)
    resource.ask("a1 a2 a3 a4 a5 a6 a7 a8 a9", Rank.SUBSCRIPTION)
    assert resource.turns.busy == 4
    resource.ask("b1")
    resource.end("a1 a2 a3 a4 b1")
    assert resource.begun[4:] == ["b1", "a5"]
    resource.clock.now += 1
    resource.end("a5")
    assert resource.turns.busy == 4


def test_nothing_is_kept_free_for_work_without_a_tenant():
    resource = Resource(2)
    resource.turns.end(resource.turns.ask(lambda _: None))
    resource.ask("a1 a2", Rank.SUBSCRIPTION)
    assert resource.begun == ["a1", "a2"]


def test_long_query_does_not_use_up_the_share_of_subscriptions():
    resource = Resource(4)
    resource.ask("a-query b1")
    resource.ask("a1 a2", Rank.SUBSCRIPTION)
    assert resource.begun == ["a-query", "b1", "a1"]


@pytest.mark.anyio
async def test_wait_ends_at_its_limit_and_leaves_the_queue():
    turns = Turns(1)
    async with turns.take("a", max_wait=0):
        with pytest.raises(TimeoutError):
            async with turns.take("b", max_wait=0.001):
                pass
        assert turns.count_waiting() == 0


def test_spare_slots_are_only_for_tenants_that_hold_none():
    resource = Resource(2, spare=2)
    resource.ask("a1 a2 a3 b1 b2 c1 d1")
    assert resource.begun == ["a1", "a2", "b1", "c1"]


def test_stream_of_new_tenants_does_not_starve_a_waiting_one():
    resource = Resource(1)
    resource.ask("a1 a2")
    for tenant in "bcdefgh":
        resource.clock.now += 0.4
        resource.ask(f"{tenant}1")
        resource.end(resource.begun[-1])
    assert "a2" in resource.begun


def test_tenants_that_have_left_are_forgotten():
    resource = Resource(1)
    resource.ask("a1 b1 c1")
    resource.finish()
    resource.clock.now += 2
    resource.ask("d1")
    assert list(resource.turns._last_use) == ["d"]


@pytest.mark.anyio
async def test_tasks_inherit_tenant_and_rank_and_cancelled_ones_pass_their_turn_on():
    turns, order = Turns(1), []

    async def work(name):
        async with turns.take():
            order.append(name)

    def start(name, rank):
        with working_for(name[0], rank):
            return asyncio.create_task(work(name))

    async with turns.take("a"):
        ranks = {"a1": Rank.QUERY, "a2": Rank.RULE, "b1": Rank.QUERY, "b2": Rank.QUERY, "b3": Rank.QUERY}
        tasks = {name: start(name, rank) for name, rank in ranks.items()}
        await asyncio.sleep(0)
        tasks["b2"].cancel()  # while it waits
    tasks["b1"].cancel()  # when it has just got the slot
    await asyncio.wait(tasks.values())

    assert order == ["a2", "b3", "a1"]
    assert (turns.busy, turns.count_waiting()) == (0, 0)


@pytest.mark.anyio
async def test_slot_that_was_kept_free_is_assigned_without_another_release(monkeypatch):
    monkeypatch.setattr(turns_module, "_KEEP_FREE_SECONDS", 0.001)
    clock, has_begun = Clock(), asyncio.Event()
    turns = Turns(2, clock=clock)
    async with turns.take("a"):
        async with turns.take("b"):
            turns.ask(lambda _: has_begun.set(), "a")
        assert not has_begun.is_set()
        clock.now += 1
        await has_begun.wait()


@pytest.mark.parametrize(
    ("holdings", "amount", "share", "expected"),
    [
        ({"own": 1499}, 1, 1, True),
        ({"own": 1500}, 1, 1, False),
        ({"flood": 1500}, 100, 1, True),
        ({"flood": 1400, "own": 100}, 1, 1, False),
        ({"flood": 1500, "small": 100}, 1, 1, False),
        ({"own": 799}, 1, 0.5, True),
        ({"own": 800}, 1, 0.5, False),
        ({"flood": 1500}, 1, 0.5, True),
        (dict.fromkeys("abcdefgh", 100), 1, 0.5, False),
    ],
)
def test_end_of_a_limit_is_reserved_for_small_senders(holdings, amount, share, expected):
    assert has_room(holdings, "own", amount, 1600, share) is expected
