"""Gossip among real agents without a server: python -m benchmarks.monitors.gossip --agents 30 --loss-seconds 600

All datagrams pass a relay on loopback, which loses some or separates two sides. The agents first report the missing
server. Each later phase counts the requests that the webhook gets from its start to its end.
"""

from __future__ import annotations

import argparse
import json
import os
import random
import secrets
import selectors
import socket
import subprocess
import sys
import threading
import time
from collections import Counter
from collections.abc import Callable, Iterable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from typing import Any

import psutil
from spanhouse_agent.gossip.view import VIEW_FILE

from benchmarks.processes import data_directory
from benchmarks.reporting import compare_with_goals, environment, log_progress, result_path, write_result

_HOST = "127.0.0.1"
_GOALS = {"seconds_until_all_know": 30, "wrongly_down_with_loss": 0, "wrong_numbers_of_notifications": 0}
_QUIET_SECONDS = 45  # after a phase, in which a second notification would arrive
_PATIENCE = 900


class Relay:
    """Gives each agent a second port, from which its peers get its datagrams, and to which they send theirs."""

    def __init__(self, ports: list[int]) -> None:
        self.loss = 0.0
        self.side: set[int] = set()
        self.counts: Counter[str] = Counter()
        self._ports = ports
        self._sockets = [socket.socket(type=socket.SOCK_DGRAM) for _ in ports]
        self._selector = selectors.DefaultSelector()
        for number, listener in enumerate(self._sockets):
            listener.bind((_HOST, ports[number] + len(ports)))
            self._selector.register(listener, selectors.EVENT_READ, number)
        threading.Thread(target=self._forward, daemon=True).start()

    def _forward(self) -> None:
        while True:
            for key, _ in self._selector.select():
                datagram, (_, port) = self._sockets[key.data].recvfrom(2000)
                source, target = self._ports.index(port), key.data
                self.counts.update(datagrams=1, bytes=len(datagram))
                if (source in self.side) != (target in self.side) or random.random() < self.loss:
                    self.counts["lost"] += 1
                else:
                    self._sockets[source].sendto(datagram, (_HOST, self._ports[target]))


