"""Evaluation of PromQL range functions from rollups, which hold aggregates and quantile sketches."""

from collections.abc import Sequence

from spanhouse_query.metrics.clickhouse.tier_coverage import TierSlice
from spanhouse_query.metrics.clickhouse.tiers.functions import TIER_FUNCTIONS, evaluate_aggregates
from spanhouse_query.metrics.clickhouse.tiers.quantiles import BUCKETS_PER_WINDOW, evaluate_quantiles
from spanhouse_query.metrics.series.limits import Budget
from spanhouse_query.metrics.series.matrix import Matrix
from spanhouse_query.metrics.series.source import Series
from spanhouse_query.metrics.series.window_query import WindowQuery
from spanhouse_query.store_access.reader import Reader

_QUANTILE = "quantile_over_time"


def can_use_tiers(series: Series, query: WindowQuery) -> bool:
    """Return whether rollups can answer a query for a series. Rollups of monotonic sums have no quantile sketches."""
    is_number = series.part == "value" and series.metric.type in ("gauge", "sum")
    has_sketches = query.function == _QUANTILE and not series.metric.monotonic
    has_increments = series.shared_since and not (series.metric.is_level or series.metric.is_delta)
    if has_increments and query.function not in ("rate", "increase"):
        return False
    return is_number and (has_sketches or query.function in TIER_FUNCTIONS)


def rows_per_window(query: WindowQuery) -> int:
    """Return the usual number of database rows that a query reads for each time window of a rollup."""
    return BUCKETS_PER_WINDOW if query.function == _QUANTILE else 1


async def evaluate_tiers(
    reader: Reader, slices: Sequence[TierSlice], query: WindowQuery, budget: Budget, series: Sequence[Series]
) -> Matrix:
    """Evaluate a PromQL range function from rollups, for series with the same temporality.

    Series without a result are left out. slices: the parts of the query's time range, with the rollup to read for each.
    No window of a rollup may extend over the end of a window of the query.
    """
    evaluate = evaluate_quantiles if query.function == _QUANTILE else evaluate_aggregates
    return await evaluate(reader, slices, series, query, budget)
