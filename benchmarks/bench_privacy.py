"""Measure the CPU time that ten typical privacy rules add to ingest.

`ingest_us` is the CPU time of `spanhouse up` for each item until all are stored and merged, and `with_rules_us` that
with the rules. `rules_us` is that of the rules alone, which varies less. Each is the least of the rounds.
With `--default`, the masking of credentials takes the place of the rules. Otherwise it is off.
`ratio` is the median of the rounds' ratios. The workload `geo` has only that action, and one of 10,000 addresses in
each span of `mesh`.

    python -m benchmarks.bench_privacy
    python -m benchmarks.bench_privacy --workload geo
    python -m benchmarks.bench_privacy --default
"""

from __future__ import annotations

import argparse
import json
import random
import time
from collections.abc import Sequence
from dataclasses import replace
from ipaddress import IPv4Address, IPv6Address
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory

from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest
from spanhouse_collector.privacy.geo import GeoFile
from spanhouse_collector.privacy.policy import PrivacyPolicy
from spanhouse_collector.signals import SIGNALS

from benchmarks.bench_log_ingest import create_log_requests
from benchmarks.load.requests import Request, Scenario, take
from benchmarks.load.sending import send
from benchmarks.load.throughput import require_acceptance
from benchmarks.reporting import environment, log_progress, write_result
from benchmarks.spanhouse_process import run_spanhouse
from tests.support.geo import write_mmdb

_KEY = b"0123456789abcdef"
# Each span of `shop` gets a hash, a bucket and two removals, and most spans a new URL.
_RULES = """
- drop_spans: {url.path: /healthz}
- drop_logs: {severity: trace}
- drop: [user.*, enduser.*, app.session.id, app.country]
- mask: http.request.header.*
- hash: app.user.id
- ip_prefix: client.address
- url: [url.full, url.path, url.query]
- bucket: app.cart.total
- truncate: db.query.text
  to: 200
- scrub: '*'
"""
# It changes the fifth of the log lines that are JSON.
_LINE_RULE = "- drop: code.line.number\n"
_WORKLOAD_RULES = {
    "mesh": _RULES,
    "shop": _RULES,
    "logs": _RULES,
    "changed logs": _RULES + _LINE_RULE,
    "geo": "- geo: client.address",
}
_ADDRESS_COUNT = 10_000
_SPAN_CYCLE = 50_000
_SAMPLE_REQUESTS = 40


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--items", type=int, default=1_000_000, help="in each round")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--workload", choices=_WORKLOAD_RULES, help="by default all")
    parser.add_argument("--default", action="store_true", help="measure the default instead of rules")
    parser.add_argument("--save", type=Path, help="save the results to this file")
    options = parser.parse_args()
    result = environment() | {"items": options.items, "rounds": options.rounds}
    with TemporaryDirectory() as name:
        directory = Path(name)
        (directory / "key").write_bytes(_KEY)
        for workload in [options.workload] if options.workload else _WORKLOAD_RULES:
            (directory / "privacy.yaml").write_text(_WORKLOAD_RULES[workload])
            result[workload] = _compare(directory, workload, options.items, options.rounds, options.default)
            log_progress(f"{workload}: {result[workload]}")
    print(json.dumps(result, indent=2))
    if options.save:
        write_result(options.save, result)


def _compare(directory: Path, workload: str, items: int, rounds: int, is_default: bool) -> dict[str, float]:
    signal = "logs" if workload.endswith("logs") else "traces"
    if signal == "logs":
        requests = create_log_requests(items, None)
    else:
        scenario = Scenario("mesh" if workload == "geo" else workload, "SDK")
        requests = take(scenario.stream(min(_SPAN_CYCLE, items)), items)
    flags = ["--privacy=off", f"--privacy-file={directory / 'privacy.yaml'}", f"--privacy-key-file={directory / 'key'}"]
    geo_file = None
    if workload == "geo":
        path = directory / "geo.mmdb"
        requests = _add_addresses(requests, _write_cities(path))
        flags.append(f"--privacy-geo-file={path}")
        geo_file = GeoFile(path)
    policy = PrivacyPolicy(directory / "privacy.yaml", key=_KEY, geo_file=geo_file, masks_credentials=False)
    if is_default:
        flags, policy = [], PrivacyPolicy()
    times = [
        (
            _measure_server(signal, requests, "--privacy=off"),
            _measure_server(signal, requests, *flags),
            _measure_rules(signal, requests[:_SAMPLE_REQUESTS], policy),
        )
        for _ in range(rounds)
    ]
    ingest, with_rules, rules = (round(min(column), 2) for column in zip(*times, strict=True))
    ratio = median(after / before for before, after, _ in times)
    return {
        "ingest_us": ingest,
        "with_rules_us": with_rules,
        "rules_us": rules,
        "share": round(rules / ingest, 2),
        "ratio": round(ratio, 2),
    }


def _write_cities(path: Path) -> list[str]:
    """Write an MMDB file whose records have names in eight languages, as real ones do. Return its addresses."""
    generator = random.Random(1)
    names = dict.fromkeys(["de", "en", "es", "fr", "ja", "pt-BR", "ru", "zh-CN"], "Name of a place")
    place = {"geoname_id": 2921044, "names": names}
    records = {}
    for index, number in enumerate(generator.sample(range(2**24, 2**32), _ADDRESS_COUNT)):
        address = IPv4Address(number) if index % 4 else IPv6Address("2001:db8::1") + (number << 64)
        records[str(address)] = dict.fromkeys(["city", "continent", "registered_country"], place) | {
            "country": place | {"iso_code": "".join(generator.choices("ABCDEFG", k=2))},
            "subdivisions": [place | {"iso_code": str(generator.randrange(20))}],
        }
    write_mmdb(path, records)
    return list(records)


def _add_addresses(requests: Sequence[Request], addresses: Sequence[str]) -> list[Request]:
    generator = random.Random(1)
    new_requests = []
    for request in requests:
        message = ExportTraceServiceRequest.FromString(request.body)
        scopes = (scope for resource in message.resource_spans for scope in resource.scope_spans)
        for span in (span for scope in scopes for span in scope.spans):
            span.attributes.add(key="client.address").value.string_value = generator.choice(addresses)
        new_requests.append(replace(request, body=message.SerializeToString()))
    return new_requests


def _measure_server(signal: str, requests: Sequence[Request], *flags: str) -> float:
    with run_spanhouse(*flags) as target:
        target.wait_until_idle()
        start = target.cpu_seconds
        require_acceptance(send(target, requests, "HTTP", signal=signal, retry=True), requests)
        target.wait_until_idle()
        return _per_item(target.cpu_seconds - start, requests)


def _measure_rules(signal: str, requests: Sequence[Request], policy: PrivacyPolicy) -> float:
    (rewriter,) = policy.steps("default")
    rewriter.rewrite(SIGNALS[signal], requests[0].body)
    start = time.thread_time()
    for request in requests:
        rewriter.rewrite(SIGNALS[signal], request.body)
    return _per_item(time.thread_time() - start, requests)


def _per_item(seconds: float, requests: Sequence[Request]) -> float:
    return seconds * 1e6 / sum(request.fingerprint.spans for request in requests)


if __name__ == "__main__":
    main()
