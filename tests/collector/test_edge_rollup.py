"""The rollup by minute has the same edges as one query of all spans, in whatever order and however late they arrive."""

import random
import time

import anyio
import pytest
from opentelemetry.proto.trace.v1.trace_pb2 import Span
from spanhouse_query.service_map.rollup import PROGRESS_SQL
from spanhouse_storage import StoreUnavailable

from tests.collector.minute_rollups import (
    MINUTE,
    assert_complete,
    create_rollup,
    edges_with_calls,
    internal_parent_and_child,
    minutes_ago,
    roll_up,
    serialized,
)
from tests.support.call_graphs import DIRECT_MESSAGE, call_graph, segments
from tests.support.edge_rollup_rows import MINUTE_ROWS
from tests.support.effort import examples
from tests.support.spans import (
    CLIENT,
    CONSUMER,
    MILLISECOND,
    PRODUCER,
    SECOND,
    SERVER,
    segment,
    span,
)

pytestmark = [pytest.mark.slow, pytest.mark.anyio]


@pytest.fixture
def store(open_shared_store):
    """Return an empty store, because each new rollup would compute the minutes of earlier tests again."""
    with open_shared_store() as store:
        yield store


@pytest.fixture
def insert(store, tmp_path):
    """Return a function that inserts serialized requests of a tenant."""

    def insert_segment(tenant, *bodies):
        path = tmp_path / f"{tenant}-{time.monotonic_ns()}.frames"
        path.write_bytes(segment(bodies, tenant=tenant))
        store.insert_segment(path, path.stem)

    return insert_segment


async def test_edges_equal_those_of_one_query(store, insert):
    rnd = random.Random(3)
    rollup = create_rollup(store)
    spans = [sent for _ in range(5) for sent in call_graph(rnd)]
    for bodies in segments(rnd, spans):
        insert("steps", *bodies)
        if rnd.random() < 0.5:
            await rollup.step()
    await rollup.step()
    await assert_complete(store, "steps")


@pytest.mark.not_on_cluster
async def test_queries_do_not_take_a_minute_that_waits_for_spans_for_an_empty_one(store, insert):
    rollup, start = create_rollup(store), minutes_ago(5)
    insert("lagging", *(serialized(service, span(kind=SERVER, start=start)) for service in ("web", "cart")))
    store.command("CREATE TABLE lagging ENGINE = Log AS SELECT * FROM spans_v2 WHERE service = 'cart'")
    store.command("DELETE FROM spans_v2 WHERE service = 'cart'")

    for each in (rollup, rollup, create_rollup(store)):
        await each.step()
        assert store.rows(PROGRESS_SQL)[0]["settled"] == start // SECOND

    store.command("INSERT INTO spans_v2 SELECT * FROM lagging")
    store.command("DROP TABLE lagging")
    await rollup.step()
    assert store.rows(PROGRESS_SQL)[0]["settled"] > start // SECOND + 120


async def test_minute_is_computed_again_only_after_new_spans(store, insert):
    rollup = create_rollup(store)
    await rollup.step()
    start = minutes_ago(10)
    client_span = span("call", kind=CLIENT, start=start)
    server_span = span("work", kind=SERVER, parent=client_span, start=start + 2 * MINUTE)
    client_minute, server_minute = start // SECOND, start // SECOND + 120

    insert("once", serialized("web", client_span))
    assert await roll_up(rollup, "once") == [client_minute]
    assert await roll_up(rollup, "once") == []

    insert("once", serialized("cart", server_span))
    assert await roll_up(rollup, "once") == [client_minute, server_minute]
    assert await roll_up(rollup, "once") == []
    await assert_complete(store, "once")


