"""Segments that ClickHouse may no longer recognize are not stored twice, and retries use the same segments."""

import json
from contextlib import closing

import pytest
from spanhouse_collector.exporter.deduplication_window import MAX_SAFE_SEGMENTS, MAX_SEGMENTS, DeduplicationWindow
from spanhouse_collector.exporter.partial_inserts import may_have_forgotten
from spanhouse_collector.signals import TRACES
from spanhouse_collector.write_ahead_log import Segment
from spanhouse_storage import StoreConfig, StoreUnavailable, open_store

from tests.collector.fault_injection import record_inserts
from tests.collector.traces import request_body, write_segment
from tests.support.spans import segment

pytestmark = pytest.mark.anyio


def write_events(data, stored_segments, *, attempted_token=None, signal="traces"):
    """Write the events of an earlier process: an attempt, and then this number of stored segments."""
    state_directory = data.log / f"{signal}.state"
    state_directory.mkdir(parents=True, exist_ok=True)
    events = [f"{number:020d}-bbbbbbbb" for number in range(10, 10 + stored_segments)]
    if attempted_token:
        events.insert(0, f"?{attempted_token}")
    (state_directory / "stored").write_text("\n".join([*events, ""]))


@pytest.fixture
def directory(tmp_path):
    path = tmp_path / "log" / "traces"
    path.mkdir(parents=True)
    return path


def open_window(directory):
    window = DeduplicationWindow(directory.parent)
    window.open()
    return window


def segment_number(directory, number):
    return Segment(directory / f"{number:020d}-cccccccc.frames", 0, 0)


def store_segments(window, directory, numbers):
    for number in numbers:
        stored_segment = segment_number(directory, number)
        stored_segment.path.touch()
        window.record_attempt(stored_segment)
        window.remove_stored(stored_segment)


@pytest.mark.slow
def test_segments_stored_since_the_first_attempt_are_counted_across_restarts(directory):
    window = open_window(directory)
    assert window.record_attempt(segment_number(directory, 5000)) == 0
    store_segments(window, directory, range(1, 991))
    assert window.record_attempt(segment_number(directory, 6000)) == 0
    store_segments(window, directory, range(991, 1001))
    window.close()
    for _ in range(2):
        window = open_window(directory)
        assert window.record_attempt(segment_number(directory, 6000)) == 10
        assert window.record_attempt(segment_number(directory, 5000)) == MAX_SEGMENTS
        assert window.record_attempt(segment_number(directory, 998)) == 2
        window.close()
    assert list(directory.iterdir()) == []
    assert len((directory.parent / "stored").read_text().splitlines()) == MAX_SEGMENTS + 2


def test_older_segments_stored_after_an_attempt_are_counted(directory):
    window = open_window(directory)
    newest = segment_number(directory, 9999)
    window.record_attempt(newest)
    store_segments(window, directory, range(1, MAX_SAFE_SEGMENTS + 1))
    assert window.record_attempt(newest) == MAX_SAFE_SEGMENTS
    window.close()


def test_discarded_attempt_is_removed_from_the_file(directory):
    window = open_window(directory)
    window.record_attempt(segment_number(directory, 1))
    window.discard(segment_number(directory, 1))
    window.close()
    open_window(directory).close()
    assert (directory.parent / "stored").read_text() == ""


@pytest.mark.slow
@pytest.mark.parametrize("token", ["00000000000000000001-aaaaaaaa", "00000000000000009999-aaaaaaaa"])
async def test_stored_segment_beyond_the_window_is_quarantined(start, store, data, caplog, token):
    original = write_segment(data, segment([request_body(), request_body()]), token)
    store.insert_segment(original.path, f"forgotten {token}")
    write_events(data, MAX_SAFE_SEGMENTS, attempted_token=token)
    async with start() as running:
        await running.wait_for_empty_log()
        assert (running.count_new_spans(), running.status["quarantined"]) == (0, 1 + 1)
    assert "ClickHouse may store it again" in caplog.text
    (path,) = (data.quarantine / "traces").glob("*.frames")
    assert json.loads(path.with_suffix(".json").read_text())["kind"] == "partial"


@pytest.mark.slow
async def test_segment_beyond_the_window_that_was_never_stored_is_stored(start, data):
    token = "00000000000000000001-aaaaaaaa"
    write_segment(data, segment([request_body(), request_body()]), token)
    write_events(data, MAX_SEGMENTS, attempted_token=token)
    async with start() as running:
        await running.wait_for_spans(2)
        await running.wait_for_empty_log()
        assert running.status["quarantined"] == 0


@pytest.mark.slow
async def test_segment_without_an_attempt_is_stored_even_if_its_spans_exist(start, store, data):
    original = write_segment(data, segment([request_body(), request_body()]), "00000000000000000003-eeeeeeee")
    store.insert_segment(original.path, "sent again by somebody")
    write_events(data, MAX_SEGMENTS)
    async with start() as running:
        await running.wait_for_spans(2)
        await running.wait_for_empty_log()
        assert running.status["quarantined"] == 0


@pytest.mark.slow
async def test_clickhouse_recognizes_a_segment_within_the_window(start, store, data):
    original = write_segment(data, segment([request_body()]), "00000000000000000002-dddddddd")
    store.insert_segment(original.path, original.token)
    write_events(data, MAX_SAFE_SEGMENTS - 1, attempted_token=original.token)
    async with start() as running:
        await running.wait_for_empty_log()
        assert (running.count_new_spans(), running.status["quarantined"]) == (0, 0)


@pytest.mark.slow
async def test_restart_with_another_configuration_retries_the_same_segments(start, data, monkeypatch):
    attempts = []

    def fail_insert(path, token):
        attempts[-1][token] = path.read_bytes()
        raise StoreUnavailable("down")

    with monkeypatch.context() as patch:
        record_inserts(patch, fail_insert)
        for size, age in ((1000, 0.05), (1, 60.0), (1 << 20, 0.01)):
            attempts.append({})
            async with start(segment_bytes=size, segment_age=age) as running:
                await running.post(request_body())
                first_token = min(path.stem for path in (data.log / "traces").iterdir())
                while first_token not in attempts[-1]:
                    await running.post(request_body())
            assert len(attempts[-1]) == 1
    assert attempts[0] == attempts[1] == attempts[2]

    segments = {path.stem: path.read_bytes() for path in (data.log / "traces").iterdir()}
    inserts = {}
    record_inserts(monkeypatch, lambda path, token: inserts.update({token: path.read_bytes()}))
    async with start(segment_bytes=1) as running:
        await running.wait_for_empty_log()
    assert inserts == segments


@pytest.mark.slow
def test_single_server_may_have_forgotten_a_token_after_many_segments_of_others(migrated_clickhouse):
    with closing(open_store(StoreConfig(engine=migrated_clickhouse.config()))) as store:
        assert not may_have_forgotten(TRACES, store, 3600, None)
        store.command("INSERT INTO arrivals (minute, arrived) SELECT now(), toDateTime64(number, 9) FROM numbers(9999)")
        assert [may_have_forgotten(TRACES, store, age, None) for age in (1, 3600)] == [False, True]
