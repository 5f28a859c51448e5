"""SQL and exports through the commands, the API and MCP of a running server."""

import json
import random
import signal
import socket
import time
from urllib.parse import urlsplit

import duckdb
import httpx2
import pytest

from tests.support.command import invoke_command, run_command, running_command, running_server
from tests.support.logs import logs_request, record, wait_for_records
from tests.support.polling import MAX_SECONDS, eventually
from tests.support.spans import CLIENT, CONSUMER, PRODUCER, SECOND, SERVER, group_by_service, link_to, request, span

pytestmark = pytest.mark.slow

DATABASE = {"db.system.name": "postgresql", "db.namespace": "shop", "db.query.text": "SELECT * FROM stock"}
QUEUE = {"messaging.system": "kafka", "messaging.destination.name": "orders"}
ORDERS = 15


def orders(start):
    for number in range(ORDERS):
        at, fails = start + number * SECOND, number % 7 == 0
        root = span("POST /order", kind=SERVER, start=at, duration=15 * SECOND if number == 3 else SECOND)
        call = span("POST", kind=CLIENT, parent=root, start=at + 1, attributes={"http.response.status_code": 200})
        message = span("send", kind=PRODUCER, parent=root, start=at + 2, attributes=QUEUE)
        yield from (("checkout", item) for item in (root, call, message))
        yield "checkout", span("SELECT", kind=CLIENT, parent=root, start=at + 3, attributes=DATABASE)
        yield "payment", span("POST /pay", kind=SERVER, parent=call, start=at + 4, error=fails)
        yield "mail", link_to(span("process", kind=CONSUMER, start=at + 5, attributes=QUEUE), message)


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    flags = ("--no-self-tracing", "--mcp=sql", "--query-clients=1")
    with running_server("up", tmp_path_factory.mktemp("sql") / "data", *flags) as server:
        start = time.time_ns() - 300 * SECOND
        start -= start % (60 * SECOND)  # the edges of one minute appear at once
        server.export(request(group_by_service(orders(start)), version="1", environment="prod"))
        records = [record('{"level":"warn","msg":"late","n":1}', at=start), record("\u202edone", at=start + 1)]
        server.export(logs_request({"mail": records}))
        wait_for_records(server, "mail", 2)
        yield server


@pytest.fixture(scope="module")
def bulk(server):
    """Store more spans than the buffers of a connection can hold, and return their tenant."""
    rng, start = random.Random(1), time.time_ns() - 300 * SECOND
    for _ in range(30):
        spans = [span(start=start, attributes={"text": rng.randbytes(500).hex()}) for _ in range(1000)]
        server.export(request({"bulk": spans}), "bulk")
    return "bulk"


@pytest.fixture
def run(server):
    return lambda *arguments: invoke_command(*arguments, f"--data-dir={server.data_dir}")


@pytest.fixture
def client(server):
    with httpx2.Client(base_url=server.url, timeout=MAX_SECONDS, trust_env=False) as client:
        yield client


def test_sql_prints_a_table_in_which_text_stays_text(run):
    result = run("sql", "SELECT body, severity_number AS level, attributes FROM logs ORDER BY time")

    assert result.stdout.splitlines() == [
        "body        level  attributes",
        'late           13  {"n": "1"}',
        r"\u202edone      0  {}",
    ]


def test_csv_has_no_formula(run):
    result = run("sql", "--csv", "SELECT '=1+1' AS text, -1 AS number, NULL AS nothing, 'a,\\nb' AS lines")

    assert result.stdout == 'text,number,nothing,lines\n\'=1+1,-1,,"a,\nb"\n'


@pytest.mark.parametrize("name", ["spans.parquet", "spans.jsonl"])
def test_empty_export_says_so(run, tmp_path, name):
    assert "has no rows" in run("export", "--service=paymnt", str(tmp_path / name)).stderr


def test_sql_names_the_cause_of_an_error(run):
    result = run("sql", "SELECT file('owner.token')")

    assert result.returncode == 1
    assert "the function 'file' does not exist, or is not allowed" in result.stderr


def test_only_an_admin_of_the_tenant_runs_sql(run, client):
    def call(role):
        token = run("tokens", "add", role.replace("@", "-"), f"--role={role}").stdout.strip() if role else ""
        headers = {"X-Scope-OrgID": "default"} | ({"Authorization": f"Bearer {token}"} if token else {})
        arguments = {"statement": "SELECT count() FROM spans"}
        message = {"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": {"name": "sql", "arguments": arguments}}
        result = client.post("/mcp", json=message, headers=headers).json()["result"]
        has_rows = f"[{6 * ORDERS}]" in result["content"][0]["text"]
        return client.post("/api/v1/sql", json=arguments, headers=headers).status_code, has_rows

    assert [call(role) for role in ("", "editor", "admin@other", "admin@default")] == [
        (401, False),
        (403, False),
        (403, False),
        (200, True),
    ]


