import pytest
from opentelemetry.instrumentation import bootstrap_gen
from spanhouse_instrumentation.launcher.inventory import InstrumentationStatus, list_instrumentations
from spanhouse_instrumentation.settings import Settings

from tests.demo.otlp_sink import otlp_sink
from tests.instrumentation.export.http_collector import Reply, running_http_collector
from tests.instrumentation.running import environment, run
from tests.support.ports import free_port


@pytest.mark.slow
def test_check_lists_instrumentations_and_endpoints(tmp_path):
    with otlp_sink() as sink:
        variables = environment(sink, OTEL_PYTHON_DISABLED_INSTRUMENTATIONS="flask")
        process = run(["--check", "uvicorn", "billing:app"], tmp_path, variables)

    lines = " ".join(process.stdout.split())
    assert process.returncode == 0, process.stderr
    assert "Service: billing, from the command line" in lines
    assert "fastapi, gevent, grpc_aio_client," in lines.partition("Not instrumented")[0]
    assert "flask disabled by OTEL_PYTHON_DISABLED_INSTRUMENTATIONS" in lines
    assert f"Traces go to {sink.http_url}/v1/traces (http/protobuf), which answers" in lines
    assert f"Metrics go to {sink.http_url}/v1/metrics (http/protobuf), which answers" in lines
    assert "Logs are not sent (OTEL_LOGS_EXPORTER=none)" in lines


@pytest.mark.slow
@pytest.mark.parametrize(
    ("variables", "service"),
    [
        ({"OTEL_SERVICE_NAME": "checkout"}, "checkout, from OTEL_SERVICE_NAME"),
        ({"OTEL_RESOURCE_ATTRIBUTES": "service.name=checkout"}, "checkout, from OTEL_RESOURCE_ATTRIBUTES"),
    ],
)
def test_check_shows_configured_service_name(variables, service, tmp_path):
    no_exporters = {"OTEL_TRACES_EXPORTER": "none", "OTEL_METRICS_EXPORTER": "none"}
    process = run(["--check", "uvicorn", "billing:app"], tmp_path, environment(None, **no_exporters, **variables))

    assert process.stdout.startswith(f"Service: {service}\n")


@pytest.mark.slow
def test_check_explains_unavailable_endpoint(tmp_path):
    port = free_port()
    variables = {"OTEL_EXPORTER_OTLP_ENDPOINT": f"http://127.0.0.1:{port}", "OTEL_METRICS_EXPORTER": "none"}
    process = run(["--check"], tmp_path, environment(None, **variables))

    assert process.returncode == 1
    assert f"127.0.0.1:{port}/v1/traces (http/protobuf), which fails: Connection refused\n" in process.stdout


@pytest.mark.slow
def test_check_explains_unknown_path(tmp_path):
    with running_http_collector() as collector:
        collector.default_reply = Reply(404, b"")
        variables = {"OTEL_EXPORTER_OTLP_ENDPOINT": f"{collector.url}/v1/traces", "OTEL_METRICS_EXPORTER": "none"}
        process = run(["--check"], tmp_path, environment(None, **variables))

    assert process.returncode == 1
    assert "which fails: HTTP 404 (set OTEL_EXPORTER_OTLP_ENDPOINT to the OTLP port without /v1/" in process.stdout


@pytest.mark.slow
def test_metrics_endpoint_without_scheme_is_explained(tmp_path):
    program = "from opentelemetry import metrics; metrics.get_meter('shop').create_counter('sales').add(1)"
    variables = environment(
        None,
        OTEL_EXPORTER_OTLP_ENDPOINT=f"127.0.0.1:{free_port()}",
        OTEL_TRACES_EXPORTER="none",
        SPANHOUSE_OTEL_EXIT_TIMEOUT="30s",
    )
    process = run(["python", "-c", program], tmp_path, variables)

    assert "/v1/metrics is ignored: it has to be http:// or https://" in process.stderr


