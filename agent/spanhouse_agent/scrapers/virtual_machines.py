"""The scraper of libvirt's virtual machines.

OpenTelemetry has no metrics for guests, so these follow its `container.*`. As `system.*`, they would count as the host.
"""

from __future__ import annotations

import re
from collections import deque
from collections.abc import Iterator, Sequence
from functools import partial
from pathlib import Path

from spanhouse_agent.scrapers.deltas import Deltas
from spanhouse_agent.scrapers.isolation import IsolatedCalls
from spanhouse_agent.scrapers.libvirt import Domain, Event, LibvirtClient
from spanhouse_agent.scrapers.vm_failures import Failures, state_of
from spanhouse_agent.telemetry import Attributes, Metric, Point

_UP = Metric("vm.hypervisor.up", "", "Whether libvirt responds")
_STATE = Metric("vm.state", "", "1 for the current state of the machine")
_FAILED = Metric("vm.failed", "", "1 if the machine has stopped unexpectedly")
_CPU_TIME = Metric("vm.cpu.time", "s", "CPU time of the machine, with its emulator", "counter")
_CPUS = Metric("vm.cpu.logical.count", "{cpu}", "Virtual CPUs", "up_down_counter")
_MEMORY = Metric("vm.memory.usage", "By", "Memory that the machine occupies on its host", "up_down_counter")
_MEMORY_LIMIT = Metric("vm.memory.limit", "By", "Memory that is assigned to the machine", "up_down_counter")
_DISK_LIMIT = Metric("vm.disk.limit", "By", "Size of all disks", "up_down_counter")
_DISK_IO = Metric("vm.disk.io", "By", "Bytes read and written, of all disks", "counter")
_NETWORK_IO = Metric("vm.network.io", "By", "Bytes received and transmitted, of all interfaces", "counter")

# By libvirt's field without the number of the device: the metric, the factor to its unit, and its attributes.
_FIELDS: dict[str, tuple[Metric, float, Attributes]] = {
    "cpu.time": (_CPU_TIME, 1e-9, {}),
    "vcpu.current": (_CPUS, 1, {}),
    "balloon.rss": (_MEMORY, 1024, {}),
    "balloon.current": (_MEMORY_LIMIT, 1024, {}),
    "block.capacity": (_DISK_LIMIT, 1, {}),
    "block.rd.bytes": (_DISK_IO, 1, {"disk.io.direction": "read"}),
    "block.wr.bytes": (_DISK_IO, 1, {"disk.io.direction": "write"}),
    "net.rx.bytes": (_NETWORK_IO, 1, {"network.io.direction": "receive"}),
    "net.tx.bytes": (_NETWORK_IO, 1, {"network.io.direction": "transmit"}),
}
_DEVICE_NUMBER = re.compile(r"\.\d+")
_STATE_GROUP = 1
_USAGE_GROUPS = 2 | 4 | 8 | 16 | 32  # CPU, memory, virtual CPUs, interfaces, disks
_ONLY_ACTIVE, _NO_WAIT = 1, 1 << 29


class VirtualMachineScraper:
    """Reports all machines, or nothing on a host without libvirt."""

    def __init__(self, root: Path, timeout: float) -> None:
        self._sockets = [root / "run/libvirt/virtqemud-sock-ro", root / "run/libvirt/libvirt-sock-ro"]
        self._has_libvirt = False
        self._events = deque[Event]()
        # libvirt asks each QEMU for the usage. One that hangs must not hide the states, so there are two connections.
        self._requests = {
            "states": partial(LibvirtClient(self._sockets, self._events).read_domains, _STATE_GROUP),
            "usage": partial(LibvirtClient(self._sockets).read_domains, _USAGE_GROUPS, _ONLY_ACTIVE | _NO_WAIT),
        }
        self._calls = IsolatedCalls[list[Domain]]("the virtual machines'", timeout)
        self._failures = Failures()
        self._deltas = Deltas[tuple[int, str]]()

    def __call__(self, now: int) -> Iterator[Point]:
        self._has_libvirt |= any(path.exists() for path in self._sockets)  # a daemon that stops removes its socket
        if not self._has_libvirt:
            return
        results = self._calls.run(self._requests)
        yield Point(_UP, now, int("states" in results))
        previous_reasons = self._failures.reasons
        if "states" in results:
            self._failures.update(self._events, results["states"], now)
            self._events.clear()
            for domain in results["states"]:
                yield Point(_STATE, now, 1, {"vm.name": domain.name, "state": state_of(domain)})
        # Also while libvirt is silent, which is no evidence of a recovery.
        for name, reason in self._failures.reasons.items():
            yield Point(_FAILED, now, 1, {"vm.name": name, "reason": reason})
        # Without this, the alert could not tell a recovery from missing data.
        for name, reason in previous_reasons.items() - self._failures.reasons.items():
            yield Point(_FAILED, now, 0, {"vm.name": name, "reason": reason})
        yield from self._usage(results.get("usage", ()), now)

    def _usage(self, domains: Sequence[Domain], now: int) -> Iterator[Point]:
        names = {domain.id: domain.name for domain in domains}
        totals: dict[tuple[int, str], float] = {}
        for domain in domains:
            for device_field, value in domain.stats.items():
                if (field := _DEVICE_NUMBER.sub("", device_field)) in _FIELDS:
                    totals[domain.id, field] = totals.get((domain.id, field), 0) + value
        start, deltas = self._deltas.update({key: [total] for key, total in totals.items()}, now)
        for (domain_id, field), total in totals.items():
            metric, factor, direction = _FIELDS[field]
            attributes = {"vm.name": names[domain_id], **direction}
            if metric.kind != "counter":
                yield Point(metric, now, total * factor, attributes)
            elif growth := deltas.get((domain_id, field)):
                yield Point(metric, now, growth[0] * factor, attributes, start)
