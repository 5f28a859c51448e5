"""Endpoint that groups spans or log records by fields and attributes, and computes measures of the groups."""

from __future__ import annotations

import math
from dataclasses import replace
from typing import Any

from anyio import to_thread
from spanhouse_access.roles import Action

from spanhouse_query.analyze.groups import identify_groups
from spanhouse_query.analyze.hints import explain_names
from spanhouse_query.analyze.models import AnalysisMeasure, AnalysisRow, AnalyzeAnswer, AnalyzeParameters
from spanhouse_query.analyze.names import COUNTS, Measure, parse_groups, parse_measure
from spanhouse_query.analyze.periods import Analysis, Period, Result
from spanhouse_query.analyze.statements import ALL
from spanhouse_query.filters import LOG, SPAN
from spanhouse_query.filters.condition import report_readings
from spanhouse_query.filters.grammar import read_search
from spanhouse_query.filters.search import Search
from spanhouse_query.filters.trace_grammar import read_traces
from spanhouse_query.http_api.endpoint import Endpoint, RequestContext
from spanhouse_query.http_api.parameters import align_to_step
from spanhouse_query.http_api.problems import invalid_parameter, query_too_large
from spanhouse_query.logs.selection import log_meta
from spanhouse_query.store_access.reader import Meta, format_range, summarize_sampling
from spanhouse_query.traces.empty_results import explain_result

_MAX_VALUES = 500_000
_NO_GROUP: dict[str, Any] = {"keys": [], "literals": [], "q": None, "traces": None}
_FOREIGN_PARAMETERS = {"spans": ("traces",), "logs": ("operation", "kind", "spans", "checks")}


async def analyze(context: RequestContext, parameters: AnalyzeParameters) -> AnalyzeAnswer:
    analysis, period = prepare_analysis(context, parameters), _find_period(parameters)
    earliest = period.previous() if parameters.compare == "true" else period
    analysis = await analysis.with_units(replace(period.time_range, start=earliest.time_range.start))
    current, previous = await analysis.read(period), None
    places = range(min(current.groups, parameters.limit))
    if parameters.compare == "true":
        previous = await analysis.read(period.previous(), [int(current.cells[place, ALL]["hash"]) for place in places])
    results = [current, previous] if previous else [current]
    has_other = bool(analysis.groups) and any((parameters.limit, ALL) in result.cells for result in results)
    row_places = [*(places if analysis.groups else ()), *[parameters.limit] * has_other, ALL]
    identities = await identify_groups(analysis, current, places)
    rows = await to_thread.run_sync(
        lambda: {
            place: _describe(analysis, place, identities.get(place, _NO_GROUP), current, previous)
            for place in row_places
        }
    )
    search = analysis.search or Search("", analysis.subject)
    await explain_result(
        context.reader, search, period.time_range, service=parameters.service, is_empty=not current.cells
    )
    await explain_names(analysis, current)
    return AnalyzeAnswer(
        group_by=[name.text for name in analysis.groups],
        measures=[_describe_measure(measure, results) for measure in analysis.measures[:-1]],
        step_ns=period.steps.step if period.steps else None,
        times=list(map(str, period.steps)),
        total=rows.pop(ALL),
        other=rows.pop(parameters.limit, None),
        other_groups=current.groups - len(places),
        groups=list(rows.values()),
        previous_range=format_range(previous.period.time_range) if previous else None,
        meta=await _meta(context, analysis, current, earliest),
    )


def prepare_analysis(context: RequestContext, parameters: AnalyzeParameters) -> Analysis:
    for name in _FOREIGN_PARAMETERS[parameters.signal]:
        if getattr(parameters, name) != AnalyzeParameters.model_fields[name].default:
            raise invalid_parameter(name, f"{name} does not apply to signal={parameters.signal}")
    subject, search = LOG if parameters.signal == "logs" else SPAN, None
    if parameters.q and parameters.q.strip():
        search = read_search(parameters.q, LOG) if subject is LOG else read_traces(parameters.q)
        report_readings(context.reader, search)
    measures = [parse_measure(text, subject) for text in parameters.measure]
    meanings = [replace(measure, text="") for measure in measures]
    sort = replace(parse_measure(parameters.sort, subject, "sort"), text="") if parameters.sort else meanings[0]
    if sort not in meanings:
        raise invalid_parameter("sort", f"sort must be one of the measures: {', '.join(parameters.measure)}")
    groups = parse_groups(parameters.group_by, subject)
    measures.append(Measure("count", "count"))  # for `meta.sampling`
    return Analysis(context.reader, parameters, subject, search, groups, measures, meanings.index(sort))


def _find_period(parameters: AnalyzeParameters) -> Period:
    if parameters.series == "false" and parameters.step is None:
        return Period(parameters.range, range(0))
    aligned, step = align_to_step(parameters.range, parameters.step)
    steps = range(aligned.start, aligned.end, step)
    if (
        values := len(steps) * len(parameters.measure) * (parameters.limit if parameters.group_by else 1)
    ) > _MAX_VALUES:
        raise query_too_large(
            f"the response can have {values:,} values, but at most {_MAX_VALUES:,} are allowed: "
            "use a lower limit or a longer step"
        )
    return Period(parameters.range, steps)


def _describe_measure(measure: Measure, results: list[Result]) -> AnalysisMeasure:
    is_estimate = any(result.is_sampled or result.estimates(measure) for result in results)
    return AnalysisMeasure(name=measure.text, unit=measure.unit, is_estimate=is_estimate)


def _describe(
    analysis: Analysis, place: int, identity: dict[str, Any], current: Result, previous: Result | None
) -> AnalysisRow:
    cell, measures = current.cells.get((place, ALL)), analysis.measures[:-1]

    def values(result: Result, step: int) -> list[float | None]:
        return [measure_value(result, place, step, number, measure) for number, measure in enumerate(measures)]

    def series(result: Result) -> list[list[float | None]] | None:
        by_step = [values(result, step) for step in range(len(result.period.steps))]
        return list(map(list, zip(*by_step, strict=True))) or None

    return AnalysisRow(
        **identity,
        n=cell["n"] if cell else 0,
        values=values(current, ALL),
        series=series(current),
        previous=values(previous, ALL) if previous else None,
        previous_series=series(previous) if previous else None,
    )


def measure_value(result: Result, place: int, step: int, number: int, measure: Measure) -> float | None:
    cell = result.cells.get((place, step))
    value: float | None = cell["measures"][number] if cell else None
    if value is None or not math.isfinite(value):
        return 0 if measure.function in COUNTS or (measure.function == "sum" and not cell) else None
    return value / result.period.seconds(step) if measure.function == "rate" else value


async def _meta(context: RequestContext, analysis: Analysis, current: Result, earliest: Period) -> Meta:
    is_cut, start = current.groups > analysis.parameters.limit, earliest.time_range
    if analysis.subject is LOG:
        return await log_meta(context, start, truncated=is_cut)
    total = current.cells.get((ALL, ALL))
    return await context.reader.meta(
        truncated=is_cut,
        tiers=["raw"],
        kept_from=context.spans_missing_before(start.start),
        sampling=summarize_sampling(int(total["n"]), total["measures"][-1]) if total else None,
    )


ENDPOINTS = [
    Endpoint(
        "GET /analyze",
        analyze,
        "Counts, error ratios, percentiles and other measures of spans or log records, by any fields and attributes",
        Action.READ,
        signals=("traces",),
    )
]