@pytest.mark.slow
def test_check_reports_invalid_options(tmp_path):
    (tmp_path / "file").touch()
    variables = {
        "OTEL_EXPORTER_OTLP_ENDPOINT": "collector:4318",
        "OTEL_METRICS_EXPORTER": "none",
        "SPANHOUSE_OTEL_PRIVACY_RULES": "- drop: [user.id",
        "SPANHOUSE_OTEL_SPOOL_DIR": f"{tmp_path}/file/spool",
        "SPANHOUSE_OTEL_SPOL": "false",
    }
    process = run(["--check"], tmp_path, environment(None, **variables))

    assert process.returncode == 1
    assert "which is not a URL: it must begin with http:// or https://\n" in process.stdout
    assert f"cannot be stored in {tmp_path}/file/spool: Not a directory\n" in process.stdout
    option_message, rules_message = process.stderr.splitlines()
    assert (
        "SPANHOUSE_OTEL_SPOL is ignored: there is no such option; did you mean SPANHOUSE_OTEL_SPOOL?" in option_message
    )
    assert "privacy rules" in rules_message


@pytest.mark.slow
def test_check_tests_grpc_and_fallback_endpoints(tmp_path):
    with otlp_sink() as sink:
        variables = environment(sink, OTEL_METRICS_EXPORTER="none", SPANHOUSE_OTEL_FALLBACK_ENDPOINTS=sink.http_url)
        http = run(["--check"], tmp_path, variables)
        grpc = {
            "OTEL_EXPORTER_OTLP_ENDPOINT": sink.grpc_url,
            "OTEL_EXPORTER_OTLP_PROTOCOL": "grpc",
            "OTEL_EXPORTER_OTLP_COMPRESSION": "none",  # which upstream's exporters take for a mistake
        }
        process = run(["--check"], tmp_path, environment(None, OTEL_METRICS_EXPORTER="none", **grpc))

    assert http.stdout.count(f"{sink.http_url}/v1/traces (http/protobuf), which answers") == 2
    assert "(grpc), which answers" in process.stdout


@pytest.mark.slow
def test_wrong_port_is_explained(tmp_path):
    program = "from opentelemetry import trace; trace.get_tracer('shop').start_span('sale').end()"
    for protocol, expected, port in (("http/protobuf", "gRPC", 4318), ("grpc", "HTTP", 4317)):
        with otlp_sink() as sink:
            url = sink.grpc_url if expected == "gRPC" else sink.http_url
            variables = environment(
                None,
                OTEL_EXPORTER_OTLP_ENDPOINT=url,
                OTEL_EXPORTER_OTLP_PROTOCOL=protocol,
                OTEL_SERVICE_NAME="shop",
                SPANHOUSE_OTEL_EXIT_TIMEOUT="8s",
            )
            messages = [run(["--check"], tmp_path, variables).stdout]
            messages += run(["python", "-c", program], tmp_path, variables).stderr.splitlines()

        assert len(messages) >= 2
        for message in messages:
            assert f"this port expects {expected}: use the" in message
            assert f"usually {port}" in message
            assert "\\x00" not in message


@pytest.mark.slow
def test_missing_instrumentation_has_install_command(monkeypatch):
    # Upstream has such rows for other libraries. Here, the library is installed and the instrumentation is not.
    row = {"library": "pytest >= 1.0", "instrumentation": "opentelemetry-instrumentation-pytest==0.66b1"}
    monkeypatch.setattr(bootstrap_gen, "libraries", [*bootstrap_gen.libraries, row])
    monkeypatch.setattr("spanhouse_instrumentation.launcher.inventory.libraries", bootstrap_gen.libraries)

    reason = "pip install 'opentelemetry-instrumentation-pytest==0.66b1'"
    assert InstrumentationStatus("pytest", "off", reason) in list_instrumentations(Settings(), {})


@pytest.mark.slow
@pytest.mark.parametrize("name", ["shop", "pymongo"], ids=["unknown", "with an instrumentation"])
def test_remains_of_removed_distribution_are_ignored(monkeypatch, tmp_path, name):
    previous = list_instrumentations(Settings(), {})
    (tmp_path / f"{name}-1.0.dist-info").mkdir()
    monkeypatch.syspath_prepend(tmp_path)

    assert list_instrumentations(Settings(), {}) == previous


def test_incompatible_version_is_explained(monkeypatch):
    version_function = "opentelemetry.instrumentation.dependencies.version"
    monkeypatch.setattr(version_function, lambda name: "0.1" if name == "flask" else "99")

    instrumentations = {status.name: status for status in list_instrumentations(Settings(), {})}
    assert instrumentations["flask"] == InstrumentationStatus(
        "flask", "off", "flask 0.1 is installed, but it needs flask>=1.0"
    )
