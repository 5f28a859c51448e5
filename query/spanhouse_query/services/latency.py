"""Endpoint for latency percentiles over time.

Percentiles are estimated from the rollups (totals for each minute, hour or day) if these have all requested dimensions,
and computed from spans otherwise.
"""

import re
from collections import defaultdict
from collections.abc import Sequence
from functools import partial
from typing import Annotated, Any, Literal

import numpy as np
from anyio import to_thread
from pydantic import BaseModel, BeforeValidator, ConfigDict, Field, WithJsonSchema
from spanhouse_runtime.concurrently import run_both
from spanhouse_runtime.units import HOUR_NS, MINUTE_NS, SECOND_NS
from spanhouse_storage.semantics.span_columns import HAS_FAILED

from spanhouse_query.filters import parse_names
from spanhouse_query.filters.ast import Attribute
from spanhouse_query.filters.ast import Field as SpanField
from spanhouse_query.filters.nested_values import shown_value
from spanhouse_query.filters.span_filter import MAX_DURATION, SpanFilter, has_sampled_spans
from spanhouse_query.filters.subject import SPAN
from spanhouse_query.filters.values import Bindings, first_value_of, number_of
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.parameters import DEFAULT_POINTS, Duration
from spanhouse_query.http_api.problems import invalid_parameter, query_too_large
from spanhouse_query.services.minutes import ServiceMinutes, read_service_minutes
from spanhouse_query.services.percentiles import (
    SKETCH_ERROR,
    SKETCH_FUNCTIONS,
    exact_percentiles_sql,
    percentile_name,
    sketch_percentiles_sql,
)
from spanhouse_query.services.requests import RequestView
from spanhouse_query.services.rollups import CLIENT_ERRORS
from spanhouse_query.services.span_series import (
    ROLLUP_STEP,
    SPAN_STEP,
    SpanParameters,
    SpanSeries,
    align_to_rollups,
    read_rollups,
)
from spanhouse_query.store_access.reader import Meta
from spanhouse_query.store_access.time_range import TimeRange

MAX_POINTS = 1_000 * DEFAULT_POINTS
"""Limit for all series together: the maximum number of series with the default step."""
_DURATION = f"least(duration, {MAX_DURATION})"
# Dimensions of the rollups, and their columns in `spans_v2`.
_ROLLUP_DIMENSIONS = {"service": "service", "operation": "name", "kind": "kind"}
_FALLBACK = re.compile(r'\|(?=(?:[^"]*"[^"]*")*[^"]*$)')  # a bar outside of quotes
_PERCENTILE = re.compile(r"[0-9]{1,3}(?:\.[0-9]{1,12})?")


def _parse_percentiles(value: Any) -> tuple[float, ...]:
    parts = [part.strip() for part in str(value).split(",")]
    percentiles = tuple(float(part) for part in parts if _PERCENTILE.fullmatch(part))
    if len(percentiles) != len(parts) or len(parts) > 10 or max(percentiles) > 100:
        raise ValueError("expected one to ten numbers from 0 to 100, separated by commas")
    return tuple(dict.fromkeys(percentiles))


def _parse_names(value: Any) -> dict[str, SpanField | Attribute]:
    """Parse names of span fields and attributes. The keys of the result are the names as the client wrote them."""
    names = dict.fromkeys(part.strip() for part in str(value).split(",") if part.strip())
    if len(names) > 5:
        raise ValueError("expected at most five names")
    return {name: parse_names(name)[0] for name in names}


def _parse_groups(value: Any) -> dict[str, list[SpanField | Attribute]]:
    """Parse names with their fallbacks, as in `service,a|b`. The keys of the result are the first names."""
    groups = [_parse_names(_FALLBACK.sub(",", part)) for part in str(value).split(",")]
    names = {next(iter(group)): list(group.values()) for group in groups if group}
    if len(names) > 5:
        raise ValueError("expected at most five names")
    return names


def _parse_numeric_names(value: Any) -> dict[str, SpanField | Attribute]:
    names = _parse_names(value)
    for text, name in names.items():
        if isinstance(name, SpanField) and name.name != "duration":
            raise ValueError(f"{text} is not a number; expected an attribute or duration")
    return names


