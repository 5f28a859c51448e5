"""Fill a store with past minutes of the travel agency, through OTLP. A later run continues an interrupted one."""

from __future__ import annotations

import json
import time
from collections.abc import Iterable
from dataclasses import asdict, dataclass
from pathlib import Path

from spanhouse_runtime.units import MINUTE_NS, SECOND_NS

from benchmarks.load.history import wait_until_rolled_up
from benchmarks.load.requests import Request
from benchmarks.load.sending import send
from benchmarks.load.templates import Fingerprint, batch_by_gateway
from benchmarks.processes import wait_for
from benchmarks.reporting import log_progress
from benchmarks.spanhouse_process import Spanhouse, run_spanhouse
from benchmarks.workloads.travel import travel_spans
from benchmarks.workloads.travel_logs import travel_logs
from benchmarks.workloads.travel_metrics import MetricScrape

_QUIET = ("--no-self-metrics", "--no-local-agent", "--no-alerting")
# Large segments need fewer merges.
_LARGE_SEGMENTS = ("--segment-bytes=64MiB", "--segment-age=20s", "--metrics-segment-age=20s")
_MAX_BACKLOG = 400 << 20  # more would only take disk space
_SCRAPE_INTERVAL = 15 * SECOND_NS


@dataclass
class Contents:
    """The times of a store's data in unix nanoseconds. It has the minutes from `start` to `filled`."""

    start: int
    end: int
    filled: int

    @classmethod
    def load(cls, directory: Path, minutes: int) -> Contents:
        """Return the contents of a directory, or plan some minutes that end now."""
        if (path := directory / "contents.json").exists():
            return cls(**json.loads(path.read_text("utf-8")))
        end = time.time_ns() // MINUTE_NS * MINUTE_NS
        return cls(end - minutes * MINUTE_NS, end, end - minutes * MINUTE_NS)

    def save(self, directory: Path) -> None:
        (directory / "contents.json").write_text(json.dumps(asdict(self)), "utf-8")


def fill(directory: Path, contents: Contents, seconds: float) -> None:
    """Send the missing minutes, for at most some seconds."""
    deadline = time.monotonic() + seconds
    spans, logs, scrape = travel_spans(batch_by_gateway), travel_logs(), MetricScrape(contents.start - MINUTE_NS)
    (directory / "spanhouse.json").unlink(missing_ok=True)  # a killed server leaves its addresses behind
    with run_spanhouse(*_QUIET, *_LARGE_SEGMENTS, directory=directory) as server:
        while contents.filled < contents.end and time.monotonic() < deadline:
            start, minute = contents.filled, (contents.filled - contents.start) // MINUTE_NS
            _send(server, "traces", spans.render(start, minute))
            _send(server, "logs", logs.render(start, minute))
            _send(server, "metrics", map(scrape.render, range(start, start + MINUTE_NS, _SCRAPE_INTERVAL)))
            contents.filled += MINUTE_NS
            contents.save(directory)
            wait_for(lambda: server.backlog < _MAX_BACKLOG, "the log to be stored", interval=0.1)
        log_progress(f"{(contents.end - contents.filled) // MINUTE_NS} minutes are still missing")
        server.wait_until_stored()
        if contents.filled == contents.end:
            wait_until_rolled_up(server, since=contents.end)
            server.wait_until_idle()


def _send(server: Spanhouse, signal: str, bodies: Iterable[bytes]) -> None:
    requests = (Request(body, Fingerprint()) for body in bodies)
    result = send(server, requests, "HTTP", signal=signal, connections=2, retry=True)
    if refusals := [response for response in result.responses if response.startswith("HTTP")]:
        raise SystemExit(f"Spanhouse answered {signal} with {refusals[0]}")
