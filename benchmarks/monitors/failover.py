"""Failover of real members with real agents: python -m benchmarks.monitors.failover kills --rounds 50, or … split

The programs run in a network namespace of their own, which needs Linux with `unshare`, `ip` and `nft`. Each client
reaches each member at another address in 127.0.1.0/24, so that nftables can cut single connections.
"""

from __future__ import annotations

import argparse
import json
import random
import secrets
import subprocess
import sys
import time
from collections import defaultdict
from collections.abc import Callable, Iterable
from contextlib import ExitStack, suppress
from http.client import HTTPException
from itertools import permutations
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory
from typing import Any
from urllib.parse import urlencode
from urllib.request import ProxyHandler, build_opener

from benchmarks.monitors.network import enter_namespace, filter_packets
from benchmarks.reporting import log_progress
from tests.alerting.delivery.recipients import HttpRecipient, http_recipient
from tests.alerting.service.files import write_files

_FIRST_AGENT = 8  # clients are numbered: first the members, then the agents
_WAIT_SECONDS = 300
_OPENER = build_opener(ProxyHandler({}))


class Cluster:
    """Members that check one target per round. failing: the checks whose target fails. overlaps: of two primaries."""

    def __init__(self, stack: ExitStack, directory: Path, size: int, checks: int, agents: int) -> None:
        self.members = range(size)
        self.failing: set[str] = set()
        self.overlaps = 0
        self._directory = directory
        self._processes: dict[int, subprocess.Popen[bytes]] = {}
        self.webhook: HttpRecipient = stack.enter_context(http_recipient())
        target = stack.enter_context(http_recipient())
        target.respond = lambda request: (500 if request.path[1:] in self.failing else 200, "")
        definitions = {f"c{index}": {"http": f"{target.url}/c{index}", "interval": "5s"} for index in range(checks)}
        (directory / "checks.yaml").write_text(json.dumps({"checks": definitions}))
        (directory / "key").write_text(secrets.token_hex(16))
        route = {"group_by": ["alertname", "check_name"], "group_wait": "1s", "group_interval": "5s"}
        write_files(directory, self.webhook.url, route=route, fallback="backup", analysis=False)
        stack.callback(self._kill_all)
        for member in self.members:
            self.start(member)
        for client in range(_FIRST_AGENT, _FIRST_AGENT + agents):
            first, *others = (_url(client, member) for member in self.members)
            flags = [f"--collector={first}", *(f"--copy={url}" for url in others), "--location=lab", "--interval=10s"]
            self._spawn(client, "spanhouse_agent", *flags)
        self.wait(
            lambda: self.primary() is not None and all(self.get(member, "/api/v1/primary") for member in self.members)
        )

    def start(self, member: int) -> None:
        members = " ".join(f"m{other}={_url(member, other)}" for other in self.members)
        files = {"checks-file": "checks.yaml", "alerting-file": "alerting.yaml", "members-key-file": "key"}
        self._spawn(
            *(member, "spanhouse_cli", "up", f"--member=m{member}", f"--members={members}"),
            *(f"--otlp-http=0.0.0.0:{4000 + member}", f"--http=127.0.0.1:{8000 + member}", "--otlp-grpc=127.0.0.1:0"),
            *("--no-local-agent", "--no-self-tracing", "--no-self-metrics"),
            *(f"--{flag}={self._directory / name}" for flag, name in files.items()),
        )

    def kill(self, client: int) -> None:
        process = self._processes.pop(client)
        process.kill()
        process.wait()

    def get(self, member: int, path: str) -> Any:
        with suppress(OSError, HTTPException), _OPENER.open(f"http://127.0.0.1:{8000 + member}{path}", timeout=10) as r:
            return json.load(r)
        return None

    def primary(self) -> int | None:
        """Return the primary. Two overlap if the first is still in its epoch after the second has answered."""
        epochs = {member: epoch for member in self.members if (epoch := self._epoch(member))}
        self.overlaps += any(self._epoch(member) == epochs[member] for member in list(epochs)[:-1])
        return max(epochs, key=epochs.__getitem__, default=None)

    def wait(self, condition: Callable[[], object]) -> float:
        """Watch the primaries until a condition holds, and return the seconds that it took."""
        start = time.monotonic()
        while not condition():
            if time.monotonic() - start > _WAIT_SECONDS:
                raise TimeoutError(f"nothing happened for {_WAIT_SECONDS} s; see the logs with --keep")
            self.primary()
            time.sleep(0.5)
        return time.monotonic() - start

    def watch(self, seconds: float) -> None:
        end = time.monotonic() + seconds
        self.wait(lambda: time.monotonic() >= end)

    def received(self, label: str, alertname: str) -> dict[tuple[str, str], list[str]]:
        """Return the ids of the notifications that have arrived, by the value of a label and the status."""
        ids = defaultdict(list)
        for request in list(self.webhook.requests):
            for alert in request.json["alerts"]:
                if alert["labels"]["alertname"] == alertname:
                    ids[alert["labels"][label], alert["status"]].append(request.headers["Idempotency-Key"])
        return ids

    def _kill_all(self) -> None:
        for client in list(self._processes):
            self.kill(client)

    def _epoch(self, member: int) -> int | None:
        answer = self.get(member, "/api/v1/primary")
        return answer["epoch"] if answer and answer["state"] == "primary" else None

    def _spawn(self, client: int, module: str, *arguments: str) -> None:
        with (self._directory / f"{client}.log").open("ab") as log:
            command = [sys.executable, "-m", module, *arguments, f"--data-dir={self._directory / str(client)}"]
            self._processes[client] = subprocess.Popen(command, stdout=log, stderr=log)


