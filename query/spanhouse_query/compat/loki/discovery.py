"""Handlers of Loki's API that list streams, labels and their values."""

from collections.abc import Callable
from typing import Any

from spanhouse_runtime.units import MINUTE_NS

from spanhouse_query.compat.loki.labels import stream_labels, without_empty
from spanhouse_query.compat.loki.metadata import STREAM_ATTRIBUTES
from spanhouse_query.compat.loki.parameters import (
    LokiAnswer,
    LokiLabelsParameters,
    LokiRange,
    LokiSeriesParameters,
    LokiValuesParameters,
)
from spanhouse_query.compat.loki.pipeline import Pipeline
from spanhouse_query.compat.loki.streams import records_within
from spanhouse_query.compat.loki.syntax import LogQuery
from spanhouse_query.compat.loki.translation import parse_logql
from spanhouse_query.filters import LOG
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.metrics.promql import BadExpression
from spanhouse_query.metrics.series import identity
from spanhouse_query.store_access.compute_budget import stops_at_deadline
from spanhouse_query.store_access.time_range import TimeRange
from spanhouse_query.traces.resources import read_resources

_MAX_VALUES = 10_000
_AROUND_INSTANT = 5 * MINUTE_NS


async def loki_labels(context: RequestContext, parameters: LokiLabelsParameters) -> LokiAnswer:
    streams = await read_stream_labels(context, parameters.query, parameters)
    return LokiAnswer(data=sorted({name for labels in streams for name in labels}))


async def loki_label(context: RequestContext, parameters: LokiLabelsParameters) -> LokiAnswer:
    return await loki_labels(context, parameters)


async def loki_series(context: RequestContext, parameters: LokiSeriesParameters) -> LokiAnswer:
    streams = {
        identity(labels) for text in parameters.match for labels in await read_stream_labels(context, text, parameters)
    }
    return LokiAnswer(data=[dict(labels) for labels in sorted(streams)])


async def loki_label_values(context: RequestContext, parameters: LokiValuesParameters) -> LokiAnswer:
    values = await _read_distinct(
        context,
        parameters.query,
        parameters,
        lambda pipeline: pipeline.value(parameters.name),
        f"LIMIT {_MAX_VALUES + 2}",
    )
    values = sorted(filter(None, values))
    if len(values) > _MAX_VALUES:
        return LokiAnswer(data=values[:_MAX_VALUES], warnings=[f"only {_MAX_VALUES:,} values are listed"])
    return LokiAnswer(data=values)


async def read_stream_labels(context: RequestContext, text: str, parameters: LokiRange) -> list[dict[str, str]]:
    rows = await _read_distinct(context, text, parameters, _stream_sql)
    resources = await read_resources(context, {int(row[0]) for row in rows}, LOG.resources)
    streams = []
    for resource_id, *values in rows:
        if (resource := resources[int(resource_id)]).service:
            of_records = dict(zip(STREAM_ATTRIBUTES, values, strict=True))
            streams.append(without_empty(of_records | stream_labels(resource)))
    return streams


def _stream_sql(pipeline: Pipeline) -> str:
    return f"[toString(resource_id), {', '.join(map(pipeline.stored.metadata, STREAM_ATTRIBUTES))}]"


@stops_at_deadline
async def _read_distinct(
    context: RequestContext, text: str, parameters: LokiRange, output: Callable[[Pipeline], str], limit: str = ""
) -> list[Any]:
    """Return the values of the SQL from `output` for the records that a query selects."""
    reader, query, time_range = context.reader, parse_logql(text), parameters.range
    if not isinstance(query, LogQuery):
        raise BadExpression('expected a selector such as {app="shop"}')
    if time_range.start == time_range.end:  # as for Grafana's "Show context"
        time_range = TimeRange(max(0, time_range.start - _AROUND_INSTANT), time_range.end + _AROUND_INSTANT)
    within = await records_within(reader, query, time_range)
    pipeline, value = await Pipeline.prepare(reader, query, within, output)
    value = pipeline.statement.resolve(value)
    where = await pipeline.statement.where(reader, value)
    rows = await reader.rows(f"SELECT DISTINCT {value} AS value FROM logs WHERE {where.sql} {limit}", where.parameters)
    return [row["value"] for row in rows]
