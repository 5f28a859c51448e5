"""Requests that ClickHouse cannot store are isolated, and all others are stored once."""

import itertools
import json
import os
import secrets
import time
from contextlib import suppress

import pytest
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest
from opentelemetry.proto.common.v1.common_pb2 import AnyValue, InstrumentationScope, KeyValue
from opentelemetry.proto.trace.v1.trace_pb2 import ResourceSpans, ScopeSpans
from spanhouse_collector.exporter.isolation import FaultIsolation
from spanhouse_collector.quarantine import Quarantine
from spanhouse_collector.signals import TRACES
from spanhouse_storage import DataRefused
from spanhouse_storage.ingest.frame import Frame, encode_frame, scan

from tests.collector.fault_injection import fail_calls
from tests.collector.traces import request_body, write_segment
from tests.support.spans import frame, request, segment, span

pytestmark = pytest.mark.anyio

INVALID_BODY = b"\x0a\x05\x0a\x03\x0a\x01\xff"


def unvalidated_frame(body, spans=1):
    """Return a frame with a body that the receiver would refuse."""
    data = encode_frame("default", time.time_ns(), body, items=spans)
    assert isinstance(next(scan(memoryview(data))), Frame)
    return data


@pytest.mark.slow
async def test_refused_request_is_quarantined_and_others_are_stored(start, data):
    frames = [frame(request_body(str(index))) for index in range(9)]
    frames.insert(4, unvalidated_frame(INVALID_BODY))
    write_segment(data, b"".join(frames))
    async with start() as running:
        await running.wait_for_empty_log()
        assert running.count_new_spans() == 9
        status = running.status
        assert (status["quarantined"], status["spans"]["stored"], status["log"]["trouble"]) == (1, 9, None)
    (path,) = (data.quarantine / "traces").glob("*.frame")
    assert path.read_bytes() == frames[4]
    assert json.loads(path.with_suffix(".json").read_text())["tenant"] == "default"
    assert list((data.log / "traces").iterdir()) == []


FIELDS_THAT_CLICKHOUSE_REFUSES = {
    "another wire type of a known field in the request": b"\x08\x00",
    "another wire type of a known field in a resource": b"\x0a\x04\x0a\x02\x08\x01",
    "number with more bits than its field": b"\x0a\x27\x12\x25\x12\x23"
    + b"\x0a\x10tttttttttttttttt\x12\x08ssssssss"
    + b"\x50\xff\xff\xff\xff\xff\x01",
    "group, which the native module refuses": b"\x13\x14",
}


@pytest.mark.slow
@pytest.mark.parametrize("fields", FIELDS_THAT_CLICKHOUSE_REFUSES.values(), ids=FIELDS_THAT_CLICKHOUSE_REFUSES)
async def test_requests_that_only_protobuf_reads_are_stored_in_canonical_form(start, data, fields):
    """Forty in a row, because this once blocked other requests for half a minute."""
    async with start(segment_age=0.1) as running:
        for index in range(40):
            distinct = fields.replace(b"ssssssss", b"%08d" % index)  # copies of a span would count once
            assert (await running.post(distinct + request_body(f"refused {index}"))).status_code == 200
            assert (await running.post(request_body(f"valid {index}"))).status_code == 200
        await running.wait_for_empty_log()
        status = running.status
        assert (status["quarantined"], status["log"]["trouble"]) == (0, None)
        assert running.count_new_spans() == sum(status["spans"]["accepted"].values())
    assert list((data.log / "traces").iterdir()) == []


@pytest.mark.slow
async def test_span_that_is_sent_again_does_not_make_its_segment_partly_stored(start):
    repeated_span = span("again")
    async with start(segment_age=0.5) as running:
        assert (await running.post(request({"web": [repeated_span]}).SerializeToString())).status_code == 200
        await running.wait_for_spans(1)
        refused_body = b"\x08\x00\x13\x14" + request_body("refused")
        other_batch = request({"web": [repeated_span, span()]}).SerializeToString()
        for body in (other_batch, refused_body, request_body("valid")):
            assert (await running.post(body)).status_code == 200
        await running.wait_for_empty_log()
        assert (running.count_new_spans(), running.status["quarantined"]) == (5, 0)


@pytest.mark.slow
async def test_failing_quarantine_does_not_block_other_segments(start, data, monkeypatch):
    write_segment(data, unvalidated_frame(INVALID_BODY))
    with monkeypatch.context() as patch:
        fail_calls(patch, Quarantine, "add")
        async with start() as running:
            assert (await running.post(request_body())).status_code == 200
            await running.wait_for_spans(1)
            patch.undo()
            await running.wait_for_empty_log()
            assert running.status["quarantined"] == 1


class Crash(Exception):
    """The process ends here."""


