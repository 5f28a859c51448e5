"""Scrapers of CPU, load, memory and uptime. A container sees the values of its host for all of them."""

from __future__ import annotations

import time
from collections.abc import Iterator

import psutil

from spanhouse_agent.telemetry import Metric, Point

_CPU_TIME = Metric("system.cpu.time", "s", "Time that all CPUs together spent in each state", "counter")
_CPU_UTILIZATION = Metric("system.cpu.utilization", "1", "Share of the time in which the CPUs were busy")
_CPU_COUNT = Metric("system.cpu.logical.count", "{cpu}", "Number of logical CPUs", "up_down_counter")
_LOADS = [
    Metric(f"system.cpu.load_average.{minutes}m", "{thread}", f"Load average of {minutes} min")
    for minutes in (1, 5, 15)
]
_MEMORY_USAGE = Metric("system.memory.usage", "By", "Memory in each state", "up_down_counter")
_MEMORY_UTILIZATION = Metric("system.memory.utilization", "1", "Share of the memory that programs cannot get")
_SWAP_USAGE = Metric("system.paging.usage", "By", "Swap space in each state", "up_down_counter")
_UPTIME = Metric("system.uptime", "s", "Time since the host has started")

# The time of guests is a part of `user` and `nice`.
_CPU_STATES = {"iowait": "wait", "irq": "interrupt"} | {
    state: state for state in ("user", "nice", "system", "idle", "softirq", "steal")
}


class CpuScraper:
    """Reports the times of all CPUs together, from the second reading on."""

    def __init__(self) -> None:
        self._times: dict[str, float] = {}
        self._count: int | None = None
        self._read_at = 0

    def __call__(self, now: int) -> Iterator[Point]:
        count, reading = psutil.cpu_count(), psutil.cpu_times()._asdict()
        times = {state: reading[field] for field, state in _CPU_STATES.items() if field in reading}
        # The totals jump when a CPU is added or removed.
        previous, start = self._times if count == self._count else {}, min(self._read_at, now)
        self._times, self._count, self._read_at = times, count, now
        if count:
            yield Point(_CPU_COUNT, now, count)
        # Unlike other counters, `iowait` decreases in normal operation.
        deltas = {state: max(0.0, round(times[state] - seconds, 3)) for state, seconds in previous.items()}
        if total := sum(deltas.values()):
            for state, seconds in deltas.items():
                yield Point(_CPU_TIME, now, seconds, {"state": state}, start)
            yield Point(_CPU_UTILIZATION, now, max(0.0, 1 - (deltas["idle"] + deltas.get("wait", 0)) / total))


def scrape_load(now: int) -> Iterator[Point]:
    for metric, load in zip(_LOADS, psutil.getloadavg(), strict=True):
        yield Point(metric, now, load)


def scrape_memory(now: int) -> Iterator[Point]:
    """Report states that add up to the total. Only memory that the kernel can reclaim counts as cached."""
    memory, swap = psutil.virtual_memory(), psutil.swap_memory()
    used, free = memory.total - memory.available, min(memory.free, memory.available)
    for state, size in (("used", used), ("free", free), ("cached", memory.available - free)):
        yield Point(_MEMORY_USAGE, now, size, {"state": state})
    yield Point(_MEMORY_UTILIZATION, now, used / memory.total)
    if swap.total:
        yield Point(_SWAP_USAGE, now, swap.used, {"state": "used"})
        yield Point(_SWAP_USAGE, now, swap.free, {"state": "free"})


def scrape_system(now: int) -> Iterator[Point]:
    yield Point(_UPTIME, now, round(time.time() - psutil.boot_time()))
