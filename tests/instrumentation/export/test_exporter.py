import threading
import time

import pytest
from google.rpc.status_pb2 import Status
from spanhouse_instrumentation.export import exporter as exporter_module
from spanhouse_instrumentation.export.circuit_breaker import BreakerState
from spanhouse_instrumentation.export.exporter import SpanhouseExporter
from spanhouse_instrumentation.settings import Settings

from tests.instrumentation.export.grpc_collector import running_grpc_collector
from tests.instrumentation.export.http_collector import Reply, running_http_collector
from tests.instrumentation.export.otlp import create_batch, partial_success, read_compressed_span_ids
from tests.support.polling import MAX_SECONDS, eventually
from tests.support.ports import free_port


@pytest.fixture
def collector():
    with running_http_collector() as collector:
        yield collector


@pytest.fixture
def spool_directory(tmp_path):
    return tmp_path / "spool"


@pytest.fixture
def create_exporter(spool_directory):
    """Return a function that creates an exporter to a URL."""
    exporters = []

    def create(url, *, timeout=MAX_SECONDS, **options):
        settings = Settings(**{"spool_dir": str(spool_directory), **options})
        environment = {"OTEL_EXPORTER_OTLP_ENDPOINT": url, "OTEL_EXPORTER_OTLP_TIMEOUT": str(timeout * 1000)}
        exporters.append(SpanhouseExporter(settings, environment))
        return exporters[-1]

    yield create
    for exporter in exporters:
        exporter.close(1)


def count_files(spool_directory):
    return len(list(spool_directory.iterdir()))


def read_spool(spool_directory):
    """Return the ids of the spans on disk."""
    return sorted(
        span_id for file in spool_directory.glob("*") for span_id in read_compressed_span_ids(file.read_bytes())
    )


def test_permanent_error_drops_spans_and_keeps_breaker_closed(collector, spool_directory, create_exporter, caplog):
    collector.default_reply = Reply(401, Status(message="no API key").SerializeToString())
    exporter = create_exporter(collector.url)

    for span_id in range(5):
        exporter.export(create_batch(span_id))

    assert (exporter.counts.total("refused"), exporter.counts.total("spooled")) == (5, 0)
    assert read_spool(spool_directory) == []
    assert list(exporter.breaker_states().values()) == [BreakerState.CLOSED]
    assert ["HTTP 401" in message and "no API key" in message for message in caplog.messages] == [True]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("status", "ending"), [(404, "such as http://localhost:4318)"), (500, "with HTTP 500; dropping them")]
)
def test_error_without_reason_is_logged_with_hint_or_status(status, ending, collector, create_exporter, caplog):
    collector.default_reply = Reply(status, b"")

    create_exporter(collector.url).export(create_batch(1))

    [message] = caplog.messages
    assert message.endswith(ending)


def test_rejected_spans_are_counted_and_logged_once(collector, create_exporter, caplog):
    collector.default_reply = Reply(200, partial_success(1, "a span without a trace id"))
    exporter = create_exporter(collector.url)

    for _ in range(2):
        exporter.export(create_batch(1, 2, 3))

    assert (exporter.counts.total("exported"), exporter.counts.total("rejected")) == (4, 2)
    assert ["a span without a trace id" in message for message in caplog.messages] == [True]


def test_too_large_request_is_split_until_accepted(collector, create_exporter):
    collector.replies = [Reply(413), Reply(413), Reply(), Reply(413)]
    exporter = create_exporter(collector.url)

    exporter.export(create_batch(1, 2, 3, 4))

    bodies = [read_compressed_span_ids(request.body) for request in collector.requests]
    assert bodies == [[1, 2, 3, 4], [1, 2], [1], [2], [3, 4]]
    assert (exporter.counts.total("exported"), exporter.counts.total("too_large")) == (3, 1)


def test_too_large_request_from_spool_is_split(collector, spool_directory, create_exporter):
    first = create_exporter(collector.url)
    first.close(1)
    first.export(create_batch(1, 2, 3, 4))
    collector.max_spans = 2
    second = create_exporter(collector.url)

    second.export(create_batch(5))

    eventually(lambda: second.counts.total("exported") == 5)
    eventually(lambda: count_files(spool_directory) == 0)
    assert sorted(read_compressed_span_ids(request.body) for request in collector.requests) == [
        [1, 2, 3, 4],
        [1, 3],
        [2, 4],
        [5],
    ]


def test_fallback_endpoint_is_used_until_first_recovers(collector, create_exporter, caplog):
    port = free_port()
    exporter = create_exporter(f"http://127.0.0.1:{port}", fallback_endpoints=(collector.url,))
    for span_id in range(4):
        exporter.export(create_batch(span_id))
    assert (collector.span_ids, list(exporter.breaker_states().values())) == (
        [0, 1, 2, 3],
        [BreakerState.OPEN, BreakerState.CLOSED],
    )

    with running_http_collector(port) as first:

        def uses_first_endpoint():
            exporter.export(create_batch(9))
            return bool(first.requests)

        eventually(uses_first_endpoint)
        request_count = len(collector.requests)
        exporter.export(create_batch(10))

        assert 10 in first.span_ids
        assert len(collector.requests) == request_count
        assert list(exporter.breaker_states().values()) == [BreakerState.CLOSED, BreakerState.CLOSED]
    assert [f"trying {collector.url}/v1/traces next" in caplog.messages[0], "again" in caplog.messages[1]] == [
        True,
        True,
    ]


