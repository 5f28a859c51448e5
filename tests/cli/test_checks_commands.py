import json
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest
from spanhouse_cli.api import Api

from tests.support.command import invoke_command, run_command, running_server
from tests.support.polling import eventually


class Shop(BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200 if self.headers["X-Key"] == "hunter2" else 403)
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, *_):
        pass


@pytest.fixture
def checks_file(tmp_path):
    with ThreadingHTTPServer(("127.0.0.1", 0), Shop) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        url, path = f"http://127.0.0.1:{server.server_port}/", tmp_path / "checks.yaml"
        (tmp_path / "key").write_text("hunter2\n")
        path.write_text(
            "defaults: {interval: 1s}\n"
            "checks:\n"
            f"  shop: {{http: '{url}', timeout: 1m, headers: {{x-key: '${{file:{tmp_path}/key}}'}}}}\n"
            f"  admin: {{http: '{url}', timeout: 1m}}\n"
            f"  old: {{http: '{url}', paused: true}}\n"
        )
        yield path
        server.shutdown()


@pytest.mark.slow
@pytest.mark.parametrize(("name", "exit_code", "result"), [("shop", 0, "up"), ("admin", 1, "down (status)")])
def test_check_is_tried_by_the_agent(checks_file, capfd, name, exit_code, result):
    assert invoke_command("checks", "try", str(checks_file), name).returncode == exit_code
    output = capfd.readouterr().out
    assert "connect" in output
    assert output.splitlines()[-1].startswith(result)


def test_unknown_name_and_invalid_file_are_explained(checks_file):
    result = invoke_command("checks", "try", str(checks_file), "shpo")
    assert result.returncode == 2
    assert "no check 'shpo' for the tenant default; it has: shop" in result.stderr
    assert "it has: none" in invoke_command("checks", "try", "--tenant=blog", str(checks_file), "shop").stderr
    checks_file.write_text("checks:\n  shop: {http: shop.example}")
    result = invoke_command("checks", "try", str(checks_file), "shop")
    assert (result.returncode, f"{checks_file}:2: checks.shop.http" in result.stderr) == (2, True)


def test_missing_agent_is_explained(checks_file, monkeypatch):
    monkeypatch.setitem(sys.modules, "spanhouse_agent", None)
    result = invoke_command("checks", "try", str(checks_file), "shop")
    assert (result.returncode, "pip install ./instrumentation ./agent" in result.stderr) == (1, True)


@pytest.mark.slow
def test_agent_gets_all_arguments():
    result = run_command("agent", "status", "--help")
    assert (result.returncode, result.stdout.startswith("usage: spanhouse-agent")) == (0, True)


@pytest.mark.parametrize(
    ("resource", "hours", "text"), [("disk", 143, "Disk /var full in 6 days"), ("memory", 30, "Memory full in 30 h")]
)
def test_list_of_nodes_has_forecasts(monkeypatch, tmp_path, resource, hours, text):
    forecast = {"resource": resource, "mountpoint": "/var", "remaining_ns": hours * 3600 * 10**9}
    node = dict.fromkeys(("name", "status", "location", "version"), "x") | dict.fromkeys(("cpu", "memory", "disk"))
    node |= {"last_report": "0", "reasons": [], "forecasts": [forecast]}
    monkeypatch.setattr(Api, "request", lambda *_, **__: {"nodes": [node], "meta": {"truncated": False}})

    assert invoke_command("nodes", f"--data-dir={tmp_path}").stdout.endswith(f"  {text}\n")


@pytest.mark.slow
def test_checks_and_nodes_are_listed(checks_file, tmp_path):
    with running_server("up", tmp_path / "data", f"--checks-file={checks_file}") as server:

        def run(*arguments):
            return invoke_command(*arguments, f"--data-dir={server.data_dir}")

        def row(name, state):
            # One at a time: on a busy machine, single runs are unknown.
            lines = run("checks", "list").stdout.splitlines()
            return next((line for line in lines if line.split()[:2] == [name, state]), "")

        assert " 1/1 " in eventually(lambda: row("shop", "up"))
        eventually(lambda: row("admin", "down").endswith("local: status"))  # the cause may be stored later
        assert row("old", "paused")
        (node,) = eventually(lambda: json.loads(run("nodes", "--json").stdout)["nodes"])
        name, *cells = run("nodes").stdout.splitlines()[1].split()
        assert (name, "local" in cells) == (node["name"], True)
        assert run("checks", "list", "--tenant=blog").stdout.startswith("no checks")
        assert run("nodes", "--tenant=blog").stdout.startswith("no nodes")
        checks_file.write_text("checks: {shop: {http: shop.example}}")
        assert "checks.yaml:1: checks.shop.http" in eventually(lambda: run("checks", "list").stderr)
        server.stop()
