"""Measure how long `spanhouse diff` takes for two trace files, and for ten times as many spans.

Each request has a server span and nine statements. The files are OTLP's JSON lines, as `spanhouse-run` writes them.
"""

from __future__ import annotations

import argparse
import json
import random
import resource
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import Any

from benchmarks.reporting import environment, log_progress, markdown_table

_SPANS_PER_REQUEST = 10
_ROUTES, _TABLES = 50, 40
_START = 1_800_000_000 * 10**9
_RESOURCE = {"service.name": "shop", "service.version": "1", "host.name": "ci", "telemetry.sdk.language": "python"}


def _attributes(values: dict[str, str]) -> list[dict[str, Any]]:
    return [{"key": key, "value": {"stringValue": value}} for key, value in values.items()]


def _span(number: int, index: int, name: str, values: dict[str, str]) -> dict[str, Any]:
    start = _START + number * 10**8 + index * 10**6
    return {
        "traceId": f"{number + 1:032x}",
        "spanId": f"{index + 1:016x}",
        "parentSpanId": f"{1:016x}" if index else "",
        "name": name,
        "kind": 3 if index else 2,
        "startTimeUnixNano": str(start),
        "endTimeUnixNano": str(start + (10**6 if index else 10**8)),
        "attributes": _attributes(values),
    }


def write_file(path: Path, spans: int, *, has_loop: bool, has_literals: bool) -> None:
    """Write requests in random order. has_loop: whether one of them repeats a statement."""
    rng, requests = random.Random(has_loop), spans // _SPANS_PER_REQUEST
    with path.open("w", encoding="utf-8") as file:
        for number in rng.sample(range(requests), requests):
            route = f"/page-{number % _ROUTES}/{{id}}"
            values = {"http.request.method": "GET", "http.route": route, "url.path": f"/page/{number}"}
            items = [_span(number, 0, f"GET {route}", values)]
            tables = [f"table_{(number % _ROUTES + index) % _TABLES}" for index in range(1, _SPANS_PER_REQUEST)]
            for index, table in enumerate(tables + ["stock"] * 20 * (has_loop and not number), 1):
                value = rng.randrange(10**9) if has_literals else "%s"
                text = f'SELECT "{table}"."id", "{table}"."name" FROM "{table}" WHERE "{table}"."id" = {value}'
                values = {"db.system.name": "postgresql", "db.namespace": "shop", "server.address": "db"}
                items.append(_span(number, index, "SELECT", values | {"db.query.text": text}))
            batch = {"resource": {"attributes": _attributes(_RESOURCE)}, "scopeSpans": [{"spans": items}]}
            file.write(json.dumps({"resourceSpans": [batch]}, separators=(",", ":")) + "\n")


def measure(directory: Path, spans: int, *, has_literals: bool) -> list[str | float]:
    paths = [directory / f"{name}-{spans}-{has_literals}.otlp" for name in ("main", "branch")]
    for has_loop, path in enumerate(paths):
        if not path.exists():
            log_progress(f"writing {path.name}")
            write_file(path, spans, has_loop=bool(has_loop), has_literals=has_literals)
    began = time.monotonic()
    command = [sys.executable, "-m", "spanhouse_cli", "diff", *map(str, paths)]
    result = subprocess.run(command, capture_output=True, text=True, check=False)
    seconds = time.monotonic() - began
    if result.returncode != 1 or "stock" not in result.stdout:
        raise SystemExit(f"the loop was not found:\n{result.stdout}{result.stderr}")
    peak_mib = resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss >> 10
    return [f"{spans:,}", paths[0].stat().st_size >> 20, round(seconds, 1), peak_mib]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--spans", type=int, nargs="+", default=[100_000, 1_000_000], help="in each file, ascending")
    parser.add_argument("--literals", action="store_true", help="give each statement a text of its own")
    parser.add_argument("--directory", type=Path, help="keep the files there, and reuse them")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as temporary:
        directory = options.directory or Path(temporary)
        rows = [measure(directory, spans, has_literals=options.literals) for spans in options.spans]
    print(environment()["machine"])
    print(markdown_table(["spans in each file", "MiB of each file", "seconds", "MiB of memory in a process"], rows))


if __name__ == "__main__":
    main()
