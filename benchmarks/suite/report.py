"""Write the tables and plots of docs/internals/performance.md from the results of the suite."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from pathlib import Path
from typing import Any

from benchmarks.plot import Bar, Panel, draw_bars, draw_panels
from benchmarks.reporting import markdown_table, replace_block
from benchmarks.suite.goals import Result, check_goals

# Segments are stored as a whole, so the rate is averaged over some samples.
_RATE_SAMPLES = 4
_PROTOCOLS = (("gRPC", "identity"), ("gRPC", "gzip"), ("HTTP", "identity"), ("HTTP", "gzip"))


def write_tables(result: Result, result_file: Path, document: Path) -> None:
    """Replace the blocks of all measurements of a result. result_file: its JSON file."""
    replace_block(document, "ingest goals", f"{_describe_environment(result, result_file)}\n\n{_format_goals(result)}")
    formatters: dict[str, Callable[[Any], str]] = {
        "peers": _format_peers,
        "latency": _format_latency,
        "overload": _format_overload,
        "correctness": _format_correctness,
        "matrix": _format_matrix,
        "stages": _format_stages,
    }
    for name, format_measurement in formatters.items():
        if name in result:
            replace_block(document, name, format_measurement(result[name]))
    if "matrix" in result:
        replace_block(document, "profile", _format_profile(result["matrix"]))


def write_plots(result: Result, directory: Path) -> None:
    plots: dict[str, Callable[[Any], str]] = {
        "peers": lambda peers: draw_bars("Ingest, one core", _peer_bars(peers["contenders"]), "spans per CPU-second"),
        "latency": lambda latency: draw_bars("Acknowledgement", list(_latency_bars(latency["levels"])), "ms"),
        "overload": lambda overload: draw_panels(_overload_panels(overload), "s"),
    }
    for name, plot in plots.items():
        if name in result:
            (directory / f"performance-{name}.svg").write_text(plot(result[name]), "utf-8")


def has_lost_or_duplicate_spans(result: Result) -> bool:
    stores = [*result.get("matrix", []), *([result["overload"]] if "overload" in result else [])]
    kills = result.get("kills", {})
    return not all(store["same_spans"] for store in stores) or any(kills.get(name) for name in ("lost", "duplicated"))


def _describe_environment(result: Result, result_file: Path) -> str:
    versions = ", ".join(f"{name} {version}" for name, version in result["versions"].items())
    before, after = result["load_average"]
    load = f"load average {before:g} before and {after:g} after"
    return (
        f"{result['machine']}; Python {result['python']}, {versions}; {result['date'][:10]}, {load}; `{result_file}`."
    )


def _format_goals(result: Result) -> str:
    goals = list(check_goals(result))
    rows = [(goal.description, goal.goal, goal.measured, "yes" if goal.is_met else "**no**") for goal in goals]
    table = markdown_table(("", "goal", "measured", "met"), rows)
    if all(goal.is_met for goal in goals):
        return table
    return f"{table}\nReasons for missed goals: [Where the CPU and the bytes go](#where-the-cpu-and-the-bytes-go)."


def _format_peers(peers: Result) -> str:
    contenders = peers["contenders"]
    rotel = next((row for row in contenders if row["name"].startswith("rotel")), None)
    rows = [
        (
            f"{row['name']}, {row['packaging']} packaging",
            int(row["spans_per_cpu_second"]),
            f"{row['spans_per_cpu_second'] / rotel['spans_per_cpu_second']:.2f}" if rotel else None,
            int(row["spans_per_second"]),
            row["bytes_per_span"],
            int(row["peak_memory_mb"]),
        )
        for row in contenders
    ]
    header = ("", "spans per CPU-second", "ratio", "spans/s", "bytes per span", "peak MB")
    rounds = f"\nMedians of {peers['rounds']} rounds with {peers['spans']:,} spans each; rotel {peers['rotel']}.\n"
    missing = f"\nWithout rotel: {peers['without_rotel_because']}\n" if peers["without_rotel_because"] else ""
    plot = "\n![Spans per CPU-second](images/performance-peers.svg)"
    return f"{markdown_table(header, rows)}{rounds}{missing}{plot}"


def _format_latency(latency: Result) -> str:
    maximum = f"{latency['maximum_spans_per_second']:,} spans/s"
    levels = [
        (f"{row['transport']}, {row['share']:.0%} of {maximum}", row["spans_per_second"], row["p50_ms"], row["p99_ms"])
        for row in latency["levels"]
    ]
    freshness = [
        (f"{row['share']:.0%} of {maximum}", row["probes"], row["median_s"], row["max_s"])
        for row in latency["freshness"]
    ]
    return "\n".join(
        (
            markdown_table(("time until acknowledged", "spans/s", "p50 ms", "p99 ms"), levels),
            markdown_table(("time until queryable", "probes", "median s", "maximum s"), freshness),
            "![Milliseconds until acknowledged](images/performance-latency.svg)",
        )
    )


def _format_overload(overload: Result) -> str:
    rows = [
        ("maximum rate, spans/s", overload["maximum_spans_per_second"]),
        ("offered, spans/s", overload["offered_spans_per_second"]),
        ("sent, spans/s", overload["sent_spans_per_second"]),
        ("acknowledged and stored, spans/s", overload["spans_per_second"]),
        ("share of the maximum rate", f"{overload['share_of_maximum']:.0%}"),
        ("accepted requests", overload["accepted"]),
        ("rejected requests, retryable", overload["refused_retryable"]),
        ("rejected requests, permanent", overload["refused_otherwise"]),
        ("response time, p99, ms", overload["response_p99_ms"]),
        ("with the sender's wait for a free connection, p99, ms", overload["p99_ms"]),
        ("peak memory, MB", overload["peak_memory_mb"]),
        ("acknowledged spans not stored exactly once", overload["spans_missing"]),
    ]
    table = markdown_table(("twice the maximum rate", ""), rows)
    return f"{table}\n![Over time](images/performance-overload.svg)"


def _format_correctness(correctness: Sequence[Result]) -> str:
    columns = {
        "edges_found": "edges found",
        "calls_off": "wrong calls",
        "operations_listed": "operations found",
        "spans_off": "wrong span counts",
        "worst_quantile_error": "maximum percentile error",
    }
    rows = [
        (
            f"{row['workload']}{suffix}",
            *(f"{row[state][column]:.2%}" for column in columns),
            row[state]["edges_invented"],
        )
        for row in correctness
        for state, suffix in (("live", ""), ("rolled_up", ", rolled up"))
        if state in row
    ]
    return markdown_table(("", *columns.values(), "unexpected edges"), rows)


def _format_matrix(matrix: Sequence[Result]) -> str:
    groups: dict[tuple[str, str], dict[tuple[str, str], Result]] = {}
    for row in matrix:
        groups.setdefault((row["workload"], row["packaging"]), {})[row["transport"], row["encoding"]] = row
    rows = []
    for (workload, packaging), by_protocol in groups.items():
        plain = by_protocol.get(_PROTOCOLS[0]) or next(iter(by_protocol.values()))
        rows.append(
            (
                f"{workload}, {packaging}",
                plain["spans_per_request"],
                plain["wire_bytes_per_span"],
                *(by_protocol.get(protocol, {}).get("spans_per_cpu_second") for protocol in _PROTOCOLS),
                plain["bytes_per_span"],
                max(row["peak_memory_mb"] for row in by_protocol.values()),
            )
        )
    sizes = ("spans per request", "bytes sent per span")
    protocols = (" ".join(protocol) for protocol in _PROTOCOLS)
    return markdown_table(("spans per CPU-second", *sizes, *protocols, "bytes stored per span", "peak MB"), rows)


def _format_stages(stages: Result) -> str:
    table = markdown_table(("step", "µs of CPU per span"), list(stages["steps"].items()))
    views = f"Without spanhouse-native, the insert through the views takes {stages['views']:g} µs.\n"
    title = f"{stages['parts']:,} inserts of the size of {stages['part_spans']:,} spans"
    rows = [(f"settings of `{name}`", row["rewrites"], row["parts"]) for name, row in stages["merges"].items()]
    return "\n".join((table, views, markdown_table((title, "rewrites of a row", "mean number of parts"), rows)))


def _format_profile(matrix: Sequence[Result]) -> str:
    row = next((row for row in matrix if row["workload"] == "mesh" and row["encoding"] == "identity"), matrix[0])
    title = f"thread ({row['workload']}, {row['packaging']} packaging, {row['transport']})"
    threads = markdown_table(
        (title, "share of CPU"), [(name, f"{share:.0%}") for name, share in row["cpu_by_thread"].items()]
    )
    sizes = [(f"`{name}`", size) for name, size in row["bytes_by_table"].items() if size >= 0.1]
    return f"{threads}\n{markdown_table(('table', 'bytes per span'), sizes)}"


def _peer_bars(contenders: Iterable[Result]) -> list[Bar]:
    bars = []
    for row in contenders:
        speeds = [figures["spans_per_cpu_second"] for figures in row["rounds"]]
        label, is_peer = f"{row['name']}, {row['packaging']}", row["name"].startswith("rotel")
        bars.append(Bar(label, row["spans_per_cpu_second"], min(speeds), max(speeds), has_accent=is_peer))
    return bars


def _latency_bars(levels: Iterable[Result]) -> Iterable[Bar]:
    for level in levels:
        for name in ("p50", "p99"):
            label = f"{level['transport']} at {level['share']:.0%}, {name}"
            yield Bar(label, level[f"{name}_ms"], has_accent=name == "p99")


def _overload_panels(overload: Result) -> list[Panel]:
    samples = overload["samples"]
    stored_rate = [
        (after["seconds"], (after["stored"] - before["stored"]) / (after["seconds"] - before["seconds"]))
        for before, after in zip(samples, samples[_RATE_SAMPLES:], strict=False)
    ]
    memory, log = ([(row["seconds"], row[name]) for row in samples] for name in ("memory_mb", "log_mb"))
    return [
        Panel("stored; dashed: maximum rate", stored_rate, "spans/s", overload["maximum_spans_per_second"]),
        Panel("memory", memory, "MB"),
        Panel("log", log, "MB"),
    ]
