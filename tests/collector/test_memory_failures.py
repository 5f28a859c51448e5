"""A segment that exceeds ClickHouse's memory limit waits behind all others, and does not block them."""

import threading

import pytest
from anyio import to_thread
from spanhouse_collector.exporter import exporter
from spanhouse_storage import StoreUnavailable

from tests.collector.fault_injection import record_inserts
from tests.collector.traces import request_body, write_segment
from tests.support.polling import MAX_SECONDS
from tests.support.spans import segment

pytestmark = [pytest.mark.slow, pytest.mark.anyio]

LARGE_TOKEN = "00000000000000000001-aaaaaaaa"


class MemoryLimitExceeded(StoreUnavailable):
    code = 241


@pytest.fixture
def inserts(monkeypatch):
    """Return the tokens of all inserts, of which the one with the large segment fails."""

    def fail_large_segment(_, token):
        if token.startswith(LARGE_TOKEN):
            raise MemoryLimitExceeded("too little")

    return record_inserts(monkeypatch, fail_large_segment)


async def test_other_segments_are_stored_before_a_retry(start, data, inserts):
    tokens = [LARGE_TOKEN, *(f"0000000000000000000{number}-bbbbbbbb" for number in range(2, 8))]
    for token in tokens:
        write_segment(data, segment([request_body()]), token)
    async with start() as running:
        await running.wait_for_spans(len(tokens) - 1)
        assert inserts[: len(tokens)] == tokens
        await running.wait_for_empty_log()
        assert running.status["quarantined"] == 1


async def test_new_segment_ends_the_pause_before_a_retry(start, data, inserts, monkeypatch):
    monkeypatch.setattr(exporter, "_INITIAL_DELAY", 120.0)
    write_segment(data, segment([request_body()]), LARGE_TOKEN)
    async with start(segment_age=0.1) as running:
        assert (await running.post(request_body())).status_code == 200
        await running.wait_for_spans(1)
    assert inserts[0] == LARGE_TOKEN


async def test_rewritten_segment_that_exceeds_the_limit_waits_too(start, data, monkeypatch):
    was_attempted = threading.Event()

    def fail_rewritten_segment(_, token):
        if token.endswith("-r"):
            was_attempted.set()
            raise MemoryLimitExceeded("too little")

    record_inserts(monkeypatch, fail_rewritten_segment)
    not_canonical = b"\x08\x00\x13\x14" + request_body()  # a wrong wire type, and a group
    write_segment(data, segment([not_canonical]), LARGE_TOKEN)  # an earlier release has accepted it as it is
    async with start(segment_age=0.1) as running:
        assert await to_thread.run_sync(was_attempted.wait, MAX_SECONDS)
        assert (await running.post(request_body())).status_code == 200
        await running.wait_for_spans(1)
        await running.wait_for_empty_log()
        assert running.status["quarantined"] == 1
