"""Send steady and changing alerts to a real Alertmanager for a long time, and count those that it resolves wrongly.

`spanhouse up` evaluates rules that depend only on the time. Both programs are asked for their firing alerts every 5 s.
Exit status 1: Alertmanager resolved an alert that still fired, had one twice, or differed for over 30 s.

    python -m benchmarks.alertmanager_run                 # 1 hour
    python -m benchmarks.alertmanager_run --minutes 2     # too short for alerts to expire, which takes 5 minutes
"""

from __future__ import annotations

import argparse
import json
import shutil
import subprocess
import sys
import time
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from datetime import datetime
from pathlib import Path
from typing import NamedTuple
from urllib.request import ProxyHandler, build_opener

from benchmarks.processes import data_directory, stop, wait_for
from benchmarks.reporting import log_progress
from benchmarks.spanhouse_process import run_spanhouse
from tests.support.ports import free_port

_POLL_SECONDS = 5.0
_MAX_DELAY_SECONDS = 30.0
_STEADY_ALERTS = 10
# Alerts fire for the first half of these seconds. Some flap, and some outlast the validity of a request.
_PERIODS = (60, 100, 240, 700, 1500)
# The same alert on five services is one incident, so the fifth merges the incidents of the others.
_SPREADING_ALERTS = 5
_SPREADING_SECONDS = 10


class Episode(NamedTuple):
    """The time in which an alert fires. labels: without `incident`."""

    labels: tuple[tuple[str, str], ...]
    started: datetime


@dataclass
class Comparison:
    """The differences between the alerts of Spanhouse and those of Alertmanager, over time."""

    received: set[Episode] = field(default_factory=set)
    resolved: set[Episode] = field(default_factory=set)
    resolved_wrongly: set[Episode] = field(default_factory=set)
    duplicated: set[Episode] = field(default_factory=set)
    late: set[Episode] = field(default_factory=set)
    _previous: set[tuple[Episode, str]] = field(default_factory=set)
    _differs_since: dict[Episode, float] = field(default_factory=dict)

    def add(self, alertmanager: set[tuple[Episode, str]], spanhouse: set[tuple[Episode, str]], now: float) -> None:
        """Compare firing alerts. Read those of Spanhouse last, so that a correct end is already visible there."""
        firing = {episode for episode, _ in spanhouse}
        counts = Counter(episode for episode, _ in alertmanager)
        ended = {episode for episode, _ in self._previous - alertmanager}
        self.received |= counts.keys()
        self.resolved |= ended
        self.resolved_wrongly |= ended & firing
        self.duplicated |= {episode for episode, count in counts.items() if count > 1}
        self._differs_since = {episode: self._differs_since.get(episode, now) for episode in firing ^ counts.keys()}
        self.late |= {episode for episode, since in self._differs_since.items() if now - since > _MAX_DELAY_SECONDS}
        self._previous = alertmanager


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--minutes", type=float, default=60.0)
    minutes = parser.parse_args().minutes
    comparison = Comparison()
    with (
        data_directory() as directory,
        _run_alertmanager(directory) as alertmanager,
        run_spanhouse(f"--alerting-file={_write_files(directory, alertmanager)}") as spanhouse,
    ):
        own_api = f"http://{spanhouse.addresses['http']}/alertmanager"
        log_progress(f"comparing the alerts for {minutes:g} minutes")
        _write_rules(directory, spreading_from=round(time.time()) + 2 * _SPREADING_SECONDS)
        start, cpu_seconds = time.monotonic(), spanhouse.cpu_seconds
        while (now := time.monotonic()) - start < minutes * 60:
            comparison.add(_read_alerts(alertmanager), _read_alerts(own_api), now)
            time.sleep(_POLL_SECONDS)
        load = (spanhouse.cpu_seconds - cpu_seconds) / (now - start)
    problems = {
        "resolved wrongly": comparison.resolved_wrongly,
        "duplicated": comparison.duplicated,
        f"late by over {_MAX_DELAY_SECONDS:g} s": comparison.late,
    }
    print(
        f"In {minutes:g} minutes, Alertmanager received {len(comparison.received)} alerts and resolved "
        f"{len(comparison.resolved)}. Spanhouse used {load:.1%} of a core."
    )
    for name, episodes in problems.items():
        print(f"{name}: {len(episodes)}")
        for labels, started in sorted(episodes):
            print(f"  {dict(labels)} since {started:%X}")
    sys.exit(any(problems.values()) or not comparison.resolved)


@contextmanager
def _run_alertmanager(directory: Path) -> Iterator[str]:
    """Start an Alertmanager that notifies nobody, and yield its URL."""
    program = shutil.which("prometheus-alertmanager") or sys.exit("install the package prometheus-alertmanager")
    config, address = directory / "alertmanager.yml", f"127.0.0.1:{free_port()}"
    config.write_text("{route: {receiver: none}, receivers: [{name: none}]}", "utf-8")
    options = [f"--config.file={config}", f"--storage.path={directory}", f"--web.listen-address={address}"]
    process = subprocess.Popen([program, *options, "--cluster.listen-address=", "--log.level=warn"])

    def is_ready() -> bool:
        try:
            _read_alerts(f"http://{address}")
        except OSError:
            return False
        return True

    try:
        wait_for(is_ready, "Alertmanager to start", interval=0.1, process=process)
        yield f"http://{address}"
    finally:
        stop(process)


def _write_files(directory: Path, alertmanager: str) -> Path:
    settings = {"rule_files": ["rules*.yaml"], "alertmanagers": [alertmanager], "builtin_rules": False}
    path = directory / "alerting.yaml"
    path.write_text(json.dumps(settings), "utf-8")
    return path


def _write_rules(directory: Path, spreading_from: int) -> None:
    starts = [spreading_from + index * _SPREADING_SECONDS for index in range(_SPREADING_ALERTS)]
    alerts = [
        *((f"Steady{index}", f"steady-{index}", "> 0") for index in range(_STEADY_ALERTS)),
        *((f"Changing{period}", f"changing-{period}", f"% {period} < {period // 2}") for period in _PERIODS),
        *(("Spreading", f"spreading-{index}", f">= {start}") for index, start in enumerate(starts)),
    ]
    rules = [
        {
            "alert": name,
            "expr": f"vector(time()) {condition}",
            "labels": {"service": service},
            "annotations": {"summary": "{{ $value }}"},
        }
        for name, service, condition in alerts
    ]
    draft = directory / "draft"
    draft.write_text(json.dumps({"groups": [{"name": "time", "interval": "10s", "rules": rules}]}), "utf-8")
    draft.replace(directory / "rules.yaml")


def _read_alerts(url: str) -> set[tuple[Episode, str]]:
    """Return the firing alerts of an API of Alertmanager, each with its label `incident`."""
    with build_opener(ProxyHandler({})).open(f"{url}/api/v2/alerts") as response:
        documents = json.load(response)
    alerts = set()
    for document in documents:
        incident = document["labels"].pop("incident", "")
        episode = Episode(tuple(sorted(document["labels"].items())), datetime.fromisoformat(document["startsAt"]))
        alerts.add((episode, incident))
    return alerts


if __name__ == "__main__":
    main()