class LatencyParameters(SpanParameters):
    step: Duration | None = Field(
        None,
        examples=["1m"],
        description=f"Length of a step. The default is a round duration that makes at most {DEFAULT_POINTS} points.",
    )
    percentiles: Annotated[
        tuple[float, ...],
        BeforeValidator(_parse_percentiles),
        WithJsonSchema({"type": "string", "examples": ["50,95,99.9"]}),
    ] = Field(
        "50,90,95,99",
        validate_default=True,
        description="Percentiles, separated by commas: one to ten numbers from 0 to 100.",
    )
    group_by: Annotated[
        dict[str, list[SpanField | Attribute]],
        BeforeValidator(_parse_groups),
        WithJsonSchema({"type": "string", "examples": ["service,kind"]}),
    ] = Field(
        "",
        validate_default=True,
        description="Group spans by up to five names, separated by commas: service, operation, kind, status or "
        "attributes. They are written as in a filter. Of `a|b`, the first that a span has counts, under the name a.",
    )
    sum: Annotated[
        dict[str, SpanField | Attribute],
        BeforeValidator(_parse_numeric_names),
        WithJsonSchema({"type": "string", "examples": ["gen_ai.usage.input_tokens"]}),
    ] = Field(
        "",
        validate_default=True,
        description="Add up this attribute as `sum` of each point, weighted for sampling, and sort series by it. Of up "
        "to five names, separated by commas, the first with a number counts. Spans without one are left out.",
    )
    by: Literal["span", "request"] = Field(
        "span",
        description="request: `operation`, `operations` and the group `operation` mean the names of requests, such as "
        "routes, and the default of `spans` is entry. Only rollups have these names, which excludes q, exact, sum, "
        "groups by attributes and steps below a minute.",
    )
    exact: Literal["true", "false"] = Field("false", description="true: compute exact percentiles, which is slower.")
    limit: int = Field(50, ge=1, le=1000, description="Maximum number of series. Those with most spans are returned.")
    total: Literal["false", "true"] = Field(
        "false", description="true: one step for the whole range, instead of `step`."
    )

    def align(self, step: int | None, min_step: int = SECOND_NS) -> tuple[TimeRange, int]:
        if self.total == "false":
            return super().align(step, min_step)
        if step is not None:
            raise invalid_parameter("step", "step cannot be combined with total=true")
        effective = self.range.align(min_step)
        return effective, effective.end - effective.start

    @property
    def reads_until(self) -> int | None:
        return None if self.q else self.range.end  # a filter can depend on other spans of a trace

    @property
    def entries_only(self) -> bool:
        """The name of a request does not select other spans, such as the inner one that it is named after."""
        return super().entries_only or (self.by == "request" and self.spans is None)

    @property
    def use_rollups(self) -> bool:
        """Whether the rollups have all requested dimensions and the requested time step."""
        has_dimensions = self.q is None and self.exact == "false" and self.group_by.keys() <= _ROLLUP_DIMENSIONS.keys()
        return has_dimensions and not self.sum and (self.step is None or self.step % MINUTE_NS == 0)


class Point(BaseModel):
    """Latency of one step. It also has a field for each percentile, such as p50 or p99.9, which is null if n is 0.

    With the parameter `sum`, it has the field `sum`.
    """

    model_config = ConfigDict(extra="allow", json_schema_extra={"additionalProperties": {"type": ["number", "null"]}})

    t: str = Field(description="Start of the step, nanoseconds since 1970.")
    n: int = Field(description="Number of stored durations. Those of streams do not count as the latency of requests.")
    requests: int = Field(description="Number of spans before sampling.")
    errors: int = Field(description="Number of failed spans.")
    client_errors: int | None = Field(description="Responses with a 4xx status. Null if computed from spans.")
    max: int | None = Field(description="The longest duration.")


class Series(BaseModel):
    """Latency of one group, with a point for each step."""

    group: dict[str, str] = Field(description="The value of each name in `group_by`.")
    n: int = Field(description="Number of stored spans.")
    points: list[Point] = Field(description="One for each step.")


class LatencyAnswer(BaseModel):
    """Percentiles of durations in nanoseconds. Series are sorted by their number of spans."""

    series: list[Series] = Field(description="One for each group.")
    step_ns: int = Field(description="Length of a step.")
    error: float = Field(description="Maximum relative error of the percentiles; 0 if computed from spans.")
    meta: Meta


def sketch_sql(parameters: LatencyParameters, quantiles: Sequence[float], red: str) -> str:
    """Build the SQL query that estimates latency percentiles from the rollups, with a row for each series.

    The column `steps` has a tuple (number, n, requests, errors, client errors, max, percentiles) for each step.

    red: subquery that selects rows of the rollup tables.
    """
    percentiles = sketch_percentiles_sql(
        quantiles, buckets="histogram", n="timed", smallest="smallest", largest="largest"
    )
    if parameters.by == "request":
        red = f"SELECT * EXCEPT (operation), request AS operation FROM ({red}\n        )"
    inner = f"""
    WITH {SKETCH_FUNCTIONS}
    SELECT keys, step, n, stored, requests, errors, client_errors, largest, {percentiles} AS percentiles
    FROM
    (
        SELECT
            {_array([f"{name}::String" for name in parameters.group_by])} AS keys,
            {ROLLUP_STEP} AS step,
            sum(r.timed_spans) AS n,
            sum(r.spans) AS stored,
            sum(r.timed_requests) AS timed,
            sum(r.requests) AS requests,
            sum(r.errors) AS errors,
            sum({CLIENT_ERRORS}) AS client_errors,
            least(min(duration_min), {MAX_DURATION})::UInt64 AS smallest,
            least(max(duration_max), {MAX_DURATION})::UInt64 AS largest,
            sumMap(buckets) AS histogram
        FROM ({red}
        ) AS r
        WHERE {parameters.rollup_condition}
        GROUP BY keys, step
    )"""
    return _group_by_series(inner)


