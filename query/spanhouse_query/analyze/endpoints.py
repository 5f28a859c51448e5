"""Endpoint that groups spans or log records by fields and attributes, and computes measures of the groups.

For example, `group_by=service&measure=p99(duration)&limit=10` returns a row for each of the first ten services, one for
all other services together, and one for the total. On request, each row also has a time series, and the values of the
previous period. This module checks the parameters and builds the response; `Analysis.read` runs the queries.

Its result is a table of cells with the key (place, step), in which cells without data are missing:

    place   the rank of a group, from 0; `limit` for the other groups together; `ALL` for the total
    step    the index of a step of the time series; `ALL` for the whole period
"""

import math
from collections.abc import Sequence
from dataclasses import replace
from typing import Any

from anyio import to_thread
from spanhouse_access.roles import Action

from spanhouse_query.analyze.groups import identify_groups
from spanhouse_query.analyze.hints import explain_names
from spanhouse_query.analyze.models import AnalysisMeasure, AnalysisRow, AnalyzeAnswer, AnalyzeParameters
from spanhouse_query.analyze.names import COUNTS, Measure, parse_groups, parse_measure, parse_person
from spanhouse_query.analyze.periods import Analysis, Period, Result
from spanhouse_query.analyze.statements import ALL
from spanhouse_query.filters import LOG, SPAN, Subject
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
_INAPPLICABLE_PARAMETERS = {"spans": ("traces",), "logs": ("operation", "kind", "spans", "checks")}


async def analyze(context: RequestContext, parameters: AnalyzeParameters) -> AnalyzeAnswer:
    analysis = prepare_analysis(context, parameters)
    period = _find_period(parameters)
    if period.steps and await analysis.plan_runs(period.time_range):
        context.reader.warn("The bytes come from a sample, which is too coarse for a chart. A shorter range has one.")
        period = Period(period.time_range, range(0))
    compares = parameters.compare == "true"
    earliest = period.previous() if compares else period
    analysis = await analysis.with_units(replace(period.time_range, start=earliest.time_range.start))

    current = await analysis.read(period)
    places = range(min(current.groups, parameters.limit))
    results = [current]
    previous = None
    if compares:
        # The previous period must have the same groups at the same places, whatever their rank was then.
        group_hashes = [int(current.cells[place, ALL]["hash"]) for place in places]
        previous = await analysis.read(period.previous(), group_hashes)
        results.append(previous)

    identities = await identify_groups(analysis, current, places)

    def describe_rows() -> dict[int, AnalysisRow]:
        return {
            place: _describe_row(analysis, place, identities.get(place, _NO_GROUP), current, previous)
            for place in _list_row_places(analysis, places, results)
        }

    rows = await to_thread.run_sync(describe_rows)

    # These add hints about mistyped names to the metadata.
    search = analysis.search or Search("", analysis.subject)
    is_empty = not current.cells and not current.withholds
    await explain_result(context.reader, search, period.time_range, service=parameters.service, is_empty=is_empty)
    await explain_names(analysis, current)
    return AnalyzeAnswer(
        group_by=[name.text for name in analysis.groups],
        measures=[_describe_measure(measure, results) for measure in _requested_measures(analysis)],
        step_ns=period.steps.step if period.steps else None,
        times=list(map(str, period.steps)),
        total=rows.pop(ALL),
        other=rows.pop(parameters.limit, None),
        other_groups=current.groups - len(places),
        groups=list(rows.values()),
        previous_range=format_range(previous.period.time_range) if previous else None,
        min_people=parameters.min_people if analysis.person else None,
        meta=await _meta(context, analysis, current, earliest),
    )


def prepare_analysis(context: RequestContext, parameters: AnalyzeParameters) -> Analysis:
    """Parse the filter, the measures and the groups of a request. Raises Problem or FilterError."""
    for name in _INAPPLICABLE_PARAMETERS[parameters.signal]:
        if getattr(parameters, name) != AnalyzeParameters.model_fields[name].default:
            raise invalid_parameter(name, f"{name} does not apply to signal={parameters.signal}")
    subject = LOG if parameters.signal == "logs" else SPAN
    search = None
    if parameters.q and parameters.q.strip():
        search = read_search(parameters.q, LOG) if subject is LOG else read_traces(parameters.q)
        report_readings(context.reader, search)
    measures = [parse_measure(text, subject) for text in parameters.measure]
    sort_index = _find_sort_index(parameters, measures, subject)
    groups = parse_groups(parameters.group_by, subject)
    measures.append(Measure("count", "count"))  # for `meta.sampling`
    person = parse_person(parameters.person, subject) if parameters.person else None
    if not person and "min_people" in parameters.model_fields_set:
        raise invalid_parameter("min_people", "min_people needs person, the attribute that identifies a person")
    if person and any(name.is_key for name in groups):
        raise invalid_parameter("person", "person cannot be combined with attribute_key, whose groups overlap")
    return Analysis(context.reader, parameters, subject, search, groups, measures, sort_index, person)


