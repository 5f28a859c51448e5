import asyncio

import pytest
from spanhouse_collector import query_activity
from spanhouse_collector.query_activity import QueryActivity

from tests.collector.traces import request_body
from tests.support.clock import Clock

pytestmark = pytest.mark.anyio


@pytest.fixture
def clock():
    return Clock()


async def do_nothing(_signals):
    pass


async def run_query(activity):
    async with activity.track_query(["traces"]):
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
            await running.wait_for_spans(2)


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
async def test_wait_in_vain_for_one_signal_stores_the_open_segments_of_the_others(start, monkeypatch):
    monkeypatch.setattr(query_activity, "_EAGER_SECONDS", 0.0)
    monkeypatch.setattr(query_activity, "_CATCH_UP_SECONDS", 0.0)
    async with start(segment_age=0.05, unread_age=600) as running:
        await running.export(request_body("first"))
        await asyncio.sleep(0.1)  # until the writer sleeps
        monkeypatch.setattr(query_activity, "_EAGER_SECONDS", 600.0)
        async with running.collector.track_query(["logs"]):
            pass
        await running.wait_for_spans(1)


async def test_segments_collect_longer_unless_their_signal_is_being_read(clock):
    activity = QueryActivity(do_nothing, 10.0, clock)
    assert activity.segment_age("traces", 1.0) == 1.0
    clock.now += 61
    assert activity.segment_age("traces", 1.0) == 10.0
    assert activity.segment_age("traces", 20.0) == 20.0
    async with activity.track_query(["traces"]):
        assert activity.segment_age("traces", 1.0) == 1.0
        assert activity.segment_age("logs", 1.0) == 10.0
    assert activity.segment_age("traces", 1.0) == 10.0


async def test_each_query_waits_for_its_signals_and_jobs_at_most_every_five_seconds(clock):
    waits = []

    async def catch_up(signals):
        waits.append(signals)

    activity = QueryActivity(catch_up, 10.0, clock)
    clock.now += 61
    await run_query(activity)
    await run_query(activity)
    await activity.store_recent_data(["metrics"])
    await activity.store_recent_data(["metrics"])
    await activity.store_recent_data(["metrics", "logs"])
    clock.now += 5
    await activity.store_recent_data(["metrics"])
    assert waits == [["traces"], ["traces"], ["metrics"], ["logs"], ["metrics"]]


async def test_after_a_wait_in_vain_data_is_stored_without_readers_and_queries_do_not_wait(clock, monkeypatch):
    monkeypatch.setattr(query_activity, "_CATCH_UP_SECONDS", 0.05)
    activity = QueryActivity(lambda _signals: asyncio.Event().wait(), 10.0, clock)
    clock.now += 61
    await asyncio.gather(run_query(activity), run_query(activity))
    monkeypatch.setattr(query_activity, "_CATCH_UP_SECONDS", 3600.0)
    await run_query(activity)
    assert activity.segment_age("logs", 1.0) == 1.0
    clock.now += 61
    assert activity.segment_age("logs", 1.0) == 10.0


def test_segments_never_collect_longer_if_other_processes_answer_queries(clock):
    activity = QueryActivity(do_nothing, None, clock)
    clock.now += 1000
    assert activity.segment_age("traces", 1.0) == 1.0


def test_open_page_gets_steady_data_every_five_seconds_and_data_after_a_pause_soon(clock):
    activity = QueryActivity(do_nothing, 10.0, clock)
    with activity.track_page():
        assert activity.segment_age("traces", 1.0) == 1.0
        clock.now += 61
        assert [activity.segment_age("traces", 1.0, pause) for pause in (0.0, 2.0, 30.0)] == [5.0, 3.0, 1.0]
        assert activity.segment_age("traces", 20.0) == 20.0
    assert activity.segment_age("traces", 1.0, 30.0) == 10.0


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
            await running.export(request_body("second"))
            await asyncio.sleep(0.5)  # ten times the age
            assert running.count_new_spans() == 1
