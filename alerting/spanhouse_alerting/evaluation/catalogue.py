"""The metrics that a tenant has, which are looked up once for all rules."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Sequence

from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.metrics.clickhouse import StoredMetrics
from spanhouse_query.metrics.clickhouse.catalogue import NamedPart, named_parts, read_catalogue
from spanhouse_query.metrics.from_spans.all_metrics import AllMetrics
from spanhouse_query.metrics.from_spans.definitions import SPAN_METRICS
from spanhouse_query.metrics.from_spans.source import SpanMetrics
from spanhouse_query.metrics.series import CatalogueEntry, SeriesSource


class Catalogue:
    """The metrics of a tenant. parts, series: the received metrics, and their number of series, by Prometheus name."""

    def __init__(self, entries: Sequence[CatalogueEntry], *, has_spans: bool) -> None:
        self._all_parts = list(named_parts(entries))
        self._names = {part.opentelemetry for part in self._all_parts} | set(SPAN_METRICS if has_spans else ())
        self.parts: dict[str, list[NamedPart]] = defaultdict(list)
        self.series: Counter[str] = Counter()
        series = {entry.metric: entry.series for entry in entries}
        for part in self._all_parts:
            self.parts[part.prometheus].append(part)
            self.series[part.prometheus] += series.get(part.metric, 0)

    @classmethod
    async def read(cls, context: RequestContext) -> Catalogue:
        return cls(await read_catalogue(context.reader), has_spans=bool(await SpanMetrics(context).catalogue()))

    def __contains__(self, name: str) -> bool:
        return name in self.parts or name in self._names

    def is_from_spans(self, name: str) -> bool:
        return name in SPAN_METRICS and name not in self.parts

    def source(self, context: RequestContext, name: str) -> SeriesSource:
        """Return the source of a metric, or of all metrics if the name is empty."""
        if self.is_from_spans(name):
            return SpanMetrics(context)
        received = StoredMetrics(context.reader, cache=context.cache, parts=self.parts.get(name, self._all_parts))
        return received if name else AllMetrics(received, SpanMetrics(context))