def exact_sql(
    parameters: LatencyParameters,
    where: SpanFilter,
    quantiles: Sequence[float],
    bindings: Bindings,
    *,
    service: str = "service",
    is_timed: str = "true",
    is_sampled: bool = False,
) -> str:
    """Build the SQL query that computes exact latency percentiles from spans, with the same columns as `sketch_sql`.

    The values by which spans are grouped have the letter of their type as prefix.

    service, is_timed: SQL for the service of a span, and for whether its duration counts.
    is_sampled: whether some of the spans were sampled.
    """
    columns = _ROLLUP_DIMENSIONS | {"service": service}
    keys = [
        f"concat('s', {columns[name]}::String)"
        if name in columns
        # Numbers and booleans group with equal strings: only lists and maps keep their type.
        else f"replaceRegexpOne({first_value_of(alternatives, bindings, SPAN)}, '^[^ak]', 's')"
        for name, alternatives in parameters.group_by.items()
    ]
    condition, total = where.sql, ""
    if parameters.sum:
        numbers = ", ".join(number_of(name, bindings) for name in parameters.sum.values())
        total = f",\n        sum((coalesce({numbers}, nan) AS summand) * adjusted_count) AS total"
        condition = f"({condition}) AND isFinite(summand)"
    inner = f"""
    SELECT
        {_array(keys)} AS keys,
        {SPAN_STEP} AS step,
        countIf({is_timed}) AS n,
        count() AS stored,
        sum(adjusted_count) AS requests,
        sumIf(adjusted_count, {HAS_FAILED}) AS errors,
        0 AS client_errors,
        maxIf({_DURATION}, {is_timed})::UInt64 AS largest,
        {exact_percentiles_sql(quantiles, _DURATION, is_timed, is_weighted=is_sampled)} AS percentiles{total}
    FROM spans_v2
    WHERE {condition}
    GROUP BY keys, step"""
    return _group_by_series(inner, has_sum=bool(total))


async def latency(context: RequestContext, parameters: LatencyParameters) -> LatencyAnswer:
    if parameters.by == "request" and not parameters.use_rollups:
        raise invalid_parameter(
            "by", "by=request excludes q, exact, sum, groups by attributes and steps below a minute"
        )
    view = await parameters.read_view(context)
    uses_rollups = parameters.use_rollups and (parameters.by == "request" or parameters.has_rows(view))
    read = partial(_read_rollups if uses_rollups else _read_spans, context, parameters, view)
    result, _ = await run_both(read(), context.reader.freshness())  # `meta` needs the freshness
    if await context.recent_data.store(until=result.effective.end):  # the last step can end after the range
        result = await read()
    rows = result.rows[: parameters.limit]
    points = len(rows) * (result.effective.end - result.effective.start) // result.step
    if points > MAX_POINTS:
        raise query_too_large(
            f"the response has {points:,} points, but "
            f"at most {MAX_POINTS:,} are allowed: use a lower limit or a longer step"
        )
    return LatencyAnswer(
        series=await to_thread.run_sync(_build_series, rows, parameters, result, uses_rollups),
        step_ns=result.step,
        error=SKETCH_ERROR if uses_rollups else 0.0,
        meta=await context.reader.meta(truncated=len(result.rows) > len(rows), **result.meta),
    )


async def _read_rollups(context: RequestContext, parameters: LatencyParameters, view: RequestView) -> SpanSeries:
    if parameters.selects_whole_services and parameters.group_by.keys() <= {"service"}:
        effective, step = align_to_rollups(context, parameters, parameters.step)
        if step % HOUR_NS and (minutes := await _read_minutes(context, effective, view)):
            rows = await to_thread.run_sync(_add_up_series, minutes, parameters, effective, step)
            return SpanSeries(rows, effective, step, ["minute"])
    sql = partial(sketch_sql, parameters, _quantiles(parameters))
    return await read_rollups(context, parameters, view, parameters.step, sql, series=parameters.limit + 1)


