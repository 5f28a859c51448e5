"""A source of PromQL series that combines received metrics with metrics computed from spans."""

from collections.abc import Sequence
from dataclasses import replace

import numpy as np
from anyio import to_thread

from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.metrics.clickhouse import StoredMetrics
from spanhouse_query.metrics.from_spans.connector import names_connector
from spanhouse_query.metrics.from_spans.counters import RATES
from spanhouse_query.metrics.from_spans.coverage import MAX_PAUSE, read_coverage
from spanhouse_query.metrics.from_spans.definitions import RESERVED_NAMES, SPAN_METRICS
from spanhouse_query.metrics.from_spans.source import SpanMetrics, SpanSeries
from spanhouse_query.metrics.series.aggregation import aggregate
from spanhouse_query.metrics.series.labels import METRIC_NAME, Identity, identity
from spanhouse_query.metrics.series.matrix import Matrix
from spanhouse_query.metrics.series.metric import CatalogueEntry
from spanhouse_query.metrics.series.native_histograms.matrix import HistogramMatrix
from spanhouse_query.metrics.series.selector import Selector
from spanhouse_query.metrics.series.source import Exemplar, Grouping, RawSeries, Selection, Series, SeriesSource
from spanhouse_query.metrics.series.window_query import WindowQuery


class AllMetrics:
    """A source of PromQL series for received metrics and for metrics that are computed from spans.

    If another program sends a metric with the name of a computed one, the computed series fill in the services and
    times that it does not cover. For reserved names, only the computed ones are returned.

    listing: whether the request only lists series.
    """

    def __init__(self, context: RequestContext, *, listing: bool = False) -> None:
        self._context = context
        self._received_metrics = StoredMetrics(context.reader, cache=context.cache, lists_series=listing)
        self._from_spans = SpanMetrics(context, lists_series=listing)

    async def catalogue(self) -> Sequence[CatalogueEntry]:
        received_metrics = [
            entry for entry in await self._received_metrics.catalogue() if entry.prometheus not in RESERVED_NAMES
        ]
        names = {entry.prometheus for entry in received_metrics}
        return [
            *received_metrics,
            *(entry for entry in await self._from_spans.catalogue() if entry.prometheus not in names),
        ]

    async def selects_received_connector(self, selector: Selector, start: int) -> bool:
        """Return whether a selector gets metrics of a real connector."""
        return await self._selects_connector(selector) and bool(await self._received_metrics.names(selector, start))

    async def select(self, selector: Selector, start: int, end: int) -> Selection:
        if selector.metric_name in RESERVED_NAMES:
            return await self._from_spans.select(selector, start, end)
        computed_names = await self._from_spans.match_metrics(selector)
        if not computed_names:
            return await self._received_metrics.select(selector, start, end)
        received_names = await self._received_metrics.names(selector, max(0, start - MAX_PAUSE))
        if selector.metric_name and not received_names:
            return await self._from_spans.select(selector, start, end)
        coverages = {
            name: await read_coverage(self._context, SPAN_METRICS[name], selector, start, end)
            for name in computed_names.keys() - RESERVED_NAMES
            if name in received_names or (received_names and SPAN_METRICS[name].is_of_connector)
        }
        computed = await self._from_spans.select(selector, start, end, coverages)
        selection = await self._received_metrics.select(selector, start, end)
        received = [series for series in selection.series if series.labels[METRIC_NAME] not in RESERVED_NAMES]
        return Selection([*received, *computed.series], selector.point_matchers)

    async def evaluate(self, selection: Selection, query: WindowQuery, grouping: Grouping | None = None) -> Matrix:
        parts = self._split(selection)
        if len(parts) == 1:
            ((source, part),) = parts
            return await source.evaluate(part, query, grouping)
        (_, received), (_, computed) = parts
        is_additive = query.plain.function in RATES
        # Each source can sum its own series, which takes less memory.
        early_grouping = grouping if is_additive and grouping and grouping.aggregation == "sum" else None
        from_spans = await self._from_spans.evaluate(computed, query, early_grouping)
        if not from_spans.labels:
            return await self._received_metrics.evaluate(received, query, grouping)
        matrix = await self._received_metrics.evaluate(received, query, early_grouping)
        matrix = await to_thread.run_sync(_join_matrices, matrix, from_spans, is_additive)
        return await to_thread.run_sync(aggregate, matrix, grouping) if grouping and not early_grouping else matrix

    async def samples(self, selection: Selection, after: int, until: int) -> Sequence[RawSeries]:
        parts = self._split(selection)
        series = [series for source, part in parts for series in await source.samples(part, after, until)]
        return series if len(parts) == 1 else await to_thread.run_sync(_join_samples, series)

    async def exemplars(
        self, selection: Selection, after: int, until: int
    ) -> Sequence[tuple[Series, Sequence[Exemplar]]]:
        parts = self._split(selection)
        return [series for source, part in parts for series in await source.exemplars(part, after, until)]

    async def _selects_connector(self, selector: Selector) -> bool:
        names = await self._from_spans.match_metrics(selector) if names_connector(selector.alternatives) else {}
        return any(SPAN_METRICS[name].is_of_connector for name in names)

    def _split(self, selection: Selection) -> list[tuple[SeriesSource, Selection]]:
        """Divide the selected series into received ones and ones computed from spans, each with their source.

        The result has at least one source, even if no series is selected.
        """
        from_spans = [series for series in selection.series if isinstance(series, SpanSeries)]
        if not from_spans:
            return [(self._received_metrics, selection)]
        received_metrics = [series for series in selection.series if not isinstance(series, SpanSeries)]
        parts: list[tuple[SeriesSource, Selection]] = [(self._from_spans, replace(selection, series=from_spans))]
        return (
            [(self._received_metrics, replace(selection, series=received_metrics)), *parts]
            if received_metrics
            else parts
        )


def _join_matrices(received: Matrix, computed: Matrix, is_additive: bool) -> Matrix:
    """Join the series with equal labels. Increases add up; of two other values, the received one counts."""
    received_rows = {identity(labels): row for row, labels in enumerate(received.labels)}
    rows = np.array([received_rows.get(identity(labels), -1) for labels in computed.labels])
    is_shared, steps = rows >= 0, computed.shape[1]
    if not is_shared.any():
        return Matrix.concatenate([received, computed], steps)
    if not is_additive:
        computed = computed.mask(~(received.has_sample[rows] & is_shared[:, np.newaxis]))
    return aggregate(Matrix.concatenate([received, computed], steps), Grouping("sum", lambda labels: labels))


def _join_samples(all_series: Sequence[RawSeries]) -> list[RawSeries]:
    """Join the series with equal labels. Of two samples with one time, the first counts."""
    joined: dict[tuple[Identity, bool], RawSeries] = {}
    for series in all_series:
        key = identity(series.labels), series.histograms is None
        if (first := joined.setdefault(key, series)) is series:
            continue
        ts, order = np.unique(np.append(first.ts, series.ts), return_index=True)
        if first.histograms and series.histograms:
            by_time = HistogramMatrix.concatenate([first.histograms.transpose(), series.histograms.transpose()])
            joined[key] = replace(first, ts=ts, histograms=by_time.take(order).transpose())
        else:
            joined[key] = replace(first, ts=ts, values=np.append(first.values, series.values)[order])
    return list(joined.values())


def metrics_of(context: RequestContext, *, listing: bool = False) -> AllMetrics:
    """Return a source of all PromQL series that belong to the tenant of a request."""
    return AllMetrics(context, listing=listing)
