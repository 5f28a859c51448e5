"""The command `spanhouse send-logs`, with a real server."""

import signal
import socket
import subprocess
import sys
import time
from http.server import BaseHTTPRequestHandler, HTTPServer

import pytest
from spanhouse_collector.admission.api_keys import add_key

from tests.support.children import Child
from tests.support.command import run_command, running_command, running_server
from tests.support.logs import wait_for_records
from tests.support.native import require_native
from tests.support.polling import eventually
from tests.support.ports import free_ports
from tests.support.stack_traces import TRACES

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def keys_file(tmp_path_factory):
    return tmp_path_factory.mktemp("send") / "keys"


@pytest.fixture(scope="module")
def key(keys_file):
    return add_key(keys_file, "shipper", "shop")


@pytest.fixture(scope="module")
def server(keys_file, key):
    options = ("--no-self-tracing", f"--keys-file={keys_file}", "--max-items=100")
    with running_server("up", keys_file.with_name("data"), *options) as server:
        yield server


def read_bodies(server, service, count):
    return [record["body"] for record in wait_for_records(server, service, count, "shop")]


def test_files_are_sent_in_order_and_in_batches_that_fit(server, key, tmp_path):
    lines = [f"line {number // 2}" for number in range(250)]
    (tmp_path / "cart.log").write_text("\n".join(lines))
    arguments = (f"--data-dir={server.data_dir}", "--resource=zone=a", "--tenant=shop", str(tmp_path / "cart.log"))
    result = run_command("send-logs", *arguments, SPANHOUSE_TOKEN=key)

    assert (result.returncode, result.stderr) == (0, "")
    records = wait_for_records(server, "cart", 250, "shop")
    assert [record["body"] for record in records] == lines
    source = {"host.name": socket.gethostname(), "log.file.path": str(tmp_path / "cart.log"), "zone": "a"}
    assert records[0]["resource"].items() >= source.items()


def test_standard_input_is_sent_at_once_without_importing_the_engine(server, key, monkeypatch):
    monkeypatch.setenv("SPANHOUSE_TOKEN", key)
    options = [f"--otlp-http={server.addresses['otlp_http']}", "--service=piped", "--tenant=shop"]
    command = [sys.executable, "-X", "importtime", "-m", "spanhouse_cli", "send-logs", *options]
    with Child(command, stdin=subprocess.PIPE, stderr=subprocess.PIPE, bufsize=0) as process:
        process.stdin.write(b"first\nlast")
        assert read_bodies(server, "piped", 1) == ["first"]
        imports = {line.split()[-1] for line in process.communicate()[1].decode().splitlines()}
    assert process.returncode == 0
    assert read_bodies(server, "piped", 2) == ["first", "last"]
    assert not imports & {"chdb", "clickhouse_connect", "numpy", "spanhouse_collector", "spanhouse_server.server"}


def test_followed_file_is_sent_until_ctrl_c(server, key, tmp_path):
    path = tmp_path / "followed.log"
    path.write_text("one\n")
    arguments = ("send-logs", f"--data-dir={server.data_dir}", "--follow", str(path))
    with running_command(tmp_path / "output", *arguments, SPANHOUSE_TOKEN=key) as process:
        assert read_bodies(server, "followed", 1) == ["one"]
        path.rename(tmp_path / "rotated")
        path.write_text("two\nthree")
        process.send_signal(signal.SIGINT)
        assert process.wait() == 0
    assert read_bodies(server, "followed", 3) == ["one", "two", "three"]

    with path.open("a") as file:
        file.write("\nfour\n")
    with running_command(tmp_path / "output", *arguments, SPANHOUSE_TOKEN=key):
        assert read_bodies(server, "followed", 4) == ["one", "two", "three", "four"]


def test_refused_lines_and_missing_keys_give_exit_code_1(server, key, tmp_path):
    (tmp_path / "old.log").write_text(f'new\n{{"ts": {time.time() - 10 * 86_400}}}\n')
    arguments = ("send-logs", f"--data-dir={server.data_dir}", str(tmp_path / "old.log"))
    result = run_command(*arguments)
    assert (result.returncode, "Set SPANHOUSE_TOKEN" in result.stderr) == (1, True)
    result = run_command(*arguments, SPANHOUSE_TOKEN=key)
    assert (result.returncode, "1 older than retention_logs" in result.stderr) == (1, True)
    assert read_bodies(server, "old", 1) == ["new"]