def _requested_measures(analysis: Analysis) -> Sequence[Measure]:
    """Return the measures without the count that `prepare_analysis` appends."""
    return analysis.measures[:-1]


def _find_sort_index(parameters: AnalyzeParameters, measures: list[Measure], subject: Subject) -> int:
    """Return the index of the measure that ranks the groups. Its spelling may differ, as in `median` and `p50`."""
    if not parameters.sort:
        return 0
    sort = parse_measure(parameters.sort, subject, "sort")
    for index, measure in enumerate(measures):
        if replace(measure, text=sort.text) == sort:
            return index
    raise invalid_parameter("sort", f"sort must be one of the measures: {', '.join(parameters.measure)}")


def _find_period(parameters: AnalyzeParameters) -> Period:
    """Return the time range, with steps if the request asks for series. Raises Problem if these are too large."""
    if parameters.series == "false" and parameters.step is None:
        return Period(parameters.range, range(0))
    aligned, step = align_to_step(parameters.range, parameters.step)
    steps = range(aligned.start, aligned.end, step)
    max_groups = parameters.limit if parameters.group_by else 1
    values = len(steps) * len(parameters.measure) * max_groups
    if values > _MAX_VALUES:
        raise query_too_large(
            f"the response can have {values:,} values, but at most {_MAX_VALUES:,} are allowed: "
            "use a lower limit or a longer step"
        )
    return Period(parameters.range, steps)


def _describe_measure(measure: Measure, results: list[Result]) -> AnalysisMeasure:
    is_estimate = any(result.is_sampled or result.estimates(measure) for result in results)
    return AnalysisMeasure(name=measure.text, unit=measure.unit, is_estimate=is_estimate)


def _list_row_places(analysis: Analysis, group_places: range, results: list[Result]) -> list[int]:
    """Return the places that get a row: the groups, the other groups if either period has any, and the total."""
    if not analysis.groups:
        return [ALL]
    other_place = analysis.parameters.limit
    if any((other_place, ALL) in result.cells for result in results):
        return [*group_places, other_place, ALL]
    return [*group_places, ALL]


def _describe_row(
    analysis: Analysis, place: int, identity: dict[str, Any], current: Result, previous: Result | None
) -> AnalysisRow:
    cell = current.cells.get((place, ALL))
    measures = _requested_measures(analysis)

    def values(result: Result, step: int) -> list[float | None]:
        return [measure_value(result, place, step, number, measure) for number, measure in enumerate(measures)]

    def series(result: Result) -> list[list[float | None]] | None:
        by_step = [values(result, step) for step in range(len(result.period.steps))]
        by_measure = [list(column) for column in zip(*by_step, strict=True)]
        return by_measure or None

    return AnalysisRow(
        **identity,
        n=cell["n"] if cell else 0,
        values=values(current, ALL),
        series=series(current),
        previous=values(previous, ALL) if previous else None,
        previous_series=series(previous) if previous else None,
    )


def measure_value(result: Result, place: int, step: int, number: int, measure: Measure) -> float | None:
    """Return the value of a measure in a cell, or None if it is unknown. number: the index of the measure."""
    cell = result.cells.get((place, step))
    if not cell and result.withholds:
        return None
    if not cell:
        return 0 if measure.function in COUNTS or measure.function == "sum" else None
    value: float | None = cell["measures"][number]
    if value is None or not math.isfinite(value):
        # There are rows, but they give no number. So here a sum is unknown too.
        return 0 if measure.function in COUNTS else None
    if measure.function == "rate":
        return value / result.period.seconds(step)
    return value


async def _meta(context: RequestContext, analysis: Analysis, current: Result, earliest: Period) -> Meta:
    is_truncated = current.groups > analysis.parameters.limit
    if analysis.subject is LOG:
        return await log_meta(context, earliest.time_range, truncated=is_truncated)
    sampling = None
    if total := current.cells.get((ALL, ALL)):
        stored_spans = int(total["n"])
        represented_spans = total["measures"][-1]
        sampling = summarize_sampling(stored_spans, represented_spans)
    return await context.reader.meta(
        truncated=is_truncated,
        tiers=["raw"],
        kept_from=context.spans_missing_before(earliest.time_range.start),
        sampling=sampling,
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
