"""Scrapers of physical disks and network interfaces. Virtual ones would count the same traffic again."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path

import psutil

from spanhouse_agent.scrapers.deltas import Deltas
from spanhouse_agent.telemetry import Metric, Point

_DISK_IO = Metric("system.disk.io", "By", "Bytes read and written", "counter")
_DISK_OPERATIONS = Metric("system.disk.operations", "{operation}", "Reads and writes of all disks", "counter")
_DISK_TIME = Metric("system.disk.io_time", "s", "Time in which the disk was busy", "counter")
_NETWORK_IO = Metric("system.network.io", "By", "Bytes received and transmitted", "counter")
_PACKETS = Metric("system.network.packets", "{packet}", "Packets of all interfaces", "counter")
_ERRORS = Metric("system.network.errors", "{error}", "Packets with errors, of all interfaces", "counter")
_DROPPED = Metric("system.network.dropped", "{packet}", "Dropped packets of all interfaces", "counter")

_MAX_DEVICES = 4


class DiskScraper:
    def __init__(self, root: Path) -> None:
        self._devices = root / "sys/block"
        self._deltas = Deltas[str]()

    def __call__(self, now: int) -> Iterator[Point]:
        # Without /sys, as on macOS, psutil only lists physical disks.
        has_sysfs = self._devices.is_dir()
        totals = {
            name: (io.read_bytes, io.write_bytes, io.read_count, io.write_count, getattr(io, "busy_time", 0))
            for name, io in psutil.disk_io_counters(perdisk=True, nowrap=False).items()
            if (io.read_count or io.write_count) and (not has_sysfs or _is_physical(self._devices, name))
        }
        start, deltas = self._deltas.update(totals, now)
        for device, growth in _limit_devices(deltas, list(totals)).items():
            for index, direction in enumerate(("read", "write")):
                yield Point(_DISK_IO, now, growth[index], {"device": device, "direction": direction}, start)
            if has_sysfs:
                yield Point(_DISK_TIME, now, growth[4] / 1000, {"device": device}, start)
        for direction, count in zip(("read", "write"), _add(list(deltas.values()))[2:], strict=False):
            yield Point(_DISK_OPERATIONS, now, count, {"direction": direction}, start)


class NetworkScraper:
    def __init__(self, root: Path) -> None:
        self._root = root
        self._deltas = Deltas[str]()

    def __call__(self, now: int) -> Iterator[Point]:
        interfaces = {name: counters for name, counters in self._read().items() if any(counters)}
        names = [name for name in interfaces if _is_physical(self._root / "sys/class/net", name)]
        # A container has only virtual interfaces, and macOS and Windows have no /sys.
        names = names or [name for name in interfaces if name.startswith(("eth", "en", "Ethernet", "Wi-Fi", "WLAN"))]
        start, deltas = self._deltas.update({name: interfaces[name] for name in names}, now)
        if not deltas:
            return
        devices, total = _limit_devices(deltas, names), _add(list(deltas.values()))
        for first, direction in ((0, "receive"), (4, "transmit")):
            for device, growth in devices.items():
                yield Point(_NETWORK_IO, now, growth[first], {"device": device, "direction": direction}, start)
            for index, metric in enumerate((_PACKETS, _ERRORS, _DROPPED), first + 1):
                yield Point(metric, now, total[index], {"direction": direction}, start)

    def _read(self) -> dict[str, Sequence[int]]:
        """Return the bytes, packets, errors and drops that each interface has received, and then transmitted."""
        if self._root == Path("/"):
            return {
                name: (
                    *(io.bytes_recv, io.packets_recv, io.errin, io.dropin),
                    *(io.bytes_sent, io.packets_sent, io.errout, io.dropout),
                )
                for name, io in psutil.net_io_counters(pernic=True, nowrap=False).items()
            }
        # /proc/net shows the network namespace of the process that reads it, wherever it is mounted.
        interfaces: dict[str, Sequence[int]] = {}
        for line in (self._root / "proc/1/net/dev").read_text(errors="replace").splitlines()[2:]:
            name, _, columns = line.rpartition(":")
            counters = [int(column) for column in columns.split()]
            interfaces[name.strip()] = counters[:4] + counters[8:12]
        return interfaces


def _is_physical(devices: Path, name: str) -> bool:
    return (devices / name.replace("/", "!") / "device").exists()


def _limit_devices(deltas: Mapping[str, Sequence[float]], names: Sequence[str]) -> Mapping[str, Sequence[float]]:
    """Add up the last of too many devices as `other`. names: all devices, also those that have no deltas this time."""
    others = sorted(names)[_MAX_DEVICES - 1 :] if len(names) > _MAX_DEVICES else []
    devices = {name: growth for name, growth in deltas.items() if name not in others}
    if rest := _add([deltas[name] for name in others if name in deltas]):
        devices["other"] = rest
    return devices


def _add(rows: Sequence[Sequence[float]]) -> list[float]:
    return [sum(column) for column in zip(*rows, strict=True)]
