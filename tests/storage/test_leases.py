import asyncio
import math
from contextlib import closing

import pytest
from spanhouse_runtime.units import unix_milliseconds
from spanhouse_storage import QueryLimits, StoreUnavailable, open_store
from spanhouse_storage.leases import lease as leases
from spanhouse_storage.leases.lease import HOLD_SECONDS, TAKEOVER_SECONDS, Lease

from tests.support.replicas import Replica, create_alerting_tables, lose_request, lose_response

pytestmark = [pytest.mark.slow, pytest.mark.anyio]

LIMITS = QueryLimits(seconds=600)


class Process:
    """A process with a lease, a monotonic clock that only the test advances, and a wall clock with an offset."""

    def __init__(self, store, name="task", **options):
        self.time, self.offset = 0.0, 0
        self.replica = Replica(store, store.open_pool(1, LIMITS))
        self.lease = Lease(
            self.replica, name, clock=lambda: unix_milliseconds() + self.offset, monotonic=lambda: self.time, **options
        )

    async def try_to_lead(self):
        await self.lease.read()
        return await self.lease.acquire()


@pytest.fixture
def anyio_backend():
    return "asyncio"


@pytest.fixture
def store(empty_store):
    create_alerting_tables(empty_store)
    return empty_store


def stored_epochs(store):
    return [(row["epoch"], row["holder"]) for row in store.rows("SELECT epoch, holder FROM leases ORDER BY epoch")]


async def test_concurrent_claims_store_one_row_for_each_epoch(store_config):
    winners = []
    for _ in range(2):
        with closing(open_store(store_config, create_database=True)) as store:
            create_alerting_tables(store)
            claimers = [Process(store).lease for _ in range(3)]
            if winners:
                assert not await claimers[0].renew(), "epoch 1 was taken before the store was reopened"
            for lease in claimers:
                await lease.read()
            for _ in range(4):
                results = await asyncio.gather(*(lease.renew() for lease in claimers))
                (winner,) = (lease for lease, has_won in zip(claimers, results, strict=True) if has_won)
                winners.append(winner.holder)
            assert stored_epochs(store) == list(enumerate(winners, 1))


async def test_token_stops_a_claim_on_a_replica_that_lacks_the_epoch(store, monkeypatch):
    first, second = Process(store), Process(store)
    assert await first.try_to_lead()
    monkeypatch.setattr(leases, "_CLAIM", leases._CLAIM.replace("FROM leases", "FROM (SELECT * FROM leases LIMIT 0)"))
    monkeypatch.setattr(leases, "_READ_DELAYS", (0, 0))
    second.replica.missing["leases"] = "true"

    with pytest.raises(StoreUnavailable, match="epoch 1 of the lease 'task' is not visible"):
        await second.try_to_lead()

    second.replica.missing.clear()
    assert not await second.try_to_lead()
    assert stored_epochs(store) == [(1, first.lease.holder)]


async def test_lease_is_taken_only_after_it_has_expired_or_is_released(store):
    first, second = Process(store), Process(store)
    assert await first.try_to_lead()
    assert await Process(store, "another task").try_to_lead()
    assert not await second.try_to_lead()

    second.time = TAKEOVER_SECONDS
    assert await first.lease.renew(note="progress")
    assert not await second.try_to_lead(), "a new epoch restarts the wait"
    first.time, second.time = HOLD_SECONDS, TAKEOVER_SECONDS + HOLD_SECONDS
    assert first.lease.seconds_left == 0
    assert not await second.try_to_lead()

    second.time = 2 * TAKEOVER_SECONDS
    assert await second.try_to_lead()
    assert not await first.lease.renew()
    assert not first.lease.is_held

    await second.lease.release()
    assert second.lease.seconds_left == 0
    assert await first.try_to_lead()
    assert first.lease.latest.note == "progress"


async def test_next_call_settles_a_claim_with_unknown_outcome(store):
    process = Process(store)
    for epoch, fault in ((1, lose_request), (2, lose_response)):
        process.replica.on_write["leases"] = fault
        with pytest.raises(StoreUnavailable):
            await process.lease.renew()
        process.time += 1
        assert await process.lease.renew() == (fault is lose_request)
        assert (process.lease.latest.number, process.lease.is_held) == (epoch, True)
    assert process.lease.seconds_left == HOLD_SECONDS - 1, "the time counts from the start of the stored claim"

    process.replica.on_write["leases"] = lose_response
    with pytest.raises(StoreUnavailable):
        await process.lease.renew()
    await process.lease.release()
    assert await Process(store).try_to_lead()


async def test_process_with_a_wrong_clock_does_not_lead(store, caplog):
    process = Process(store)
    for process.offset in (3_600_000, -3_600_000):
        assert not await process.try_to_lead()
    assert stored_epochs(store) == []
    assert caplog.text.count("differs from that of ClickHouse") == 1

    process.offset = 4000
    assert await process.try_to_lead()

    process.offset = 3_600_000
    await process.lease.renew()
    assert (process.lease.is_held, process.lease.seconds_left) == (False, 0)


async def test_only_process_leads_at_once_and_forever(store):
    assert await Process(store).try_to_lead()
    process = Process(store, is_only_process=True)
    assert await process.try_to_lead()
    process.time = 1e9
    assert process.lease.seconds_left == math.inf
    assert len(stored_epochs(store)) == 1


async def test_deleted_epoch_cannot_be_claimed_again(store):
    store.command(
        "INSERT INTO leases (name, epoch, holder, at) SELECT 'task', number + 1, 'old', now() - INTERVAL 8 DAY "
        "FROM numbers(3)"
    )
    process = Process(store)
    await process.lease.delete_old_epochs(process.replica)
    assert not await process.lease.renew()
    assert stored_epochs(store) == [(3, "old")]
