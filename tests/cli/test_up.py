import json
import re
import signal
from contextlib import closing, contextmanager
from socket import create_connection

import pytest
from spanhouse_server.server import VERSION
from spanhouse_storage import DataDirectory, EmbeddedConfig, StoreConfig, open_store

from tests.support.command import (
    FAST_SPAN_EXPORT,
    FREE_PORTS,
    SHUTDOWN_TIMEOUT,
    invoke_command,
    run_command,
    running_command,
    running_server,
)
from tests.support.polling import eventually
from tests.support.spans import request, span

PROTOBUF = {"Content-Type": "application/x-protobuf"}


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    """Return a server that started on an empty directory. Tests must not stop it."""
    with running_server("up", tmp_path_factory.mktemp("up") / "data", cold=True, **FAST_SPAN_EXPORT) as server:
        yield server


def send_span(server, service):
    """Send a span, and return its trace id."""
    sent = span("operation")
    assert server.post("/v1/traces", request({service: [sent]}).SerializeToString(), PROTOBUF)[0] == 200
    return sent.trace_id.hex()


def is_stored(server, trace_id):
    return server.get(f"/api/v1/traces/{trace_id}")[0] == 200


def get_services(server, tenant="default"):
    status, body = server.get("/api/v1/services", headers={"X-Scope-OrgID": tenant})
    assert status == 200, body
    return [row["service"] for row in json.loads(body)["services"]]


def run_failing_command(*arguments):
    """Return the exit code and the error message."""
    result = run_command(*arguments)
    assert "Traceback" not in result.stderr
    (message,) = [line for line in result.stderr.splitlines() if line.startswith("Error: ")]
    return result.returncode, message


@contextmanager
def incomplete_request(server):
    """Keep a connection open whose request body is incomplete."""
    host, _, port = server.addresses["otlp_http"].partition(":")
    with closing(create_connection((host, int(port)))) as connection:
        connection.sendall(b"POST /v1/traces HTTP/1.1\r\nHost: x\r\nContent-Length: 10\r\n\r\nhalf")
        yield


def test_ready_server_writes_its_process_id_version_and_addresses(server):
    assert (server.addresses["pid"], server.addresses["version"]) == (server.process.pid, VERSION)
    for name in ("otlp_grpc", "otlp_http", "http"):
        host, _, port = server.addresses[name].partition(":")
        assert (host, int(port) > 0) == ("127.0.0.1", True)
    assert server.get("/readyz")[0] == 200


def test_log_contains_the_addresses(server):
    (line,) = [line for line in server.log.splitlines() if " ready" in line]
    assert f"INFO ready, see http://{server.addresses['http']}" in line
    assert f"otlp_grpc={server.addresses['otlp_grpc']} " in line + " "


def test_log_contains_the_data_dir(server):
    (line,) = [line for line in server.log.splitlines() if " starting" in line]
    assert f"data_dir={server.data_dir}" in line


@pytest.mark.slow
def test_queries_return_sent_spans(server):
    trace_id = send_span(server, "first-service")
    eventually(lambda: is_stored(server, trace_id))
    eventually(lambda: "first-service" in get_services(server))


@pytest.mark.slow
def test_status_finds_the_server_by_its_data_dir(server):
    result = run_command("status", f"--data-dir={server.data_dir}")
    assert (result.returncode, result.stderr) == (0, "")
    rows = dict(line.split(maxsplit=1) for line in result.stdout.splitlines())
    assert rows["address"] == f"http://{server.addresses['http']}"
    assert rows["ready"] == "yes"
    assert re.fullmatch(r"[0-9.]+ ([KMG]i)?B \(all tenants\)", rows["store.bytes_on_disk"])
    assert rows["store.spans"].endswith(" (all tenants)")


def test_status_connects_to_loopback_if_the_address_is_all_interfaces(server):
    port = server.addresses["http"].rpartition(":")[2]
    result = invoke_command("status", "--json", SPANHOUSE_HTTP=f"0.0.0.0:{port}")
    assert result.returncode == 0
    assert json.loads(result.stdout)["ingest"]["state"] == "ready"


@pytest.mark.slow
def test_traces_of_the_server_belong_to_a_separate_tenant(server):
    get_services(server)
    eventually(lambda: "spanhouse" in get_services(server, "_spanhouse"))
    assert "spanhouse" not in get_services(server)


@pytest.mark.slow
def test_second_server_on_the_data_dir_reports_the_first(server):
    exit_code, message = run_failing_command("up", f"--data-dir={server.data_dir}", *FREE_PORTS)
    assert exit_code == 1
    assert f"{server.data_dir} is in use by another Spanhouse (process {server.process.pid})" in message
    assert server.get("/readyz")[0] == 200


@pytest.mark.slow
@pytest.mark.parametrize("option", ["otlp_grpc", "otlp_http", "http"])
def test_address_in_use_is_reported_with_its_option(server, tmp_path, option):
    flag = f"--{option.replace('_', '-')}"
    address = server.addresses[option]
    exit_code, message = run_failing_command("up", f"--data-dir={tmp_path}/d", *FREE_PORTS, f"{flag}={address}")
    assert exit_code == 1
    assert f"cannot listen on {address} ({option}): Address already in use" in message
    assert flag in message


@pytest.mark.slow
def test_signals_stop_the_server_without_data_loss(tmp_path):
    trace_ids = []
    for number in (signal.SIGTERM, signal.SIGINT):
        with running_server("up", tmp_path / "data") as server:
            trace_ids.append(send_span(server, "cart"))
            assert server.stop(number) == 0
            assert "Traceback" not in server.log
            assert server.log.splitlines()[-1].endswith("INFO stopped")
        assert not (tmp_path / "data" / "spanhouse.json").exists()
    with running_server("up", tmp_path / "data") as server:
        eventually(lambda: all(is_stored(server, trace_id) for trace_id in trace_ids))