@contextmanager
def running_webhook() -> Iterator[tuple[str, list[dict[str, Any]]]]:
    """Yield the URL of a server that collects what is sent to /hook, and refuses everything else."""
    notifications: list[dict[str, Any]] = []

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            body = self.rfile.read(int(self.headers["Content-Length"]))
            if self.path == "/hook":
                notifications.append(json.loads(body))
            self.send_response(200 if self.path == "/hook" else 503)
            self.end_headers()

        def log_message(self, *_: Any, **__: Any) -> None:
            pass

    with HTTPServer((_HOST, 0), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield f"http://{_HOST}:{server.server_port}", notifications
        finally:
            server.shutdown()


class Group:
    """The processes of the agents, by number."""

    def __init__(self, directory: Path, ports: list[int], webhook: str, collector: str) -> None:
        self.processes: dict[int, subprocess.Popen[bytes]] = {}
        self._directory, self._ports = directory, ports
        self._environment = {**os.environ, "SPANHOUSE_AGENT_GOSSIP_KEY": secrets.token_hex(32)}
        self._options = [f"--collector={collector}", f"--gossip-webhook={webhook}", "--stop-with-stdin"]
        self._options += [f"--gossip-peers={_HOST}:{port + len(ports)}" for port in ports[:2]]

    def start(self, number: int) -> None:
        command = [sys.executable, "-m", "spanhouse_agent", *self._options, f"--host-name={number}"]
        command += [f"--data-dir={self._directory / str(number)}", f"--gossip-listen={_HOST}:{self._ports[number]}"]
        with (self._directory / f"{number}.log").open("ab") as log:
            self.processes[number] = subprocess.Popen(command, stdin=subprocess.PIPE, stderr=log, env=self._environment)

    def kill(self, numbers: Iterable[int]) -> None:
        for number in list(numbers):
            with self.processes.pop(number) as process:
                process.kill()

    def view(self, number: int) -> dict[str, Any]:
        with suppress(FileNotFoundError):
            return dict(json.loads((self._directory / str(number) / VIEW_FILE).read_bytes()))
        return {"agents": []}

    def wait(self, state: str, expected: Callable[[int], set[int]]) -> float:
        """Return the seconds until each agent shows the expected peers in a state."""
        start = time.monotonic()
        while any(
            {int(peer["name"]) for peer in self.view(number)["agents"] if peer["state"] == state} != expected(number)
            for number in self.processes
        ):
            if time.monotonic() - start > _PATIENCE:
                raise SystemExit(f"the agents do not agree on who is {state}")
            time.sleep(0.5)
        return round(time.monotonic() - start, 1)

    def converge(self) -> float:
        return self.wait("alive", lambda number: self.processes.keys() - {number})

    def count_verdicts(self) -> int:
        return sum(log.read_text("utf-8").count(" is down\n") for log in self._directory.glob("*.log"))

    def cpu_seconds(self) -> float:
        return sum(sum(psutil.Process(process.pid).cpu_times()[:2]) for process in self.processes.values())


def _measure(group: Group, relay: Relay, notifications: list[dict[str, Any]], seconds: int) -> dict[str, Any]:
    everyone = set(group.processes)
    phases: dict[str, list[str]] = {}

    def end_phase(name: str) -> None:
        time.sleep(_QUIET_SECONDS)
        phases[name] = [
            ", ".join(f"{count} {alert}" for alert, count in _count_alerts(notification).items())
            for notification in notifications
        ]
        notifications.clear()
        log_progress(f"{name}: {phases[name]}")

    group.converge()
    while not notifications:
        time.sleep(1)
    end_phase("no_server")
    victim = int(group.view(0)["notifier"])  # the hardest case: another agent has to take over
    group.kill([victim])
    result: dict[str, Any] = {"seconds_until_all_know": group.wait("down", lambda _: {victim})}
    end_phase("kill")
    group.start(victim)
    group.converge()
    end_phase("restart")

    verdicts, cpu_seconds = group.count_verdicts(), group.cpu_seconds()
    relay.loss, relay.counts = 0.1, Counter()
    time.sleep(seconds)
    relay.loss = 0
    result["lost_share"] = round(relay.counts["lost"] / relay.counts["datagrams"], 3)
    result["bytes_per_agent_and_second"] = round(relay.counts["bytes"] / len(everyone) / seconds)
    result["cores_per_agent"] = round((group.cpu_seconds() - cpu_seconds) / len(everyone) / seconds, 4)
    result["load_average"] = round(os.getloadavg()[2], 1)
    end_phase("loss")
    result["wrongly_down_with_loss"] = group.count_verdicts() - verdicts

    relay.side = side = set(range(len(everyone) // 2))
    result["seconds_to_see_partition"] = group.wait("down", lambda number: everyone - side if number in side else side)
    end_phase("partition")
    verdicts, relay.side = group.count_verdicts(), set()
    result["seconds_to_converge"] = group.converge()
    end_phase("healing")
    result["wrongly_down_after_healing"] = group.count_verdicts() - verdicts
    expected = {"no_server": 1, "kill": 1, "restart": 1, "loss": 0, "partition": 2, "healing": 2}
    result["wrong_numbers_of_notifications"] = sum(len(phases[name]) != count for name, count in expected.items())
    return {"agents": len(everyone), "loss_seconds": seconds, "notifications": phases, **result}


def _count_alerts(notification: dict[str, Any]) -> Counter[str]:
    return Counter(f"{alert['labels']['alertname']} {alert['status']}" for alert in notification["alerts"])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--agents", type=int, default=30)
    parser.add_argument("--loss-seconds", type=int, default=600)
    parser.add_argument("--first-port", type=int, default=23000, help="each agent needs two UDP ports from here on")
    parser.add_argument("--save", action="store_true", help="write the result to benchmarks/results")
    options = parser.parse_args()
    ports = list(range(options.first_port, options.first_port + options.agents))
    with data_directory() as directory, running_webhook() as (url, notifications), ExitStack() as stack:
        closed_port = stack.enter_context(socket.socket())  # bound but not listening, so it refuses connections
        closed_port.bind((_HOST, 0))
        relay = Relay(ports)
        group = Group(directory, ports, f"{url}/hook", f"http://{_HOST}:{closed_port.getsockname()[1]}")
        stack.callback(group.kill, group.processes)
        for number in range(options.agents):
            group.start(number)
        result = _measure(group, relay, notifications, options.loss_seconds)
    report = environment(["spanhouse-agent"]) | compare_with_goals(result, _GOALS)
    print(json.dumps(report, indent=1))
    if options.save:
        write_result(result_path("gossip"), report)


if __name__ == "__main__":
    main()
