"""Store spans with the version that wrote schema 5, then open them with this one and ask both the same questions.

    python -m benchmarks.upgrade --spans 1000000
    python -m benchmarks.upgrade --data-dir DIRECTORY   # keeps the old data and answers, to reuse within 3 days

An answer may have new fields. Not compared are `meta`, a rate that now covers only the time with traffic, and the
typical example of an edge, which is any call of the usual duration. Exit status 1: a figure is above its limit.
"""

from __future__ import annotations

import argparse
import json
import shutil
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from benchmarks.load.history import store_history
from benchmarks.processes import data_directory
from benchmarks.reporting import compare_with_goals, environment, write_result
from benchmarks.spanhouse_process import Spanhouse, run_spanhouse
from tests.support.earlier_version import extract_earlier_source

Question = tuple[str, dict[str, str]]
"""A path below `/api/v1/` and its parameters."""

_DAYS, _HOUR = 3, 3600
_SERVICE = "layer1-2"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--spans", type=int, default=50_000_000)
    parser.add_argument("--data-dir", type=Path)
    parser.add_argument("--save", type=Path, help="also write the result to this file")
    options = parser.parse_args()
    with data_directory(options.data_dir) as directory, data_directory() as scratch:
        earlier, record = directory / "earlier", directory / "answers.json"
        if not record.exists():
            shutil.rmtree(earlier, ignore_errors=True)  # of an interrupted run
            with run_spanhouse(directory=earlier, source=extract_earlier_source(scratch / "source")) as server:
                spans = store_history(server, options.spans, _DAYS).spans
                answers = [(path, query, server.get(path, **query)) for path, query in _questions(server)]
            record.write_text(json.dumps({"spans": spans, "answers": answers}), "utf-8")
        copy = shutil.copytree(earlier, scratch / "data", symlinks=True)
        result = {**environment(), **_open_and_ask(copy, json.loads(record.read_text("utf-8")))}
    result = compare_with_goals(result, {"ready_seconds": 10, "different_answers": 0})
    print(json.dumps(result, indent=1))
    if options.save:
        write_result(options.save, result)
    sys.exit(not all(goal["is_met"] for goal in result["goals"].values()))


def _questions(server: Spanhouse) -> list[Question]:
    end = (int(time.time()) // _HOUR - 1) * _HOUR
    days, hours = ({"from_": _time(end - count * _HOUR), "to": _time(end)} for count in (24 * _DAYS, 6))
    of_service = {**hours, "service": _SERVICE}
    failed, slow = (
        server.get("traces", **hours, q=condition, limit=1)["traces"][0]["trace_id"]
        for condition in ("status = error", "duration > 100ms")
    )
    return [
        *((path, period) for path in ("services", "service-map") for period in (days, hours)),
        (f"services/{_SERVICE}/operations", days),
        (f"edges/{_SERVICE}/layer2-3", hours),
        ("topology", hours),
        ("latency", of_service),
        ("latency/heatmap", of_service),
        ("errors", of_service),
        ("traces", hours),
        ("traces", {**days, "q": "status = error"}),
        ("traces", {**of_service, "q": 'http.route = "/cart" and duration > 50ms'}),
        ("traces", {**hours, "q": f'{{service = "{_SERVICE}"}} >> {{status = error}}'}),
        ("traces", {**hours, "q": "trace.errors >= 2"}),
        (f"traces/{failed}", {}),
        (f"traces/{slow}", {}),
        (f"traces/{slow}/analysis", {}),
        ("traces/compare", {"trace": slow, "base": failed}),
        ("select/critical-path", of_service),
    ]


def _time(seconds: int) -> str:
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(seconds))


def _open_and_ask(directory: Path, record: dict[str, Any]) -> dict[str, Any]:
    start = time.monotonic()
    with run_spanhouse(directory=directory) as server:
        ready_seconds = time.monotonic() - start
        differences = {
            f"{path} {query}": found[:5]
            for path, query, earlier in record["answers"]
            if (found := list(_differences(earlier, server.get(path, **query))))
        }
    return {
        "spans": record["spans"],
        "ready_seconds": round(ready_seconds, 1),
        "answers": len(record["answers"]),
        "different_answers": len(differences),
        "differences": differences,
    }


def _differences(earlier: Any, current: Any, path: str = "") -> Iterator[str]:
    if isinstance(earlier, dict) and isinstance(current, dict):
        has_own_period = current.get("rate_since") or current.get("rate_until")
        for name in earlier.keys() - {"meta", "rate" if has_own_period else ""}:
            yield from _differences(earlier[name], current.get(name, "missing"), f"{path}.{name}")
    elif isinstance(earlier, list) and isinstance(current, list) and len(earlier) == len(current):
        for index, pair in enumerate(zip(earlier, current, strict=True)):
            yield from _differences(*pair, f"{path}[{index}]")
    elif earlier != current and not path.endswith(".exemplars[1]"):
        yield f"{path}: {earlier!s:.80} became {current!s:.80}"


if __name__ == "__main__":
    main()
