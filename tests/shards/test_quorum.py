"""The default quorum. These servers have no replicas, so the tests declare some. tests/cluster has real ones."""

from dataclasses import replace

import pytest
from clickhouse_connect.driver.exceptions import DatabaseError
from spanhouse_storage import StoreUnavailable
from spanhouse_storage.cluster import shards as shard_map
from spanhouse_storage.cluster.quorum import WritableReplica, choose_quorum_of_pair
from spanhouse_storage.cluster.shards import Shard

pytestmark = pytest.mark.slow

CURRENT = WritableReplica("01", lag_seconds=0, awaited_parts=0)


def declare_replicas(monkeypatch, count):
    monkeypatch.setattr(shard_map, "PRESENT", shard_map.PRESENT.replace("count()", str(count)))
    monkeypatch.setattr(shard_map, "REFRESH_SECONDS", 0)


def read_quorums(store):
    return [shard.quorum for shard in store.shards.current()]


@pytest.mark.parametrize(
    ("replicas", "quorum"),
    [
        ([CURRENT, CURRENT], 2),
        ([CURRENT, CURRENT._replace(lag_seconds=1, awaited_parts=1)], 2),
        ([CURRENT, CURRENT._replace(lag_seconds=600, awaited_parts=1)], 1),
        ([CURRENT], 1),
        ([CURRENT._replace(lag_seconds=600)], 1),
        ([CURRENT._replace(awaited_parts=1)], 2),
        ([], 2),
    ],
    ids=["healthy", "fetching", "lagging", "alone", "alone with a gap", "token of the dead replica", "down"],
)
def test_pair_needs_both_replicas_unless_one_cannot_confirm(replicas, quorum):
    assert choose_quorum_of_pair(replicas) == quorum


def test_quorum_of_each_pair_follows_its_servers(shards, monkeypatch):
    declare_replicas(monkeypatch, 2)
    with shards.open() as store:
        assert read_quorums(store) == [1, 1]  # one server of each shard responds
        shards.kill(1)
        assert read_quorums(store) == [1, 2]


@pytest.mark.parametrize(("replicas", "option", "quorum"), [(1, None, 1), (3, None, 2), (2, 2, 2), (3, 1, 1)])
def test_other_quorums_are_fixed(shards, monkeypatch, replicas, option, quorum):
    declare_replicas(monkeypatch, replicas)
    monkeypatch.setattr(shards, "config", replace(shards.config, quorum=option))
    with shards.open() as store:
        assert read_quorums(store) == [quorum] * 2


def test_user_who_may_not_read_the_queue_is_warned_once(shards, monkeypatch, caplog):
    declare_replicas(monkeypatch, 2)
    denied = "SELECT throwIf(1, 'denied', toInt16(497)) SETTINGS allow_custom_error_code_in_throwif = 1"
    monkeypatch.setattr(shard_map, "WRITABLE_REPLICAS", denied)
    with shards.open() as store:
        assert read_quorums(store) == read_quorums(store) == [1, 1]
    assert caplog.text.count("system.replication_queue") == 1


def test_block_is_stored_if_the_replicas_give_up_its_first_attempt(store, monkeypatch):
    answers = ["timeout", "given up", "stored", "stored"]

    def insert_block(*_):
        if answers.pop(0) == "timeout":
            raise DatabaseError("Timeout while waiting for quorum")

    monkeypatch.setattr(store._backend.engine, "insert_block", insert_block)
    shard = Shard(quorum=2)
    with pytest.raises(StoreUnavailable):
        store.insert_block("logs", b"", "first", shard=shard)
    store.insert_block("logs", b"", "first", shard=shard)
    assert answers == ["stored"]
    store.insert_block("logs", b"", "second", shard=shard)
    assert answers == []
