"""Send load to a real Spanhouse, and test the engine that other products write to."""

import contextlib
import http.client
import signal
import subprocess
import sys
from pathlib import Path
from urllib.parse import quote, urlsplit

import pytest

from benchmarks.load.requests import Scenario
from benchmarks.load.senders import ACCEPTED, RETRYABLE
from benchmarks.load.sending import send
from benchmarks.load.throughput import measure_throughput
from benchmarks.spanhouse_process import run_spanhouse
from benchmarks.store_contents import read_store
from tests.support.children import Child

pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True, scope="module")
def _change_to_repository():
    with contextlib.chdir(Path(__file__).parents[2]):
        yield


@pytest.fixture(scope="module")
def small_spanhouse():
    """Run a Spanhouse whose log is soon full."""
    with run_spanhouse("--log-quota=1MiB", idle_seconds=0.2) as target:
        yield target


def test_stored_spans_match_fingerprint_of_requests(tmp_path):
    with run_spanhouse(directory=tmp_path, idle_seconds=0.2) as target:
        fingerprints = []
        target.wait_until_idle()
        for scenario in (Scenario("hostile", "SDK", "gRPC"), Scenario("hostile", "gateway", "HTTP", "gzip")):
            requests = scenario.requests(cycle=2000, spans=4000, seed=len(fingerprints))
            result = measure_throughput(target, requests, scenario.transport, gzip=scenario.gzip)
            assert result.cpu_seconds > 0
            assert result.peak_memory > 100 << 20
            fingerprints.append(result.load.acknowledged)
        assert target.backlog == 0
    contents = read_store(tmp_path)
    assert contents.fingerprint == fingerprints[0] + fingerprints[1]
    assert contents.table_sizes["spans_v2"] > 0


@pytest.mark.parametrize("transport", ["gRPC", "HTTP"])
def test_full_log_leads_to_retryable_rejections(small_spanhouse, transport):
    small_spanhouse.wait_until_stored()
    requests = Scenario("mesh", "SDK").requests(cycle=2000, spans=20_000)
    result = send(small_spanhouse, requests, transport)
    assert set(result.responses) == {ACCEPTED, RETRYABLE}
    assert result.acknowledged.spans < 20_000
    assert result.responses.total() == len(result.latencies) == len(requests)


def test_response_time_excludes_the_wait_for_a_connection(small_spanhouse):
    requests = Scenario("mesh", "SDK").requests(cycle=2000, spans=2000)
    result = send(small_spanhouse, requests, "HTTP", connections=1, per_second=1e12)
    assert result.latencies[-1] >= sum(result.response_times)
    assert result.sent_spans == sum(request.fingerprint.spans for request in requests)


def test_permanent_rejection_is_reported_with_status(small_spanhouse):
    requests = Scenario("mesh", "SDK").requests(cycle=2000, spans=1)
    assert set(send(small_spanhouse, requests, "HTTP", gzip=True).responses) == {"HTTP 400"}


@pytest.fixture
def engine_url(tmp_path):
    command = [sys.executable, "-m", "benchmarks.peer.engine_server", f"--path={tmp_path / 'engine'}"]
    with Child(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as process:
        assert process.stdout is not None
        yield process.stdout.readline().strip()
        process.send_signal(signal.SIGTERM)
        assert process.wait() == 0


def request(url, method, sql, chunks=None):
    connection = http.client.HTTPConnection(urlsplit(url).netloc, timeout=20)
    try:
        headers = {"transfer-encoding": "chunked"} if chunks is not None else {}
        connection.request(method, f"/?query={quote(sql)}", chunks, headers, encode_chunked=True)
        response = connection.getresponse()
        return response.status, response.read()
    finally:
        connection.close()


def test_engine_server_accepts_chunked_inserts_and_queries(engine_url):
    insert = "INSERT INTO otel_traces (TraceId,SpanId,Duration) FORMAT TabSeparated"
    assert request(engine_url, "POST", insert, iter([b"a\tb\t5\n", b"a\tc\t", b"7\n"])) == (200, b"")
    assert request(engine_url, "GET", "SELECT sum(Duration) FROM otel.otel_traces") == (200, b"12\n")
    assert request(engine_url, "GET", "SELECT count() FROM otel.otel_traces_trace_id_ts") == (200, b"1\n")


def test_engine_server_returns_errors(engine_url):
    status, body = request(engine_url, "POST", "INSERT INTO nowhere (a) FORMAT TabSeparated", iter([b"1\n"]))
    assert (status, b"nowhere" in body) == (500, True)
