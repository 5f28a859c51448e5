"""Ping on the loopback interface of a new network namespace, in which the test decides what is permitted."""

import subprocess
import sys

from tests.support.programs import require_program

PROGRAM = """
import ctypes, fcntl, socket, struct
from pathlib import Path
from tests.agent.checks.servers import attempt

def report(case, *targets, **keys):
    print(case, *[(failure := attempt("ping", target, **keys).failure) and failure.type for target in targets])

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
    command = [require_program("unshare"), "-rn", sys.executable, "-c", PROGRAM]
    output = subprocess.check_output(command, cwd=pytestconfig.rootpath, text=True)
    assert output.splitlines() == [
        "raw None None",
        "silent timeout",
        "forbidden permission permission",
        "unprivileged None None",
    ]
