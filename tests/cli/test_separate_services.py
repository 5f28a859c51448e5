import json
import re
import secrets
import signal
import time
from contextlib import contextmanager

import pytest
from spanhouse_collector.privacy.actions import create_hash

from tests.cli.readiness import is_ready
from tests.support.command import (
    SHUTDOWN_TIMEOUT,
    http_request,
    invoke_command,
    run_command,
    running_command,
    running_server,
)
from tests.support.metrics import gauge, metrics_request, number
from tests.support.polling import eventually
from tests.support.ports import free_port
from tests.support.spans import key_values, span
from tests.support.spans import request as export_request


@pytest.fixture
def store_flags(clickhouse, tmp_path):
    """Return the flags for a new database on a ClickHouse server."""
    return clickhouse.flags(f"test_{secrets.token_hex(6)}", tmp_path)


@pytest.fixture
def closed_url():
    return f"http://127.0.0.1:{free_port()}"


@pytest.fixture
def free_address():
    return f"127.0.0.1:{free_port()}"


@pytest.mark.parametrize("role", ["collector", "query"])
def test_embedded_engine_is_rejected(role):
    result = invoke_command(role)
    assert (result.returncode, "Traceback" in result.stderr) == (2, False)
    assert f"Error: `spanhouse {role}` needs a ClickHouse server, but `store` is `embedded`." in result.stderr
    assert "--store" in result.stderr
    assert "spanhouse up" in result.stderr


@pytest.mark.slow
def test_query_service_does_not_start_without_tables(store_flags):
    result = run_command("query", *store_flags, "--http=127.0.0.1:0")
    assert (result.returncode, "Traceback" in result.stderr) == (1, False)
    assert "no Spanhouse schema yet; run `spanhouse migrate`" in result.stderr


@pytest.mark.slow
def test_unavailable_clickhouse_server_is_reported(closed_url):
    result = run_command("query", f"--store={closed_url}", "--store-wait=0s", "--http=127.0.0.1:0")
    assert (result.returncode, "Traceback" in result.stderr) == (1, False)
    assert f"Error: cannot open the store at {closed_url}" in result.stderr


@pytest.mark.slow
def test_waiting_for_clickhouse_is_logged_once_and_ends_on_a_signal(closed_url, tmp_path):
    log = tmp_path / "log"
    with running_command(log, "query", f"--store={closed_url}", "--http=127.0.0.1:0") as process:
        eventually(lambda: "waiting for the store" in log.read_text())
        process.send_signal(signal.SIGTERM)
        assert process.wait() == 0
    assert log.read_text().count("WARNING") == 1


@pytest.mark.slow
def test_query_service_returns_spans_of_a_collector(store_flags, tmp_path, free_address):
    sent = span("operation")
    body = export_request({"cart": [sent]}).SerializeToString()
    with running_server("collector", tmp_path / "data", *store_flags) as collector:
        assert collector.get("/readyz")[0] == 200
        assert collector.post("/v1/traces", body, {"Content-Type": "application/x-protobuf"})[0] == 200
        with running_query_service(tmp_path / "query.log", free_address, *store_flags):
            trace = eventually(lambda: fetch_trace(free_address, sent.trace_id.hex()))
            status = invoke_command("status", f"--http={free_address}", "--json")
            assert http_request(free_address, "POST", "/api/v1/trace-file", body)[0] == 200
        assert collector.stop() == 0
    assert trace["resourceSpans"][0]["scopeSpans"][0]["spans"][0]["spanId"] == sent.span_id.hex()
    assert (status.returncode, json.loads(status.stdout)["ingest"]) == (0, None)


@pytest.mark.slow
def test_collector_serves_only_probes_metrics_and_status(migrated_clickhouse, tmp_path):
    store_flags = migrated_clickhouse.flags("default", tmp_path)
    with running_server("collector", tmp_path / "data", *store_flags) as collector:
        assert [collector.get(path)[0] for path in ("/healthz", "/readyz", "/metrics", "/api/v1/status")] == [200] * 4
        assert collector.get("/api/v1/services")[0] == 404
        measured_delay = re.compile(rb"\nspanhouse_event_loop_delay_seconds (?!0\.0\n)")
        eventually(lambda: measured_delay.search(collector.get("/metrics")[1]))
        assert invoke_command("status", f"--data-dir={collector.data_dir}").returncode == 0


@pytest.mark.slow
def test_deletion_reaches_the_cache_of_a_query_service(migrated_clickhouse, tmp_path, free_address):
    store_flags = migrated_clickhouse.flags("default", tmp_path)
    first = span("private")
    second, trace_id = span("public", trace_id=first.trace_id, start=first.start_time_unix_nano), first.trace_id.hex()
    with (
        running_server("collector", tmp_path / "data", *store_flags) as collector,
        running_query_service(tmp_path / "query.log", free_address, *store_flags),
    ):
        collector.export(export_request({"cart": [first]}))
        eventually(lambda: fetch_trace(free_address, trace_id))
        flags = (f"--trace={trace_id}", f"--data-dir={collector.data_dir}", "--yes", *store_flags)
        result = invoke_command("delete", *flags, SPANHOUSE_METRICS_SEGMENT_AGE="1s")
        assert result.returncode == 0, result.stderr
        assert fetch_trace(free_address, trace_id) is None
        collector.export(export_request({"cart": [second]}))  # as many spans as the cached trace has
        eventually(lambda: "public" in str(fetch_trace(free_address, trace_id)))


@contextmanager
def running_query_service(log, address, *arguments):
    """Run `spanhouse query`, and check that it stops in order."""
    with running_command(log, "query", f"--http={address}", SHUTDOWN_TIMEOUT, *arguments) as process:
        eventually(lambda: is_ready(address))
        yield
        process.send_signal(signal.SIGTERM)
        assert process.wait() == 0


def fetch_trace(address, trace_id):
    status, body = http_request(address, "GET", f"/api/v1/traces/{trace_id}", headers={"Accept": "application/json"})
    return json.loads(body) if status == 200 else None


def test_collectors_of_a_store_give_a_masked_label_the_same_keyed_suffix(store_flags, tmp_path):
    point = number(1, at=time.time_ns())
    point.attributes.extend(key_values({"dsn": "mysql://al:winter@db"}))
    without_key = create_hash(b"")("mysql://al:winter@db")
    flags = [*store_flags, "--no-local-agent", "--no-alerting", "--metrics-segment-age=200ms"]
    with (
        running_server("up", tmp_path / "first", *flags) as first,
        running_server("collector", tmp_path / "second", *store_flags, "--metrics-segment-age=200ms") as second,
    ):
        for server, name in ((first, "of_first"), (second, "of_second")):
            server.export(metrics_request({"shop": [gauge(name, point)]}))

        def list_labels():
            series = first.get_json("/prometheus/api/v1/query", query='{dsn!=""}')["data"]["result"]
            return [item["metric"]["dsn"] for item in series] if len(series) == 2 else None

        (label,) = set(eventually(list_labels))
    assert label.startswith("mysql://al:[password]@db~")
    assert not label.endswith(without_key)
