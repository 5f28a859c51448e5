"""The performance goals of ingest, compared with the results of the suite."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

Result = Mapping[str, Any]


@dataclass(frozen=True)
class Goal:
    description: str
    goal: str
    measured: str
    is_met: bool


def check_goals(result: Result) -> Iterator[Goal]:
    """Check the goals of all measurements that a result contains."""
    for rate, row in result.get("steady", {}).items():
        description = f"problems under a steady load of {int(rate):,} spans per second"
        yield Goal(description, "none", "; ".join(row["problems"]) or "none", not row["problems"])
    if "peers" in result:
        yield from _check_throughput(result["peers"])
    if "latency" in result:
        yield from _check_latency(result["latency"])
    if "overload" in result:
        yield from _check_overload(result["overload"])
    if "kills" in result:
        kills, lost_spans, duplicate_spans = (result["kills"][name] for name in ("kills", "lost", "duplicated"))
        description = f"lost and duplicate spans after {kills} times kill -9, with retries"
        yield Goal(description, "0, 0", f"{lost_spans}, {duplicate_spans}", not lost_spans and not duplicate_spans)
    if "matrix" in result:
        missing = sum(abs(row["spans_missing"]) for row in result["matrix"])
        is_complete = all(row["same_spans"] for row in result["matrix"])
        yield Goal("spans not stored exactly once, all workloads", "0", f"{missing:,}", is_complete)
    if "correctness" in result:
        yield from _check_correctness(result["correctness"])


def _check_throughput(peers: Result) -> Iterator[Goal]:
    # The first contender of each packaging has the default configuration.
    contenders = list(reversed(peers["contenders"]))
    own = {row["packaging"]: row for row in contenders if row["name"] == "Spanhouse"}
    rotel = {row["packaging"]: row for row in contenders if row["name"].startswith("rotel")}
    for packaging, minimum, min_ratio in (("gateway", 200_000, 4.5), ("SDK", 150_000, 3)):
        if packaging not in own:
            continue
        speed = own[packaging]["spans_per_cpu_second"]
        description = f"spans per CPU-second in a burst, {packaging} packaging"
        yield Goal(description, f"≥ {minimum:,}", f"{speed:,.0f}", speed >= minimum)
        if packaging in rotel:
            ratio = speed / rotel[packaging]["spans_per_cpu_second"]
            description = f"ratio to rotel's defaults, {packaging} packaging"
            yield Goal(description, f"≥ {min_ratio}", f"{ratio:.2f}", ratio >= min_ratio)
    memory = max(row["peak_memory_mb"] for row in own.values())
    yield Goal("peak memory at full speed", "≤ 1,200 MB", f"{memory:,.0f} MB", memory <= 1200)
    size = own["gateway"]["bytes_per_span"]
    yield Goal("bytes per span after merges", "≤ 46", f"{size:g}", size <= 46)


def _check_latency(latency: Result) -> Iterator[Goal]:
    for level in latency["levels"]:
        if level["share"] == 0.5:
            p50, p99 = level["p50_ms"], level["p99_ms"]
            yield Goal(
                f"acknowledgement over {level['transport']} at half of the maximum rate, p50 and p99",
                "≤ 15 ms, ≤ 100 ms",
                f"{p50:g} ms, {p99:g} ms",
                p50 <= 15 and p99 <= 100,
            )
    seconds = max(row["max_s"] for row in latency["freshness"])
    yield Goal("time from acknowledgement until queryable", "≤ 2 s", f"{seconds:g} s", seconds <= 2)


def _check_overload(overload: Result) -> Iterator[Goal]:
    share = overload["share_of_maximum"]
    yield Goal("throughput at twice the maximum rate, share of the maximum", "≥ 80%", f"{share:.0%}", share >= 0.8)
    memory = overload["peak_memory_mb"]
    yield Goal("peak memory at twice the maximum rate", "≤ 1,200 MB", f"{memory:,} MB", memory <= 1200)
    rejections = overload["refused_otherwise"]
    yield Goal("permanent rejections at twice the maximum rate", "0", f"{rejections:,}", not rejections)
    missing = overload["spans_missing"]
    description = "acknowledged spans not stored exactly once at twice the maximum rate"
    yield Goal(description, "0", f"{missing:,}", overload["same_spans"])


def _check_correctness(rows: Sequence[Result]) -> Iterator[Goal]:
    latest = [row.get("rolled_up", row["live"]) for row in rows]
    edges = min(row["edges_found"] for row in latest)
    yield Goal("expected edges found, worst workload", "100%", f"{edges:.2%}", edges == 1)
    operations = min(row["operations_listed"] for row in latest)
    yield Goal("expected operations found, worst workload", "100%", f"{operations:.2%}", operations == 1)
    error = max(row["worst_quantile_error"] for row in latest)
    yield Goal("maximum error of a latency percentile", "≤ 1.1%", f"{error:.2%}", error <= 0.011)