def test_lines_are_stored_once_after_an_outage_and_a_lost_response(server, key, tmp_path):
    statuses = [503, 200]

    class Proxy(BaseHTTPRequestHandler):
        def do_POST(self):
            _, body = server.post(self.path, self.rfile.read(int(self.headers["Content-Length"])), dict(self.headers))
            self.send_response(statuses.pop(0))
            self.end_headers()
            self.wfile.write(body)

    (port,) = free_ports(1)
    (tmp_path / "retried.log").write_text("equal\nequal\n")
    arguments = ("send-logs", f"--otlp-http=127.0.0.1:{port}", str(tmp_path / "retried.log"))
    with running_command(tmp_path / "output", *arguments, "--retry-for=600", SPANHOUSE_TOKEN=key) as process:
        eventually(lambda: "Retrying." in (tmp_path / "output").read_text())
        with HTTPServer(("127.0.0.1", port), Proxy) as proxy:
            while statuses:
                proxy.handle_request()
        assert process.wait() == 0
    server.post("/v1/logs?service=retried", b"end", {"Authorization": f"Bearer {key}"})
    assert read_bodies(server, "retried", 3) == ["equal", "equal", "end"]

    result = run_command(*arguments, "--retry-for=0")
    assert (result.returncode, "not all lines were sent" in result.stderr) == (1, True)


@pytest.mark.parametrize(("name", "advice"), [("app.log", "iconv"), ("app.log.gz", "zcat")])
def test_file_that_is_not_utf8_text_gets_advice(server, tmp_path, name, advice):
    (tmp_path / name).write_text("line\n", "utf-16")
    result = run_command("send-logs", f"--data-dir={server.data_dir}", str(tmp_path / name))
    assert (result.returncode > 0, advice in result.stderr) == (True, True)


def test_stack_traces_are_joined_also_if_a_batch_is_too_large(server, key, tmp_path):
    (tmp_path / "traces.log").write_text("\n".join(TRACES.values()))
    arguments = ("send-logs", f"--data-dir={server.data_dir}", str(tmp_path / "traces.log"))
    run_command(*arguments, SPANHOUSE_TOKEN=key)
    assert read_bodies(server, "traces", len(TRACES)) == list(TRACES.values())

    (tmp_path / "traces.log").write_text(TRACES["java"])
    run_command(*arguments, "--no-join-lines", "--service=apart", SPANHOUSE_TOKEN=key)
    assert read_bodies(server, "apart", 8) == TRACES["java"].split("\n")


def test_coloured_stack_trace_of_a_container_is_one_error(server, key, tmp_path):
    require_native()
    prefix = time.strftime("%Y-%m-%dT%H:%M:%SZ stderr F", time.gmtime())
    lines = [f"{prefix} \x1b[31m{line}\x1b[0m\n" for line in TRACES["java"].split("\n")]
    (tmp_path / "pod.log").write_text("".join(lines))
    run_command("send-logs", f"--data-dir={server.data_dir}", str(tmp_path / "pod.log"), SPANHOUSE_TOKEN=key)
    (record,) = wait_for_records(server, "pod", 1, "shop")
    assert (record["body"], record["severity"]) == (TRACES["java"], "error")


@pytest.mark.parametrize("is_stored", [True, False])
def test_lines_are_stored_once_after_a_kill_during_a_request(server, key, tmp_path, is_stored):
    class Proxy(BaseHTTPRequestHandler):
        def do_POST(self):
            body = self.rfile.read(int(self.headers["Content-Length"]))
            if is_stored:
                server.post(self.path, body, dict(self.headers))

    path = tmp_path / f"killed-{is_stored}.log"
    path.write_text("one\ntw")
    arguments = ("send-logs", "--follow", f"--positions={tmp_path / 'positions'}", str(path))
    with HTTPServer(("127.0.0.1", 0), Proxy) as proxy:
        address = f"--otlp-http=127.0.0.1:{proxy.server_port}"
        with running_command(tmp_path / "output", *arguments, address, SPANHOUSE_TOKEN=key) as process:
            proxy.handle_request()
            assert "another command follows" in run_command(*arguments, address).stderr
            process.kill()
            process.wait()
    with path.rename(tmp_path / "rotated").open("a") as file:
        file.write("o\n")
    path.write_text("three\n")
    with running_command(tmp_path / "output", *arguments, f"--data-dir={server.data_dir}", SPANHOUSE_TOKEN=key):
        assert read_bodies(server, path.stem, 3) == ["one", "two", "three"]
