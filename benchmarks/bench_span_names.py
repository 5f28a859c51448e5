"""Measure how much one service with ids in its span names adds to a round of the built-in rules.

    python -m benchmarks.bench_span_names
    python -m benchmarks.bench_span_names --names 10000 --services 30

Two tenants get the same day of tidy services. One also has a service whose requests all have different names. Their
rounds alternate, and two minutes of new spans arrive before each.
"""

from __future__ import annotations

import argparse
import json
import random
import time
import uuid
from contextlib import closing
from pathlib import Path
from statistics import median

import anyio
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest
from opentelemetry.proto.trace.v1.trace_pb2 import Span
from spanhouse_alerting.evaluation.evaluator import EvaluationOptions, RuleEvaluator
from spanhouse_alerting.records.state import TenantState
from spanhouse_alerting.rules import builtin_groups
from spanhouse_detection.gauge import COMPUTED_METRICS
from spanhouse_query import QueryConfig
from spanhouse_query.http_api.tenant_queries import TenantQueries
from spanhouse_runtime.units import DAY_MS, HOUR_MS, MILLISECOND_NS, MINUTE_MS
from spanhouse_storage import EmbeddedConfig, QueryLimits, Store, StoreConfig, migrate, open_store
from spanhouse_storage.ingest.frame import encode_frame

from benchmarks.processes import data_directory
from benchmarks.queries.dataset import create_rollup
from benchmarks.queries.timed_store import wait_for_merges
from benchmarks.reporting import compare_with_goals, log_progress

_TENANTS = ("tidy", "with-ids")
_INTERVAL = 2 * MINUTE_MS  # all groups are due after it
_REQUESTS_PER_MINUTE = 20
_ROUTES = 5


def _store_spans(store: Store, directory: Path, options: argparse.Namespace, start: int, end: int) -> None:
    """Store the requests of both tenants between two unix milliseconds."""
    for tenant in _TENANTS:
        export, rng = ExportTraceServiceRequest(), random.Random(start)
        rates = {f"service-{index}": _REQUESTS_PER_MINUTE / MINUTE_MS for index in range(options.services)}
        if tenant == "with-ids":
            rates["legacy"] = options.names / DAY_MS
        for service, rate in rates.items():
            resource = export.resource_spans.add()
            resource.resource.attributes.add(key="service.name").value.string_value = service
            spans = resource.scope_spans.add().spans
            for _ in range(round(rate * (end - start))):
                path = rng.randrange(10**9) if service == "legacy" else "abcdefgh"[rng.randrange(_ROUTES)]
                at = rng.randrange(start, end) * MILLISECOND_NS
                spans.add(
                    trace_id=rng.randbytes(16),
                    span_id=rng.randbytes(8),
                    name=f"GET /orders/{path}",
                    kind=Span.SPAN_KIND_SERVER,
                    start_time_unix_nano=at,
                    end_time_unix_nano=at + int(20 * MILLISECOND_NS * rng.lognormvariate(0, 0.4)),
                )
        segment = directory / "segment"
        segment.write_bytes(encode_frame(tenant, end * MILLISECOND_NS, export.SerializeToString()))
        store.insert_segment(segment, uuid.uuid4().hex)


async def _measure_rounds(store: Store, directory: Path, options: argparse.Namespace, first: int) -> dict[str, float]:
    groups = {key: group for key, group in builtin_groups().items() if group.name.startswith("services")}
    evaluators = {
        tenant: (
            RuleEvaluator(TenantQueries(store, tenant, QueryConfig(computed_metrics=COMPUTED_METRICS))),
            TenantState(),
        )
        for tenant in _TENANTS
    }
    seconds: dict[str, list[float]] = {tenant: [] for tenant in _TENANTS}
    for now in range(first, first + options.rounds * _INTERVAL, _INTERVAL):
        _store_spans(store, directory, options, now - _INTERVAL, now)
        await create_rollup(store, (now - _INTERVAL) // 1000).step()
        for tenant, (evaluator, state) in evaluators.items():
            before = time.process_time()
            state.apply(await evaluator.evaluate(groups, state, now, EvaluationOptions()))
            seconds[tenant].append(time.process_time() - before)
            if errors := [rule.error for status in evaluator.statuses.values() for rule in status.rules if rule.error]:
                raise RuntimeError(f"a rule has failed: {errors[0]}")
        log_progress(f"seconds of CPU: { ({tenant: round(values[-1], 2) for tenant, values in seconds.items()}) }")
    tidy, with_ids = (median(values[1:]) for values in seconds.values())
    return {"round_cpu_seconds": round(tidy, 3), "with_ids": round(with_ids, 3), "ratio": round(with_ids / tidy, 2)}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--names", type=int, default=100_000, help="span names of the one service in a day")
    parser.add_argument("--services", type=int, default=3, help="number of tidy services")
    parser.add_argument("--rounds", type=int, default=9)
    options = parser.parse_args()
    first = time.time_ns() // MILLISECOND_NS // _INTERVAL * _INTERVAL - options.rounds * _INTERVAL
    with data_directory() as directory:
        config = StoreConfig(engine=EmbeddedConfig(path=directory / "engine"), limits=QueryLimits(seconds=600))
        with closing(open_store(config)) as store:
            migrate(store)
            for start in range(first - _INTERVAL - DAY_MS, first - _INTERVAL, HOUR_MS):
                _store_spans(store, directory, options, start, start + HOUR_MS)
            wait_for_merges(store)
            store.command("SYSTEM STOP MERGES")  # their CPU time would count for whichever round runs at the time
            result = anyio.run(_measure_rounds, store, directory, options, first)
    print(json.dumps(compare_with_goals(result, {"ratio": 1.5}), indent=1))


if __name__ == "__main__":
    main()
