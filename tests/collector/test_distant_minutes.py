"""The rollup has one call for two spans that are stored far apart, whichever arrives first."""

import secrets
import time

import anyio
import pytest
from anyio import CapacityLimiter
from prometheus_client import CollectorRegistry
from spanhouse_collector.config import RollupConfig
from spanhouse_collector.edges.rollup import EdgeRollup
from spanhouse_collector.edges.tiers import EdgeTiers
from spanhouse_collector.internal_telemetry.metrics import CollectorMetrics

from tests.support.distant_calls import HOST, HOUR, MINUTE, cases, store_side
from tests.support.edge_rollup_rows import MINUTE_ROWS
from tests.support.spans import CLIENT, INTERNAL, SERVER, frame, request, span

pytestmark = pytest.mark.slow

SIDES = {"caller first": ("front", "back"), "callee first": ("back", "front")}


def create_rollup(store):
    """Create a rollup that computes future minutes too."""
    config = RollupConfig(settle=-7200)
    return EdgeRollup(store, config, CapacityLimiter(1), CollectorMetrics(CollectorRegistry()))


@pytest.fixture(scope="module", autouse=True)
def without_tiers():
    """Skip the hours and days, which take a third of the time."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(EdgeTiers, "step", lambda *_, **__: anyio.sleep(0))
        yield


def calls_of(store, tenant):
    rows = store.rows(MINUTE_ROWS, {"tenant": tenant})
    return sorted((row["client"], row["server"], row["at"], row["calls"]) for row in rows if row["calls"])


def insert(store, path, tenant, spans, received_at=None):
    path.write_bytes(frame(request(spans).SerializeToString(), tenant=tenant, received_at=received_at))
    store.insert_segment(path, f"{tenant}-{path.name}")


@pytest.fixture(scope="module", params=SIDES)
def rolled_up(request, store, tmp_path_factory):
    """Store and roll up one side of each case, and then the other. Return tenant and case by the name of the case."""
    sides = SIDES[request.param]
    named = {name: (secrets.token_hex(6), case) for name, case in cases().items()}
    by_tenant, folder = dict(named.values()), tmp_path_factory.mktemp("segments")

    async def run():
        rollup = create_rollup(store)
        for side in sides:
            store_side(store, folder, by_tenant, side, is_first=side == sides[0])
            await rollup.step()

    anyio.run(run)
    return named


@pytest.mark.parametrize("name", cases())
def test_call_counts_once_in_the_minute_of_the_called_span(store, rolled_up, name):
    tenant, case = rolled_up[name]
    assert calls_of(store, tenant) == case.expected


@pytest.mark.anyio
async def test_end_of_a_job_does_not_change_the_minutes_of_its_own_steps(store, tmp_path):
    now, rollup = time.time_ns(), create_rollup(store)
    job = span(kind=INTERNAL, start=now - 3 * HOUR, duration=3 * HOUR - MINUTE)
    steps = [span(kind=INTERNAL, parent=job, start=now - hours * HOUR) for hours in (1, 2)]
    called = span(kind=SERVER, parent=job, start=now - 90 * MINUTE)
    insert(store, tmp_path / "steps", "job", {"etl": steps, "stock": [called]})
    await rollup.step()

    insert(store, tmp_path / "job", "job", {"etl": [job]})

    assert await rollup.step() == [("job", called.start_time_unix_nano // MINUTE * 60)]
    assert await rollup.step() == []


@pytest.mark.anyio
async def test_spans_that_are_far_apart_and_arrive_far_apart_are_no_call(store, tmp_path):
    now = time.time_ns()
    caller = span(kind=CLIENT, start=now - 25 * MINUTE, attributes=HOST)
    insert(store, tmp_path / "caller", "apart", {"front": [caller]}, received_at=now - 25 * MINUTE)
    insert(store, tmp_path / "callee", "apart", {"back": [span(kind=SERVER, parent=caller, start=now)]})
    await create_rollup(store).step()
    rows = store.rows(MINUTE_ROWS, {"tenant": "apart"})
    assert [(row["client"], row["server"]) for row in rows if row["calls"]] == [("front", "shop.example")]


@pytest.mark.anyio
async def test_import_changes_the_minutes_around_its_arrival_but_not_other_imported_ones(store, tmp_path, monkeypatch):
    monkeypatch.setattr("spanhouse_collector.edges.displaced_minutes.MAX_IMPORTED_SPANS", 1)
    now, rollup = time.time_ns(), create_rollup(store)
    callers = [span(kind=CLIENT, start=now - 3 * HOUR, attributes=HOST) for _ in range(2)]
    callees = [span(kind=SERVER, parent=caller, start=now - hours * HOUR) for hours, caller in enumerate(callers)]
    insert(store, tmp_path / "callees", "import", {"back": callees})
    await rollup.step()

    insert(store, tmp_path / "callers", "import", {"front": callers})

    assert sorted(await rollup.step()) == [("import", (now - hours * HOUR) // MINUTE * 60) for hours in (3, 0)]
