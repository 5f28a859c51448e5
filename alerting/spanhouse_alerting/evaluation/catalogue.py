"""The metrics that a tenant has, which are looked up once for all rules."""

import math
from collections import Counter, defaultdict
from collections.abc import Collection, Hashable, Mapping, Sequence
from dataclasses import dataclass
from functools import partial

from spanhouse_detection.compare.question import UNUSUAL_GAUGE
from spanhouse_detection.measure.request_metrics import HISTOGRAMS
from spanhouse_query.interface.metric_sources import (
    ALL_METRICS,
    HAS_POINTS,
    RESERVED_NAMES,
    SEEN_TABLES,
    SPAN_METRICS,
    MetricsAndAnalyses,
    NamedPart,
    Signal,
    SpanMetrics,
    named_parts,
    points_from,
    read_catalogue,
)
from spanhouse_query.interface.series import CatalogueEntry, SeriesSource
from spanhouse_query.interface.services import Roles, read_roles
from spanhouse_query.interface.tenant_data import RequestContext, TimeRange
from spanhouse_runtime.units import MILLISECOND_NS, MINUTE_MS

RECENT = 70 * MINUTE_MS
"""Covers windows of an hour, with the offset and the delay of their rules."""
_MAX_VERSION_ROWS = 50_000
_ACTIVE_SPANS = 5 * MINUTE_MS
# Ids are hashes, so their sum changes when a series appears or disappears, but not with each point.
_SERIES_VERSION = f"""
SELECT count() AS rows, sumDistinct(series) AS of_recent,
    sumDistinctIf(cityHash64(series, first_start, last_start), last_start > 0) AS starts,
    (SELECT sum(cityHash64(metric, type, unit, temporality, monotonic)) FROM {ALL_METRICS}) AS of_all
FROM
(
    SELECT series, first_start, last_start FROM metric_series WHERE tenant = {{tenant:String}} AND {HAS_POINTS}
    LIMIT {_MAX_VERSION_ROWS}
)
"""


@dataclass(frozen=True, slots=True)
class SeriesVersion:
    """A value that changes with the set of metrics, and of the series with points after `start`; None if unknown.

    starts: one that changes with their start times.
    """

    value: Hashable
    start: int
    starts: int = 0


class Catalogue:
    """The metrics of a tenant.

    parts, series: the received metrics, and their number of recent series, by Prometheus name. They lack the
    metrics that are also computed from spans, which a read of the stored series alone would leave incomplete.
    ends: for spans and log records, a time that none is later than, in unix milliseconds; 0 if there are none.
    mesh_names: the names of sidecars and of their workloads.
    """

    def __init__(
        self, entries: Sequence[CatalogueEntry], ends: Mapping[Signal, float], roles: Roles | None = None
    ) -> None:
        self.mesh_names = {*roles.workloads, *roles.workloads.values()} if roles else set()
        self.ends = ends
        series = {entry.metric: entry.series for entry in entries}
        parts = [part for part in named_parts(series) if part.prometheus not in RESERVED_NAMES]
        self._received_names = {part.prometheus for part in parts}
        self._names = self._received_names | {part.opentelemetry for part in parts}
        self._names |= {name for name, metric in SPAN_METRICS.items() if ends[metric.signal]}
        if ends["traces"] or any(metric.name in HISTOGRAMS for metric in series):
            self._names.add(UNUSUAL_GAUGE)
        self.parts: dict[str, list[NamedPart]] = defaultdict(list)
        self.series: Counter[str] = Counter()
        for part in parts:
            if part.prometheus not in SPAN_METRICS:
                self.parts[part.prometheus].append(part)
                self.series[part.prometheus] += series.get(part.metric, 0)

    @classmethod
    async def read(cls, context: RequestContext, names: Collection[str] | None = None) -> Catalogue:
        """Read which metrics exist. names: the only ones that will be looked up, if they are known."""
        ends: dict[Signal, float] = {"traces": 0, "logs": math.inf}  # unless a rule names them, logs are not looked up
        signals = {metric.signal for name, metric in SPAN_METRICS.items() if name in (names or ())}
        for signal in ends:
            if signal in signals or (signal == "traces" and (names is None or UNUSUAL_GAUGE in names)):
                ends[signal] = await _find_end(context, signal)
        if names is not None and UNUSUAL_GAUGE in names:
            names = {*names, *HISTOGRAMS}
        key = "rule catalogue", None if names is None else frozenset(names)
        version = await read_series_version(context)
        entries = await context.cache.read(key, partial(read_catalogue, context.reader, names), version=version.value)
        present = TimeRange(context.reader.now, context.reader.now)
        roles = await read_roles(context.reader, present, may_be_old=True) if ends["traces"] else None
        return cls(entries, ends, roles)

    def __contains__(self, name: str) -> bool:
        return name in self._names

    def is_from_spans(self, name: str) -> bool:
        return name in SPAN_METRICS and name not in self._received_names

    def source(self, context: RequestContext, name: str) -> SeriesSource:
        """Return the source of a metric, or of all metrics if the name is empty."""
        return SpanMetrics(context) if self.is_from_spans(name) else MetricsAndAnalyses(context)


async def read_series_version(context: RequestContext) -> SeriesVersion:
    reader, start = context.reader, context.reader.now // MILLISECOND_NS - RECENT
    if reader.store.layout.is_cluster:  # the next statement may read a replica with other series
        return SeriesVersion(None, start)
    writes = reader.store.write_count("metric_series")

    async def load() -> SeriesVersion:
        (row,) = await reader.rows(_SERIES_VERSION, points_from=points_from(reader, start))
        value = (row["of_all"], row["of_recent"]) if row["rows"] < _MAX_VERSION_ROWS else writes
        return SeriesVersion(value, start, row["starts"])

    # With `tables`, an idle server would read again each minute. Series that expire have no recent points anyway.
    return await context.cache.read("series version", load, version=writes)


async def _find_end(context: RequestContext, signal: Signal) -> float:
    writes = context.reader.store.write_count(SEEN_TABLES[signal])
    cached: tuple[int, int | None] = context.cache.get(("newest", signal), tuple) or (0, None)
    end, known_writes = cached
    if writes is not None and writes == known_writes:
        return end
    if end > context.reader.now // MILLISECOND_NS - _ACTIVE_SPANS:
        return math.inf  # the exact time would save no read
    end = max((entry.last_seen for entry in await SpanMetrics(context).catalogue([signal])), default=0)
    context.cache.put(("newest", signal), (end, writes))
    return end
