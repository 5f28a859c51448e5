"""Log records have the guarantees of spans, and a flood of them leaves room for spans."""

import json
import secrets
import time
from contextlib import ExitStack, contextmanager

import pytest
from opentelemetry.proto.collector.logs.v1.logs_service_pb2 import ExportLogsServiceResponse
from spanhouse_collector import CollectorConfig
from spanhouse_collector.admission.request_limiter import RequestLimiter
from spanhouse_collector.config import Rate
from spanhouse_collector.errors import RetryableError
from spanhouse_collector.signals import LOGS
from spanhouse_collector.write_ahead_log import LogCapacity
from spanhouse_storage import Store, StoreUnavailable

from tests.collector.fault_injection import fail_calls
from tests.collector.test_deduplication_window import MAX_SAFE_SEGMENTS, write_events
from tests.collector.test_native_export import export, insert_until
from tests.collector.traces import request_body, write_segment
from tests.support.logs import ERROR, logs_request, logs_segment, record
from tests.support.spans import SECOND, request, span

pytestmark = pytest.mark.anyio

DAY = 86_400 * SECOND
EXPORT = "/opentelemetry.proto.collector.logs.v1.LogsService/Export"
COUNTS = """
SELECT
    (SELECT count() FROM logs WHERE tenant = {tenant:String}) AS stored,
    (SELECT sum(records) FROM log_counts_1m WHERE tenant = {tenant:String}) AS counted,
    (SELECT sum(records) FROM log_arrivals WHERE tenant = {tenant:String}) AS announced
"""


@pytest.fixture
def tenant():
    return secrets.token_hex(8)


def body(*records, **options):
    return logs_request({"web": records or [record()]}, **options).SerializeToString()


def assert_stored_once(store, tenant, records):
    (counts,) = store.rows(COUNTS, {"tenant": tenant})
    assert counts == dict.fromkeys(counts, records)


def read(store, tenant, columns, table="logs"):
    rows = store.rows(f"SELECT {columns} FROM {table} WHERE tenant = '{tenant}' ORDER BY ALL")
    return [tuple(row.values()) for row in rows]


@contextmanager
def refusing(store, table, condition):
    """Let ClickHouse refuse the rows of a table that satisfy a condition."""
    check = f"toUInt8(if({condition}, 'x', '1'))"
    store.command(f"ALTER TABLE {table} ADD CONSTRAINT refusal CHECK {check}")
    try:
        yield
    finally:
        store.command(f"ALTER TABLE {table} DROP CONSTRAINT refusal")


@pytest.mark.slow
async def test_all_protocols_store_the_valid_records_once(start, store, tenant):
    now, trace_id = time.time_ns(), secrets.token_hex(16)
    partly_valid = body(record("old", at=now - 10 * DAY), record("grpc"), record("wrong clock", at=99 * DAY))
    damaged = body(record("café")).replace("é".encode(), b"\xe9!")
    records = [
        {"body": {"stringValue": "json"}, "traceId": trace_id, "severityNumber": "SEVERITY_NUMBER_ERROR"},
        {"body": {"stringValue": "observed long ago"}, "observedTimeUnixNano": str(now - 10 * DAY)},
    ]
    document = json.dumps({"resourceLogs": [{"scopeLogs": [{"logRecords": records}]}]})
    async with start() as running:
        for _ in range(2):
            response = await running.channel.unary_unary(EXPORT)(partly_valid, metadata=[("x-scope-orgid", tenant)])
            partial_success = ExportLogsServiceResponse.FromString(response).partial_success
            assert partial_success.rejected_log_records == 1
            assert partial_success.error_message == "records rejected: 1 of 3: 1 older than retention_logs"
        response = await running.post(damaged, path="/v1/logs", x_scope_orgid=tenant)
        assert "values changed" in ExportLogsServiceResponse.FromString(response.content).partial_success.error_message
        response = await running.post(document, path="/v1/logs", content_type="application/json", x_scope_orgid=tenant)
        assert response.json()["partialSuccess"]["rejectedLogRecords"] == "1"
        await running.wait_for_empty_log()
        assert running.status["records"] == {"accepted": {tenant: 4}, "rejected": {tenant: 2}, "stored": 4}
    assert read(store, tenant, "body") == [("caf\ufffd!",), ("grpc",), ("json",), ("wrong clock",)]
    assert read(store, tenant, "lower(hex(trace_id)), severity")[-1] == (trace_id, ERROR)
    assert_stored_once(store, tenant, 4)


@pytest.mark.slow
async def test_logs_get_the_service_name_of_their_spans(start, store, tenant):
    spans = request({"web": [span()]})
    spans.resource_spans[0].resource.attributes.add(key="service.namespace").value.string_value = "shop"
    async with start() as running:
        first = body(record("early"), resource={"service.namespace": "shipper"})
        await running.post(first, path="/v1/logs", x_scope_orgid=tenant)
        await running.post(spans.SerializeToString(), x_scope_orgid=tenant)
        for namespace in ("bank", "shop"):
            logs = body(record(namespace), resource={"service.namespace": namespace})
            await running.post(logs, path="/v1/logs", x_scope_orgid=tenant)
        await running.wait_for_empty_log()
    assert read(store, tenant, "body, service") == [("bank", "bank/web"), ("early", "web"), ("shop", "web")]


