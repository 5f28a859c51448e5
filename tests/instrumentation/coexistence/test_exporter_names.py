"""All names of the OTLP exporter mean the same."""

import sys

import pytest
from spanhouse_instrumentation.otel_variables import SIGNALS
from spanhouse_instrumentation.own_environment import own_environment
from spanhouse_instrumentation.startup.exporters import exporter_names, otlp_protocol

from tests.instrumentation.coexistence.comparison import WHOLE_TRACE, has_secrets, metrics, run_program, tree
from tests.instrumentation.running import environment, run


@pytest.mark.parametrize("signal", SIGNALS)
@pytest.mark.parametrize("prefix", ["", "SPANHOUSE_"])
@pytest.mark.parametrize(
    ("value", "other_protocol", "names", "protocol"),
    [
        ("otlp_proto_http", "grpc", ["otlp"], "http/protobuf"),
        ("OTLP_Proto_gRPC", "http/protobuf", ["otlp"], "grpc"),
        ("Console, otlp_proto_grpc ,otlp", "", ["console", "otlp"], "grpc"),
        ("otlp_proto_http,otlp_proto_grpc", "", ["otlp"], "http/protobuf"),
        ("OTLP", "grpc", ["otlp"], "grpc"),
        ("NONE", "", [], "http/protobuf"),
    ],
)
def test_name_selects_otlp_with_its_protocol(signal, prefix, value, other_protocol, names, protocol):
    variables = {f"{prefix}OTEL_{signal.upper()}_EXPORTER": value, "OTEL_EXPORTER_OTLP_PROTOCOL": other_protocol}
    variables = own_environment(variables)

    assert (exporter_names(signal, variables), otlp_protocol(signal, variables)) == (names, protocol)


@pytest.mark.slow
def test_data_arrives_once_after_the_privacy_rules(tmp_path):
    variables = {f"OTEL_{signal.upper()}_EXPORTER": "otlp_proto_http" for signal in SIGNALS}

    result = run_program("setups.py", "provider", tmp_path, shared=True, **variables)

    assert tree(result.spanhouse) == WHOLE_TRACE
    assert not has_secrets(result.spanhouse)
    assert [point.as_int for point in metrics(result.spanhouse)["orders"]] == [1]


@pytest.mark.slow
def test_check_names_the_exporters_that_bypass_the_privacy_rules(tmp_path):
    package = tmp_path / "pull-1.dist-info"
    package.mkdir()
    (package / "METADATA").write_text("Name: pull\nVersion: 1\n")
    reader = "opentelemetry.sdk.metrics.export:InMemoryMetricReader"
    (package / "entry_points.txt").write_text(f"[opentelemetry_metrics_exporter]\npull = {reader}\n")
    exporters = {f"OTEL_{signal.upper()}_EXPORTER": "console" for signal in SIGNALS}
    exporters["OTEL_METRICS_EXPORTER"] += ",pull"

    process = run(["--check"], tmp_path, environment(PYTHONPATH=str(tmp_path), **exporters))

    assert process.stdout.splitlines()[-4:] == [
        "Traces   go to the exporter console",
        "Metrics  go to the exporter console",
        "Metrics  go to the exporter pull, without the privacy rules",
        "Logs     go to the exporter console",
    ]


@pytest.mark.slow
def test_other_exporter_gets_spans_after_the_privacy_rules(tmp_path):
    (tmp_path / "app.py").write_text("import sqlite3\nsqlite3.connect(':memory:').execute(\"SELECT a, 'Ada'\")")
    variables = environment(OTEL_TRACES_EXPORTER="console", OTEL_METRICS_EXPORTER="none", OTEL_LOGS_EXPORTER="none")

    process = run([sys.executable, "app.py"], tmp_path, variables)

    assert '"db.query.text": "SELECT a, ?"' in process.stdout
    assert "exception.stacktrace" in process.stdout
    assert "Ada" not in process.stdout
