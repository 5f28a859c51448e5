"""Request parameters that all metric queries have in common."""

import math
from dataclasses import replace
from typing import Annotated, Any, Literal

from pydantic import BeforeValidator, Field, WithJsonSchema, model_validator
from pydantic_core import PydanticCustomError
from spanhouse_runtime.units import MILLISECOND_NS, MINUTE_NS, round_up

from spanhouse_query.filters import FilterError
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.parameters import (
    DEFAULT_POINTS,
    MAX_POINTS,
    Duration,
    Instant,
    Parameters,
    RangeParameters,
    align_to_step,
)
from spanhouse_query.http_api.problems import invalid_parameter
from spanhouse_query.metrics.clickhouse.shared_series import mark_shared
from spanhouse_query.metrics.clickhouse.tier_coverage import find_resolution
from spanhouse_query.metrics.queries.evaluation import MetricQuery, QueryResult
from spanhouse_query.metrics.queries.grouping import Grouping, parse_grouping
from spanhouse_query.metrics.queries.metric_lookup import QueriedMetric, find_metric
from spanhouse_query.metrics.queries.plan import (
    AGGREGATIONS,
    INCREASES,
    OVER_TIME,
    Plan,
    is_aggregation,
    make_plan,
    quantile_of,
)
from spanhouse_query.metrics.queries.series_selection import select_series
from spanhouse_query.metrics.refusals import note_refusals
from spanhouse_query.metrics.series import MetricType, Steps
from spanhouse_query.metrics.series.resolution import Resolution
from spanhouse_query.store_access.reader import RangeAnswer, Reader, format_range
from spanhouse_query.store_access.time_range import TimeRange, format_instant


def _aggregation(value: Any) -> str:
    text = str(value)
    if not is_aggregation(text):
        raise PydanticCustomError("aggregation", "expected {allowed}", {"allowed": ", ".join(AGGREGATIONS)})
    return text


def _over_time(value: Any) -> str:
    text = str(value)
    if quantile_of(text) is None and (text == "pNN" or text not in OVER_TIME):
        raise PydanticCustomError("over_time", "expected {allowed}", {"allowed": ", ".join(OVER_TIME)})
    return text


def _grouping(value: Any) -> Grouping:
    try:
        return parse_grouping(str(value))
    except FilterError as error:
        raise PydanticCustomError("group_by", "{message}", {"message": str(error)}) from error


class MetricParameters(Parameters):
    """A metric, its series, and what to compute."""

    metric: str = Field(min_length=1, description="Name of the metric.", examples=["queue.size"])
    type: MetricType | None = Field(None, description="Type of the metric, if the name has several.")
    unit: str | None = Field(None, description="Unit of the metric, if the name has several.", examples=["1"])
    monotonic: Literal["true", "false"] | None = Field(
        None, description="Whether the sum is monotonic, if the name has both."
    )
    aggregation: (
        Annotated[
            str,
            BeforeValidator(_aggregation),
            WithJsonSchema({"type": "string", "examples": ["p95"], "description": ", ".join(AGGREGATIONS)}),
        ]
        | None
    ) = Field(
        None,
        description=f"How the series of a group are combined: {', '.join(AGGREGATIONS)} (p95, p99.9). Default: avg for "
        "gauges, rate for monotonic sums, sum for other sums, p95 for histograms with bounds, otherwise avg.",
    )
    over_time: (
        Annotated[
            str,
            BeforeValidator(_over_time),
            WithJsonSchema({"type": "string", "examples": ["max"], "description": ", ".join(OVER_TIME)}),
        ]
        | None
    ) = Field(
        None,
        description="Function of the data points of each series in a step, for gauges and sums: "
        f"{', '.join(OVER_TIME)} (p95, p99.9).",
    )
    group_by: Annotated[
        Grouping,
        BeforeValidator(_grouping),
        WithJsonSchema({"type": "string", "examples": ["service,resource.host.name"]}),
    ] = Field(
        "",
        validate_default=True,
        description="service and attributes (KEY, point.KEY, resource.KEY), up to five, separated by commas.",
    )
    q: str | None = Field(None, description="Only series that satisfy this filter.")

    async def resolve(self, context: RequestContext) -> tuple[QueriedMetric, Plan]:
        """Return the metric and the functions to apply. Raises Problem."""
        metric = await find_metric(
            context.reader,
            self.metric,
            type_=self.type,
            unit=self.unit,
            monotonic=None if self.monotonic is None else self.monotonic == "true",
        )
        if self.aggregation in INCREASES or self.over_time in INCREASES:
            metric = metric.read_as("sum")
        return metric, make_plan(metric, self.aggregation, self.over_time)


