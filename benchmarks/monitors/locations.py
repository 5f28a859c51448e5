"""Checks from three locations while targets stop and connections fail: python -m benchmarks.monitors.locations

Each agent has a network namespace of its own, which is connected only to that of the server and the targets.
"""

from __future__ import annotations

import argparse
import json
import subprocess
import sys
import time
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path
from typing import Any

from benchmarks.monitors.network import enter_namespace, filter_packets
from benchmarks.processes import data_directory, stop, wait_for
from benchmarks.reporting import compare_with_goals, log_progress
from benchmarks.spanhouse_process import Spanhouse, run_spanhouse
from tests.alerting.delivery.recipients import HttpRecipient, http_recipient
from tests.alerting.service.files import write_files

_SERVER, _OTLP_PORT = "192.0.2.1", 4318
_PORTS = {"shop": 8001, "blog": 8002, "wiki": 8003}
# By the number in the agent's address. The tenant `single` has one location and a reference check.
_AGENTS = {11: ("default", "a"), 12: ("default", "b"), 13: ("default", "c"), 14: ("single", "only")}
_GOALS = {
    "seconds_until_down_if_refused": 50,
    "seconds_until_down_after_timeouts": 70,
    "errors_in_notifications": 0,
    "moments_down_while_cut_off": 0,
    "recorded_downtime_while_cut_off": 0,
}


def _write_checks(path: Path) -> None:
    checks = {name: {"http": f"http://{_SERVER}:{port}/"} for name, port in _PORTS.items()}
    single = {"blog": checks["blog"], "wiki": checks["wiki"] | {"reference": True}}
    path.write_text(json.dumps({"checks": checks, "tenants": {"single": {"checks": single}}}))


def _start_agent(stack: ExitStack, directory: Path, number: int) -> None:
    tenant, location = _AGENTS[number]
    flags = [f"--collector=http://{_SERVER}:{_OTLP_PORT}", f"--tenant={tenant}", f"--location={location}"]
    agent = [sys.executable, "-m", "spanhouse_agent", *flags, f"--data-dir={directory / str(number)}"]
    script = (
        f"echo; read _; ip address add 192.0.2.{number} dev eth0; ip link set eth0 up; "
        f'ip route add {_SERVER} dev eth0; exec "$@"'
    )
    command = ["unshare", "-n", "sh", "-ec", script, "sh", *agent]
    process = stack.enter_context(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0))
    stack.callback(stop, process)
    process.stdout.readline()  # the namespace exists
    link = f"agent{number}"
    _ip(f"link add name {link} type veth peer name eth0 netns {process.pid}")
    _ip(f"link set {link} up")
    _ip(f"route add 192.0.2.{number} dev {link}")
    process.stdin.write(b"\n")


def _start_target(stack: ExitStack, directory: Path, name: str) -> subprocess.Popen[bytes]:
    command = [sys.executable, "-m", "http.server", f"--bind={_SERVER}", f"--directory={directory}", str(_PORTS[name])]
    process = subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    stack.callback(stop, process)
    return process


def _ip(command: str) -> None:
    subprocess.run(["ip", *command.split()], check=True)


def _seconds_until(condition: Callable[[], object], description: str) -> float:
    start = time.monotonic()
    wait_for(condition, description, interval=1.0, timeout=600.0)
    seconds = round(time.monotonic() - start, 1)
    log_progress(f"waited {seconds} s for {description}")
    return seconds


def _measure(server: Spanhouse, webhook: HttpRecipient, stop_shop: Callable[[], object], cut: float) -> dict[str, Any]:
    def states(tenant: str = "default") -> dict[str, str]:
        return {check["name"]: check["state"] for check in server.get("checks", tenant)["checks"]}

    def are_all_up() -> bool:
        checks = [*server.get("checks")["checks"], *server.get("checks", "single")["checks"]]
        return sum(check["locations_up"] for check in checks) == 11

    def alerts() -> list[dict[str, Any]]:
        received = (alert for request in list(webhook.requests) for alert in request.json["alerts"])
        return [alert for alert in received if alert["status"] == "firing" and "check_name" in alert["labels"]]

    _seconds_until(are_all_up, "results from all locations")
    filter_packets([f"ip daddr {_SERVER} ip saddr 192.0.2.13 tcp dport {_PORTS['shop']} drop"])
    _seconds_until(lambda: states()["shop"] == "partial", "the state partial")
    filter_packets([])
    _seconds_until(are_all_up, "the recovery")

    start = time.time_ns()
    moments_down = 0
    # First the collector stays reachable, so that the agents cannot tell that they are cut off.
    for ports in (f"tcp dport != {_OTLP_PORT}", ""):
        filter_packets([f"ip saddr {{ 192.0.2.13, 192.0.2.14 }} {ports} drop"])
        end = time.monotonic() + cut
        while time.monotonic() < end:
            moments_down += "down" in (*states().values(), *states("single").values())
            time.sleep(5)
    filter_packets([])
    _seconds_until(are_all_up, "the recovery")
    histories = [server.get("checks/blog", tenant, from_=start)["history"] for tenant in ("default", "single")]

    webhook.requests.clear()
    stop_shop()
    refused = _seconds_until(lambda: states()["shop"] == "down", "the state down")
    _seconds_until(alerts, "the notification")
    time.sleep(90)  # for further notifications, which must not come
    notified = [
        (alert["labels"]["alertname"], server.get(f"traces/{alert['annotations']['trace_id']}")) for alert in alerts()
    ]
    filter_packets([f"tcp dport {_PORTS['blog']} drop"])
    return {
        "seconds_until_down_if_refused": refused,
        "seconds_until_down_after_timeouts": _seconds_until(lambda: states()["blog"] == "down", "the state down"),
        "errors_in_notifications": int([(name, bool(trace)) for name, trace in notified] != [("CheckDown", True)]),
        "moments_down_while_cut_off": moments_down,
        "recorded_downtime_while_cut_off": sum(share or 0 for history in histories for share in history["down"]),
    }


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--cut", type=float, default=600, help="seconds of each of the two kinds of lost connections")
    options = parser.parse_args()
    enter_namespace("benchmarks.monitors.locations")
    _ip(f"address add {_SERVER} dev lo")
    with ExitStack() as stack:
        directory, webhook = stack.enter_context(data_directory()), stack.enter_context(http_recipient())
        _write_checks(directory / "checks.yaml")
        alerting_file = write_files(directory, webhook.url, route={"group_by": ["incident"], "group_wait": "30s"})
        flags = [f"--checks-file={directory}/checks.yaml", f"--alerting-file={alerting_file}", "--no-local-agent"]
        server = stack.enter_context(run_spanhouse(*flags, f"--otlp-http={_SERVER}:{_OTLP_PORT}"))
        targets = {name: _start_target(stack, directory, name) for name in _PORTS}
        for number in _AGENTS:
            _start_agent(stack, directory, number)
        result = compare_with_goals(_measure(server, webhook, lambda: stop(targets["shop"]), options.cut), _GOALS)
    print(json.dumps(result, indent=1))
    sys.exit(not all(goal["is_met"] for goal in result["goals"].values()))


if __name__ == "__main__":
    main()
