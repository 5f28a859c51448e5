"""Prometheus metrics about the process, which all kinds of Spanhouse servers have."""

import asyncio
import math
import mmap
import time
from collections import deque
from collections.abc import Callable
from pathlib import Path

from prometheus_client import CollectorRegistry, ProcessCollector
from spanhouse_runtime.declared_metric import DeclaredMetrics, gauge
from spanhouse_runtime.resources import own_resources

# Each probe wakes an idle process. A block is measured too short by at most this interval.
_PROBE_SECONDS = 1.0
_PROBES_PER_MINUTE = round(60 / _PROBE_SECONDS)


class ProcessMetrics(DeclaredMetrics):
    """The version, the memory, the delay of the event loop, and the standard Prometheus metrics `process_...`."""

    build_info = gauge(
        "spanhouse_build_info", "", "1, with the running service and version as labels.", ("service", "version")
    )
    loop_delay = gauge(
        "spanhouse_event_loop_delay_seconds",
        "seconds",
        "Greatest delay of the event loop in the last minute, from one probe a second. All requests wait that long.",
    )
    memory_used = gauge("spanhouse_memory_used_bytes", "bytes", "Resident memory without mapped files, on Linux.")
    memory_limit = gauge("spanhouse_memory_limit_bytes", "bytes", "Memory of the cgroup or machine at the start.")

    def __init__(self, registry: CollectorRegistry, *, service: str, version: str) -> None:
        super().__init__(registry)
        self.build_info.labels(service, version).set(1)
        self.memory_used.set_function(_read_used_memory)
        self.memory_limit.set(own_resources().memory)
        ProcessCollector(registry=registry)

    async def measure_loop_delay(self, clock: Callable[[], float] = time.monotonic) -> None:
        """Measure how late a timer fires, until the task is cancelled."""
        delays = deque([0.0], maxlen=_PROBES_PER_MINUTE)
        while True:
            due_at = clock() + _PROBE_SECONDS
            await asyncio.sleep(_PROBE_SECONDS)
            delays.append(max(0.0, clock() - due_at))
            self.loop_delay.set(max(delays))


def _read_used_memory() -> float:
    """Return the resident bytes without mapped files, such as the engine's code, which the kernel can reclaim."""
    try:
        _, resident, of_files, *_ = Path("/proc/self/statm").read_text().split()
    except OSError:  # not Linux
        return math.nan
    return (int(resident) - int(of_files)) * mmap.PAGESIZE
