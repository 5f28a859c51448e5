"""The metrics that a tenant has, which are looked up once for all rules."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Collection, Sequence

from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.metrics.clickhouse.catalogue import NamedPart, named_parts, read_catalogue
from spanhouse_query.metrics.from_spans.all_metrics import metrics_of
from spanhouse_query.metrics.from_spans.definitions import SPAN_METRICS
from spanhouse_query.metrics.from_spans.source import SpanMetrics
from spanhouse_query.metrics.series import CatalogueEntry, SeriesSource


class Catalogue:
    """The metrics of a tenant. parts, series: the received metrics, and their number of series, by Prometheus name."""

    def __init__(self, entries: Sequence[CatalogueEntry], *, has_spans: bool) -> None:
        series = {entry.metric: entry.series for entry in entries}
        parts = list(named_parts(series))
        self._names = {part.opentelemetry for part in parts} | set(SPAN_METRICS if has_spans else ())
        self.parts: dict[str, list[NamedPart]] = defaultdict(list)
        self.series: Counter[str] = Counter()
        for part in parts:
            self.parts[part.prometheus].append(part)
            self.series[part.prometheus] += series.get(part.metric, 0)

    @classmethod
    async def read(cls, context: RequestContext, names: Collection[str] | None = None) -> Catalogue:
        """Read which metrics exist. names: the only ones that will be looked up, if they are known."""
        needs_spans = names is None or not SPAN_METRICS.keys().isdisjoint(names)
        has_spans = needs_spans and bool(await SpanMetrics(context).catalogue())
        return cls(await read_catalogue(context.reader, names), has_spans=has_spans)

    def __contains__(self, name: str) -> bool:
        return name in self.parts or name in self._names

    def is_from_spans(self, name: str) -> bool:
        return name in SPAN_METRICS and name not in self.parts

    def source(self, context: RequestContext, name: str) -> SeriesSource:
        """Return the source of a metric, or of all metrics if the name is empty."""
        return SpanMetrics(context) if self.is_from_spans(name) else metrics_of(context)
