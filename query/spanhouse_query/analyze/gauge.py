"""The gauge `spanhouse_analyze`, with which PromQL and rules read a measure of an analysis. Times are milliseconds."""

from collections.abc import Sequence
from dataclasses import dataclass, field, replace

import numpy as np
from pydantic import ValidationError
from spanhouse_runtime.durations import parse_duration_ms
from spanhouse_runtime.units import DAY_MS, MILLISECOND_NS, MINUTE_MS, SECOND_NS

from spanhouse_query.analyze.endpoints import measure_value, prepare_analysis
from spanhouse_query.analyze.groups import label_keys
from spanhouse_query.analyze.models import AnalyzeParameters
from spanhouse_query.analyze.periods import Analysis, Period
from spanhouse_query.analyze.statements import ALL
from spanhouse_query.filters import FilterError
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.problems import Problem, validation_problem
from spanhouse_query.metrics.from_spans.all_metrics import AllMetrics
from spanhouse_query.metrics.promql import BadExpression
from spanhouse_query.metrics.series import METRIC_NAME, Grouping, Labels, Matrix, RawSeries, Selection, Selector, Steps
from spanhouse_query.metrics.series.aggregation import aggregate
from spanhouse_query.metrics.series.annotations import add_info
from spanhouse_query.metrics.series.limits import Budget
from spanhouse_query.metrics.series.prometheus_names import label_name
from spanhouse_query.metrics.series.resource_labels import accepts_all
from spanhouse_query.metrics.series.window_query import WindowQuery
from spanhouse_query.store_access.time_range import TimeRange

ANALYSIS_GAUGE = "spanhouse_analyze"

_PARAMETERS = ("signal", "group_by", "q", "traces", "service", "environment", "operation", "kind", "spans", "checks")
_MATCHERS = ("measure", "window", *_PARAMETERS)
_MAX_GROUPS = 1000
_MAX_VALUES = 500_000
_SAMPLES_PER_WINDOW = 5
"""One statement reads windows that do not overlap, so a range query reads its data up to this many times."""
_RESERVED_LABELS = (METRIC_NAME, "alertname", "severity")

type _Values = dict[tuple[str, ...], dict[int, float | None]]
"""By the keys of a group, and then by the end of a window."""


@dataclass(frozen=True, slots=True)
class _GaugeSelection(Selection):
    selector: Selector = field(default_factory=Selector)


class MetricsAndAnalyses(AllMetrics):
    """A source of all PromQL series of a tenant, and of the gauges that have no stored samples."""

    async def select(self, selector: Selector, start: int, end: int) -> Selection:
        if selector.metric_name in (ANALYSIS_GAUGE, *self._context.settings.computed_metrics):
            return _GaugeSelection((), selector=selector)
        return await super().select(selector, start, end)

    async def evaluate(self, selection: Selection, query: WindowQuery, grouping: Grouping | None = None) -> Matrix:
        if not isinstance(selection, _GaugeSelection):
            return await super().evaluate(selection, query, grouping)
        selector = selection.selector
        if query.function != "instant":
            raise refuse_range(selector)
        compute = self._context.settings.computed_metrics.get(selector.metric_name, _analyze)
        matrix: Matrix = await compute(self._context, selector, query.steps)
        return aggregate(matrix, grouping) if grouping else matrix

    async def samples(self, selection: Selection, after: int, until: int) -> Sequence[RawSeries]:
        if isinstance(selection, _GaugeSelection):
            raise refuse_range(selection.selector)
        return await super().samples(selection, after, until)


def refuse_range(selector: Selector) -> BadExpression:
    """Return the error for a range selector of a computed gauge."""
    advice = "set its window, or write" if selector.metric_name == ANALYSIS_GAUGE else "write"
    return BadExpression(f"{selector.metric_name} has no stored samples; {advice} a subquery such as [1h:5m]")


async def _analyze(context: RequestContext, selector: Selector, steps: Steps) -> Matrix:
    named = [item.value for item in selector.alternatives[0] if (item.name, item.operator) == ("environment", "=")]
    if not context.reader.shows(named):
        return Matrix.empty(steps.count)
    try:
        return await _read(*_parse(context, selector), steps)
    except (Problem, FilterError) as error:
        raise BadExpression(f"{ANALYSIS_GAUGE}: {error}") from None


