import pytest

from tests.demo.otlp_sink import otlp_sink
from tests.instrumentation.running import environment, run
from tests.support.ports import free_port

pytestmark = pytest.mark.slow

PROGRAM = """
import sqlite3
from opentelemetry import trace
with trace.get_tracer("shop").start_as_current_span("sale"):
    print(sqlite3.connect(":memory:").execute("select 6 * 7").fetchone()[0])
"""
NO_EXPORTERS = {
    "OTEL_SERVICE_NAME": "shop",
    "OTEL_TRACES_EXPORTER": "none",
    "OTEL_METRICS_EXPORTER": "none",
    "SPANHOUSE_OTEL_CONTAIN": "1",
}


@pytest.mark.parametrize(
    ("variable", "value"),
    [
        ("OTEL_TRACES_EXPORTER", "otpl,none"),
        ("OTEL_METRICS_EXPORTER", "prometheus,none"),
        ("OTEL_LOGS_EXPORTER", "lgos"),
        ("OTEL_PROPAGATORS", "tracecontext,zipking"),
        ("OTEL_TRACES_SAMPLER", "somewhat_on"),
        ("OTEL_PYTHON_ID_GENERATOR", "dice"),
        ("OTEL_SPAN_ATTRIBUTE_COUNT_LIMIT", "many"),
        ("OTEL_PYTHON_AUTO_INSTRUMENTATION_EXPERIMENTAL_GEVENT_PATCH", "patch_some"),
        ("SPANHOUSE_OTEL_SPOOL_BYTES", "much"),
        ("SPANHOUSE_OTEL_SPOL_DIR", "/tmp"),
    ],
)
def test_invalid_option_is_logged_in_one_line(variable, value, tmp_path):
    process = run(["python", "-c", PROGRAM], tmp_path, environment(None, **NO_EXPORTERS | {variable: value}))

    assert (process.returncode, process.stdout) == (0, "42\n")
    (message,) = process.stderr.splitlines()
    assert value.partition(",")[0] in message or variable in message


def test_sampler_name_is_case_insensitive(tmp_path):
    program = "from opentelemetry import trace; print(trace.get_tracer('shop').start_span('sale').is_recording())"
    process = run(
        ["python", "-c", program], tmp_path, environment(None, **NO_EXPORTERS, OTEL_TRACES_SAMPLER="ALWAYS_OFF")
    )

    assert (process.stdout, process.stderr) == ("False\n", "")


def test_unavailable_endpoint_is_logged_once_per_signal(tmp_path):
    variables = {
        "OTEL_SERVICE_NAME": "shop",
        "OTEL_EXPORTER_OTLP_ENDPOINT": f"http://127.0.0.1:{free_port()}",
        "OTEL_EXPORTER_OTLP_TRACES_TIMEOUT": "4000",
        "SPANHOUSE_OTEL_EXIT_TIMEOUT": "1m",
    }
    process = run(["python", "-c", PROGRAM], tmp_path, environment(None, **variables))

    assert (process.returncode, process.stdout) == (0, "42\n")
    signals = [message.split()[2] for message in process.stderr.splitlines() if "Connection refused" in message]
    assert (signals.count("metrics"), signals.count("traces")) == (1, 1)


def test_invalid_privacy_rules_are_logged_in_one_line(tmp_path):
    with otlp_sink() as sink:
        variables = environment(sink, OTEL_SERVICE_NAME="shop", SPANHOUSE_OTEL_PRIVACY_RULES="- drop: [user.id")
        process = run(["python", "-c", PROGRAM], tmp_path, variables)

    (message,) = process.stderr.splitlines()
    assert (process.returncode, process.stdout) == (0, "42\n")
    assert "privacy rules, SPANHOUSE_OTEL_PRIVACY_RULES:1: cannot be read" in message


def test_unusable_spool_is_logged_once(tmp_path):
    (tmp_path / "file").touch()
    variables = {
        "OTEL_SERVICE_NAME": "shop",
        "OTEL_METRICS_EXPORTER": "none",
        "OTEL_EXPORTER_OTLP_ENDPOINT": f"http://127.0.0.1:{free_port()}",
        "SPANHOUSE_OTEL_SPOOL_DIR": str(tmp_path / "file/spool"),
    }
    process = run(["python", "-c", PROGRAM], tmp_path, environment(None, **variables))

    assert (process.returncode, process.stdout) == (0, "42\n")
    assert process.stderr.count(f"cannot store spans in {tmp_path}/file/spool") == 1


def test_internal_error_does_not_affect_program(tmp_path):
    package = tmp_path / "opentelemetry"
    package.mkdir()
    (package / "__init__.py").write_text("raise RuntimeError('not today')\n")
    variables = environment(None, **NO_EXPORTERS)
    variables["PYTHONPATH"] = f"{tmp_path}:{variables.get('PYTHONPATH', '')}"
    process = run(["python", "-c", "print(42)"], tmp_path, variables)

    assert (process.returncode, process.stdout) == (0, "42\n")
    assert process.stderr == "spanhouse instrumentation: begin: RuntimeError (not today)\n"
