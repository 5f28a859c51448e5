import asyncio
import time

import pytest
from spanhouse_collector import pipeline, query_activity
from spanhouse_collector.query_activity import QueryActivity
from spanhouse_runtime.unstored_data import Need, Unstored

from tests.collector.traces import request_body
from tests.support.clock import Clock
from tests.support.spans import SECOND, request, span

pytestmark = pytest.mark.anyio


@pytest.fixture
def clock():
    return Clock()


@pytest.fixture(autouse=True)
def no_eager_inserts(request, monkeypatch):
    if "start" in request.fixturenames:
        monkeypatch.setattr(query_activity, "_EAGER_SECONDS", 0.0)
        monkeypatch.setattr(pipeline, "_BACKLOG_SECONDS", 3600)


async def do_nothing(*_):
    return Unstored()


async def count_after_wait(running, signals=("traces",), **need):
    await running.collector.store_for_query(Need(signals, **need), 3600)
    return running.count_new_spans()


@pytest.mark.slow
@pytest.mark.parametrize("unread_age", [600, None])
async def test_query_finds_all_acknowledged_data_of_its_signals(start, unread_age):
    async with start(segment_age=600, unread_age=unread_age) as running:
        await running.export(request_body("first"))
        assert await count_after_wait(running, ["logs", "metrics"]) == 0
        assert await count_after_wait(running) == 1
        asked_at = time.monotonic()
        await running.export(request_body("second"))
        assert await count_after_wait(running, asked_at=asked_at) == 1  # a slow query causes no further insert
        assert await count_after_wait(running) == 2


@pytest.mark.slow
async def test_query_for_a_trace_waits_only_if_the_log_has_a_span_of_it(start):
    root = span()
    async with start(segment_age=600, unread_age=600) as running:

        async def export_and_count(item):
            await running.export(request({"web": [item]}).SerializeToString())
            return await count_after_wait(running, trace_ids=[root.trace_id])

        assert await export_and_count(root) == 1
        assert await export_and_count(span("of another trace")) == 1
        assert await export_and_count(span("late", parent=root)) == 3


@pytest.mark.slow
async def test_query_waits_only_for_spans_of_its_tenant_and_time(start):
    now = time.time_ns()
    async with start(segment_age=1, unread_age=600) as running:
        await running.export(request({"web": [span(start=now - SECOND)]}).SerializeToString())
        assert await count_after_wait(running, tenant="other") == 0
        assert await count_after_wait(running, until=now - SECOND) == 0
        await running.export(request({"web": [span("late", start=now - 100 * SECOND)]}).SerializeToString())
        assert await count_after_wait(running, until=now - 100 * SECOND) == 0
        assert await count_after_wait(running, until=now - 99 * SECOND) == 2


@pytest.mark.slow
async def test_first_query_waits_for_a_segment_that_has_to_be_rewritten(start):
    not_canonical = b"\x08\x00" + request_body()
    async with start(segment_age=0.05, unread_age=600) as running:
        assert (await running.post(not_canonical)).status_code == 200
        assert await count_after_wait(running) == 1


@pytest.mark.slow
async def test_backlog_is_reported_to_its_tenant_only_and_an_old_one_without_a_wait(start, monkeypatch):
    async with start(segment_age=0.05, unread_age=600) as running:
        store_for_query, need = running.collector.store_for_query, Need(["traces"], "default")
        async with running.collector.hold_inserts():
            before = time.time_ns()
            await running.export(request_body())
            without_wait = await store_for_query(need, 0)
            assert (without_wait.since >= before, without_wait.is_overdue) == (True, False)
            overdue = without_wait._replace(is_overdue=True)
            assert await store_for_query(need, 0.01) == overdue
            assert await store_for_query(Need(["traces"], "other"), 3600) == Unstored()
            await running.collector.store_recent_data(tenant="other")

            await running.collector.seal()
            monkeypatch.setattr(pipeline, "_BACKLOG_SECONDS", 0)
            assert await store_for_query(need, 3600) == await store_for_query(need, 0) == overdue
        await running.wait_for_spans(1)


