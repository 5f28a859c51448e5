"""Run loads of the tenant `busy`, and measure what the tenant `quiet` notices. Each load gets a new server.

The quiet tenant exports a span, searches for it, runs a PromQL query, and reads the age of the last evaluation of a
rule that is due each second. The usual time of each is its median before the load.

Exit status 1: one of these has failed or taken more than three times its usual time plus a second, or the server has
needed more than 1.5 GiB.
"""

from __future__ import annotations

import argparse
import json
import resource
import sys
import time
from collections import defaultdict
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from datetime import datetime
from pathlib import Path
from statistics import median
from threading import Event
from typing import Any

from benchmarks.processes import Sampler, data_directory, wait_for
from benchmarks.reporting import compare_with_goals, log_progress
from benchmarks.spanhouse_process import Spanhouse, run_spanhouse
from benchmarks.tenants.client import Client, create_spans
from benchmarks.tenants.loads import LOADS

_MAX_MIB = 1536
_KILL_MIB = 3000  # to protect the machine
_WARM_UP_SECONDS, _USUAL_SECONDS = 2, 5
_GROUP = {"name": "probe", "interval": "1s", "rules": [{"alert": "LongQueues", "expr": "sum(queue_length) > 100"}]}


class WrongAnswer(Exception):
    pass


@dataclass
class Observations:
    """The seconds and the errors of the quiet tenant's requests."""

    client: Client
    seconds: defaultdict[str, list[float]] = field(default_factory=lambda: defaultdict(list))
    errors: list[str] = field(default_factory=list)

    def collect(self, duration: float) -> Observations:
        end = time.monotonic() + duration
        while time.monotonic() < end:
            try:
                self._observe()
            except (OSError, WrongAnswer) as error:
                self.errors.append(str(error))
            time.sleep(0.25)
        return self

    def _observe(self) -> None:
        request = create_spans(1)
        trace_id = request.resource_spans[0].scope_spans[0].spans[0].trace_id.hex()
        self._time("export", lambda: self.client.export(request))
        found = self._time("search", lambda: self.client.get("/api/v1/traces"))
        warnings = found["meta"].get("warnings")
        if trace_id not in (trace["trace_id"] for trace in found["traces"]):
            raise WrongAnswer(f"a search lacks an acknowledged trace, with the warnings {warnings}")
        answer = self._time("promql", lambda: self.client.get("/prometheus/api/v1/query", query="count(queue_length)"))
        if [series["value"][1] for series in answer["data"]["result"]] != ["10"]:
            raise WrongAnswer("a query lacks series")
        group = _read_group(self.client)
        if group["rules"][0]["health"] != "ok":
            raise WrongAnswer(f"the rule has failed: {group['rules'][0].get('lastError')}")
        self.seconds["rule"].append(time.time() - datetime.fromisoformat(group["lastEvaluation"]).timestamp())

    def _time(self, name: str, send: Callable[[], Any]) -> Any:
        start = time.monotonic()
        answer = send()
        self.seconds[name].append(time.monotonic() - start)
        return answer


def main() -> None:
    loads = "\n".join(f"  {name:15}{load.__doc__}" for name, load in LOADS.items())
    parser = argparse.ArgumentParser(
        description=__doc__, epilog=f"loads:\n{loads}", formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--only", nargs="+", choices=LOADS, default=list(LOADS), metavar="LOAD")
    parser.add_argument("--seconds", type=float, default=20, help="duration of each load")
    options = parser.parse_args()
    max_files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (min(max_files, 8192), max_files))
    are_goals_met = True
    for name in options.only:
        log_progress(f"{name}: {LOADS[name].__doc__}")
        result = measure(name, options.seconds)
        print(json.dumps(result), flush=True)
        are_goals_met &= all(goal["is_met"] for goal in result["goals"].values())
    sys.exit(not are_goals_met)


def measure(load: str, seconds: float) -> dict[str, Any]:
    with data_directory() as directory, run_spanhouse(f"--alerting-file={_write_rules(directory)}") as server:
        quiet, run_load = Client(server, "quiet"), LOADS[load](Client(server, "busy"))
        quiet.write_series(10)
        wait_for(
            lambda: _read_group(quiet)["rules"][0]["health"] == "ok", "the rule", interval=0.2, process=server.process
        )
        Observations(quiet).collect(_WARM_UP_SECONDS)
        before = Observations(quiet).collect(_USUAL_SECONDS)
        memory, stopping = Sampler(lambda: _watch_memory(server), 0.1), Event()
        with ThreadPoolExecutor(1) as thread:
            running = thread.submit(run_load, stopping)
            try:
                during = Observations(quiet).collect(seconds)
            finally:
                stopping.set()
                peak = max(sample["peak_mib"] for sample in memory.stop())
            running.result()
    usual = {name: round(median(times), 3) for name, times in before.seconds.items()}
    slowest = {f"slowest_{name}_seconds": round(max(times), 3) for name, times in during.seconds.items()}
    limits = {f"slowest_{name}_seconds": round(3 * usual[name] + 1, 3) for name in during.seconds}
    errors = before.errors + during.errors
    result = {"load": load, "usual_seconds": usual, "errors": sorted(set(errors)), "failures": len(errors)}
    return compare_with_goals({**result, **slowest, "peak_mib": peak}, {**limits, "failures": 0, "peak_mib": _MAX_MIB})


def _write_rules(directory: Path) -> Path:
    # The rules of a tenant run one after another, so its own built-in ones would delay the probe without any load.
    quiet = {"rule_files": ["rules.yaml"], "query_offset": "0s", "builtin_rules": False}
    options = {"tenants": {"quiet": quiet}}
    (directory / "rules.yaml").write_text(json.dumps({"groups": [_GROUP]}), "utf-8")
    (directory / "alerting.yaml").write_text(json.dumps(options), "utf-8")
    return directory / "alerting.yaml"


def _read_group(client: Client) -> Any:
    groups = client.get("/prometheus/api/v1/rules", **{"rule_group[]": "probe"})["data"]["groups"]
    return groups[0]


def _watch_memory(server: Spanhouse) -> dict[str, int]:
    peak = server.peak_memory >> 20
    if peak > _KILL_MIB:
        server.process.kill()
    return {"peak_mib": peak}


if __name__ == "__main__":
    main()
