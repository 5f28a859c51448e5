import statistics

import pytest
from spanhouse_monitors.primary.votes import Request, Timing

from tests.monitors.primary.simulation import Simulation
from tests.support.effort import IS_FUZZING, examples


def disturbed(seed, **options):
    simulation = Simulation(("abc", "abc", "abcd", "abcde")[seed % 4], seed=seed, is_unreliable=True, **options)
    for _ in range(100):
        simulation.disturb()
        simulation.run(simulation.random.uniform(1, 25))
    return simulation


def elected(names="abc", **options):
    simulation = Simulation(names, **options)
    simulation.run(30)
    return simulation


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(400 if IS_FUZZING else examples(12)))
def test_two_members_never_act_at_once_and_epochs_grow(seed):
    simulation = disturbed(seed)
    epochs = [epoch for epoch, _ in simulation.terms]
    assert simulation.overlaps == 0
    assert len(epochs) >= 3
    assert epochs == sorted(set(epochs))
    simulation.blocked, simulation.is_unreliable = set(), False
    simulation.run(70)
    assert len(simulation.primaries()) == 1


@pytest.mark.slow
@pytest.mark.parametrize(
    "fault",
    [{"timing": Timing(quiet=0)}, {"timing": Timing(lease=20)}, {"drift": 0.4}],
    ids=["votes right after its start", "acts 5 s after its votes expire", "clocks 40 % apart"],
)
def test_simulation_finds_two_primaries_if_a_rule_is_broken(fault):
    assert any(disturbed(seed, **fault).overlaps for seed in range(100))


@pytest.mark.slow
def test_first_member_becomes_primary_after_the_quiet_time_and_stays():
    simulation = Simulation(drift=0)
    assert 15 < simulation.seconds_until_primary() < 17
    for _ in range(400):
        simulation.run(0.25)
        assert simulation.members["a"].seconds_left(simulation.clock("a")) > 8
    assert simulation.terms == [(1, "a")]


@pytest.mark.slow
def test_next_member_in_the_list_takes_over_within_seconds_after_the_votes_expire():
    times = []
    for seed in range(20):
        simulation = elected("abcde", seed=seed, drift=0, witnesses="b")
        simulation.run(seed / 4)
        simulation.kill("a")
        times.append(simulation.seconds_until_primary())
        assert simulation.primaries() == ["c"]
    assert statistics.median(times) < 15
    assert max(times) < 17


@pytest.mark.slow
def test_halves_of_equal_size_have_no_primary_until_the_partition_heals():
    simulation = elected("abcd")
    simulation.split("ab")
    simulation.run(30)
    for _ in range(100):
        simulation.run(1)
        assert [member.primary(simulation.clock(name)) for name, member in simulation.members.items()] == [None] * 4
    simulation.split("")
    assert simulation.seconds_until_primary() < 10


@pytest.mark.slow
def test_returning_member_does_not_depose_the_primary_and_votes_for_it():
    simulation = elected(drift=0)
    simulation.blocked = {("a", "c"), ("c", "a")}
    simulation.run(100)
    simulation.split("")
    simulation.run(20)
    simulation.kill("b")
    simulation.run(60)
    assert (simulation.terms, simulation.primaries()) == ([(1, "a")], ["a"])


@pytest.mark.parametrize("blocked", [set(), {("a", "b"), ("b", "a")}], ids=["by its successor", "by a third member"])
def test_primary_that_was_paused_with_its_clock_stops_at_the_first_answer(blocked):
    simulation = elected(drift=0)
    paused = simulation.members.pop("a")
    simulation.run(60)
    simulation.members["a"], simulation.blocked = paused, blocked
    simulation.offsets["a"] -= 60
    assert sorted(simulation.primaries()) == ["a", "b"]

    simulation.broadcast(Request("status", "a", simulation.clock("a")))  # as before each change
    simulation.run(0.25)
    assert simulation.primaries() == ["b"]
    simulation.run(60)
    assert simulation.primaries() == ["b"]


@pytest.mark.slow
def test_witness_never_becomes_primary():
    simulation = elected(witnesses="bc")
    simulation.kill("a")
    simulation.run(100)
    assert simulation.terms == [(1, "a")]


@pytest.mark.parametrize("sender", "abc")
def test_handover_waits_for_running_requests(sender):
    simulation = elected(drift=0)
    simulation.hand_over(sender, "c")
    assert 6 < simulation.seconds_until_primary(other_than="a") < 8
    assert simulation.terms == [(1, "a"), (2, "c")]


def test_failover_order_applies_if_the_successor_dies():
    simulation = elected(drift=0)
    simulation.hand_over("a", "c")
    simulation.kill("c")
    simulation.run(15)
    assert simulation.terms == [(1, "a"), (2, "a")]