def _address(client: int, member: int) -> str:
    return f"127.0.1.{10 * client + member + 1}"


def _url(client: int, member: int) -> str:
    return f"http://{_address(client, member)}:{4000 + member}"


def cut(connections: Iterable[tuple[int, int]]) -> None:
    """Drop all packets of some connections, each from a client to a member, and of no others."""
    filter_packets(f"ip {side} {_address(*pair)} drop" for pair in connections for side in ("saddr", "daddr"))


def kill_primaries(cluster: Cluster, rounds: int) -> dict[str, Any]:
    """In each round, one check goes down and the previous one recovers, at about the time at which the primary dies."""
    rng, takeovers = random.Random(0), []

    def run_round(index: int) -> None:
        cluster.failing = {f"c{index}"}
        cluster.watch(rng.uniform(0, 20))
        cluster.wait(lambda: cluster.primary() is not None)
        if (victim := cluster.primary()) is not None:
            cluster.kill(victim)
            takeovers.append(round(cluster.wait(lambda: cluster.primary() is not None), 1))
            cluster.start(victim)
            cluster.wait(lambda: cluster.get(victim, "/api/v1/primary"))
        pairs, isolated = list(permutations(cluster.members, 2)), cluster.primary()
        cut([pair for pair in pairs if isolated in pair] if index % 2 == 0 else rng.sample(pairs, 3))
        cluster.watch(rng.uniform(15, 30))
        cut([])
        cluster.wait(lambda: (f"c{index}", "firing") in cluster.received("check_name", "CheckDown"))
        log_progress(f"round {index + 1}: takeovers {takeovers[-1:]} s, {cluster.overlaps} overlaps")

    for index in range(rounds):
        run_round(index)
    cluster.failing = set()
    with suppress(TimeoutError):
        cluster.wait(lambda: len(cluster.received("check_name", "CheckDown")) == 2 * rounds)
    cluster.watch(20)
    ids = cluster.received("check_name", "CheckDown").values()
    return {
        "kills": len(takeovers),
        "takeover_seconds": {"median": median(takeovers), "max": max(takeovers)},
        "repeated_notifications": sum(len(own) - 1 for own in ids),
        "violations": {
            "two_primaries": cluster.overlaps,
            "takeovers_over_40_s": sum(seconds > 40 for seconds in takeovers),
            "changes_not_reported": 2 * rounds - len(ids),
            "changes_with_several_ids": sum(len(set(own)) > 1 for own in ids),
        },
    }


def split_in_halves(cluster: Cluster) -> dict[str, Any]:
    """Split four members into two and two, each side with an agent, until all have told their fallback."""
    sides = {0: 0, 1: 0, 2: 1, 3: 1, _FIRST_AGENT: 0, _FIRST_AGENT + 1: 1}
    start = time.time()
    cut((client, member) for client in sides for member in cluster.members if sides[client] != sides[member])
    cluster.watch(15)
    primaries = []

    def have_all_reported() -> bool:
        primaries.append(cluster.primary())
        return len(cluster.received("member", "SpanhouseNoPrimary")) == len(cluster.members)

    cluster.wait(have_all_reported)
    end = time.time()
    cut([])
    cluster.watch(60)
    query = urlencode({"query": f"count_over_time(spanhouse_agent_uptime_seconds[{end - start:.0f}s])", "time": end})
    results = (cluster.get(member, f"/prometheus/api/v1/query?{query}")["data"]["result"] for member in cluster.members)
    reports = [sorted(int(series["value"][1]) for series in result) for result in results]
    notices = cluster.received("member", "SpanhouseNoPrimary")
    expected = [(f"m{member}", status) for member in cluster.members for status in ("firing", "resolved")]
    return {
        "reports_of_each_agent_by_member": reports,
        "violations": {
            "moments_with_a_primary": sum(primary is not None for primary in primaries),
            "notices_not_sent_once": sum(len(notices.get(key, ())) != 1 for key in expected),
            "members_with_missing_data": sum(len(own) != 2 or own != max(reports) for own in reports),
        },
    }


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("run", choices=("kills", "split"))
    parser.add_argument("--rounds", type=int, default=50, help="number of kills; each takes about a minute")
    parser.add_argument("--keep", type=Path, help="existing directory for logs and data, which then stay")
    arguments = parser.parse_args()
    enter_namespace("benchmarks.monitors.failover")
    with ExitStack() as stack:
        directory = arguments.keep or Path(stack.enter_context(TemporaryDirectory()))
        if arguments.run == "kills":
            result = kill_primaries(Cluster(stack, directory, 3, arguments.rounds, 1), arguments.rounds)
        else:
            result = split_in_halves(Cluster(stack, directory, 4, 1, 2))
    print(json.dumps(result, indent=2))
    sys.exit(any(result["violations"].values()))


if __name__ == "__main__":
    main()
