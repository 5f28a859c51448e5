"""The counts of each operation that rules share, because each of their rounds asks for nearly the same minutes.

Histograms are left out: those of a day would fill most of the cache.
"""

from __future__ import annotations

from collections.abc import Iterable

import numpy as np
from anyio import to_thread
from spanhouse_calls.groups import group_rows
from spanhouse_runtime.units import DAY_NS
from spanhouse_storage.columns import Columns

from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.metrics.from_spans.definitions import SpanMetric
from spanhouse_query.metrics.from_spans.timeline import Timeline
from spanhouse_query.metrics.series.selector import Alternatives, Matcher
from spanhouse_query.services.summary import Summary, SummaryRows, read_summary
from spanhouse_query.store_access.tiers import DAY_TIER, align_to_tiers, retention_start, split_by_tier

SPAN_KIND = "if(kind = 'server' AND NOT entry, 'internal', kind::String)"
"""Rules and dashboards count SERVER spans as requests, so those within another request get another kind."""

_OPERATIONS = Summary(
    keys=(("service", "r.service"), ("span_name", "operation"), ("span_kind", SPAN_KIND)),
    measures="""sum(r.requests) AS requests, sum(r.errors) AS errors, sum(r.duration_sum)::Float64 AS duration_sum,
    sumMap(r.client_errors)::Map(UInt16, Float64) AS codes""",
    max_rows=100_000,  # of about 60 bytes
    reads_ahead=True,
    expiry_age=3 * DAY_NS,  # built-in rules look back two days, which each round would otherwise read again
)
_MEASURES = {"value": ("requests", "errors"), "count": ("requests",), "sum": ("duration_sum",)}


async def read_from_summary(
    context: RequestContext, metric: SpanMetric, alternatives: Alternatives, timeline: Timeline
) -> SummaryRows | None:
    """Return the columns of `spans_sql` for all series of a metric, or None if that statement costs less."""
    reader, retention = context.reader, context.settings.retention
    is_repeated = context.admission is None
    if not is_repeated or not reader.store.counts_writes_by_minute or metric.part not in _MEASURES:
        return None
    if all(map(_names_one_service, alternatives)):
        return None
    effective = align_to_tiers(timeline.range, retention, reader.now)
    if effective.start < retention_start(DAY_TIER, retention, reader.now):
        return None  # these days expire without a write
    parts = split_by_tier(effective, retention, reader.now, usable=timeline.fits)
    rows = await read_summary(reader, _OPERATIONS, parts)
    if rows is None or not rows.count:
        return rows
    return SummaryRows(rows.names, await to_thread.run_sync(_add_up_cells, rows.columns, metric, timeline))


def _names_one_service(matchers: Iterable[Matcher]) -> bool:
    return any(matcher.name == "service" and matcher.operator == "=" for matcher in matchers)


def _add_up_cells(columns: Columns, metric: SpanMetric, timeline: Timeline) -> Columns:
    keys = {name: columns[name] for name, _ in _OPERATIONS.keys}
    keys["cell"] = timeline.find_cells(columns["start"])
    measures = {name: columns[name] for name in _MEASURES[metric.part]}
    if metric.measure == "client_errors":
        keys = {name: column.repeat(columns["codes.lengths"]) for name, column in keys.items()}
        keys["code"] = columns["codes.keys"]
        measures = {"requests": columns["codes.values"]}
    group, rows = group_rows(*keys.values())
    sums: Columns = {name: np.bincount(group, column, len(rows)) for name, column in measures.items()}
    sums |= {name: column[rows] for name, column in keys.items()}
    sums["start"] = sums["node"] = timeline.nodes[sums.pop("cell")]
    return sums
