"""Warnings about queries that find less under Loki's rules than people expect.

`guess_pitfalls` reads only the query. `find_pitfalls` warns only if the records show that a query misses something.
"""

import json
import re
from collections import defaultdict
from collections.abc import AsyncIterator, Iterable, Iterator
from contextlib import suppress
from dataclasses import replace
from typing import Any

import anyio
import promql_parser as nodes
from spanhouse_storage import StoreError

from spanhouse_query.compat.loki import syntax
from spanhouse_query.compat.loki.conditions import matches
from spanhouse_query.compat.loki.empty_results import has_records, required_labels
from spanhouse_query.compat.loki.labels import LEVEL_LABELS
from spanhouse_query.compat.loki.pairs import EXTRACTED
from spanhouse_query.compat.loki.pipeline import Pipeline
from spanhouse_query.compat.loki.ranges import aggregation_of
from spanhouse_query.compat.loki.streams import records_within
from spanhouse_query.compat.loki.syntax import LogQuery
from spanhouse_query.compat.loki.translation import LogRange
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.metrics.promql import BadExpression
from spanhouse_query.metrics.promql.parser import selector_of, selectors_in, walk
from spanhouse_query.metrics.series import Matcher
from spanhouse_query.store_access.compute_budget import ComputationTooLarge

_MAX_SECONDS = 2
_SAMPLE_RECORDS = 1000
_MAX_NAMES = 3
_JSON_SEPARATOR = re.compile(r'(?<="): ?|, ?(?=")')

type _Condition = Matcher | syntax.LineFilter


def guess_pitfalls(tree: nodes.Expr) -> list[str]:
    """Return warnings about a metric query that depend on no records."""
    warnings = [_describe_division(log_range, "such as trace_id") for log_range in _ungrouped_ranges(tree)]
    conditions = (condition for query in log_queries(tree) for condition in _positive_conditions(query))
    warnings += map(_describe_level, _level_matchers(conditions))
    return list(dict.fromkeys(warnings))


async def find_pitfalls(context: RequestContext, tree: LogQuery | nodes.Expr) -> list[str]:
    """Return the warnings about a query in the reader's time range that are found in time."""
    warnings: dict[str, None] = {}
    with anyio.move_on_after(_MAX_SECONDS), suppress(StoreError, BadExpression, ComputationTooLarge):
        async for warning in search_pitfalls(context, tree):
            warnings[warning] = None
    return list(warnings)


async def search_pitfalls(context: RequestContext, tree: LogQuery | nodes.Expr) -> AsyncIterator[str]:
    """Yield the warnings of `find_pitfalls` without a time limit. Raises StoreError and BadExpression."""
    for log_range in () if isinstance(tree, LogQuery) else _ungrouped_ranges(tree):
        if names := await _find_dividing_metadata(context, log_range):
            yield _describe_division(log_range, f"({', '.join(names[:_MAX_NAMES])})")
    for query in log_queries(tree):
        async for warning in _find_missed_records(context, query):
            yield warning


def log_queries(tree: LogQuery | nodes.Expr) -> list[LogQuery]:
    if isinstance(tree, LogQuery):
        return [tree]
    return list(dict.fromkeys(LogRange.of(selector).call.logs for selector in selectors_in(tree)))


def _ungrouped_ranges(tree: nodes.Expr) -> Iterator[LogRange]:
    """Yield the range functions whose result depends on how metadata divides their records into series."""
    previous = None  # `walk` yields an operand directly after its aggregation
    for node in walk(tree):
        if isinstance(node, nodes.VectorSelector):
            log_range = LogRange.of(selector_of(node))
            call = _with_grouping(log_range.call, previous)
            has_keep = any(isinstance(stage, syntax.Keep) for stage in call.logs.stages)
            if call.by is None and call.function != "absent_over_time" and not has_keep:
                yield replace(log_range, call=call)
        if not isinstance(node, nodes.ParenExpr):
            previous = node


def _with_grouping(call: syntax.RangeCall, outer: nodes.Expr | None) -> syntax.RangeCall:
    """Add the grouping of an aggregation around a call, if it joins series as the call would."""
    if not isinstance(outer, nodes.AggregateExpr) or str(outer.op) != aggregation_of(call):
        return call
    if outer.modifier is not None and outer.modifier.type == nodes.AggModifierType.Without:
        return replace(call, without=(*call.without, *outer.modifier.labels))
    return replace(call, by=())


async def _find_dividing_metadata(context: RequestContext, log_range: LogRange) -> list[str]:
    """Return the metadata that the query does not name, and in which a sample of the records of a stream differs."""
    reader, call = context.reader, log_range.call
    within = await records_within(reader, call.logs, reader.time_range)
    pipeline, _ = await Pipeline.prepare(reader, call.logs, within, lambda _: None)
    pairs_sql = pipeline.stored.metadata_pairs()
    where = await pipeline.statement.where(reader)
    sql = f"SELECT resource_id, {pairs_sql} FROM logs WHERE {where.sql} LIMIT {_SAMPLE_RECORDS}"
    streams: defaultdict[int, list[set[tuple[str, str]]]] = defaultdict(list)
    for resource_id, pairs in map(json.loads, await reader.json_lines(sql, **where.parameters)):
        streams[resource_id].append({(name, text) for name, text in pairs if text})
    differing = {name for first, *others in streams.values() for other in others for name, _ in first ^ other}
    named = {*call.without, *log_range.labels, *pipeline.assigned, *(matcher.name for matcher in call.logs.selector)}
    named |= {stage.name for stage in call.logs.stages if isinstance(stage, syntax.Unwrap)}
    return sorted(differing - named)


