"""Follow docs/start/tutorial.md, with free ports and with the installed packages in place of its installation."""

import json
import os
import re
import signal
import socket
import subprocess
import sys
from contextlib import contextmanager, suppress
from pathlib import Path

import pytest
from spanhouse_client import Spanhouse

from tests.support.command import http_request
from tests.support.polling import eventually
from tests.support.ports import free_ports

pytestmark = pytest.mark.slow

TUTORIAL = (Path(__file__).parents[2] / "docs/start/tutorial.md").read_text("utf-8")
PORTS = ("4317", "4318", "8080", "8001", "8002", "8003")
# The services export at different times, so one alert can fire first. The search for the cause ignores the last ten
# seconds: without the pauses in customer.py, it would sometimes find no traces.
NOTIFICATION = re.compile(r"firing: catalog fails(, and with it storefront)?\nLikely cause: catalog\. .* fails in ")
# On a busy machine, the notification can leave before the analysis ends. The incident must still get its evidence.
EARLY_NOTIFICATION = re.compile(r"firing: .*\n\w+ cause: (catalog|storefront) \(judging by the alerts")


class Terminal:
    """A shell that gets the code blocks of the tutorial."""

    def __init__(self, shell, output, ports):
        self._shell, self._output, self._ports = shell, output, ports

    def follow(self, step):
        """Save the files and enter the commands of a step. Return the output that the step shows."""
        section = TUTORIAL.split("\n## ")[step]
        section = re.sub("|".join(PORTS), lambda port: str(self._ports[port[0]]), section)
        shown = ""
        for language, block in re.findall(r"```(\w+)\n(.*?)```", section, re.DOTALL):
            if language == "text":
                shown += block
            elif language != "sh":
                self._shell.stdin.write(f"cat >{block.split()[1]} <<'END'\n{block}END\n")
            elif "pip install" not in block:
                self._shell.stdin.write(block)
        self._shell.stdin.flush()
        return shown.strip()

    def wait_for_output(self, pattern):
        return self._wait(lambda: re.search(pattern, self._output.read_text("utf-8")))[0]

    def wait_for_ports(self, *ports):
        self._wait(lambda: all(is_listening(self._ports[port]) for port in ports))

    def _wait(self, condition):
        result = eventually(lambda: self._shell.poll() is not None or condition())
        assert self._shell.returncode is None, "a command failed"
        return result


@contextmanager
def open_terminal(output, ports):
    with (
        output.open("w") as file,
        subprocess.Popen(
            ["sh", "-e"], stdin=subprocess.PIPE, stdout=file, stderr=file, text=True, start_new_session=True
        ) as shell,
    ):
        try:
            yield Terminal(shell, output, ports)
        finally:
            print(output.read_text("utf-8"))
            with suppress(ProcessLookupError):
                os.killpg(shell.pid, signal.SIGKILL)


def is_listening(port):
    with socket.socket() as connection:
        return connection.connect_ex(("127.0.0.1", port)) == 0


def read_incidents(port):
    """Return the incidents as the webhook would print them."""
    incidents = json.loads(http_request(f"127.0.0.1:{port}", "GET", "/api/v1/incidents")[1])["incidents"]
    return "\n".join(f"firing: {row['title']}\n{row['cause']['summary']}" for row in incidents if row["cause"])


def test_tutorial_leads_to_trace_map_and_notification(tmp_path, monkeypatch):
    ports = dict(zip(PORTS, free_ports(len(PORTS)), strict=True))
    for option, port in {"OTLP_GRPC": "4317", "OTLP_HTTP": "4318", "HTTP": "8080"}.items():
        monkeypatch.setenv(f"SPANHOUSE_{option}", f"127.0.0.1:{ports[port]}")
    monkeypatch.setenv("TMPDIR", str(tmp_path))  # The services would send spans that others left on disk.
    activate = tmp_path / "spanhouse-tutorial/venv/bin/activate"
    activate.parent.mkdir(parents=True)
    activate.write_text(f'PATH="{Path(sys.executable).parent}:$PATH"')
    spanhouse = Spanhouse(f"http://127.0.0.1:{ports['8080']}")

    with open_terminal(tmp_path / "first", ports) as first, open_terminal(tmp_path / "second", ports) as second:
        first.follow(1)
        second.follow(1)
        first.follow(2)
        second.follow(3)
        first.wait_for_output("INFO ready")
        second.wait_for_ports("8001", "8002")

        shape = second.follow(4)
        second.wait_for_output("That costs 4 euros.")
        (trace,) = eventually(spanhouse.traces)
        eventually(lambda: len(spanhouse.trace(trace["trace_id"]).spans) >= len(shape.splitlines()))
        assert spanhouse.trace(trace["trace_id"]).shape == shape

        edges = set(second.follow(5).splitlines())
        eventually(lambda: {f"{edge['client']} → {edge['server']}" for edge in spanhouse.edges()} == edges)

        second.follow(6)
        second.wait_for_ports("8003")
        assert NOTIFICATION.match(second.follow(7))
        notification = second.wait_for_output("firing: .*\n.*\n")
        if EARLY_NOTIFICATION.match(notification):
            eventually(lambda: NOTIFICATION.search(read_incidents(ports["8080"])))
        else:
            assert NOTIFICATION.match(notification)

        sentence = re.sub(r"[\d.]+\\ .s", r"[\\d.]+ .s", re.escape(second.follow(8)))
        second.wait_for_output(f"{sentence}\n")
