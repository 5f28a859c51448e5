"""The source of PromQL series for metrics that are computed from calls, spans and log records."""

from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import partial

import numpy as np
from anyio import to_thread
from spanhouse_runtime.units import MILLISECOND_NS

from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.metrics.clickhouse.matchers import filter_label_values, filter_values
from spanhouse_query.metrics.from_spans.connector import (
    choose_measure,
    choose_names,
    warn_of_missing_groups,
    warn_of_missing_labels,
)
from spanhouse_query.metrics.from_spans.counters import GROWTH_FUNCTIONS, RATES, windows_of
from spanhouse_query.metrics.from_spans.counts import CountReader, Counts, needs_only_services
from spanhouse_query.metrics.from_spans.coverage import NO_COVERAGE, Coverage
from spanhouse_query.metrics.from_spans.definitions import SPAN_METRICS, Signal, SpanMetric
from spanhouse_query.metrics.from_spans.exemplars import read_exemplars
from spanhouse_query.metrics.from_spans.series import SeriesBuilder, divide_series, list_les
from spanhouse_query.metrics.from_spans.timeline import Timeline, TimelineBuilder
from spanhouse_query.metrics.series.aggregation import GroupAggregator
from spanhouse_query.metrics.series.annotations import add_warning
from spanhouse_query.metrics.series.labels import METRIC_NAME, Labels
from spanhouse_query.metrics.series.limits import Budget
from spanhouse_query.metrics.series.matrix import Matrix
from spanhouse_query.metrics.series.metric import CatalogueEntry
from spanhouse_query.metrics.series.resolution import evaluate_whole_windows, split_by_resolution
from spanhouse_query.metrics.series.selector import LABEL_NAMES, Alternatives, Matcher, Selector
from spanhouse_query.metrics.series.source import Exemplar, Grouping, RawSeries, Selection, Series
from spanhouse_query.metrics.series.steps import Steps
from spanhouse_query.metrics.series.window_query import WindowQuery
from spanhouse_query.store_access.expiry import DataKind

SEEN_TABLES: dict[Signal, str] = {"traces": "red_1d", "logs": "log_counts_1m"}
_DATA_KINDS: dict[Signal, DataKind] = {"traces": "days", "logs": "log counts"}
_SEEN_COLUMNS = {
    "traces": "toUnixTimestamp64Milli(min(first_seen)) AS first, toUnixTimestamp64Milli(max(last_seen)) AS last",
    "logs": "min(minute)::Int64 * 1000 AS first, if(first = 0, 0, max(minute)::Int64 * 1000 + 60000) AS last",
}


@dataclass(frozen=True, slots=True)
class SpanSeries(Series):
    """A PromQL series that is computed from spans.

    Until the spans are read, one object can stand for all selected series of a metric. alternatives: label matchers
    that select the series. coverage: what is left out, because it was received.
    """

    alternatives: Alternatives = field(default=((),))
    coverage: Coverage = NO_COVERAGE


