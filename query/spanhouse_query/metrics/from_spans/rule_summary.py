"""The counts of each operation that rules share, because each of their rounds asks for nearly the same minutes.

Histograms are left out: those of a day would fill most of the cache.
"""

from collections.abc import Iterable

import numpy as np
from anyio import to_thread
from spanhouse_calls.groups import group_rows
from spanhouse_runtime.units import DAY_NS
from spanhouse_storage.columns import Columns

from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.metrics.from_spans.definitions import SpanMetric
from spanhouse_query.metrics.from_spans.span_rows import SERVICE_NAMES, SpanRows
from spanhouse_query.metrics.from_spans.timeline import Timeline
from spanhouse_query.metrics.series.selector import Alternatives, Matcher
from spanhouse_query.services.summary import Summary, SummaryRows, read_summary
from spanhouse_query.store_access.tiers import DAY_TIER, align_to_tiers, retention_start, split_by_tier

_MEASURES = """sum(r.requests) AS requests, sum({timed}) AS timed, sum(r.errors) AS errors,
    sum(r.duration_sum)::Float64 AS duration_sum, sumMap(r.client_errors)::Map(UInt16, Float64) AS codes"""
_MEASURES_BY_PART = {"value": ("requests", "errors"), "count": ("timed",), "sum": ("duration_sum",)}
_MAX_ROWS = 100_000  # of about 80 bytes
_EXPIRY_AGE = 3 * DAY_NS  # built-in rules look back two days, which each round would otherwise read again


async def read_from_summary(
    context: RequestContext, metric: SpanMetric, selected: SpanRows, alternatives: Alternatives, timeline: Timeline
) -> SummaryRows | None:
    """Return the columns of `spans_sql` for all series of a metric, or None if that statement costs less."""
    reader, retention = context.reader, context.settings.retention
    is_repeated = context.admission is None
    if not is_repeated or not reader.store.is_embedded or metric.part not in _MEASURES_BY_PART:
        return None
    if all(map(_names_one_service, alternatives)):
        return None
    effective = align_to_tiers(timeline.range, retention, reader.now)
    if effective.start < retention_start(DAY_TIER, retention, reader.now):
        return None  # these days expire without a write
    parts = split_by_tier(effective, retention, reader.now, usable=timeline.fits)
    summary = Summary(
        keys=tuple(selected.labels.items()),
        measures=_MEASURES.format(timed=selected.timed),
        max_rows=_MAX_ROWS,
        where=selected.where,
        view=selected.view,
        reads_ahead=True,
        expiry_age=_EXPIRY_AGE,
    )
    rows = await read_summary(reader, summary, parts)
    if rows is None or not rows.count:
        return rows
    sums = await to_thread.run_sync(_add_up_cells, rows.columns, selected.labels, metric, timeline)
    return SummaryRows(rows.names, sums)


def _names_one_service(matchers: Iterable[Matcher]) -> bool:
    return any(matcher.name in SERVICE_NAMES and matcher.operator == "=" for matcher in matchers)


def _add_up_cells(columns: Columns, labels: Iterable[str], metric: SpanMetric, timeline: Timeline) -> Columns:
    keys = {name: columns[name] for name in labels}
    keys["cell"] = timeline.find_cells(columns["start"])
    measures = {name: columns[name] for name in _MEASURES_BY_PART[metric.part]}
    if metric.measure == "client_errors":
        keys = {name: column.repeat(columns["codes.lengths"]) for name, column in keys.items()}
        keys["code"] = columns["codes.keys"]
        measures = {"requests": columns["codes.values"]}
    group, rows = group_rows(*keys.values())
    sums: Columns = {name: np.bincount(group, column, len(rows)) for name, column in measures.items()}
    sums |= {name: column[rows] for name, column in keys.items()}
    sums["start"] = sums["node"] = timeline.nodes[sums.pop("cell")]
    return sums
