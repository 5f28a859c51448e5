"""Measure a trace by id and a search in the same spans, first on the local disk and then in S3.

It needs `weed` of SeaweedFS on the PATH. S3 is on loopback, so multiply the requests by the latency of a real one.

    python -m benchmarks.bench_cold_storage
"""

from __future__ import annotations

import shutil
import statistics
import time
from collections.abc import Callable, Iterator, Sequence

import numpy as np
from spanhouse_runtime.units import DAY_S, SECOND_NS

from benchmarks.load.requests import Request, Scenario
from benchmarks.load.sending import send
from benchmarks.load.templates import IdMask
from benchmarks.processes import data_directory, wait_for
from benchmarks.reporting import log_progress, markdown_table
from benchmarks.spanhouse_process import Spanhouse, run_spanhouse
from tests.support.s3_server import S3Server, TieredServer, tiered_server

_SCENARIO = Scenario("mesh", "gateway", "HTTP")
_CYCLES, _CYCLE_SPANS, _CYCLE_SECONDS = 72, 16_000, 50
_ROUNDS = 21
_OPTIONS = ("--no-alerting", "--no-local-agent", "--query-timeout=2m")
_LOCAL_PARTS = "SELECT 1 FROM system.parts WHERE active AND table LIKE 'spans%' AND disk_name = 'default'"
_S3_READS = "SELECT sum(value) FROM system.events WHERE event = 'S3GetObject'"


def main() -> None:
    start = (int(time.time()) // DAY_S - 4) * DAY_S
    with data_directory() as directory:
        s3 = S3Server(shutil.which("weed") or "weed", directory / "s3")
        try:
            s3.start()
            with tiered_server(directory / "clickhouse", s3) as clickhouse:
                rows = _compare(clickhouse, start)
        finally:
            s3.kill()
    print(markdown_table(["request", "place", "median, ms", "requests to S3"], rows))


def _compare(clickhouse: TieredServer, start: int) -> list[list[str | float]]:
    options = (f"--store={clickhouse.url}", *_OPTIONS)
    with run_spanhouse(*options) as server:
        log_progress("storing an hour of spans")
        send(server, _requests(start), "HTTP", connections=1, retry=True)
        server.wait_until_stored()
        clickhouse.query("OPTIMIZE TABLE spans_v2 FINAL")
        sql = f"SELECT lower(hex(trace_id)) FROM trace_index ORDER BY cityHash64(trace_id) LIMIT {_ROUNDS}"
        ids = [trace_id for (trace_id,) in clickhouse.query(sql)]
        rows = list(_measure("local", server, clickhouse, start, ids))
    with run_spanhouse(*options, "--cold-storage-policy=tiered") as server:
        wait_for(lambda: not clickhouse.query(_LOCAL_PARTS), "the move to S3", interval=0.5)
        return rows + list(_measure("cold", server, clickhouse, start, ids))


def _requests(start: int) -> Iterator[Request]:
    rng = np.random.default_rng(1)
    for cycle in range(_CYCLES):
        mask, at = IdMask.random(rng), (start + cycle * _CYCLE_SECONDS) * SECOND_NS
        for template in _SCENARIO.templates(_CYCLE_SPANS):
            yield Request(template.render(mask, at), template.fingerprint(mask))


def _measure(
    place: str, server: Spanhouse, clickhouse: TieredServer, start: int, ids: Sequence[str]
) -> Iterator[list[str | float]]:
    def search(number: int) -> object:
        return server.get("traces", from_=start, to=start + 3600 - 53 * number, q='http.route = "/cart"')["traces"]

    cases: dict[str, Callable[[int], object]] = {
        "trace by id": lambda number: server.get(f"traces/{ids[number]}"),
        "search by an attribute in an hour": search,
    }
    wait_for(lambda: not clickhouse.query("SELECT 1 FROM system.merges"), "merges", interval=0.5)
    server.wait_until_idle()
    for name, request in cases.items():
        times, reads = [], []
        for number in range(_ROUNDS):
            reads_before, began = int(clickhouse.query(_S3_READS)[0][0]), time.perf_counter()
            if not request(number):
                raise SystemExit(f"the {name} has found nothing")
            times.append((time.perf_counter() - began) * 1000)
            reads.append(int(clickhouse.query(_S3_READS)[0][0]) - reads_before)
        yield [name, place, round(statistics.median(times)), statistics.median(reads)]


if __name__ == "__main__":
    main()
