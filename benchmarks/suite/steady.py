"""Measure the CPU time and memory of `spanhouse up` with its defaults under steady loads.

Unlike a burst, this includes the periodic work: small inserts and their merges, rules, rollups and important traces.
"""

from __future__ import annotations

import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from statistics import median
from typing import Any

from benchmarks.load.sending import LoadResult, send
from benchmarks.load.steady import SERVICES, SteadyLoad
from benchmarks.processes import Sampler, data_directory
from benchmarks.reporting import log_progress
from benchmarks.spanhouse_process import Spanhouse, run_spanhouse
from benchmarks.store_contents import read_store
from benchmarks.suite.scale import Scale
from benchmarks.workloads.workload import SECOND

_SAMPLES = 36
_EXPORT_TIMEOUT = 10.0  # the default of SDKs
_MAX_BACKLOG = 192 << 20  # three of the largest segments
_MAX_JOB_LAG = 120 * SECOND


def measure_steady(scale: Scale) -> dict[str, Any]:
    """Return the result of each rate. Its figures are valid only if it has no `problems`."""
    return {str(rate): _measure_rate(rate, scale) for rate in scale.steady_rates}


def _measure_rate(rate: int, scale: Scale) -> dict[str, Any]:
    load = SteadyLoad(rate, scale.cycle)
    seconds = scale.steady_warmup_seconds + scale.steady_seconds
    log_progress(f"sending {rate:,} spans per second for {seconds} s")
    with data_directory() as directory:
        # The server stops first after an interruption, which also ends the sender.
        with ThreadPoolExecutor(1) as pool, run_spanhouse("--self-tracing", directory=directory) as target:
            sender = pool.submit(
                send, target, load.requests(time.time_ns()), "HTTP", connections=SERVICES, seconds=seconds
            )
            time.sleep(scale.steady_warmup_seconds)
            measured_since = time.time_ns()
            result = _measure_usage(target, rate, scale.steady_seconds)
            sent = sender.result()
            problems = list(_find_overload(target, sent))
            if scale.check_rollups:
                problems += find_neglected_jobs(target, measured_since)
            target.wait_until_stored()
        stored = read_store(directory).fingerprint
    if stored != sent.acknowledged:
        problems.append(f"the {stored.spans:,} stored spans differ from the {sent.acknowledged.spans:,} sent ones")
    result |= {"spans": stored.spans, "p99_ms": sent.latency_ms(99), "problems": problems}
    log_progress(f"{rate:,} spans per second: {result}")
    return result


def _measure_usage(target: Spanhouse, rate: int, seconds: int) -> dict[str, Any]:
    """Observe the process without requests, because a query makes it insert sooner."""
    start, cpu_before, sender_cpu_before = time.monotonic(), target.cpu_seconds, time.process_time()
    sampler = Sampler(lambda: {"memory_mb": target.tree.memory >> 20}, seconds / _SAMPLES)
    try:
        time.sleep(seconds)
    finally:
        samples = sampler.stop()
    elapsed = time.monotonic() - start
    cores = (target.cpu_seconds - cpu_before) / elapsed
    return {
        "seconds": round(elapsed),
        "cpu_us_per_span": round(cores / rate * 1e6, 1),
        "core_percent": round(100 * cores, 1),
        "memory_mb": round(median(sample["memory_mb"] for sample in samples)),
        "peak_memory_mb": target.peak_memory >> 20,
        "sender_core_percent": round(100 * (time.process_time() - sender_cpu_before) / elapsed, 1),
    }


def _find_overload(target: Spanhouse, sent: LoadResult) -> Iterator[str]:
    if sent.rejections:
        yield f"{sent.rejections:,} requests were rejected"
    if max(sent.latencies) > _EXPORT_TIMEOUT:
        yield f"an export took {max(sent.latencies):.0f} s"
    if target.backlog > _MAX_BACKLOG:
        yield "storing fell behind"


def find_neglected_jobs(target: Spanhouse, since: int) -> Iterator[str]:
    """Describe the periodic work that is missing at the end of a measurement that began at `since` (unix ns)."""
    oldest_allowed = max(since, time.time_ns() - _MAX_JOB_LAG)
    service_map = target.get("service-map", from_="now-1h", to="now-3m")
    if int(service_map["meta"]["rolled_up"] or 0) < oldest_allowed:
        yield "the rollup of the service map fell behind"
    yield from _find_neglected_rules(target, oldest_allowed)
    if not target.get("important-traces", from_=since, reason="failed", limit=1)["traces"]:
        yield "no failed trace was kept"


def _find_neglected_rules(target: Spanhouse, oldest_allowed: int) -> Iterator[str]:
    groups = target.get("alerts/rules", limit=1000)["groups"]
    service_groups = [group for group in groups if group["name"].startswith("services")]
    if not service_groups:
        yield "there are no rules for services"
    for group in service_groups:
        next_evaluation = int(group["evaluated"] or 0) + group["interval_ns"]
        if next_evaluation < oldest_allowed:
            yield f"the rule group {group['name']} fell behind"
        for rule in group["rules"]:
            if rule["error"]:
                yield f"the rule {rule['name']} failed: {rule['error']}"
