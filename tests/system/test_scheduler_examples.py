"""The requests with which the guide to hosts lets a scheduler choose one."""

import json
import re
import shlex
import subprocess
import time
from pathlib import Path

import pytest

from tests.support.command import running_server
from tests.support.metrics import gauge, metrics_request, number
from tests.support.polling import eventually
from tests.support.programs import require_program

pytestmark = pytest.mark.slow

GUIDE = Path(__file__).parents[2] / "docs/guides/hosts.md"
# The CPU usage, whether libvirt responds, and the age of the report in seconds.
HOSTS = {"web-1": (0.5, 1, 0), "busy": (0.9, 1, 0), "calm": (0.2, 1, 0), "broken": (0.1, 0, 0), "dead": (0.0, 1, 120)}
# The duration and success of the checks of web-1.
PEERS = {"busy": (0.002, 1), "calm": (0.03, 1), "dead": (0.001, 0)}


def reports(now):
    request = metrics_request({})
    for host, (cpu, is_up, age) in HOSTS.items():
        at = (now - age) * 10**9
        metrics = [
            gauge("system.cpu.utilization", number(cpu, at=at), unit="1"),
            gauge("vm.hypervisor.up", number(is_up, at=at), unit=""),
        ]
        if host == "web-1":
            for peer, (seconds, success) in PEERS.items():
                labels = {"peer.id": f"id-{peer}"}
                metrics.append(gauge("probe.peer.duration", number(seconds, labels, at=at), unit="s"))
                metrics.append(gauge("probe.peer.success", number(success, labels, at=at), unit=""))
        resource = {"service.instance.id": f"id-{host}", "host.name": host}
        request.MergeFrom(metrics_request({"spanhouse-agent": metrics}, resource=resource))
    return request


def test_examples_choose_the_least_loaded_and_the_nearest_working_host(tmp_path):
    curl, now = require_program("curl"), int(time.time())
    least_loaded, nearest = re.findall(r"curl (.*bottomk.*)", GUIDE.read_text("utf-8").replace("\\\n", ""))

    def run(example, label):
        arguments = shlex.split(example.replace("http://127.0.0.1:8080", server.url))
        response = json.loads(subprocess.check_output([curl, *arguments, "-d", f"time={now}"]))
        return [series["metric"][label] for series in response["data"]["result"]]

    with running_server("up", tmp_path / "data") as server:
        server.export(reports(now))

        assert eventually(lambda: run(least_loaded, "host")) == ["calm"]
        assert eventually(lambda: run(nearest, "peer_id")) == ["id-busy"]
