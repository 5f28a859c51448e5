"""The numbers of connections and processes. The kernel has totals, so the cost does not grow with the connections."""

from __future__ import annotations

import os
from collections.abc import Iterator
from pathlib import Path

import psutil

from spanhouse_agent.telemetry import Metric, Point

_CONNECTIONS = Metric("system.network.connections", "{connection}", "TCP connections in a state", "up_down_counter")
_PROCESSES = Metric("system.process.count", "{process}", "Number of processes", "up_down_counter")


def scrape_connections(root: Path, now: int) -> Iterator[Point]:
    """Report IPv4 and IPv6 together. Only Linux has these totals."""
    directory = root / "proc/1/net"
    if not os.access(directory, os.R_OK):
        directory = root / "proc/net"  # `hidepid` hides the processes of other users
    if not (directory / "snmp").exists():
        return
    names, values = _read_lines(directory / "snmp", "Tcp:")
    (sockets,) = _read_lines(directory / "sockstat", "TCP:")
    counts = {"established": values[names.index("CurrEstab")], "time_wait": sockets[sockets.index("tw") + 1]}
    for state, count in counts.items():
        yield Point(_CONNECTIONS, now, int(count), {"state": state})


def scrape_process_count(root: Path, now: int) -> Iterator[Point]:
    is_local = root == Path("/")
    count = len(psutil.pids()) if is_local else sum(entry.name.isdigit() for entry in (root / "proc").iterdir())
    yield Point(_PROCESSES, now, count)


def _read_lines(file: Path, prefix: str) -> list[list[str]]:
    return [line.split() for line in file.read_text().splitlines() if line.startswith(prefix)]
