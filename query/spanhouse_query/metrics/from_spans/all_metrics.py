"""A source of PromQL series that combines received metrics with metrics computed from spans."""

from collections.abc import Sequence
from dataclasses import replace

from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.metrics.clickhouse import StoredMetrics
from spanhouse_query.metrics.from_spans.connector import names_connector
from spanhouse_query.metrics.from_spans.definitions import RESERVED_NAMES, SPAN_METRICS
from spanhouse_query.metrics.from_spans.source import SpanMetrics, SpanSeries
from spanhouse_query.metrics.series.aggregation import aggregate
from spanhouse_query.metrics.series.labels import METRIC_NAME
from spanhouse_query.metrics.series.matrix import Matrix
from spanhouse_query.metrics.series.metric import CatalogueEntry
from spanhouse_query.metrics.series.selector import Selector
from spanhouse_query.metrics.series.source import Exemplar, Grouping, RawSeries, Selection, Series, SeriesSource
from spanhouse_query.metrics.series.window_query import WindowQuery


class AllMetrics:
    """A source of PromQL series for received metrics and for metrics that are computed from spans.

    If another program sends metrics with the names of the computed ones, only the received metrics are returned. For
    reserved names, only the computed ones are.
    """

    def __init__(self, received_metrics: StoredMetrics, from_spans: SpanMetrics) -> None:
        self._received_metrics = received_metrics
        self._from_spans = from_spans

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
        """Return whether a selector gets the metrics of a real connector instead of the computed ones."""
        return await self._selects_connector(selector) and await self._received_metrics.has_metric(selector, start)

    async def select(self, selector: Selector, start: int, end: int) -> Selection:
        if await self.selects_received_connector(selector, start):
            return await self._received_metrics.select(selector, start, end)
        from_spans = await self._from_spans.select(selector, start, end)
        if selector.metric_name in RESERVED_NAMES:
            return from_spans
        if not from_spans.series:
            return await self._received_metrics.select(selector, start, end)
        received_names = await self._received_metrics.names(selector)
        if selector.metric_name and selector.metric_name not in received_names:
            return from_spans
        received_metrics = await self._received_metrics.select(selector, start, end)
        hidden_names = set(received_names) - RESERVED_NAMES
        received = [series for series in received_metrics.series if series.labels[METRIC_NAME] not in RESERVED_NAMES]
        computed = [series for series in from_spans.series if series.labels[METRIC_NAME] not in hidden_names]
        return Selection([*received, *computed], selector.point_matchers)

    async def evaluate(self, selection: Selection, query: WindowQuery, grouping: Grouping | None = None) -> Matrix:
        parts = self._split(selection)
        if len(parts) == 1:
            ((source, part),) = parts
            return await source.evaluate(part, query, grouping)
        matrix = Matrix.concatenate([await source.evaluate(part, query) for source, part in parts], query.steps.count)
        return matrix if grouping is None else aggregate(matrix, grouping)

    async def samples(self, selection: Selection, after: int, until: int) -> Sequence[RawSeries]:
        parts = self._split(selection)
        return [series for source, part in parts for series in await source.samples(part, after, until)]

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


def metrics_of(context: RequestContext, *, listing: bool = False) -> AllMetrics:
    """Return a source of all PromQL series that belong to the tenant of a request.

    listing: whether the request only lists series.
    """
    return AllMetrics(StoredMetrics(context.reader, cache=context.cache), SpanMetrics(context, lists_series=listing))
