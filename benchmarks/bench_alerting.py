"""Measure the CPU time and memory of rule evaluation, and the replay of a week.

Rounds: rules `sum by (job) (rate(METRIC[5m])) > x` in groups of 100, over counters with 20 series each. One rule in a
hundred fires. Replay: one such rule over a week of 20 series with a point every 30 seconds. CPU times include the
embedded engine. Prints JSON.

    python -m benchmarks.bench_alerting --rules 10000 --metrics 500
"""

from __future__ import annotations

import argparse
import json
import time
from collections.abc import Awaitable
from contextlib import closing
from pathlib import Path
from statistics import median
from typing import TypeVar

import anyio
from spanhouse_alerting.alert import Alert
from spanhouse_alerting.evaluation.evaluator import EvaluationOptions, RuleEvaluator
from spanhouse_alerting.evaluation.recording import store_series
from spanhouse_alerting.evaluation.replay import replay
from spanhouse_alerting.evaluation.status import RuleStatus
from spanhouse_alerting.files.rule_file import RuleGroup
from spanhouse_alerting.queries import TenantQueries
from spanhouse_alerting.state import TenantState
from spanhouse_storage import EmbeddedConfig, QueryLimits, Store, StoreConfig, migrate, open_store

from benchmarks.processes import data_directory
from benchmarks.reporting import environment, log_progress

T = TypeVar("T")

_INTERVAL = 30_000
_DAY = 86_400_000
_SERIES = 20
_GROUP_SIZE = 100


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rules", type=int, default=10_000)
    parser.add_argument("--metrics", type=int, default=500)
    parser.add_argument("--rounds", type=int, default=5, help="rounds after the first, which also parses the rules")
    parser.add_argument("--days", type=int, default=7, help="length of the replay")
    options = parser.parse_args()
    now = time.time_ns() // 1_000_000 // _INTERVAL * _INTERVAL
    with data_directory() as directory:
        config = StoreConfig(engine=EmbeddedConfig(path=directory / "engine"), limits=QueryLimits(seconds=600))
        with closing(open_store(config)) as store:
            migrate(store)
            store.command("SYSTEM STOP MERGES")  # their CPU time would count for whichever step runs at the time
            rounds = anyio.run(_measure_rounds, store, options, now)
            result = {
                **environment(),
                **vars(options),
                **rounds,
                **anyio.run(_measure_replay, store, options.days, now),
            }
    print(json.dumps(result, indent=2))


async def _measure_rounds(store: Store, options: argparse.Namespace, now: int) -> dict[str, float]:
    first = now - options.rounds * _INTERVAL
    await _store_counters(store, "rounds", options.metrics, range(first - 12 * _INTERVAL, now, _INTERVAL))
    memory_before = _resident_megabytes()
    rules = [_rule(number, options.metrics) for number in range(options.rules)]
    groups = {
        str(start): RuleGroup.model_validate({"name": str(start), "rules": rules[start : start + _GROUP_SIZE]})
        for start in range(0, len(rules), _GROUP_SIZE)
    }
    evaluator, state, seconds = RuleEvaluator(TenantQueries(store, "rounds")), TenantState(), []
    for instant in range(first, now + 1, _INTERVAL):
        records, cpu_seconds = await _measure(evaluator.evaluate(groups, state, instant, EvaluationOptions()))
        log_progress(f"round with {len(records)} changed records: {cpu_seconds} s of CPU")
        state.apply(records)
        seconds.append(cpu_seconds)
        _require_health([rule for status in evaluator.statuses.values() for rule in status.rules])
    return {
        "alerts": len(state[Alert]),
        "first_round_cpu_seconds": seconds[0],
        "round_cpu_seconds": median(seconds[1:]),
        "added_megabytes": _resident_megabytes() - memory_before,
    }


async def _measure_replay(store: Store, days: int, now: int) -> dict[str, float]:
    start = now - days * _DAY
    await _store_counters(store, "replay", 1, range(start, now, _INTERVAL))
    group = RuleGroup.model_validate({"name": "replay", "rules": [_rule(0, 1)]})
    result, seconds = await _measure(
        replay(TenantQueries(store, "replay"), group, start, now, now, EvaluationOptions())
    )
    _require_health(list(result.rules))
    return {"replay_episodes": len(result.alerts), "replay_cpu_seconds": seconds}


def _rule(number: int, metrics: int) -> dict[str, object]:
    threshold = 0.5 if number % 100 == 0 else 100 + number
    return {
        "alert": f"Rule{number}",
        "expr": f"sum by (job) (rate(requests_{number % metrics}_total[5m])) > {threshold}",
        "for": "1m",
        "annotations": {"summary": "{{ $labels.job }} has {{ $value | humanize }} requests per second"},
    }


async def _store_counters(store: Store, tenant: str, metrics: int, times: range) -> None:
    """Store counters that grow by 0.4 per second in odd hours, and by 1 in even ones."""
    values = [0.0]
    for instant in times[1:]:
        values.append(values[-1] + (12 if (times.stop - instant) // 3_600_000 % 2 else 30))
    series = (
        {"__name__": f"requests_{metric}_total", "job": f"job-{job}"}
        for metric in range(metrics)
        for job in range(_SERIES)
    )
    await store_series(
        store, tenant, ((labels, *point) for labels in series for point in zip(times, values, strict=True))
    )


async def _measure(work: Awaitable[T]) -> tuple[T, float]:
    before = time.process_time()
    return await work, round(time.process_time() - before, 2)


def _require_health(rules: list[RuleStatus]) -> None:
    if unhealthy := [rule for rule in rules if rule.health != "ok"]:
        raise SystemExit(f"{len(unhealthy)} rules are not healthy, such as {unhealthy[0]}")


def _resident_megabytes() -> int:
    return int(Path("/proc/self/status").read_text("utf-8").partition("VmRSS:")[2].split()[0]) // 1024


if __name__ == "__main__":
    main()
