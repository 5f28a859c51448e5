"""The scraper of the space, the inodes and the mode of file systems."""

from __future__ import annotations

import os
import re
import sys
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import NamedTuple

import psutil

from spanhouse_agent.scrapers.isolation import IsolatedCalls
from spanhouse_agent.scrapers.read_only import WritableMounts
from spanhouse_agent.telemetry import Attributes, Metric, Point

_USAGE = Metric("system.filesystem.usage", "By", "Space in each state, without what is reserved", "up_down_counter")
_UTILIZATION = Metric("system.filesystem.utilization", "1", "Used share of the space that is not reserved")
_INODES = Metric("system.filesystem.inodes.usage", "{inode}", "Inodes in each state", "up_down_counter")
_READ_ONLY = Metric("system.filesystem.became_read_only", "", "Whether a file system that was writable is read-only")

_HIGH_INODE_SHARE = 0.8
# Types that are in memory, or are views of the kernel or of other file systems.
_VIRTUAL_TYPES = frozenset({
    "aufs", "autofs", "binder", "binfmt_misc", "bpf", "cgroup", "cgroup2", "configfs", "cpuset", "debugfs", "devfs",
    "devpts", "devtmpfs", "efivarfs", "fdescfs", "fusectl", "hugetlbfs", "linprocfs", "linsysfs", "mqueue", "nfsd",
    "nsfs", "overlay", "proc", "procfs", "pstore", "ramfs", "resctrl", "rootfs", "rpc_pipefs", "securityfs",
    "selinuxfs", "sysfs", "tmpfs", "tracefs", "fuse.fuse-overlayfs", "fuse.gvfsd-fuse", "fuse.lxcfs", "fuse.portal",
    "fuse.snapfuse", "fuse.squashfuse", "fuse.vmware-vmblock",
})  # fmt: skip


class _Usage(NamedTuple):
    used: int = 0
    free: int = 0

    @property
    def share(self) -> float:
        return self.used / (self.used + self.free)


@dataclass(frozen=True, slots=True)
class _Mount:
    device: str
    mountpoint: str
    type: str
    options: str

    @property
    def stores_data(self) -> bool:
        """Whether it can fill up. Read-only file systems, such as images, are always full."""
        is_real = self.type not in _VIRTUAL_TYPES or self.mountpoint == "/"
        # After an error, ext4 may keep `rw` and add `emergency_ro`.
        return is_real and {"ro", "emergency_ro"}.isdisjoint(self.options.split(","))

    @property
    def identity(self) -> str:
        """What all mounts of a file system share. A source such as `s3fs` or `/dev/fuse` names only the driver."""
        is_unique = self.type in ("zfs", "virtiofs") or (self.device != "/dev/fuse" and re.search("[/:]", self.device))
        return self.device if is_unique else f"{self.device} {self.mountpoint}"

    @property
    def attributes(self) -> Attributes:
        return {"device": _as_text(self.device), "mountpoint": _as_text(self.mountpoint), "type": _as_text(self.type)}


class FilesystemScraper:
    """Reports all file systems. timeout: seconds to wait for each, because one on a network can hang.

    Problems are reported once more after their end, so that their alerts resolve at once.
    """

    def __init__(self, root: Path, timeout: float, mounts_file: Path | None = None) -> None:
        self._root = root
        self._calls = IsolatedCalls[tuple[_Usage, _Usage]]("the file system", timeout)
        self._writable = WritableMounts(mounts_file)
        self._read_only: dict[str, Attributes] = {}
        self._short_of_inodes: set[_Mount] = set()

    def __call__(self, now: int) -> Iterator[Point]:
        # A later mount hides an earlier one in the same place. Of the mounts of a device, the shortest path counts.
        visible: dict[str, _Mount] = {}
        for mount in self._read_mounts():
            hidden = visible.get(mount.mountpoint)
            # A read-only mount of a file system over itself, as of /nix/store, does not keep it from filling up.
            if not (hidden and hidden.stores_data and hidden.device == mount.device):
                visible[mount.mountpoint] = mount
        by_length = sorted(visible.values(), key=lambda mount: (len(mount.mountpoint), mount.mountpoint), reverse=True)
        mounts = {mount.identity: mount.mountpoint for mount in by_length if mount.stores_data}.values()
        sizes = self._calls.run({path: partial(_measure, self._root / path.lstrip("/")) for path in mounts})
        for mount, usage in _fullest({visible[path]: space for path, (space, _) in sizes.items()}):
            yield from _usage_points(_USAGE, now, mount, usage)
            yield Point(_UTILIZATION, now, usage.share, mount.attributes)
        yield from self._report_inodes(now, _fullest({visible[path]: inodes for path, (_, inodes) in sizes.items()}))
        changed = self._writable.update(
            {path: visible[path].device for path in mounts},
            {path: mount.device for path, mount in visible.items() if not mount.stores_data},
        )
        previous, self._read_only = self._read_only, {path: visible[path].attributes for path in changed}
        for path, attributes in sorted((previous | self._read_only).items()):
            yield Point(_READ_ONLY, now, int(path in changed), attributes)

    def _report_inodes(self, now: int, fullest: list[tuple[_Mount, _Usage]]) -> Iterator[Point]:
        """Report only the first file system unless others are nearly full, because a report has little room."""
        previous = self._short_of_inodes
        self._short_of_inodes = {mount for mount, usage in fullest if usage.share >= _HIGH_INODE_SHARE}
        for rank, (mount, usage) in enumerate(fullest):
            if rank == 0 or mount in previous | self._short_of_inodes:
                yield from _usage_points(_INODES, now, mount, usage)

    def _read_mounts(self) -> list[_Mount]:
        """Return the mounts of process 1. Those of the agent differ in a container, and in a sandbox of systemd."""
        try:
            lines = os.fsdecode((self._root / "proc/1/mounts").read_bytes()).split("\n")
        except OSError:
            if self._root != Path("/"):
                raise
            return [_Mount(*partition) for partition in psutil.disk_partitions(all=True)]
        return [_Mount(*map(_unescape, line.split(" ")[:4])) for line in lines if line]


def _fullest(usages: Mapping[_Mount, _Usage]) -> list[tuple[_Mount, _Usage]]:
    """Leave out file systems without a limit, which report zeros or more free units than they have."""
    limited = [(mount, usage) for mount, usage in usages.items() if min(usage) >= 0 and any(usage)]
    return sorted(limited, key=lambda item: (-item[1].share, item[0].mountpoint))


def _usage_points(metric: Metric, now: int, mount: _Mount, usage: _Usage) -> list[Point]:
    return [Point(metric, now, size, {**mount.attributes, "state": state}) for state, size in usage._asdict().items()]


def _measure(path: Path) -> tuple[_Usage, _Usage]:
    """Return the bytes and the inodes, as `df` does."""
    if path.is_file():  # Container runtimes mount single files of the host, such as /etc/hosts.
        return _Usage(), _Usage()
    if sys.platform == "win32":
        usage = psutil.disk_usage(str(path))
        return _Usage(usage.used, usage.free), _Usage()
    status = os.statvfs(path)
    space = _Usage((status.f_blocks - status.f_bfree) * status.f_frsize, status.f_bavail * status.f_frsize)
    return space, _Usage(status.f_files - status.f_ffree, status.f_ffree)


def _unescape(field: str) -> str:
    return re.sub(r"\\([0-7]{3})", lambda match: chr(int(match[1], 8)), field)


def _as_text(path: str) -> str:
    """Replace the bytes that are not UTF-8, which OTLP cannot encode."""
    return os.fsencode(path).decode(errors="replace")
