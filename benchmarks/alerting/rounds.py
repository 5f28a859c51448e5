"""Single rounds of evaluation, and a replay, in this process."""

from __future__ import annotations

import os
import time
from collections.abc import Awaitable
from contextlib import closing
from statistics import median
from typing import Any, TypeVar

import anyio
from spanhouse_alerting.evaluation.evaluator import EvaluationOptions, RuleEvaluator
from spanhouse_alerting.evaluation.recording import store_series
from spanhouse_alerting.evaluation.replay import replay
from spanhouse_alerting.evaluation.status import RuleStatus
from spanhouse_alerting.files.rule_file import RuleGroup
from spanhouse_alerting.records.alert import Alert
from spanhouse_alerting.records.state import TenantState
from spanhouse_query.http_api.tenant_queries import TenantQueries
from spanhouse_storage import EmbeddedConfig, QueryLimits, Store, StoreConfig, migrate, open_store

from benchmarks.alerting.rules import INTERVAL, JOBS, rule_groups
from benchmarks.processes import ProcessTree, data_directory
from benchmarks.reporting import compare_with_goals, log_progress

T = TypeVar("T")

_DAY = 86_400_000
_REPLAY_SECONDS_PER_WEEK = 5


def measure_rounds(rules: int, metrics: int, rounds: int, days: int) -> dict[str, Any]:
    now = time.time_ns() // 1_000_000 // INTERVAL * INTERVAL
    with data_directory() as directory:
        config = StoreConfig(engine=EmbeddedConfig(path=directory / "engine"), limits=QueryLimits(seconds=600))
        with closing(open_store(config)) as store:
            migrate(store)
            store.command("SYSTEM STOP MERGES")  # their CPU time would count for whichever step runs at the time
            result = anyio.run(_measure_rounds, store, rules, metrics, rounds, now)
            result |= anyio.run(_measure_replay, store, days, now)
    return compare_with_goals(result, {"replay_cpu_seconds": _REPLAY_SECONDS_PER_WEEK * max(1, days / 7)})


async def _measure_rounds(store: Store, rules: int, metrics: int, rounds: int, now: int) -> dict[str, float]:
    first, process = now - rounds * INTERVAL, ProcessTree(os.getpid())
    await _store_counters(store, "rounds", metrics, range(first - 12 * INTERVAL, now, INTERVAL))
    memory_before = process.memory
    groups = {group["name"]: RuleGroup.model_validate(group) for group in rule_groups(rules, metrics)}
    evaluator, state, seconds = RuleEvaluator(TenantQueries(store, "rounds")), TenantState(), []
    for instant in range(first, now + 1, INTERVAL):
        records, cpu_seconds = await _measure(evaluator.evaluate(groups, state, instant, EvaluationOptions()))
        log_progress(f"round with {len(records)} changed records: {cpu_seconds} s of CPU")
        state.apply(records)
        seconds.append(cpu_seconds)
        _require_health([rule for status in evaluator.statuses.values() for rule in status.rules])
    return {
        "alerts": len(state[Alert]),
        "first_round_cpu_seconds": seconds[0],
        "round_cpu_seconds": median(seconds[1:]),
        "added_megabytes": (process.memory - memory_before) >> 20,
    }


async def _measure_replay(store: Store, days: int, now: int) -> dict[str, float]:
    start = now - days * _DAY
    await _store_counters(store, "replay", 1, range(start, now, INTERVAL))
    group = RuleGroup.model_validate(rule_groups(1, 1)[0])
    result, seconds = await _measure(
        replay(TenantQueries(store, "replay"), group, start, now, now, EvaluationOptions())
    )
    _require_health(list(result.rules))
    return {"replay_days": days, "replay_episodes": len(result.alerts), "replay_cpu_seconds": seconds}


async def _store_counters(store: Store, tenant: str, metrics: int, times: range) -> None:
    """Store counters that grow by 0.4 per second in odd hours, and by 1 in even ones."""
    values = [0.0]
    for instant in times[1:]:
        values.append(values[-1] + (12 if (times.stop - instant) // 3_600_000 % 2 else 30))
    series = (
        {"__name__": f"requests_{metric}_total", "job": f"job-{job}"}
        for metric in range(metrics)
        for job in range(JOBS)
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