@pytest.mark.slow
async def test_job_leaves_the_newest_data_alone(start, monkeypatch):
    monkeypatch.setattr(query_activity, "_JOB_WAIT_SECONDS", 3600)
    async with start(segment_age=0, unread_age=600) as running:
        await running.export(request_body())
        for min_age, count in ((3600, 0), (0, 1)):
            monkeypatch.setattr(query_activity, "_JOB_MIN_AGE", min_age)
            await running.collector.store_recent_data(tenant="default")
            assert running.count_new_spans() == count


async def find_waits(clock, need, gaps):
    """Return whether a query would wait after each arrival of spans of `shop`. gaps: the seconds before these."""
    waits = []

    async def catch_up(_signal, _need, seconds, _min_age):
        waits.append(seconds > 0)
        return Unstored()

    activity = QueryActivity(catch_up, 10.0, clock)
    for gap in gaps:
        clock.now += gap
        activity.record_arrival("traces", "shop")
        await activity.store_for_query(need, 1)
    return waits


async def test_only_a_live_query_skips_a_steady_flow_of_its_tenant(clock):
    gaps, need = (61, 10, 10, 10, 5, 11, 5), Need(["traces"], "shop", is_live=True)
    assert await find_waits(clock, need, gaps) == [True, True, True, False, False, True, True]
    assert all(await find_waits(clock, need._replace(is_live=False), gaps))
    assert all(await find_waits(clock, need._replace(tenant="other"), gaps))


async def test_live_query_waits_in_the_first_minute_only_for_a_trace(clock):
    need = Need(["traces"], "shop", is_live=True)
    assert await find_waits(clock, need, [0]) == [False]
    assert await find_waits(clock, need._replace(trace_ids=[b"id"]), [0]) == [True]


async def test_segments_collect_longer_after_the_first_minute(clock):
    activity = QueryActivity(do_nothing, 10.0, clock)
    assert activity.segment_age("traces", 1.0) == 1.0
    clock.now += 61
    assert activity.segment_age("traces", 1.0) == 10.0
    assert activity.segment_age("traces", 20.0) == 20.0


async def test_signal_is_unread_a_minute_after_a_query_has_waited_for_it(clock):
    async def find_data(*_):
        return Unstored(was_found=True)

    activity = QueryActivity(find_data, 10.0, clock)
    assert not activity.is_unread("traces")
    clock.now += 61
    await activity.store_for_job(["logs"], None)
    await activity.store_for_query(Need(["traces"]), 1)
    assert [activity.is_unread(signal) for signal in ("traces", "logs")] == [False, True]
    clock.now += 61
    assert activity.is_unread("traces")


def test_segments_never_collect_longer_if_other_processes_answer_queries(clock):
    activity = QueryActivity(do_nothing, None, clock)
    clock.now += 1000
    assert activity.segment_age("traces", 1.0) == 1.0


@pytest.mark.parametrize(("signal", "ages"), [("traces", [16.0, 14.0, 1.0]), ("logs", [5.0, 3.0, 1.0])])
def test_open_page_gets_steady_data_at_intervals_and_data_after_a_pause_soon(clock, signal, ages):
    activity = QueryActivity(do_nothing, 30.0, clock)
    with activity.track_page():
        assert activity.segment_age(signal, 1.0) == 1.0
        clock.now += 61
        assert [activity.segment_age(signal, 1.0, pause) for pause in (0.0, 2.0, 6.0)] == ages
        assert activity.segment_age(signal, 20.0) == 20.0
    assert activity.segment_age(signal, 1.0, 30.0) == 30.0


@pytest.mark.slow
async def test_open_page_determines_when_segments_are_stored(start, monkeypatch):
    monkeypatch.setattr(query_activity, "_PAGE_SECONDS", 0.0)
    async with start(segment_age=0.05, unread_age=600) as running:
        with running.collector.track_page():
            await running.export(request_body("first"))
            await running.wait_for_empty_log()
            assert (running.count_new_spans(), running.collector.count_inserts()) == (1, 1)
            monkeypatch.setattr(query_activity, "_PAGE_SECONDS", 600.0)
            monkeypatch.setattr(query_activity, "_PAGE_SECONDS_OF_STEADY_SPANS", 600.0)
            await running.export(request_body("second"))
            await asyncio.sleep(0.5)  # ten times the age
            assert running.count_new_spans() == 1