class SpanMetrics:
    """A source of PromQL series that are computed from the calls and spans of a tenant.

    lists_series: whether `select` returns each series, for requests that only list series. budget: limits the memory of
    all evaluations.
    """

    def __init__(self, context: RequestContext, *, lists_series: bool = False, budget: Budget | None = None) -> None:
        self._context = context
        self._lists_series = lists_series
        self._budget = budget or Budget()
        self._timelines = TimelineBuilder.at(context.reader.now, context.settings.retention)
        self._counts = CountReader(context)
        self._label_lists: dict[tuple[object, ...], Sequence[Labels]] = {}

    async def catalogue(self, signals: Collection[Signal] = SEEN_TABLES) -> Sequence[CatalogueEntry]:
        """Return the metrics of those signals that were received. The number of series is not counted."""
        entries = []
        for signal in signals:
            table = SEEN_TABLES[signal]
            sql = f"SELECT {_SEEN_COLUMNS[signal]} FROM {table} WHERE tenant = {{tenant:String}}"
            (row,) = await self._context.reader.cached_rows([table], sql)
            families = {metric.family: metric for metric in SPAN_METRICS.values() if metric.signal == signal}
            entries += [
                CatalogueEntry(metric.metric, family, metric.help, 0, row["first"], row["last"])
                for family, metric in families.items()
                if row["last"]
            ]
        return entries

    async def match_metrics(self, selector: Selector) -> dict[str, list[tuple[Matcher, ...]]]:
        """Return the names of the metrics that a selector gets, each with the matchers for its other labels."""
        alternatives: dict[str, list[tuple[Matcher, ...]]] = defaultdict(list)
        for matchers in selector.alternatives:
            of_name = [matcher for matcher in matchers if matcher.name == METRIC_NAME]
            for name in sorted(await filter_values(self._context.reader, list(SPAN_METRICS), of_name)):
                # The values of `le` are filtered when the series are evaluated.
                ignored_labels = {METRIC_NAME, "le"} if SPAN_METRICS[name].part == "bucket" else {METRIC_NAME}
                alternatives[name].append(tuple(matcher for matcher in matchers if matcher.name not in ignored_labels))
        return {name: alternatives[name] for name in choose_names(alternatives, selector.alternatives)}

    async def select(
        self, selector: Selector, start: int, end: int, coverages: Mapping[str, Coverage] | None = None
    ) -> Selection:
        """Return the series that match a selector. coverages: what to leave out, by the name of the metric."""
        alternatives = await self.match_metrics(selector)
        if len(alternatives) > 1:
            entries = await self.catalogue({SPAN_METRICS[name].signal for name in alternatives})
            families = {entry.prometheus for entry in entries}
            alternatives = {name: own for name, own in alternatives.items() if SPAN_METRICS[name].family in families}
        series: list[SpanSeries] = []
        for name, matchers_of_name in alternatives.items():
            metric, own = SPAN_METRICS[name], tuple(dict.fromkeys(matchers_of_name))
            self._context.reader.note_expiry(_DATA_KINDS[metric.signal], start * MILLISECOND_NS)
            coverage = (coverages or {}).get(name, NO_COVERAGE)
            if metric.is_of_connector and not coverage.periods:
                await warn_of_missing_labels(self._context.reader, metric, own)
            labels = await self._list_labels(metric, own, coverage, start, end) if self._lists_series else [{}]
            if selector.listed is not None:
                labels = _choose_representatives(labels, selector.listed)
            series += [replace(_build_series(metric, own, one), coverage=coverage) for one in labels]
        return Selection(series, selector.point_matchers)

    async def evaluate(self, selection: Selection, query: WindowQuery, grouping: Grouping | None = None) -> Matrix:
        if query.plain.function in RATES:  # they are not extrapolated anyway
            query = query.plain
        for metric, alternatives, coverage in _metrics_of(selection):
            if grouping and metric.is_of_connector and not coverage.periods:
                warn_of_missing_groups(metric, alternatives, grouping.key)
        evaluate = partial(self._evaluate, selection, grouping)
        has_rollups = any(metric.signal == "traces" for metric, _, _ in _metrics_of(selection))
        resolutions = self._timelines.resolutions if has_rollups else []
        matrices = []
        for part, resolution in split_by_resolution(query, resolutions, self._timelines.now):
            if resolution is None:
                matrices.append(await evaluate(part))
            else:
                matrices.append(await evaluate_whole_windows(part, resolution, evaluate))
        return matrices[0] if len(matrices) == 1 else await to_thread.run_sync(Matrix.join_steps, matrices)

    async def _evaluate(self, selection: Selection, grouping: Grouping | None, query: WindowQuery) -> Matrix:
        if query.function in GROWTH_FUNCTIONS:
            edges = [edge for _, _, coverage in _metrics_of(selection) for edge in coverage.edges]
            timeline = self._timelines.for_windows(query.steps, windows_of(query), edges)
        else:
            timeline = self._timelines.for_samples(query.steps, query.window)
        if timeline is None:
            return GroupAggregator(query.steps.count, grouping).matrix()
        needs_one_bucket = grouping and grouping.aggregation == "group" and not grouping.key({"le": "+Inf"})
        sums_rates = grouping is not None and grouping.aggregation == "sum" and query.function in RATES
        key = grouping.key if grouping is not None and sums_rates else None
        parts = []
        for metric, alternatives, coverage in _metrics_of(selection):
            counts = await self._read(metric, alternatives, timeline, by_service=needs_only_services(key, alternatives))
            counts = await to_thread.run_sync(coverage.hide, counts, timeline)
            les = await self._select_les(selection, metric)
            les = les[-1:] if needs_one_bucket else les
            parts += divide_series(metric, timeline, counts, query.steps.count, les, key)

        groups = GroupAggregator(query.steps.count, grouping)
        for build in parts:
            matrix = await to_thread.run_sync(_evaluate, build, query)
            if len(parts) == 1 and key is not None:
                return matrix
            await to_thread.run_sync(groups.add, matrix)
            self._budget.check_cells(groups.rows, query.steps.count)
        return groups.matrix()

    async def samples(self, selection: Selection, after: int, until: int) -> Sequence[RawSeries]:
        timeline = self._timelines.for_samples(Steps.at(until), until - after)
        if timeline is None:
            return []
        series: list[RawSeries] = []
        for metric, alternatives, coverage in _metrics_of(selection):
            counts = await self._read(metric, alternatives, timeline)
            counts = await to_thread.run_sync(coverage.hide, counts, timeline)
            les = await self._select_les(selection, metric)
            for build in divide_series(metric, timeline, counts, 1, les):
                part = await to_thread.run_sync(build)
                series += await to_thread.run_sync(part.samples, after, until)
        return series

    async def exemplars(
        self, selection: Selection, after: int, until: int
    ) -> Sequence[tuple[Series, Sequence[Exemplar]]]:
        self._context.reader.note_expiry("spans", after * MILLISECOND_NS)
        return [
            (_build_series(metric, alternatives, labels), uncovered)
            for metric, alternatives, coverage in _metrics_of(selection)
            for labels, exemplars in await read_exemplars(self._context, metric, alternatives, after, until)
            if (uncovered := coverage.hide_exemplars(labels, exemplars))
        ]

    async def _read(
        self, metric: SpanMetric, alternatives: Alternatives, timeline: Timeline, *, by_service: bool = False
    ) -> Counts:
        counts = await self._counts.read(
            choose_measure(metric, alternatives), alternatives, timeline, by_service=by_service
        )
        self._budget.count_samples(counts.cell.size + (counts.durations.row.size if counts.durations else 0))
        return counts

    async def _select_les(self, selection: Selection, metric: SpanMetric) -> list[str]:
        les = list_les(metric) if metric.part == "bucket" else ()
        values = await filter_label_values(self._context.reader, les, "le", selection.point_matchers) if les else set()
        if metric.is_of_connector and les and not values:
            add_warning(f'{metric.name} is computed from spans, and its values of "le" are {", ".join(les)}')
        return [value for value in les if value in values]

    async def _list_labels(
        self, metric: SpanMetric, alternatives: Alternatives, coverage: Coverage, start: int, end: int
    ) -> Sequence[Labels]:
        """Return the labels of all calls or spans that a metric counts, even of those without durations."""
        calls = "spanhouse_service_calls_total" if metric.is_reserved else "traces_service_graph_request_total"
        counted_metric = SPAN_METRICS[calls] if metric.is_of_calls else choose_measure(metric, alternatives)
        if counted_metric.measure == "duration_ns":
            counted_metric = replace(metric, part="count")
        key = (counted_metric.family, counted_metric.measure, alternatives, coverage, start, end)
        if key not in self._label_lists:
            timeline = self._timelines.for_windows(Steps.at(end), [max(end - start, 1)], coverage.edges)
            counts = await self._counts.read(counted_metric, alternatives, timeline) if timeline else None
            self._label_lists[key] = coverage.hide(counts, timeline).labels if counts and timeline else []
        return self._label_lists[key]


def _choose_representatives(label_sets: Sequence[Labels], listed: str) -> list[Labels]:
    """Return a label set for each value of a label, or for each combination of LABEL_NAMES."""
    groups = {tuple(labels) if listed == LABEL_NAMES else labels.get(listed): labels for labels in label_sets}
    return list(groups.values())


def _evaluate(build: SeriesBuilder, query: WindowQuery) -> Matrix:
    with np.errstate(all="ignore"):
        return build().evaluate(query)


def _metrics_of(selection: Selection) -> list[tuple[SpanMetric, Alternatives, Coverage]]:
    """Return each selected metric with the label matchers that select its series, and what to leave out."""
    series = (one for one in selection.series if isinstance(one, SpanSeries))
    distinct = dict.fromkeys((one.labels[METRIC_NAME], one.alternatives, one.coverage) for one in series)
    return [
        (replace(SPAN_METRICS[name], les=coverage.les), alternatives, coverage)
        for name, alternatives, coverage in distinct
    ]


def _build_series(metric: SpanMetric, alternatives: Alternatives, labels: Labels) -> SpanSeries:
    return SpanSeries({METRIC_NAME: metric.name, **labels}, metric.metric, metric.part, (), alternatives=alternatives)