@pytest.mark.slow
async def test_equal_requests_without_a_time_are_no_repetitions(start, store, tenant):
    failure = record("backup failed")
    failure.time_unix_nano = failure.observed_time_unix_nano = 0
    async with start() as running:
        for _ in range(3):
            await running.post(body(failure), path="/v1/logs", x_scope_orgid=tenant)
        await running.wait_for_empty_log()
    assert read(store, tenant, "body, service") == [("backup failed", "web")] * 3


@pytest.mark.slow
async def test_spans_are_accepted_while_logs_are_at_their_quota(start, store, tenant, monkeypatch):
    quota = 100_000
    async with start(log_quota=quota) as running:
        with monkeypatch.context() as patch:
            fail_calls(patch, Store, "insert_segment", error=StoreUnavailable("down"))
            flood = [
                await running.post(body(record("x" * 9000)), path="/v1/logs", x_scope_orgid=tenant) for _ in range(9)
            ]
            assert [response.status_code for response in flood] == [200] * 5 + [503] * 4
            assert b"this signal may use 50000" in flood[-1].content
            assert (await running.post(request_body("x" * (quota * 2 // 5)))).status_code == 200
        await running.wait_for_empty_log()
    assert_stored_once(store, tenant, 5)


@pytest.mark.slow
@pytest.mark.parametrize("rate", [Rate(records=1), Rate(bytes=50)], ids=["records", "bytes"])
async def test_logs_beyond_their_rate_leave_the_spans_of_the_tenant_alone(start, rate):
    async with start(tenant_rates={"*": rate}) as running:
        flood = [await running.post(body(*[record()] * 100), path="/v1/logs") for _ in range(2)]
        assert [response.status_code for response in flood] == [200, 503]
        assert (await running.post(request_body())).status_code == 200


def test_logs_leave_half_of_the_requests_and_of_their_memory():
    limiter = RequestLimiter(max_bytes=100, max_requests=4)
    with ExitStack() as requests:
        requests.enter_context(limiter.slot("shop", LOGS.share)).reserve(50)
        with pytest.raises(RetryableError, match="memory"):
            requests.enter_context(limiter.slot("shop", LOGS.share)).reserve(1)
        with pytest.raises(RetryableError, match="max_requests"):
            requests.enter_context(limiter.slot("shop", LOGS.share))
        requests.enter_context(limiter.slot("shop")).reserve(40)


def test_logs_stop_before_the_disk_is_too_full_for_spans(tmp_path, monkeypatch):
    monkeypatch.setattr(LogCapacity, "free_bytes", 1500)
    capacity = LogCapacity(tmp_path, CollectorConfig(disk_reserve=1000))
    capacity.check("default", 1)
    with pytest.raises(RetryableError, match="leaves 2000 free"):
        capacity.check("default", 1, LOGS.share)


@pytest.mark.slow
@pytest.mark.parametrize("last_table", ["logs", "log_arrivals"])
async def test_interrupted_insert_of_blocks_is_completed(start, store, data, tenant, monkeypatch, last_table):
    content = logs_segment([logs_request({"web": [record(attributes={"tags": ["a"]}), record()]})], tenant=tenant)
    insert_until(store, monkeypatch, write_segment(data, content, signal="logs"), last_table, LOGS.storage_signal)
    assert (await export(start))["quarantined"] == 0
    assert_stored_once(store, tenant, 2)
    assert read(store, tenant, "DISTINCT service", "log_resources") == [("web",)]
    assert read(store, tenant, "DISTINCT scope::String, key", "attribute_keys") == [("log", "tags")]


@pytest.mark.slow
async def test_refused_request_is_quarantined_and_the_others_count_once(start, store, data, tenant):
    texts = ("stored", "refused")
    content = b"".join(logs_segment([logs_request({"web": [record(text)]})], tenant=tenant) for text in texts)
    write_segment(data, content, signal="logs")
    with refusing(store, "logs", "body = 'refused'"):
        assert (await export(start))["quarantined"] == 1
    assert read(store, tenant, "body") == [("stored",)]
    assert_stored_once(store, tenant, 1)


async def test_segment_that_fails_after_its_records_is_not_split(start, store, data, tenant):
    content = b"".join(logs_segment([logs_request({"web": [record()]})], tenant=tenant) for _ in range(2))
    write_segment(data, content, signal="logs")
    with refusing(store, "log_counts_1m", "records > 1"):
        assert (await export(start))["quarantined"] == 2
    assert read(store, tenant, "count()") == [(2,)]


@pytest.mark.slow
@pytest.mark.parametrize("is_stored", [True, False])
async def test_segment_that_clickhouse_has_forgotten_is_stored_once(start, store, data, tenant, is_stored):
    segment = write_segment(data, logs_segment([logs_request({"web": [record()]})], tenant=tenant), signal="logs")
    if is_stored:
        store.insert_segment(segment.path, f"forgotten {segment.token}", LOGS.storage_signal)
    write_events(data, MAX_SAFE_SEGMENTS, attempted_token=segment.token, signal="logs")
    assert (await export(start))["quarantined"] == is_stored
    assert_stored_once(store, tenant, 1)
