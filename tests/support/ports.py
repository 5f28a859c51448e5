"""Ports that stay free until a program of the test listens on them."""

from __future__ import annotations

import os
import secrets
from contextlib import suppress
from itertools import cycle
from socket import create_server

# Below the ports that Linux (from 32768) and macOS (from 49152) assign to port 0.
RANGE = range(20_000, 32_000)

# A port looks free while its server starts or restarts. So each worker of pytest has its own ports, and takes them in
# turn. Other sessions and child processes begin elsewhere.
_WORKER = int(os.environ.get("PYTEST_XDIST_WORKER", "gw0").removeprefix("gw"))
_OWN_PORTS = RANGE[_WORKER :: int(os.environ.get("PYTEST_XDIST_WORKER_COUNT", "1"))]
_FIRST = secrets.randbelow(len(_OWN_PORTS))
_NEXT_PORTS = cycle([*_OWN_PORTS[_FIRST:], *_OWN_PORTS[:_FIRST]])


def free_ports(count: int) -> list[int]:
    """Return different ports of 127.0.0.1 on which no program listens."""
    ports: set[int] = set()
    while len(ports) < count:
        port = next(_NEXT_PORTS)
        with suppress(OSError), create_server(("127.0.0.1", port)):
            ports.add(port)
    return list(ports)


def free_port() -> int:
    return free_ports(1)[0]