def test_grpc_uses_fallback_endpoint_and_spool(spool_directory):
    first, second = free_port(), free_port()
    settings = Settings(spool_dir=str(spool_directory), fallback_endpoints=(f"http://127.0.0.1:{second}",))
    environment = {"OTEL_EXPORTER_OTLP_ENDPOINT": f"http://127.0.0.1:{first}"}
    exporter = SpanhouseExporter(settings, environment, is_grpc=True)
    with running_grpc_collector(second) as second_collector:
        exporter.export(create_batch(1))
    exporter.export(create_batch(2))
    assert (second_collector.span_ids, exporter.counts.total("spooled")) == ([1], 1)

    with running_grpc_collector(first) as first_collector:
        eventually(lambda: count_files(spool_directory) == 0)
        exporter.close(1)

    assert first_collector.span_ids == [2]
    assert [exporter.counts.total(outcome) for outcome in ("exported", "spooled", "replayed")] == [2, 1, 1]


@pytest.mark.slow
def test_retry_after_is_respected(collector, spool_directory, create_exporter):
    collector.replies = [Reply(503, headers={"Retry-After": "3"})]
    exporter = create_exporter(collector.url)
    start = time.monotonic()

    exporter.export(create_batch(1))
    exporter.export(create_batch(2))

    assert read_spool(spool_directory) == [1, 2]
    assert len(collector.requests) == 1
    eventually(lambda: len(collector.requests) == 3)
    assert time.monotonic() - start >= 3


@pytest.mark.slow
@pytest.mark.parametrize("reason", ["switched off", "unwritable"])
def test_batches_are_retried_for_one_timeout_without_spool(reason, tmp_path, create_exporter):
    (tmp_path / "file").touch()
    options = {"spool": False} if reason == "switched off" else {"spool_dir": f"{tmp_path}/file/spool"}
    port = free_port()
    exporter = create_exporter(f"http://127.0.0.1:{port}", **options)
    thread = threading.Thread(target=exporter.export, args=[create_batch(1, 2)])
    thread.start()
    eventually(lambda: BreakerState.OPEN in exporter.breaker_states().values())

    with running_http_collector(port) as collector:
        thread.join()

        assert collector.span_ids == [1, 2]

    hasty_exporter = create_exporter(f"http://127.0.0.1:{port}", timeout=0.1, **options)
    hasty_exporter.export(create_batch(3))
    assert hasty_exporter.counts.total("unreachable") == 1


@pytest.mark.slow
def test_close_stores_pending_requests_of_silent_endpoint(collector, spool_directory, create_exporter):
    collector.is_responding.clear()
    exporter = create_exporter(collector.url)
    thread = threading.Thread(target=exporter.export, args=[create_batch(1, 2)])
    thread.start()
    eventually(lambda: bool(collector.requests))

    exporter.close(0.4)
    exporter.export(create_batch(3))

    assert read_spool(spool_directory) == [1, 2, 3]
    assert exporter.counts.total("spooled") == 3
    collector.is_responding.set()
    thread.join()
    create_exporter(collector.url).export(create_batch(4))
    eventually(lambda: count_files(spool_directory) == 0)
    bodies = {request.body for request in collector.requests}
    assert {tuple(read_compressed_span_ids(body)) for body in bodies} == {(1, 2), (3,), (4,)}


def test_exporter_reopens_if_program_continues(collector, spool_directory, create_exporter, monkeypatch):
    exporter = create_exporter(collector.url, spool=False)
    exporter.close(1)
    exporter.export(create_batch(1))
    assert (exporter.is_closed, collector.span_ids) == (True, [])

    monkeypatch.setattr(exporter_module, "_REOPEN_SECONDS", -1.0)

    assert not exporter.is_closed
    exporter.export(create_batch(2))
    assert collector.span_ids == [2]


def test_close_waits_for_response(collector, spool_directory, create_exporter):
    collector.is_responding.clear()
    exporter = create_exporter(collector.url)
    thread = threading.Thread(target=exporter.export, args=[create_batch(1, 2)])
    thread.start()
    eventually(lambda: bool(collector.requests))
    threading.Timer(0.1, collector.is_responding.set).start()

    exporter.close(MAX_SECONDS)

    assert (exporter.counts.total("exported"), read_spool(spool_directory)) == (2, [])
    thread.join()


@pytest.mark.slow
def test_spool_separates_tenants(collector, spool_directory, create_exporter):
    other_exporter = create_exporter(f"http://127.0.0.1:{free_port()}")
    other_exporter.export(create_batch(1))
    other_exporter.close(1)
    exporter = create_exporter(collector.url)

    exporter.export(create_batch(2))
    exporter.close(1)

    assert (collector.span_ids, read_spool(spool_directory)) == ([2], [1])


def test_error_while_exporting_is_counted_and_suppressed(collector, create_exporter, monkeypatch):
    monkeypatch.setenv("SPANHOUSE_OTEL_CONTAIN", "1")
    collector.replies = [Reply(413)]
    batch = create_batch(1, 2)
    broken_batch = type(batch)(batch.body, batch.spans, lambda: 1 // 0)
    exporter = create_exporter(collector.url)

    exporter.export(broken_batch)
    exporter.export(batch)

    assert (exporter.counts.total("error"), exporter.counts.total("exported")) == (2, 2)


@pytest.mark.slow
def test_request_that_crashes_endpoint_does_not_block_others(collector, spool_directory, create_exporter):
    collector.crashing_span = 1
    first = create_exporter(collector.url)
    first.close(1)
    for span_id in range(5):
        first.export(create_batch(span_id, 10 + span_id))

    second = create_exporter(collector.url)
    second.export(create_batch(5))

    eventually(lambda: count_files(spool_directory) == 1)
    second.close(1)
    assert read_spool(spool_directory) == [1, 11]
    assert set(collector.span_ids) >= {0, 2, 3, 4, 5}
