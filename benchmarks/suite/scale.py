"""The size of all measurements: the complete suite, a shorter one, or a tiny run that checks that everything works."""

from __future__ import annotations

from dataclasses import dataclass, replace


@dataclass(frozen=True)
class Scale:
    cycle: int  # spans of a workload before it is repeated with new ids
    idle_seconds: float  # how long a process must use almost no CPU to count as idle
    check_rollups: bool  # and other periodic jobs, which takes minutes
    # steady
    steady_rates: tuple[int, ...]  # spans per second
    steady_warmup_seconds: int
    steady_seconds: int
    # latency and overload
    maximum_spans: int  # for finding the maximum rate
    level_seconds: float
    probes: int
    overload_seconds: float
    overload_quota: str
    # peers
    contenders: int
    rounds: int
    round_spans: int
    warmup_spans: int
    # correctness
    services: int  # for which operations are compared
    # matrix, kills, stages
    whole_matrix: bool
    matrix_spans: int
    kills: int
    stage_spans: int
    stage_inserts: int


COMPLETE = Scale(
    cycle=100_000,
    idle_seconds=1.2,
    steady_rates=(200, 2_000, 20_000),
    steady_warmup_seconds=1200,  # CPU time and memory grow until the lookback of the service map is full
    steady_seconds=360,  # a multiple of two minutes, the longest interval of the built-in rules
    maximum_spans=1_000_000,
    level_seconds=8,
    probes=8,
    overload_seconds=25,
    overload_quota="384MiB",
    contenders=6,
    rounds=5,
    round_spans=500_000,
    warmup_spans=50_000,
    check_rollups=True,
    services=1000,
    whole_matrix=True,
    matrix_spans=150_000,
    kills=15,
    stage_spans=50_000,
    stage_inserts=5,
)
SHORT = replace(COMPLETE, contenders=4, rounds=3, whole_matrix=False)
QUICK = Scale(
    cycle=2_000,
    idle_seconds=0.3,
    steady_rates=(200,),
    steady_warmup_seconds=1,
    steady_seconds=4,
    maximum_spans=8_000,
    level_seconds=1,
    probes=1,
    overload_seconds=2,
    overload_quota="4MiB",
    contenders=2,
    rounds=1,
    round_spans=8_000,
    warmup_spans=2_000,
    check_rollups=False,
    services=6,
    whole_matrix=False,
    matrix_spans=4_000,
    kills=1,
    stage_spans=2_000,
    stage_inserts=1,
)
