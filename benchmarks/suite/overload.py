"""Send twice the maximum rate for longer than the log can buffer, and measure throughput, memory and rejections."""

from __future__ import annotations

from typing import Any

from benchmarks.load.requests import Scenario
from benchmarks.load.senders import ACCEPTED, RETRYABLE
from benchmarks.load.throughput import measure_maximum, offer_load
from benchmarks.processes import Sampler, data_directory
from benchmarks.reporting import log_progress
from benchmarks.spanhouse_process import Spanhouse, run_spanhouse
from benchmarks.store_contents import read_store
from benchmarks.suite.scale import Scale

_SCENARIO = Scenario("mesh", "SDK")


def measure_overload(scale: Scale) -> dict[str, Any]:
    cycle, seconds = scale.cycle, scale.overload_seconds
    with data_directory() as directory:
        # A small log is full within seconds.
        quota = f"--log-quota={scale.overload_quota}"
        with run_spanhouse(quota, directory=directory, idle_seconds=scale.idle_seconds) as target:
            maximum = measure_maximum(target, _SCENARIO, cycle=cycle, spans=scale.maximum_spans, seconds=seconds)
            offered_rate = 2 * maximum.spans_per_second
            sampler = Sampler(lambda: _take_sample(target))
            rate = offer_load(target, _SCENARIO, offered_rate, cycle=cycle, seconds=seconds, seed=3)
            samples = sampler.stop()
            memory = target.peak_memory
        stored = read_store(directory).fingerprint
    acknowledged = maximum.acknowledged + rate.acknowledged
    responses = rate.load.responses
    share = rate.spans_per_second / maximum.spans_per_second
    log_progress(f"twice the maximum rate: {share:.0%} of it stored, {responses[RETRYABLE]} requests rejected")
    return {
        "maximum_spans_per_second": round(maximum.spans_per_second),
        "offered_spans_per_second": round(offered_rate),
        "sent_spans_per_second": round(rate.load.sent_spans / rate.load.seconds),
        "spans_per_second": round(rate.spans_per_second),
        "share_of_maximum": round(share, 2),
        "log_quota": scale.overload_quota,
        "accepted": responses[ACCEPTED],
        "refused_retryable": responses[RETRYABLE],
        "refused_otherwise": rate.load.rejections - responses[RETRYABLE],
        "answers": dict(responses),
        "response_p99_ms": rate.load.response_time_ms(99),
        "p99_ms": rate.load.latency_ms(99),
        "peak_memory_mb": memory >> 20,
        "spans_missing": acknowledged.spans - stored.spans,
        "same_spans": acknowledged == stored,
        "samples": samples,
    }


def _take_sample(target: Spanhouse) -> dict[str, float]:
    ingest = target.get("status")["ingest"]
    return {
        "stored": ingest["spans"]["stored"],
        "log_mb": round(ingest["log"]["bytes"] / 1e6, 1),
        "memory_mb": target.tree.memory >> 20,
    }