@pytest.mark.slow
def test_killed_server_loses_no_acknowledged_data(tmp_path):
    with running_server("up", tmp_path / "data", "--segment-age=60s") as server:
        trace_id = send_span(server, "cart")
        server.process.kill()
        server.process.wait()
    assert (tmp_path / "data" / "spanhouse.json").exists()
    assert run_failing_command("status", f"--data-dir={tmp_path}/data")[0] == 1
    with running_server("up", tmp_path / "data") as server:
        eventually(lambda: is_stored(server, trace_id))


@pytest.mark.slow
def test_signal_during_the_start_stops_the_server(tmp_path):
    log = tmp_path / "log"
    with running_command(log, "up", f"--data-dir={tmp_path}/data", *FREE_PORTS, SHUTDOWN_TIMEOUT) as process:
        eventually(lambda: "starting" in log.read_text())
        process.send_signal(signal.SIGTERM)
        assert process.wait() == 0
    assert "Traceback" not in log.read_text()


@pytest.mark.slow
def test_second_ctrl_c_ends_the_server_at_once(tmp_path):
    with running_server("up", tmp_path / "data") as server:
        with incomplete_request(server):
            server.process.send_signal(signal.SIGINT)
            eventually(lambda: "stopping" in server.log)
            server.process.send_signal(signal.SIGTERM)
            assert server.stop(signal.SIGINT) == 128 + signal.SIGINT
        assert "Stopping at once." in server.log


@pytest.mark.slow
def test_incomplete_request_does_not_prevent_the_shutdown(tmp_path):
    with running_server("up", tmp_path / "data") as server, incomplete_request(server):
        assert server.stop() == 0


@pytest.mark.slow
def test_newer_schema_is_rejected(tmp_path):
    assert run_command("migrate", f"--data-dir={tmp_path}/data").returncode == 0
    with closing(open_store(StoreConfig(engine=EmbeddedConfig(path=DataDirectory(tmp_path / "data").engine)))) as store:
        store.command("INSERT INTO schema_migrations (version, name, checksum) SELECT 999, 'future', 'x'")
    exit_code, message = run_failing_command("up", f"--data-dir={tmp_path}/data", *FREE_PORTS)
    assert exit_code == 1
    assert "the database schema has version 999" in message


@pytest.mark.slow
def test_public_address_causes_a_warning(tmp_path):
    with running_server("up", tmp_path / "data", "--http=0.0.0.0:0", "--access=open", "--no-self-tracing") as server:
        (warning,) = server.warnings
        assert f"http listens on {server.addresses['http']}, which other machines can reach" in warning


@pytest.mark.slow
def test_json_log_has_an_object_on_each_line(tmp_path):
    with running_server("up", tmp_path / "data", SPANHOUSE_LOG_FORMAT="json") as server:
        assert server.stop() == 0
        records = [json.loads(line) for line in server.log.splitlines()]
    messages = [record["message"] for record in records]
    assert [message for message in messages if message in ("stopping", "stopped")] == ["stopping", "stopped"]
    (ready,) = [record for record in records if record["message"].startswith("ready")]
    assert ready["http"] == server.addresses["http"]


def test_invalid_option_prevents_the_start(tmp_path):
    result = invoke_command("up", f"--data-dir={tmp_path}/data", "--query-timeout=10")
    assert (result.returncode, (tmp_path / "data").exists()) == (2, False)
    assert "--query-timeout: invalid value '10' for query_timeout; expected a time from 1ms to 1h" in result.stderr


@pytest.mark.slow
def test_data_dir_that_cannot_be_created_is_reported(tmp_path):
    (tmp_path / "file").write_text("")
    exit_code, message = run_failing_command("up", f"--data-dir={tmp_path}/file/data", *FREE_PORTS)
    assert (exit_code, "Not a directory" in message) == (1, True)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("variables", "is_traced"),
    [
        ({"OTEL_PROPAGATORS": "b3", "OTEL_PYTHON_TRACER_PROVIDER": "no_such_provider"}, True),
        ({"OTEL_BSP_MAX_EXPORT_BATCH_SIZE": "99999"}, False),
    ],
)
def test_opentelemetry_variables_do_not_prevent_the_start(tmp_path, variables, is_traced):
    with running_server("up", tmp_path / "data", **variables) as server:
        assert server.get("/api/v1/services")[0] == 200
        assert server.stop() == 0
        assert "Traceback" not in server.log
        assert ("cannot trace Spanhouse itself" in server.log) == (not is_traced)


@pytest.mark.slow
def test_request_with_too_many_spans_is_rejected(tmp_path):
    with running_server("up", tmp_path / "data", "--max-items=2") as server:
        bodies = [request({"cart": [span() for _ in range(count)]}).SerializeToString() for count in (2, 3)]
        responses = [server.post("/v1/traces", body, PROTOBUF) for body in bodies]
    assert [status for status, _ in responses] == [200, 413]
    assert b"2" in responses[1][1]


def test_first_start_logs_one_line_about_the_schema(server):
    assert server.log.count("created the database schema") == 1
    assert "migrating the database" not in server.log
    assert "changed the retention" not in server.log


@pytest.mark.slow
@pytest.mark.parametrize("path", ["/v1/traces", "/v1/metrics"])
def test_query_port_names_the_otlp_address(server, path):
    status, body = server.post(path, b"", PROTOBUF, "http")

    assert status == 404
    assert json.loads(body)["detail"].endswith(f"send OTLP/HTTP to http://{server.addresses['otlp_http']}")
