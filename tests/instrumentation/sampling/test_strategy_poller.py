import json
import os
import queue
import subprocess
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest
from spanhouse_instrumentation import errors
from spanhouse_instrumentation.sampling.strategies import Strategies, Strategy
from spanhouse_instrumentation.sampling.strategy_poller import StrategyPoller, default_url

DEFAULT = Strategies(Strategy(max_rate=10))


class Collector(ThreadingHTTPServer):
    """Returns `response`, a status and a body, and records the path and authorization of requests."""

    def __init__(self):
        super().__init__(("127.0.0.1", 0), Handler)
        self.response = 404, b""
        self.requests = queue.Queue()
        self.url = f"http://127.0.0.1:{self.server_port}"

    def set_probability(self, probability):
        self.response = 200, json.dumps({"probabilisticSampling": {"samplingRate": probability}}).encode()


class Handler(BaseHTTPRequestHandler):
    server: Collector

    def do_GET(self):
        status, body = self.server.response
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)
        self.server.requests.put((self.path, self.headers["authorization"]))

    def log_message(self, format, *args):
        pass


@pytest.fixture
def collector(monkeypatch):
    for variable in [name for name in os.environ if name.startswith("OTEL_")]:
        monkeypatch.delenv(variable)
    monkeypatch.setattr(errors, "_logged_messages", set())
    with Collector() as server:
        monkeypatch.setenv("OTEL_EXPORTER_OTLP_ENDPOINT", server.url)
        thread = threading.Thread(target=server.serve_forever, args=(0.01,))
        thread.start()
        yield server
        server.shutdown()
        thread.join()


def test_poller_reports_changes_and_ignores_errors(collector, monkeypatch):
    monkeypatch.setenv("OTEL_EXPORTER_OTLP_HEADERS", "authorization=Bearer%20key")
    updates = queue.Queue()
    collector.set_probability(0.5)
    poller = StrategyPoller("", DEFAULT, interval=0.01)
    poller.start(updates.put)
    assert updates.get() == Strategies(Strategy(0.5))
    path, authorization = collector.requests.get()
    assert (path.partition("=")[0], authorization) == ("/sampling?service", "Bearer key")
    for response in ((500, b""), (200, b"{"), (200, b"[" * 100_000), (200, b" " * (2 << 20))):
        collector.response = response
        for _ in range(3):  # the first of them may have got the previous response
            collector.requests.get()
    assert updates.empty()
    collector.response = 404, b""
    assert updates.get() == DEFAULT
    poller.stop()


SERVICE = """
import os
from opentelemetry.sdk.resources import Resource
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.trace import set_tracer_provider
from spanhouse_instrumentation.sampling.sampler import adaptive_sampler

sampler = adaptive_sampler()
set_tracer_provider(TracerProvider(sampler, Resource({"service.name": "parent & child"})))
default = sampler.strategies

def wait_for_update():
    while sampler.strategies == default:
        sampler.should_sample(None, 1, "GET /")

wait_for_update()
child = os.fork()
if not child:
    sampler.update(default)
    sampler.should_sample(None, 1, "GET /")
    os._exit(0 if input() else 1)
print(os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]), sampler.strategies.default.probability)
"""


@pytest.mark.slow
def test_sampler_and_its_fork_poll_for_their_service(collector):
    collector.set_probability(0.5)
    process = subprocess.Popen(
        [sys.executable, "-c", SERVICE], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True
    )
    try:
        requests = [collector.requests.get()[0] for _ in range(2)]
        output, _ = process.communicate("asked\n")
    finally:
        process.kill()
        process.wait()
    assert requests == ["/sampling?service=parent+%26+child"] * 2
    assert output == "0 0.5\n"


def test_failing_configured_url_is_logged_once(collector, caplog):
    poller = StrategyPoller(f"{collector.url}/other", DEFAULT, interval=0.01)
    poller.start(lambda strategies: None)
    for _ in range(3):
        assert collector.requests.get()[0].startswith("/other?service=")
    poller.stop()
    assert [f"no sampling strategies from {collector.url}/other (" in message for message in caplog.messages] == [True]


@pytest.mark.parametrize(
    ("variables", "url"),
    [
        ({}, "http://localhost:4318/sampling"),
        ({"ENDPOINT": "https://collector.example/otlp/"}, "https://collector.example/otlp/sampling"),
        ({"ENDPOINT": "http://a", "TRACES_ENDPOINT": "http://b:1/v1/traces"}, "http://b:1/sampling"),
        ({"PROTOCOL": "grpc"}, None),
    ],
)
def test_default_url_is_on_traces_endpoint(variables, url):
    assert default_url({f"OTEL_EXPORTER_OTLP_{name}": value for name, value in variables.items()}) == url


def test_importing_sampler_does_not_import_ssl():
    imports = "import sys, spanhouse_instrumentation.sampling.sampler; print('ssl' in sys.modules)"

    assert subprocess.run([sys.executable, "-c", imports], capture_output=True, check=True).stdout == b"False\n"
