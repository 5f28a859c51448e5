"""Compare the CPU time and disk space of a log record with those of a span, from the socket to the merged part.

Each round starts `spanhouse up` with an empty directory for each signal, sends at the same rate, and waits until all
is stored and merged. Bytes are those of all tables after a last merge. The result has the medians of the rounds.

    python -m benchmarks.bench_log_ingest
    python -m benchmarks.bench_log_ingest --segments DIRECTORY   # send the requests in WAL segments with logs instead
"""

from __future__ import annotations

import argparse
import json
from collections.abc import Sequence
from pathlib import Path
from statistics import median

from opentelemetry.proto.collector.logs.v1.logs_service_pb2 import ExportLogsServiceRequest
from spanhouse_storage.ingest.frame import read_segment

from benchmarks.load.requests import Request, Scenario, take
from benchmarks.load.senders import SENDERS
from benchmarks.load.sending import send
from benchmarks.load.templates import Fingerprint
from benchmarks.load.throughput import require_acceptance
from benchmarks.processes import data_directory
from benchmarks.reporting import environment, log_progress, write_result
from benchmarks.spanhouse_process import run_spanhouse
from benchmarks.store_contents import read_store
from benchmarks.workloads.log_records import generate_log_requests

_SPAN_CYCLE = 100_000


def main() -> None:
    options = _parse_options()
    log_requests = create_log_requests(options.items, options.segments)
    rounds: dict[str, list[dict[str, float]]] = {"traces": [], "logs": []}
    for _ in range(options.rounds):
        for signal, results in rounds.items():
            spans = Scenario("mesh", "SDK").stream(min(_SPAN_CYCLE, options.items))
            requests = log_requests if signal == "logs" else take(spans, options.items)
            results.append(_measure(signal, requests, options))
            log_progress(f"{signal}: {results[-1]}")
    span, record = ({name: median(each[name] for each in rows) for name in rows[0]} for rows in rounds.values())
    result = {
        **environment(),
        "options": {name: str(value) for name, value in vars(options).items() if name != "save"},
        "span": span,
        "record": record,
        "cpu_of_record_by_span": round(record["cpu_us"] / span["cpu_us"], 2),
    }
    print(json.dumps(result, indent=2))
    if options.save:
        write_result(options.save, result)


def _parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--items", type=int, default=1_000_000, help="spans, and also records, in each round")
    parser.add_argument("--rate", type=int, default=50_000, help="spans or records per second")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--transport", choices=sorted(SENDERS), default="HTTP")
    parser.add_argument("--segments", type=Path, help="a directory with files *.frames, at most a week old")
    parser.add_argument("--save", type=Path, help="save the results to this file")
    return parser.parse_args()


def create_log_requests(records: int, segments: Path | None) -> list[Request]:
    messages = generate_log_requests(records)
    if segments:
        contents = map(read_segment, sorted(segments.glob("*.frames")))
        bodies = (bytes(data[frame.body : frame.end]) for data, frames, _ in contents for frame in frames)
        messages = map(ExportLogsServiceRequest.FromString, bodies)
    try:
        return take((Request(each.SerializeToString(), Fingerprint(_count(each))) for each in messages), records)
    except StopIteration:
        raise SystemExit(f"{segments} has fewer than {records} records; lower --items") from None


def _count(request: ExportLogsServiceRequest) -> int:
    return sum(len(scope.log_records) for resource in request.resource_logs for scope in resource.scope_logs)


def _measure(signal: str, requests: Sequence[Request], options: argparse.Namespace) -> dict[str, float]:
    items = sum(request.fingerprint.spans for request in requests)
    with data_directory() as directory:
        with run_spanhouse(directory=directory) as target:
            target.wait_until_idle()
            cpu, rate = target.cpu_seconds, options.rate * len(requests) / items
            load = send(target, requests, options.transport, signal=signal, per_second=rate, retry=True)
            require_acceptance(load, requests)
            target.wait_until_idle()
            cpu, memory = target.cpu_seconds - cpu, target.peak_memory
        contents = read_store(directory, merge=True)
    if (stored := contents.records if signal == "logs" else contents.fingerprint.spans) != items:
        raise SystemExit(f"{stored} of {items} items of {signal} were stored")
    return {
        "cpu_us": round(cpu / items * 1e6, 2),
        "bytes": round(sum(contents.table_sizes.values()) / items, 1),
        "otlp_bytes": round(sum(len(request.body) for request in requests) / items),
        "peak_memory_mb": memory >> 20,
    }


if __name__ == "__main__":
    main()
