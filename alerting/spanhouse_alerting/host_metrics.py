"""What the host and process metrics of each sender mean. Rules read the table in PromQL, and forecasts in SQL.

Agents, SDKs and the Collector use the names of OpenTelemetry. The node exporter and Prometheus' clients have their own.
"""

import re
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Literal

from spanhouse_query.interface.metric_sources import AGENT_JOB
from spanhouse_storage.semantics.conventions import CPU_MODE

type Meaning = Literal[
    "cpu_busy", "cpu_total", "memory_free", "memory_total", "disk_free", "disk_total", "disk_read_only",
    "inodes_free", "inodes_total", "process_memory", "memory_used", "memory_share", "memory_limit", "memory_available",
]  # fmt: skip
type Naming = Literal["opentelemetry", "prometheus"]


@dataclass(frozen=True, slots=True)
class _Filter:
    """A condition on an attribute. keys: all of its names. A pattern such as "free|" also accepts a missing one."""

    keys: tuple[str, ...]
    operator: Literal["=~", "!~"]
    pattern: str


@dataclass(frozen=True, slots=True)
class Source:
    """The series whose sum, for one host, file system or process, has a meaning. suffix: of the name in PromQL."""

    metric: str
    filters: tuple[_Filter, ...] = ()
    suffix: str = ""

    @property
    def promql_name(self) -> str:
        return self.metric.replace(".", "_") + self.suffix

    @property
    def promql(self) -> str:
        matchers = ", ".join(
            f'{key.replace(".", "_")}{condition.operator}"{condition.pattern}"'
            for condition in self.filters
            for key in condition.keys
        )
        return f"{self.promql_name}{{{matchers}}}" if matchers else self.promql_name

    @property
    def sql(self) -> str:
        """A condition on the columns `metric` and `labels`."""
        conditions = [f"metric = '{self.metric}'"]
        for condition in self.filters:
            negation = "NOT " if condition.operator == "!~" else ""
            conditions += [f"{negation}match(labels['{key}'], '^({condition.pattern})$')" for key in condition.keys]
        return " AND ".join(conditions)


def memory_in(states: str, metric: str = "system.memory.usage", suffix: str = "_bytes") -> Source:
    return Source(metric, (_Filter(("state", "system.memory.state"), "=~", f"{states}|"),), suffix)


def _file_system(metric: str, states: str, suffix: str = "") -> Source:
    """Leave out what is always full: read-only file systems, and the virtual ones of macOS and BSD."""
    filters = (
        _Filter(("state", "system.filesystem.state"), "=~", f"{states}|"),
        _Filter(("mode", "system.filesystem.mode"), "!~", "ro"),
        _Filter(("type", "system.filesystem.type"), "!~", _BSD_TYPES),
    )
    return Source(metric, filters, suffix)


_IDLE = "idle|wait|iowait"
_IS_BUSY = _Filter(("state", *CPU_MODE), "!~", _IDLE)
# Cached memory is available. macOS and BSD call it inactive.
_AVAILABLE = "free|available|cached|buffered|buffers|inactive"
_BSD_TYPES = "devfs|fdescfs|.*procfs|linsysfs"
# Unlike the other senders, the node exporter reports images, and file systems in memory. Those without a size give no
# result anyway.
_VIRTUAL_TYPES = ".*tmpfs|ramfs|rootfs|efivarfs|hugetlbfs|.*overlay.*|aufs|.*squash.*|.*snapfuse|erofs|iso9660"
_STORES_DATA = (_Filter(("fstype",), "!~", f"{_BSD_TYPES}|{_VIRTUAL_TYPES}"),)

HOST_METRICS: Mapping[Naming, Mapping[Meaning, Source]] = {
    "opentelemetry": {
        "cpu_busy": Source("system.cpu.time", (_IS_BUSY,), "_seconds_total"),
        "cpu_total": Source("system.cpu.time", suffix="_seconds_total"),
        # From Collector 0.137 on, shared memory is both `used` and `cached`, so the states add up to more than the
        # host has. They are the last resort: a share, a limit or the available memory is exact.
        "memory_used": memory_in("used"),
        "memory_share": memory_in("used", "system.memory.utilization", "_ratio"),
        "memory_limit": Source("system.memory.limit", suffix="_bytes"),
        "memory_available": Source("system.linux.memory.available", suffix="_bytes"),
        "memory_free": memory_in(_AVAILABLE),
        "memory_total": memory_in(f"used|{_AVAILABLE}"),
        "disk_free": _file_system("system.filesystem.usage", "free", "_bytes"),
        "disk_total": _file_system("system.filesystem.usage", "used|free", "_bytes"),
        "inodes_free": _file_system("system.filesystem.inodes.usage", "free"),
        "inodes_total": _file_system("system.filesystem.inodes.usage", "used|free"),
        "process_memory": Source("process.memory.usage", suffix="_bytes"),
    },
    "prometheus": {
        "cpu_busy": Source("node_cpu_seconds_total", (_Filter(("mode",), "!~", _IDLE),)),
        "cpu_total": Source("node_cpu_seconds_total"),
        "memory_free": Source("node_memory_MemAvailable_bytes"),
        "memory_total": Source("node_memory_MemTotal_bytes"),
        "disk_free": Source("node_filesystem_avail_bytes", _STORES_DATA),
        "disk_total": Source("node_filesystem_size_bytes", _STORES_DATA),
        "disk_read_only": Source("node_filesystem_readonly", _STORES_DATA),
        "inodes_free": Source("node_filesystem_files_free", _STORES_DATA),
        "inodes_total": Source("node_filesystem_files", _STORES_DATA),
        "process_memory": Source("process_resident_memory_bytes"),
    },
}
NODE_NAME_METRIC = "node_uname_info"
"""Its label `nodename` is the host name that an agent on the same machine reports."""


HOST_ALERTS = frozenset((
    "HostCpuHigh", "HostCpuExhausted", "HostMemoryHigh", "HostMemoryFillingUp", "HostDiskSpaceLow", "HostDiskFillingUp",
    "HostInodesLow", "HostFileSystemReadOnly",
))  # fmt: skip
"""The built-in alerts that are about a host, although their `job` may be the service that has sent the metrics."""
ID_PATTERN = "^([0-9]*|[0-9a-f-]{12,})$"
"""What is no name for a host: nothing, a number, a UUID or the id of a container."""


def name_host(labels: Mapping[str, str]) -> str:
    """Return the host of an alert as a node, which is never that of the service on it."""
    name = labels.get("host") or labels.get("host_name") or labels.get("instance", "")
    service = labels.get("job", "").rpartition("/")[2]
    is_unnamed = service and labels["job"] != AGENT_JOB and (name == service or re.match(ID_PATTERN, name))
    return f"the host of {service}" if is_unnamed else name


def sources_of(meaning: Meaning) -> list[Source]:
    return [sources[meaning] for sources in HOST_METRICS.values() if meaning in sources]
