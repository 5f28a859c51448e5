import random

import pytest
from spanhouse_alerting.standby.member import Entry
from spanhouse_monitors.primary.shared_entries import SharedEntries


def exchange(members, sender, recipient, *, is_reply_lost=False):
    batch = members[sender].batch_for(recipient)
    members[recipient].merge(sender, batch)
    if not is_reply_lost:
        members[sender].merge(recipient, members[recipient].batch_for(sender))
    return batch


@pytest.mark.parametrize("seed", range(10))
def test_members_agree_after_lost_replies_and_restarts_of_a_relay(seed):
    rng, members, latest = random.Random(seed), {name: SharedEntries() for name in "awb"}, {}
    for version in range(100):
        entry = Entry("topic", rng.choice("pqrstuvwxyz"), version, 1, "x" * rng.choice([1, 200_000]))
        members[rng.choice("ab")].put(entry)
        latest[entry.key] = entry
        exchange(members, *rng.choice(["aw", "wa", "bw", "wb"]), is_reply_lost=rng.random() < 0.3)
        if rng.random() < 0.1:
            members["w"] = SharedEntries()
    for _ in range(12):
        batches = [exchange(members, name, "w") for name in "ab"]
    assert [member.of("topic") for member in members.values()] == [latest] * 3
    assert [batch.entries for batch in batches] == [[], []]
    assert not members["a"].has_updates_for("w")


def test_expired_entries_are_removed():
    entries = SharedEntries()
    entries.put(Entry("topic", "old", 1, 10, ""))
    entries.put(Entry("topic", "new", 1, 11, ""))
    entries.remove_expired(10)
    assert [entry.key for entry in entries.batch_for("b").entries] == list(entries.of("topic")) == ["new"]
