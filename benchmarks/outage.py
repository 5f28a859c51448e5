"""Stop ClickHouse under load and start it again: measure the size of the log, the time to store it, and lost spans.

The server is a ClickHouse HTTP interface in front of the embedded engine. Spans are sent at a constant rate before,
during and after the outage, until the log is stored. Writes the results as JSON, a plot, and a block of
docs/operate/sizing.md. Exit status 1: a request was rejected, or an acknowledged span is not stored exactly once.

    python -m benchmarks.outage                                       # 3 minutes at 20,000 spans/s
    python -m benchmarks.outage --minutes 60 --log-quota 30GiB        # 1 hour, 24 GB of log
    python -m benchmarks.outage --minutes 0.2 --save outage.json      # try it, without changing the documentation
"""

from __future__ import annotations

import argparse
import sys
import threading
import time
from contextlib import ExitStack
from pathlib import Path
from statistics import median
from typing import Any

from spanhouse_storage import ServerConfig, StoreConfig, open_store

from benchmarks.load.requests import Scenario
from benchmarks.load.sending import BackgroundLoad
from benchmarks.load.templates import Fingerprint
from benchmarks.plot import Panel, draw_panels
from benchmarks.processes import Sampler, data_directory, wait_for
from benchmarks.reporting import ROOT, environment, log_progress, replace_block, result_path, write_result
from benchmarks.spanhouse_process import Spanhouse, run_spanhouse
from benchmarks.store_contents import read_fingerprint
from tests.clickhouse_front.process import running_front
from tests.support.ports import free_port

_SCENARIO = Scenario("mesh", "SDK")
_CYCLE = 100_000
_SECONDS_BEFORE = 15.0
_PLOTTED_SAMPLES = 300
_DRAIN_TIMEOUT = 3600.0
# The log always contains the segment that is being written and the one that is being stored.
_NORMAL_LOG_SECONDS = 4.0


def main() -> None:
    options = _parse_options()
    with data_directory() as directory:
        result = {**environment(), **_run(directory, options)}
    path: Path = options.save or result_path("outage")
    write_result(path, result)
    if not options.save:
        (ROOT / "docs/images/outage.svg").write_text(draw_plot(result), "utf-8")
        replace_block(ROOT / "docs/operate/sizing.md", "outage", format_conclusion(result, path))
    print(format_report(result))
    sys.exit(bool(result["requests_refused"]) or not result["same_spans"])


def _parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--minutes", type=float, default=3.0, help="duration of the outage")
    parser.add_argument("--rate", type=float, default=20_000, help="spans per second")
    parser.add_argument("--log-quota", default="4GiB")
    parser.add_argument("--save", type=Path, help="save the results to this file, and write neither plot nor block")
    return parser.parse_args()


