import socket
import subprocess

import pytest
from opentelemetry.sdk.metrics.export import MetricsData
from spanhouse_instrumentation import errors
from spanhouse_instrumentation.otel_variables import export_timeout
from spanhouse_instrumentation.startup.exporters import exporter_class

from tests.demo.otlp_sink import otlp_sink
from tests.instrumentation.running import SPANHOUSE_RUN, environment
from tests.support.children import Child
from tests.support.polling import eventually

PROGRAM = """
import sys
from opentelemetry import trace
trace.get_tracer("shop").start_span("sale").end()
sys.stdin.read()
"""


@pytest.fixture
def silent_url():
    """Return the URL of a collector that accepts connections and never responds."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        yield f"http://127.0.0.1:{listener.getsockname()[1]}"


@pytest.mark.slow
def test_fallback_replaces_silent_collector_after_timeout(silent_url, tmp_path):
    with otlp_sink() as sink:
        variables = environment(
            sink,
            OTEL_EXPORTER_OTLP_ENDPOINT=silent_url,
            OTEL_EXPORTER_OTLP_TIMEOUT="700",
            OTEL_METRICS_EXPORTER="none",
            SPANHOUSE_OTEL_FALLBACK_ENDPOINTS=sink.http_url,
        )
        command = [SPANHOUSE_RUN, "python", "-c", PROGRAM]
        with Child(command, cwd=tmp_path, env=variables, stdin=subprocess.PIPE) as process:
            eventually(lambda: sink.spans or None)
            assert process.poll() is None


@pytest.mark.slow
@pytest.mark.parametrize("protocol", ["grpc", "http/protobuf"])
@pytest.mark.parametrize("signal", ["traces", "metrics", "logs"])
def test_exporters_respect_timeout(signal, protocol, silent_url, monkeypatch):
    variables = {"OTEL_EXPORTER_OTLP_PROTOCOL": protocol, f"OTEL_EXPORTER_OTLP_{signal.upper()}_TIMEOUT": "200"}
    for name, value in variables.items():
        monkeypatch.setenv(name, value)
    exporter = exporter_class(signal, "otlp", variables)(endpoint=silent_url)
    result = exporter.export(MetricsData([]) if signal == "metrics" else [])
    exporter.shutdown()
    assert result.name == "FAILURE"


@pytest.mark.parametrize(
    ("variables", "seconds"),
    [
        ({}, 10),
        ({"OTEL_EXPORTER_OTLP_TIMEOUT": "60000"}, 60),
        ({"OTEL_EXPORTER_OTLP_TIMEOUT": "60000", "OTEL_EXPORTER_OTLP_METRICS_TIMEOUT": "500"}, 0.5),
        ({"OTEL_EXPORTER_OTLP_TIMEOUT": "60000", "OTEL_METRIC_EXPORT_TIMEOUT": "2000"}, 2),
        ({"OTEL_EXPORTER_OTLP_TRACES_TIMEOUT": "500", "OTEL_BSP_EXPORT_TIMEOUT": "500"}, 10),
    ],
)
def test_export_timeout_is_shortest_of_signal(variables, seconds):
    assert export_timeout("metrics", variables) == seconds


def test_suspicious_timeout_is_logged(monkeypatch, caplog):
    monkeypatch.setattr(errors, "_logged_messages", set())
    assert export_timeout("traces", {"OTEL_EXPORTER_OTLP_TIMEOUT": "15"}) == 0.015
    (message,) = caplog.messages
    assert "OTEL_EXPORTER_OTLP_TIMEOUT=15 is in milliseconds" in message
