"""Compare Spanhouse with rotel, which writes to the same engine with the schema of OpenTelemetry's ClickHouse exporter.

Both receive the same bytes over gRPC. The system under test has one core, the load generator another one. All systems
run in turn in each round, so that other load on the machine affects them equally.
"""

from __future__ import annotations

import os
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager
from dataclasses import dataclass, replace
from pathlib import Path
from statistics import median
from typing import Any, TypeVar

from benchmarks.installation import NotInstalledError
from benchmarks.load.requests import Request, Scenario
from benchmarks.load.throughput import Throughput, measure_throughput
from benchmarks.peer import rotel
from benchmarks.processes import data_directory
from benchmarks.reporting import log_progress
from benchmarks.spanhouse_process import run_spanhouse
from benchmarks.store_contents import read_store
from benchmarks.suite.scale import Scale

T = TypeVar("T")


@dataclass(frozen=True, slots=True)
class Contender:
    """A system with its configuration. batch: spans per insert, None for the default."""

    name: str
    packaging: str
    batch: int | None = None
    is_peer: bool = False


_CONTENDERS = (
    Contender("Spanhouse", "gateway"),
    Contender("rotel, 8,192 spans an insert", "gateway", is_peer=True),
    Contender("Spanhouse", "SDK"),
    Contender("rotel, 8,192 spans an insert", "SDK", is_peer=True),
    Contender("Spanhouse, 8,192 spans an insert", "gateway", 8192),
    Contender("rotel, 65,536 spans an insert", "gateway", 65_536, is_peer=True),
)


def compare_peers(scale: Scale) -> dict[str, Any]:
    """Return the medians of all rounds; without rotel, and with the reason, where it cannot be installed."""
    reason, contenders = None, _CONTENDERS[: scale.contenders]
    try:
        program = rotel.install_rotel()
    except NotInstalledError as error:
        program, reason = Path(), str(error)
        contenders = tuple(contender for contender in contenders if not contender.is_peer)
        log_progress(f"without rotel: {reason}")
    rounds: dict[Contender, list[dict[str, float]]] = {contender: [] for contender in contenders}
    for number in range(1, scale.rounds + 1):
        for contender in contenders:
            figures = _run(contender, program, scale, number)
            rounds[contender].append(figures)
            speed = f"{figures['spans_per_cpu_second']:,.0f} spans per CPU-second"
            log_progress(f"round {number}, {contender.name}, {contender.packaging}: {speed}")
    return {
        "rotel": rotel.VERSION,
        "without_rotel_because": reason,
        "rounds": scale.rounds,
        "spans": scale.round_spans,
        "contenders": [_summarize(contender, results) for contender, results in rounds.items()],
    }


def _run(contender: Contender, program: Path, scale: Scale, seed: int) -> dict[str, float]:
    scenario = Scenario("mesh", contender.packaging)
    warmup, requests = (
        scenario.requests(cycle=scale.cycle, spans=spans, seed=10 * seed + number)
        for number, spans in enumerate((scale.warmup_spans, scale.round_spans))
    )
    if contender.is_peer:
        result, bytes_per_span = _run_rotel(program, contender, scale, warmup, requests)
    else:
        result, bytes_per_span = _run_spanhouse(contender, scale, warmup, requests)
    return {
        "spans_per_cpu_second": round(result.spans_per_cpu_second),
        "spans_per_second": round(result.spans_per_second),
        "bytes_per_span": round(bytes_per_span, 1),
        "peak_memory_mb": result.peak_memory >> 20,
    }


def _run_spanhouse(
    contender: Contender, scale: Scale, warmup: list[Request], requests: list[Request]
) -> tuple[Throughput, float]:
    span_size = sum(len(request.body) for request in requests) / sum(request.fingerprint.spans for request in requests)
    options = [f"--segment-bytes={int(contender.batch * span_size * 0.99)}"] if contender.batch else []
    with data_directory() as directory:
        spanhouse = run_spanhouse(*options, directory=directory, idle_seconds=scale.idle_seconds)
        with _on_first_core(spanhouse) as target:
            measure_throughput(target, warmup)
            result = measure_throughput(target, requests)
        return result, read_store(directory, merge=True).bytes_per_span


def _run_rotel(
    program: Path, contender: Contender, scale: Scale, warmup: list[Request], requests: list[Request]
) -> tuple[Throughput, float]:
    options = [f"--batch-max-size={contender.batch}", "--batch-timeout=1s"] if contender.batch else []
    with _on_first_core(rotel.run_rotel(program, *options, idle_seconds=scale.idle_seconds)) as target:
        measure_throughput(target, warmup)
        spans_before = target.stored_spans
        result = measure_throughput(target, requests)
        # On a slow machine, inserts exceed rotel's fixed timeout and are repeated. Their CPU time does not count.
        share = result.spans / (target.stored_spans - spans_before)
        return replace(result, cpu_seconds=result.cpu_seconds * share), target.merge() / target.stored_spans


@contextmanager
def _on_first_core(system: AbstractContextManager[T]) -> Iterator[T]:
    """Start a system on the first core, and run this process on the others, if there are any."""
    cores = sorted(os.sched_getaffinity(0))
    try:
        os.sched_setaffinity(0, cores[:1])
        with system as target:
            os.sched_setaffinity(0, cores[1:] or cores)
            yield target
    finally:
        os.sched_setaffinity(0, cores)


def _summarize(contender: Contender, rounds: list[dict[str, float]]) -> dict[str, Any]:
    medians = {name: round(median(figures[name] for figures in rounds), 1) for name in rounds[0]}
    return {"name": contender.name, "packaging": contender.packaging, **medians, "rounds": rounds}
