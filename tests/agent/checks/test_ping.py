"""Ping on the loopback interface of a new network namespace, in which the test decides what is permitted."""

import subprocess
import sys

import pytest

from tests.support.programs import require_program

PROGRAM = """
import ctypes, fcntl, socket, struct
from pathlib import Path
from spanhouse_agent.checks.probe import find_capabilities
from tests.agent.checks.servers import attempt, has_ipv6

def report(case, *targets, **keys):
    failures = [attempt("ping", target, **keys).failure for target in targets if ":" not in target or has_ipv6()]
    assert ("ping" in find_capabilities()) == (case != "forbidden")
    print(case, *{failure and failure.type for failure in failures})

with socket.socket() as sock:
    fcntl.ioctl(sock, 0x8914, struct.pack("16sH22x", b"lo", 1))  # SIOCSIFFLAGS, IFF_UP
settings = Path("/proc/sys/net/ipv4")
report("raw", "127.0.0.1", "::1")
(settings / "icmp_echo_ignore_all").write_text("1")
report("silent", "127.0.0.1", timeout_ms=50)
(settings / "icmp_echo_ignore_all").write_text("0")
only_net_admin = struct.pack("6I", 1 << 12, 1 << 12, 0, 0, 0, 0)
assert ctypes.CDLL(None).capset(struct.pack("Ii", 0x20080522, 0), only_net_admin) == 0
report("forbidden", "127.0.0.1", "::1")
(settings / "ping_group_range").write_text("0 0")
report("unprivileged", "127.0.0.1", "[::1]")
"""


def test_ping_uses_either_kind_of_socket_and_is_unknown_without_permission(pytestconfig):
    unshare = [require_program("unshare"), "-rn"]
    trial = [*unshare, "sh", "-c", "echo 0 > /proc/sys/net/ipv4/icmp_echo_ignore_all"]
    if (process := subprocess.run(trial, capture_output=True, text=True)).returncode:
        pytest.skip(f"no permission to set up a network namespace: {process.stderr.strip()}")
    output = subprocess.check_output([*unshare, sys.executable, "-c", PROGRAM], cwd=pytestconfig.rootpath, text=True)
    assert output.splitlines() == ["raw None", "silent timeout", "forbidden permission", "unprivileged None"]
