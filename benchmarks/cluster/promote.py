"""Promote an embedded engine under load, and kill Spanhouse meanwhile. No span may be refused, missing or doubled.

The target is two shards in processes of the embedded engine, unless flags of `spanhouse promote` name another one:

    python -m benchmarks.cluster.promote --spans 1000000 --kills 3
    python -m benchmarks.cluster.promote --store-replicated --store-database new --store URL --store URL

A request that finds no running Spanhouse is sent again, as by an SDK. Exit status 1: a figure is above its limit.
"""

from __future__ import annotations

import argparse
import json
import random
import subprocess
import sys
import threading
import time
from contextlib import ExitStack, closing, suppress
from http.client import HTTPConnection, HTTPException
from pathlib import Path
from typing import Any

from spanhouse_storage import DataDirectory, StoreConfig, open_store
from spanhouse_storage.promotion.files import Progress, PromotionFiles
from spanhouse_storage.schema_changes import wait_for_table

from benchmarks.load.history import store_history
from benchmarks.load.requests import Scenario
from benchmarks.load.templates import Fingerprint
from benchmarks.processes import data_directory, wait_for
from benchmarks.reporting import compare_with_goals, environment, log_progress, write_result
from benchmarks.spanhouse_process import Spanhouse, run_spanhouse
from benchmarks.store_contents import read_fingerprint
from tests.support.shard_servers import ShardServers

_LIVE = Scenario("mesh", "SDK", "HTTP")
_CYCLE = 100_000
_TIMEOUT = 6 * 3600.0
_SUMS = ("trace_index", "red_1m", "red_1h", "red_1d")


class Restarts:
    """Runs `spanhouse up` on a directory. cpu_seconds, peak_memory: of the processes that were killed."""

    def __init__(self, directory: Path, stack: ExitStack) -> None:
        self._data = DataDirectory(directory)
        self._stack = stack
        self.cpu_seconds, self.peak_memory = 0.0, 0
        self.current = self._start()

    def kill_and_start(self) -> None:
        self.cpu_seconds += self.current.cpu_seconds
        self.peak_memory = max(self.peak_memory, self.current.peak_memory)
        self.current.process.kill()
        self.current.process.wait()
        self._data.runtime.unlink()
        self.current = self._start()

    def _start(self) -> Spanhouse:
        return self._stack.enter_context(run_spanhouse(directory=self._data.path))


class Sender(threading.Thread):
    """Sends spans at a constant rate to whichever process runs, until `stop`."""

    def __init__(self, server: Restarts, spans_per_second: float) -> None:
        super().__init__(name="sender", daemon=True)
        self._server = server
        self._interval = 1 / _LIVE.request_rate(spans_per_second, _CYCLE)
        self._stopping = threading.Event()
        self.acknowledged, self.refusals = Fingerprint(), 0
        self.start()

    def run(self) -> None:
        start = time.monotonic()
        for number, request in enumerate(_LIVE.stream(_CYCLE, seed=7)):
            if self._stopping.wait(max(0.0, start + number * self._interval - time.monotonic())):
                return
            while (status := self._post(request.body)) != 200:
                self.refusals += status is not None
                time.sleep(0.1)
            self.acknowledged += request.fingerprint

    def stop(self) -> None:
        self._stopping.set()
        self.join()

    def _post(self, body: bytes) -> int | None:
        address = self._server.current.addresses["otlp_http"]
        with suppress(OSError, HTTPException), closing(HTTPConnection(address)) as connection:
            connection.request("POST", "/v1/traces", body, {"content-type": "application/x-protobuf"})
            return connection.getresponse().status
        return None


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--spans", type=int, default=100_000_000, help="in the embedded engine before the move")
    parser.add_argument("--days", type=float, default=3, help="over which these spans are spread")
    parser.add_argument("--rate", type=float, default=2000, help="new spans per second")
    parser.add_argument("--kills", type=int, default=10)
    parser.add_argument("--save", type=Path, help="also write the result to this file")
    options, flags = parser.parse_known_args()
    with data_directory() as directory, ExitStack() as stack:
        flags = flags or stack.enter_context(ShardServers(directory / "target")).flags
        result = {**environment(), **_run(directory / "data", flags, options, stack)}
    limits = dict.fromkeys(("refused_requests", "differences", "tables_with_missing_or_doubled"), 0.0)
    result = compare_with_goals(result, limits)
    print(json.dumps(result, indent=1))
    if options.save:
        write_result(options.save, result)
    sys.exit(not all(goal["is_met"] for goal in result["goals"].values()))


def _run(directory: Path, flags: list[str], options: argparse.Namespace, stack: ExitStack) -> dict[str, Any]:
    server, files = Restarts(directory, stack), PromotionFiles(DataDirectory(directory))
    history = store_history(server.current, options.spans, options.days)
    server.kill_and_start()  # so that the peak memory is that of the move
    server.peak_memory = 0
    sender = Sender(server, options.rate)
    command = [sys.executable, "-m", "spanhouse_cli", "promote", f"--data-dir={directory}", *flags]
    promote = stack.enter_context(subprocess.Popen(command, stdout=sys.stderr))
    stack.callback(promote.kill)
    wait_for(lambda: bool(files.read_progress()), "the move to begin", interval=0.05, process=promote)
    start, server.cpu_seconds = time.monotonic(), -server.current.cpu_seconds
    phases = [_kill_at(server, files, number / options.kills) for number in range(options.kills)]
    promote.wait()
    seconds, cpu_seconds = time.monotonic() - start, server.cpu_seconds + server.current.cpu_seconds
    sender.stop()
    server.current.wait_until_stored()
    progress = files.read_progress() or Progress()
    return {
        "spans": history.spans,
        "new_spans": sender.acknowledged.spans,
        "phases_of_kills": phases,
        "blocks": progress.blocks,
        "seconds": round(seconds),
        "cpu_seconds": round(cpu_seconds, 1),
        "spans_per_cpu_second": round(history.spans / cpu_seconds),
        "peak_memory_mb": max(server.peak_memory, server.current.peak_memory) // 10**6,
        "refused_requests": sender.refusals,
        "differences": len(progress.differences) + (progress.phase != "done"),
        "tables_with_missing_or_doubled": _count_wrong_tables(files, history + sender.acknowledged),
    }


def _kill_at(server: Restarts, files: PromotionFiles, share: float) -> str:
    """Kill Spanhouse once a share of the rows is copied, or for 0 during the switch, and return the phase."""

    def is_due() -> bool:
        progress = files.read_progress() or Progress()
        has_begun = progress.has_switched if share else progress.phase != "requested"
        return has_begun and progress.rows >= share * progress.total_rows

    wait_for(is_due, "more rows to be copied", interval=0.05, timeout=_TIMEOUT, process=server.current.process)
    time.sleep(random.uniform(0, 0.5))
    phase = (files.read_progress() or Progress()).phase
    log_progress(f"killing Spanhouse in the phase {phase}")
    server.kill_and_start()
    return phase


def _count_wrong_tables(files: PromotionFiles, sent: Fingerprint) -> int:
    target = files.read_target()
    assert target is not None
    with closing(open_store(StoreConfig(engine=target))) as store:
        for table in ("spans_v2", *_SUMS):
            wait_for_table(store, table)
        sums = [store.rows(f"SELECT sum(spans) AS total FROM {table}")[0]["total"] for table in _SUMS]
        return (read_fingerprint(store) != sent) + sum(total != sent.spans for total in sums)


if __name__ == "__main__":
    main()
