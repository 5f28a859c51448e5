"""The form in which JSON responses contain metrics and numbers."""

import math
from typing import Literal

from pydantic import BaseModel, Field
from spanhouse_storage.semantics.metric_units import REMOTE_WRITE

from spanhouse_query.metrics.queries.metric_lookup import QueriedMetric
from spanhouse_query.metrics.queries.plan import Plan, aggregations_of
from spanhouse_query.metrics.series import Matrix, MetricType

type Number = float | Literal["NaN", "Infinity", "-Infinity"]
"""JSON has no special numbers, so they are strings, as in the JSON mapping of protobuf."""


class MetricInfo(BaseModel):
    """The metric of a response, and how its values were computed."""

    name: str
    type: MetricType
    unit: str
    monotonic: bool = Field(description="Whether it is a sum that falls only when counting starts again.")
    temporalities: list[Literal["unspecified", "delta", "cumulative"]] = Field(
        description="Temporalities of its series. They give the same results."
    )
    description: str
    aggregation: str = Field(description="The requested aggregation, or the default of the type.")
    aggregations: list[str] = Field(description="All aggregations of the type; pNN stands for every percentile.")
    over_time: str | None = Field(
        description="Function of the values of each series in a step; null for histograms and summaries."
    )
    value_unit: str = Field(description="Unit of the values.")


def metric_info(metric: QueriedMetric, plan: Plan) -> MetricInfo:
    return MetricInfo(
        name=metric.name,
        type=metric.type,
        unit=metric.unit,
        monotonic=metric.monotonic,
        temporalities=list(metric.temporalities),  # type: ignore[arg-type]
        description=metric.description,
        aggregation=plan.aggregation,
        aggregations=aggregations_of(metric),
        over_time=plan.over_time,
        value_unit=_value_unit(metric, plan),
    )


def _value_unit(metric: QueriedMetric, plan: Plan) -> str:
    is_count = plan.aggregation == "count" or plan.over_time == "count"
    counts_observations = plan.over_time is None and plan.aggregation in ("increase", "rate")
    unit = "1" if is_count or counts_observations else _unit(metric)
    return f"{unit}/s" if "rate" in (plan.aggregation, plan.over_time) and plan.aggregation != "count" else unit


def _unit(metric: QueriedMetric) -> str:
    """Return the unit of a metric. Prometheus has it in the name, and also uses seconds for instants."""
    if metric.unit != REMOTE_WRITE:
        return metric.unit
    if metric.name.endswith(("_time_seconds", "_timestamp_seconds")):
        return "1"
    word = metric.name.removesuffix("_total").removesuffix("_sum").rpartition("_")[2]
    return {"bytes": "By", "seconds": "s"}.get(word, "1")


def number_at(matrix: Matrix | None, row: int, step: int) -> Number | None:
    """Return a metric value in the form that JSON responses use, or None if the value is missing."""
    if matrix is None or row >= len(matrix.labels) or not matrix.present[row, step]:
        return None
    value = float(matrix.values[row, step])
    if math.isfinite(value):
        return value
    if math.isnan(value):
        return "NaN"
    return "Infinity" if value > 0 else "-Infinity"
