"""Explanation of an empty result by a label that the records lack."""

import json
from collections.abc import Iterable, Iterator
from contextlib import suppress
from dataclasses import replace

import anyio
from spanhouse_storage import StoreError

from spanhouse_query.compat.loki import syntax
from spanhouse_query.compat.loki.conditions import matches
from spanhouse_query.compat.loki.labels import SERVICE
from spanhouse_query.compat.loki.pipeline import ERROR, Pipeline
from spanhouse_query.compat.loki.streams import read_streams, records_within
from spanhouse_query.compat.loki.syntax import LogQuery
from spanhouse_query.filters.similar_names import find_similar_names
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.metrics.promql import BadExpression
from spanhouse_query.metrics.series import Matcher
from spanhouse_query.store_access.compute_budget import ComputationTooLarge
from spanhouse_query.store_access.time_range import TimeRange

_MAX_SECONDS = 2
_SAMPLE_RECORDS = 100


async def explain_empty_result(context: RequestContext, queries: Iterable[LogQuery]) -> list[str]:
    """Return a warning about the first label that is missing in the reader's time range, if one is found in time."""
    with anyio.move_on_after(_MAX_SECONDS), suppress(StoreError, BadExpression, ComputationTooLarge):
        for query in queries:
            is_selected = await has_records(context, LogQuery(query.selector))
            if warning := await (_explain_stages if is_selected else _explain_selector)(context, query):
                return [f"LogQL warning: {warning}"]
    return []


async def _explain_selector(context: RequestContext, query: LogQuery) -> str:
    for matcher in query.selector:
        if matcher.name == SERVICE or matches(matcher, ""):
            continue
        as_service = LogQuery((Matcher(SERVICE, "=", matcher.value),))
        if await has_records(context, as_service) and not await has_records(context, LogQuery((matcher,))):
            value = json.dumps(matcher.value, ensure_ascii=False)
            return f"no record in the time range has {matcher.name}={value}; for the service, write {SERVICE}={value}"
        if problem := await _describe_missing(context, LogQuery(()), matcher.name):
            return f"no record in the time range has {problem}"
    return ""


async def _explain_stages(context: RequestContext, query: LogQuery) -> str:
    unfiltered = LogQuery(query.selector)
    for stage in query.stages:
        for name in required_labels(stage):
            if problem := await _describe_missing(context, unfiltered, name):
                return f"no selected record has {problem}"
        if not isinstance(stage, syntax.LabelFilter | syntax.LineFilter | syntax.Unwrap):
            unfiltered = replace(unfiltered, stages=(*unfiltered.stages, stage))
    return ""


def required_labels(stage: syntax.Stage) -> Iterator[str]:
    match stage:
        case syntax.Connective(operands=operands):
            for operand in operands:
                yield from required_labels(operand)
        case syntax.Comparison() | syntax.IpFilter() | syntax.Unwrap():
            yield stage.name
        case Matcher() if stage.name != ERROR and not matches(stage, ""):
            yield stage.name


async def _describe_missing(context: RequestContext, query: LogQuery, name: str) -> str:
    """Return the words for a label that a query's records lack, or nothing if one has it or there are none."""
    if await has_records(context, replace(query, stages=(*query.stages, Matcher(name, "!=", "")))):
        return ""
    streams, _ = await read_streams(context, query, context.reader.time_range, _SAMPLE_RECORDS, is_descending=True)
    samples = [stream["stream"] for stream in streams]
    text = f"the label {name}"
    if similar := find_similar_names(name, sorted({label for labels in samples for label in labels})):
        text += f"; similar names: {', '.join(similar)}"
    if all(labels.get(ERROR) == "JSONParserErr" for labels in samples):
        text += "; the latest lines are not JSON"
    return text if samples else ""


async def has_records(context: RequestContext, query: LogQuery, time_range: TimeRange | None = None) -> bool:
    reader = context.reader
    within = await records_within(reader, query, time_range or reader.time_range)
    pipeline, _ = await Pipeline.prepare(reader, query, within, lambda _: None)
    where = await pipeline.statement.where(reader)
    return bool(await reader.rows(f"SELECT 1 AS present FROM logs WHERE {where.sql} LIMIT 1", where.parameters))
