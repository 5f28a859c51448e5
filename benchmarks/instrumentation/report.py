"""Format the goals and costs of all instrumentations."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from benchmarks.instrumentation.programs import SPANS_PER_REQUEST
from benchmarks.reporting import markdown_table

# By program and instrumentation.
Costs = Mapping[tuple[str, str], Mapping[str, float]]


def format_report(result: Mapping[str, Any]) -> str:
    costs = {(row["program"], row["instrumentation"]): row for row in result["costs"]}
    header = (
        "",
        "µs of CPU per request",
        "added",
        "ms added to the start",
        "ms for the first export",
        "MB",
        "spans per request",
    )
    rows = [
        (
            f"{program}, {name}",
            row["request_us"],
            *(_overhead(costs, program, name, figure) for figure in ("request_us", "start_ms", "first_ms")),
            row["memory_mb"],
            row["spans"],
        )
        for (program, name), row in costs.items()
    ]
    goals = markdown_table(("goal", "measured", "met"), list(_check_goals(costs)))
    about = f"{result['machine']}; Python {result['python']}; {result['date']}"
    return f"{about}\n\n{goals}\n{markdown_table(header, rows)}"


def _overhead(costs: Costs, program: str, name: str, figure: str) -> int:
    """Return the difference to the same program without instrumentation."""
    return round(costs[program, name][figure] - costs[program, "none"][figure])


def _check_goals(costs: Costs) -> Iterator[tuple[str, str, str]]:
    programs = {program for program, _ in costs}
    for program in sorted(programs & {"starlette", "fastapi"}):
        own, upstream = (_overhead(costs, program, name, "request_us") for name in ("spanhouse", "OpenTelemetry"))
        yield _check(f"{program}: at most half of OpenTelemetry's overhead per request", own / upstream, 0.5)
    if "spans" in programs:
        without_export = costs["spans", "OpenTelemetry, nothing sent"]["request_us"]
        own_export, upstream_export = (
            (costs["spans", name]["request_us"] - without_export) / SPANS_PER_REQUEST
            for name in ("spanhouse", "OpenTelemetry")
        )
        times = f"{own_export:.0f} and {upstream_export:.0f} µs"
        goal = f"at most half of OpenTelemetry's CPU time per exported span ({times})"
        yield _check(goal, own_export / upstream_export, 0.5)
    start = max(_overhead(costs, program, "spanhouse", "start_ms") for program in programs)
    yield _check("at most 400 ms added to the start of any program", start, 400)


def _check(goal: str, value: float, limit: float) -> tuple[str, str, str]:
    return goal, f"{value:.2f}" if limit < 1 else f"{value:.0f}", "yes" if value <= limit else "**no**"