async def _read_minutes(context: RequestContext, time_range: TimeRange, view: RequestView) -> ServiceMinutes | None:
    """Prefer the minutes of all services, whose entries in the cache also serve other services and the Overview."""
    minutes = await read_service_minutes(context, time_range, view.of_all_services())
    if minutes is None and view.service is not None:
        return await read_service_minutes(context, time_range, view)
    return minutes


def _add_up_series(
    minutes: ServiceMinutes, parameters: LatencyParameters, effective: TimeRange, step: int
) -> list[dict[str, Any]]:
    """Return the rows of `sketch_sql` from cached minutes."""
    is_selected = np.array([parameters.selects_service(name) for name in minutes.names])
    minutes = minutes[is_selected[minutes.counts.service] & (minutes.counts.spans > 0)]
    steps = (effective.end - effective.start) // step
    series = minutes.counts.service.astype(np.int64) * bool(parameters.group_by)
    cells, group = np.unique(series * steps + (minutes.starts - effective.start) // step, return_inverse=True)
    sums, sketches = minutes.add_up(group, len(cells))
    percentiles = np.round(sketches.quantiles(_quantiles(parameters))).astype(np.int64)
    columns = (
        cells // steps,
        cells % steps,
        sketches.n,
        sums["requests"],
        sums["errors"],
        sums["client_errors"],
        sketches.largest,
        percentiles,
    )
    stored = np.bincount(cells // steps, sums["spans"])
    points = defaultdict(list)
    for number, *point in zip(*(column.tolist() for column in columns), strict=True):
        points[number].append(point)
    rows: list[dict[str, Any]] = []
    for number, values in points.items():
        spans, requests = int(stored[number]), sum(point[2] for point in values)
        keys = [minutes.names[number]] if parameters.group_by else []
        rows.append({"keys": keys, "steps": values, "spans": spans, "requests": requests})
    return sorted(rows, key=lambda row: (-row["requests"], row["keys"]))[: parameters.limit + 1]


async def _read_spans(context: RequestContext, parameters: LatencyParameters, view: RequestView) -> SpanSeries:
    effective, step = parameters.align(parameters.step)
    where = await parameters.build_filter(context.reader, effective, view)
    is_sampled, bindings = await has_sampled_spans(context.reader, where), Bindings()
    sql = exact_sql(
        parameters,
        where,
        _quantiles(parameters),
        bindings,
        service=view.service_of_span,
        is_timed=parameters.is_timed(view),
        is_sampled=is_sampled,
    )
    rows = await context.reader.rows(
        sql, {**where.parameters, **bindings.parameters}, step=step, series=parameters.limit + 1
    )
    rows = [{**row, "keys": [shown_value(key) for key in row["keys"]]} for row in rows]
    return SpanSeries(rows, effective, step, ["raw"], context.spans_missing_before(effective.start))


def _quantiles(parameters: LatencyParameters) -> list[float]:
    return [percentile / 100 for percentile in parameters.percentiles]


def _array(expressions: Sequence[str]) -> str:
    return f"[{', '.join(expressions)}]::Array(String)"


def _group_by_series(inner: str, *, has_sum: bool = False) -> str:
    total = ", if(isFinite(total), total, NULL)" if has_sum else ""
    return f"""
SELECT
    keys,
    sum(stored) AS spans,
    sum(s.requests) AS requests,
    groupArray((step, n, s.requests, s.errors, s.client_errors, largest, percentiles{total})) AS steps
FROM ({inner}
) AS s
GROUP BY keys
ORDER BY {"sum(total)" if has_sum else "requests"} DESC, keys
LIMIT {{series:UInt32}}
"""


def _build_series(
    rows: Sequence[dict[str, Any]], parameters: LatencyParameters, result: SpanSeries, uses_rollups: bool
) -> list[Series]:
    names = [percentile_name(percentile) for percentile in parameters.percentiles]
    empty = (0, 0, 0, 0, None, [None] * len(names), 0)
    series = []
    for row in rows:
        steps = {number: values for number, *values in row["steps"]}
        points = []
        for number, start in enumerate(range(result.effective.start, result.effective.end, result.step)):
            n, requests, errors, client_errors, largest, percentiles, *total = steps.get(number, empty)
            if not n:  # also if the step has only streams
                largest, percentiles = None, [None] * len(names)
            by_name = dict(zip(names, percentiles, strict=True)) | ({"sum": total[0]} if parameters.sum else {})
            counts = {"n": n, "requests": round(requests), "errors": round(errors)}
            # Reading the status from the attributes of each span would slow down every filtered chart.
            client_errors = round(client_errors) if uses_rollups else None
            points.append(Point(t=str(start), client_errors=client_errors, max=largest, **counts, **by_name))
        group = dict(zip(parameters.group_by, row["keys"], strict=True))
        series.append(Series(group=group, n=row["spans"], points=points))
    return series
