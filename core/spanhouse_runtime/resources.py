"""The memory and the cores that this process may use, which its cgroups can limit."""

import math
import os
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass
from functools import cache
from pathlib import Path

_MIB = 1 << 20
# A machine of 2 GiB reports less, because the kernel takes some.
_ALMOST = 7 / 8


@dataclass(frozen=True, slots=True)
class Resources:
    """The memory and the cores that a process may use.

    memory: bytes.
    cores: rounded up.
    """

    memory: int
    cores: int

    def is_below(self, memory: int) -> bool:
        return self.memory < memory * _ALMOST

    def scale(self, size: int, full_memory: int) -> int:
        """Reduce a size that is meant for a process with `full_memory` in proportion, to whole MiB."""
        if not self.is_below(full_memory):
            return size
        return max(1, size * self.memory // full_memory // _MIB) * _MIB


@cache
def own_resources() -> Resources:
    cores = len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count() or 1
    machine = Resources(os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE"), cores)
    return limit_by_cgroups(machine, Path("/proc/self"))


def limit_by_cgroups(machine: Resources, process: Path) -> Resources:
    """Apply the limits of the cgroups of a process, of version 1 or 2. process: its directory in /proc."""
    memory, cores = [machine.memory], [machine.cores]
    for directory in _cgroup_directories(process, "memory"):
        for name in ("memory.max", "memory.high", "memory.limit_in_bytes"):
            memory += _read_numbers(directory / name)
        with suppress(OSError, KeyError, ValueError):  # version 1 reports the limits of hidden ancestors here
            statistics = dict(line.split() for line in (directory / "memory.stat").read_text().splitlines())
            memory.append(int(statistics["hierarchical_memory_limit"]))
    for directory in _cgroup_directories(process, "cpu"):
        match _read_numbers(*(directory / name for name in ("cpu.max", "cpu.cfs_quota_us", "cpu.cfs_period_us"))):
            case [quota, period]:
                cores.append(math.ceil(quota / period))
    return Resources(min(memory), min(cores))


def _cgroup_directories(process: Path, controller: str) -> Iterator[Path]:
    """Yield the directory of the cgroup of a process, and those of its visible ancestors."""
    try:
        groups = [line.split(":", 2) for line in os.fsdecode((process / "cgroup").read_bytes()).splitlines()]
        mounts = [line.split(" ") for line in os.fsdecode((process / "mountinfo").read_bytes()).splitlines()]
    except OSError:  # not Linux
        return
    paths = {name: Path(path) for _, names, path in groups for name in names.split(",")}
    file_system, path = ("cgroup", paths[controller]) if controller in paths else ("cgroup2", paths.get(""))
    for _, _, _, root, mount_point, *_, kind, _, options in (fields for fields in mounts if file_system in fields):
        if path and kind == file_system and (kind == "cgroup2" or controller in options.split(",")):
            # A container may have only its own cgroup mounted, under a name that differs from its path.
            is_visible = path.is_relative_to(root) and ".." not in path.parts
            below_mount = path.relative_to(root) if is_visible else Path()
            yield from (mount_point / group for group in (below_mount, *below_mount.parents))


def _read_numbers(*files: Path) -> list[int]:
    """Return the positive numbers in those files that exist. `max` and -1 mean that there is no limit."""
    words = []
    for file in files:
        with suppress(OSError):
            words += file.read_text().split()
    return [int(word) for word in words if word.isdigit() and int(word)]
