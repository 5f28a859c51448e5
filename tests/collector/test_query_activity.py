import asyncio
import time
from functools import partial

import pytest
from spanhouse_collector import query_activity
from spanhouse_collector.query_activity import Need, QueryActivity

from tests.collector.traces import request_body
from tests.support.clock import Clock
from tests.support.spans import SECOND, request, span

pytestmark = pytest.mark.anyio


@pytest.fixture
def clock():
    return Clock()


async def do_nothing(_signals, _seconds, _need):
    pass


def start_steady_flow(clock):
    """Return an activity in which `shop` sends spans steadily, and the list that gets the needs of its queries."""
    needs = []

    async def catch_up(_signals, _seconds, need):
        needs.append(need)

    activity = QueryActivity(catch_up, 10.0, clock)
    for _ in range(5):
        clock.now += 10
        activity.record_arrival("traces", "shop")
    return activity, needs


async def run_query(activity):
    async with activity.track_query(["traces"], Need()):
        pass


@pytest.mark.slow
async def test_first_query_finds_all_acknowledged_data(start, monkeypatch):
    monkeypatch.setattr(query_activity, "_EAGER_SECONDS", 0.0)
    monkeypatch.setattr(query_activity, "_CATCH_UP_SECONDS", 60.0)
    async with start(segment_age=0.05, unread_age=60) as running:
        await running.export(request_body("first"))
        await asyncio.sleep(0.5)  # ten times the age
        async with running.collector.track_query(["logs", "metrics"]):
            assert running.count_new_spans() == 0
        async with running.collector.track_query():
            assert running.count_new_spans() == 1
            await running.export(request_body("second"))
            await asyncio.sleep(0.5)
            assert running.count_new_spans() == 1  # a slow query causes no further insert


@pytest.mark.slow
async def test_query_for_a_trace_waits_only_if_the_log_has_a_span_of_it(start, monkeypatch):
    monkeypatch.setattr(query_activity, "_EAGER_SECONDS", 0.0)
    monkeypatch.setattr(query_activity, "_CATCH_UP_SECONDS", 60.0)
    root = span()
    async with start(segment_age=600, unread_age=600) as running:

        async def export_and_count(item):
            await running.export(request({"web": [item]}).SerializeToString())
            async with running.collector.track_query(["traces"], [root.trace_id]):
                return running.count_new_spans()

        assert await export_and_count(root) == 1
        assert await export_and_count(span("of another trace")) == 1
        assert await export_and_count(span("late", parent=root)) == 3


@pytest.mark.slow
async def test_query_waits_only_for_spans_of_its_tenant_and_time(start, monkeypatch):
    monkeypatch.setattr(query_activity, "_EAGER_SECONDS", 0.0)
    monkeypatch.setattr(query_activity, "_CATCH_UP_SECONDS", 60.0)
    now = time.time_ns()
    async with start(segment_age=1, unread_age=600) as running:

        async def count(**need):
            async with running.collector.track_query(["traces"], **need):
                return running.count_new_spans()

        await running.export(request({"web": [span(start=now - SECOND)]}).SerializeToString())
        assert await count(tenant="other") == await count(until=now - SECOND) == 0
        await running.export(request({"web": [span("late", start=now - 100 * SECOND)]}).SerializeToString())
        assert await count(until=now - 100 * SECOND) == 0
        assert await count(until=now - 99 * SECOND) == 2


@pytest.mark.slow
async def test_first_query_waits_for_a_segment_that_has_to_be_rewritten(start, monkeypatch):
    monkeypatch.setattr(query_activity, "_EAGER_SECONDS", 0.0)
    monkeypatch.setattr(query_activity, "_CATCH_UP_SECONDS", 60.0)
    not_canonical = b"\x08\x00" + request_body()
    async with start(segment_age=0.05, unread_age=60) as running:
        assert (await running.post(not_canonical)).status_code == 200
        await asyncio.sleep(0.1)  # longer than segment_age
        async with running.collector.track_query():
            assert running.count_new_spans() == 1


