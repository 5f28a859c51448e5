"""Handlers of Loki's API, which use the search and the counts of logs."""

from __future__ import annotations

import math
from collections.abc import Sequence
from typing import Any, Literal

import numpy as np
import orjson
from anyio import to_thread
from pydantic import BaseModel, Field
from spanhouse_runtime.units import SECOND_NS

from spanhouse_query.compat.loki.labels import Labels, label_of, record_labels
from spanhouse_query.compat.loki.logql import LogQuery, parse_logql
from spanhouse_query.compat.tempo.parameters import Step, WithinParameters
from spanhouse_query.filters import LOG
from spanhouse_query.filters.ast import Attribute, names_in
from spanhouse_query.filters.compile import Condition
from spanhouse_query.filters.log_filter import build_log_filter
from spanhouse_query.filters.values import Bindings
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.parameters import MAX_POINTS, Duration, Instant, Parameters
from spanhouse_query.http_api.problems import invalid_parameter
from spanhouse_query.logs.counts import counts_sql
from spanhouse_query.logs.records import RecordLimit, describe_records
from spanhouse_query.logs.windows import find_records
from spanhouse_query.store_access.time_range import MAX_STORED_TIME, TimeRange
from spanhouse_query.traces.resources import read_resources

_HEALTH_CHECK = "vector(1)+vector(1)"
_DEFAULT_POINTS = 250
_MAX_INTERVALS = 100_000
_MAX_SERIES = 500
_MAX_VALUES = 10_000
_QUERY = Field(description="LogQL.", examples=['sum by (level) (count_over_time({service_name="cart"}[5m]))'])


class LokiRange(WithinParameters):
    since: Duration = Field("1h", validate_default=True, description="Length of the range if there is no `start`.")

    @property
    def _length(self) -> int:
        return self.since


class LokiRangeParameters(LokiRange):
    query: str = _QUERY
    limit: RecordLimit = 100
    direction: Literal["backward", "forward", "BACKWARD", "FORWARD"] = Field(
        "backward", description="Whether the newest or the oldest records are returned."
    )
    step: Step | None = Field(None, description="Distance between counts: a duration, or seconds.")


class LokiInstantParameters(Parameters):
    query: str = _QUERY
    time: Instant = Field("now", validate_default=True, description="End of the counted period.")


class LokiLabelsParameters(LokiRange):
    query: str = Field("{}", description="Only of the records that this LogQL selects.")


class LokiValuesParameters(LokiLabelsParameters):
    name: str = Field(description="Name of the label.")


class LokiAnswer(BaseModel):
    """A response of Loki's API."""

    status: Literal["success"] = "success"
    data: dict[str, Any] | list[str] = Field(description="`resultType` and `result` of a query, or names or values.")
    warnings: list[str] = Field(default=[], description="Why the result is incomplete.")


