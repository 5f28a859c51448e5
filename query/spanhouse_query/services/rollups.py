"""Queries on the rollups of requests, errors and durations: red_1m, red_1h and red_1d (docs/adr/0008)."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

from spanhouse_calls.sketches import BUCKETS_PER_OCTAVE
from spanhouse_storage import Retention

from spanhouse_query.store_access.reader import Sampling, summarize_sampling
from spanhouse_query.store_access.roles import OPERATION_HASH
from spanhouse_query.store_access.tiers import (
    DAY_TIER,
    HOUR_TIER,
    MINUTE_TIER,
    Tier,
    TierName,
    TierPredicate,
    TierRange,
    align_to_tiers,
    conditions_by_tier,
    split_by_tier,
    tier_names,
)
from spanhouse_query.store_access.time_range import TimeRange

_TABLES = {MINUTE_TIER: "red_1m", HOUR_TIER: "red_1h", DAY_TIER: "red_1d"}
RED_TABLES = tuple(_TABLES.values())
_COLUMNS = (
    "service, operation, kind, entry, spans, requests, errors, duration_sum, duration_min, duration_max, buckets, "
    "first_seen, last_seen, client_errors, environment, class, request, workload, graphql_errors, entry_type, "
    "implied_errors, failed_buckets, corrections"
)
_UNION = "\n    UNION ALL"
# Fractional weights do not cancel exactly. A minimum or maximum may be that of a span which now counts in another row,
# so it is limited to the buckets that remain.
_REMAINING = "mapFilter((key, weight) -> abs(weight) > 1e-6, c.{0})".format
_BUCKET_EDGE = f"exp2(({{}}(mapKeys({_REMAINING('buckets')})) + {{}}) / {BUCKETS_PER_OCTAVE})".format
_CORRECTED = f"""
    SELECT * REPLACE (
        {", ".join(f"round(c.{name}, 9) AS {name}" for name in ("errors", "implied_errors", "graphql_errors"))},
        {", ".join(f"{_REMAINING(name)} AS {name}" for name in ("buckets", "failed_buckets", "client_errors"))},
        greatest(c.duration_min, toUInt64({_BUCKET_EDGE("arrayMin", 0)})) AS duration_min,
        least(c.duration_max, toUInt64(ceil({_BUCKET_EDGE("arrayMax", 1)}))) AS duration_max)
    FROM (%s) AS c
    WHERE c.spans != 0 OR abs(c.errors + c.implied_errors + c.graphql_errors) > 1e-6"""
CLIENT_ERRORS = "arraySum(mapValues(r.client_errors))"
"""The number of 4xx responses in a row of the rollups with the alias `r`."""


@dataclass(frozen=True, slots=True)
class RedSource:
    """Subquery that reads the RED metrics (rate, errors, duration) of a time range from rollups.

    sql: subquery with the columns of the table red_1m, but with `start` (DateTime) instead of `minute`. Only after
    `RequestView.of_rollups` do its rows say what a request is.
    parameters: parameters of the subquery, except {tenant}.
    effective: time range that is read, in whole minutes, hours or days.
    tiers: names of the rollups that are read, the finest first. conditions: SQL for the times that are read of each.
    """

    sql: str
    parameters: dict[str, Any]
    effective: TimeRange
    tiers: list[TierName]
    conditions: Mapping[Tier, str]

    def with_corrections_applied(self, operations: Sequence[int]) -> RedSource:
        """Return the rows as if no span had ever been taken back (ADR 29). Sums are right without this.

        operations: OPERATION_HASH of those with corrections. Only their rows are merged, which takes ten times as long.
        """
        is_corrected = f"{OPERATION_HASH} IN {{corrected_operations:Array(UInt64)}}"
        plain = [_select(tier, f"WHERE {where} AND NOT {is_corrected}") for tier, where in self.conditions.items()]
        merged = [
            _select(tier, f"FINAL PREWHERE {where} AND {is_corrected}") for tier, where in self.conditions.items()
        ]
        sql = _UNION.join([*plain, _CORRECTED % _UNION.join(merged)])
        return replace(self, sql=sql, parameters=self.parameters | {"corrected_operations": list(operations)})


def select_red_source(
    time_range: TimeRange,
    retention: Retention,
    now: int,
    *,
    step: int | None = None,
    usable: TierPredicate = lambda *_: True,
) -> RedSource:
    """Build a subquery that reads RED metrics (rate, errors, duration) from the coarsest suitable rollups.

    The time range is widened to whole minutes, hours or days, as these rollups need.

    step, usable: conditions for the choice of rollups, see `split_by_tier`.
    """
    effective = align_to_tiers(time_range, retention, now)
    return build_red_source(split_by_tier(effective, retention, now, step=step, usable=usable), effective)


def build_red_source(parts: Sequence[TierRange], effective: TimeRange | None = None) -> RedSource:
    """Build a subquery that reads ascending ranges of the rollups. effective: by default, the range around them."""
    effective = effective or TimeRange(parts[0].range.start, parts[-1].range.end)
    conditions = conditions_by_tier(parts)
    where = {tier: f"tenant = {{tenant:String}} AND {condition.sql}" for tier, condition in conditions.items()}
    selects = [_select(tier, f"WHERE {condition}") for tier, condition in where.items()]
    parameters = {name: value for condition in conditions.values() for name, value in condition.parameters.items()}
    return RedSource(_UNION.join(selects), parameters, effective, tier_names(parts), where)


def _select(tier: Tier, clauses: str) -> str:
    return f"\n    SELECT {tier.name} AS start, {_COLUMNS} FROM {_TABLES[tier]} {clauses}"


def summarize_red_sampling(rows: Sequence[dict[str, float]]) -> Sampling | None:
    """Summarize sampling for query results with the columns `spans` (stored) and `requests` (before sampling)."""
    return summarize_sampling(round(sum(row["spans"] for row in rows)), sum(row["requests"] for row in rows))
