"""Format the results of the suite for docs/internals/performance.md and for the terminal."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any

from benchmarks.reporting import Cell, markdown_table
from benchmarks.suite.goals import Result, check_goals
from benchmarks.suite.scale import COMPLETE


def format_blocks(result: Result) -> dict[str, str]:
    """Return the blocks of the page by name, for the measurements that a result contains."""
    formatters: dict[str, Callable[[Any], str]] = {
        "peers": _format_peers,
        "latency": _format_latency,
        "overload": _format_overload,
        "stages": _format_stages,
        "correctness": _format_correctness,
        "kills": _format_kills,
    }
    blocks = {name: format_block(result[name]) for name, format_block in formatters.items() if name in result}
    return {"steady": _format_steady(result.get("steady", {})), **blocks}


def format_goals(result: Result) -> str:
    rows = [
        (goal.description, goal.goal, goal.measured, "yes" if goal.is_met else "no") for goal in check_goals(result)
    ]
    return markdown_table(("", "goal", "measured", "met"), rows)


def has_lost_or_duplicate_spans(result: Result) -> bool:
    stores = [*result.get("matrix", []), *([result["overload"]] if "overload" in result else [])]
    kills = result.get("kills", {})
    return not all(store["same_spans"] for store in stores) or any(kills.get(name) for name in ("lost", "duplicated"))


def _format_steady(steady: Result) -> str:
    columns = {
        "cpu_us_per_span": "CPU time per span, µs",
        "core_percent": "% of a core",
        "memory_mb": "median MB",
        "peak_memory_mb": "peak MB",
    }
    empty_cells = [None] * (len(columns) - 1)
    rows: list[list[Cell]] = []
    for rate in sorted({*COMPLETE.steady_rates, *map(int, steady)}):
        row = steady.get(str(rate))
        if row is None:
            rows.append([rate, "not measured", *empty_cells])
        elif row["problems"]:
            rows.append([rate, f"failed: {'; '.join(row['problems'])}", *empty_cells])
        else:
            rows.append([rate, *(row[column] for column in columns)])
    return markdown_table(("spans per second", *columns.values()), rows)


def _format_peers(peers: Result) -> str:
    columns = ("name", "packaging", "spans_per_cpu_second", "bytes_per_span", "peak_memory_mb")
    rows = [[row[column] for column in columns] for row in peers["contenders"]]
    table = markdown_table(("", "requests", "spans per CPU-second", "bytes per span", "peak MB"), rows)
    problem = peers["without_rotel_because"]
    rotel = f"without rotel: {problem}" if problem else f"with rotel {peers['rotel']}"
    return f"{table}\nThese are medians of {peers['rounds']} rounds of {peers['spans']:,} spans, {rotel}."


def _format_latency(latency: Result) -> str:
    times = " and ".join(
        f"{row['p50_ms']:.1f} ms over {row['transport']} (p99 {row['p99_ms']:.0f} ms)"
        for row in latency["levels"]
        if row["share"] == 0.5
    )
    return (
        f"At half of its maximum rate, Spanhouse acknowledges the median request after {times}. "
        f"Queries find the spans at most {max(row['max_s'] for row in latency['freshness']):g} s later."
    )


def _format_overload(overload: Result) -> str:
    return (
        f"When senders offer twice the maximum rate, it stores {overload['spans_per_second']:,} spans per second "
        f"in {overload['peak_memory_mb']:,} MB of memory, and the senders wait up to "
        f"{overload['p99_ms'] / 1000:.1f} s (p99). It lost {overload['spans_missing']:,} acknowledged spans."
    )


def _format_stages(stages: Result) -> str:
    steps = stages["steps"]
    inserts = sum(cost for name, cost in steps.items() if name.startswith("insert"))
    return (
        f"A span takes {steps['validation'] + steps['conversion to blocks']:.1f} µs of CPU time to validate and "
        f"convert, {inserts:.1f} µs to insert, and up to {steps['one merge of all tables']:.1f} µs for each merge."
    )


def _format_correctness(correctness: Sequence[Result]) -> str:
    columns = {"edges_found": "edges found", "calls_off": "wrong calls", "worst_quantile_error": "percentile error"}
    rows = [
        (row["workload"], *(f"{row.get('rolled_up', row['live'])[column]:.2%}" for column in columns))
        for row in correctness
    ]
    return markdown_table(("workload", *columns.values()), rows)


def _format_kills(kills: Result) -> str:
    return (
        f"After {kills['kills']} kills with SIGKILL under load, {kills['lost']:,} acknowledged spans were lost "
        f"and {kills['duplicated']:,} were stored twice."
    )
