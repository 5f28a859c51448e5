"""What all measurements on a cluster share: servers, collectors under load, samples, and the result."""

from __future__ import annotations

import argparse
import json
import signal
import sys
import time
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from http.client import HTTPException
from pathlib import Path
from statistics import median
from typing import Any

from benchmarks.cluster.collectors import LoadedCollector
from benchmarks.cluster.contents import compare_with_sent, count_by_server, measure_lag, replicas_agree
from benchmarks.load.templates import Fingerprint
from benchmarks.processes import ProcessTree, Sampler, data_directory, wait_for
from benchmarks.reporting import compare_with_goals, environment, log_progress, write_result
from tests.cluster.balancer import find_nginx
from tests.cluster.cluster import Cluster
from tests.cluster.nodes import Node, Server
from tests.cluster.programs import MissingProgramError, find_clickhouse
from tests.cluster.services import running_query_service

_DRAIN_TIMEOUT = 7200.0
_PROGRESS_SECONDS = 60.0
_MAX_WARNINGS = 20


def create_parser(description: str | None, *, rate: int, minutes: float | None = None) -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(description=description, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("--rate", type=float, default=rate, help="spans per second, for all collectors together")
    if minutes is not None:
        parser.add_argument("--minutes", type=float, default=minutes, help="duration")
    parser.add_argument("--collectors", type=int, default=1, help="number of collectors")
    parser.add_argument("--log-quota", default="4GiB", help="for each collector")
    parser.add_argument("--save", type=Path, help="also write the result to this file")
    return parser


class Run:
    """A cluster whose collectors get a constant load. Each second, it samples the shards and a query service.

    result: the figures so far. limits: the greatest acceptable value of some of them.
    """

    def __init__(self, cluster: Cluster, options: argparse.Namespace, result: dict[str, Any]) -> None:
        self.cluster = cluster
        self.result = result
        self.limits: dict[str, float] = {"refused_requests": 0, "tables_with_missing_or_doubled": 0}
        self.collectors: list[LoadedCollector] = []
        self._options = options
        self._cpu_seconds: Counter[str] = Counter()
        self._query_statuses: Counter[str] = Counter()
        self._next_progress = 0.0

    def start(self, stack: ExitStack) -> None:
        directory, count = self.cluster.directory, self._options.collectors
        ages = (f"--segment-age={count}s", f"--metrics-segment-age={max(5, count)}s")  # as in docs/operate/sizing.md
        flags = [*self.cluster.flags(), *ages, f"--log-quota={self._options.log_quota}"]
        self._query_service = stack.enter_context(running_query_service(directory, *self.cluster.flags(), cold=True))
        for number in range(1, count + 1):
            self.collectors.append(LoadedCollector(directory / f"collector{number}", flags, self._options.rate / count))
            stack.callback(self.collectors[-1].kill)
            self.collectors[-1].start()
        self._cpu_seconds.subtract(self._read_cpu_seconds())
        for collector in self.collectors:
            collector.start_load()
        self.sampler = Sampler(self._take_sample)
        stack.callback(self._summarize)

    def kill(self, *nodes: Node, number: signal.Signals = signal.SIGKILL) -> None:
        log_progress(f"sending {number.name} to {', '.join(node.name for node in nodes)}")
        for node in nodes:
            self._cpu_seconds.update(_read_cpu_seconds(node))
            node.kill(number)

    def wait_until(self, seconds: float) -> None:
        """Wait until this time since the start of the load."""
        time.sleep(max(0.0, seconds - self.sampler.seconds))

    def time_until(self, condition: Callable[[], bool], description: str) -> float:
        """Wait for a condition, and return the seconds that this took."""
        start = time.monotonic()
        wait_for(condition, description, interval=0.25, timeout=_DRAIN_TIMEOUT)
        return round(time.monotonic() - start, 1)

    def lags(self, shards: Sequence[int], since: float = 0, until: float = float("inf")) -> list[float]:
        """Return the sampled ages of the newest data of some shards, in seconds."""
        samples = [sample["lag"] for sample in self.sampler.samples if since <= sample["seconds"] <= until]
        return [lags[shard] for lags in samples for shard in shards if lags.get(shard) is not None]

    def finish(self) -> None:
        """Stop the load, wait until it is stored, and compare the tables with it."""
        for collector in self.collectors:
            collector.stop_load()
        self.result["load_seconds"] = self.sampler.seconds
        self.sampler.stop()
        self.result["replicas_agree_seconds"] = self.time_until(
            lambda: not any(collector.backlog for collector in self.collectors) and replicas_agree(self.cluster),
            "the logs to be stored on all replicas",
        )
        self._cpu_seconds.update(self._read_cpu_seconds())
        self.cluster.sync()
        sent = self._sum_acknowledged()
        self.result["cpu_seconds_per_million_spans"] = {
            name: round(seconds * 1e6 / sent.spans, 1) for name, seconds in self._cpu_seconds.items()
        }
        self.result["spans_by_server"] = counts = count_by_server(self.cluster)
        by_shard = {server.shard: counts[name] for name, server in self.cluster.servers.items()}
        self.result["shard_shares"] = [round(count / sum(by_shard.values()), 4) for count in by_shard.values()]
        self.result["tables"] = tables = compare_with_sent(self.cluster, sent)
        self.result["tables_with_missing_or_doubled"] = sum(any(table.values()) for table in tables.values())

    def _sum_acknowledged(self) -> Fingerprint:
        return sum((load.acknowledged for each in self.collectors for load in each.loads), Fingerprint())

    def _read_cpu_seconds(self) -> Counter[str]:
        seconds = Counter({"collectors": sum(collector.cpu_seconds for collector in self.collectors)})
        for node in (*self.cluster.servers.values(), *self.cluster.keepers):
            seconds.update(_read_cpu_seconds(node))
        return seconds

    def _take_sample(self) -> dict[str, Any]:
        sample = {"lag": measure_lag(self.cluster), "log_mb": sum(each.backlog for each in self.collectors) // 10**6}
        status = "no response"
        with suppress(OSError, HTTPException):
            status = str(self._query_service.get("/api/v1/services?from=now-5m")[0])
        self._query_statuses[status] += 1
        if time.monotonic() >= self._next_progress:
            self._next_progress = time.monotonic() + _PROGRESS_SECONDS
            log_progress(f"{sample}, last query: {status}")
        return sample

    def _summarize(self) -> None:
        """Record what is also known after a failure."""
        for collector in self.collectors:
            collector.stop_load()
        samples = self.sampler.stop()
        loads = [load for collector in self.collectors for load in collector.loads]
        lags = self.lags(sorted({server.shard for server in self.cluster.servers.values()}))
        warnings = Counter(line[:300] for collector in self.collectors for line in collector.warnings)
        self.result |= {
            "accepted_spans": self._sum_acknowledged().spans,
            "refused_requests": sum(load.rejections for load in loads),
            "acknowledgement_p99_ms": max((load.latency_ms(99) for load in loads), default=None),
            "lag_seconds": {"median": round(median(lags), 1), "most": max(lags)} if lags else None,
            "largest_log_mb": max((sample["log_mb"] for sample in samples), default=None),
            "query_statuses": self._query_statuses,
            "warnings": dict(warnings.most_common(_MAX_WARNINGS)),
        }


def _read_cpu_seconds(node: Node) -> dict[str, float]:
    if node.program is None or not node.is_running:
        return {}
    return {"clickhouse" if isinstance(node, Server) else "keeper": ProcessTree(node.program.pid).cpu_seconds}


@contextmanager
def measure(options: argparse.Namespace, *, shards: int, replicas: int, keepers: int = 1) -> Iterator[Run]:
    """Start a run. Afterwards, delete its data and print its result, also after a failure.

    The block must call `finish`. The process exits with status 1 if a figure is above its limit.
    """
    try:
        find_clickhouse()
        find_nginx()
    except MissingProgramError as error:
        sys.exit(str(error))
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    result = {**environment(), "options": {name: value for name, value in vars(options).items() if name != "save"}}
    try:
        with ExitStack() as stack:
            cluster = stack.enter_context(Cluster(stack.enter_context(data_directory()), shards, replicas, keepers))
            result["clickhouse"] = cluster.shard(1)[0].query("SELECT version()")[0][0]
            cluster.migrate()
            run = Run(cluster, options, result)
            run.start(stack)
            yield run
        result = compare_with_goals(result, run.limits)
    except BaseException as error:
        result["failure"] = repr(error)
        raise
    finally:
        print(json.dumps(result, indent=1), flush=True)
        if options.save:
            write_result(options.save, result)
    sys.exit(not all(goal["is_met"] for goal in result["goals"].values()))
