"""The command `spanhouse send-logs`, with a real server."""

import gzip
import json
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
from tests.support.earlier_version import FIFTH_COMMIT, extract_earlier_source
from tests.support.log_files import FORMATS, write_log
from tests.support.logs import wait_for_records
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


def test_pattern_is_expanded_and_an_unreadable_file_does_not_stop_the_others(server, key, tmp_path):
    (tmp_path / "a.log").write_text("line\n", "utf-16")
    (tmp_path / "matched.log").write_text("line\n")
    arguments = ("send-logs", f"--data-dir={server.data_dir}")
    result = run_command(*arguments, str(tmp_path / "*.log"), SPANHOUSE_TOKEN=key)
    assert (result.returncode, f"Cannot read {tmp_path / 'a.log'}" in result.stderr) == (1, True)
    assert read_bodies(server, "matched", 1) == ["line"]
    assert run_command(*arguments, str(tmp_path / "*.txt")).returncode == 2


def test_compressed_lines_need_no_content_encoding(server, key):
    headers = {"Content-Type": "text/x-log", "Authorization": f"Bearer {key}"}
    assert server.post("/v1/logs?service=packed", gzip.compress(b"one\ntwo\n"), headers)[0] == 200
    assert read_bodies(server, "packed", 2) == ["one", "two"]


def test_batch_that_begins_like_a_file_of_the_collector_is_read_as_lines(server, key, tmp_path):
    path = tmp_path / "damaged.log"
    path.write_bytes(b"\x01abc\nnext\n")
    result = run_command("send-logs", f"--data-dir={server.data_dir}", str(path), SPANHOUSE_TOKEN=key)
    assert (result.returncode, result.stderr) == (0, "")
    assert read_bodies(server, "damaged", 2)[-1] == "next"


def test_file_gives_the_same_records_and_errors_in_each_format(tmp_path):
    long_lines = [json.dumps({"message": "declined", "a": "x" * size, "level": "error"}) for size in (20_000, 70_000)]
    text = "\nDEBUG 0 failed\n\n".join([*TRACES.values(), *long_lines])
    count = 2 * (len(TRACES) + len(long_lines)) - 1
    now = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() - 60))
    contents = []
    for file_format in FORMATS:
        contents += [write_log(text, file_format, ending=ending, time=now) for ending in ("\n", "\r\n", "  \n")]
        contents += [write_log(text, file_format, time=now).replace(b"\n", ending) for ending in (b"\r\n", b"\r")]

    with running_server("up", tmp_path / "data", "--no-self-tracing") as server:

        def read(service):
            records = wait_for_records(server, service, count)
            groups = server.get_json("/api/v1/errors", service=service, to="now+1m")["groups"]
            errors = sorted((group["type"], group["message"], group["frames"], group["count"]) for group in groups)
            return [(record["body"], record["severity"], record["line"]) for record in records], errors

        for number, content in enumerate(contents):
            server.post(f"/v1/logs?service=posted{number}", content, {"Content-Type": "text/plain"})
            (tmp_path / f"sent{number}.log").write_bytes(content)
        assert run_command("send-logs", f"--data-dir={server.data_dir}", str(tmp_path / "sent*.log")).returncode == 0

        records, errors = read("posted0")
        assert [body for body, _, _ in records[::2]] == [*TRACES.values(), "declined", "declined"]
        assert {severity for _, severity, _ in records[::2]} == {"error", "fatal"}
        assert sum(error[-1] for error in errors) == len(TRACES)
        for number in range(len(contents)):
            assert read(f"posted{number}") == read(f"sent{number}") == (records, errors), number


def test_positions_of_0_4_0_continue_without_loss_or_repetition(server, key, tmp_path):
    source = extract_earlier_source(tmp_path / "source", FIFTH_COMMIT)
    paths = [tmp_path / f"{name}.log" for name in ("grown", "rotated", "copied", "renamed")]
    for path in paths:
        path.write_text(f"{path.stem}\ntw")
    arguments = ("send-logs", "--follow", f"--otlp-http={server.addresses['otlp_http']}")
    variables = {"SPANHOUSE_TOKEN": key, "XDG_STATE_HOME": str(tmp_path / "state")}

    def read_positions():
        return [json.loads(file.read_text()) for file in tmp_path.glob("state/*/*/" + "[0-9a-f]" * 15)]

    with running_command(tmp_path / "output", *arguments, *map(str, paths), cold=True, PYTHONPATH=source, **variables):
        for path in paths:
            read_bodies(server, path.stem, 1)
        eventually(lambda: not any(position["batch"] for position in read_positions()))
    assert ["head_checksum" in position for position in read_positions()] == [False] * 4

    grown, rotated, copied, renamed = paths
    for path in paths:
        with path.open("a") as file:
            file.write("o\nthree\n" if path in (grown, renamed) else "o\n")
    rotated.rename(tmp_path / "rotated.2026-01-31.log")
    rotated.write_text("three\n")
    (tmp_path / "copied.1.log").write_text(copied.read_text())
    copied.write_text("three\n")
    renamed.rename(tmp_path / "renamed.done.log")
    with running_command(tmp_path / "output", *arguments, str(tmp_path / "*.log"), **variables) as process:
        for path in paths:
            read_bodies(server, path.stem, 3)
        process.terminate()
        assert process.wait() == 0
    for path in paths:
        server.post(f"/v1/logs?service={path.stem}", b"end", {"Authorization": f"Bearer {key}"})
    for path in paths:
        assert read_bodies(server, path.stem, 4) == [path.stem, "two", "three", "end"]