def _run(directory: Path, options: argparse.Namespace) -> dict[str, Any]:
    port = free_port()
    with ExitStack() as first_server, ExitStack() as stack:
        url = first_server.enter_context(running_front(directory / "engine", port=port))
        target = stack.enter_context(run_spanhouse(f"--store={url}", f"--log-quota={options.log_quota}"))
        load = BackgroundLoad(target, _SCENARIO, options.rate, cycle=_CYCLE)
        is_available = threading.Event()
        is_available.set()
        sampler = Sampler(
            lambda: {
                "log_mb": round(target.backlog / 1e6, 1),
                "lag": _measure_lag(target) if is_available.is_set() else None,
            }
        )
        time.sleep(_SECONDS_BEFORE)
        normal_backlog = target.backlog
        log_progress("stopping ClickHouse")
        first_server.close()
        is_available.clear()
        stopped_at = sampler.seconds
        time.sleep(options.minutes * 60)
        backlog = target.backlog
        stack.enter_context(running_front(directory / "engine", port=port))
        restarted_at = sampler.seconds
        is_available.set()
        log_progress(f"ClickHouse is running again; {backlog / 1e6:,.0f} MB in the log")
        limit = max(normal_backlog, _NORMAL_LOG_SECONDS * options.rate * _request_bytes_per_span())
        wait_for(lambda: target.backlog <= limit, "the log to be stored", interval=0.2, timeout=_DRAIN_TIMEOUT)
        drained_at = sampler.seconds
        time.sleep(_SECONDS_BEFORE)
        load_result = load.stop()
        samples = sampler.stop()
        target.wait_until_stored()
        peak_memory, stored = target.peak_memory, _read_server(url)
    lags = [row["lag"] for row in samples if row["lag"] is not None and restarted_at <= row["seconds"] <= drained_at]
    return {
        "options": {name: value for name, value in vars(options).items() if name != "save"},
        "spans": load_result.acknowledged.spans,
        "spans_missing": load_result.acknowledged.spans - stored.spans,
        "same_spans": load_result.acknowledged == stored,
        "outage_seconds": round(restarted_at - stopped_at, 1),
        "log_mb": round(backlog / 1e6),
        "drain_seconds": round(drained_at - restarted_at, 1),
        "drained_spans_per_second": round(options.rate * (drained_at - stopped_at) / (drained_at - restarted_at)),
        "lag_while_draining": {"median": median(lags), "most": max(lags)} if lags else None,
        "requests_refused": load_result.rejections,
        "p50_ms": load_result.latency_ms(50),
        "p99_ms": load_result.latency_ms(99),
        "peak_memory_mb": peak_memory >> 20,
        "samples": samples[:: -(-len(samples) // _PLOTTED_SAMPLES)],
    }


def _request_bytes_per_span() -> float:
    templates = _SCENARIO.templates(_CYCLE)
    return sum(template.body.size for template in templates) / sum(template.spans for template in templates)


def _measure_lag(target: Spanhouse) -> float | None:
    """Return the age in seconds of the newest data that can be queried, None if the query fails."""
    try:
        freshness = target.get("services", from_="now-1m")["meta"]["freshness"]
    except (SystemExit, OSError):
        return None
    return round(time.time() - int(freshness) / 1e9, 1) if freshness else None


def _read_server(url: str) -> Fingerprint:
    store = open_store(StoreConfig(engine=ServerConfig(url=url)))
    try:
        return read_fingerprint(store)
    finally:
        store.close()


def format_conclusion(result: dict[str, Any], path: Path) -> str:
    """Format the block of docs/operate/sizing.md, with a link to the result at `path`."""
    processor = result["machine"].partition(",")[0]
    return (
        f"At {result['options']['rate']:,.0f} spans per second, an outage of {result['outage_seconds'] / 60:.0f} "
        f"minutes leaves {result['log_mb'] / 1000:.0f} GB in the WAL. Storing this backlog takes "
        f"{result['drain_seconds'] / 60:.0f} minutes on {processor} "
        f"([complete result](../../{path.relative_to(ROOT).as_posix()})).\n\n"
        "![Size of the WAL and delay of new data, during and after the outage](../images/outage.svg)"
    )


def format_report(result: dict[str, Any]) -> str:
    lag, rate = result["lag_while_draining"], result["options"]["rate"]
    template = " Meanwhile, new spans could be queried after {median:g} s in the median, and after {most:g} s at most."
    delay = template.format(**lag) if lag else ""
    return (
        f"The outage run stops ClickHouse for {result['outage_seconds']:,.0f} s at {rate:,.0f} spans per second. "
        f"The WAL grew to {result['log_mb']:,} MB and was stored within {result['drain_seconds']:,.0f} s, at "
        f"{result['drained_spans_per_second']:,} spans per second including new ones.{delay} Requests were "
        f"acknowledged after {result['p50_ms']:g} ms (p99 {result['p99_ms']:g} ms), "
        f"{result['requests_refused']} were rejected; {result['spans_missing']} of {result['spans']:,} spans are "
        f"missing. Peak memory: {result['peak_memory_mb']:,} MB. {result['machine']}; {result['date'][:10]}"
    )


def draw_plot(result: dict[str, Any]) -> str:
    samples = result["samples"]
    log = [(sample["seconds"], sample["log_mb"]) for sample in samples]
    lag = [(sample["seconds"], sample["lag"]) for sample in samples if sample["lag"] is not None]
    return draw_panels(
        [
            Panel("log", log, "MB"),
            Panel("age of the newest data that can be queried, without the outage", lag, "s"),
        ],
        "s",
    )


if __name__ == "__main__":
    main()
