"""The parameters `aggregation` and `over_time` of metric queries, with values and defaults by metric type."""

import re
from dataclasses import dataclass

from spanhouse_query.http_api.problems import invalid_parameter
from spanhouse_query.metrics.queries.metric_lookup import QueriedMetric

_PERCENTILE = re.compile(r"p(100|[0-9]{1,2}(?:\.[0-9]{1,6})?)")
_ACROSS_SERIES = ["sum", "avg", "min", "max", "count", "last", "pNN"]
INCREASES = ["increase", "rate"]
AGGREGATIONS = [*_ACROSS_SERIES, *INCREASES]
"""All values of `aggregation`, as errors list them. pNN stands for every percentile."""
_LEVELS = ["last", "avg", "min", "max", "sum", "count", "pNN"]
OVER_TIME = [*_LEVELS, *INCREASES]
"""All values of `over_time`."""


@dataclass(frozen=True, slots=True)
class Plan:
    """The functions that a metric query applies.

    First, `over_time` is applied to the data points of each series, and then `aggregation` to the series of each group.
    over_time: None for histograms and summaries, whose measurements are added up. quantile: the quantile from 0 to 1,
    if the aggregation is a percentile.
    """

    aggregation: str
    over_time: str | None
    quantile: float | None


def quantile_of(aggregation: str) -> float | None:
    """Return the quantile for the name of a percentile, such as 0.95 for p95, and None for other aggregations."""
    percentile = _PERCENTILE.fullmatch(aggregation)
    return float(percentile[1]) / 100 if percentile else None


def is_aggregation(text: str) -> bool:
    """Return whether a string is the name of an aggregation that any metric type supports, such as avg or p95."""
    return quantile_of(text) is not None or (text in AGGREGATIONS and text != "pNN")


def make_plan(metric: QueriedMetric, aggregation: str | None, over_time: str | None) -> Plan:
    """Return the functions that a metric query applies, from its parameters or the defaults of the metric type.

    Raises Problem (400) if the metric type does not support a parameter.
    """
    aggregation = aggregation or _default_aggregation(metric)
    quantile = quantile_of(aggregation)
    allowed = aggregations_of(metric)
    if ("pNN" if quantile is not None else aggregation) not in allowed:
        detail = f"{metric.name!r} is {metric.kind}, which has no {aggregation}; expected {', '.join(allowed)}"
        raise invalid_parameter("aggregation", detail, allowed=allowed)
    if metric.type not in ("gauge", "sum"):
        if over_time is not None:
            detail = f"{metric.name!r} is {metric.kind}, which does not support over_time"
            raise invalid_parameter("over_time", detail)
        return Plan(aggregation, None, quantile)
    return Plan(aggregation, _choose_over_time(metric, aggregation, over_time), quantile)


def aggregations_of(metric: QueriedMetric) -> list[str]:
    """Return the names of the aggregations that are possible for the type of a metric."""
    match metric.type:
        case "gauge":
            return _ACROSS_SERIES
        case "sum":
            return AGGREGATIONS
        case "summary":
            return ["sum", "avg", "count", *INCREASES]
        case _:
            return [name for name in AGGREGATIONS if name != "last"]


def _default_aggregation(metric: QueriedMetric) -> str:
    if metric.is_histogram:
        return "p95"
    if metric.type == "sum":
        return "rate" if metric.monotonic else "sum"
    return "avg"


def _choose_over_time(metric: QueriedMetric, aggregation: str, over_time: str | None) -> str:
    if aggregation in INCREASES:
        if over_time not in (None, aggregation):
            raise invalid_parameter("over_time", f"aggregation={aggregation} already includes over_time={aggregation}")
        return aggregation
    if aggregation == "last":
        if over_time not in (None, "last"):
            raise invalid_parameter("over_time", "aggregation=last already includes over_time=last")
        return "last"
    if over_time in INCREASES and metric.type == "gauge":
        detail = f"{metric.name!r} is a gauge, which has no {over_time}; expected {', '.join(_LEVELS)}"
        raise invalid_parameter("over_time", detail, allowed=_LEVELS)
    if over_time is not None:
        return over_time
    if metric.is_additive:
        return "increase"
    return aggregation if aggregation in ("avg", "min", "max") else "last"
