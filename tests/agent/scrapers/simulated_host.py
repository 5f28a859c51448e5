"""A host whose root directory, CPU times and memory a test controls."""

import os
from collections import namedtuple
from pathlib import Path
from types import SimpleNamespace

import psutil
import pytest

CpuTimes = namedtuple("CpuTimes", "user nice system idle iowait irq softirq steal guest")
GIB = 1 << 30


class SimulatedHost:
    """psutil reads /proc of `root`, except for CPU and memory, which cannot be put under load here."""

    def __init__(self, root, monkeypatch):
        if not psutil.LINUX:
            pytest.skip("psutil reads /proc only on Linux")
        self.root = root
        self.cpus, self.times, self.used_memory = 4, dict.fromkeys(CpuTimes._fields, 1000.0), 0.5
        self.used_space, self.used_inodes = {}, {}
        for directory in ("proc/1/net", "sys/block", "sys/class/net"):
            (root / directory).mkdir(parents=True)
        self.set_interfaces()
        self.set_disks()
        self.set_mounts()
        monkeypatch.setattr(psutil, "PROCFS_PATH", str(root / "proc"))
        monkeypatch.setattr(psutil, "cpu_count", lambda: self.cpus)
        monkeypatch.setattr(psutil, "cpu_times", lambda: CpuTimes(**self.times))
        monkeypatch.setattr(psutil, "virtual_memory", self._memory)
        monkeypatch.setattr(psutil, "swap_memory", lambda: SimpleNamespace(total=GIB, used=0, free=GIB))
        monkeypatch.setattr(psutil, "boot_time", lambda: 0)
        monkeypatch.setattr(os, "statvfs", self._statvfs)

    def spend(self, **seconds):
        for state, amount in seconds.items():
            self.times[state] += amount

    def set_interfaces(self, virtual=(), **received_bytes):
        lines = [
            f"{name:>6}:{size} {size // 100} 1 2 0 0 0 0 {2 * size} {size // 50} 3 4 0 0 0 0\n"
            for name, size in received_bytes.items()
        ]
        (self.root / "proc/1/net/dev").write_text("Inter-|\n face |\n" + "".join(lines))
        self._add_devices("sys/class/net", received_bytes.keys() - set(virtual))

    def set_disks(self, virtual=(), **sectors_read):
        lines = [f"8 0 {name} {size} 0 {size} 0 1 0 1 0 0 {size} 0\n" for name, size in sectors_read.items()]
        (self.root / "proc/diskstats").write_text("".join(lines))
        self._add_devices("sys/block", sectors_read.keys() - set(virtual))

    def set_mounts(self, *mounts):
        (self.root / "proc/1/mounts").write_bytes(os.fsencode("".join(f"{mount} 0 0\n" for mount in mounts)))

    def _add_devices(self, directory, names):
        for name in names:
            (self.root / directory / name / "device").mkdir(parents=True, exist_ok=True)

    def _memory(self):
        available = round(16 * GIB * (1 - self.used_memory))
        return SimpleNamespace(total=16 * GIB, available=available, free=available // 4)

    def _statvfs(self, path):
        """Return 1,000 blocks for users and 50 reserved ones. A function in `used_space` is called for the share."""
        mountpoint = str("/" / Path(path).relative_to(self.root))
        inodes = {"f_files": 100, "f_ffree": 100 - self.used_inodes.get(mountpoint, 10)}
        share = self.used_space.get(mountpoint, 0.5)
        used = round(1000 * (share() if callable(share) else share))
        return SimpleNamespace(f_frsize=4096, f_blocks=1050, f_bfree=1050 - used, f_bavail=1000 - used, **inodes)


def values(points, metric, *attributes):
    """Return the values of a metric by the values of some attributes, which spaces separate."""
    return {
        " ".join(str(point.attributes[key]) for key in attributes): point.value
        for point in points
        if point.metric.name == metric
    }
