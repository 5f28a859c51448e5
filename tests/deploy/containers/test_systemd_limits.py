"""The server's unit and its limits, under a real systemd in a container."""

import json
import sys

import pytest

from tests.deploy.conftest import DEPLOY
from tests.deploy.containers.client import PATIENCE, SPANS_PER_TRACE, Client
from tests.deploy.containers.podman import running_podman
from tests.deploy.containers.thin_image import MOUNTS, PYTHON_PACKAGES, import_root
from tests.support.polling import eventually
from tests.support.programs import require_program

pytestmark = [pytest.mark.slow, pytest.mark.timeout(500)]

MIB = 1 << 20
CONFIGURATION = {"data_dir": "/var/lib/spanhouse", "http": "0.0.0.0:8080", "otlp_http": "0.0.0.0:4318"}
CONFIGURATION["access"] = "open"  # only the network of the test reaches it
CONFIGURATION |= {name.removeprefix("SPANHOUSE_").lower(): text for name, text in PATIENCE.items()}
FILES = {
    "etc/passwd": "root:x:0:0::/root:/bin/sh\nspanhouse:x:900:900::/var/lib/spanhouse:/bin/false\n",
    "etc/group": "root:x:0:\nspanhouse:x:900:\n",
    "etc/spanhouse/spanhouse.yaml": json.dumps(CONFIGURATION | {"self_metrics_interval": "2s"}),
    "etc/systemd/system/sysinit.target": "[Unit]\nDescription=No other unit starts\n",
    "etc/systemd/system/spanhouse.service": (DEPLOY / "systemd/spanhouse.service").read_text(),
    "etc/systemd/system/spanhouse.service.d/limits.conf": (DEPLOY / "systemd/limits.conf").read_text(),
}
# systemd creates its cgroups below those of the container, and sees no others.
FLAGS = ["--systemd=false", "--cgroupns=private", "--cap-add=SYS_ADMIN", "--tmpfs=/run", "--tty"]
BOOT = f"""
mkdir -p /opt/spanhouse && ln -s {sys.prefix} /opt/spanhouse/.venv
while read -r _ path type _; do
    case $type in cgroup*) mount -o remount,bind,rw "$path";; esac
done </proc/mounts
echo {"1" * 32} >/etc/machine-id
SYSTEMD_UNIT_PATH=/etc/systemd/system exec /lib/systemd/systemd --unit=spanhouse.service --default-standard-output=tty
"""


@pytest.fixture(scope="module")
def podman():
    require_program("systemctl")
    with running_podman(MOUNTS) as podman:
        import_root(podman, "systemd", [*PYTHON_PACKAGES, "systemd"], FILES)
        ports = [f"--publish=127.0.0.1:{port}:{port}" for port in (4318, 8080)]
        podman.skip_if_refused("run", "--detach", "--name=host", *FLAGS, *ports, "systemd", "sh", "-c", BOOT)
        try:
            eventually(lambda: "ready" in podman.logs("host"))
            yield podman
        finally:
            print(podman.logs("host"))


def test_server_adapts_to_the_limits_and_stores_spans(podman):
    client = Client(podman)
    (limit,) = eventually(lambda: client.query("spanhouse_memory_limit_bytes", "_spanhouse"))
    assert int(limit["value"][1]) == 512 * MIB
    assert client.count_spans(client.send_trace()) == SPANS_PER_TRACE


def test_server_has_one_core_and_a_low_priority(podman):
    process_id = podman("exec", "host", "systemctl", "show", "--value", "--property=MainPID", "spanhouse")
    program = f"""
import os, pathlib
from spanhouse_runtime.resources import Resources, limit_by_cgroups
print(limit_by_cgroups(Resources(1 << 40, 64), pathlib.Path("/proc/{process_id}")).cores)
print(os.getpriority(os.PRIO_PROCESS, {process_id}))
"""
    assert podman("exec", "host", sys.executable, "-c", program).split() == ["1", "10"]
    weights = podman("exec", "host", "systemctl", "show", "--property=CPUWeight,IOWeight", "spanhouse")
    assert weights.split() == ["CPUWeight=11", "IOWeight=100"]