@pytest.mark.slow
async def test_backlog_delays_only_the_first_queries_and_causes_no_further_inserts(start, monkeypatch):
    monkeypatch.setattr("spanhouse_collector.write_ahead_log.log._BACKLOG_SECONDS", 1.0)
    monkeypatch.setattr(query_activity, "_EAGER_SECONDS", 0.0)
    async with start(segment_age=0.05, unread_age=600) as running:
        async with running.collector.hold_inserts():
            await running.export(request_body("first"))
            await asyncio.sleep(0.1)
            async with asyncio.timeout(100):  # half of the time that waits of two seconds would take
                for _ in range(100):
                    async with running.collector.track_query():
                        pass
        await running.wait_for_spans(1)
        await running.export(request_body("second"))
        await asyncio.sleep(1.5)  # longer than the writer sleeps
        assert running.count_new_spans() == 1


async def test_signal_is_steady_after_half_a_minute_without_a_gap(clock):
    activity = QueryActivity(do_nothing, 10.0, clock)
    is_steady = []
    for gap in (0, 10, 10, 10, 5, 11, 5):
        clock.now += gap
        activity.record_arrival("traces", "shop")
        is_steady.append(activity.steady_signals() == {"traces"})
    assert is_steady == [False, False, False, True, True, False, False]


async def test_segments_collect_longer_after_the_first_minute(clock):
    activity = QueryActivity(do_nothing, 10.0, clock)
    assert activity.segment_age("traces", 1.0) == 1.0
    clock.now += 61
    assert activity.segment_age("traces", 1.0) == 10.0
    assert activity.segment_age("traces", 20.0) == 20.0


async def test_each_query_waits_for_its_signals_and_jobs_at_most_every_five_seconds(clock):
    waits = []

    async def catch_up(signals, seconds, _need):
        waits.append((*signals, seconds))

    activity = QueryActivity(catch_up, 10.0, clock)
    clock.now += 61
    await run_query(activity)
    await run_query(activity)
    await activity.store_recent_data(["metrics"])
    await activity.store_recent_data(["metrics"])
    await activity.store_recent_data(["metrics", "logs"])
    clock.now += 5
    await activity.store_recent_data(["metrics"])
    assert waits == [("traces", 2), ("traces", 2), ("metrics", 10), ("logs", 10), ("metrics", 10)]


async def test_page_waits_in_the_first_minute_only_for_a_trace(clock):
    needs = []

    async def catch_up(_signals, _seconds, need):
        needs.append(need)

    track = partial(QueryActivity(catch_up, 10.0, clock).track_query, ["traces"], is_live=True)
    async with track(Need()), track(Need([b"id"])):
        assert needs == [Need([b"id"])]


@pytest.mark.parametrize(
    ("need", "newest"),
    [
        (Need(), {"logs"}),
        (Need(tenant="shop"), {"logs"}),
        (Need(tenant="shop", until=1), {"logs", "traces"}),
        (Need(tenant="shop", range_end=1), {"logs", "traces"}),
        (Need(tenant="quiet"), {"logs", "traces"}),
    ],
)
async def test_newest_data_of_a_tenants_steady_flow_is_stored_only_for_a_range_in_the_past(clock, need, newest):
    activity, needs = start_steady_flow(clock)
    activity.record_arrival("traces", "quiet")

    async with activity.track_query(["traces", "logs"], need):
        assert [set(need.newest) for need in needs] == [newest]


@pytest.mark.parametrize(("tenant", "until"), [("shop", 1), ("quiet", 1 << 62)])
async def test_steady_flow_is_not_stored_for_the_time_by_which_a_rollup_widens_a_range(clock, tenant, until):
    activity, needs = start_steady_flow(clock)

    async with activity.track_query(["traces"], Need(tenant=tenant, until=1 << 62, range_end=1)):
        assert [(need.until, set(need.newest)) for need in needs] == [(until, {"traces"})]


async def test_job_waits_for_the_insert_that_another_one_has_begun(clock):
    is_stored = asyncio.Event()
    activity = QueryActivity(
        lambda signals, *_: is_stored.wait() if "traces" in signals else asyncio.sleep(0), 10.0, clock
    )
    clock.now += 61
    jobs = [asyncio.create_task(activity.store_recent_data(["traces"])) for _ in range(2)]

    done, _ = await asyncio.wait(jobs, timeout=0.01)

    assert not done
    await activity.store_recent_data(["logs"])  # another signal does not wait
    is_stored.set()
    await asyncio.gather(*jobs)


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
    monkeypatch.setattr(query_activity, "_EAGER_SECONDS", 0.0)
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