def test_spans_and_logs_that_are_sent_again_give_the_same_answers(server, run, tmp_path):
    for name, path in (("spans", "/v1/traces"), ("logs", "/v1/logs")):
        assert run("export", f"--signal={name}", str(file := tmp_path / f"{name}.jsonl")).returncode == 0
        headers = {"Content-Type": "application/json", "X-Scope-OrgID": "copy"}
        assert server.post(path, file.read_bytes(), headers)[0] == 200

    def read_answers(tenant):
        traces = server.get_json("/api/v1/traces", tenant, limit=1000)["traces"]
        edges = eventually(lambda: server.get_json("/api/v1/service-map", tenant)["edges"])
        services = server.get_json("/api/v1/services", tenant)["services"]
        return {
            "traces": {row["trace_id"]: server.get_json(f"/api/v1/traces/{row['trace_id']}", tenant) for row in traces},
            "edges": sorted((edge["client"], edge["server"], edge["calls"], edge["errors"]) for edge in edges),
            "requests": sorted((row["service"], row["requests"], row["errors"], row["latency_ns"]) for row in services),
            "logs": [log | {"id": ""} for log in server.get_json("/api/v1/logs", tenant)["logs"]],
        }

    original = read_answers("default")
    assert (len(original["traces"]), len(original["edges"]), len(original["logs"])) == (2 * ORDERS, 5, 2)
    assert read_answers("copy") == original


def test_file_has_the_selection(run, tmp_path):
    result = run("export", "--from=now-30d", str(file := tmp_path / "failed.parquet"), "status", "=", "error")

    assert "expired" in result.stderr
    assert "Wrote" in result.stderr
    assert duckdb.sql(f"SELECT service, count() FROM '{file}' GROUP BY ALL").fetchall() == [("payment", 3)]
    assert list(tmp_path.iterdir()) == [file]


def test_export_goes_to_standard_output(server):
    result = run_command("export", "--signal=logs", "--format=otlp", "-", f"--data-dir={server.data_dir}")

    assert "resourceLogs" in json.loads(result.stdout)


def test_refused_export_keeps_the_earlier_file(run, tmp_path):
    (file := tmp_path / "spans.parquet").write_text("earlier")

    assert run("export", str(file), "duration >").returncode == 1
    assert run("export", str(tmp_path / "spans.csv")).returncode == 2
    assert (list(tmp_path.iterdir()), file.read_text()) == ([file], "earlier")


def test_stalled_reader_holds_no_client_of_the_store(server, bulk):
    address = urlsplit(server.url)
    with socket.create_connection((address.hostname, address.port)) as reader:
        reader.sendall(b"GET /api/v1/export?format=otlp HTTP/1.1\r\nHost: localhost\r\nX-Scope-OrgID: bulk\r\n\r\n")
        head = reader.recv(2000).lower()

        assert b"transfer-encoding: chunked" in head
        assert b"x-spanhouse-estimated-bytes: 3" in head
        assert server.get_json("/api/v1/analyze", bulk)["total"]["values"] == [30_000]


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_interrupted_command_leaves_no_file(tmp_path, number):
    (directory := tmp_path / "output").mkdir()
    with socket.create_server(("127.0.0.1", 0)) as silent:
        url = f"--url=http://127.0.0.1:{silent.getsockname()[1]}"
        with running_command(tmp_path / "log", "export", url, str(directory / "spans.parquet")) as process:
            connection, _ = silent.accept()
            with connection:
                connection.sendall(b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n4\r\nPAR1\r\n")
                eventually(lambda: list(directory.iterdir()))
                process.send_signal(number)
                assert process.wait(MAX_SECONDS) == 1

    assert list(directory.iterdir()) == []


def test_response_that_breaks_off_leaves_no_file(tmp_path):
    (directory := tmp_path / "output").mkdir()
    with socket.create_server(("127.0.0.1", 0)) as failing:
        url = f"--url=http://127.0.0.1:{failing.getsockname()[1]}"
        with running_command(tmp_path / "log", "export", url, str(directory / "spans.jsonl")) as process:
            connection, _ = failing.accept()
            with connection:
                connection.recv(4096)
                connection.sendall(b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n3\r\n{}\n\r\n")
            assert process.wait(MAX_SECONDS) == 1

    assert "broke off" in (tmp_path / "log").read_text()
    assert list(directory.iterdir()) == []
