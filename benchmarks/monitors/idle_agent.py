"""Memory and CPU time of an agent without checks, which reports to a real collector."""

from __future__ import annotations

import argparse
import json
import subprocess
import sys
import time

from benchmarks.processes import ProcessTree, data_directory, stop, wait_for
from benchmarks.spanhouse_process import run_spanhouse

_MAX_MEGABYTES, _MAX_CPU_PERCENT = 60, 0.5
_START_SECONDS = 5


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--duration", type=float, default=600, help="seconds to measure, after the agent's start")
    duration = parser.parse_args().duration
    with run_spanhouse() as server, data_directory() as directory:
        options = [f"--collector=http://{server.addresses['otlp_http']}", f"--data-dir={directory}"]
        process = subprocess.Popen([sys.executable, "-m", "spanhouse_agent", *options])
        try:
            wait_for((directory / "status.json").exists, "the agent to start", interval=0.1, process=process)
            time.sleep(_START_SECONDS)
            tree = ProcessTree(process.pid)
            cpu_before = tree.cpu_seconds
            time.sleep(duration)
            megabytes, cpu_percent = tree.peak_memory / 1e6, 100 * (tree.cpu_seconds - cpu_before) / duration
        finally:
            stop(process)
    print(json.dumps({"peak_megabytes": round(megabytes, 1), "cpu_percent": round(cpu_percent, 2)}, indent=2))
    if megabytes > _MAX_MEGABYTES or cpu_percent > _MAX_CPU_PERCENT:
        raise SystemExit(f"the targets are {_MAX_MEGABYTES} MB and {_MAX_CPU_PERCENT} % of a core")


if __name__ == "__main__":
    main()