async def loki_query_range(context: RequestContext, parameters: LokiRangeParameters) -> LokiAnswer:
    query, time_range = parse_logql(parameters.query), parameters.range
    if query.window is None:
        return await _list_records(context, query, parameters)
    step = parameters.step or max(1, (time_range.end - time_range.start) // _DEFAULT_POINTS // SECOND_NS) * SECOND_NS
    if (time_range.end - time_range.start) // step > MAX_POINTS:
        raise invalid_parameter("step", f"a query can have at most {MAX_POINTS:,} steps")
    series = await _count_records(context, query, query.window, range(time_range.start, time_range.end + 1, step))
    result = [{"metric": labels, "values": values} for labels, values in series]
    return LokiAnswer(data={"resultType": "matrix", "result": result}, warnings=_damage_warnings(context))


async def loki_query(context: RequestContext, parameters: LokiInstantParameters) -> LokiAnswer:
    time = min(parameters.time, MAX_STORED_TIME)
    if "".join(parameters.query.split()) == _HEALTH_CHECK:
        return LokiAnswer(data={"resultType": "vector", "result": [{"metric": {}, "value": [time / SECOND_NS, "2"]}]})
    query = parse_logql(parameters.query)
    if query.window is None:
        raise invalid_parameter("query", "a list of records needs a time range; send the query to query_range")
    series = await _count_records(context, query, query.window, range(time, time + 1, query.window))
    result = [{"metric": labels, "value": value} for labels, (value,) in series]
    return LokiAnswer(data={"resultType": "vector", "result": result}, warnings=_damage_warnings(context))


async def loki_labels(context: RequestContext, parameters: LokiLabelsParameters) -> LokiAnswer:
    """List the labels of resources, which identify the streams of Loki."""
    where, _ = await _select(context, parse_logql(parameters.query), parameters.range)
    rows = await context.reader.rows(f"SELECT DISTINCT resource_id FROM logs WHERE {where.sql}", where.parameters)
    resources = await read_resources(context, [row["resource_id"] for row in rows], LOG.resources)
    names = {label_of(key) for resource in resources.values() for key, _ in resource.attributes.pairs}
    return LokiAnswer(data=sorted(names | {"service_name"}) if rows else [])


async def loki_label_values(context: RequestContext, parameters: LokiValuesParameters) -> LokiAnswer:
    name, bind = parameters.name, Bindings()
    where, labels = await _select(context, parse_logql(parameters.query), parameters.range, name)
    sql = f"SELECT DISTINCT {labels.value_sql(name, bind)} AS value FROM logs WHERE {where.sql} LIMIT {_MAX_VALUES + 1}"
    rows = await context.reader.rows(sql, where.parameters | bind.parameters)
    values = sorted({labels.value(name, row["value"]) for row in rows[:_MAX_VALUES]} - {""})
    return LokiAnswer(data=values, warnings=[f"only {_MAX_VALUES:,} values are listed"] * (len(rows) > _MAX_VALUES))


async def _select(
    context: RequestContext, query: LogQuery, time_range: TimeRange, *other_labels: str
) -> tuple[Condition, Labels]:
    context.reader.time_range = time_range
    names = [name.key for name in names_in(query.condition) if isinstance(name, Attribute)]
    labels = await Labels.find(context.reader, time_range, [*names, *other_labels])
    return await build_log_filter(context.reader, time_range, labels.translate(query.condition)), labels


async def _list_records(context: RequestContext, query: LogQuery, parameters: LokiRangeParameters) -> LokiAnswer:
    where, _ = await _select(context, query, parameters.range)
    is_descending = parameters.direction.lower() == "backward"
    page = await find_records(context.reader, where, parameters.limit, is_descending=is_descending)
    streams: dict[tuple[tuple[str, str], ...], list[tuple[str, str]]] = {}
    logs = await describe_records(context, page.logs)
    for log, labels in zip(logs, await to_thread.run_sync(lambda: [*map(record_labels, logs)]), strict=True):
        streams.setdefault(tuple(labels.items()), []).append((log.time, log.body))
    result = [{"stream": dict(labels), "values": values} for labels, values in streams.items()]
    warnings = ["query_timeout ended the search before the end of the time range"] * page.is_late
    return LokiAnswer(data={"resultType": "streams", "result": result}, warnings=warnings + _damage_warnings(context))


def _damage_warnings(context: RequestContext) -> list[str]:
    return [damage.message] if (damage := context.reader.find_damage()) else []


async def _count_records(
    context: RequestContext, query: LogQuery, window: int, times: range
) -> Sequence[tuple[dict[str, str], list[tuple[float, str]]]]:
    """Return the labels of each group, and the times with records in the window that ends with them."""
    # Each window consists of whole intervals. It includes its end, but not its start.
    interval, start = math.gcd(times.step, window), times[0] - window + 1
    if start < 0 or (times[-1] - start) // interval > _MAX_INTERVALS:
        raise invalid_parameter("query", "the range in brackets is too long, or should be a multiple of the step")
    where, labels = await _select(context, query, TimeRange(start, times[-1] + 1), *query.by)
    bind = Bindings()
    values = f"toJSONString([{', '.join(labels.value_sql(label, bind) for label in query.by)}])"
    sql = counts_sql(where.sql, values, reads_minutes=False)
    rows = (await context.reader.rows(sql, where.parameters | bind.parameters, step=interval, limit=_MAX_SERIES + 2))[
        1:
    ]
    if len(rows) > _MAX_SERIES:
        raise invalid_parameter("query", f"the result has more than {_MAX_SERIES} series; group by other labels")
    first_intervals = np.arange(len(times)) * (times.step // interval)
    groups: dict[tuple[str, ...], Any] = {}
    for row in rows:
        intervals, totals = row["steps"][0], np.cumsum([0, *row["steps"][1]])
        first, end = (np.searchsorted(intervals, first_intervals + offset) for offset in (0, window // interval))
        key = tuple(map(labels.value, query.by, orjson.loads(row["value"])))  # the same for 1 and "1"
        groups[key] = groups.get(key, 0) + totals[end] - totals[first]
    return [
        (
            {label: value for label, value in zip(query.by, key, strict=True) if value},
            [(times[index] / SECOND_NS, str(counts[index])) for index in np.flatnonzero(counts)],
        )
        for key, counts in groups.items()
        if counts.any()
    ]
