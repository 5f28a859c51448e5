from contextlib import closing

import anyio
import pytest
from spanhouse_storage import EmbeddedConfig, StoreConfig, StoreError, open_store
from spanhouse_storage.database_move.leadership import Leadership
from spanhouse_storage.leases import keepers as lease_keepers
from spanhouse_storage.leases.keepers import LEASE_LIMITS, BlockingLeaseKeeper, LeaseKeeper
from spanhouse_storage.leases.lease import HOLD_SECONDS

from tests.support.replicas import Replica, create_alerting_tables, lose_request

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def store(tmp_path_factory):
    with closing(open_store(StoreConfig(engine=EmbeddedConfig(path=tmp_path_factory.mktemp("leases"))))) as store:
        create_alerting_tables(store)
        yield store


def leader_of(store, name):
    lease = LeaseKeeper(store.open_pool(1, LEASE_LIMITS), name, monotonic=lambda: 0.0)
    assert anyio.run(lease.keep)
    return lease


def test_keep_reports_the_start_of_each_term(store):
    now, other = 0.0, leader_of(store, "terms")
    replica = Replica(store, store.open_pool(1, LEASE_LIMITS))
    lease = LeaseKeeper(replica, "terms", monotonic=lambda: now)
    assert (anyio.run(lease.keep), lease.is_leading) == (False, False)
    anyio.run(other.step_down)
    assert (anyio.run(lease.keep), lease.is_leading) == (True, True)
    assert (anyio.run(lease.keep), lease.is_leading) == (False, True)
    now = HOLD_SECONDS
    assert (anyio.run(lease.keep), lease.is_leading) == (True, True)
    replica.on_write["leases"] = lose_request
    anyio.run(lease.step_down)
    assert not lease.is_leading


def test_blocking_keeper_waits_for_the_holder_and_releases_at_the_end(store, monkeypatch):
    monkeypatch.setattr(lease_keepers, "POLL_SECONDS", 0)
    other = leader_of(store, "blocking")
    with BlockingLeaseKeeper(store, "blocking") as keeper:
        keeper.hold(before_wait=lambda: anyio.run(other.step_down))
        assert not other.is_leading
        assert not anyio.run(other.keep)
    assert anyio.run(other.keep)


def test_second_move_is_refused_and_leaves_the_lease_to_the_first(store):
    first = leader_of(store, "second")
    with (
        pytest.raises(StoreError, match=f"is running, as {first.holder}"),
        BlockingLeaseKeeper(store, "second") as move,
        BlockingLeaseKeeper(store, "unused") as rollup,
    ):
        Leadership(move, rollup).acquire(report=lambda _: anyio.run(first.keep))
    assert anyio.run(first.renew)


def test_move_takes_rollups_from_a_collector_and_ends_if_it_is_replaced(store, monkeypatch):
    monkeypatch.setattr(lease_keepers, "_RENEWAL_SECONDS", 0)
    collector, successor = leader_of(store, "rollup"), LeaseKeeper(store.open_pool(1, LEASE_LIMITS), "promote")
    with BlockingLeaseKeeper(store, "promote") as move, BlockingLeaseKeeper(store, "rollup") as rollup:
        leadership = Leadership(move, rollup)
        leadership.acquire(report=pytest.fail)
        assert (anyio.run(collector.keep), collector.is_leading) == (False, False)
        anyio.run(successor.read)
        anyio.run(successor.renew)
        with pytest.raises(StoreError, match="has taken over"):
            leadership.renew()
    assert anyio.run(collector.keep)