@pytest.mark.slow
@pytest.mark.parametrize("syncs", range(0, 14, 2))
async def test_crash_while_a_segment_is_split_stores_nothing_twice(start, store, data, monkeypatch, syncs):
    """syncs: the number of fsyncs before the crash."""
    tenant = secrets.token_hex(8)
    bodies = [request_body(str(index)) for index in range(5)]
    frames = segment(bodies[:2], tenant=tenant), unvalidated_frame(INVALID_BODY), segment(bodies[2:], tenant=tenant)
    original = write_segment(data, b"".join(frames))
    with monkeypatch.context() as patch, suppress(Crash):
        crash_after(patch, syncs)
        export_without_removing(store, Quarantine(data.quarantine / "traces"), original)
    async with start() as running:
        await running.wait_for_empty_log()
    rows = store.rows(
        "SELECT name, count() AS n FROM all_spans WHERE tenant = {tenant:String} GROUP BY name ORDER BY name",
        {"tenant": tenant},
    )
    assert rows == [{"name": str(index), "n": 1} for index in range(5)]
    quarantined = [path.read_bytes() for path in (data.quarantine / "traces").glob("*.frame")]
    assert [content[-len(INVALID_BODY) :] for content in quarantined] == [INVALID_BODY]
    assert list((data.quarantine / "traces").glob("*.tmp")) == []


def crash_after(patch, syncs):
    original_fsync, calls = os.fsync, itertools.count()

    def fsync(descriptor):
        if next(calls) >= syncs:
            raise Crash
        original_fsync(descriptor)

    patch.setattr(os, "fsync", fsync)


def export_without_removing(store, quarantine, original):
    """Export a segment like the exporter, but keep stored files, as if each crash came before their removal."""
    quarantine.open()
    isolation = FaultIsolation(TRACES, store, quarantine)
    queue = [original]
    while queue:
        part = queue.pop(0)
        try:
            store.insert_segment(part.path, part.token)
        except DataRefused as error:
            queue += isolation.replace(part, error)


@pytest.mark.slow
async def test_partly_stored_segment_is_quarantined_whole(start, store, data):
    original = write_segment(data, segment([request_body("early"), request_body("late")]))
    store.insert_segment(original.path, original.token)
    store.command("CREATE TABLE IF NOT EXISTS late (number UInt8) ENGINE = Null")
    store.command(
        "CREATE MATERIALIZED VIEW late_mv TO late AS SELECT if(name = 'late', toUInt8(name), 0) AS number FROM spans_v2"
    )
    try:
        async with start() as running:
            await running.wait_for_empty_log()
            assert running.count_new_spans() == 0
    finally:
        store.command("DROP TABLE late_mv")
    (path,) = (data.quarantine / "traces").glob("*.frames")
    assert len(list(scan(memoryview(path.read_bytes())))) == 2


async def test_only_damaged_frame_is_quarantined_on_export(store, data):
    tenant = secrets.token_hex(8)
    damaged_frame = unvalidated_frame(INVALID_BODY)[:-1] + b"\xfe"
    frames = [frame(request_body("a"), tenant=tenant), damaged_frame, frame(request_body("b"), tenant=tenant)]
    export_without_removing(store, Quarantine(data.quarantine / "traces"), write_segment(data, b"".join(frames)))
    rows = store.rows("SELECT count() AS n FROM all_spans WHERE tenant = {tenant:String}", {"tenant": tenant})
    assert rows == [{"n": 2}]
    assert [path.read_bytes() for path in (data.quarantine / "traces").glob("*.torn")] == [damaged_frame]
    assert list((data.quarantine / "traces").glob("*.frame*")) == []


@pytest.mark.slow
async def test_request_beyond_the_memory_limit_does_not_block_others(start, data):
    write_segment(data, frame(request_body("before")) + memory_bomb() + frame(request_body("after")))
    async with start() as running:
        await running.wait_for_spans(2)
        await running.export(request_body("meanwhile"))
        await running.wait_for_spans(3)
        await running.wait_for_empty_log()
        status = running.status
        assert (status["quarantined"], status["spans"]["stored"], status["log"]["trouble"]) == (1, 3, None)


def memory_bomb():
    """Return a small frame that needs much memory in ClickHouse, where each span repeats the scope's attributes."""
    text = KeyValue(key="text", value=AnyValue(string_value="x" * 60_000))
    scope = InstrumentationScope(attributes=[text] * 100)
    spans = [span(trace_id=b"t" * 16, span_id=b"s" * 8)] * 1_000
    scopes = [ScopeSpans(scope=scope, spans=spans)]
    body = ExportTraceServiceRequest(resource_spans=[ResourceSpans(scope_spans=scopes)]).SerializeToString()
    return unvalidated_frame(body, len(spans))


@pytest.mark.slow
async def test_nothing_is_quarantined_after_many_refusals_in_a_row(store, data):
    quarantine = Quarantine(data.quarantine / "traces")
    quarantine.open()
    isolation = FaultIsolation(TRACES, store, quarantine)
    error = DataRefused("whatever it is")

    def new_segment():
        return write_segment(data, frame(request_body()))

    for _ in range(20):
        assert isolation.replace(new_segment(), error) == []
    last_segment = new_segment()
    assert isolation.replace(last_segment, error) == [last_segment]
    isolation.record_success(new_segment())
    assert isolation.replace(last_segment, error) == []