def _parse(context: RequestContext, selector: Selector) -> tuple[Analysis, int]:
    """Return the analysis and the length of its window."""
    # The evaluator adds matchers that accept all values, to ask for the labels of resources.
    matchers = [item for item in selector.alternatives[0] if item.name != METRIC_NAME and not accepts_all(item)]
    values = {item.name: item.value for item in matchers if item.name in _MATCHERS and item.operator == "="}
    if len(values) < len(matchers) or selector.alternatives[1:]:
        raise BadExpression(f"{ANALYSIS_GAUGE} takes {', '.join(_MATCHERS)}, each once with =; put conditions in q")
    values = {name: value for name, value in values.items() if value}
    if environment := values.pop("environment", None):
        context = context.in_environment(environment)
    try:
        if not MINUTE_MS <= (window := parse_duration_ms(values.pop("window", "5m"))) <= DAY_MS:
            raise ValueError("window must be from 1m to 1d")
        arguments = {**values, "measure": [values.get("measure", "count")]}
        parameters = AnalyzeParameters.model_validate(arguments, context={"now": context.reader.now})
    except ValidationError as error:
        raise validation_problem(error) from None
    except ValueError as error:
        raise BadExpression(f"{ANALYSIS_GAUGE}: {error}") from None
    return prepare_analysis(context, parameters), window


async def _read(analysis: Analysis, window: int, steps: Steps) -> Matrix:
    """Return the measure of the window before each step. Samples count back from the last step, which is exact."""
    interval = window // _SAMPLES_PER_WINDOW
    window = interval * _SAMPLES_PER_WINDOW
    ends = steps.last + (steps.instants - steps.last) // interval * interval
    start = max(0, int(ends[0]) - window)
    analysis.reader.note_expiry(analysis.parameters.signal, start * MILLISECOND_NS)
    analysis = await analysis.with_units(TimeRange(start * MILLISECOND_NS, steps.last * MILLISECOND_NS))
    values: _Values = {}
    for phase in np.unique(ends % window):
        first, last = ends[ends % window == phase][[0, -1]].tolist()
        for keys, by_end in (await _read_windows(analysis, range(first, last + 1, window))).items():
            values.setdefault(keys, {}).update(by_end)
    Budget().check_cells(len(values), steps.count)
    numbers = np.array([list(map(by_end.get, ends.tolist())) for by_end in values.values()], np.float64)
    numbers = numbers.reshape(-1, steps.count) / (SECOND_NS if analysis.measures[0].unit == "ns" else 1)
    return Matrix(_labels(_label_names(analysis), list(values)), numbers, ~np.isnan(numbers)).drop_empty()


async def _read_windows(analysis: Analysis, ends: range) -> _Values:
    """Read adjacent windows. A group has no value where it has no data."""
    limit = min(_MAX_GROUPS, _MAX_VALUES // len(ends))
    starts = range((ends.start - ends.step) * MILLISECOND_NS, ends[-1] * MILLISECOND_NS, ends.step * MILLISECOND_NS)
    if not limit or starts.start < 0:
        raise BadExpression(f"{ANALYSIS_GAUGE} needs a shorter time range")
    analysis = replace(analysis, parameters=analysis.parameters.model_copy(update={"limit": limit}))
    result = await analysis.read(Period(TimeRange(starts.start, starts.stop), starts))
    if result.groups > limit:
        raise BadExpression(
            f"{ANALYSIS_GAUGE} has {result.groups:,} groups in this time range, but at most {limit:,} are allowed; "
            "narrow q, or group by names with fewer values"
        )
    measure = analysis.measures[0]
    if result.is_sampled or result.estimates(measure):
        add_info(f"{ANALYSIS_GAUGE} has estimated {measure.text}")
    if not analysis.groups:
        return {(): {end: measure_value(result, ALL, step, 0, measure) for step, end in enumerate(ends)}}
    values: _Values = {}
    for place, step in result.cells:
        if ALL not in (place, step):
            keys = tuple(result.cells[place, ALL]["keys"])
            values.setdefault(keys, {})[ends[step]] = measure_value(result, place, step, 0, measure)
    return values


def _label_names(analysis: Analysis) -> list[str]:
    names = [label_name(name.text.replace('"', "")) for name in analysis.groups]
    if len(set(names)) < len(names):
        raise BadExpression(f"{ANALYSIS_GAUGE}: two names of group_by become the same label; leave one out")
    return [f"exported_{name}" if name in _RESERVED_LABELS else name for name in names]


def _labels(names: Sequence[str], groups: Sequence[Sequence[str]]) -> list[Labels]:
    """PromQL takes an empty label for a missing one, so empty text gets quotes."""
    labels = {name: label_keys((keys[index] for keys in groups), empty='""') for index, name in enumerate(names)}
    return [
        {METRIC_NAME: ANALYSIS_GAUGE} | {name: labels[name][key] for name, key in zip(names, keys, strict=True) if key}
        for keys in groups
    ]
