"""The rules for the configuration of a group, with crashes, partitions and late messages."""

from dataclasses import replace
from itertools import permutations

import pytest
from spanhouse_monitors.primary.replication import Replication, Report, Version

from tests.monitors.primary.simulation import Simulation
from tests.support.effort import examples

KEYS = "wxyz"


class EditedSimulation(Simulation):
    """stores: the version and the records of each member. Values grow, and a negative one stands for a deletion.

    deaf_pairs: members of which the first gets no reports or records of the second, although votes arrive.
    """

    def __init__(self, names, witnesses, seed):
        self.stores = dict.fromkeys(names, (Version(), {}))
        self.replications, self.edits, self.confirmed = {}, {}, {}
        self.deaf_pairs, self.full_disks = set(), set()
        self.count = self.confirmations = self.losses = 0
        super().__init__(names, seed=seed, witnesses=witnesses, is_unreliable=True)

    def start(self, name):
        super().start(name)
        self.edits.pop(name, None)
        self.replications[name] = Replication(self.members[name], self.names, Report())
        if name not in self.witnesses:
            self.replications[name].hold(self.stores[name][0], is_verified=False)

    def kill(self, name):
        self.members.pop(name, None)  # the epoch on the disk may be old

    def disturb(self):
        super().disturb()
        self.deaf_pairs = {pair for pair in permutations(self.names, 2) if self.random.random() < 0.25}
        if self.random.random() < 0.2:
            self.full_disks = set(self.names) if self.random.random() < 0.4 else set()
        if self.random.random() < 0.15:
            self._events.clear()  # no connection survives
            for name in self.names:
                self.start(name)

    def work(self, name):
        replication, now = self.replications[name], self.clock(name)
        if name not in self.full_disks:
            self.disks[name] = self.members[name].voter.highest_epoch
        replication.local = replace(replication.local, saved_epoch=self.disks[name])
        if name in self.witnesses:
            return
        for other in self.names:
            if other != name and (name, other) not in self.deaf_pairs:
                self._send(name, other, self._report, replication, name, other, now)
        if name in self.edits:
            self._await_confirmation(name)
        elif self.random.random() < 0.5 and (step := replication.next_step(now)):
            if step.action == "announce":
                self._write(name, replication.next_version(now), self.stores[name][1])
            elif (name, step.member) not in self.blocked | self.deaf_pairs and self.stores[step.member][
                0
            ] >= self.stores[name][0]:
                self._write(name, *self.stores[step.member])
        elif replication.refusal(now) is None:
            records = self.stores[name][1]
            self.losses += any(abs(records.get(key, 0)) < value for key, value in self.confirmed.items())
            self.count += 1
            key, version = self.random.choice(KEYS), replication.next_version(now)
            self.edits[name] = key, self.count, version, now + 10
            self._write(name, version, records | {key: self.count * self.random.choice((1, -1))})

    def _await_confirmation(self, name):
        key, value, version, deadline = self.edits[name]
        if self.replications[name].is_confirmed(version, self.clock(name)):
            self.confirmed[key] = value
            self.confirmations += 1
        elif self.clock(name) < deadline:
            return
        del self.edits[name]

    def _write(self, name, version, records):
        if self.random.random() < 0.02:  # a crash after some of the records
            previous, old = self.stores[name]
            self.stores[name] = previous, old | {key: records[key] for key in records if self.random.random() < 0.5}
            self.start(name)
        else:
            self.stores[name] = version, records
            self.replications[name].hold(version, is_verified=True)

    def _report(self, replication, name, other, asked_at):
        self._send(other, name, self._take_report, replication, other, self.replications[other].local, asked_at)

    def _take_report(self, replication, other, report, asked_at):
        replication.receive(other, report, asked_at)

    def edit(self, seconds):
        for _ in range(seconds * 2):
            self.run(0.5)
            for name in self.names:
                self.work(name)


@pytest.mark.slow
@pytest.mark.parametrize(("names", "witnesses"), [("abc", ""), ("abc", "c"), ("abcde", "e")])
def test_primary_that_accepts_changes_has_all_confirmed_ones(names, witnesses):
    for seed in range(examples(16)):
        simulation = EditedSimulation(names, witnesses, seed)
        for _ in range(40):
            simulation.edit(simulation.random.randint(1, 30))
            simulation.disturb()
        simulation.blocked = simulation.deaf_pairs = simulation.full_disks = set()
        simulation.edit(90)

        assert (simulation.losses, simulation.overlaps) == (0, 0), seed
        assert simulation.confirmations > 10, seed
        assert len(simulation.terms) > 2, seed


def test_primary_needs_reports_from_after_its_election_with_its_epoch_and_confirms_only_in_its_term():
    simulation = Simulation()
    simulation.seconds_until_primary()
    election, now = simulation.members["a"], simulation.clock("a")
    report = Report(is_loaded=True, saved_epoch=election.primary(now).epoch)
    replication = Replication(election, simulation.names, report)

    def accepts_changes(report, asked_at):
        replication.receive("b", report, asked_at)
        return replication.refusal(now) is None

    assert not accepts_changes(report, now - 1)
    assert not accepts_changes(replace(report, saved_epoch=0), now)
    assert accepts_changes(report, now)

    replication.hold(version := replication.next_version(now), is_verified=True)
    assert not replication.is_confirmed(version, now)
    replication.receive("b", replace(report, version=version), now)
    assert (replication.is_confirmed(version, now), replication.is_confirmed(version, now + 14)) == (True, False)