def _describe_division(log_range: LogRange, metadata: str) -> str:
    call = log_range.call
    aggregation = aggregation_of(call)
    remedy = f"put {aggregation} by (…) around it" if aggregation else "add by (…) after it"
    return f"{call.function} has a series for each value of metadata {metadata}; to join them, {remedy}"


async def _find_missed_records(context: RequestContext, query: LogQuery) -> AsyncIterator[str]:
    conditions = list(_positive_conditions(query))
    for matcher in _level_matchers(conditions):
        if await _misses_levels(context, query, matcher):
            yield _describe_level(matcher)
    variants = [variant for condition in conditions for variant in _list_variants(query, condition)]
    has_parser = any(isinstance(stage, syntax.Parser) for stage in query.stages)
    if not (variants or has_parser) or await has_records(context, query):
        return
    for variant, warning in variants:
        if await has_records(context, variant):
            yield warning
    if has_parser and (name := await _find_unparsed_label(context, query)):
        yield f"{name} is in the lines, but no parser before its filter extracts it; put | json or | logfmt first"


def _positive_conditions(query: LogQuery) -> Iterator[_Condition]:
    """Yield the conditions that a record can only meet by having some text."""
    stack: list[syntax.Stage] = [*query.selector, *query.stages]
    while stack:
        match stage := stack.pop():
            case syntax.Connective(operands=operands):
                stack += operands
            case Matcher(operator="=" | "=~") if not matches(stage, ""):
                yield stage
            case syntax.LineFilter(is_negated=False):
                yield stage


def _level_matchers(conditions: Iterable[_Condition]) -> list[Matcher]:
    return [condition for condition in conditions if isinstance(condition, Matcher) and condition.name == "level"]


async def _misses_levels(context: RequestContext, query: LogQuery, matcher: Matcher) -> bool:
    negated = replace(matcher, operator="!~" if matcher.operator == "=~" else "!=")
    spellings = syntax.Connective(
        "OR", tuple(replace(matcher, name=name) for name in ("detected_level", "severity_text"))
    )
    return await has_records(context, _substitute(query, matcher, syntax.Connective("AND", (negated, spellings))))


def _describe_level(matcher: Matcher) -> str:
    condition = f"level{matcher.operator}{json.dumps(matcher.value, ensure_ascii=False)}"
    return f"{condition} misses records that spell their level differently; detected_level has one spelling for all"


def _list_variants(query: LogQuery, condition: _Condition) -> Iterator[tuple[LogQuery, str]]:
    """Yield what a condition may be meant to be, and the warning for the case that only this finds records."""
    if isinstance(condition, Matcher):
        has_parser = any(isinstance(stage, syntax.Parser) for stage in query.stages)
        if has_parser and condition not in query.selector and condition.name not in LEVEL_LABELS:
            name = condition.name + EXTRACTED
            warning = f"the stream or the metadata has the label {condition.name}; that of the line is {name}"
            yield _substitute(query, condition, replace(condition, name=name)), warning
        return
    texts = [text for text in condition.alternatives if isinstance(text, str)]
    if condition.is_regex and any("." in text for text in texts):
        multiline = replace(condition, alternatives=tuple(f"(?s){text}" for text in texts))
        yield _substitute(query, condition, multiline), "a dot matches a line break only after (?s) in a line filter"
    if any(map(_JSON_SEPARATOR.search, texts)):
        spaced = [_JSON_SEPARATOR.sub(lambda match: f"{match[0][0]} ", text) for text in texts]
        compact = [_JSON_SEPARATOR.sub(lambda match: match[0][0], text) for text in texts]
        variant = _substitute(query, condition, replace(condition, alternatives=(*spaced, *compact)))
        yield variant, "the lines of JSON have other spaces after : or , than the line filter"


def _substitute(query: LogQuery, old: _Condition, new: syntax.LabelFilter | syntax.LineFilter) -> LogQuery:
    """Replace a condition. One of the selector becomes the first stage."""

    def visit(stage: Any) -> Any:
        if isinstance(stage, syntax.Connective):
            return replace(stage, operands=tuple(map(visit, stage.operands)))
        return new if stage == old else stage

    stages = tuple(map(visit, query.stages))
    if old in query.selector:
        return LogQuery(tuple(matcher for matcher in query.selector if matcher != old), (new, *stages))
    return LogQuery(query.selector, stages)


async def _find_unparsed_label(context: RequestContext, query: LogQuery) -> str | None:
    """Return a label that a filter needs, and that the records have only in a query without any parser."""
    parser = next(stage for stage in query.stages if isinstance(stage, syntax.Parser))
    earlier: list[syntax.Stage] = []
    for stage in query.stages:
        for name in required_labels(stage):
            is_present = Matcher(name, "!=", "")
            if await has_records(context, LogQuery(query.selector, (*earlier, is_present, parser))):
                continue
            if await has_records(context, LogQuery(query.selector, (is_present,))):
                return name
        if not isinstance(stage, syntax.LabelFilter | syntax.LineFilter | syntax.Unwrap):
            earlier.append(stage)
    return None
