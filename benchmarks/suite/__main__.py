"""Run the ingest benchmark suite.

Measures steady loads, bursts, latency, overload, kills and correctness, and compares Spanhouse with another product.
Writes the results as JSON, and the blocks of docs/internals/performance.md. Takes about an hour on an idle machine.

    python -m benchmarks.suite                            # complete
    python -m benchmarks.suite --short                    # fewer rounds, configurations and workloads
    python -m benchmarks.suite --quick                    # tiny run in a minute, prints the results and saves nothing
    python -m benchmarks.suite --only latency overload    # keep the other results of the last run
    python -m benchmarks.suite --only steady --rates 200  # also keep the results of the other rates

Exit status 1: a measurement failed, or an acknowledged span is not stored exactly once. Missed goals are no failure.
"""

from __future__ import annotations

import argparse
import json
import os
import subprocess
import sys
import time
import traceback
from collections.abc import Callable, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

from benchmarks.reporting import PERFORMANCE, ROOT, environment, log_progress, replace_block, result_path, write_result
from benchmarks.suite.correctness import measure_correctness
from benchmarks.suite.latency import measure_latency
from benchmarks.suite.matrix import measure_matrix
from benchmarks.suite.overload import measure_overload
from benchmarks.suite.peers import compare_peers
from benchmarks.suite.report import format_blocks, format_goals, has_lost_or_duplicate_spans
from benchmarks.suite.scale import COMPLETE, QUICK, SHORT, Scale
from benchmarks.suite.stages import measure_stages
from benchmarks.suite.steady import measure_steady


def measure_kills(scale: Scale) -> dict[str, Any]:
    """Run `make soak-kill` with fewer kills, in a process of its own because it opens the store at the end."""
    command = [sys.executable, "-m", "tests.system.soak_kill", f"--rounds={scale.kills}", "--longest=1"]
    process = subprocess.run(command, stdout=subprocess.PIPE, check=False)
    result: dict[str, Any] = json.loads(process.stdout)
    log_progress(f"{result['kills']} kills: {result['lost']} spans lost, {result['duplicated']} duplicated")
    return result


_MEASUREMENTS: dict[str, Callable[[Scale], Any]] = {
    "steady": measure_steady,
    "peers": compare_peers,
    "latency": measure_latency,
    "overload": measure_overload,
    "correctness": measure_correctness,
    "kills": measure_kills,
    "stages": measure_stages,
    "matrix": measure_matrix,
}


def main() -> None:
    options = _parse_options()
    is_published = not (options.quick or options.save)
    result = _load_last_result() if options.only and is_published else {}
    scale = QUICK if options.quick else SHORT if options.short else COMPLETE
    if options.rates:
        scale = replace(scale, steady_rates=tuple(options.rates))
    path = result_path("suite") if is_published else options.save
    failures = run_measurements(result, options.only or list(_MEASUREMENTS), scale, path)
    print(format_goals(result), file=sys.stderr)
    if is_published:
        for name, block in format_blocks(result).items():
            replace_block(PERFORMANCE, name, block)
    if options.quick:
        print(json.dumps(result, indent=1))
    sys.exit(bool(failures) or has_lost_or_duplicate_spans(result))


def _load_last_result() -> dict[str, Any]:
    paths = sorted((ROOT / "benchmarks/results").glob("suite-*.json"))
    result: dict[str, Any] = json.loads(paths[-1].read_text("utf-8")) if paths else {}
    return result


def run_measurements(result: dict[str, Any], names: Sequence[str], scale: Scale, path: Path | None) -> list[str]:
    """Add measurements to a result, save it after each one, and return the names of those that failed."""
    load, start, failures = round(os.getloadavg()[0], 1), time.monotonic(), list[str]()
    for name in names:
        log_progress(f"== {name}")
        try:
            measurement = _MEASUREMENTS[name](scale)
            if name == "steady":
                failures += [f"steady at {rate}" for rate, row in measurement.items() if row["problems"]]
                measurement = result.get(name, {}) | measurement  # keeps the rates that were not repeated
            result[name] = measurement
        except (SystemExit, Exception):
            traceback.print_exc()
            failures.append(name)
        result |= environment()
        result["load_average"] = [load, round(os.getloadavg()[0], 1)]
        result["seconds"] = round(time.monotonic() - start)
        if path:
            write_result(path, result)
    log_progress(f"finished in {time.monotonic() - start:.0f} s; failures: {', '.join(failures) or 'none'}")
    return failures


def _parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="benchmarks.suite", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    names = ", ".join(_MEASUREMENTS)
    parser.add_argument("--short", action="store_true", help="measure only what the goals need, in three rounds")
    parser.add_argument("--quick", action="store_true", help="check with a tiny run that everything works")
    parser.add_argument("--only", nargs="+", choices=sorted(_MEASUREMENTS), metavar="MEASUREMENT", help=names)
    parser.add_argument("--rates", nargs="+", type=int, metavar="RATE", help="spans per second of the steady loads")
    parser.add_argument("--save", type=Path, help="save the results to this file, and leave the manual unchanged")
    options = parser.parse_args()
    if options.rates and min(options.rates) < 1:
        parser.error("--rates must be positive")
    if options.rates and options.only and "steady" not in options.only:
        parser.error("--rates applies only to the measurement steady")
    return options


if __name__ == "__main__":
    main()
