"""Rules in `spanhouse up` while samples arrive.

What the rules add is the difference to a control process, which gets the same samples at the same time.
"""

from __future__ import annotations

import json
import math
import threading
import time
import urllib.request
from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from statistics import median
from typing import Any
from urllib.parse import urlencode

from benchmarks.alerting.rules import INTERVAL, JOBS, rule_groups
from benchmarks.alerting.traffic import PROBE, Sender, run_webhook
from benchmarks.processes import data_directory, wait_for
from benchmarks.reporting import compare_with_goals, log_progress
from benchmarks.spanhouse_process import Spanhouse, run_spanhouse

_GOALS = {"added_cores": 0.6, "added_megabytes": 300, "missed_instants": 0, "slowest_webhook_seconds": 50}
_INTERVAL_SECONDS = INTERVAL // 1000
_SAMPLE_SECONDS = 5
_LAST_PROBE_TIMEOUT = 120
_EVALUATED = "evaluated"
"""A series that each group records, so that it has a sample for each instant."""


def measure_live(rules: int, metrics: int, minutes: int) -> dict[str, Any]:
    groups = rule_groups(rules, metrics)
    with (
        data_directory() as directory,
        run_webhook() as (url, arrivals),
        run_spanhouse(f"--alerting-file={_write_files(directory, groups, url)}") as target,
        run_spanhouse() as control,
        ThreadPoolExecutor(1) as thread,
    ):
        sender, stopping = Sender([target, control], metrics), threading.Event()
        sending = thread.submit(sender.run, stopping)

        def wait(condition: Callable[[], bool], description: str) -> None:
            wait_for(lambda: sending.done() or condition(), description, interval=1, process=target.process)
            if sending.done():
                sending.result()

        try:
            wait(lambda: bool(arrivals), "the first notification")
            start = time.time()
            usage = _measure_usage(target, control, minutes)
            sender.sends_probes, end = False, time.time()
            probes = {name: at for name, at in sender.probes.copy().items() if start <= at <= end}
            wait(lambda: probes.keys() <= arrivals.keys() or time.time() > end + _LAST_PROBE_TIMEOUT, "notifications")
            _require_alerts(target, len(groups) * JOBS)
            missed = _count_missed_instants(target, len(groups), start, minutes)
        finally:
            stopping.set()
    delays = [round(arrivals.get(name, math.inf) - at, 1) for name, at in probes.items()]
    result = {
        "minutes": minutes,
        **usage,
        "missed_instants": missed,
        "probes": len(delays),
        "median_webhook_seconds": round(median(delays), 1),
        "slowest_webhook_seconds": max(delays),
    }
    return compare_with_goals(result, _GOALS)


def _write_files(directory: Path, groups: Sequence[Mapping[str, Any]], url: str) -> Path:
    marked = [
        {**group, "rules": [*group["rules"], {"record": _EVALUATED, "expr": "1", "labels": {"group": group["name"]}}]}
        for group in groups
    ]
    probe = {"name": PROBE, "rules": [{"alert": "Probe", "expr": f"{PROBE} > 0", "for": "0s"}]}
    files = {
        "rules.yaml": {"groups": [*marked, probe]},
        "alertmanager.yml": {
            "route": {"receiver": "webhook", "group_by": ["alertname", PROBE], "group_wait": "0s"},
            "receivers": [{"name": "webhook", "webhook_configs": [{"url": url}]}],
        },
        "alerting.yaml": {"rule_files": ["rules.yaml"], "config_file": "alertmanager.yml"},
    }
    for name, content in files.items():
        (directory / name).write_text(json.dumps(content), "utf-8")
    return directory / "alerting.yaml"


def _measure_usage(target: Spanhouse, control: Spanhouse, minutes: int) -> dict[str, float]:
    """Return the CPU usage, and the resident memory in the minute in which the rules added the most."""
    start, target_before, control_before = time.monotonic(), target.cpu_seconds, control.cpu_seconds
    added_memory = []
    for minute in range(minutes):
        differences = []
        for second in range(_SAMPLE_SECONDS, 61, _SAMPLE_SECONDS):
            time.sleep(max(0, start + minute * 60 + second - time.monotonic()))
            differences.append(target.tree.memory - control.tree.memory)
        # The median, because the two engines merge at different times.
        added_memory.append(int(median(differences)) >> 20)
        seconds = time.monotonic() - start
        cores = (target.cpu_seconds - target_before) / seconds
        control_cores = (control.cpu_seconds - control_before) / seconds
        log_progress(f"minute {minute + 1}: the rules add {cores - control_cores:.2f} cores and {added_memory[-1]} MB")
    return {
        "cores": round(cores, 2),
        "added_cores": round(cores - control_cores, 2),
        "megabytes": target.tree.memory >> 20,
        "peak_megabytes": target.peak_memory >> 20,
        "control_peak_megabytes": control.peak_memory >> 20,
        "added_megabytes": max(added_memory),
    }


def _require_alerts(target: Spanhouse, expected: int) -> None:
    """End the benchmark if the rules did not do their work, because its figures would mean nothing."""
    count = target.get("alerts", state="firing", filter='alertname=~"Rule[0-9]+"', limit=1)["meta"]["total"]
    if count != expected:
        raise SystemExit(f"{count} alerts fire instead of {expected}")


def _count_missed_instants(target: Spanhouse, groups: int, start: float, minutes: int) -> int:
    """Return how many evaluations of groups have left no sample."""
    # The round that reported the last probe has evaluated this instant.
    end = (int(start) + minutes * 60) // _INTERVAL_SECONDS * _INTERVAL_SECONDS
    query = urlencode({"query": f"sum(count_over_time({_EVALUATED}[{minutes}m]))", "time": end})
    with urllib.request.urlopen(f"http://{target.addresses['http']}/prometheus/api/v1/query?{query}") as response:
        samples = sum(int(series["value"][1]) for series in json.load(response)["data"]["result"])
    return groups * minutes * 60 // _INTERVAL_SECONDS - samples
