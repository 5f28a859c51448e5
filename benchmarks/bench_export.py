"""Export a tenth of a store and then all of it, while spans arrive. Fails if rows are missing or spans are refused.

    python -m benchmarks.bench_export --millions 10

Each export has a new server. Its memory is the anonymous part of its resident size, at the highest of five samples a
second.
"""

import argparse
import json
import subprocess
import sys
import time
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import duckdb

from benchmarks.load.history import store_history
from benchmarks.load.requests import Scenario
from benchmarks.load.sending import BackgroundLoad
from benchmarks.processes import Sampler
from benchmarks.reporting import environment
from benchmarks.spanhouse_process import run_spanhouse

_DAYS = 0.1
_CYCLE = 10_000
_QUIET = ("--no-alerting", "--no-local-agent")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--millions", type=float, default=10, help="stored spans")
    parser.add_argument("--rate", type=int, default=1000, help="spans per second during the exports")
    options = parser.parse_args()
    with TemporaryDirectory(prefix="spanhouse-export-") as name:
        directory, start = Path(name), time.time() - _DAYS * 86_400
        with run_spanhouse(*_QUIET, directory=directory / "data") as server:
            stored = store_history(server, int(options.millions * 1e6), _DAYS).spans
        exports = [_measure(directory, int(end), options.rate) for end in (start + _DAYS * 8640, time.time() + 60)]
    print(json.dumps({**environment(), "stored": stored, "exports": exports}, indent=2))
    if exports[-1]["rows"] < stored or any(export["refused"] for export in exports):
        raise SystemExit("rows are missing, or spans were refused")


def _measure(directory: Path, end: int, rate: int) -> dict[str, Any]:
    file = directory / "spans.parquet"
    with run_spanhouse(*_QUIET, directory=directory / "data") as server:
        load = BackgroundLoad(server, Scenario("mesh", "SDK", "HTTP"), rate, cycle=_CYCLE, seed=end)
        sampler = Sampler(lambda: {"bytes": server.tree.anonymous_memory}, interval=0.2)
        cpu_seconds = server.cpu_seconds
        try:
            arguments = ["export", f"--data-dir={server.directory}", "--from=now-1d", f"--to={end}", str(file)]
            subprocess.run([sys.executable, "-m", "spanhouse_cli", *arguments], check=True)
        finally:
            samples, sent = sampler.stop(), load.stop()
        return {
            "rows": duckdb.read_parquet(str(file)).count("*").fetchall()[0][0],
            "file_mb": file.stat().st_size // 10**6,
            "peak_mb": max(sample["bytes"] for sample in samples) // 10**6,
            "cpu_seconds": round(server.cpu_seconds - cpu_seconds),
            "spans_per_second_meanwhile": round(sent.spans_per_second),
            "refused": sent.rejections,
        }


if __name__ == "__main__":
    main()
