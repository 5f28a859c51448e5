"""Compare the CPU time of wide data over gRPC: a steady flow of spans, and bursts of spans, logs and points."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from itertools import count

from benchmarks.comparison.versions import Comparison, Version, alternate
from benchmarks.load.requests import Request
from benchmarks.load.sending import send
from benchmarks.load.templates import Fingerprint
from benchmarks.load.throughput import require_acceptance
from benchmarks.spanhouse_process import Spanhouse
from benchmarks.workloads.travel import SPANS_PER_CYCLE, Cycle, travel_spans
from benchmarks.workloads.travel_logs import travel_logs
from benchmarks.workloads.travel_metrics import MetricScrape
from benchmarks.workloads.workload import SECOND, WINDOW

_SPANS_PER_SECOND = 4000
_WARM_UP_SECONDS = 70
_MINUTES = 3
_BURSTS = 5
_CYCLES_OF_BURST = 4


def compare_wide_flow(versions: Sequence[Version]) -> Iterator[Comparison]:
    """Send the same spans to both versions at once, and compare their CPU time once."""
    cycle, seconds = travel_spans(), _WARM_UP_SECONDS + 60 * _MINUTES
    rate = _SPANS_PER_SECOND * len(cycle.templates) / SPANS_PER_CYCLE
    with ThreadPoolExecutor(len(versions)) as pool, ExitStack() as stack:
        servers = [stack.enter_context(version.run()) for version in versions]
        senders = [
            pool.submit(send, server, _render(cycle, count()), "gRPC", per_second=rate, seconds=seconds)
            for server in servers
        ]
        time.sleep(_WARM_UP_SECONDS)
        before = [server.cpu_seconds for server in servers]
        if any([sender.result().rejections for sender in senders]):  # noqa: C419 - waits for all senders
            raise SystemExit("not all requests were accepted")
        used = [server.cpu_seconds - earlier for server, earlier in zip(servers, before, strict=True)]
    yield Comparison(
        "steady wide spans", "% of a core", [[100 * cpu_seconds / (60 * _MINUTES) for cpu_seconds in used]]
    )


def compare_wide_bursts(versions: Sequence[Version]) -> Iterator[Comparison]:
    start = time.time_ns() - 3600 * SECOND
    spans, logs, scrape = travel_spans(), travel_logs(), MetricScrape(start)
    creators: dict[str, Callable[[range], Iterable[Request]]] = {
        "traces": lambda numbers: _render(spans, numbers),
        "logs": lambda numbers: _render(logs, numbers),
        "metrics": lambda numbers: (Request(scrape.render(start + 30 * SECOND * n), Fingerprint()) for n in numbers),
    }
    for signal, create in creators.items():
        bursts = [list(create(range(_CYCLES_OF_BURST * n, _CYCLES_OF_BURST * (n + 1)))) for n in range(_BURSTS)]
        yield Comparison(f"a burst of {signal}", "ms", _measure_bursts(versions, signal, bursts))


def _measure_bursts(versions: Sequence[Version], signal: str, bursts: Sequence[list[Request]]) -> list[list[float]]:
    def measure(server: Spanhouse, number: int) -> float:
        before = server.cpu_seconds
        require_acceptance(send(server, bursts[number], "gRPC", signal=signal, retry=True), bursts[number])
        server.wait_until_idle()
        return (server.cpu_seconds - before) * 1000

    with ExitStack() as stack:
        servers = [stack.enter_context(version.run("--no-alerting", "--no-local-agent")) for version in versions]
        return alternate(servers, len(bursts), measure)


def _render(cycle: Cycle, numbers: Iterable[int]) -> Iterator[Request]:
    for number in numbers:
        yield from (Request(body, Fingerprint()) for body in cycle.render(time.time_ns() - WINDOW, number))
