"""Measure what instrumentations add to the CPU time of a request, to the start, and to the memory of a program.

Each program runs without instrumentation, and with that of Spanhouse, OpenTelemetry and other products in turn. All
export their spans to a sink in another process. The results are medians of all rounds; Ctrl-C ends the measurement
early.

    python -m benchmarks.instrumentation                                    # complete, 15 minutes
    python -m benchmarks.instrumentation --frameworks starlette --rounds 1
"""

from __future__ import annotations

import argparse
from contextlib import suppress
from statistics import median
from typing import Any

from benchmarks.installation import NotInstalledError
from benchmarks.instrumentation.measurement import Cost, measure_cost
from benchmarks.instrumentation.programs import PROGRAMS
from benchmarks.instrumentation.report import format_report
from benchmarks.instrumentation.tracers import TRACERS, Tracer
from benchmarks.reporting import environment, log_progress, result_path, write_result

_PACKAGES = ("spanhouse-instrumentation", "opentelemetry-sdk", "flask", "starlette", "fastapi", "grpcio", "uvicorn")


def main() -> None:
    options = _parse_options()
    costs: dict[tuple[str, str], list[Cost]] = {}
    with suppress(KeyboardInterrupt):
        _measure(options, costs)
    result = {
        **environment(_PACKAGES),
        "options": vars(options),
        "costs": [_summarize(program, name, rounds) for (program, name), rounds in costs.items()],
    }
    if options.save:
        write_result(result_path("instrumentation"), result)
    print(format_report(result))


def _parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--frameworks", nargs="+", choices=list(PROGRAMS), default=list(PROGRAMS))
    parser.add_argument("--requests", type=int, default=2000, help="requests per round")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--save", action="store_true", help="save the results in benchmarks/results")
    return parser.parse_args()


def _measure(options: argparse.Namespace, costs: dict[tuple[str, str], list[Cost]]) -> None:
    commands = _prepare_commands()
    for number in range(options.rounds):
        for program in options.frameworks:
            for tracer, command in commands:
                cost = measure_cost(program, command, tracer.variables, options.requests)
                costs.setdefault((program, tracer.name), []).append(cost)
                log_progress(f"round {number + 1}, {program}, {tracer.name}: {cost.request_us:.0f} µs per request")


def _prepare_commands() -> list[tuple[Tracer, tuple[str, ...]]]:
    commands = []
    for tracer in TRACERS:
        try:
            commands.append((tracer, tracer.prepare()))
        except NotInstalledError as reason:
            log_progress(f"without {tracer.name}: {reason}")
    return commands


def _summarize(program: str, name: str, rounds: list[Cost]) -> dict[str, Any]:
    return {
        "program": program,
        "instrumentation": name,
        "request_us": round(median(cost.request_us for cost in rounds)),
        "start_ms": round(median(cost.start_s for cost in rounds) * 1000),
        "first_ms": round(median(cost.first_s for cost in rounds) * 1000),
        "memory_mb": round(median(cost.memory_mb for cost in rounds)),
        "spans": round(median(cost.spans for cost in rounds), 1),
        "rounds": len(rounds),
    }


if __name__ == "__main__":
    main()
