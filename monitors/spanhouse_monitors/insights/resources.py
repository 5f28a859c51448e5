"""The resources that can run out, and their metrics under current and older names."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Literal

from spanhouse_monitors.fleet.snapshot import CPU, DISK, MEMORY
from spanhouse_monitors.insights.answers import Unit
from spanhouse_monitors.upstream.rollups import PREFIX


@dataclass(frozen=True, slots=True)
class Resource:
    """A kind of resource.

    used, share, limit: names of metrics. Any two of these figures give the third.
    condition: SQL that selects series. part: the attributes that tell several of one host or service apart.
    """

    measure: str
    method: Literal["disk", "memory", "peak"]
    unit: Unit
    used: tuple[str, ...] = ()
    share: tuple[str, ...] = ()
    limit: tuple[str, ...] = ()
    condition: str = "true"
    part: tuple[str, ...] = ()
    is_regional: bool = False

    @property
    def metrics(self) -> list[str]:
        return [*self.used, *self.share, *self.limit]


_OF_AGENT = "node != ''"
# The agent adds up its smaller programs and containers under this name.
_IS_SINGLE = "part NOT IN ('', 'other')"

RESOURCES = (
    Resource("disk", "disk", "By", share=(PREFIX + DISK,), is_regional=True),
    Resource("memory", "memory", "By", share=(PREFIX + MEMORY,), is_regional=True),
    Resource("CPU", "peak", "", share=(PREFIX + CPU,), is_regional=True),
    Resource(
        "disk",
        "disk",
        "By",
        share=("system.filesystem.utilization",),
        limit=("system.filesystem.usage",),
        condition=_OF_AGENT,
        part=("mountpoint",),
    ),
    Resource(
        "memory",
        "memory",
        "By",
        share=("system.memory.utilization",),
        limit=("system.memory.usage",),
        condition=_OF_AGENT,
    ),
    Resource(
        "CPU", "peak", "", share=("system.cpu.utilization",), limit=("system.cpu.logical.count",), condition=_OF_AGENT
    ),
    Resource(
        "connections",
        "peak",
        "",
        used=("db.client.connection.count", "db.client.connections.usage", "db.sql.connection.open"),
        limit=("db.client.connection.max", "db.client.connections.max", "db.sql.connection.max_open"),
        condition="NOT has(mapValues(labels), 'idle')",
        part=("db.client.connection.pool.name", "pool.name"),
    ),
    Resource(
        "memory",
        "memory",
        "By",
        used=(
            "process.memory.usage",
            "process.runtime.cpython.memory",
            "dotnet.process.memory.working_set",
            "go.memory.used",
        ),
        condition="service != '' AND labels['type'] != 'vms'",
    ),
    Resource(
        "heap",
        "memory",
        "By",
        used=(
            "jvm.memory.used",
            "process.runtime.jvm.memory.usage",
            "v8js.memory.heap.used",
            "process.runtime.go.mem.heap_alloc",
        ),
        limit=("jvm.memory.limit", "process.runtime.jvm.memory.limit"),
        condition="NOT hasAny(mapValues(labels), ['non_heap', 'nonheap'])",
    ),
    Resource(
        "memory",
        "memory",
        "By",
        used=("container.memory.usage",),
        share=("container.memory.utilization",),
        condition=_IS_SINGLE,
        part=("container.name", "k8s.container.name"),
    ),
    Resource(
        "memory",
        "memory",
        "By",
        used=("process.memory.usage",),
        condition=f"service = '' AND {_IS_SINGLE}",
        part=("process.executable.name",),
    ),
)
