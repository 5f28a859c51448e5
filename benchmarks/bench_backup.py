"""Back up under load, with kills, and at several sizes. Prints JSON, and fails if restored data differs.

    python -m benchmarks.bench_backup load --rate 5000 --seconds 20 --kills 5
    python -m benchmarks.bench_backup scale --millions 2 20

`load` compares the answers for all spans that were acknowledged before the backup.
"""

from __future__ import annotations

import argparse
import json
import statistics
import subprocess
import sys
import time
import urllib.request
from contextlib import closing
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from spanhouse_storage import EmbeddedConfig, Store, StoreConfig, migrate, open_store

from benchmarks.load.requests import Scenario
from benchmarks.load.sending import BackgroundLoad, send
from benchmarks.processes import ProcessTree, Sampler
from benchmarks.queries.generated_data import SPANS_PER_TRACE, add_mesh_minute, copy_mesh_hour
from benchmarks.queries.timed_store import wait_for_merges
from benchmarks.reporting import environment, log_progress
from benchmarks.spanhouse_process import Spanhouse, run_spanhouse
from benchmarks.store_contents import read_fingerprint

_CYCLE = 10_000
_TENANT = "before"
_COUNTS = """
SELECT count() AS spans, uniqExact(tenant, trace_id, span_id) AS distinct, countIf(tenant = 'before') AS before,
    (SELECT sum(spans) FROM trace_index) AS indexed, (SELECT sum(spans) FROM red_1d) AS rolled_up
FROM spans_v2
"""


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("run", choices=("load", "scale"), nargs="?", default="load")
    parser.add_argument("--rate", type=int, default=5000, help="spans per second")
    parser.add_argument("--seconds", type=float, default=20, help="of load before the backup")
    parser.add_argument("--kills", type=int, default=5, help="of each command, spread over its duration")
    parser.add_argument("--millions", type=int, nargs="+", default=[2, 20], help="stored spans")
    options = parser.parse_args()
    with TemporaryDirectory(prefix="spanhouse-backup-") as directory:
        result = (_measure_load if options.run == "load" else _measure_scale)(Path(directory), options)
    print(json.dumps({**environment(), **result}, indent=2))
    if not result["is_equal"] or result.get("refused"):
        raise SystemExit("the restored data differs, or requests were refused")


def _measure_load(directory: Path, options: argparse.Namespace) -> dict[str, Any]:
    scenario, restored = Scenario("mesh", "SDK", "HTTP"), directory / "restored"
    start, rate = int(time.time()) // 60 * 60 - 600, scenario.request_rate(options.rate, _CYCLE)
    with run_spanhouse(directory=directory / "data") as server:
        before = send(server, scenario.stream(_CYCLE), "HTTP", tenant=_TENANT, per_second=rate, seconds=options.seconds)
        background, end = BackgroundLoad(server, scenario, options.rate, cycle=_CYCLE), int(time.time()) + 1
        try:
            backup_seconds = _run("backup", directory, server.directory)
            _kill_and_repeat("backup", directory / "other.zip", server.directory, backup_seconds, options.kills)
        finally:
            during = background.stop()
        answers = _read_answers(server, start, end)
    restore_seconds = _run("restore", directory, directory / "timed")
    _kill_and_repeat("restore", directory, restored, restore_seconds, options.kills)
    with run_spanhouse(directory=restored) as server:
        different = [name for name, answer in _read_answers(server, start, end).items() if answer != answers[name]]
    with _open(restored) as store:
        (counts,) = store.rows(_COUNTS)
    is_complete = counts.pop("before") == before.acknowledged.spans
    return {
        "is_equal": is_complete and not different and len(set(counts.values())) == 1,
        "different_answers": different,
        "spans_before": before.acknowledged.spans,
        "restored": counts,
        "spans_per_second": round(during.spans_per_second),
        "refused": before.rejections + during.rejections,
        "ack_p99_ms": {"before": before.latency_ms(99), "during": during.latency_ms(99)},
        "backup_seconds": backup_seconds,
    }


def _read_answers(server: Spanhouse, start: int, end: int) -> dict[str, Any]:
    server.wait_until_stored()
    # Rates change until the last minute has ended, and a call waits some seconds for its server span.
    time.sleep(max(0, end // 60 * 60 + 75 - time.time()))
    keys = {"services": "services", "service-map": "edges", "traces": "traces"}
    return {path: server.get(path, _TENANT, from_=start, to=end)[key] for path, key in keys.items()}


def _measure_scale(directory: Path, options: argparse.Namespace) -> dict[str, Any]:
    data, start, hours, sizes = directory / "data", int(time.time()) // 3600 * 3600 - 3600, 1, {}
    with _open(data) as store:
        migrate(store)
        traces = 100_000 // SPANS_PER_TRACE
        for minute in range(10):
            add_mesh_minute(store, "mesh", start + 60 * minute, offset=minute * traces, traces=traces)
    for millions in sorted(options.millions):
        with _open(data) as store:
            for hour in range(hours, millions):
                copy_mesh_hour(store, "mesh", start, hour)
            wait_for_merges(store)
            hours, fingerprint = millions, read_fingerprint(store)
        with run_spanhouse("--no-alerting", directory=data) as server:
            server.wait_until_idle()
            sizes[fingerprint.spans] = _measure_backup(server, directory / "backup.zip")
        log_progress(str(sizes))
    seconds = _run("restore", directory / "backup.zip", directory / "restored")
    with _open(directory / "restored") as store:
        return {"is_equal": read_fingerprint(store) == fingerprint, "by_spans": sizes, "restore_seconds": seconds}


def _measure_backup(server: Spanhouse, path: Path) -> dict[str, float]:
    """Measure the memory with the command, and the time without its start: the median of three requests."""
    memory, durations = server.tree.memory, []
    with subprocess.Popen(_command("backup", path, server.directory), stdout=sys.stderr) as command:
        sampler = Sampler(lambda: {"memory": server.tree.memory + ProcessTree(command.pid).memory}, 0.1)
    peak = max(sample["memory"] for sample in sampler.stop())
    token = (server.directory / "owner.token").read_text("ascii").strip()
    headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}
    url, body = f"http://{server.addresses['http']}/api/v1/backup", json.dumps({"path": str(path)}).encode()
    for _ in range(3):
        path.unlink()
        start = time.perf_counter()
        with urllib.request.urlopen(urllib.request.Request(url, body, headers)):
            durations.append(time.perf_counter() - start)
    return {
        "seconds": round(statistics.median(durations), 2),
        "additional_memory_mb": (peak - memory) // 10**6,
        "file_mb": path.stat().st_size // 10**6,
    }


def _kill_and_repeat(name: str, path: Path, data: Path, seconds: float, kills: int) -> None:
    for number in range(1, kills + 1):
        with subprocess.Popen(_command(name, path, data), stdout=sys.stderr) as process:
            time.sleep(seconds * number / (kills + 1))
            process.kill()
    _run(name, path, data)


def _run(name: str, path: Path, data: Path) -> float:
    start = time.perf_counter()
    subprocess.run(_command(name, path, data), check=True, stdout=sys.stderr)
    return round(time.perf_counter() - start, 2)


def _command(name: str, path: Path, data: Path) -> list[str]:
    return [sys.executable, "-m", "spanhouse_cli", name, str(path), f"--data-dir={data}"]


def _open(data: Path) -> closing[Store]:
    return closing(open_store(StoreConfig(engine=EmbeddedConfig(path=data / "engine"))))


if __name__ == "__main__":
    main()
