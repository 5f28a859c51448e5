"""Compare the CPU time of the whole server with no, one and many equal subscriptions to a PromQL query.

The server requires a token. The runs alternate, and each begins when its subscriptions have their first result.
Exit status 1: many subscriptions cost more than twice as much as one.
"""

from __future__ import annotations

import argparse
import json
import statistics
import sys
import time
from contextlib import ExitStack, closing
from urllib.request import Request, urlopen

from spanhouse_client import Spanhouse as Client

from benchmarks.spanhouse_process import Spanhouse, run_spanhouse
from benchmarks.workloads.remote_write import HEADERS, compress, encode_series

_QUERY = "sum by (job) (rate(http_requests_total[5m]))"
_JOBS = 20
_SCRAPE_SECONDS = 15
_MAX_RATIO = 2


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--subscriptions", type=int, default=200)
    parser.add_argument("--tokens", type=int, default=1, help="different tokens among the subscriptions")
    parser.add_argument("--series", type=int, default=2000)
    parser.add_argument("--interval", type=int, default=5, help="seconds between two results")
    parser.add_argument("--events", type=int, default=12, help="results in each run")
    parser.add_argument("--rounds", type=int, default=3)
    options = parser.parse_args()
    runs: dict[int, list[float]] = {0: [], 1: [], options.subscriptions: []}
    with run_spanhouse("--access=required") as server:
        tokens = [_add_token(server, f"reader-{number}") for number in range(options.tokens)]
        clients = [Client(f"http://{server.addresses['http']}", token=token) for token in tokens]
        last_scrape = int(time.time()) - 300
        for _ in range(options.rounds):
            for count, loads in runs.items():
                last_scrape = _send_samples(server, options.series, last_scrape)
                clients[0].get("/prometheus/api/v1/query", query=_QUERY)  # stores them
                readers = [clients[number % len(clients)] for number in range(count)]
                loads.append(_measure(server, readers, options.interval, options.events))
    ratio = statistics.median(runs[options.subscriptions]) / statistics.median(runs[1])
    print(json.dumps({**vars(options), "cpu_ms_per_second": runs, "ratio": round(ratio, 2)}))
    sys.exit(ratio > _MAX_RATIO)


def _measure(server: Spanhouse, readers: list[Client], interval: int, events: int) -> float:
    """Return the milliseconds of CPU time per second."""
    with ExitStack() as stack:
        streams = [stack.enter_context(closing(each.subscribe(_QUERY, interval=f"{interval}s"))) for each in readers]
        for stream in streams:
            next(stream)
        cpu_before, start = server.cpu_seconds, time.monotonic()
        time.sleep(0 if streams else events * interval)
        for stream in streams * events:
            if len(next(stream)) != _JOBS:
                raise SystemExit("a result lacks series")
        return round((server.cpu_seconds - cpu_before) / (time.monotonic() - start) * 1000, 1)


def _add_token(server: Spanhouse, name: str) -> str:
    owner = (server.directory / "owner.token").read_text("utf-8").strip()
    body = json.dumps({"name": name, "roles": ["viewer@default"]}).encode()
    request = Request(f"http://{server.addresses['http']}/api/v1/tokens", body, {"Authorization": f"Bearer {owner}"})
    with urlopen(request) as response:
        return str(json.load(response)["token"])


def _send_samples(server: Spanhouse, series: int, last_scrape: int) -> int:
    """Send the samples since a time in Unix seconds, and return the time of the newest."""
    times = range(last_scrape, int(time.time()) + 1, _SCRAPE_SECONDS)
    messages = []
    for number in range(series):
        labels = {"__name__": "http_requests_total", "job": f"job-{number % _JOBS}", "route": f"/{number // _JOBS}"}
        messages.append(encode_series(labels, [(second * 1000, second * number) for second in times]))
    urlopen(
        Request(f"http://{server.addresses['otlp_http']}/v1/prometheus/write", compress(*messages), HEADERS)
    ).close()
    return times[-1]


if __name__ == "__main__":
    main()