class SeriesParameters(MetricParameters, RangeParameters):
    """A metric query in a time range."""

    from_: Instant = Field(
        "now-1h", alias="from", validate_default=True, description="Start of the time range, not included."
    )
    to: Instant = Field(
        "now", validate_default=True, description="End of the time range, included; later than 2106 means 2106."
    )
    staleness: Duration = Field(
        "5m",
        validate_default=True,
        description="How long the last value of a series is valid, and how far before the range the data point may be "
        "from which the first increase is counted.",
    )
    limit: int = Field(50, ge=1, le=1000, description="Maximum number of groups, those with the greatest values.")

    @property
    def shift(self) -> int:
        """How much earlier the query also reads, to compare with that time, in nanoseconds."""
        return 0

    def resolution(self, reader: Reader, start: int) -> Resolution | None:
        """Return the finest rollup that has all data from a time on, or None if no data point is deleted."""
        return find_resolution(reader, (start - self.shift) // MILLISECOND_NS)

    def warn_of_resolution(self, reader: Reader, resolution: Resolution) -> None:
        rollup, until = resolution.name.replace("_", " "), format_instant(resolution.until * MILLISECOND_NS)
        reader.warn(f"Only rollups by {rollup} remain before {until}, so the range and its steps are rounded to them.")
        if self.shift % (resolution.window * MILLISECOND_NS):
            reader.warn("The earlier values are estimates, because the comparison does not fit these rollups.")

    async def query(self, context: RequestContext, steps: Steps, averaged_steps: int = 1) -> MetricQuery:
        """Return the metric query that the request parameters describe.

        steps: the ends of the earliest time windows to evaluate. averaged_steps: number of windows in a moving average.
        Raises Problem if the parameters do not select exactly one metric.
        """
        metric, plan = await self.resolve(context)
        staleness = max(1, self.staleness // MILLISECOND_NS)
        since = steps.start - averaged_steps * steps.step - staleness
        selection = await select_series(context.reader, metric, self.q, self.group_by, since=since)
        selection = await mark_shared(context.reader, selection, since, self.range.end // MILLISECOND_NS)
        if metric.type == "summary":
            context.reader.note_expiry("summaries", (steps.start - steps.step) * MILLISECOND_NS)
        await note_refusals(context.reader, [metric.name], since, self.range.end // MILLISECOND_NS)
        names = self.group_by.names
        return MetricQuery(context.reader, metric, selection, names, plan, staleness, self.limit, averaged_steps)

    async def run(self, query: MetricQuery, steps: Steps) -> tuple[MetricQuery, QueryResult]:
        """Evaluate a query. If the default percentile leaves a group without any value, evaluate the mean instead."""
        result = await query.evaluate(steps)
        if result.lacks_bounds and self.aggregation is None and not result.values.present.any(axis=1).all():
            query = replace(query, plan=make_plan(query.metric, "avg", None))
            return query, await query.evaluate(steps)
        if result.lacks_bounds:
            query.reader.warn(
                f"Percentiles leave out the observations of {query.metric.name} that were sent without bucket bounds. "
                "Use the aggregation avg, or let the sender record buckets."
            )
        return query, result


class PointsParameters(SeriesParameters):
    """A metric query with steps."""

    step: Duration | None = Field(
        None, examples=["1m"], description="Length of a step. Default: a round duration of at least a minute."
    )
    max_points: int = Field(
        DEFAULT_POINTS,
        ge=2,
        le=MAX_POINTS,
        description="Maximum number of points of a series, from which the default step follows.",
    )
    moving_average: Duration | None = Field(
        None,
        examples=["5m"],
        description="Each point is the mean of the steps that end within this time before it.",
    )

    def effective(self, reader: Reader) -> tuple[TimeRange, int]:
        """Return the time range extended to whole steps, and the length of a step in nanoseconds.

        Raises Problem for an invalid step.
        """
        if self.step is not None and self.step % MILLISECOND_NS:
            raise invalid_parameter("step", "step must be a multiple of 1ms")
        effective, step = align_to_step(self.range, self.step, min_step=MINUTE_NS, default_points=self.max_points)
        lead = self.moving_average or 0
        # A longer step can move the start into the time of an even coarser rollup.
        while resolution := self.resolution(reader, effective.start - lead):
            unit = resolution.window * MILLISECOND_NS
            if step % unit == 0:
                self.warn_of_resolution(reader, resolution)
                break
            effective, step = align_to_step(self.range, round_up(step, unit))
        count = (effective.end - effective.start) // step
        if count > self.max_points and "max_points" in self.model_fields_set:
            detail = f"the range has {count} steps, more than max_points={self.max_points}; omit step or max_points"
            raise invalid_parameter("step", detail)
        return effective, step

    def count_averaged_steps(self, step: int) -> int:
        """Return the number of steps in each moving average, where steps that it covers only partly count, too.

        step: length of a step in nanoseconds. Raises Problem for too many steps.
        """
        steps = max(1, math.ceil((self.moving_average or 0) / step))
        if steps > MAX_POINTS:
            detail = f"moving_average has {steps} steps, more than the limit of {MAX_POINTS}; use a longer step"
            raise invalid_parameter("moving_average", detail)
        return steps


class ComparedParameters(SeriesParameters):
    """A metric query that can be compared with an earlier time."""

    compare: Duration | None = Field(
        None, examples=["1d"], description="Also return the values of so much earlier as `previous`: 1d for yesterday."
    )

    @model_validator(mode="after")
    def _check_compare(self) -> ComparedParameters:
        if self.compare is not None and self.compare < MILLISECOND_NS:
            raise PydanticCustomError("compare", "compare must be at least 1ms", {"parameter": "compare"})
        return self

    @property
    def shift(self) -> int:
        return self.compare or 0

    async def evaluate(
        self, context: RequestContext, steps: Steps, averaged_steps: int = 1
    ) -> tuple[MetricQuery, QueryResult]:
        """Evaluate the metric query, and compare the result with that of an earlier time if the request asks for it."""
        earlier_steps = steps.offset((self.compare or 0) // MILLISECOND_NS)
        query, result = await self.run(await self.query(context, earlier_steps, averaged_steps), steps)
        return query, result.compare(await query.evaluate(earlier_steps)) if self.compare else result

    def readable_range(self, reader: Reader) -> TimeRange:
        """Return the time range, widened to whole windows of a rollup if its data points are deleted."""
        resolution = self.resolution(reader, self.range.start)
        if resolution is None:
            return self.range
        self.warn_of_resolution(reader, resolution)
        start, end = self.range.start, self.range.end
        unit = resolution.window * MILLISECOND_NS
        end_resolution = self.resolution(reader, end - 1)
        aligned_end = round_up(end, end_resolution.window * MILLISECOND_NS) if end_resolution else end
        # Time that has not passed would lower rates.
        return TimeRange(start // unit * unit, aligned_end if aligned_end <= reader.now else end)

    def compared_range(self, time_range: TimeRange) -> RangeAnswer | None:
        """Return the earlier time range with which a range is compared, or None without a comparison."""
        if not self.compare:
            return None
        return format_range(TimeRange(*(max(0, end - self.compare) for end in (time_range.start, time_range.end))))


def window_ends(time_range: TimeRange, step: int | None = None) -> Steps:
    """Return the ends of the time windows of a metric query, each of which is a step long.

    step: length of a step in nanoseconds, or None for a single window.
    """
    start, end = time_range.start // MILLISECOND_NS, time_range.end // MILLISECOND_NS
    length = max(1, end - start) if step is None else step // MILLISECOND_NS
    return Steps(start + length, max(end, start + length), length)