@pytest.mark.parametrize("order", [1, -1])
async def test_link_to_another_trace_changes_its_minute(store, insert, order):
    tenant, start = f"link-{order}", minutes_ago(10)
    producer = span("send", kind=PRODUCER, start=start, attributes=DIRECT_MESSAGE)
    consumer = span("process", kind=CONSUMER, start=start + 2 * MINUTE)
    consumer.links.append(Span.Link(trace_id=producer.trace_id, span_id=producer.span_id))
    first, second = [serialized("web", producer), serialized("mail", consumer)][::order]
    rollup = create_rollup(store)

    insert(tenant, first)
    await rollup.step()
    insert(tenant, second)

    assert await roll_up(rollup, tenant) == [start // SECOND, start // SECOND + 120]
    assert [(edge["client"], edge["server"]) for edge in edges_with_calls(store, tenant)] == [("web", "mail")]


async def test_other_calls_of_a_long_trace_are_not_computed_again(store, insert):
    rollup, start = create_rollup(store), minutes_ago(10)
    root = span(kind=SERVER, start=start)
    insert("long", serialized("web", root))
    await rollup.step()
    insert("long", serialized("web", span(kind=CLIENT, parent=root, start=start + MINUTE)))
    assert await roll_up(rollup, "long") == [start // SECOND + 60]


async def test_search_waits_while_many_spans_arrive_and_no_minute_is_due(store, insert, monkeypatch):
    monkeypatch.setattr("spanhouse_collector.edges.rollup._MANY_SPANS", 1)
    start = minutes_ago(10)
    rollup = create_rollup(store, settle=time.time() - start // SECOND - 60)
    client_span = span(kind=CLIENT, start=start)
    insert("many", serialized("web", client_span))
    await rollup.step()
    insert("many", serialized("cart", *(span(kind=SERVER, parent=client_span, start=start + 5 * MINUTE) for _ in "12")))

    assert await roll_up(rollup, "many") == []
    assert rollup.is_due() != store.is_embedded
    with monkeypatch.context() as patch:
        patch.setattr("spanhouse_collector.edges.rollup.unix_milliseconds", lambda: int(time.time() + 60) * 1000)
        assert rollup.is_due()
    assert await roll_up(rollup, "many") == [start // SECOND]


@pytest.mark.parametrize("earlier", [1, 5])
async def test_busy_minute_finds_callers_in_earlier_minutes(store, insert, monkeypatch, earlier):
    monkeypatch.setattr("spanhouse_calls.reading._BUSY_MINUTE_SPANS", 0)
    tenant, start = f"busy-{earlier}", minutes_ago(10)
    client_span = span(kind=CLIENT, start=start - earlier * MINUTE)
    rollup = create_rollup(store)
    insert(tenant, serialized("web", client_span))
    await rollup.step()
    insert(tenant, serialized("cart", span(kind=SERVER, parent=client_span, start=start)))
    await rollup.step()
    insert(tenant, serialized("cart", span(kind=SERVER, parent=client_span, start=start)))

    assert start // SECOND in await roll_up(rollup, tenant)
    assert [(row["client"], row["server"]) for row in edges_with_calls(store, tenant)] == [("web", "cart")]


async def test_current_minute_is_not_computed(store, insert):
    rollup = create_rollup(store)
    await rollup.step()
    insert("current", serialized("web", span(kind=SERVER)))
    assert await roll_up(rollup, "current") == []
    assert store.rows(MINUTE_ROWS, {"tenant": "current"}) == []


@pytest.mark.parametrize("age", [6, 40])
async def test_internal_parent_may_arrive_after_its_child(store, insert, age):
    tenant = f"late-{age}"
    rollup = create_rollup(store, recheck=0.0)
    parent, child = internal_parent_and_child(minutes_ago(age))
    insert(tenant, serialized("stock", child))
    await rollup.step()
    insert(tenant, serialized("web", parent))
    await rollup.step()
    (edge,) = edges_with_calls(store, tenant)
    assert (edge["client"], edge["server"], edge["connection"], edge["found"]) == ("web", "stock", "rpc", 1)


async def test_internal_parent_may_arrive_while_the_collector_is_stopped(store, insert):
    start = minutes_ago(50)
    parent, child = internal_parent_and_child(start)
    insert("stopped", serialized("stock", child))
    await create_rollup(store).step()
    insert("stopped", serialized("web", parent))
    # Pretend that the last step was 49 minutes ago, just after the child arrived.
    store.command("ALTER TABLE arrivals UPDATE stored = minute WHERE tenant = 'stopped' SETTINGS mutations_sync = 1")
    store.command(
        "INSERT INTO edge_progress (watermark, settled, version) "
        "SELECT fromUnixTimestamp64Milli({at:Int64}, 'UTC'), max(settled), max(version) + 1 "
        "FROM edge_progress",
        {"at": start // MILLISECOND + 60_000},
    )

    restarted = create_rollup(store, recheck=0.0)
    await restarted.step()
    await restarted.step()

    (edge,) = edges_with_calls(store, "stopped")
    assert (edge["client"], edge["server"], edge["found"]) == ("web", "stock", 1)


async def test_failed_step_is_retried_and_logged_once(store, insert, monkeypatch, caplog):
    rollup = create_rollup(store, every=0.01)
    insert("retry", serialized("web", span(kind=SERVER, start=minutes_ago(5))))
    query_rows, failures = store.queries.rows, iter([RuntimeError("first"), RuntimeError("second")])

    async def fail_twice(*args, **kwargs):
        if error := next(failures, None):
            raise error
        return await query_rows(*args, **kwargs)

    monkeypatch.setattr(store.queries, "rows", fail_twice)
    async with anyio.create_task_group() as tasks:
        tasks.start_soon(rollup.run)
        while not store.rows(MINUTE_ROWS, {"tenant": "retry"}):
            await anyio.sleep(0.02)
        rollup.stop()
    assert caplog.text.count("retrying") == 1


class ProcessKilled(StoreUnavailable):
    pass


async def test_interrupted_steps_lose_and_repeat_nothing(store, insert, monkeypatch):
    rnd = random.Random(8)
    spans = [sent for _ in range(8) for sent in call_graph(rnd, minutes=2, skew=1)]
    remaining_segments = list(segments(rnd, spans))
    interruptions = remaining_calls = 0

    def count_down():
        nonlocal remaining_calls
        remaining_calls -= 1
        if remaining_calls < 0:
            raise ProcessKilled

    def interrupt(name, *, also_after=False):
        call = getattr(store.queries, name)

        async def interruptible(*args, **kwargs):
            count_down()
            result = await call(*args, **kwargs)
            if also_after:
                count_down()
            return result

        monkeypatch.setattr(store.queries, name, interruptible)

    interrupt("rows")
    interrupt("raw")
    interrupt("execute", also_after=True)
    interrupt("insert", also_after=True)
    while interruptions < examples(120):
        if remaining_segments and rnd.random() < 0.5:
            insert("killed", *remaining_segments.pop())
        remaining_calls = rnd.randrange(14)
        try:
            await create_rollup(store).step()
        except ProcessKilled:
            interruptions += 1
    for bodies in remaining_segments:
        insert("killed", *bodies)
    monkeypatch.undo()
    await create_rollup(store).step()
    await assert_complete(store, "killed")
