"""The resources that can run out, and their metrics under current and older names."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Literal

from spanhouse_alerting.analysis.sizing import Method
from spanhouse_alerting.host_metrics import Source, sources_of
from spanhouse_runtime.type_aliases import literals
from spanhouse_storage.semantics.conventions import DB_POOL

from spanhouse_monitors.fleet.snapshot import CPU, DISK, MEMORY
from spanhouse_monitors.insights.answers import Unit
from spanhouse_monitors.upstream.rollups import PREFIX

type Metrics = Sequence[str | Source]
type Role = Literal["used", "free", "share", "limit", "collected", "read_only"]
ROLES: tuple[Role, ...] = literals(Role)


@dataclass(frozen=True, slots=True)
class Resource:
    """A kind of resource.

    used, free, share, limit: names of metrics, or sources of the table of host metrics. Two figures give the others.
    collected: the usage after the last garbage collection, which is preferred to `used`.
    read_only: marks what is full by design.
    keeps_garbage: whether `used` may rise for weeks without a full collection.
    condition: SQL that selects series.
    part: the attributes that tell several of one host or service apart.
    is_of_host: whether the subject is a host without an agent, whichever service reports it.
    """

    measure: str
    method: Method
    unit: Unit
    used: Metrics = ()
    free: Metrics = ()
    share: Metrics = ()
    limit: Metrics = ()
    collected: Metrics = ()
    read_only: Metrics = ()
    keeps_garbage: bool = False
    condition: str = "true"
    part: tuple[str, ...] = ()
    is_regional: bool = False
    is_of_host: bool = False

    def sources(self, role: Role) -> list[Source]:
        return [Source(metric) if isinstance(metric, str) else metric for metric in getattr(self, role)]

    def metrics(self, roles: Sequence[Role] = ROLES) -> list[str]:
        return [source.metric for role in roles for source in self.sources(role)]


_OF_AGENT = "node != ''"
# The agent adds up its smaller programs and containers under this name.
_IS_SINGLE = "part NOT IN ('', 'other')"
# What leaks ends up in the old generation. Collections of the young one say nothing about it.
_IS_OLD_HEAP = "NOT arrayExists(text -> match(text, 'non_?heap|Eden|Survivor|Young|nursery|^new_'), mapValues(labels))"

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
        "disk",
        "disk",
        "By",
        free=sources_of("disk_free"),
        limit=sources_of("disk_total"),
        read_only=sources_of("disk_read_only"),
        part=("mountpoint", "system.filesystem.mountpoint"),
        is_of_host=True,
    ),
    Resource(
        "memory",
        "memory",
        "By",
        used=sources_of("memory_used"),
        free=sources_of("memory_free"),
        share=sources_of("memory_share"),
        limit=sources_of("memory_total") + sources_of("memory_limit"),
        is_of_host=True,
    ),
    Resource("CPU", "peak", "", used=sources_of("cpu_busy"), limit=sources_of("cpu_total"), is_of_host=True),
    Resource(
        "connections",
        "peak",
        "",
        used=("db.client.connection.count", "db.client.connections.usage", "db.sql.connection.open"),
        limit=(
            "db.client.connection.limit",
            "db.client.connection.max",
            "db.client.connections.max",
            "db.sql.connection.max_open",
        ),
        condition="NOT has(mapValues(labels), 'idle')",
        part=DB_POOL,
    ),
    Resource(
        "memory",
        "memory",
        "By",
        used=(
            *sources_of("process_memory"),
            "process.runtime.cpython.memory",
            "dotnet.process.memory.working_set",
            "go.memory.used",
        ),
        condition="service != '' AND labels['type'] != 'vms'",
    ),
    Resource(
        "heap",
        "heap",
        "By",
        used=("v8js.memory.heap.used", "process.runtime.go.mem.heap_alloc"),
        condition=_IS_OLD_HEAP,
    ),
    Resource(
        "heap",
        "heap",
        "By",
        used=("jvm.memory.used", "process.runtime.jvm.memory.usage"),
        collected=("jvm.memory.used_after_last_gc", "process.runtime.jvm.memory.usage_after_last_gc"),
        keeps_garbage=True,
        limit=("jvm.memory.limit", "process.runtime.jvm.memory.limit"),
        condition=_IS_OLD_HEAP,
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
        used=sources_of("process_memory"),
        condition=f"service = '' AND {_IS_SINGLE}",
        part=("process.executable.name",),
    ),
)
