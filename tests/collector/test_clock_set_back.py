"""Jobs of the collector continue after the clock of the database was ahead."""

import secrets
import time

import pytest
from spanhouse_collector.edges import clock
from spanhouse_storage.size_limit.cutoffs import correct_cutoff, load_cutoff, record_cutoff

from tests.collector.minute_rollups import create_rollup, edges_with_calls, minutes_ago, serialized
from tests.support.spans import SERVER, segment, span

pytestmark = pytest.mark.anyio

AHEAD_MS = 3 * 3_600_000


@pytest.fixture
def store(open_shared_store):
    with open_shared_store() as store:
        yield store


@pytest.fixture
def insert(store, tmp_path):
    def insert_request(service, start):
        path = tmp_path / secrets.token_hex(6)
        path.write_bytes(segment([serialized(service, span(kind=SERVER, start=start))], tenant="t"))
        store.insert_segment(path, path.name)

    return insert_request


@pytest.mark.slow
@pytest.mark.parametrize("is_embedded", [True, False])
@pytest.mark.parametrize("restarts", [False, True])
async def test_map_gets_the_spans_that_arrive_afterwards(store, insert, monkeypatch, caplog, restarts, is_embedded):
    store._backend.is_embedded = is_embedded
    minute, rollup = minutes_ago(10), create_rollup(store)
    insert("web", minute)
    with monkeypatch.context() as patch:
        patch.setattr(clock, "_NOW", f"SELECT toUnixTimestamp64Milli(now64(3)) + {AHEAD_MS} AS now")
        await rollup.step()

    rollup = create_rollup(store) if restarts else rollup
    insert("cart", minute)
    await rollup.step()
    insert("mail", minute)
    await rollup.step()

    assert {row["server"] for row in edges_with_calls(store, "t")} == {"web", "cart", "mail"}
    assert caplog.text.count("the clock was set back: the rollup of the service map") == 1


@pytest.mark.slow
async def test_spans_that_arrived_in_the_future_are_rolled_up_once(store):
    minute, rollup = minutes_ago(10) // 10**9, create_rollup(store)
    store.command(
        "INSERT INTO arrivals (tenant, minute, call_spans, stored) "
        f"SELECT 't', {minute}, 1, now64(3) + INTERVAL {AHEAD_MS} MILLISECOND"
    )
    await rollup.step()
    assert rollup._backlog.pending.pop(("t", minute), None) is not None  # it waits, because the span itself is missing

    await rollup.step()
    assert not rollup._backlog.pending


async def test_cutoff_of_the_size_limit_returns_to_the_present(store):
    start = int(time.time())
    await record_cutoff(store, start + AHEAD_MS // 1000, is_finished=False)

    await correct_cutoff(store)

    assert await load_cutoff(store) == 0
    assert start <= store.size_cutoff <= time.time()
