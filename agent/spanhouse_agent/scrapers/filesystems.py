"""The scraper of the space in file systems."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator
from dataclasses import dataclass
from functools import partial
from pathlib import Path

import psutil

from spanhouse_agent.scrapers.isolation import IsolatedCalls
from spanhouse_agent.telemetry import Metric, Point

_USAGE = Metric("system.filesystem.usage", "By", "Space in each state, without what is reserved", "up_down_counter")
_UTILIZATION = Metric("system.filesystem.utilization", "1", "Used share of the space that is not reserved")

_MAX_FILE_SYSTEMS = 5
# File systems that store data, although their source is not a path.
_WITHOUT_DEVICE = {"zfs", "nfs", "nfs4", "ceph", "lustre", "virtiofs", "fuse.glusterfs"}


@dataclass(frozen=True, slots=True)
class _Mount:
    device: str
    mountpoint: str
    type: str
    options: str

    @property
    def stores_data(self) -> bool:
        """Whether it can fill up. Read-only file systems, such as images, are always full."""
        is_real = self.device.startswith("/") or self.type in _WITHOUT_DEVICE or self.mountpoint == "/"
        return is_real and "ro" not in self.options.split(",")


class FilesystemScraper:
    """Reports the fullest file systems. timeout: seconds to wait for each, because one on a network can hang."""

    def __init__(self, root: Path, timeout: float) -> None:
        self._root = root
        self._calls = IsolatedCalls[tuple[int, int]]("the file system", timeout)

    def __call__(self, now: int) -> Iterator[Point]:
        # A later mount hides an earlier one in the same place. Of the mounts of a device, the shortest path counts.
        visible: dict[str, _Mount] = {}
        for mount in self._read_mounts():
            hidden = visible.get(mount.mountpoint)
            # A read-only mount of a file system over itself, as of /nix/store, does not keep it from filling up.
            if not (hidden and hidden.stores_data and hidden.device == mount.device):
                visible[mount.mountpoint] = mount
        by_length = sorted(visible.values(), key=lambda mount: (len(mount.mountpoint), mount.mountpoint), reverse=True)
        mounts = {mount.device: mount.mountpoint for mount in by_length if mount.stores_data}.values()
        sizes = self._calls.run({path: partial(_measure, self._root / path.lstrip("/")) for path in mounts})
        shares = {path: used / (used + free) for path, (used, free) in sizes.items() if used + free}
        for path in sorted(shares, key=lambda path: (-shares[path], path))[:_MAX_FILE_SYSTEMS]:
            mount = visible[path]
            attributes = {"device": _as_text(mount.device), "mountpoint": _as_text(path), "type": mount.type}
            for state, size in zip(("used", "free"), sizes[path], strict=True):
                yield Point(_USAGE, now, size, {**attributes, "state": state})
            yield Point(_UTILIZATION, now, shares[path], attributes)

    def _read_mounts(self) -> list[_Mount]:
        """Return the mounts of process 1. Those of the agent differ in a container, and in a sandbox of systemd."""
        try:
            lines = os.fsdecode((self._root / "proc/1/mounts").read_bytes()).split("\n")
        except OSError:
            if self._root != Path("/"):
                raise
            return [_Mount(*partition) for partition in psutil.disk_partitions(all=True)]
        return [_Mount(*map(_unescape, line.split(" ")[:4])) for line in lines if line]


def _measure(path: Path) -> tuple[int, int]:
    """Return the used and the free bytes, as `df` does."""
    if path.is_file():  # Container runtimes mount single files of the host, such as /etc/hosts.
        return 0, 0
    status = os.statvfs(path)
    return (status.f_blocks - status.f_bfree) * status.f_frsize, status.f_bavail * status.f_frsize


def _unescape(field: str) -> str:
    return re.sub(r"\\([0-7]{3})", lambda match: chr(int(match[1], 8)), field)


def _as_text(path: str) -> str:
    """Replace the bytes that are not UTF-8, which OTLP cannot encode."""
    return os.fsencode(path).decode(errors="replace")
