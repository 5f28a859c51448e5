"""Report the progress, environment and results of a benchmark."""

from __future__ import annotations

import importlib.metadata
import json
import os
import platform
import sys
import time
from collections.abc import Iterable, Mapping, Sequence
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[1]
PERFORMANCE = ROOT / "docs/internals/performance.md"
SERVER_PACKAGES = ("spanhouse", "chdb", "clickhouse-connect", "grpcio", "protobuf", "uvicorn", "isal")
_GIB = 1 << 30
Cell = str | float | None


def log_progress(message: str) -> None:
    """Print a message with the time to standard error."""
    print(f"{time.strftime('%H:%M:%S')} {message}", file=sys.stderr, flush=True)


def environment(packages: Iterable[str] = SERVER_PACKAGES) -> dict[str, Any]:
    """Return the date, the machine, the Python version and the versions of `packages`."""
    memory = os.sysconf("SC_PAGE_SIZE") * os.sysconf("SC_PHYS_PAGES") / _GIB
    # Distributions append their own name to the kernel's version.
    kernel = f"{platform.system()} {platform.release().partition('-')[0]} {platform.machine()}"
    return {
        "date": datetime.now(UTC).isoformat(timespec="seconds"),
        "machine": f"{os.cpu_count()} x {_cpu_model()}, {memory:.0f} GiB, {kernel}",
        "python": platform.python_version(),
        "versions": {name: importlib.metadata.version(name) for name in packages},
    }


def _cpu_model() -> str:
    info = Path("/proc/cpuinfo").read_text("utf-8")
    return next((line.partition(":")[2].strip() for line in info.splitlines() if line.startswith("model name")), "CPU")


def result_path(benchmark: str) -> Path:
    """Return today's file in benchmarks/results."""
    return ROOT / f"benchmarks/results/{benchmark}-{datetime.now(UTC):%Y-%m-%d}.json"


def write_result(path: Path, result: Mapping[str, Any]) -> None:
    path.write_text(json.dumps(result, indent=1) + "\n", "utf-8")


def replace_block(document: Path, name: str, content: str) -> None:
    """Replace the text between `<!-- begin: NAME -->` and `<!-- end: NAME -->`; raise SystemExit without them."""
    text = document.read_text("utf-8")
    begin, end = f"<!-- begin: {name} -->\n", f"<!-- end: {name} -->"
    before, has_begin, rest = text.partition(begin)
    _, has_end, after = rest.partition(end)
    if not has_begin or not has_end:
        raise SystemExit(f"{document} has no lines '{begin.strip()}' and '{end}'")
    document.write_text(f"{before}{begin}{content.rstrip()}\n{end}{after}", "utf-8")


def markdown_table(header: Sequence[str], rows: Iterable[Sequence[Cell]]) -> str:
    """Format a Markdown table: first column left-aligned, numbers with thousands separators."""
    lines = [_row(header), f"|---|{'---:|' * (len(header) - 1)}", *map(_row, rows)]
    return "\n".join(lines) + "\n"


def _row(cells: Sequence[Cell]) -> str:
    return f"| {' | '.join(map(_format_cell, cells))} |"


def _format_cell(cell: Cell) -> str:
    if cell is None:
        return ""
    if isinstance(cell, str):
        return cell
    return f"{cell:,.0f}" if isinstance(cell, int) or abs(cell) >= 1000 else f"{cell:g}"


def compare_with_goals(result: dict[str, Any], limits: dict[str, Any]) -> dict[str, Any]:
    """Return a result in which the figures that have an upper limit are under `goals`."""
    goals = {
        name: {"measured": result[name], "at_most": limit, "is_met": result[name] <= limit}
        for name, limit in limits.items()
    }
    return {**{name: value for name, value in result.items() if name not in limits}, "goals": goals}
