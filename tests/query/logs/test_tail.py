from __future__ import annotations

import pytest
from spanhouse_query.logs import records as records_module
from spanhouse_query.logs import tail as tail_module
from spanhouse_storage.engine.interface import LOGS

from tests.support.clock import NOW
from tests.support.logs import ERROR, logs_request, logs_segment, record, store_logs
from tests.support.spans import SECOND, span

# A record must be on the shard of its announcement, which is the first. Otherwise its second would choose the shard.
ADD_RECORD = """
INSERT INTO logs (tenant, arrived, position, ts, body) SETTINGS insert_shard_id = 1
SELECT {tenant:String}, fromUnixTimestamp64Nano({arrived:Int64}), {position:UInt32}, {now:Int64} / 1e9, {body:String}
"""
ANNOUNCE = """
INSERT INTO log_arrivals (tenant, minute, arrived, records, stored)
SELECT {tenant:String}, toStartOfMinute(fromUnixTimestamp64Nano({now:Int64})), fromUnixTimestamp64Nano({arrived:Int64}),
    {records:UInt32}, now64(3) - {age:UInt32}
"""


@pytest.fixture(autouse=True)
def long_overlap(monkeypatch):
    """Raise the limits that the clock of the database measures, so that a slow test does not reach them."""
    monkeypatch.setattr(tail_module, "_OVERLAP_MS", 60 * tail_module._OVERLAP_MS)
    monkeypatch.setattr(tail_module, "_MAX_WAIT_MS", 60 * tail_module._MAX_WAIT_MS)


class Tail:
    def __init__(self, service, tenant, **parameters):
        self._service, self._tenant, self._parameters = service, tenant, parameters

    def read(self):
        self.answer = self._service.get("/api/v1/logs/tail", self._parameters, tenant=self._tenant)
        self._parameters["cursor"] = self.answer["cursor"]
        return [log["body"] for log in self.answer["logs"]]

    def store(self, *records, received_at=None):
        store_logs(self._service.store, logs_request({"web": records}), tenant=self._tenant, received_at=received_at)

    def run(self, sql, **parameters):
        self._service.store.command(sql, {"tenant": self._tenant, "now": NOW, **parameters})


@pytest.mark.slow
def test_each_record_appears_once(service, tenant):
    tail = Tail(service, tenant)
    assert tail.read() == []

    # With trace ids, the records of a segment are on several shards.
    tail.store(*(record(f"a{number}", at=NOW, span=span()) for number in range(20)))
    assert tail.read() == [f"a{number}" for number in range(20)]
    assert tail.read() == []

    tail.store(record("same time", at=NOW), record("hour", at=NOW - 3600 * SECOND))
    tail.store(
        record("two days", at=NOW - 172_800 * SECOND), record("waited", at=NOW - 1), received_at=NOW - 90 * SECOND
    )
    assert tail.read() == ["two days", "hour", "waited", "same time"]
    assert (tail.read(), tail.answer["skipped"], tail.answer["pending"]) == ([], 0, False)


@pytest.mark.slow
def test_segment_that_reaches_its_shards_one_by_one_appears_once(service, tenant, tmp_path):
    tail, store, segment, bodies = Tail(service, tenant), service.store, tmp_path / tenant, []
    records = [record(f"{number:02}", span=span()) for number in range(40)]
    segment.write_bytes(logs_segment([logs_request({"web": records})], tenant=tenant))
    shards = store.shards.current()

    for shard, blocks in zip(shards, store.convert(segment, LOGS, len(shards)), strict=True):
        for table, block in blocks:
            store.insert_block(table, block, tenant, LOGS, shard)
            bodies += tail.read()

    assert sorted(bodies) == [f"{number:02}" for number in range(40)]


def test_records_beyond_the_limit_are_counted(service, tenant):
    tail = Tail(service, tenant, q="severity = error", limit=2)
    tail.store(*(record(str(number), at=NOW, severity=ERROR * (number % 2)) for number in range(10)))
    assert (tail.read(), tail.answer["skipped"]) == (["7", "9"], 3)
    assert (tail.read(), tail.answer["skipped"]) == ([], 0)


@pytest.mark.slow
@pytest.mark.not_on_cluster
def test_records_that_are_too_large_together_are_skipped(service, tenant, monkeypatch):
    monkeypatch.setattr(records_module, "_RESULT_COPIES", service.store.queries.limits.memory // 500_000)
    tail = Tail(service, tenant, limit=16)
    tail.store(*(record(f"{number:02}" * 30_000, at=NOW + number) for number in range(16)))

    assert ([body[:2] for body in tail.read()], tail.answer["skipped"]) == (["14", "15"], 14)
    assert tail.read() == []


@pytest.mark.slow
def test_slower_collector_and_lagging_replica_lose_nothing(service, tenant):
    tail = Tail(service, tenant)
    tail.store(record("first"))
    assert tail.read() == ["first"]

    tail.run(ANNOUNCE, arrived=1, records=2, age=3)
    tail.run(ADD_RECORD, arrived=1, position=0, body="one")
    tail.store(record("second"))
    assert (tail.read(), tail.answer["pending"]) == (["second"], True)

    tail.run(ADD_RECORD, arrived=1, position=1, body="two")
    assert (tail.read(), tail.answer["pending"]) == (["one", "two"], False)
    assert tail.read() == []


@pytest.mark.slow
@pytest.mark.not_on_cluster
def test_first_request_omits_earlier_segments(service, tenant):
    tail = Tail(service, tenant)
    tail.run(ADD_RECORD, arrived=1, position=0, body="old")
    tail.run(ANNOUNCE, arrived=1, records=1, age=601)
    assert tail.read() == []


@pytest.mark.slow
def test_backlog_is_read_in_parts_with_a_short_cursor(service, tenant, monkeypatch):
    monkeypatch.setattr(tail_module, "_MAX_BATCHES", 1)
    tail, cursors = Tail(service, tenant), []
    for number in range(4):
        tail.store(record(str(number)))
    for number in range(4):
        assert (tail.read(), tail.answer["pending"]) == ([str(number)], number < 3)
        cursors.append(tail.answer["cursor"])
    assert tail.read() == []
    assert len(cursors[3]) < len(cursors[1]) + 10
